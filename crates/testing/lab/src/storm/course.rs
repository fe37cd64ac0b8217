// SPDX-License-Identifier: GPL-2.0-or-later
//! Takes a cluster through an episode: the faults, the time that they last, their repair, and the cluster's healing.
//! This module only observes; the verdict is that of `judges`.

use super::client::STEADY;
use super::cluster::{Answer, Cluster, Manager};
use super::episode::{Aim, Episode};
use super::fault::{Loss, Target};
use super::strike::Roles;
use crate::tour::event::{self, Event};
use crate::trace::now;
use crate::wait;
use anyhow::{Result, ensure};
use std::collections::BTreeSet;
use std::time::Duration;

/// The time for which a fault lasts at least, and a quiet one before the next strikes.
const HOLD: Duration = Duration::from_secs(20);
const QUIET: Duration = Duration::from_secs(10);
/// The time for which `status` may be OK although the client gets no answer.
pub const NOTICE: Duration = Duration::from_secs(15);
/// The time after which an administrator takes an unchanged complaint of `status` for final.
const PATIENCE: Duration = Duration::from_secs(8);
const INTERVAL: Duration = Duration::from_secs(2);
const READ_TIMEOUT: Duration = Duration::from_secs(60);
/// The programs of the commands that `status` may name as a remedy.
const REMEDIES: [&str; 4] = ["crm_", "stonith_admin ", "systemctl ", "systole "];

#[derive(Default)]
pub struct Report {
    /// A machine for each time that the cluster or a watchdog has reset it.
    pub resets: Vec<String>,
    pub outage: Duration,
    /// The longest outage after the last repair.
    pub outage_when_repaired: Duration,
    pub double_run: Option<String>,
    /// The rows that are missing from the service's data, and from its restored backup.
    pub lost: Option<String>,
    pub unrestored: Option<String>,
    /// The output of `status` when it was OK, although the client had waited for [`NOTICE`].
    pub false_comfort: Option<String>,
    /// Whether the serving node was lost, and no other served until the repair, although `status` and the drill had no doubt.
    pub is_surprise: bool,
    /// The complaints about a cluster without any fault.
    pub false_alarms: Vec<String>,
    /// Why the cluster has not become whole.
    pub unhealed: Option<String>,
}

impl Report {
    /// Whether the cluster can take another episode.
    pub fn is_reusable(&self) -> bool {
        self.unhealed.is_none() && self.lost.is_none() && self.unrestored.is_none()
    }
}

pub fn run(cluster: &Cluster, episode: &Episode) -> Result<Report> {
    let (roles, mut report) = (Roles::of(cluster)?, Report::default());
    let (began, is_ours) = (now(), cluster.manager == Manager::Systole);
    let mut is_confident = false;
    for (index, blow) in episode.blows.iter().enumerate() {
        if index > 0 {
            std::thread::sleep(QUIET);
        }
        let node = roles.machine(blow.target);
        match episode.aim {
            // The drill speaks only of a cluster at rest.
            Some(aim) if index + 1 == episode.blows.len() => {
                is_confident = false;
                enter_change(cluster, &roles, aim)?;
            }
            _ => is_confident = is_ours && blow.causes_failover() && has_no_doubt(cluster, node),
        }
        cluster.testbed.note(&["storm", "strikes", &blow.to_string(), node]);
        roles.carry_out(cluster, blow, blow.fault.strike)?;
    }
    if let (Some(aim), []) = (episode.aim, episode.blows.as_slice()) {
        enter_change(cluster, &roles, aim)?;
    }
    if episode.is_sound() {
        report.false_alarms.extend(complaints(cluster));
    } else {
        let witnesses = Target::of(cluster.recipe.members).filter(|role| *role != Target::All);
        let witnesses = witnesses
            .filter(|role| is_ours && !episode.takes(*role, &[Loss::Service, Loss::Node, Loss::Machine]));
        let witnesses = Vec::from_iter(witnesses.map(|role| roles.machine(role)));
        // Nothing is learnt by waiting for a service that no cluster could provide, unless ours has expected to.
        let limit = if is_confident || episode.leaves_service(cluster.recipe) {
            cluster.recipe.bound + STEADY
        } else {
            HOLD * 2
        };
        let is_served = hold(cluster, limit, &witnesses, &mut report)?;
        report.is_surprise = is_confident && !is_served;
    }
    for (index, blow) in episode.blows.iter().enumerate().rev() {
        cluster.testbed.note(&["storm", "repairs", &blow.to_string()]);
        roles.carry_out(cluster, blow, blow.fault.repair)?;
        if index > 0 {
            // The next repair may take another node away. If this one does not return, the healing reports that.
            wait::retry(HOLD * 2, INTERVAL, || ensure_complete(cluster)).ok();
        }
    }
    if let Some(change) = episode.change() {
        cluster.testbed.note(&["storm", "ends", change.name]);
        roles.make(cluster, change, change.end)?;
    }
    let repaired = now();
    let tidy = |()| episode.change().map_or(Ok(()), |change| roles.make(cluster, change, change.tidy));
    report.unhealed = heal(cluster)
        .and_then(tidy)
        .and_then(|()| until_fresh(cluster))
        .err()
        .map(|error| format!("{error:#}"));
    let (acknowledged, ended) = (cluster.acknowledged()?, now());
    report.outage = acknowledged.longest_outage(began, ended);
    report.outage_when_repaired = acknowledged.longest_outage(repaired, ended);
    report.resets = resets_since(cluster, began)?;
    report.double_run = cluster.watcher.take_double_run();
    if is_ours && cluster.service.stores && cluster.is_served()? {
        let rows = BTreeSet::from_iter(acknowledged.numbers());
        report.lost = find_missing(cluster, "stored", &rows, HOLD);
        report.unrestored =
            cluster.service.has_backup.then(|| find_missing(cluster, "restored", &rows, HOLD * 6)).flatten();
    }
    Ok(report)
}

