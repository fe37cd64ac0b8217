// SPDX-License-Identifier: GPL-2.0-or-later
//! The properties of an ordering between a `first` and a `then` action. The ordering stage applies them.

use std::ops::{BitAnd, BitOr, BitOrAssign};

/// A set of the ordering properties defined in [this module](self).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RelationKind(u32);

impl RelationKind {
    /// Returns whether any property of `other` is set.
    pub const fn intersects(self, other: RelationKind) -> bool {
        self.0 & other.0 != 0
    }

    /// Returns whether all properties of `other` are set.
    pub const fn contains(self, other: RelationKind) -> bool {
        self.0 & other.0 == other.0
    }

    pub(crate) const fn remove(&mut self, other: RelationKind) {
        self.0 &= !other.0;
    }
}

impl BitAnd for RelationKind {
    type Output = RelationKind;

    fn bitand(self, other: RelationKind) -> RelationKind {
        RelationKind(self.0 & other.0)
    }
}

impl BitOr for RelationKind {
    type Output = RelationKind;

    fn bitor(self, other: RelationKind) -> RelationKind {
        RelationKind(self.0 | other.0)
    }
}

impl BitOrAssign for RelationKind {
    fn bitor_assign(&mut self, other: RelationKind) {
        self.0 |= other.0;
    }
}

/// No ordering, or a disabled one.
pub const NONE: RelationKind = RelationKind(0);
/// If both actions run, `first` runs before `then`.
pub const ORDERED: RelationKind = RelationKind(1);
/// Applies only if `first` is not migratable.
pub const IF_FIRST_UNMIGRATABLE: RelationKind = RelationKind(1 << 1);
/// If `then` is required, so is `first`.
pub const THEN_IMPLIES_FIRST: RelationKind = RelationKind(1 << 4);
/// If `first` is required, so is `then`.
pub const FIRST_IMPLIES_THEN: RelationKind = RelationKind(1 << 5);
/// If `then` is required and its resource is promoted, `first` is required.
pub const PROMOTED_THEN_IMPLIES_FIRST: RelationKind = RelationKind(1 << 6);
/// `first` is runnable only if `then` is runnable and migratable.
pub const UNMIGRATABLE_THEN_BLOCKS: RelationKind = RelationKind(1 << 7);
/// `then` is runnable only if `first` is.
pub const UNRUNNABLE_FIRST_BLOCKS: RelationKind = RelationKind(1 << 8);
/// If `first` is unrunnable, `then` becomes a real action instead of a pseudo-action.
pub const FIRST_ELSE_THEN: RelationKind = RelationKind(1 << 9);
/// If `first` is required, so is `then` on the same node.
pub const FIRST_IMPLIES_SAME_NODE_THEN: RelationKind = RelationKind(1 << 10);
/// If `then` is required, so is `first`, the stop of a restart.
pub const INTERMEDIATE_STOP: RelationKind = RelationKind(1 << 12);
/// `then` probes a connection to the container that `first` starts.
pub const NESTED_REMOTE_PROBE: RelationKind = RelationKind(1 << 11);
/// The actions must not run concurrently.
pub const SERIALIZE: RelationKind = RelationKind(1 << 14);
/// Applies only if both actions are on the same node.
pub const IF_ON_SAME_NODE: RelationKind = RelationKind(1 << 15);
/// If `then` is required, `first` is in the graph even if optional.
pub const THEN_IMPLIES_FIRST_GRAPHED: RelationKind = RelationKind(1 << 16);
/// If `first` is required and runnable, `then` is in the graph even if optional.
pub const FIRST_IMPLIES_THEN_GRAPHED: RelationKind = RelationKind(1 << 17);
/// The inverse actions are not ordered.
pub const ASYMMETRIC: RelationKind = RelationKind(1 << 20);
/// Applies only if both actions are on the same node, or if `then` migrates to the node of `first`.
pub const IF_ON_SAME_NODE_OR_TARGET: RelationKind = RelationKind(1 << 21);
/// `then` is runnable if enough of its predecessors are.
pub const MIN_RUNNABLE: RelationKind = RelationKind(1 << 22);
/// Applies only if both actions are on the same node and `first` is required.
pub const IF_REQUIRED_ON_SAME_NODE: RelationKind = RelationKind(1 << 23);
/// Valid even if the resource of `then` launches the guest node on which `first` runs.
pub const GUEST_ALLOWED: RelationKind = RelationKind(1 << 24);
/// If `then` is required, `first` becomes optional.
pub const THEN_CANCELS_FIRST: RelationKind = RelationKind(1 << 25);
