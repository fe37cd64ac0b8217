// SPDX-License-Identifier: GPL-2.0-or-later
//! The plans of `add` and `replace`.
//!
//! The machine joins in standby, and gets services only after it has been fenced for real: a device that switches another machine
//! would let them run twice.

use super::facts::{Machine, Survey};
use super::members::Members;
use super::newcomers;
use super::plan::{Action, Goal, Obstacles, Plan, Step};
use super::prove::{self, Tests};
use super::request::{Join, Request};
use super::sbd;
use super::spec::Spec;
use super::view::Purpose;
use corosync_conf::{Conf, Entry};
use model::NodeName;
use std::slice;

pub struct Wish {
    pub node: Spec,
    pub overwrites: bool,
    pub wants_proof: bool,
}

pub fn add(wish: &Wish, survey: &Survey) -> Result<Plan, Obstacles> {
    let name = &wish.node.name;
    let (members, machine) = both(wish, survey)?;
    let mut plan = Plan { obstacles: members.check_complete(slice::from_ref(name)), ..Plan::default() };
    let entry = new_entry(wish, machine, &members).map_err(|obstacle| vec![obstacle])?;
    plan.obstacles.extend(members.check_files(|conf| conf.with_entry(&entry)));
    let target = members.conf.with_entry(&entry);
    let is_installed = is_installed(machine, &target, &members);
    let is_listed = members.loaded().iter().any(|it| it.id == entry.id);
    if is_listed && !is_installed {
        return Err(vec![format!(
            "{name} is a node already: for a new machine in its place, run: systole cluster replace {name}"
        )]);
    }
    let means = members.view.means.get(name).cloned().unwrap_or_default();
    if members.view.is_fencing_enabled && members.view.has_resources && means.devices.is_empty() {
        let fact = format!("no fence device is configured for {name}");
        match means.has_watchdog {
            true => plan.warnings.push(format!("{fact}, so only its watchdog can fence it")),
            false => {
                plan.obstacles.push(format!("{fact}: add one first, or its loss would block every recovery"))
            }
        }
    }
    let others = Vec::from_iter(is_installed.then_some(machine));
    let (mut listing, conf) =
        members.configure(format!("add {name} to Corosync's node list"), &target, &others);
    if !is_installed {
        install(wish, machine, &conf, &members, &mut plan);
    }
    let tests = tests_of(wish, &members);
    // From the reload on, the others count the machine's vote.
    let reload = listing.parts.iter().position(|(_, action)| *action == Action::Ask(Request::Reload));
    if let Some(at) = reload.filter(|_| !members.view.is_online(name)) {
        listing
            .parts
            .insert(at, (vec![name.clone()], Action::Ask(expectation(name, tests.is_some(), &members))));
    }
    plan.add(listing);
    if members.conf.has_quorum_flag("two_node") {
        plan.summary
            .push("three nodes decide by their majority: two_node ends, and a witness falls idle".to_owned());
    }
    plan.risk = format!("this makes {name} a node of the cluster '{}'", conf.cluster_name());
    start(name, entry.id, tests, &members, &mut plan);
    Ok(plan)
}

pub fn replace(wish: &Wish, survey: &Survey) -> Result<Plan, Obstacles> {
    let name = &wish.node.name;
    let (members, machine) = both(wish, survey)?;
    let entry = members
        .entry(name)
        .ok_or_else(|| vec![format!("{name} is no node: to add it, run: systole cluster add {name}")])?;
    let mut plan = Plan { obstacles: members.check_files(Conf::clone), ..Plan::default() };
    for address in entry.addresses.values().filter(|address| machine.own_address(address).is_none()) {
        plan.obstacles.push(format!(
            "{name} does not have the address {address}: give it that of the old machine, and change it later"
        ));
    }
    if !is_installed(machine, &members.conf, &members) {
        plan.obstacles.extend(members.check_accounted(name));
        if members.is_in_ring(entry.id) {
            plan.obstacles.push(format!("the old {name} is still a member of the cluster: stop it, and make sure that it cannot start again"));
        }
        let step = Step::new(format!("discard the fencing tests of the old {name}"));
        plan.add(step.ask([&members.first().name], Request::ForgetProofs(name.clone())));
        install(wish, machine, &members.conf, &members, &mut plan);
    } else if machine.conf().is_some_and(|conf| conf.version() != members.conf.version()) {
        plan.add(
            Step::new(format!("update corosync.conf on {name}"))
                .ask([name], Request::Configure(members.conf.text().to_owned())),
        );
    }
    plan.risk = format!("the old {name} has the cluster's key, and must never start again");
    start(name, entry.id, tests_of(wish, &members), &members, &mut plan);
    Ok(plan)
}

fn both<'s>(wish: &Wish, survey: &'s Survey) -> Result<(Members<'s>, &'s Machine), Obstacles> {
    let machine = survey.reached(&wish.node.name).map_err(|obstacle| vec![obstacle])?;
    Ok((Members::find(survey, slice::from_ref(&machine.name))?, machine))
}

