// SPDX-License-Identifier: GPL-2.0-or-later
//! Decides which side of a split to believe. Each side records that it has lost the other, and journals merge when they meet again.

use crate::line::Line;
use crate::{Fact, Fencing, FencingStage, Loss, NodeChange};

/// The limit on the events about nodes that are searched for the other side's report, in each direction.
const SEARCHED_MAX: usize = 256;

/// The meaning of a report of lost nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The nodes were lost.
    Lost,
    /// The others have carried on without the observer.
    ObserverIsolated,
    /// Both sides were running, and neither had quorum.
    NoQuorum,
}

/// The events about nodes, with their positions.
pub(super) struct Partitions<'a>(Vec<(usize, Fact<'a>)>);

impl<'a> Partitions<'a> {
    pub fn of(events: &[Line<'a>]) -> Partitions<'a> {
        let about_nodes = events.iter().enumerate().filter(|(_, line)| line.is_about_nodes());
        Partitions(about_nodes.filter_map(|(index, line)| Some((index, line.fact()?))).collect())
    }

    /// Judges the report at a position.
    pub fn judge(&self, index: usize, loss: &Loss<'_>) -> Verdict {
        let names = |loss: &Loss<'_>, node: &str| loss.nodes.split(' ').any(|name| name == node);
        let is_involved = |node: &str| node == loss.observer || names(loss, node);
        let (earlier, later) = self.0.split_at(self.0.partition_point(|(other, _)| *other < index));
        let has_not_met = |(_, fact): &&(usize, Fact<'a>)| !matches!(fact, Fact::Node { name, change: NodeChange::Starting | NodeChange::Online } if is_involved(name));
        let later = || later.iter().take(SEARCHED_MAX).take_while(has_not_met);
        let nearby = later().chain(earlier.iter().rev().take(SEARCHED_MAX).take_while(has_not_met));
        let others_are_quorate = nearby.filter_map(|(_, fact)| match fact {
            Fact::Loss(other) if names(loss, other.observer) && names(other, loss.observer) => {
                Some(other.is_quorate)
            }
            _ => None,
        });
        // With `two_node`, both sides have quorum, and fencing decides.
        let first_fenced = || {
            later().find_map(|(_, fact)| match fact {
                Fact::Fencing(Fencing { target, stage: FencingStage::Succeeded, .. })
                    if is_involved(target) =>
                {
                    Some(*target)
                }
                _ => None,
            })
        };
        match (loss.is_quorate, others_are_quorate.max()) {
            (false, Some(true)) => Verdict::ObserverIsolated,
            (true, Some(true)) if first_fenced() == Some(loss.observer) => Verdict::ObserverIsolated,
            (false, Some(false)) => Verdict::NoQuorum,
            _ => Verdict::Lost,
        }
    }
}
