// SPDX-License-Identifier: GPL-2.0-or-later
//! The plans of `stop` and `start`, for the whole cluster.
//!
//! Nodes that are told to stop at the same time still do so one after the other, and the services would flee to the last. So one
//! change stops all services first. A standby that ends with each node's daemons then takes its place, so that nothing on the disks
//! keeps the services from starting at the next boot. Corosync stops last: until then every node has quorum, which its SBD, its lease
//! and its arbiter need for a clean stop.

use super::facts::{Machine, Survey};
use super::pause::Pause;
use super::plan::{Action, Goal, Obstacles, Plan, Step};
use super::request::Request;
use super::roster::Roster;
use super::view::{Presence, Purpose, View};
use corosync_conf::FILE;
use model::NodeName;

pub fn stop(survey: &Survey) -> Result<Plan, Obstacles> {
    let roster = Roster::find(survey)?;
    let mut plan = Plan::default();
    check_stop(&roster, &mut plan);
    if let Some((asked, view)) = roster.quorate {
        // One that joined now would have no standby.
        let outsiders = roster.names(|id, it| it.runs_pacemaker() && !view.has_joined(id));
        let title = format!("stop the daemons on {}, outside the cluster", NodeName::list(&outsiders));
        plan.add(Step::new(title).ask(&outsiders, Request::StopPacemaker));
        plan.add(stop_services(asked, view));
    }
    let running = roster.names(|_, it| it.runs_pacemaker());
    plan.add(Step::new("stop the cluster's daemons").ask(&running, Request::StopPacemaker));
    let in_ring = roster.names(|_, it| it.facts.live.ring.is_some() || it.runs_pacemaker());
    plan.add(Step::new("stop Corosync").ask(&in_ring, Request::Halt));
    plan.risk = format!("this stops all services of the cluster '{}'", roster.conf.cluster_name());
    plan.afterwards.push(format!(
        "The cluster is stopped on {}. To start it, run: systole cluster start",
        NodeName::list(&roster.names(|_, _| true))
    ));
    if roster.machines().any(|it| it.facts.starts_at_boot) {
        plan.afterwards.push("It also starts when its machines boot.".to_owned());
    }
    Ok(plan)
}

fn check_stop(roster: &Roster<'_>, plan: &mut Plan) {
    let views = || roster.machines().filter_map(|it| it.facts.live.view.as_ref());
    for (id, _, why) in &roster.silent {
        match views().any(|view| view.has_joined(*id)) {
            true => plan.obstacles.push(format!("{why}; it is online, and would take over the services")),
            false => plan.warnings.push(format!("{why}; it is left as it is")),
        }
    }
    // Only a partition with quorum can finish a fencing.
    if let Some((_, view)) = roster.quorate {
        plan.obstacles.extend(view.nodes.keys().filter_map(|name| view.check_fenced(name)));
    }
    for view in views() {
        let online = view.nodes.iter().filter(|(_, node)| node.presence == Presence::Online);
        plan.obstacles.extend(online.filter_map(|(name, _)| view.check_stoppable(name)));
        if !view.left_on_remote_nodes.is_empty() {
            let ids = view.left_on_remote_nodes.join(", ");
            plan.obstacles
                .push(format!("{ids} would go on running on remote nodes: end their maintenance first"));
        }
    }
    plan.obstacles.sort();
    plan.obstacles.dedup();
}

fn stop_services(asked: &NodeName, view: &View) -> Step {
    let (step, asked) = (Step::new("stop all services where they run"), [asked]);
    let online = view.nodes.iter().filter(|(_, node)| node.presence == Presence::Online);
    let unharmed = Goal::Unharmed(online.map(|(name, _)| name.clone()).collect());
    let stopped = |step: Step| {
        let step = step.ask(asked, Request::Settle).then(asked, Action::Demand(Goal::NothingRuns));
        step.then(asked, Action::Demand(unharmed))
    };
    let available =
        view.nodes.iter().filter(|(_, node)| node.presence == Presence::Online && !node.is_standby);
    let available = Vec::from_iter(available.map(|(name, _)| name.clone()));
    match view.pause {
        None if available.is_empty() && view.active.is_empty() => step,
        None | Some(Pause::Stop) => stopped(step.ask(asked, Request::Pause))
            .ask(asked, Request::BeginStopStandby(available))
            .until(asked, Goal::AllInStandby)
            .ask(asked, Request::Unpause),
        Some(_) => stopped(step),
    }
}

