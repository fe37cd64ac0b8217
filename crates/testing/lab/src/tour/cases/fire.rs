// SPDX-License-Identifier: GPL-2.0-or-later
//! A CIB stress test: clients on all machines (`writers.sh`) make 10,000 configuration changes while one machine after
//! another fails. Afterwards all nodes must have the same CIB, with every change that the `ledger` requires.

mod ledger;

use super::Case;
use crate::request::Request;
use crate::tour::testbed::Testbed;
use crate::trace;
use anyhow::{Result, ensure};
use ledger::{Isolation, Ledger};
use std::path::PathBuf;
use std::time::{Duration, Instant};
use xml::Element;

/// The number of changes that must be acknowledged.
const CHANGES: usize = 10_000;
/// The timeout of the test, in case the cluster rejects the changes. They normally take a few minutes.
const TIMEOUT: Duration = Duration::from_secs(1800);
/// The pause between faults, in which all nodes write.
const PAUSE: Duration = Duration::from_secs(5);
/// The timeout for the CIBs to converge. Nodes compare them five seconds after the last change.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout for nodes to join while clients write.
const JOIN_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest time that a client waits for a reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);
/// Prints the digests of a node's CIB.
const DIGESTS: &str = "
cibadmin --query > /run/fire.xml
cibadmin --md5-sum --xml-file /run/fire.xml
cibadmin --md5-sum-versioned --xml-file /run/fire.xml
rm /run/fire.xml
";

#[derive(Clone, Copy)]
enum Fault {
    /// A power cut.
    Power,
    /// A network cut, which lasts until the node is fenced.
    Cut,
    /// A daemon is killed, and is respawned.
    Program(&'static str),
    /// Corosync is killed, for which the node is fenced.
    Corosync,
}

/// The cycle of faults, each with whether it hits the DC.
const FAULTS: [(Fault, bool); 8] = [
    (Fault::Program("pacemaker-based"), false),
    (Fault::Power, true),
    (Fault::Cut, false),
    (Fault::Program("pacemaker-based"), true),
    (Fault::Corosync, false),
    (Fault::Cut, true),
    (Fault::Power, false),
    (Fault::Corosync, true),
];

pub fn cases() -> Vec<Case> {
    let about = "10,000 configuration changes from three machines, which fail in turn";
    vec![Case::new("cib-fire", about, fire)]
}

/// The state of a running test.
struct StressTest {
    /// The directory with the files that pause or stop the writers.
    folder: PathBuf,
    begin: Duration,
    isolation: Vec<Isolation>,
    /// The first property set that is still unchecked. Earlier ones are deleted, to keep the CIB small and fast.
    checked: u64,
    failures: Vec<String>,
}

fn fire(testbed: &mut Testbed) -> Result<()> {
    let members = testbed.members().to_vec();
    let folder = testbed.shared.join("fire");
    std::fs::create_dir_all(&folder)?;
    std::fs::write(folder.join("writers"), include_str!("fire/writers.sh"))?;
    let begin = trace::now();
    let mut fire = StressTest { folder, begin, isolation: Vec::new(), checked: 0, failures: Vec::new() };
    for node in &members {
        testbed.run(node, include_str!("fire/service.sh"))?;
    }
    fire.inject_faults(testbed)?;
    std::fs::write(fire.folder.join("out"), "")?;
    for node in &members {
        let ended = "while systemctl --quiet is-active fire; do sleep 0.1; done";
        testbed
            .run(node, &format!("{ended}; systemctl disable fire; rm /etc/systemd/system/fire.service"))?;
    }
    testbed.settle()?;
    fire.failures.extend(cib_divergence(testbed)?);
    fire.check_changes(testbed, u64::MAX)?;
    ensure!(fire.failures.is_empty(), "{}", fire.failures.join("\n    "));
    Ok(std::fs::remove_dir_all(fire.folder)?)
}

impl StressTest {
    /// Injects faults until each has occurred and enough changes are acknowledged.
    fn inject_faults(&mut self, testbed: &mut Testbed) -> Result<()> {
        let end = Instant::now() + TIMEOUT;
        for (count, (fault, dc)) in FAULTS.into_iter().cycle().enumerate() {
            std::thread::sleep(PAUSE);
            self.wait_for_rejoin(testbed)?;
            // All earlier requests have been answered.
            self.check_changes(testbed, ledger::set_at(trace::now().saturating_sub(REPLY_TIMEOUT)))?;
            let acknowledged = Ledger::read(&testbed.history()?, self.begin).len();
            if acknowledged >= CHANGES && count >= FAULTS.len() {
                break;
            }
            ensure!(Instant::now() < end, "only {acknowledged} changes within {} s", TIMEOUT.as_secs());
            let controller = testbed.dc()?;
            let node = if dc { controller } else { testbed.other(&[&controller])? };
            self.isolation.extend(inject(testbed, fault, node)?);
        }
        Ok(())
    }

