// SPDX-License-Identifier: GPL-2.0-or-later
//! One of the two clusters: takes a step, waits for its effects, and returns to the first configuration.

use super::calls::Call;
use super::values::NODES;
use crate::paths::{INSIDE, LabPaths};
use crate::setup::Setup;
use crate::stack::Stack;
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::UNTRACED;
use crate::wait::{self, POLL_INTERVAL};
use anyhow::{Context, Result, bail, ensure};
use model::options::cluster_option;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use xml::Element;

/// No node is ever lost here, so a busy host must not look like that.
pub const TOKEN_MS: u32 = 10_000;
/// A cluster that is not idle after this time, or after so many calls, counts as restless.
const STEP_TIMEOUT: Duration = Duration::from_secs(30);
const CALLS_MAX: usize = 200;

/// Forgets what the steps have left outside the configuration.
const FORGET: &str = "
cibadmin --delete-all --force --xpath /cib/status/tickets
for node in node1 node2; do
    for name in $(cibadmin --query --xpath \"//node_state[@uname='$node']/transient_attributes\" | grep -o ' name=\"[^\"]*' | cut -c8-); do
        case $name in '#feature-set') ;; *) attrd_updater --node $node --name $name --delete ;; esac
    done
done
crm_resource --refresh";

/// The outcome of a step.
#[derive(Clone)]
pub struct Effect {
    /// The exit code of the step.
    pub code: String,
    pub calls: Vec<Call>,
    /// The CIB afterwards; `None` if the cluster is restless.
    pub cib: Option<Element>,
}

pub struct Cluster {
    testbed: Testbed,
    /// As last seen.
    cib: Element,
    /// The length of the trace that has been read.
    read: usize,
    /// The last step has timed out, as when Pacemaker's scheduler crashes.
    is_stuck: bool,
}

pub fn first_configuration() -> Result<Element> {
    Ok(comparable(&xml::parse(include_str!("configuration.xml"))?))
}

/// Returns a part of the configuration with sorted attributes, and without the options that the cluster writes itself.
pub fn comparable(element: &Element) -> Element {
    let is_generated = |child: &Element| {
        let name = child.attr("name").filter(|_| element.name() == "cluster_property_set");
        name.is_some_and(|name| {
            matches!(name, "last-lrm-refresh" | "cluster-name")
                || cluster_option(name).is_some_and(|option| option.generated)
        })
    };
    let mut copy = element.without_children();
    copy.sort_attrs();
    copy.with_children(element.elements().filter(|child| !is_generated(child)).map(comparable))
}

impl Cluster {
    pub fn boot(paths: &LabPaths, stack: &Stack) -> Result<Cluster> {
        let image = stack.image("twin", &[], include_str!("image.sh"))?;
        let setup = Setup { token: TOKEN_MS, ..Setup::new(&image, NODES.len()) };
        Ok(Cluster {
            testbed: Testbed::boot(paths, &setup, &UNTRACED)?,
            cib: Element::new("cib"),
            read: 0,
            is_stuck: false,
        })
    }

    pub fn start(&mut self) -> Result<()> {
        for folder in ["broken", "environments"] {
            std::fs::create_dir(self.testbed.shared.join(folder))?;
        }
        self.testbed.run_all(&[1, 2], |_| "systemctl start pacemaker".to_owned())?;
        self.testbed.until_run(NODES[0], "crm_attribute -n dc-deadtime -v 2s", |_| true)?;
        self.testbed.until_online()?;
        self.testbed.until_idle(SETTLE_TIMEOUT)?;
        // The order of the nodes' status follows their start. It decides ties, and the numbers of anonymous clone instances.
        wait::retry(SETTLE_TIMEOUT, POLL_INTERVAL, || {
            self.look()?;
            let mut states = Vec::from_iter(node_state::all(&self.cib).cloned());
            if states.is_sorted_by_key(Element::id) {
                return Ok(());
            }
            states.sort_by(|one, other| one.id().cmp(&other.id()));
            let status = xml::write_compact(&Element::new("status").with_children(states));
            self.take(&format!("cibadmin --replace --scope status --xml-text '{status}'"), POLL_INTERVAL)?;
            bail!("the status of the nodes is not in order")
        })
    }

    pub fn cib(&self) -> &Element {
        &self.cib
    }

    pub fn configuration(&self) -> Result<Element> {
        self.cib.child("configuration").map(comparable).context("the CIB has no configuration")
    }

    /// Removes all resources with their services and history, and loads the first configuration. Returns the calls of that start.
    pub fn reset(&mut self, quiet: Duration) -> Result<Effect> {
        ensure!(!self.is_stuck, "the DC does not become idle");
        let first = first_configuration()?;
        let mut empty = first.clone();
        empty
            .elements_mut()
            .filter(|section| matches!(section.name(), "resources" | "constraints"))
            .for_each(Element::clear);
        self.take(&format!("rm -f {INSIDE}/broken/*; {}", self.replacement(&empty)?), quiet)?;
        for node in NODES {
            if !self.services(node)?.is_empty() {
                self.testbed.run(node, "systemctl stop plain reloading legacy; rm -f /run/twin/*")?;
            }
        }
        wait::retry(SETTLE_TIMEOUT, Duration::ZERO, || {
            if self.remembers() {
                self.take(FORGET, quiet)?;
            }
            ensure!(!self.remembers(), "the status still has resources, tickets or attributes");
            Ok(())
        })?;
        self.read_calls(&mut Vec::new())?;
        self.take(&self.replacement(&first)?, quiet)
    }

