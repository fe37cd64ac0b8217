// SPDX-License-Identifier: GPL-2.0-or-later
//! The plan of `prove`: each node is emptied, reset by its watchdog and by its fence device, and returned to service.

use super::facts::{Machine, Survey};
use super::members::Members;
use super::plan::{Goal, Obstacles, Plan, Step};
use super::request::Request;
use super::sbd;
use super::view::{Proof, Purpose, View};
use model::NodeName;

/// A test that has passed within this time, on the same machine and with the same settings, is not repeated, so that an interrupted run goes on.
const RECENT_S: i64 = 24 * 3600;
/// The unit in which another node tests the one that the command runs on.
pub const UNIT: &str = "systole-prove";

/// The tests of one node.
pub struct Tests {
    watchdog: bool,
    /// The device that the cluster tries first.
    device: Option<String>,
}

impl Tests {
    /// Returns `None` if nothing can fence the node.
    pub fn of(name: &NodeName, view: &View, has_testable_watchdog: bool) -> Option<Tests> {
        let means = view.means.get(name).filter(|_| view.is_fencing_enabled)?;
        let tests = Tests { watchdog: has_testable_watchdog, device: means.devices.first().cloned() };
        (means.has_watchdog && tests.watchdog || tests.device.is_some()).then_some(tests)
    }

    fn is_empty(&self) -> bool {
        !self.watchdog && self.device.is_none()
    }
}

/// Tests the `chosen` nodes; without any, those of all nodes that have not passed recently.
pub fn plan(chosen: &[NodeName], survey: &Survey) -> Result<Plan, Obstacles> {
    let members = Members::find(survey, &[])?;
    let (names, view) = (members.names(), members.view);
    let mut plan = Plan { obstacles: members.check_complete(&[]), ..Plan::default() };
    plan.obstacles.extend(
        chosen
            .iter()
            .filter(|it| members.entry(it).is_none())
            .map(|it| format!("{it} is no node of the cluster")),
    );
    let [first, second, ..] = &names[..] else {
        return Err([plan.obstacles, vec!["a node can be tested only from another one".to_owned()]].concat());
    };
    let is_single = members.conf.entries().iter().all(|entry| entry.addresses.len() == 1);
    let title = if is_single { "drill each fault but the loss of the only link" } else { "drill each fault" };
    let drill = |node: &NodeName| {
        Step::new(title).ask([node], Request::Settle).ask([node], Request::Drill { skips_links: is_single })
    };
    let mut reset = Vec::new();
    // The local machine is the first of the members, and is tested last.
    let order = members.machines()[1..].iter().chain(&members.machines()[..1]);
    for machine in order.filter(|it| chosen.is_empty() || chosen.contains(&it.name)) {
        let (name, tester) = (&machine.name, if machine.name == *first { second } else { first });
        let Some(tests) = due(machine, chosen.is_empty(), &members, &mut plan) else { continue };
        if !tests.is_empty() {
            add_tests(name, tester, &tests, survey, Some(drill(tester)), &mut plan);
            reset.push(name);
        } else if view.is_held(name, Purpose::Proof) {
            plan.add(release(name, tester));
        }
    }
    if !reset.iter().any(|name| survey.local.as_ref() == Some(*name)) {
        plan.add(drill(first));
    }
    if !reset.is_empty() {
        plan.risk = format!("this moves the services, and resets {}, one at a time", NodeName::list(reset));
    }
    Ok(plan)
}

/// Returns the tests that a node needs, and notes what they leave out.
fn due(machine: &Machine, skips_recent: bool, members: &Members<'_>, plan: &mut Plan) -> Option<Tests> {
    let (name, facts, view) = (&machine.name, &machine.facts, members.view);
    let is_testable = facts.runs_own_sbd && facts.sbd.as_deref().is_some_and(|it| sbd::disks(it).is_empty());
    if facts.sbd.is_some() && !is_testable {
        plan.warnings
            .push(format!("the watchdog of {name} is not tested: that needs Systole's SBD without a disk"));
    }
    let Some(mut tests) = Tests::of(name, view, is_testable) else {
        plan.obstacles.push(format!(
            "nothing that can be tested would fence {name}: enable fencing, and configure a device"
        ));
        return None;
    };
    for device in view.means.get(name).into_iter().flat_map(|means| means.devices.iter().skip(1)) {
        plan.warnings.push(format!(
            "{device} is only asked for the state of {name}, since the cluster tries another device first"
        ));
    }
    let is_recent = |proof: Option<Proof>| {
        let age_s =
            proof.filter(|it| it.machine == facts.machine).map(|it| members.survey.now_s.abs_diff(it.at_s));
        skips_recent && age_s.is_some_and(|age_s| age_s < RECENT_S.unsigned_abs())
    };
    let node = view.nodes.get(name)?;
    if tests.watchdog && is_recent(node.watchdog_proof) {
        tests.watchdog = false;
        plan.summary.push(format!("the watchdog of {name} has passed its test within the last day"));
    }
    if tests.device.take_if(|_| is_recent(node.device_proof)).is_some() {
        plan.summary.push(format!("the fence device of {name} has passed its test within the last day"));
    }
    if !tests.is_empty() && !facts.starts_at_boot {
        plan.obstacles.push(format!(
            "{name} would not rejoin after its reset: run there: systemctl enable corosync pacemaker"
        ));
    }
    Some(tests)
}

/// Adds a node's tests. If the command runs on that node, the tester carries them out by itself, and then `last`.
pub fn add_tests(
    name: &NodeName,
    tester: &NodeName,
    tests: &Tests,
    survey: &Survey,
    last: Option<Step>,
    plan: &mut Plan,
) {
    let reset = |title: String, request| {
        Step::new(title)
            .ask([tester], request)
            .until([tester], Goal::Online(vec![name.clone()]))
            .ask([tester], Request::Settle)
    };
    let empty = Step::new(format!("check the fence devices of {name}, and empty it"))
        .ask([tester], Request::Settle)
        .ask([tester], Request::QueryDevices(name.clone()))
        .ask([tester], Request::Hold(name.clone(), Purpose::Proof));
    let watchdog = tests
        .watchdog
        .then(|| reset(format!("let the watchdog of {name} fire"), Request::TestWatchdog(name.clone())));
    let device = tests
        .device
        .as_ref()
        .map(|id| reset(format!("fence {name} by {id}"), Request::TestDevice(name.clone())));
    let steps = [empty].into_iter().chain(watchdog).chain(device).chain([release(name, tester)]);
    if survey.local.as_ref() != Some(name) {
        return plan.steps.extend(steps);
    }
    let step = Step::new(format!("have {tester} go on with the tests of {name}, which is this machine"));
    plan.add(step.ask([tester], Request::Detach(steps.chain(last).collect())));
    plan.afterwards.push(format!(
        "{name} is about to be reset. Follow its tests on {tester} with: journalctl -f -u {UNIT}"
    ));
    let back = if tests.watchdog && tests.device.is_some() { "back from its second reset" } else { "back" };
    plan.afterwards.push(format!("For the result, log in when it is {back}, and run: systole cluster prove"));
}

pub fn release(name: &NodeName, asked: &NodeName) -> Step {
    Step::new(format!("return {name} to service")).ask([asked], Request::Release(name.clone()))
}
