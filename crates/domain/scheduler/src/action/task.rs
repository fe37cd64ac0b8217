// SPDX-License-Identifier: GPL-2.0-or-later
//! Action tasks, and their names in the CIB and the transition graph.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

/// Defines [`Task`] and both conversions from one list of names.
macro_rules! tasks {
    ($($(#[$attribute:meta])* $variant:ident = $name:literal,)*) => {
        /// The operation that an action performs. Dereferences to its name.
        #[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Task {
            $($(#[$attribute])* $variant,)*
            /// An agent-specific operation or a named pseudo-action. Construct it with [`Task::from`], so that it
            /// never holds another variant's name.
            #[non_exhaustive]
            Other(Arc<str>),
        }

        impl Task {
            pub fn as_str(&self) -> &str {
                match self {
                    $(Task::$variant => $name,)*
                    Task::Other(name) => name,
                }
            }
        }

        impl From<&str> for Task {
            fn from(name: &str) -> Task {
                match name {
                    $($name => Task::$variant,)*
                    _ => Task::Other(Arc::from(name)),
                }
            }
        }
    };
}

tasks! {
    Start = "start",
    /// Pseudo-action: a collective resource has started.
    Running = "running",
    Stop = "stop",
    /// Pseudo-action: a collective resource has stopped.
    Stopped = "stopped",
    Promote = "promote",
    /// Pseudo-action: all promotions have completed.
    Promoted = "promoted",
    Demote = "demote",
    /// Pseudo-action: all demotions have completed.
    Demoted = "demoted",
    /// A probe if its interval is zero.
    #[default]
    Monitor = "monitor",
    /// A failure reported from outside; occurs only in the history.
    AsyncMonitor = "asyncmon",
    MigrateTo = "migrate_to",
    MigrateFrom = "migrate_from",
    Notify = "notify",
    /// Pseudo-action: all instances have been notified.
    Notified = "notified",
    /// Cancels a recurring operation.
    Cancel = "cancel",
    /// Removes a resource's history from a node's executor.
    Delete = "delete",
    /// Removes a resource's history from the CIB only.
    LrmDelete = "lrm_delete",
    ClearFailcount = "clear_failcount",
    /// Fences or unfences a node.
    Fence = "stonith",
    Shutdown = "do_shutdown",
    /// Pseudo-action: updates the maintenance state of remote nodes.
    MaintenanceNodes = "maintenance_nodes",
    ReloadAgent = "reload-agent",
}

impl Task {
    /// Returns the task of an `lrm_rsc_op`.
    pub(crate) fn of_history(operation: &xml::Element) -> Task {
        Task::from(node_state::OpRecord(operation).action().unwrap_or_default())
    }
}

impl Deref for Task {
    type Target = str;

    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl fmt::Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self)
    }
}