    /// Waits until all nodes have rejoined. If they cannot while clients write, records a failure and pauses the
    /// writers.
    fn wait_for_rejoin(&mut self, testbed: &Testbed) -> Result<()> {
        let begin = Instant::now();
        while !testbed.is_online() {
            if begin.elapsed() > JOIN_TIMEOUT {
                let at = trace::now().as_secs_f64();
                let text = format!("at {at:.2}: nodes cannot join while the configuration changes");
                self.failures.push(text);
                std::fs::write(self.folder.join("pause"), "")?;
                testbed.until_online()?;
                return Ok(std::fs::remove_file(self.folder.join("pause"))?);
            }
            std::thread::sleep(Duration::from_millis(500));
        }
        Ok(())
    }

    /// Checks that the DC has all acknowledged changes in the sets before `end`, then deletes those sets.
    fn check_changes(&mut self, testbed: &Testbed, end: u64) -> Result<()> {
        let dc = testbed.dc()?;
        let history = testbed.history()?;
        let kept = xml::parse(&testbed.run(&dc, "cibadmin --query --scope crm_config")?)?;
        let ledger = Ledger::read(&history, self.begin);
        let missing = ledger.missing(self.checked..end, &self.isolation, &kept);
        if !missing.is_empty() {
            self.failures.push(ledger::shown(&missing));
        }
        self.checked = end;
        let old = kept
            .elements()
            .filter_map(Element::id)
            .filter(|id| ledger::set_of(id).is_some_and(|set| set < end));
        let old: Vec<String> = old.map(|id| format!("@id='{id}'")).collect();
        for some in old.chunks(100) {
            let path = format!("//cluster_property_set[{}]", some.join(" or "));
            testbed.run(&dc, &format!("cibadmin --force --delete-all --xpath \"{path}\""))?;
        }
        Ok(())
    }
}

/// Injects a fault, and waits for any fencing. Returns the period in which the node was isolated, if any: changes that
/// it accepted then may be lost.
fn inject(testbed: &mut Testbed, fault: Fault, node: String) -> Result<Option<Isolation>> {
    let losses = testbed.read_trace()?.losses(&node);
    let from = trace::now();
    match fault {
        Fault::Power => {
            super::power::lose(testbed, &node)?;
            return Ok(None);
        }
        Fault::Program(program) => {
            testbed.signal(&node, "KILL", program)?;
            return Ok(None);
        }
        Fault::Cut => testbed.ask(&Request::Cut(node.clone())).map(|_| ())?,
        Fault::Corosync => testbed.signal(&node, "KILL", "corosync")?,
    }
    testbed.until_fenced(&node, losses)?;
    testbed.ask(&Request::Heal)?;
    Ok(Some(Isolation { node, from, to: trace::now() }))
}

/// Waits until all nodes have identical CIBs, status included. On timeout, returns a message with their digests.
fn cib_divergence(testbed: &Testbed) -> Result<Option<String>> {
    let end = Instant::now() + CONVERGENCE_TIMEOUT;
    loop {
        let mut digests = Vec::new();
        for node in testbed.members() {
            let text = testbed.run(node, DIGESTS)?;
            digests.push(text.split_whitespace().collect::<Vec<_>>().join(" "));
        }
        if digests.iter().all(|digest| *digest == digests[0]) {
            return Ok(None);
        }
        if Instant::now() > end {
            return Ok(Some(format!("the nodes' CIBs differ: {}", digests.join(", "))));
        }
        std::thread::sleep(Duration::from_secs(1));
    }
}