pub fn start(survey: &Survey) -> Result<Plan, Obstacles> {
    let roster = Roster::find(survey)?;
    let mut plan = Plan::default();
    check_start(&roster, &mut plan);
    // The nodes of an interrupted stop may be too few for quorum.
    let held = roster.machines().find_map(|it| {
        let nodes =
            it.facts.live.view.as_ref()?.nodes.iter().filter(|(_, it)| it.held_for == Some(Purpose::Stop));
        Some((&it.name, Vec::from_iter(nodes.map(|(name, _)| name.clone()))))
            .filter(|(_, held)| !held.is_empty())
    });
    if let Some((asked, held)) = held {
        let step = Step::new("end the standby of an interrupted stop");
        plan.add(step.ask([asked], Request::EndStopStandby(held)).until([asked], Goal::NoStopStandby));
    }
    let view = roster.quorate.map(|(_, view)| view);
    let missing = roster.names(|id, _| !view.is_some_and(|view| view.has_joined(id)));
    let (names, ids) = (roster.names(|_, _| true), roster.ids(|_| true));
    if !missing.is_empty() {
        // A node that the first DC does not see in the ring would have to be fenced.
        let step = Step::new(format!("start the cluster on {}", NodeName::list(&missing)))
            .ask(&missing, Request::StartCorosync { has_quorum_device: roster.conf.has_quorum_device() })
            .until(&names, Goal::InRing(ids.clone()))
            .ask(&missing, Request::StartPacemaker { at_boot: false });
        plan.add(step.until(&names, Goal::Joined(ids)));
    }
    let is_paused = |view: &View| view.pause.is_some_and(|pause| pause != Pause::Foreign);
    if !plan.steps.is_empty() || view.is_some_and(|view| is_paused(view) || !view.problems.is_empty()) {
        let asked = [&roster.first().name];
        let step =
            Step::new("wait for the services").ask(asked, Request::Unpause).ask(asked, Request::Settle);
        plan.add(step.then(asked, Action::Demand(Goal::Serving)));
    }
    plan.afterwards.push(format!("The cluster runs on {}.", NodeName::list(&names)));
    Ok(plan)
}

fn check_start(roster: &Roster<'_>, plan: &mut Plan) {
    // A node with other files would form a cluster of its own, and be fenced.
    let is_current = |it: &&Machine| it.conf().is_some_and(|own| own.is_like(&roster.conf));
    let pattern = roster.machines().filter(is_current).max_by_key(|it| it.facts.live.ring.is_some());
    let pattern = pattern.unwrap_or(roster.first());
    for machine in roster.machines().filter(|it| it.facts.live.ring.is_none()) {
        let (name, other) = (&machine.name, &pattern.name);
        plan.obstacles.extend(match machine.conf().filter(|own| own.cluster_name() == roster.conf.cluster_name()) {
            None => Some(format!("{name} lacks the cluster's files: start the others with systemctl start pacemaker, and replace it")),
            Some(own) if !own.is_like(&roster.conf) || own.version() != roster.conf.version() => Some(format!(
                "{FILE} on {name} differs from that on {other}: on the node with the right one, run: systole cluster copy {FILE}"
            )),
            Some(_) if machine.facts.key_digest != pattern.facts.key_digest => {
                Some(format!("{name} and {other} have different keys for Corosync: to give all nodes a new one, run: systole cluster rotate-key corosync"))
            }
            Some(_) => None,
        });
    }
    plan.warnings.extend(roster.silent.iter().map(|(.., why)| why.clone()));
    if roster.silent.is_empty() || roster.quorate.is_some() {
        return;
    }
    let silent = NodeName::list(roster.silent.iter().map(|(_, name, _)| name));
    let present = roster.silent.iter().fold(roster.conf.clone(), |conf, (id, ..)| conf.without_entry(*id));
    // A quorum device or a witness may make half of the votes enough.
    if 2 * present.votes() < roster.conf.votes() {
        plan.obstacles.push(format!(
            "without {silent} the cluster has no quorum: start more machines, or see 'One node is left' in the manual"
        ));
    }
    plan.risk = format!("the cluster will fence {silent} before it starts any service");
}
