// SPDX-License-Identifier: GPL-2.0-or-later
//! `--for-real`: fences an idle node and verifies that it is off. A device queried from another node must confirm this
//! or, if none can, the cluster layer must lose the node. Neither may contradict the other.

use super::report::count;
use super::stage::{Stage, is_fabric};
use crate::drill::evidence::machine_of;
use ::advice::rehearse::{self, TargetPlan, proof, seconds};
use cib_client::CibSession;
use cib_client::live;
use diagnostics::Failure;
use messages::fencer::POWER_TEST_CLIENT;
use model::proof::{FenceTest, Pass};
use model::{ExitCode, NodeName, OffEvidence, WallTime};
use output::{Entry, Message};
use scheduler::Cluster;
use std::sync::mpsc;
use std::time::{Duration, Instant};
use xml::Element;

/// Added to Corosync's detection time. It covers a quorum device's default `sync_timeout` of 30 s, and an election.
const NOTICE_MARGIN: Duration = Duration::from_secs(45);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The result of a real fencing test.
struct Proof {
    node: NodeName,
    took_ms: u64,
    /// `None` if the fencer does not say.
    evidence: Option<OffEvidence>,
    /// The source that confirmed the power-off.
    witness: String,
    /// The error from powering the node on again, if any.
    stays_off: Option<String>,
}

/// A node that may be taken down.
pub(super) struct Target<'n> {
    pub node: &'n NodeName,
    /// The time within which the CIB shows its loss.
    pub noticed: Duration,
    /// The digest of its machine; `None` if it does not say.
    pub machine: Option<u64>,
}

pub(super) fn check_target<'n>(
    cluster: &Cluster,
    node: &'n NodeName,
    timeout_s: u32,
) -> Result<Target<'n>, Failure> {
    let refusal = |why: String| Failure::new(ExitCode::UNSAFE, format_args!("not fencing {node}: {why}"));
    let ring = reports::probe::local_ring(cluster)
        .map_err(|why| refusal(format!("cannot read Corosync's votes: {why}")))?;
    if let Some(why) = rehearse::real_test_blocker(cluster, &ring.votes, node) {
        return Err(refusal(why));
    }
    let local = live::query_daemons(cluster.now).node_name;
    if local.is_some_and(|local| *node == local) {
        return Err(Failure::new(
            ExitCode::UNSAFE,
            format_args!("{node} is the local node; run this command on another node"),
        ));
    }
    let noticed = Duration::from_millis(ring.detection_ms) + NOTICE_MARGIN;
    Ok(Target { node, noticed, machine: machine_of(cluster, node, timeout_s) })
}

/// The end of a test that has not passed.
enum Setback {
    /// The fencing cannot be relied on, for this reason.
    Failed(String),
    /// The test has lost the cluster, which says nothing of the fencing.
    Interrupted(Failure),
}

impl From<Failure> for Setback {
    fn from(failure: Failure) -> Setback {
        Setback::Interrupted(failure)
    }
}

pub(super) fn fence(
    timeout_s: u32,
    cluster: &Cluster,
    target: &Target<'_>,
    parts: &[TargetPlan],
) -> Result<Box<dyn Message>, Failure> {
    let node = target.node;
    // A node that hears of its own fencing leaves the cluster, which would look like a loss of power. For this client, it stays.
    let stage = &mut match cuts_power(parts) {
        true => Stage::open_as(POWER_TEST_CLIENT, timeout_s)?,
        false => Stage::open(timeout_s)?,
    };
    let record = |test: FenceTest| keep(&cluster.cib, node, &test.to_attributes());
    // If this test is interrupted, an earlier success must not outlast it, and an earlier failure must.
    let earlier = cluster.node_named(node).and_then(|id| proof::last_test(cluster.node(id)));
    if matches!(earlier, Some(FenceTest::Passed(_))) {
        record(FenceTest::Unfinished)?;
    }
    match switch_off_and_on(stage, cluster, target, parts) {
        Ok(passed) => {
            let settings = parts.first().map(|plan| proof::settings_digest(cluster, plan));
            let (at_s, by, machine) = (cluster.now.secs, passed.evidence, target.machine);
            record(FenceTest::Passed(Pass { at_s, by, machine, settings }))?;
            Ok(Box::new(passed))
        }
        Err(Setback::Failed(why)) => {
            let failure = Failure::new(ExitCode::ERROR, &why);
            Err(match record(FenceTest::Failed { why: Some(why) }) {
                Ok(()) => failure,
                Err(error) => failure
                    .with_detail(format!("This failure is not recorded: {}", error.text.unwrap_or_default())),
            })
        }
        Err(Setback::Interrupted(failure)) => Err(failure),
    }
}

