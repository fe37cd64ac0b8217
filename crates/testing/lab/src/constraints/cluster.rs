// SPDX-License-Identifier: GPL-2.0-or-later
//! Three machines with a random configuration.

use crate::paths::{INSIDE, LabPaths};
use crate::setup::Setup;
use crate::tour::testbed::Testbed;
use crate::tour::workload::UNTRACED;
use anyhow::{Context, Result, ensure};
use checker::sample::{Sample, Site, TICKET, pairs};
use std::time::Duration;
use xml::Element;

const NODES: usize = 3;
const MONITOR_INTERVAL_S: u64 = 2;

/// The time without an action after which every monitor has run.
const QUIET: Duration = Duration::from_secs(3 * MONITOR_INTERVAL_S + 2);
const REST_TIMEOUT: Duration = Duration::from_secs(240);

pub(super) fn boot(paths: &LabPaths, image: &str) -> Result<Testbed> {
    Testbed::boot(paths, &Setup { token: 3000, ..Setup::new(image, NODES) }, &UNTRACED)
}

pub(super) fn sample(testbed: &Testbed, seed: u64) -> Sample {
    if seed.is_multiple_of(2) {
        return Sample::new(seed, testbed.members(), MONITOR_INTERVAL_S);
    }
    Sample::constrained(
        seed,
        testbed.members(),
        MONITOR_INTERVAL_S,
        Site { has_ticket: true, has_fixed_nodes: true },
    )
}

pub(super) fn configuration(testbed: &Testbed, sample: &Sample, seed: u64) -> String {
    let Sample { options, resources, constraints, tags, .. } = sample;
    let members = testbed.members();
    let nodes: String = (1..).zip(members).map(|(id, name)| Sample::node(id, name)).collect();
    // A fenced node stays off, since its return would abort the recovery. The host's load must not throttle the machines.
    let fixed = [("stonith-action", "off"), ("load-threshold", "10000%"), ("node-action-limit", "8")];
    format!(
        "<configuration><crm_config>{}<cluster_property_set id='sample'>{options}</cluster_property_set></crm_config>\
             <nodes>{nodes}</nodes><resources><primitive id='power' class='stonith' type='fence_lab'>{}</primitive>\
             {resources}</resources><constraints>{constraints}</constraints><rsc_defaults>{}</rsc_defaults>{tags}</configuration>",
        pairs("cluster_property_set", "lab", &fixed),
        pairs("instance_attributes", "power", &[("pcmk_host_list", &members.join(" "))]),
        pairs("meta_attributes", "defaults", &[("resource-stickiness", &(seed % 3 * 50).to_string())]),
    )
}

pub(super) fn configure(testbed: &mut Testbed, sample: &Sample, configuration: &str) -> Result<()> {
    std::fs::write(testbed.shared.join("Service"), include_str!("service.sh"))?;
    std::fs::write(testbed.shared.join("configuration.xml"), configuration)?;
    for node in testbed.members() {
        testbed.run(node, &format!("install -D {INSIDE}/Service /usr/lib/ocf/resource.d/lab/Service"))?;
    }
    testbed.until_online()?;
    set_ticket(testbed, "node1", true)?;
    command(
        testbed,
        "node1",
        &format!("cibadmin --modify --scope configuration --xml-file {INSIDE}/configuration.xml"),
    )?;
    rest_complete(testbed, sample)
}

/// Runs an administrator's command. It takes effect at some time between its two lines in the trace.
pub(super) fn command(testbed: &Testbed, node: &str, script: &str) -> Result<()> {
    testbed.note(&[node, "change", script]);
    testbed.run(node, script)?;
    testbed.note(&[node, "change", "done"]);
    Ok(())
}

/// A grant may take effect from the beginning of its command, and a revocation is certain at its end.
pub(super) fn set_ticket(testbed: &Testbed, node: &str, is_granted: bool) -> Result<()> {
    if is_granted {
        testbed.note(&[node, "ticket", TICKET, "granted"]);
        return command(testbed, node, &format!("crm_ticket --ticket {TICKET} --grant --force"));
    }
    command(testbed, node, &format!("crm_ticket --ticket {TICKET} --revoke --force"))?;
    testbed.note(&[node, "ticket", TICKET, "revoked"]);
    Ok(())
}

/// Waits until the cluster is at rest, and writes the status that a node shows into the trace.
pub(super) fn rest(testbed: &mut Testbed, node: &str) -> Result<()> {
    // A node that cannot show the status of a settled cluster gets no second chance.
    let shown = testbed.settle_when(QUIET, REST_TIMEOUT, |testbed| Ok(status(testbed, node)))??;
    testbed.note(&["status", &shown]);
    Ok(())
}

/// Like [`rest`], and fails unless everything runs.
pub(super) fn rest_complete(testbed: &mut Testbed, sample: &Sample) -> Result<()> {
    rest(testbed, "node1")?;
    let checker = testbed.read_trace()?;
    for (id, kind) in &sample.primitives {
        let wanted = kind.instances(NODES);
        let (active, promoted) = (checker.runs(id), checker.promoted(id));
        ensure!(
            (active.len(), promoted.len()) == wanted,
            "all is repaired, but {id} runs on {active:?} and is promoted on {promoted:?}"
        );
    }
    Ok(())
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
