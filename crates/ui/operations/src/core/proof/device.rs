// SPDX-License-Identifier: GPL-2.0-or-later
//! Fences an idle node and verifies that it is off. A device queried from another node must confirm this
//! or, if none can, the cluster layer must lose the node. Neither may contradict the other.

use super::{Proof, Target, is_member, keep};
use crate::core::runner::Runner;
use crate::core::wait::{self, Seen};
use advice::rehearse::{self, Device, proof};
use diagnostics::Failure;
use messages::fencer::{ActionResult, HistoryEntry, OpState};
use model::proof::{FenceTest, Pass};
use model::{ExecStatus, ExitCode, NodeName, OffEvidence};
use scheduler::Cluster;
use std::time::Duration;

/// The time between two looks at the membership while a device works.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The end of a test that has not passed.
enum Setback {
    /// The fencing cannot be relied on, for this reason.
    Failed(String),
    /// The test has lost the cluster or was cancelled, which says nothing of the fencing.
    Interrupted(Failure),
}

impl From<Failure> for Setback {
    fn from(failure: Failure) -> Setback {
        Setback::Interrupted(failure)
    }
}

pub(super) fn test(
    runner: &mut Runner<'_>,
    cluster: &Cluster,
    target: &Target<'_>,
    machine: Option<u64>,
) -> Result<Proof, Failure> {
    let node = target.node;
    // If this test is interrupted, an earlier success must not outlast it, and an earlier failure must.
    let earlier = cluster.node_named(node).and_then(|id| proof::last_test(cluster.node(id)));
    if matches!(earlier, Some(FenceTest::Passed(_))) {
        keep(runner, node, &FenceTest::Unfinished.to_attributes())?;
    }
    match switch_off_and_on(runner, cluster, target) {
        Ok((passed, by)) => {
            let settings = target.plans.first().map(|plan| proof::settings_digest(cluster, plan));
            let pass = Pass { at_s: cluster.now.secs, by, machine, settings };
            keep(runner, node, &FenceTest::Passed(pass).to_attributes()).map(|()| passed)
        }
        Err(Setback::Failed(why)) => {
            let failure = Failure::new(ExitCode::ERROR, &why);
            Err(match keep(runner, node, &FenceTest::Failed { why: Some(why) }.to_attributes()) {
                Ok(()) => failure,
                Err(error) => failure
                    .with_detail(format!("This failure is not recorded: {}", error.text.unwrap_or_default())),
            })
        }
        Err(Setback::Interrupted(failure)) => Err(failure),
    }
}

fn devices<'t>(target: &'t Target<'_>) -> impl Iterator<Item = &'t Device> {
    target.plans.iter().flat_map(|plan| &plan.steps).flat_map(|step| &step.devices)
}

fn switch_off_and_on(
    runner: &mut Runner<'_>,
    cluster: &Cluster,
    target: &Target<'_>,
) -> Result<(Proof, Option<OffEvidence>), Setback> {
    let (node, fencer) = (target.node, runner.environment.fencer()?);
    // A node that leaves the cluster at the news of its fencing would look as if it had lost its power.
    let cuts_power = !devices(target).any(|device| device.unfences || fencer.is_fabric(&device.agent));
    let (earlier_reboots, begin) = (reboots(&fencer.history(node)?), runner.now());
    let (off, was_lost) = fence(runner, node, "off", cuts_power)?;
    let took_ms = u64::try_from(runner.now().since(begin).as_millis()).unwrap_or(u64::MAX);
    if !off.is_ok() {
        let status = match off.status {
            ExecStatus::Done => "the fence agent has failed, and gave no reason",
            status => status.as_str(),
        };
        let why = off.reason.as_deref().unwrap_or(status);
        return Err(Setback::Failed(format!("{node} could not be fenced: {why}")));
    }
    let confirmed_by = match confirm(runner, cluster, target) {
        // The device was slower than the cluster layer, so the DC has fenced the node too, which turns it on.
        Err(_) if was_lost && reboots(&runner.environment.fencer()?.history(node)?) > earlier_reboots => {
            Ok("the cluster layer".to_owned())
        }
        confirmed_by => confirmed_by,
    };
    // After a failure too, since the device may have switched another machine off.
    let on = fence(runner, node, "on", cuts_power);
    let has_device = target.plans.iter().flat_map(|plan| &plan.steps).any(|step| !step.is_watchdog());
    let substitute = match off.evidence {
        Some(OffEvidence::Confirmed) => Some("an administrator's confirmation".to_owned()),
        Some(evidence) if has_device && evidence.is_self_fencing() => {
            Some(format!("its watchdog ({evidence})"))
        }
        None if has_device && was_own_delegate(&runner.environment.fencer()?.history(node)?, node) => {
            Some("its watchdog".to_owned())
        }
        _ => None,
    };
    if let Some(substitute) = substitute {
        return Err(Setback::Failed(format!(
            "no device has fenced {node}, only {substitute}; see: stonith_admin --history {node}"
        )));
    }
    let (confirmed_by, (on, _)) = (confirmed_by?, on?);
    let stays_off = (!on.is_ok()).then(|| on.reason.unwrap_or_else(|| on.status.as_str().to_owned()));
    let evidence = off.evidence.map(|it| it.word().to_owned());
    Ok((Proof::Device { took_ms, evidence, confirmed_by, stays_off }, off.evidence))
}

