// SPDX-License-Identifier: GPL-2.0-or-later
//! Score and utilization lines as `crm_simulate -s` and `-U` print them.

use model::{Interval, Score};
use std::fmt;
use std::sync::Arc;

/// One line of score or utilization output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScoreLine {
    /// A resource's score on a node.
    Allocation {
        /// The Pacemaker function that prints the line, such as `pcmk__primitive_assign`.
        by: &'static str,
        resource: Arc<str>,
        node: Arc<str>,
        score: Score,
    },
    /// An instance's promotion priority.
    Promotion {
        resource: Arc<str>,
        /// The assigned node, if any.
        node: Option<Arc<str>>,
        score: Score,
    },
    /// A node's remaining capacity (`crm_simulate -U`).
    Capacity {
        /// The line's prefix: `Original` or `Remaining`.
        comment: Arc<str>,
        node: Arc<str>,
        /// Names and amounts.
        capacity: Vec<(Arc<str>, Arc<str>)>,
    },
    /// A resource's utilization of its assigned node (`crm_simulate -U`).
    Utilization {
        resource: Arc<str>,
        node: Arc<str>,
        /// Names and amounts.
        amounts: Vec<(Arc<str>, Arc<str>)>,
    },
    /// An operation's digest differs only in private parameters, which were blanked in this CIB.
    SecretsDiffer {
        task: Box<str>,
        interval: Interval,
        resource: Arc<str>,
        node: Arc<str>,
        /// The transition magic that identifies the history entry.
        magic: Box<str>,
    },
    /// A device's definition has changed since the node was unfenced.
    DeviceDiffers {
        device: Arc<str>,
        node: Arc<str>,
        /// The digest entry that would match; `None` if only private parameters differ.
        summary: Option<Box<str>>,
    },
}

/// The Pacemaker function name that prefixes utilization lines.
pub const UTILIZATION_BY: &str = "pcmk__assign_resource";

fn write_amounts(f: &mut fmt::Formatter<'_>, amounts: &[(Arc<str>, Arc<str>)]) -> fmt::Result {
    amounts.iter().try_for_each(|(name, amount)| write!(f, " {name}={amount}"))
}

impl fmt::Display for ScoreLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ScoreLine::Allocation { by, resource, node, score } => {
                write!(f, "{by}: {resource} allocation score on {node}: {score}")
            }
            ScoreLine::Promotion { resource, node: None, score } => {
                write!(f, "{resource} promotion score (inactive): {score}")
            }
            ScoreLine::Promotion { resource, node: Some(node), score } => {
                write!(f, "{resource} promotion score on {node}: {score}")
            }
            ScoreLine::Capacity { comment, node, capacity } => {
                write!(f, "{comment}: {node} capacity:")?;
                write_amounts(f, capacity)
            }
            ScoreLine::Utilization { resource, node, amounts } => {
                write!(f, "{UTILIZATION_BY}: {resource} utilization on {node}:")?;
                write_amounts(f, amounts)
            }
            ScoreLine::SecretsDiffer { task, interval, resource, node, magic } => write!(
                f,
                "Only 'private' parameters to {}-interval {task} for {resource} on {node} changed: {magic}",
                interval.readable()
            ),
            ScoreLine::DeviceDiffers { device, node, summary: None } => {
                write!(f, "Only 'private' parameters to {device} for unfencing {node} changed")
            }
            ScoreLine::DeviceDiffers { device, node, summary: Some(summary) } => {
                write!(f, "Parameters to {device} for unfencing {node} changed, try '{summary}'")
            }
        }
    }
}
