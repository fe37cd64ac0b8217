// SPDX-License-Identifier: GPL-2.0-or-later
//! The plan of `remove`. The node stops before it leaves the list: one that still runs would count as lost, and be fenced.

use super::create::{add_witness, test_witness};
use super::facts::Survey;
use super::members::Members;
use super::plan::{Goal, Obstacles, Plan, Step};
use super::prove::release;
use super::request::Request;
use super::sbd;
use super::view::Purpose;
use corosync_conf::Conf;
use model::NodeName;
use std::slice;
use witness::Invitation;

pub struct Wish {
    pub node: NodeName,
    pub witness: Option<Invitation>,
}

pub fn plan(wish: &Wish, survey: &Survey) -> Result<Plan, Obstacles> {
    let (name, subjects) = (&wish.node, slice::from_ref(&wish.node));
    let members = Members::find(survey, subjects)?;
    let (first, view, machine) = (&members.first().name, members.view, survey.machine(name));
    let files = members.machines().iter().filter_map(|it| it.conf());
    let entry = files.flat_map(|conf| super::listed(&conf, Some(view))).find(|(known, _)| known == name);
    let id = entry.map(|(_, entry)| entry.id).or(view.nodes.get(name).map(|node| node.id));
    let without = |conf: &Conf| id.map_or_else(|| conf.clone(), |id| conf.without_entry(id));
    let target = without(&members.conf);
    let mut plan = Plan {
        obstacles: [members.check_complete(subjects), members.check_files(without)].concat(),
        ..Plan::default()
    };
    plan.obstacles.extend(members.check_accounted(name));
    plan.risk = format!("this takes {name} out of the cluster '{}'", target.cluster_name());

    // A machine that has joined another cluster since is left alone.
    let has_files = machine.is_some_and(|it| {
        it.facts.key_digest == members.first().facts.key_digest
            && it.conf().is_some_and(|conf| conf.cluster_name() == target.cluster_name())
    });
    let is_member = id.is_some_and(|id| members.is_in_ring(id));
    if is_member && !has_files {
        plan.obstacles.push(
            survey
                .reached(name)
                .err()
                .unwrap_or_else(|| format!("the machine that answers as {name} is not that node")),
        );
    } else if is_member && !keeps_quorum(&members.conf, &target) {
        plan.obstacles.push(format!("the cluster would lose quorum when {name} stops"));
    } else if machine.is_none() && id.is_some() {
        plan.warnings.push(format!(
            "{name} does not answer, and keeps the cluster's key: erase its disk before it starts again"
        ));
    }
    let witness = witness_step(wish, &members).filter(|_| target.has_quorum_flag("two_node") && id.is_some());
    if witness.is_some() {
        // Once the pair exists, its SBD depends on the witness.
        plan.add(test_witness(&members.names(), wish.witness.clone()));
    }
    keep_watchdogs_safe(wish, &target, &members, &mut plan);
    if view.is_online(name) {
        plan.add(
            Step::new(format!("move the services off {name}"))
                .ask([first], Request::Hold(name.clone(), Purpose::Restart)),
        );
    }
    if has_files {
        let step = Step::new(format!("stop the cluster on {name}"))
            .while_online(&members.names())
            .ask(subjects, Request::StopPacemaker)
            .while_online(&members.names());
        plan.add(step.ask(subjects, Request::StopCorosync));
    }
    plan.add(members.configure(format!("take {name} off Corosync's node list"), &target, &[]).0);
    plan.steps.extend(witness);
    if view.nodes.contains_key(name) {
        let step = Step::new(format!("delete {name} from the cluster's configuration"));
        plan.add(step.ask([first], Request::Settle).ask([first], Request::Forget(name.clone())));
    }
    if has_files {
        plan.add(Step::new(format!("set the cluster's files aside on {name}")).ask([name], Request::Retire));
    }
    if id.is_none() {
        plan.summary.push(format!("{name} is no node of the cluster"));
    }
    if let Some(ids) = view.references.get(name).filter(|ids| !ids.is_empty()) {
        plan.afterwards
            .push(format!("These parts of the configuration still name {name}: {}. Take it out of them with systole fence set, or systole config edit", ids.join(", ")));
    }
    Ok(plan)
}

