// SPDX-License-Identifier: GPL-2.0-or-later
//! Reasons for actions, with the wording that `crm_simulate` prints after "due to".

use crate::Task;
use std::fmt;
use std::sync::Arc;

/// The reason that an action is required or unrunnable. Resources are named by ID.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    Fencing(FenceReason),
    /// The partition has no quorum.
    NoQuorum,
    /// The partition has no quorum and `no-quorum-policy=freeze`.
    QuorumFreeze,
    /// No node can run the resource.
    NodeAvailability,
    /// The resource is active on more than one node.
    MultiplyActive,
    /// The resource's definition changed.
    DefinitionChange,
    /// The primary of a mandatory colocation cannot be started or promoted.
    Colocation {
        /// The primary.
        with: Arc<str>,
    },
    /// An ordering with another action cleared one of this action's flags.
    Ordering {
        loss: Loss,
        /// The other action's resource; `None` for cluster actions.
        resource: Option<Arc<str>>,
        /// The other action's task.
        task: Task,
    },
}

/// An action flag that an ordering cleared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Loss {
    /// The action became required.
    Optional,
    /// The action became unrunnable.
    Runnable,
    /// The action can no longer be part of a live migration.
    Migratable,
}

impl Loss {
    /// Returns the adjective that the transition summary uses.
    pub const fn as_str(self) -> &'static str {
        match self {
            Loss::Optional => "required",
            Loss::Runnable => "unrunnable",
            Loss::Migratable => "unmigrateable",
        }
    }
}

/// The reason for fencing or unfencing a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FenceReason {
    /// The cluster has never seen the node.
    NotSeen,
    /// The node's join request was rejected.
    Refused,
    /// The `terminate` node attribute is set.
    Requested,
    /// The node did not join within `node-pending-timeout`.
    PendingTooLong,
    /// The node left the membership.
    Lost,
    /// The node's controller is down.
    ProcessLost,
    /// The node went down without a shutdown request.
    UnexpectedlyDown,
    /// The node's join state is unrecognized.
    UnknownState,
    /// `no-quorum-policy=fence`.
    NoQuorum,
    /// The node was already unclean.
    Unclean,
    /// A stop on the node is unrunnable.
    StopUnrunnable,
    /// The named resource may still be active on the node.
    ThoughtActive(Arc<str>),
    /// The named resource may still be active on a remote node whose connection may yet be recovered.
    ActiveBehindConnection(Arc<str>),
    /// The remote connection failed and cannot be recovered.
    ConnectionUnrecoverable,
    /// The remote connection is unrecoverable, so the node cannot be probed.
    ConnectionLost,
    /// Resources are active behind an unrecoverable connection.
    ActiveUnreachable,
    /// Resources are in an unknown state behind an unrecoverable connection.
    UnknownUnreachable,
    /// The guest node's container failed.
    ContainerFailed,
    /// The guest node was already unclean.
    GuestUnclean,
    /// A resource failed there with `on-fail=fence`, or could not be stopped.
    ResourceFailed(Arc<str>),
    /// A ticket with `loss-policy=fence` was lost.
    TicketLost,
    /// Unfencing: the device's agent changed.
    DeviceDefinitionChanged,
    /// Unfencing: the device's parameters changed. Holds `reload` or `reschedule` unless the device restarts.
    DeviceParametersChanged(Option<&'static str>),
    /// Unfencing: a resource action requires it.
    RequiredBy { resource: Arc<str>, task: Task },
}

impl From<FenceReason> for Reason {
    fn from(reason: FenceReason) -> Reason {
        Reason::Fencing(reason)
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::Fencing(reason) => reason.fmt(f),
            Reason::NoQuorum => f.write_str("no quorum"),
            Reason::QuorumFreeze => f.write_str("quorum freeze"),
            Reason::NodeAvailability => f.write_str("node availability"),
            Reason::MultiplyActive => f.write_str("being multiply active"),
            Reason::DefinitionChange => f.write_str("resource definition change"),
            Reason::Colocation { with } => write!(f, "colocation with {with}"),
            Reason::Ordering { loss, resource: Some(resource), task } => {
                write!(f, "{} {resource} {task}", loss.as_str())
            }
            Reason::Ordering { loss, resource: None, task } => write!(f, "{} {task}", loss.as_str()),
        }
    }
}

impl fmt::Display for FenceReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            FenceReason::NotSeen => "peer has not been seen by the cluster",
            FenceReason::Refused => "peer failed Pacemaker membership criteria",
            FenceReason::Requested => "fencing was requested",
            FenceReason::PendingTooLong => "peer pending timed out on joining the process group",
            FenceReason::Lost => "peer is no longer part of the cluster",
            FenceReason::ProcessLost => "peer process is no longer available",
            FenceReason::UnexpectedlyDown => "peer is unexpectedly down",
            FenceReason::UnknownState => "peer was in an unknown state",
            FenceReason::NoQuorum => "cluster does not have quorum",
            FenceReason::Unclean => "node is unclean",
            FenceReason::StopUnrunnable => "stop is unrunnable",
            FenceReason::ThoughtActive(resource) => {
                return write!(f, "{resource} is thought to be active there");
            }
            FenceReason::ActiveBehindConnection(resource) => {
                return write!(
                    f,
                    "{resource} is active there (fencing will be revoked if remote connection can be re-established \
                     elsewhere)"
                );
            }
            FenceReason::ConnectionUnrecoverable => "remote connection is unrecoverable",
            FenceReason::ConnectionLost => "the connection is unrecoverable",
            FenceReason::ActiveUnreachable => "resources are active but connection is unrecoverable",
            FenceReason::UnknownUnreachable => {
                "resources are in unknown state and connection is unrecoverable"
            }
            FenceReason::ContainerFailed => "container failed",
            FenceReason::GuestUnclean => "guest is unclean",
            FenceReason::ResourceFailed(resource) => return write!(f, "{resource} failed there"),
            FenceReason::TicketLost => "deadman ticket was lost",
            FenceReason::DeviceDefinitionChanged => "Device definition changed",
            FenceReason::DeviceParametersChanged(None) => "Device parameters changed",
            FenceReason::DeviceParametersChanged(Some(how)) => {
                return write!(f, "Device parameters changed ({how})");
            }
            FenceReason::RequiredBy { resource, task } => {
                return write!(f, "required by {resource} {task}");
            }
        })
    }
}
