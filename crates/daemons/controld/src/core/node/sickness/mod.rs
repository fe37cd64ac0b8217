// SPDX-License-Identifier: GPL-2.0-or-later
//! Reports a sick disk, exhausted memory, pauses, a wrong clock, an unsafe SBD, a dead quorum device and a differing node list,
//! in the log and as node attributes. No decision depends on them.

mod clocks;
mod node_list;
mod reporter;

pub(in crate::core) use clocks::{add_time, with_time};
use model::lease::Standing;
use model::sbd::reset_within_s;
use model::{Instant, lenient};
use std::collections::BTreeMap;

/// How long an OOM kill or a pause is reported: two of the 5-minute checks that monitoring systems make by default.
const REPORT_MINUTES: u64 = 10;

/// The condition of the machine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checkup {
    pub disk_problem: Option<String>,
    /// The kernel's count since the boot.
    pub oom_kills: Option<u64>,
    /// See `runtime::Pauses::last`.
    pub last_pause: Option<u64>,
    /// See `runtime::lacks_device_vote`.
    pub lacks_device_vote: Option<bool>,
    /// `None` without SBD, or if a value cannot be read.
    pub sbd: Option<SbdTimeouts>,
    /// Why SBD's timeout does not suit the watchdog's driver.
    pub sbd_settings_problem: Option<String>,
    /// Whether SBD runs without a disk beside `two_node`; `None` if that cannot be read.
    pub is_diskless_pair: Option<bool>,
    /// Whether SBD is ClusterLabs'.
    pub has_foreign_sbd: bool,
    /// The node that ClusterLabs' sbd was told to watch.
    pub foreign_sbd_name: Option<String>,
    /// Why the timeouts are too short for this machine's cloud.
    pub cloud_problem: Option<String>,
    /// Whether SBD's watchdog is the kernel's `softdog`.
    pub has_softdog: bool,
    /// Whether SBD's watchdog belongs to a virtual machine.
    pub has_virtual_watchdog: bool,
    /// Whether the node holds a lease.
    pub lease: Standing,
}

/// The values in effect for [`reset_within_s`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SbdTimeouts {
    pub watchdog_s: u32,
    /// `None` without disks.
    pub msgwait_s: Option<u32>,
    pub uncertainty_s: u32,
}

impl SbdTimeouts {
    /// `option` is `fencing-watchdog-timeout`.
    fn problem(self, option: Option<&str>) -> Option<String> {
        let SbdTimeouts { watchdog_s, msgwait_s, uncertainty_s } = self;
        let (name, wait_s) = match msgwait_s {
            Some(msgwait_s) => ("msgwait", msgwait_s.into()),
            None => {
                let configured_ms = u64::try_from(lenient::timeout_ms(option?)?);
                (
                    "stonith-watchdog-timeout",
                    configured_ms.map_or(2 * u64::from(watchdog_s), |ms| ms.div_ceil(1000)),
                )
            }
        };
        let needed_s = reset_within_s(watchdog_s, uncertainty_s);
        (wait_s < needed_s.into()).then(|| format!(
            "{name} is {wait_s} s, but a reset can take {needed_s} s (watchdog: {watchdog_s} s, loss of quorum: {uncertainty_s} s)"))
    }
}

#[derive(Debug, Default)]
pub(in crate::core) struct Sickness {
    /// By attribute name.
    published: BTreeMap<&'static str, Option<String>>,
    clocks: clocks::Comparison,
    node_list: node_list::Comparison,
    oom_kills: Occurrences,
    pauses: Occurrences,
}

/// Follows a number that changes whenever something happens, and is 0 if it never has.
#[derive(Debug, Default)]
struct Occurrences {
    mark: Option<u64>,
    changed_at: Option<Instant>,
}

impl Occurrences {
    /// Whether there is one to report. Those before the first checkup have no known age.
    fn is_recent(&mut self, mark: Option<u64>, now: Instant) -> bool {
        if self.mark.zip(mark).is_some_and(|(old, new)| new != old && new != 0) {
            self.changed_at = Some(now);
        }
        self.mark = mark.or(self.mark);
        self.changed_at.is_some_and(|at| now.since(at).as_secs() < REPORT_MINUTES * 60)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn only_a_new_oom_kill_is_reported_and_only_for_a_while() {
        let mut occurrences = Occurrences::default();
        for (at_s, kills, is_reported) in [
            (0, Some(3), false),
            (30, None, false),
            (60, Some(4), true),
            (630, Some(4), true),
            (660, Some(4), false),
            (690, Some(0), false),
        ] {
            let now = Instant::default() + Duration::from_secs(at_s);
            assert_eq!(occurrences.is_recent(kills, now), is_reported, "at {at_s} s");
        }
    }

    #[test]
    fn the_wait_must_cover_the_watchdog_and_the_loss_of_quorum() {
        for (msgwait_s, option, is_safe) in [
            (None, Some("18s"), false),
            (None, Some("19s"), true),
            (None, Some("-1"), false),
            (None, None, true),
            (Some(18), Some("60s"), false),
            (Some(19), None, true),
        ] {
            let problem = SbdTimeouts { watchdog_s: 5, msgwait_s, uncertainty_s: 9 }.problem(option);
            assert_eq!(problem.is_none(), is_safe, "{msgwait_s:?} {option:?}");
        }
    }
}