/// A witness that has been idle beside three nodes may have died unnoticed.
fn witness_step(wish: &Wish, members: &Members<'_>) -> Option<Step> {
    let (first, view) = ([&members.first().name], members.view);
    Some(match (wish.witness.clone(), view.has_witness) {
        (None, false) => return None,
        (Some(new), false) => add_witness(first[0], new),
        (Some(new), true) => Step::new("replace the witness").ask(first, Request::ReplaceWitness(new)),
        (None, true) if view.is_witness_ready(&members.names()) => return None,
        (None, true) => Step::new("wait for the witness").until(first, Goal::WitnessReady(members.names())),
    })
}

/// Whether the nodes of `after` have quorum under the votes of `before`. A quorum device gives at least one vote.
fn keeps_quorum(before: &Conf, after: &Conf) -> bool {
    let device = u64::from(before.has_quorum_device());
    before.has_quorum_flag("two_node") || 2 * (after.votes() + device) > before.votes() + device
}

/// With `two_node`, SBD without a disk resets a node that has lost its peer, unless a witness has decided for it.
fn keep_watchdogs_safe(wish: &Wish, target: &Conf, members: &Members<'_>, plan: &mut Plan) {
    let (view, left) = (members.view, target.entries().len());
    let is_pair = target.has_quorum_flag("two_node");
    if wish.witness.is_some() && !is_pair {
        plan.obstacles.push("a witness is for two nodes without a quorum device".to_owned());
    }
    let has_witness = view.has_witness || wish.witness.is_some();
    if is_pair {
        plan.summary.push(format!(
            "two nodes remain, with two_node{}",
            if has_witness { " and the witness" } else { "" }
        ));
    }
    if is_pair && !has_witness {
        plan.warnings.push(
            "without --witness, two nodes need a fencing delay, such as priority-fencing-delay".to_owned(),
        );
    }
    for machine in members.machines() {
        let name = &machine.name;
        let asked = members.machines().iter().map(|it| &it.name).find(|it| *it != name).unwrap_or(&wish.node);
        let is_diskless =
            machine.facts.sbd.as_deref().is_some_and(|settings| sbd::disks(settings).is_empty());
        // The distribution's sbd knows no witness.
        let is_unsafe = left == 1 || is_pair && !(has_witness && machine.facts.runs_own_sbd);
        if is_unsafe && is_diskless && view.waits_for_watchdogs {
            return plan.obstacles.push(format!(
                "the cluster fences by watchdog, which the remaining nodes cannot do by themselves: {}remove \
                 stonith-watchdog-timeout and the watchdog's device and levels from the configuration",
                match (is_pair, machine.facts.runs_own_sbd) {
                    (true, true) => "use --witness with the file that systole witness invite makes, or ",
                    (true, false) =>
                        "use systole-sbd.service in place of the distribution's sbd, and --witness, or ",
                    (false, _) => "",
                }
            ));
        } else if is_unsafe && is_diskless {
            // A node can be restarted only while the others have quorum without it.
            if !view.is_online(&wish.node) {
                return plan.obstacles.push(format!(
                    "SBD must stop on {name}, which needs {} online: start that, or use --witness",
                    wish.node
                ));
            }
            let step = Step::new(format!("empty {name}, and restart its cluster software without SBD"))
                .ask([asked], Request::Hold(name.clone(), Purpose::Restart))
                .while_online(&[members.names(), vec![wish.node.clone()]].concat())
                .ask([name], Request::RestartWithoutSbd)
                .until([asked, name], Goal::Online(vec![name.clone()]));
            plan.steps.extend([step, release(name, asked)]);
        } else if view.is_held(name, Purpose::Restart) {
            plan.add(release(name, name));
        }
    }
}
