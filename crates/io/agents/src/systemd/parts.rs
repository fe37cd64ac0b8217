// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the *parts* of a unit: those that its stop takes down, but that can start although it is refused (rule T21). Debian's
//! `postgresql.service` runs nothing itself, and its servers are its parts.
//!
//! Also finds its *activators*, the sockets and paths that start it. They fail if it is refused again and again (`TriggerLimitBurst=`
//! in systemd.socket(5) and systemd.path(5)).

use super::bus::Unit;

#[derive(Debug, Default)]
pub(super) struct Parts {
    pub names: Vec<String>,
    /// All units that its stop reaches directly.
    pub stopped_with: Vec<String>,
    pub activators: Vec<String>,
    /// Whether the last start of the unit itself has failed an assertion or a condition.
    pub was_refused: bool,
}

impl Parts {
    /// By systemd.unit(5), a stop reaches the units with `PartOf=`, `Requires=` or `BindsTo=`, and those of `PropagatesStopTo=`, which
    /// old versions lack. A failed start holds back only those that require the unit and are also ordered after it.
    pub async fn of(unit: &Unit) -> zbus::Result<Parts> {
        let all = unit.properties("Unit").await?;
        let value = |name: &str| all.get(name)?.try_clone().ok();
        let list = |name| value(name).and_then(|it| Vec::<String>::try_from(it).ok()).unwrap_or_default();
        let later = list("Before");
        let mut names = [list("RequiredBy"), list("BoundBy")].concat();
        names.retain(|name| !later.contains(name));
        names.extend([list("ConsistsOf"), list("PropagatesStopTo")].concat());
        let stopped_with =
            ["RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "PropagatesStopTo"].map(list).concat();
        let mut activators = list("TriggeredBy");
        activators.retain(|name| name.ends_with(".socket") || name.ends_with(".path"));
        let has_failed = |time, result| {
            // The result is also false before the first start.
            value(time).and_then(|it| u64::try_from(it).ok()) > Some(0)
                && value(result).and_then(|it| bool::try_from(it).ok()) == Some(false)
        };
        let was_refused = has_failed("AssertTimestampMonotonic", "AssertResult")
            || has_failed("ConditionTimestampMonotonic", "ConditionResult");
        Ok(Parts { names, stopped_with, activators, was_refused })
    }
}