fn switch_off_and_on(
    stage: &mut Stage,
    cluster: &Cluster,
    target: &Target<'_>,
    parts: &[TargetPlan],
) -> Result<Proof, Setback> {
    let node = target.node;
    let (reboots, begin) = (stage.reboots(node)?, Instant::now());
    let (result, was_lost) = watch_for_loss(node, || stage.fence(node, "off"));
    let result = result?;
    let took_ms = u64::try_from(begin.elapsed().as_millis()).unwrap_or(u64::MAX);
    if !result.is_ok() {
        let status = match result.status {
            model::ExecStatus::Done => "the fence agent has failed, and gave no reason",
            status => status.as_str(),
        };
        let why = result.reason.as_deref().unwrap_or(status);
        return Err(Setback::Failed(format!("{node} could not be fenced: {why}")));
    }
    let witness = match witness(stage, &cluster.cib, cluster.now, target, parts) {
        // The device was slower than the cluster layer, so the DC has fenced the node too, which turns it on.
        Err(_) if was_lost && stage.reboots(node)? > reboots => Ok("the cluster layer".to_owned()),
        witness => witness,
    };
    // After a failure too, since the device may have switched another machine off.
    let on = stage.fence(node, "on");
    let has_device = parts.iter().flat_map(|part| &part.steps).any(|step| !step.is_watchdog());
    let substitute = match result.evidence {
        Some(OffEvidence::Confirmed) => Some("an administrator's confirmation".to_owned()),
        Some(evidence) if has_device && evidence.is_self_fencing() => {
            Some(format!("its watchdog ({evidence})"))
        }
        None if has_device && stage.was_own_delegate(node)? => Some("its watchdog".to_owned()),
        _ => None,
    };
    if let Some(substitute) = substitute {
        return Err(Setback::Failed(format!(
            "no device has fenced {node}, only {substitute}; see: stonith_admin --history {node}"
        )));
    }
    let (witness, on) = (witness?, on?);
    let stays_off = (!on.is_ok()).then(|| on.reason.unwrap_or_else(|| on.status.as_str().to_owned()));
    Ok(Proof { node: node.clone(), took_ms, evidence: result.evidence, witness, stays_off })
}

/// Whether all of the node's devices do, as opposed to cutting it off.
fn cuts_power(parts: &[TargetPlan]) -> bool {
    let mut devices = parts.iter().flat_map(|part| &part.steps).flat_map(|step| &step.devices);
    !devices.any(|device| device.unfences || is_fabric(&device.agent))
}

/// Runs an action. Also returns whether the cluster layer has lost the node meanwhile.
fn watch_for_loss<T>(node: &NodeName, action: impl FnOnce() -> T) -> (T, bool) {
    let (running, ended) = mpsc::channel::<()>();
    let was_member = matches!(is_member(node), Ok(true));
    std::thread::scope(|scope| {
        let watcher = scope.spawn(move || {
            loop {
                let is_last = ended.recv_timeout(POLL_INTERVAL) == Err(mpsc::RecvTimeoutError::Disconnected);
                let is_lost = matches!(is_member(node), Ok(false));
                if is_lost || is_last {
                    return is_lost;
                }
            }
        });
        let result = action();
        drop(running);
        (result, was_member && watcher.join().unwrap_or(false))
    })
}

