// SPDX-License-Identifier: GPL-2.0-or-later
//! Programs of other packages that read the CIB, and the levels that each can read.

use crate::{Host, RunningSbd, setting};
use model::CompatLevel;
use std::fmt;

/// The consequence of running above the level that a neighbour reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The neighbour fails, in part or in whole.
    Degraded,
    /// A service could run twice, so the node must not start.
    Unsafe,
}

/// An incompatibility between a neighbour and a compatibility level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The neighbour's name.
    pub neighbour: &'static str,
    /// Whether the node may still run.
    pub severity: Severity,
    /// The limit and its consequence, as one sentence without a full stop.
    pub fact: String,
    /// The administrator's options, as one sentence without a full stop.
    pub remedy: &'static str,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}. {}.", self.fact, self.remedy)
    }
}

/// An installed program that reads the CIB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Neighbour {
    /// The program's usual name.
    pub name: &'static str,
    /// The highest level that the program reads.
    pub highest_level: CompatLevel,
    severity: Severity,
    consequence: &'static str,
    remedy: &'static str,
}

impl Neighbour {
    /// Returns why the program does not work at `level`, or `None` if it does.
    pub fn problem(&self, level: CompatLevel) -> Option<Problem> {
        let Neighbour { name, highest_level, severity, consequence, remedy } = *self;
        (level > highest_level).then(|| Problem {
            neighbour: name,
            severity,
            fact: format!(
                "{name} reads CIBs up to compatibility level {highest_level}; at level {level}, {consequence}"
            ),
            remedy,
        })
    }

    pub(crate) fn is_safety_critical(&self) -> bool {
        self.severity == Severity::Unsafe
    }

    /// A program that goes through our tools or the fencer, and so works at every level.
    fn unlimited(name: &'static str) -> Neighbour {
        Neighbour {
            name,
            highest_level: CompatLevel::NEWEST,
            severity: Severity::Degraded,
            consequence: "",
            remedy: "",
        }
    }
}

impl Host {
    /// Lists the installed programs that read the CIB.
    pub fn neighbours(&self) -> Vec<Neighbour> {
        let unlimited = [("dlm_stonith", "usr/sbin/dlm_stonith"), ("booth", "usr/sbin/boothd")];
        let unlimited = unlimited.into_iter().filter(|(_, path)| self.path(path).exists());
        [
            self.sbd(),
            self.drbd_handler(),
            self.shell("crmsh", "usr/sbin/crm"),
            self.shell("pcs", "usr/sbin/pcs"),
        ]
        .into_iter()
        .flatten()
        .chain(unlimited.map(|(name, _)| Neighbour::unlimited(name)))
        .collect()
    }

    /// ClusterLabs' sbd unpacks the CIB with the installed libraries. Those before 2.1.7 take a node with a
    /// timestamp in `in_ccm` for offline, and those since 2.1.8 refuse a newer feature set
    /// (`lib/pengine/{unpack,status}.c`).
    pub(crate) fn sbd(&self) -> Option<Neighbour> {
        // sbd.service has `RequiredBy=pacemaker.service`, and sbd_remote.service the same for the remote daemon.
        let units = [
            "pacemaker.service.requires/sbd.service",
            "pacemaker_remote.service.requires/sbd_remote.service",
        ];
        let runs_ours = self.path("etc/systemd/system/sbd.service.d/systole-sbd.conf").is_file();
        let is_enabled = units
            .iter()
            .filter(|unit| !(runs_ours && unit.ends_with("/sbd.service")))
            .any(|unit| self.path(&format!("etc/systemd/system/{unit}")).is_symlink());
        let is_running = || self.sbd_files().running() == Some(RunningSbd::ClusterLabs);
        if !self.path("usr/sbin/sbd").exists() || !(is_enabled || is_running()) {
            return None;
        }
        // The distribution's unit reads only one of the files. If it names neither, the order of our units applies.
        let unit =
            ["usr/lib", "lib"].iter().find_map(|lib| self.text(&format!("{lib}/systemd/system/sbd.service")));
        let mut files = vec!["etc/sysconfig/sbd", "etc/default/sbd"];
        let named = unit.as_deref().and_then(|unit| setting(unit, "EnvironmentFile"));
        if let Some(named) = &named {
            files = vec![named.trim_start_matches(['-', '/'])];
        }
        let settings = files.iter().filter_map(|file| self.text(file)).collect::<Vec<_>>().join("\n");
        if setting(&settings, "SBD_PACEMAKER").as_deref().and_then(model::parse_bool) == Some(false) {
            return Some(Neighbour::unlimited("sbd"));
        }
        // With disks, sbd arms on their majority; without, only on a healthy node (`inquisitor_child()` in
        // sbd-inquisitor.c).
        let (severity, consequence) =
            match setting(&settings, "SBD_DEVICE").is_some_and(|disks| !disks.is_empty()) {
                true => (
                    Severity::Degraded,
                    "it never sees this node as healthy, and resets it when most SBD disks are lost",
                ),
                false => (
                    Severity::Unsafe,
                    "it never sees this node as healthy, and would not reset it after a loss of quorum",
                ),
            };
        Some(Neighbour {
            name: "sbd",
            highest_level: self.distribution_level(),
            severity,
            consequence,
            remedy: "Use Systole's SBD, which reads the same settings: systemctl stop pacemaker corosync && \
                     systemctl disable sbd && systemctl enable systole-sbd && systemctl start pacemaker",
        })
    }

    /// DRBD's handler parses `node_state` itself. Timestamps there came with Pacemaker 2.1.7, and drbd-utils 9.28 added
    /// the test for them that is looked for here (`scripts/crm-fence-peer.9.sh`).
    fn drbd_handler(&self) -> Option<Neighbour> {
        let script = ["usr/lib/drbd/crm-fence-peer.9.sh", "usr/lib/drbd/crm-fence-peer.sh"];
        let script = script.into_iter().find_map(|path| self.text(path))?;
        let files = std::fs::read_dir(self.path("etc/drbd.d")).into_iter().flatten().flatten();
        let files = files.map(|entry| format!("etc/drbd.d/{}", entry.file_name().to_string_lossy()));
        let names_handler = |text: String| {
            text.lines()
                .any(|line| line.split('#').next().is_some_and(|code| code.contains("crm-fence-peer")))
        };
        if !files.chain(["etc/drbd.conf".to_owned()]).filter_map(|file| self.text(&file)).any(names_handler) {
            return None;
        }
        Some(Neighbour {
            name: "DRBD's fence-peer handler",
            highest_level: if script.contains("$in_ccm =~") {
                CompatLevel::NEWEST
            } else {
                CompatLevel::V2_1_6
            },
            severity: Severity::Degraded,
            consequence: "it times out and fails, while DRBD suspends I/O",
            remedy: "Upgrade drbd-utils to 9.28 or later",
        })
    }

    /// The shells of distributions with Pacemaker 2.1 write syntax that schema 4.0 has dropped.
    fn shell(&self, name: &'static str, path: &str) -> Option<Neighbour> {
        self.path(path).exists().then(|| {
            let knows_schema_4 = self.distribution_level() >= CompatLevel::V3_0_0;
            Neighbour {
                name,
                highest_level: if knows_schema_4 { CompatLevel::NEWEST } else { CompatLevel::V2_1_10 },
                severity: Severity::Degraded,
                consequence: "commands that write the syntax of Pacemaker 2 can fail",
                remedy: "Use a release that supports Pacemaker 3 (crmsh 5, pcs 0.12)",
            }
        })
    }
}
