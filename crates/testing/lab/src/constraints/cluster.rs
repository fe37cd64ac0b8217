// SPDX-License-Identifier: GPL-2.0-or-later
//! Three machines with a random configuration.

use crate::paths::{INSIDE, LabPaths};
use crate::setup::Setup;
use crate::tour::testbed::Testbed;
use crate::tour::workload::UNTRACED;
use crate::trace::Trace;
use anyhow::{Context, Result, ensure};
use checker::sample::{Kind, Sample, pairs};
use std::time::Duration;
use xml::Element;

const NODES: usize = 3;
const MONITOR_INTERVAL_S: u64 = 2;

/// The time without an action after which every monitor has run.
const QUIET: Duration = Duration::from_secs(3 * MONITOR_INTERVAL_S + 2);
const REST_TIMEOUT: Duration = Duration::from_secs(240);

pub(super) struct Cluster {
    pub testbed: Testbed,
    pub sample: Sample,
    pub trace: Trace,
    seed: u64,
}

impl Cluster {
    pub fn up(paths: &LabPaths, image: &str, seed: u64) -> Result<Cluster> {
        let images = vec![image.to_owned(); NODES];
        let setup = Setup { images, members: None, token: 3000, corosync: None, disk: None, watchdog: 5 };
        let testbed = Testbed::boot(paths, &setup, &UNTRACED)?;
        let sample = Sample::new(seed, testbed.members(), MONITOR_INTERVAL_S);
        Ok(Cluster { testbed, sample, trace: Trace::open(&paths.trace())?, seed })
    }

    pub fn configuration(&self) -> String {
        let Sample { options, resources, constraints, .. } = &self.sample;
        let members = self.testbed.members();
        let nodes: String = (1..).zip(members).map(|(id, name)| Sample::node(id, name)).collect();
        // A fenced node stays off, since its return would abort the recovery. The host's load must not throttle the machines.
        let fixed = [("stonith-action", "off"), ("load-threshold", "10000%"), ("node-action-limit", "8")];
        format!(
            "<configuration><crm_config>{}<cluster_property_set id='sample'>{options}</cluster_property_set></crm_config>\
             <nodes>{nodes}</nodes><resources><primitive id='power' class='stonith' type='fence_lab'>{}</primitive>\
             {resources}</resources><constraints>{constraints}</constraints><rsc_defaults>{}</rsc_defaults></configuration>",
            pairs("cluster_property_set", "lab", &fixed),
            pairs("instance_attributes", "power", &[("pcmk_host_list", &members.join(" "))]),
            pairs(
                "meta_attributes",
                "defaults",
                &[("resource-stickiness", &(self.seed % 3 * 50).to_string())]
            ),
        )
    }

    pub fn configure(&mut self) -> Result<()> {
        std::fs::write(self.testbed.shared.join("Service"), include_str!("service.sh"))?;
        std::fs::write(self.testbed.shared.join("configuration.xml"), self.configuration())?;
        for node in self.testbed.members() {
            self.testbed
                .run(node, &format!("install -D {INSIDE}/Service /usr/lib/ocf/resource.d/lab/Service"))?;
        }
        self.testbed.until_online()?;
        self.command(
            "node1",
            &format!("cibadmin --modify --scope configuration --xml-file {INSIDE}/configuration.xml"),
        )?;
        self.rest_complete()
    }

    /// Runs an administrator's command. It takes effect at some time between its two lines in the trace.
    pub fn command(&self, node: &str, script: &str) -> Result<()> {
        self.trace.line(&[node, "change", script]);
        self.testbed.run(node, script)?;
        self.trace.line(&[node, "change", "done"]);
        Ok(())
    }

    /// Waits until the cluster is at rest, and writes the status that a node shows into the trace.
    pub fn rest(&mut self, node: &str) -> Result<()> {
        let shown = self.testbed.until_quiet(QUIET, REST_TIMEOUT, |testbed| status(testbed, node))?;
        self.trace.line(&["status", &shown]);
        Ok(())
    }

    /// Like [`Cluster::rest`], and fails unless everything runs.
    pub fn rest_complete(&mut self) -> Result<()> {
        self.rest("node1")?;
        let checker = self.testbed.read_trace()?;
        for (id, kind) in &self.sample.primitives {
            let wanted =
                (if *kind == Kind::Single { 1 } else { NODES }, usize::from(*kind == Kind::Promotable));
            let (active, promoted) = (checker.runs(id), checker.promoted(id));
            ensure!(
                (active.len(), promoted.len()) == wanted,
                "all is repaired, but {id} runs on {active:?} and is promoted on {promoted:?}"
            );
        }
        Ok(())
    }
}

/// Returns the ID, role and node of each instance that `crm_mon` shows as active.
fn status(testbed: &Testbed, node: &str) -> Result<String> {
    let status = xml::parse(&testbed.run(node, "crm_mon --output-as=xml")?)?;
    let resources = status.child("resources").context("crm_mon shows no resources")?.descendants();
    let services =
        resources.filter(|it| it.attr("resource_agent").is_some_and(|agent| agent.ends_with(":Service")));
    let describe = |resource: &Element, node: &Element| {
        Some([resource.id()?, resource.attr("role")?, node.attr("name")?].join(" "))
    };
    let instances =
        services.flat_map(|it| it.elements_named("node").filter_map(move |node| describe(it, node)));
    Ok(instances.collect::<Vec<_>>().join(" "))
}
