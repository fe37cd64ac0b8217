// SPDX-License-Identifier: GPL-2.0-or-later
//! Publishes the findings of each checkup.

use super::{Checkup, REPORT_MINUTES};
use crate::core::context::SicknessReporter;
use crate::core::daemons::Attribute;
use messages::core::Level;
use model::lease::{STANDING_ATTRIBUTE, Standing};
use model::sickness::{
    CLOUD_PROBLEM, DISK_PROBLEM, FOREIGN_SBD_PAIR_PROBLEM, HYPERVISOR_PROBLEM, MEMORY_PROBLEM,
    QUORUM_DEVICE_PROBLEM, SBD_PAIR_PROBLEM, SBD_PROBLEM, SBD_SETTINGS_PROBLEM, SOFTDOG_PROBLEM,
    TOKEN_PROBLEM,
};

impl SicknessReporter<'_> {
    pub fn examined(&mut self, checkup: Checkup) {
        if self.view.shutting_down {
            return;
        }
        self.publish(DISK_PROBLEM, checkup.disk_problem);
        let (now, period) = (self.io.now.instant, format!("in the last {REPORT_MINUTES} minutes"));
        let has_killed = self.sickness.oom_kills.is_recent(checkup.oom_kills, now);
        self.publish(
            MEMORY_PROBLEM,
            has_killed.then(|| format!("the OOM killer has ended a process {period}")),
        );
        if checkup.last_pause.is_some() {
            let has_paused = self.sickness.pauses.is_recent(checkup.last_pause, now);
            let problem =
                format!("Corosync has paused for half its token timeout {period}; run systole tune");
            self.publish(TOKEN_PROBLEM, has_paused.then_some(problem));
        }
        if let Some(lacks_vote) = checkup.lacks_device_vote {
            let problem = "the quorum device casts no vote for it";
            self.publish(QUORUM_DEVICE_PROBLEM, lacks_vote.then(|| problem.to_owned()));
        }
        if let Some(sbd) = checkup.sbd {
            // Our own fencers lengthen the wait (rule F9).
            let problem = sbd.problem(self.view.options.watchdog_timeout.as_deref());
            let is_dc_pacemaker = self.is_dc_pacemaker();
            self.publish(SBD_PROBLEM, problem.filter(|_| is_dc_pacemaker));
        }
        let problem = "SBD uses softdog, which may not fire if the kernel hangs; set SBD_WATCHDOG_DEV to the watchdog \
                       of the board or the hypervisor";
        self.publish(SOFTDOG_PROBLEM, checkup.has_softdog.then(|| problem.to_owned()));
        let is_relied_on = checkup.has_virtual_watchdog && self.view.options.watchdog_timeout.is_some();
        let problem = "it is a virtual machine, whose watchdog stands still while it is paused";
        self.publish(HYPERVISOR_PROBLEM, is_relied_on.then(|| problem.to_owned()));
        self.set(STANDING_ATTRIBUTE, (checkup.lease != Standing::Off).then(|| checkup.lease.to_string()));
        let is_peer = |name: &String| !self.view.is_local(name) && self.view.peers.by_name(name).is_some();
        let misnamed = checkup.foreign_sbd_name.filter(is_peer).map(|name| {
            format!("its sbd watches {name}, and resets this node when that one fails; correct -n in SBD_OPTS, and restart Corosync")
        });
        self.publish(SBD_SETTINGS_PROBLEM, misnamed.or(checkup.sbd_settings_problem));
        if let Some(is_pair) = checkup.is_diskless_pair {
            // Not logged, since a witness makes it harmless.
            self.set(
                SBD_PAIR_PROBLEM,
                is_pair.then(|| "SBD has no disk, and Corosync has two_node".to_owned()),
            );
            // It has that rule whenever Corosync has `two_node` (its `sbd-cluster.c`).
            let problem = "the distribution's sbd runs without a disk, and resets one of two nodes that loses the other";
            self.publish(
                FOREIGN_SBD_PAIR_PROBLEM,
                (is_pair && checkup.has_foreign_sbd).then(|| problem.to_owned()),
            );
        }
        self.publish(CLOUD_PROBLEM, checkup.cloud_problem);
        self.report_node_list();
        self.compare_clocks();
    }

    pub(super) fn publish(&mut self, name: &'static str, problem: Option<String>) {
        if let Some(new) = problem.as_ref().filter(|_| self.sickness.published.get(name) != Some(&problem)) {
            self.io.log(Level::Warning, format!("Node {} has a problem: {new}", self.view.local_name()));
        }
        self.set(name, problem);
    }

    /// A value is sent each time, because the node's attributes may have been erased.
    fn set(&mut self, name: &'static str, value: Option<String>) {
        let (local, before) = (self.view.local_name(), self.sickness.published.insert(name, value.clone()));
        if let Some(value) = value {
            self.attrd().set(&[Attribute::set(&local, name, &value)]);
        } else if before.map_or(self.view.config.respawned, |before| before.is_some()) {
            self.attrd().set(&[Attribute::unset(&local, name)]);
        }
    }
}
