// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes the node that runs the service sick, and measures the recovery.

use super::ledger::{self, peer_of};
use crate::manual::eventually;
use crate::request::{Power, Request};
use crate::tour::testbed::Testbed;
use anyhow::{Context, Result, ensure};
use std::time::Duration;

/// A node tests itself every 30 s, and reports a write that has taken 25 s.
const REPORT_TIMEOUT: Duration = Duration::from_secs(75);
const REPORT_POLL: Duration = Duration::from_secs(10);

/// Makes the shell a process of the stack's unit, as the service of an OCF agent is.
const AS_SERVICE: &str = "echo $$ > /sys/fs/cgroup/system.slice/pacemaker.service/cgroup.procs";

#[derive(Clone, Copy)]
pub(super) enum Role {
    Dc,
    Other,
}

enum Course {
    /// The service outlives this script, and is killed once the sickness is reported.
    Latent(&'static str),
    /// This script makes the service fail.
    Fatal(&'static str),
    /// This script must disturb nothing.
    Harmless(&'static str),
    Paused,
}

pub(super) struct Sickness {
    name: &'static str,
    course: Course,
    /// A part of the line by which `systole status` names it; `None` if the recovery leaves nothing to name.
    report: Option<&'static str>,
    /// `None` if only a reboot helps.
    cure: Option<&'static str>,
    outage_max_s: u64,
}

pub(super) static ALL: [Sickness; 10] = [
    Sickness { name: "var-hung", course: Course::Latent("fsfreeze -f /var"), report: Some(" hang"), cure: Some("fsfreeze -u /var"), outage_max_s: 60 },
    Sickness {
        name: "var-full",
        course: Course::Latent("fallocate -l 1G /var/filler || cat /dev/zero > /var/filler2 || true"),
        report: Some("no storage space"),
        cure: Some("rm -f /var/filler*"),
        outage_max_s: 60,
    },
    Sickness {
        name: "var-read-only",
        course: Course::Latent("echo lab > /sys/fs/ext4/vdb/trigger_fs_error"),
        report: Some("read-only"),
        cure: None,
        outage_max_s: 60,
    },
    Sickness { name: "memory", course: Course::Fatal("tail /dev/zero || pkill -KILL socat || true"), report: Some("out of memory"), cure: Some(""), outage_max_s: 60 },
    Sickness {
        name: "processes",
        course: Course::Fatal(
            "service=$(pidof socat); sysctl kernel.threads-max=300
             exec perl -e 'exit if fork; kill 9, @ARGV; while (1) { $child = fork; sleep if $child eq 0; $child or sleep 1 }' \
                 $service > /dev/null 2>&1",
        ),
        report: None,
        cure: None,
        outage_max_s: 60,
    },
    Sickness { name: "clock-ahead", course: Course::Latent("date -s '+1 hour'"), report: Some("clock"), cure: Some("date -s '-1 hour'"), outage_max_s: 60 },
    Sickness { name: "clock-back", course: Course::Latent("date -s '-1 hour'"), report: Some("clock"), cure: Some("date -s '+1 hour'"), outage_max_s: 60 },
    Sickness { name: "snapshot", course: Course::Harmless("fsfreeze -f /var; sleep 20; fsfreeze -u /var; sleep 20"), report: None, cure: Some(""), outage_max_s: 10 },
    Sickness { name: "paused", course: Course::Paused, report: Some("offline"), cure: None, outage_max_s: 60 },
    Sickness {
        name: "shared-disk-hung",
        course: Course::Fatal("dmsetup suspend --nolockfs data"),
        report: Some("offline"),
        cure: None,
        // The interval and the timeouts of the file system's monitor and stop, and a minute.
        outage_max_s: 180,
    },
];

impl Sickness {
    pub fn case(&self, role: Role) -> String {
        match role {
            Role::Dc => format!("dc/{}", self.name),
            Role::Other => format!("other/{}", self.name),
        }
    }

    /// Returns the row of the table. Pacemaker is held to no time and no report.
    pub fn test(&self, testbed: &mut Testbed, role: Role, is_systole: bool) -> Result<String> {
        testbed.read_trace()?;
        let dc = eventually(|| testbed.dc())?;
        let node = match role {
            Role::Dc => &dc,
            Role::Other => peer_of(&dc),
        };
        ledger::serve_on(testbed, node)?;
        let losses = |testbed: &mut Testbed| {
            testbed.read_trace().map(|it| (it.losses(node), it.losses(peer_of(node))))
        };
        let daemons = |testbed: &Testbed| ledger::run(testbed, node, "pgrep -P $(pgrep -ox pacemakerd)").ok();
        let (mark, before, processes) = (ledger::mark(testbed)?, losses(testbed)?, daemons(testbed));
        let status = self.run_course(testbed, node, self.report.filter(|_| is_systole));
        let (outage_s, after) = (ledger::outage(testbed, &mark).as_secs(), losses(testbed)?);
        let is_fenced = after.0 > before.0;
        let has_restarted = !is_fenced && status.is_ok() && daemons(testbed) != processes;
        if !is_fenced {
            self.heal(testbed, node, status.is_ok())?;
        }
        let status = status?;
        ledger::check(testbed)?;
        let notes = [
            (is_fenced, ", fenced"),
            (has_restarted, ", daemons restarted"),
            (after.1 > before.1, ", peer fenced"),
        ];
        let notes: String = notes.iter().filter(|(applies, _)| *applies).map(|(_, note)| *note).collect();
        let row = format!("{outage_s} s{notes}; {}", status.as_deref().unwrap_or("no report"));
        let may_be_fenced = !matches!(self.course, Course::Harmless(_));
        let is_contained = !has_restarted && after.1 == before.1 && (may_be_fenced || !is_fenced);
        let is_named = status.is_some() == self.report.is_some();
        ensure!(!is_systole || (outage_s <= self.outage_max_s && is_contained && is_named), "{row}");
        Ok(row)
    }

    /// Returns the line of `systole status` that has the report.
    fn run_course(&self, testbed: &mut Testbed, node: &str, report: Option<&str>) -> Result<Option<String>> {
        let (mark, mut status) = (ledger::mark(testbed)?, None);
        match self.course {
            Course::Latent(script) => {
                ledger::run(testbed, node, script)?;
                status = report.and_then(|report| await_report(testbed, node, report));
                // The node may have been fenced already.
                let _ = ledger::run(testbed, node, "pkill -KILL socat");
            }
            Course::Fatal(script) => drop(ledger::run(testbed, node, &format!("{AS_SERVICE}; {script}"))?),
            Course::Paused => testbed.pause(node)?,
            Course::Harmless(script) => {
                ledger::run(testbed, node, script)?;
                return ledger::until_written(testbed).map(|()| None);
            }
        }
        ledger::until_recovered(testbed, &mark)?;
        Ok(status.or_else(|| await_report(testbed, node, report?)))
    }

    fn heal(&self, testbed: &mut Testbed, node: &str, has_recovered: bool) -> Result<()> {
        let is_cured =
            self.cure.is_some_and(|cure| ledger::run(testbed, node, &format!("{cure}\nsync")).is_ok());
        if !(is_cured && has_recovered) {
            // Its fencing switches it on again.
            testbed.ask(&Request::Fence(Power::Off, node.to_owned(), "host".to_owned()))?;
            ledger::until_written(testbed)?;
        }
        Ok(())
    }
}

/// Asks the healthy node, as an administrator would.
fn await_report(testbed: &Testbed, sick: &str, report: &str) -> Option<String> {
    let find = || {
        let status = testbed.run(peer_of(sick), "COLUMNS=500 systole status || true")?;
        Ok(status.lines().find(|line| line.contains(report)).context("no report")?.trim().to_owned())
    };
    crate::wait::retry(REPORT_TIMEOUT, REPORT_POLL, find).ok()
}
