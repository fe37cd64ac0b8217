// SPDX-License-Identifier: GPL-2.0-or-later
//! The plans of `rotate-key`.
//!
//! At a reload, each Corosync reads its key file again. If that has changed, it first accepts the new key beside the old one, then
//! sends with it, and then drops the old one (`message_handler_req_exec_cfg_reconfig_crypto` in its `exec/cfg.c`). A node that reads
//! another key, or refuses the reload, leaves the ring. So the new key lies beside the old one on all nodes before it replaces that on
//! any, and stays there until the ring has outlasted the change: that is how an interrupted run goes on with the same key.

use super::facts::{Machine, Survey};
use super::members::Members;
use super::plan::{Action, Goal, Obstacles, Plan, Step};
use super::request::{Request, Secret};
use super::roster::Roster;
use corosync_conf::{Conf, FILE};

/// Covers the time in which a reload reaches all nodes, or a new ring forms once the loss of a node is known.
const RING_DELAY_MS: u64 = 1000;

/// Returns the path of the key that is to replace Corosync's.
pub fn next_key_file(conf: &Conf) -> String {
    format!("{}.next", conf.key_file())
}

pub fn corosync(survey: &Survey) -> Result<Plan, Obstacles> {
    let (mut roster, mut plan) = (Roster::find(survey)?, Plan::default());
    // One that has switched holds the key to go on with.
    let holders = roster.machines().filter(|it| it.facts.next_key_digest.is_some());
    let source = holders.max_by_key(|it| has_switched(it));
    let (next, has_begun) =
        (source.and_then(|it| it.facts.next_key_digest.as_ref()), source.is_some_and(has_switched));
    if source.is_some() {
        plan.warnings = leave_out_lost(&mut roster);
    }
    plan.obstacles = check_keys(&roster, has_begun);
    let running = roster.names(|_, it| it.facts.live.ring.is_some());
    let in_ring = Goal::InRing(roster.ids(|it| it.facts.live.ring.is_some()));
    let hint = "to change the key without quorum, first run: systole cluster stop".to_owned();
    let members = (!running.is_empty()).then(|| Members::find(survey, &[])).transpose();
    let members = members.map_err(|obstacles| [obstacles, vec![hint]].concat())?;
    let loaded = Goal::Loaded(roster.conf.text().to_owned());
    let reload = |step: Step, members: &Members<'_>, ms: u64| {
        let asked = [&members.first().name];
        step.ask(asked, Request::Reload)
            .then(asked, Action::Linger { ms })
            .then(&running, Action::Demand(loaded.clone()))
    };
    if let Some(members) = &members {
        plan.obstacles.extend(members.check_reloadable());
        if !has_begun {
            let step = Step::new("make sure that all nodes accept a reload")
                .then(&running, Action::Demand(in_ring.clone()));
            plan.add(reload(step, members, RING_DELAY_MS));
        }
    }
    let is_old = |it: &Machine| next.is_none() || it.facts.key_digest.as_ref() != next;
    let lacking =
        roster.names(|_, it| is_old(it) && (next.is_none() || it.facts.next_key_digest.as_ref() != next));
    let stage =
        Action::StageKey { source: source.map(|it| it.name.clone()), path: next_key_file(&roster.conf) };
    plan.add(Step::new("put the new key beside the old one").then(&lacking, stage));
    let mut switch = Step::new("change to the new key on all nodes at once")
        .then(running.iter().filter(|_| !has_begun), Action::Demand(in_ring.clone()))
        .ask(&roster.names(|_, it| is_old(it)), Request::SwitchKey);
    if let Some(members) = &members {
        let ring = members.first().facts.live.ring.as_ref();
        let detection_ms = ring.map_or(0, |ring| ring.timeout_ms("token") + ring.timeout_ms("consensus"));
        switch = reload(switch, members, detection_ms + RING_DELAY_MS).until(&running, in_ring);
    }
    plan.add(switch);
    plan.add(
        Step::new("delete the copies of the new key").ask(&roster.names(|_, _| true), Request::DropNextKey),
    );
    plan.summary.extend(source.map(|_| "an interrupted run goes on, with its key".to_owned()));
    plan.risk =
        format!("this replaces Corosync's key on all nodes of the cluster '{}'", roster.conf.cluster_name());
    plan.afterwards.push("Earlier backups have the old key, so make a new one.".to_owned());
    Ok(plan)
}

fn has_switched(machine: &Machine) -> bool {
    machine.facts.next_key_digest == machine.facts.key_digest
}