/// Returns the machine's entry; after an interrupted run, some nodes have it already.
fn new_entry(wish: &Wish, machine: &Machine, members: &Members<'_>) -> Result<Entry, String> {
    let (name, view) = (&machine.name, members.view);
    let addresses = newcomers::addresses(&wish.node, machine, members.survey)?;
    let all = Vec::from_iter(
        members
            .machines()
            .iter()
            .filter_map(|it| it.conf())
            .flat_map(|conf| super::listed(&conf, Some(view))),
    );
    if let Some((_, entry)) = all.iter().find(|(known, _)| known == name) {
        let is_same =
            entry.addresses.values().map(|it| machine.own_address(it)).eq(addresses.into_iter().map(Some));
        let differs = || {
            format!(
                "{name} is listed with other addresses: to change them, run: systole cluster address {name}=ADDRESS"
            )
        };
        return (is_same || wish.node.addresses.is_empty()).then(|| entry.clone()).ok_or_else(differs);
    }
    let links =
        Vec::from_iter(all.first().into_iter().flat_map(|(_, entry)| entry.addresses.keys().copied()));
    if links.len() != addresses.len() {
        return Err(format!(
            "the cluster has {} links, so {name} needs as many addresses: write {name}=ADDRESS,...",
            links.len()
        ));
    }
    // A node that the CIB still has keeps its attributes under its former ID. Another node's ID would hand that one's to it.
    let ids = all.iter().map(|(_, entry)| entry.id);
    let former =
        view.nodes.get(name).map(|node| node.id).filter(|id| *id != 0 && ids.clone().all(|it| it != *id));
    let is_free = |id: &u32| ids.clone().chain(view.nodes.values().map(|node| node.id)).all(|it| it != *id);
    let id = former.or_else(|| (1..u32::MAX).find(is_free)).unwrap_or_default();
    Ok(newcomers::entry(id, name, links.into_iter().zip(addresses)))
}

fn is_installed(machine: &Machine, conf: &Conf, members: &Members<'_>) -> bool {
    machine.facts.key_digest == members.first().facts.key_digest
        && machine.conf().is_some_and(|own| own.is_like(conf))
}

fn install(wish: &Wish, machine: &Machine, conf: &Conf, members: &Members<'_>, plan: &mut Plan) {
    let (name, source) = (&machine.name, members.first());
    newcomers::check_unused(machine, wish.overwrites, plan);
    newcomers::check_machine(machine, members.survey, plan);
    newcomers::check_links(conf, slice::from_ref(name), source.facts.sbd.is_some(), members.survey, plan);
    newcomers::check_equipment(machine, conf, source.facts.sbd.as_deref(), plan);
    if machine.facts.platform > source.facts.platform {
        plan.warnings.push(format!(
            "{name} may need longer timeouts than {}: those for {}",
            source.name,
            machine.facts.platform.name()
        ));
    }
    let sbd = source.facts.sbd.as_deref().map(|settings| sbd::for_machine(settings, machine));
    plan.warnings.extend(sbd.as_deref().and_then(|settings| sbd::check_replaced(settings, machine)));
    let action = Action::Install { source: Some(source.name.clone()), sbd, conf: conf.text().to_owned() };
    let step = Step::new(format!("copy the keys, secrets and settings of {} to {name}", source.name));
    plan.add(step.stop(slice::from_ref(name)).then([name], action));
}

fn tests_of(wish: &Wish, members: &Members<'_>) -> Option<Tests> {
    // The machine gets Systole's SBD, with the settings of the others.
    let has_watchdog = members.first().facts.sbd.as_deref().is_some_and(|it| sbd::disks(it).is_empty());
    Tests::of(&wish.node.name, members.view, has_watchdog).filter(|_| wish.wants_proof)
}

fn expectation(name: &NodeName, is_tested: bool, members: &Members<'_>) -> Request {
    let is_users_standby =
        members.view.nodes.get(name).is_some_and(|node| node.is_standby && node.held_for.is_none());
    Request::ExpectJoin(Join {
        has_quorum_device: members.conf.has_quorum_device(),
        at_boot: members.first().facts.starts_at_boot,
        held: (is_tested && !is_users_standby).then(|| name.clone()),
    })
}

/// Starts the machine, proves it, and ends its standby.
fn start(name: &NodeName, id: u32, tests: Option<Tests>, members: &Members<'_>, plan: &mut Plan) {
    let (first, view) = (members.first(), members.view);
    let has_joined = view.is_online(name);
    if !has_joined {
        let step = Step::new(format!("start {name}{}", if tests.is_some() { ", in standby" } else { "" }))
            .ask([name], expectation(name, tests.is_some(), members))
            .ask([name], Request::StartCorosync { has_quorum_device: members.conf.has_quorum_device() })
            .until([&first.name], Goal::InRing(vec![id]))
            .until([&first.name], Goal::Known(name.clone()))
            .ask(tests.as_ref().map(|_| &first.name), Request::Hold(name.clone(), Purpose::Proof))
            .ask([name], Request::StartPacemaker { at_boot: first.facts.starts_at_boot });
        plan.add(step.until([&first.name], Goal::Online(vec![name.clone()])));
    }
    let is_held = view.is_held(name, Purpose::Proof);
    match tests {
        Some(tests) if is_held || !has_joined => {
            if !first.facts.starts_at_boot {
                plan.obstacles.push(format!("the cluster does not start at boot, so {name} would not return from its test: use --no-proof"));
            }
            plan.risk += &format!(", and {name} is reset as a test");
            prove::add_tests(name, &first.name, &tests, members.survey, None, plan);
        }
        // An interrupted `remove` leaves its standby too.
        _ if is_held || view.is_held(name, Purpose::Restart) => plan.add(prove::release(name, &first.name)),
        _ => {}
    }
}