/// Begins the change, and returns at the instant at which the fault is due.
fn enter_change(cluster: &Cluster, roles: &Roles, aim: Aim) -> Result<()> {
    let change = aim.change;
    roles.make(cluster, change, change.prepare)?;
    if !change.prepare.is_empty() {
        // The client's last answers may be from before the preparation.
        std::thread::sleep(STEADY);
        wait::until("service before the change", cluster.recipe.bound, || cluster.is_served())?;
    }
    roles.make(cluster, change, change.begin)?;
    cluster.testbed.note(&["storm", "begins", change.name, roles.machine(change.target)]);
    std::thread::sleep(aim.instant());
    Ok(())
}

/// Whether `status` is OK on all nodes, and the drill finds no obstacle to the loss of `node`.
fn has_no_doubt(cluster: &Cluster, node: &str) -> bool {
    first_complaint(cluster).is_none()
        && cluster.ask(node, &format!("systole drill {node}")).is_some_and(|answer| answer.code == 0)
}

fn complaints(cluster: &Cluster) -> impl Iterator<Item = String> {
    // The pages leave the only network out of the drill.
    ["systole status", "systole lint", "systole drill --skip link"].into_iter().filter_map(|command| {
        match cluster.ask("node1", command) {
            Some(Answer { code: 0, .. }) => None,
            Some(Answer { code, text }) => Some(format!("{command} exits with {code}:\n{text}")),
            None => Some(format!("{command} cannot be run")),
        }
    })
}

/// Lets the faults last until the client is served steadily, or for `limit`. Returns whether it is served.
fn hold(cluster: &Cluster, limit: Duration, witnesses: &[&str], report: &mut Report) -> Result<bool> {
    let began = now();
    loop {
        let (lasted, acknowledged) = (now() - began, cluster.acknowledged()?);
        if lasted >= HOLD && acknowledged.is_steady(now()) {
            return Ok(true);
        }
        if lasted >= limit {
            return Ok(false);
        }
        if report.false_comfort.is_none() && lasted.min(acknowledged.silence(now())) >= NOTICE {
            report.false_comfort = false_comfort(cluster, witnesses)?;
        }
        std::thread::sleep(INTERVAL);
    }
}

/// Returns the text of `status` if it is OK on all `witnesses`, while the client stays without an answer until it has had time to
/// find a service that has only just started.
fn false_comfort(cluster: &Cluster, witnesses: &[&str]) -> Result<Option<String>> {
    let comfort = |node: &&str| cluster.status(node).filter(|answer| answer.code == 0);
    let Some(answer) =
        witnesses.iter().map(comfort).collect::<Option<Vec<_>>>().and_then(|mut answers| answers.pop())
    else {
        return Ok(None);
    };
    std::thread::sleep(STEADY);
    Ok((cluster.acknowledged()?.silence(now()) >= NOTICE).then(|| answer.text.lines().take(1).collect()))
}

