// SPDX-License-Identifier: GPL-2.0-or-later
//! Interprets values in the CIB's status section, so that all components draw the same conclusions.

use crate::{ExecStatus, Interval, OcfCode};

/// The attribute of a `<node_state>` in which the DC gives its reason to fence the node. No decision depends on it.
pub const FENCE_REASON: &str = "systole-fence-reason";

/// The attribute of a `<node_state>` that holds the [`Incarnation`] with which the node has last joined (rule O7).
pub const INCARNATION: &str = "systole-incarnation";

/// One start of a node's cluster services. A daemon that is respawned belongs to the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incarnation {
    /// Differs after each boot of the machine.
    pub boot: String,
    /// The process ID of `pacemakerd`.
    pub supervisor: u32,
}

impl Incarnation {
    pub fn parse(text: &str) -> Option<Incarnation> {
        let (boot, supervisor) = text.rsplit_once('/')?;
        Some(Incarnation { boot: boot.to_owned(), supervisor: supervisor.parse().ok()? })
    }
}

impl std::fmt::Display for Incarnation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.boot, self.supervisor)
    }
}

/// The attribute of an `<lrm_resource>` whose operations were erased while the resource may have been active.
pub const UNPROBED: &str = "systole-unprobed";

/// The attribute of a history entry that a stop or demotion was following when its node joined: that action, and the entry's call ID.
/// An update removes no attribute, so the mark counts only until a later call has a result (rule J2).
pub const ENDING: &str = "systole-ending";

/// The meta-attribute of an unprobed entry's probe, whose result makes the DC run the scheduler again.
pub const UNPROBED_META: &str = "systole_unprobed";

/// The meta-attribute of a recurring monitor whose resource, or another in its group, clone or bundle, has failed.
pub const HAS_FAILED_META: &str = "systole_has_failed";

/// The meta-attribute of an action that is to run with the agent and the parameters of the active instance. Its value has the names
/// of the operation's own parameters, separated by spaces (rule T16).
pub const AS_STARTED_META: &str = "systole_as_started";

/// The meta-attribute of a deleted resource's stop whose controller does not know the parameters (rule T16).
pub const PARAMETERS_LOST_META: &str = "systole_parameters_lost";
/// The exit reason of such a stop, if the executor does not know them either.
pub const PARAMETERS_LOST_REASON: &str = "Deleted while active, and its parameters are lost";

/// The attribute of a recurring monitor's record that has the record's call ID while the resource keeps failing (rule T9). An
/// update removes no attribute, so any other value is left over.
pub const FAILING: &str = "systole-failing";

/// The parameter of an executor's result that the controller records as [`FAILING`]. No digest covers it.
pub const FAILING_PARAMETER: &str = "CRM_meta_systole_failing";

/// The attribute of a recurring monitor's record that has the record's call ID, a space and a reason, while the executor withholds a
/// failure of the monitor or of the check (rule T9). Any other value is left over.
pub const DOUBT: &str = "systole-doubt";

/// The parameter of an executor's result that the controller records as [`DOUBT`]. No digest covers it.
pub const DOUBT_PARAMETER: &str = "CRM_meta_systole_doubt";

/// The start of the name of a permanent node attribute. The rest is the ID of a service that has failed `systole drill --for-real` on
/// that node, and the value is the reason (rule O9).
pub const FAILED_DRILL_PREFIX: &str = "systole-failed-drill-";

/// The attribute of an `<lrm_resource>` with the call ID of the last cancelled operation that has failed at some time. An entry
/// `..._last_failure_0` up to that call no longer shows that the operation runs (rule T8).
pub const CANCELLED: &str = "systole-cancelled";

/// The attribute of a remote node's `<node_state>` in a scheduler input if the DC has not seen that node go down, or has lost
/// quorum since (rule T7).
pub const UNWITNESSED: &str = "systole-unwitnessed";

/// The meta-attribute of a stop that only balances the load. Its value is the ID of the top-level resource.
pub const BALANCES_META: &str = "systole_balances";

/// The element of the status section that has a `<resource>` for each resource that is no longer moved for balance (rule T5).
pub const SETTLED: &str = "systole_settled";

/// The attribute of a `<node_state>` that counts the node's fencings for the failure of one resource.
pub const FENCE_SERIES: &str = "systole-fence-series";

/// The attribute of a `<node_state>` that is `true` if the next successful fencing parks the node.
pub const PARK: &str = "systole-park";

/// The attribute of an `<lrm>` that is `true` if the node was parked, and has been sent no action since.
pub const PARKED: &str = "systole-parked";

/// Whether an action starts, promotes or migrates a resource.
pub fn brings_up(action: &str) -> bool {
    matches!(action, "start" | "promote" | "migrate_to" | "migrate_from")
}

/// Whether a monitor's result shows a resource active, and not failed.
pub fn shows_active(rc: OcfCode, status: ExecStatus) -> bool {
    const ACTIVE: [OcfCode; 4] =
        [OcfCode::OK, OcfCode::RUNNING_PROMOTED, OcfCode::DEGRADED, OcfCode::DEGRADED_PROMOTED];
    status == ExecStatus::Done && ACTIVE.contains(&rc)
}

/// Whether a resource may be active on a node where its latest operation had this result.
pub fn may_run_after(action: &str, interval: Interval, rc: OcfCode) -> bool {
    let has_ended = rc == OcfCode::OK && matches!(action, "stop" | "migrate_to");
    // Without an agent or a valid configuration, the resource never started. A stop or recurring monitor implies
    // that it had.
    let never_began = interval.is_zero()
        && action != "stop"
        && matches!(rc, OcfCode::NOT_INSTALLED | OcfCode::NOT_CONFIGURED);
    !(has_ended || never_began || rc == OcfCode::NOT_RUNNING)
}

/// Returns a resource's ID without the number of a clone's instance.
pub fn base_name(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((base, digits)) if !base.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()) => base,
        _ => id,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_not_seen_to_end_may_run() {
        let once = Interval::default();
        for (action, interval, rc, may_run) in [
            ("start", once, OcfCode::OK, true),
            ("stop", once, OcfCode::OK, false),
            ("migrate_to", once, OcfCode::OK, false),
            ("stop", once, OcfCode::NOT_INSTALLED, true),
            ("monitor", once, OcfCode::NOT_INSTALLED, false),
            ("monitor", Interval::from_secs(10), OcfCode::NOT_INSTALLED, true),
            ("monitor", Interval::from_secs(10), OcfCode::NOT_RUNNING, false),
            ("start", once, OcfCode::UNKNOWN_ERROR, true),
        ] {
            assert_eq!(may_run_after(action, interval, rc), may_run, "{action} {rc:?}");
        }
    }
}