/// Runs an action to its end, also after a cancellation, so that the node is not left off. Also returns whether the cluster layer has lost
/// the node meanwhile.
fn fence(
    runner: &mut Runner<'_>,
    node: &NodeName,
    action: &str,
    is_power_test: bool,
) -> Result<(ActionResult, bool), Failure> {
    let membership =
        |runner: &mut Runner<'_>| runner.environment.read().ok().map(|it| is_member(&it.cib, node));
    let (was_member, mut is_lost) = (membership(runner) == Some(true), false);
    runner.environment.fencer()?.request(node, action, is_power_test)?;
    loop {
        let result = runner.environment.fencer()?.result(POLL_INTERVAL)?;
        is_lost = is_lost || was_member && membership(runner) == Some(false);
        if let Some(result) = result {
            return Ok((result, is_lost));
        }
    }
}

/// Counts the reboots that have succeeded or are pending. A pending reboot with several devices shows its current half.
fn reboots(history: &[HistoryEntry]) -> usize {
    history
        .iter()
        .filter(|it| it.state.is_pending() || (it.state == OpState::Done && it.action == "reboot"))
        .count()
}

/// Whether the latest successful `off` names its target as the delegate, which is all that a fencer without evidence shows of fencing by
/// watchdog.
fn was_own_delegate(history: &[HistoryEntry], target: &NodeName) -> bool {
    let offs = history.iter().filter(|it| it.state == OpState::Done && it.action == "off");
    offs.max_by_key(|it| it.completed).and_then(|it| it.delegate.as_ref()).is_some_and(|name| target == name)
}

/// Returns the sources that confirm that the node is off. Fails on contradicting evidence, because such a device risks data loss.
fn confirm(runner: &mut Runner<'_>, cluster: &Cluster, target: &Target<'_>) -> Result<String, Setback> {
    let node = target.node;
    let lied = |who: &str| {
        let text =
            format!("the fence device reports that {node} is off, but {who}: do not rely on this device");
        Err(Setback::Failed(text))
    };
    let mut others = rehearse::hosts(&cluster.cib, cluster.now);
    others.retain(|host| node != host);
    // Query immediately: the machine may restart by itself.
    let mut sources = "the cluster layer".to_owned();
    for (host, device) in others.iter().flat_map(|host| devices(target).map(move |device| (host, device))) {
        match runner.environment.fencer()?.is_off(host, device, node)? {
            Some(true) => {
                sources = format!("{} (queried from {host}) and {sources}", device.id);
                break;
            }
            Some(false) => return lied(&format!("{} reports to {host} that it is on", device.id)),
            None => {}
        }
    }
    match wait::poll(runner, target.noticed, |_, now| Ok(Seen::reached_if(!is_member(&now.raw, node))))? {
        Ok(_) => Ok(sources),
        Err(_) => lied("it is still in the cluster, so another machine may have been switched"),
    }
}