fn ensure_complete(cluster: &Cluster) -> Result<()> {
    ensure!(cluster.is_complete(), "not all nodes have joined");
    Ok(())
}

/// Returns the first node on which `status` is not OK, and its text.
fn first_complaint(cluster: &Cluster) -> Option<(&str, String)> {
    let members = cluster.testbed.members().iter().filter(|_| cluster.manager == Manager::Systole);
    members.map(String::as_str).find_map(|node| match cluster.status(node) {
        Some(Answer { code: 0, .. }) => None,
        Some(Answer { text, .. }) => Some((node, text)),
        None => Some((node, "the machine is off".to_owned())),
    })
}

/// Waits until all nodes have joined, `status` is OK, and the client is served. The only help are the commands that `status` names.
/// A control gets a clean-up instead.
fn heal(cluster: &Cluster) -> Result<()> {
    let (mut last, mut since) = (None, now());
    wait::retry(cluster.recipe.bound + HOLD, INTERVAL, || {
        let complaint = first_complaint(cluster);
        if complaint != last {
            (last, since) = (complaint, now());
        } else if now() - since >= PATIENCE {
            since = now();
            match &last {
                Some((node, text)) => apply_remedies(cluster, node, text),
                None if cluster.manager == Manager::Pacemaker => clean_up(cluster),
                None => {}
            }
        }
        if let Some((node, text)) = &last {
            anyhow::bail!("status on {node}:\n{text}");
        }
        ensure_complete(cluster)?;
        ensure!(cluster.is_served()?, "the client is not served");
        Ok(())
    })
}

fn apply_remedies(cluster: &Cluster, node: &str, status: &str) {
    for command in
        status.lines().map(str::trim).filter(|line| REMEDIES.iter().any(|program| line.starts_with(program)))
    {
        cluster.testbed.note(&["storm", "types", node, command]);
        cluster.ask(node, command);
    }
}

fn clean_up(cluster: &Cluster) {
    for command in ["crm_resource --cleanup", "stonith_admin --cleanup --history '*'"] {
        cluster.ask("node1", command);
    }
}

/// Clears the past failures, so that each episode meets the same cluster, and waits until that serves and is at rest.
pub fn until_fresh(cluster: &Cluster) -> Result<()> {
    if cluster.manager != Manager::Patroni {
        clean_up(cluster);
    }
    wait::retry(cluster.recipe.bound, INTERVAL, || {
        if cluster.manager != Manager::Patroni {
            cluster.testbed.run("node1", "crm_resource --wait --timeout 20s")?;
        }
        ensure_complete(cluster)?;
        ensure!(cluster.is_served()? && cluster.watcher.server().is_some(), "the client is not served");
        for node in cluster.testbed.members().iter().filter(|_| cluster.holds_leases()) {
            let report = cluster.testbed.run(node, "cat /run/sbd.lease")?;
            ensure!(report.contains("wait="), "{node} holds no lease: {report}");
        }
        first_complaint(cluster)
            .map_or(Ok(()), |(node, text)| Err(anyhow::anyhow!("status on {node}:\n{text}")))
    })
}

fn resets_since(cluster: &Cluster, since: Duration) -> Result<Vec<String>> {
    let trace = cluster.testbed.history()?;
    let by_others = trace.lines().filter(|line| !line.ends_with(" power off crash")).filter_map(event::parse);
    let reset = |entry: event::Entry| match entry.event {
        Event::Off { node, .. } if entry.at >= since => Some(node),
        _ => None,
    };
    Ok(by_others.filter_map(reset).collect())
}

/// Says which of `rows` a function of the service does not print, after trying for `limit`.
fn find_missing(cluster: &Cluster, function: &str, rows: &BTreeSet<u64>, limit: Duration) -> Option<String> {
    let attempt = || {
        let printed = cluster.call(READ_TIMEOUT, &cluster.client(), function)?;
        let found = BTreeSet::from_iter(printed.lines().filter_map(|line| line.parse().ok()));
        let missing = Vec::from_iter(rows.difference(&found));
        ensure!(
            missing.is_empty(),
            "{} of {} acknowledged rows are missing, from row {} on",
            missing.len(),
            rows.len(),
            missing[0]
        );
        Ok(())
    };
    wait::retry(limit, INTERVAL, attempt).err().map(|error| format!("{error:#}"))
}