/// Returns the source that confirms that the node is off. Fails on contradicting evidence, because such a device risks
/// data loss.
fn witness(
    stage: &mut Stage,
    cib: &Element,
    now: WallTime,
    &Target { node, noticed, .. }: &Target<'_>,
    parts: &[TargetPlan],
) -> Result<String, Setback> {
    let lied = |who: &str| {
        let text =
            format!("the fence device reports that {node} is off, but {who}: do not rely on this device");
        Err(Setback::Failed(text))
    };
    let mut others = rehearse::hosts(cib, now);
    others.retain(|host| node != host);
    let devices: Vec<_> = parts.iter().flat_map(|part| &part.steps).flat_map(|step| &step.devices).collect();
    // Query immediately: the machine may restart by itself.
    let mut witness = None;
    for (host, device) in others.iter().flat_map(|host| devices.iter().map(move |device| (host, device))) {
        match stage.is_off(host, device, node)? {
            Some(true) => {
                witness = Some(format!("{} (queried from {host}) and the cluster layer", device.id));
                break;
            }
            Some(false) => return lied(&format!("{} reports to {host} that it is on", device.id)),
            None => {}
        }
    }
    let end = Instant::now() + noticed;
    while is_member(node)? {
        if Instant::now() > end {
            return lied("it is still in the cluster, so another machine may have been switched");
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(witness.unwrap_or_else(|| "the cluster layer".to_owned()))
}

/// Returns whether the node is a member at the cluster layer.
pub(super) fn is_member(node: &NodeName) -> Result<bool, Failure> {
    let cib = live::query_cib().map_err(|error| Failure::new(error.exit_code(), error))?;
    Ok(node_state::named(&cib, node).is_some_and(|state| node_state::Entry::read(state).is_member()))
}

/// Records the results of a test in permanent node attributes.
pub(super) fn keep(cib: &Element, node: &NodeName, values: &[(&str, String)]) -> Result<(), Failure> {
    let nodes = cib.descend(&["configuration", "nodes"]);
    let is_it = |known: &&Element| node_state::is_named(known, node);
    let Some(known) = nodes.and_then(|nodes| nodes.elements_named("node").find(is_it)) else { return Ok(()) };
    let id = known.id().unwrap_or(node);
    let set = known.child("instance_attributes").and_then(Element::id);
    let set = set.map_or_else(|| format!("nodes-{id}"), str::to_owned);
    let pair = |&(name, ref value): &(&str, String)| {
        let pairs =
            known.child("instance_attributes").into_iter().flat_map(|set| set.elements_named("nvpair"));
        let old = pairs.filter(|pair| pair.attr("name") == Some(name)).find_map(Element::id);
        Element::new("nvpair")
            .with_attr("id", old.map_or_else(|| format!("{set}-{name}"), str::to_owned))
            .with_attr("name", name)
            .with_attr("value", value)
    };
    let set =
        Element::new("instance_attributes").with_attr("id", &set).with_children(values.iter().map(pair));
    let node = Element::new("node").with_attr("id", id).with_child(set);
    CibSession::open("systole-rehearse")?.modify("nodes", Element::new("nodes").with_child(node))
}

impl Message for Proof {
    fn text(&self, quiet: bool) -> String {
        let (node, took) = (&self.node, seconds(self.took_ms));
        let mut text = format!("{node} was off after {took}, confirmed by {}\n", self.witness);
        text += &match &self.stays_off {
            None if quiet => String::new(),
            None => format!("Powered on again. After it rejoins, run: systole node undrain {node}\n"),
            Some(why) => format!("Power it on manually: {why}\n"),
        };
        text
    }

    fn entry(&self) -> Option<Entry> {
        let entry = Entry::new("proof").attr("node", self.node.as_str()).attr("ms", count(self.took_ms));
        let entry = entry.attr_opt("evidence", self.evidence.map(OffEvidence::word));
        Some(entry.attr("witness", &self.witness).attr("on", self.stays_off.is_none()))
    }
}
