// SPDX-License-Identifier: GPL-2.0-or-later
//! The operations on a CIB, and the options of a call.

use std::fmt;
use std::str::FromStr;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Operation {
    /// A legacy operation that is always rejected.
    AbsDelete,
    /// Apply a patchset.
    ApplyPatch,
    /// Increment `epoch`.
    Bump,
    /// Apply a list of operations atomically.
    CommitTransaction,
    /// Add elements that do not exist yet.
    Create,
    /// Remove elements.
    Delete,
    /// Reset to an empty CIB.
    Erase,
    /// Ask whether this node is the primary.
    IsPrimary,
    /// Merge into existing elements.
    Modify,
    /// Do nothing, but in order with all changes.
    Noop,
    /// Return the CIB's digest.
    Ping,
    /// Become the primary.
    Primary,
    /// Read a section or the matches of an XPath.
    Query,
    /// Replace an element or the whole CIB.
    Replace,
    /// Return schema files, for remote nodes.
    Schemas,
    /// Give up the primary role.
    Secondary,
    /// Announce that a peer's CIB manager is shutting down.
    Shutdown,
    /// Send the whole CIB to all nodes.
    Sync,
    /// Send the whole CIB to the peer that asks.
    SyncOne,
    /// Upgrade to the newest schema.
    Upgrade,
}

impl Operation {
    const NAMES: [(Operation, &'static str); 20] = [
        (Operation::AbsDelete, "cib_delete_alt"),
        (Operation::ApplyPatch, "cib_apply_diff"),
        (Operation::Bump, "cib_bump"),
        (Operation::CommitTransaction, "cib_commit_transact"),
        (Operation::Create, "cib_create"),
        (Operation::Delete, "cib_delete"),
        (Operation::Erase, "cib_erase"),
        (Operation::IsPrimary, "cib_ismaster"),
        (Operation::Modify, "cib_modify"),
        (Operation::Noop, "noop"),
        (Operation::Ping, "ping"),
        (Operation::Primary, "cib_master"),
        (Operation::Query, "cib_query"),
        (Operation::Replace, "cib_replace"),
        (Operation::Schemas, "cib_schemas"),
        (Operation::Secondary, "cib_slave"),
        (Operation::Shutdown, "cib_shutdown_req"),
        (Operation::Sync, "cib_sync"),
        (Operation::SyncOne, "cib_sync_one"),
        (Operation::Upgrade, "cib_upgrade"),
    ];

    /// Returns the value of `cib_op` in messages.
    pub fn as_str(self) -> &'static str {
        Self::NAMES.iter().find(|(operation, _)| *operation == self).map_or("noop", |(_, name)| name)
    }

    /// Whether the operation changes the CIB, so that all nodes must execute it in the same order.
    pub const fn modifies(self) -> bool {
        use Operation::*;
        matches!(
            self,
            AbsDelete
                | ApplyPatch
                | Bump
                | CommitTransaction
                | Create
                | Delete
                | Erase
                | Modify
                | Primary
                | Replace
                | Upgrade
        )
    }

    /// Whether the operation is forbidden to read-only clients.
    pub const fn privileged(self) -> bool {
        !matches!(self, Operation::Noop | Operation::Ping | Operation::Query | Operation::Schemas)
    }

    /// Whether the operation always runs on the node that receives it.
    pub const fn local(self) -> bool {
        matches!(self, Operation::Primary | Operation::Secondary | Operation::Schemas)
    }

    /// Whether the result is written to disk even if no configuration change was detected.
    pub const fn writes_through(self) -> bool {
        matches!(self, Operation::CommitTransaction | Operation::Replace | Operation::Upgrade)
    }

    /// Whether the operation is allowed in a transaction.
    pub const fn in_transaction(self) -> bool {
        use Operation::*;
        matches!(self, ApplyPatch | Bump | Create | Delete | Erase | Modify | Replace | Upgrade)
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// An unknown operation name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a CIB operation")]
pub struct ParseOperationError(pub String);

impl FromStr for Operation {
    type Err = ParseOperationError;
    fn from_str(name: &str) -> Result<Operation, ParseOperationError> {
        let known = Self::NAMES.iter().find(|(_, known)| *known == name);
        known.map(|(operation, _)| *operation).ok_or_else(|| ParseOperationError(name.to_owned()))
    }
}

/// The option flags of a call, with the bit values of `cib_callopt`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct CallOptions(u32);

impl CallOptions {
    /// The section is an XPath.
    pub const XPATH: CallOptions = CallOptions(0x2);
    /// Operate on all XPath matches, not only the first.
    pub const MULTIPLE: CallOptions = CallOptions(0x4);
    /// Modify may create what it does not find.
    pub const CAN_CREATE: CallOptions = CallOptions(0x8);
    /// The client does not wait for a reply.
    pub const DISCARD_REPLY: CallOptions = CallOptions(0x10);
    /// Query without children.
    pub const NO_CHILDREN: CallOptions = CallOptions(0x20);
    /// Query for the paths of the XPath matches.
    pub const XPATH_ADDRESS: CallOptions = CallOptions(0x40);
    /// Modify also deletes every element with a `__delete__` attribute (`cib_mixed_update`).
    pub const MIXED_UPDATE: CallOptions = CallOptions(0x80);
    /// Only on this node.
    pub const SCOPE_LOCAL: CallOptions = CallOptions(0x100);
    /// Compute the result without committing it.
    pub const DRY_RUN: CallOptions = CallOptions(0x200);
    /// Part of a transaction.
    pub const TRANSACTION: CallOptions = CallOptions(0x400);
    /// Expand increments such as `x++` and `x+=5`.
    pub const SCORE_UPDATE: CallOptions = CallOptions(0x800);
    /// The call is synchronous: the reply is sent as its response.
    pub const SYNC: CallOptions = CallOptions(0x1000);
    /// Do not update `cib-last-written` and the `update-*` attributes.
    pub const NO_MTIME: CallOptions = CallOptions(0x2000);
    /// Do not notify subscribers.
    pub const INHIBIT_NOTIFY: CallOptions = CallOptions(0x10000);
    /// `cibadmin --no-bcast` of Pacemaker 2.1: every node makes the change, but none raises the version.
    pub const INHIBIT_BROADCAST: CallOptions = CallOptions(0x100_0000);

    pub const fn from_bits(bits: u32) -> CallOptions {
        CallOptions(bits)
    }

    pub const fn bits(self) -> u32 {
        self.0
    }

    /// Whether all of `options` are set.
    pub const fn has(self, options: CallOptions) -> bool {
        self.0 & options.0 == options.0
    }
}

impl std::ops::BitOr for CallOptions {
    type Output = CallOptions;
    fn bitor(self, other: CallOptions) -> CallOptions {
        CallOptions(self.0 | other.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_reads_back() {
        for (operation, name) in Operation::NAMES {
            assert_eq!(name.parse(), Ok(operation));
            assert_eq!(operation.to_string(), name);
        }
        assert!("cib_destroy".parse::<Operation>().is_err());
    }
}