    fn replacement(&self, configuration: &Element) -> Result<String> {
        std::fs::write(self.testbed.shared.join("configuration.xml"), xml::write_indented(configuration))?;
        Ok(format!("cibadmin --replace --scope configuration --xml-file {INSIDE}/configuration.xml"))
    }

    fn remembers(&self) -> bool {
        let mut status = self.cib.child("status").into_iter().flat_map(Element::descendants);
        status.any(|element| match element.name() {
            "lrm_rsc_op" | "ticket_state" => true,
            "nvpair" => element.attr("name") != Some("#feature-set"),
            _ => false,
        })
    }

    /// Returns the services that run on a node, each with its agent, its parameter `place` and its state.
    pub fn services(&self, node: &str) -> Result<BTreeSet<String>> {
        let mut services = BTreeSet::new();
        for file in std::fs::read_dir(self.testbed.root(node)?.join("run/twin"))? {
            let file = file?;
            let state = std::fs::read_to_string(file.path()).unwrap_or_default();
            services.insert(format!("{} {}", file.file_name().to_string_lossy(), state.trim_end()));
        }
        Ok(services)
    }

    /// Runs a step, and waits until the cluster has been idle for the time `quiet`.
    pub fn take(&mut self, step: &str, quiet: Duration) -> Result<Effect> {
        self.testbed.note(&["step", &step.replace('\n', " ")]);
        let script = format!("set +e; ({step}) >> {INSIDE}/output 2>&1; echo $?");
        let code = self.testbed.run_within(SETTLE_TIMEOUT, NODES[0], &script)?.trim_end().to_owned();
        let mut effect = Effect { code, calls: Vec::new(), cib: None };
        self.settle(&mut effect, quiet).map(|()| effect)
    }

    /// Adds to `effect` until the DC is idle twice, `quiet` apart, with the same CIB and no call in between.
    pub fn settle(&mut self, effect: &mut Effect, quiet: Duration) -> Result<()> {
        let mut idle_since: Option<Instant> = None;
        let settled = wait::retry(STEP_TIMEOUT, POLL_INTERVAL, || {
            let since = idle_since.take();
            if effect.calls.len() > CALLS_MAX {
                return Ok(false);
            }
            // Asking starts tools, which costs the time that the cluster needs.
            ensure!(!self.read_calls(&mut effect.calls)?, "agents are being called");
            std::thread::sleep(since.map_or(Duration::ZERO, |since| quiet.saturating_sub(since.elapsed())));
            let is_same = self.look()?;
            ensure!(!self.read_calls(&mut effect.calls)?, "agents are being called");
            idle_since = Some(Instant::now());
            ensure!(is_same && since.is_some(), "the CIB is changing");
            Ok(true)
        });
        self.is_stuck = settled.is_err();
        effect.cib = settled.unwrap_or(false).then(|| self.cib.clone());
        Ok(())
    }

    /// Reads the CIB, and returns whether it is unchanged. Fails unless the DC is idle.
    fn look(&mut self) -> Result<bool> {
        let dc = format!("node{}", self.cib.attr("dc-uuid").unwrap_or("1"));
        let script = format!(
            "state=$(crmadmin --timeout 5000 --status {dc} 2>&1)
             case $state in *S_IDLE*) echo idle ;; *S_NOT_DC*) echo other ;; *) exit 1 ;; esac; exec cibadmin --query"
        );
        let answer = self.testbed.run(&dc, &script)?;
        let Some((state, cib)) = answer.split_once('\n') else { bail!("{dc} has not answered") };
        let old = std::mem::replace(&mut self.cib, xml::parse(cib)?);
        ensure!(state == "idle", "{dc} is not the DC");
        Ok(old == self.cib)
    }

    /// Appends the new calls of the trace, and returns whether there are any.
    fn read_calls(&mut self, calls: &mut Vec<Call>) -> Result<bool> {
        use std::io::{Read as _, Seek as _, SeekFrom};
        let (mut trace, mut text) = (std::fs::File::open(self.testbed.shared.join("trace"))?, String::new());
        trace.seek(SeekFrom::Start(self.read as u64))?;
        trace.read_to_string(&mut text)?;
        text.truncate(text.rfind('\n').map_or(0, |end| end + 1));
        self.read += text.len();
        let folder = self.testbed.shared.join("environments");
        let environment = |file: &str| std::fs::read_to_string(folder.join(file)).unwrap_or_default();
        let before = calls.len();
        calls.extend(text.lines().filter_map(|line| Call::parse(line, environment)));
        Ok(calls.len() > before)
    }

    /// Returns the JSON of `systole plan`, which reads only the configuration of `new`.
    pub fn plan(&self, old: &Element, new: &Element) -> Result<serde_json::Value> {
        std::fs::write(self.testbed.shared.join("old.xml"), xml::write_compact(old))?;
        std::fs::write(self.testbed.shared.join("new.xml"), xml::write_compact(new))?;
        let output = self.testbed.run(
            NODES[0],
            &format!("systole plan {INSIDE}/old.xml {INSIDE}/new.xml --output-as=json || :"),
        )?;
        serde_json::from_str(&output).with_context(|| format!("systole plan: {output}"))
    }
}
