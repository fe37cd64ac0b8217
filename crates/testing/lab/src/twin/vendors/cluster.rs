// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster of two nodes with vendors' agents, and the steps of its faults.

use super::Vendor;
use super::record::Record;
use crate::paths::{INSIDE, LabPaths};
use crate::request::Request;
use crate::setup::Setup;
use crate::stack::Stack;
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::UNTRACED;
use crate::twin::values::NODES;
use crate::web_cluster::LOAD_INTERVAL;
use anyhow::{Context, Result, ensure};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::time::Duration;

/// Where the image has the scripts.
const FOLDER: &str = "/usr/local/lib/vendors";
const SCRIPTS: [(&str, &str); 4] = [
    ("recorder.sh", include_str!("recorder.sh")),
    ("tool.sh", include_str!("tool.sh")),
    ("sap.sh", include_str!("sap.sh")),
    ("db2.sh", include_str!("db2.sh")),
];
/// A busy host must not look like a lost node.
const TOKEN_MS: u32 = 8000;
/// Longer than the monitors' intervals, since a monitor may change a promotion score.
const QUIET: Duration = Duration::from_secs(8);
/// The agent of Db2 starts dozens of processes in each call, which takes long on a busy host.
const STEP_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Clone, Copy)]
pub enum Step {
    Wait,
    /// Kills each application's serving process.
    Kill,
    CleanUp,
    /// Bans each application from its serving node.
    Move,
    Clear,
    /// Cuts the power of the first application's serving node.
    Crash,
    Boot,
}

impl Step {
    pub fn name(self) -> &'static str {
        match self {
            Step::Wait => "before the fault",
            Step::Kill => "kill",
            Step::CleanUp => "clean-up",
            Step::Move => "move",
            Step::Clear => "clear",
            Step::Crash => "crash",
            Step::Boot => "boot",
        }
    }
}

pub struct Cluster {
    testbed: Testbed,
    vendors: &'static [Vendor],
    /// The node without power.
    lost: Option<String>,
    /// The length of the trace that earlier records hold.
    read: usize,
}

impl Cluster {
    pub fn boot(paths: &LabPaths, stack: &Stack, vendors: &'static [Vendor]) -> Result<Cluster> {
        let files = SCRIPTS
            .map(|(name, text)| format!("install -D /dev/stdin {FOLDER}/{name} << 'END'\n{text}END\n"));
        // The agent of Db2 asks for ksh, and its patterns are those of GNU awk.
        let image =
            stack.image("twin-vendors", &["ksh", "gawk"], &(files.concat() + include_str!("image.sh")))?;
        let setup = Setup { token: TOKEN_MS, ..Setup::new(&image, NODES.len()) };
        Ok(Cluster { testbed: Testbed::boot(paths, &setup, &UNTRACED)?, vendors, lost: None, read: 0 })
    }

    /// Loads the whole configuration in one change, so that both stacks plan the same start.
    pub fn start(&mut self) -> Result<()> {
        let shared = &self.testbed.shared;
        std::fs::create_dir(shared.join("calls"))?;
        std::fs::create_dir(shared.join("state"))?;
        // The mock of Db2 runs as its own user.
        std::fs::set_permissions(shared.join("state"), Permissions::from_mode(0o777))?;
        std::fs::set_permissions(shared.join("trace"), Permissions::from_mode(0o666))?;
        let mut script = format!("cibadmin --query > {INSIDE}/cib.xml\n");
        let parts = self.vendors.iter().map(|vendor| vendor.configuration);
        for (number, part) in [include_str!("common.xml")].into_iter().chain(parts).enumerate() {
            std::fs::write(shared.join(format!("part-{number}.xml")), part)?;
            script += &format!(
                "CIB_file={INSIDE}/cib.xml cibadmin --modify --allow-create --scope configuration --xml-file {INSIDE}/part-{number}.xml\n"
            );
        }
        script += &format!(
            "CIB_file={INSIDE}/cib.xml cibadmin --query --scope configuration | cibadmin --replace --scope configuration --xml-pipe"
        );
        self.testbed.until_online()?;
        // The machines see the load of the host. One action at a time would keep Db2's primary waiting for its standby.
        self.testbed.run(NODES[0], "crm_attribute -n load-threshold -v 100000%")?;
        std::thread::sleep(LOAD_INTERVAL);
        self.testbed.until_idle(SETTLE_TIMEOUT)?;
        self.testbed.run(NODES[0], &script).map(drop)
    }

    /// Takes a step, waits until every application serves again, and returns what has happened since the last one.
    pub fn take(&mut self, step: Step) -> Result<Record> {
        self.testbed.note(&["step", step.name()]);
        let left = self.begin(step)?;
        let (vendors, lost) = (self.vendors, self.lost.as_deref());
        let witness = NODES.into_iter().find(|node| Some(*node) != lost).context("no node has power")?;
        self.testbed.settle_when(QUIET, STEP_TIMEOUT, |testbed| {
            for (place, vendor) in vendors.iter().enumerate() {
                let serving = ask(testbed, witness, vendor, "serving")?;
                ensure!(left.get(place) != Some(&serving), "{} has not left {serving}", vendor.name);
                let has_replica = lost.is_some() || ask(testbed, witness, vendor, "replica")? != serving;
                ensure!(has_replica, "the replica of {} is on its serving node", vendor.name);
            }
            Ok(())
        })?;
        let status = xml::parse(&self.testbed.run(witness, "cibadmin --query --scope status")?)?;
        let trace = self.testbed.history()?;
        let end = trace.rfind('\n').map_or(0, |last| last + 1);
        let folder = self.testbed.shared.join("calls");
        let lines = &trace[std::mem::replace(&mut self.read, end)..end];
        Record::read(lines, &status, |file| Ok(std::fs::read_to_string(folder.join(file))?))
    }

    /// Returns the node that each application must leave, if any.
    fn begin(&mut self, step: Step) -> Result<Vec<String>> {
        let mut left = Vec::new();
        match step {
            Step::Wait => {}
            Step::Kill => {
                for vendor in self.vendors {
                    ask(&self.testbed, &self.serving(vendor)?, vendor, "kill")?;
                }
            }
            Step::CleanUp => drop(self.testbed.run(NODES[0], "crm_resource --cleanup")?),
            Step::Move => {
                for vendor in self.vendors {
                    left.push(self.serving(vendor)?);
                    self.testbed.run(NODES[0], &format!("crm_resource --move {}", vendor.movable))?;
                }
            }
            Step::Clear => {
                for vendor in self.vendors {
                    self.testbed.run(NODES[0], &format!("crm_resource --clear {}", vendor.movable))?;
                }
            }
            Step::Crash => {
                let node = self.serving(self.vendors.first().context("no vendor")?)?;
                self.testbed.ask(&Request::Crash(node.clone()))?;
                left = vec![node.clone(); self.vendors.len()];
                self.lost = Some(node);
            }
            Step::Boot => {
                drop(self.testbed.ask(&Request::Boot(self.lost.take().context("no node is off")?))?)
            }
        }
        Ok(left)
    }

    fn serving(&self, vendor: &Vendor) -> Result<String> {
        ask(&self.testbed, NODES[0], vendor, "serving")
    }
}

/// Gives a command to a vendor's mock.
fn ask(testbed: &Testbed, node: &str, vendor: &Vendor, command: &str) -> Result<String> {
    Ok(testbed.run(node, &format!("{FOLDER}/{}.sh {command}", vendor.name))?.trim_end().to_owned())
}