/// A node that was lost during an interrupted run can be removed or replaced only after that, so it must not hold it up.
fn leave_out_lost(roster: &mut Roster<'_>) -> Vec<String> {
    let rings = Vec::from_iter(roster.machines().filter_map(|it| it.facts.live.ring.as_ref()));
    let is_member = |id: &u32| rings.iter().any(|ring| ring.members.contains(id));
    let mut lost =
        Vec::from_iter(roster.silent.extract_if(.., |(id, ..)| !is_member(id)).map(|(_, name, _)| name));
    lost.extend(roster.leave_out(|id, it| !is_member(&id) && it.facts.key_digest.is_none()));
    lost.iter()
        .map(|name| format!("{name} does not get the new key: remove or replace it afterwards"))
        .collect()
}

fn check_keys(roster: &Roster<'_>, has_begun: bool) -> Obstacles {
    let silent = roster
        .silent
        .iter()
        .map(|(.., why)| format!("{why}; it could not join again, so start or remove it first"));
    let (mut obstacles, conf, first) = (Vec::from_iter(silent), &roster.conf, roster.first());
    let totem = |name| conf.value(&["totem"], name);
    let is_signed = match (totem("crypto_hash"), totem("secauth")) {
        (Some(hash), _) => hash != "none",
        (None, Some(secauth)) => secauth == "on",
        (None, None) => first
            .facts
            .corosync_version
            .as_ref()
            .is_some_and(|it| !it.starts_with("3.0") && !it.starts_with("3.1.")),
    };
    if !is_signed || !conf.is_knet() {
        return vec![format!("Corosync uses no key: {}", corosync_conf::OBSTACLE_REMEDY)];
    }
    if totem("key").is_some() && totem("keyfile").is_none() {
        return vec![format!(
            "the key is in {FILE} itself: move it to {} on all nodes first",
            conf.key_file()
        )];
    }
    for machine in roster.machines() {
        let (name, facts) = (&machine.name, &machine.facts);
        if facts.key_digest.is_none()
            || !machine.conf().is_some_and(|own| own.cluster_name() == conf.cluster_name())
        {
            obstacles.push(format!("{name} lacks the cluster's files: replace it first"));
        } else if !machine.conf().is_some_and(|own| own.is_like(conf)) {
            obstacles.push(format!("{FILE} on {name} differs from another node's: on the node with the right one, run: systole cluster copy {FILE}"));
        } else if facts.live.ring.is_some()
            && facts.corosync_version.as_ref().is_some_and(|it| it.starts_with("3.0"))
        {
            obstacles.push(format!(
                "Corosync 3.0 on {name} cannot change its key while it runs: first run: systole cluster stop"
            ));
        }
    }
    // The first reload is to change nothing, which it would if a node's file had been replaced by hand.
    let mut running = roster.machines().filter(|it| it.facts.live.ring.is_some() && !has_begun);
    if let Some(one) = running.next()
        && let Some(other) = running.find(|it| it.facts.key_digest != one.facts.key_digest)
    {
        obstacles.push(format!(
            "{} and {} have different keys: on the node with the right one, run: systole cluster copy {}",
            one.name,
            other.name,
            conf.key_file()
        ));
    }
    obstacles
}

/// The record stays the same, so the witness decides a split throughout. It accepts the old key until both arbiters have stored the
/// new one. `given` is a bucket's new key.
pub fn witness(given: Option<Secret>, survey: &Survey) -> Result<Plan, Obstacles> {
    let members = Members::find(survey, &[])?;
    let (view, names, asked) = (members.view, members.names(), [&members.first().name]);
    let mut plan = Plan { obstacles: members.check_complete(&[]), ..Plan::default() };
    plan.obstacles.extend(members.machines().iter().filter_map(|it| it.check_release()));
    plan.obstacles.extend(match (view.has_witness, view.is_witness_bucket, &given) {
        (false, ..) => Some("the cluster has no witness".to_owned()),
        (true, true, None) => Some(
            "the witness is a bucket: create a second access key for it, and name that with --key-file"
                .to_owned(),
        ),
        (true, false, Some(_)) => {
            Some("--key-file is for a bucket: the key for this witness is made by the command".to_owned())
        }
        _ => None,
    });
    let (is_bucket, stored) = (given.is_some(), Action::AwaitWitnessKey { of: asked[0].clone() });
    // Our server keeps two keys, and the first may still be in use after an interrupted run.
    let step = Step::new("test the new key, and give it to both nodes")
        .then(names.iter().filter(|_| !is_bucket), stored.clone())
        .ask(asked, Request::ChangeWitnessKey(given))
        .then(&names, stored);
    plan.add(step);
    if is_bucket {
        plan.afterwards.push("Now delete the old access key at the bucket's provider.".to_owned());
    } else {
        plan.add(Step::new("have the witness forget the old key").ask(asked, Request::RetireWitnessKey));
    }
    plan.risk = "this replaces the cluster's key for its witness".to_owned();
    plan.afterwards.push("Earlier backups have the old key, so make a new one.".to_owned());
    Ok(plan)
}
