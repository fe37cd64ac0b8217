// SPDX-License-Identifier: GPL-2.0-or-later
//! The input and output types of graph execution.

use super::ActionId;

/// Concurrency limits set by the caller.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of in-flight synapses; `None` uses the graph's `batch-limit`.
    pub batch: Option<u32>,
    /// The maximum number of in-flight resource actions per node, unless overridden by
    /// [`super::Walk::limit_jobs`]; `None` is unlimited.
    pub jobs_per_node: Option<u32>,
}

/// The result of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The expected result. Dependent synapses may fire.
    Done,
    /// Any other result. Dependent synapses stay blocked unless their priority is infinite.
    Failed,
    /// The action has not run, or may still be running. Nothing follows it, not even a `post` notification (rule T12).
    Incomplete,
}

/// An event for the caller to handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Output {
    /// A pseudo action fired and is already confirmed. The caller may log it.
    Passed(ActionId),
    /// Carry this action out, and [`super::Walk::confirm`] it. Those marked `op_no_wait` are confirmed already.
    Run(ActionId),
    /// No result arrived within the timeout plus `cluster-delay`. The action has failed and the transition is
    /// aborted; the caller records the timeout where applicable.
    Lost(ActionId),
    /// No action is in flight and none can be initiated. Emitted once.
    Finished(Ending),
}

/// The final status of a transition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// No synapse was skipped. After an abort, some may never have become ready.
    Complete,
    /// A synapse was held, or skipped because of an abort or a lost node.
    Stopped,
    /// A synapse never became ready although there was no abort: the graph is invalid.
    Terminated,
}

impl Ending {
    /// Returns the name used in logs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Ending::Complete => "Complete",
            Ending::Stopped => "Stopped",
            Ending::Terminated => "Terminated",
        }
    }
}

/// The action to take after a transition, in ascending order of urgency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Next {
    /// Nothing.
    #[default]
    Done,
    /// Nothing until something changes.
    Wait,
    /// Another transition.
    Restart,
    /// The shutdown of this node.
    Shutdown,
}

impl Next {
    /// Returns the name used in logs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Next::Done => "done",
            Next::Wait => "stop",
            Next::Restart => "restart",
            Next::Shutdown => "shutdown",
        }
    }
}

/// The number of synapses in each state, for the transition summary in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Confirmed.
    pub completed: usize,
    /// Fired, but not confirmed.
    pub pending: usize,
    /// Held, or left out because of an abort or a lost node.
    pub skipped: usize,
    /// Not fired.
    pub incomplete: usize,
}
