// SPDX-License-Identifier: GPL-2.0-or-later
//! Meta-attributes of actions.

use crate::Parameters;
use std::sync::Arc;
use xml::Name;

/// An action meta-attribute that the scheduler sets or interprets. Others pass through by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetaKey {
    CallId,
    DigestsAll,
    DigestsSecure,
    Interval,
    IntervalOrigin,
    MigrateSource,
    MigrateTarget,
    NotifyKeyOperation,
    NotifyKeyType,
    NotifyOperation,
    NotifyType,
    OnFail,
    OnNode,
    OnNodeUuid,
    OpNoWait,
    OpTargetRc,
    Operation,
    PriorityFencingDelay,
    RecordPending,
    StartDelay,
    StonithAction,
    Timeout,
}

impl MetaKey {
    /// Returns the name without the graph's `CRM_meta_` prefix.
    pub const fn name(self) -> &'static str {
        match self {
            MetaKey::CallId => "call-id",
            MetaKey::DigestsAll => "digests-all",
            MetaKey::DigestsSecure => "digests-secure",
            MetaKey::Interval => "interval",
            MetaKey::IntervalOrigin => "interval-origin",
            MetaKey::MigrateSource => "migrate_source",
            MetaKey::MigrateTarget => "migrate_target",
            MetaKey::NotifyKeyOperation => "notify_key_operation",
            MetaKey::NotifyKeyType => "notify_key_type",
            MetaKey::NotifyOperation => "notify_operation",
            MetaKey::NotifyType => "notify_type",
            MetaKey::OnFail => "on-fail",
            MetaKey::OnNode => "on_node",
            MetaKey::OnNodeUuid => "on_node_uuid",
            MetaKey::OpNoWait => "op_no_wait",
            MetaKey::OpTargetRc => "op_target_rc",
            MetaKey::Operation => "operation",
            MetaKey::PriorityFencingDelay => "priority-fencing-delay",
            MetaKey::RecordPending => "record-pending",
            MetaKey::StartDelay => "start-delay",
            MetaKey::StonithAction => "stonith_action",
            MetaKey::Timeout => "timeout",
        }
    }
}

impl AsRef<str> for MetaKey {
    fn as_ref(&self) -> &str {
        self.name()
    }
}

/// An action's meta-attributes: those shared by all actions of the operation, and its own overrides.
#[derive(Clone, Debug, Default)]
pub struct ActionMeta {
    common: Option<Arc<Parameters>>,
    /// Sorted by name.
    own: Vec<(Name, Arc<str>)>,
}

impl ActionMeta {
    pub(crate) fn new(common: Arc<Parameters>) -> ActionMeta {
        ActionMeta { common: Some(common), own: Vec::new() }
    }

    fn place(&self, name: &str) -> Result<usize, usize> {
        self.own.binary_search_by(|(own, _)| own.as_str().cmp(name))
    }

    pub fn get(&self, name: &str) -> Option<&Arc<str>> {
        match self.place(name) {
            Ok(at) => self.own.get(at).map(|(_, value)| value),
            Err(_) => self.common.as_ref()?.get(name),
        }
    }

    pub(crate) fn insert(&mut self, name: impl Into<Name>, value: impl Into<Arc<str>>) {
        let name = name.into();
        match self.place(&name) {
            Ok(at) => self.own[at].1 = value.into(),
            Err(at) => self.own.insert(at, (name, value.into())),
        }
    }

    /// Copies the attributes of `other` that are not set here.
    pub(crate) fn add_missing(&mut self, other: &ActionMeta) {
        for (name, value) in other.iter() {
            if self.get(name).is_none() {
                self.insert(Name::new(name), Arc::clone(value));
            }
        }
    }

    /// Returns the attributes shared by all actions of the operation.
    pub(crate) fn common(&self) -> Option<&Arc<Parameters>> {
        self.common.as_ref()
    }

    /// Iterates over the overrides, sorted by name.
    pub(crate) fn own(&self) -> impl Iterator<Item = (&str, &Arc<str>)> {
        self.own.iter().map(|(name, value)| (name.as_str(), value))
    }

    /// Iterates over the overrides and then the remaining shared attributes, each sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Arc<str>)> {
        let common = self.common.iter().flat_map(|common| common.iter());
        let common = common.map(|(name, value)| (&**name, value));
        self.own().chain(common.filter(|(name, _)| self.place(name).is_err()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overrides_take_precedence() {
        let common = Parameters::from([("b", "1"), ("c", "2")].map(|(n, v)| (Arc::from(n), Arc::from(v))));
        let mut meta = ActionMeta::new(Arc::new(common));
        meta.insert("c", "3");
        meta.insert("a", "4");
        meta.insert("a", "5");
        let value = |name: &str| meta.get(name).map(|value| &**value);
        assert_eq!((value("a"), value("b"), value("c"), value("d")), (Some("5"), Some("1"), Some("3"), None));
        let all: Vec<_> = meta.iter().map(|(name, value)| (name, &**value)).collect();
        assert_eq!(all, [("a", "5"), ("c", "3"), ("b", "1")]);
        let mut other = ActionMeta::default();
        other.insert("b", "6");
        other.add_missing(&meta);
        let value = |name: &str| other.get(name).map(|value| &**value);
        assert_eq!((value("a"), value("b"), value("c")), (Some("5"), Some("6"), Some("3")));
    }
}
