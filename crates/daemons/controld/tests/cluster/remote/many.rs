// SPDX-License-Identifier: GPL-2.0-or-later
//! The work that the connections of one controller share.

use super::Remote;
use crate::plan::Plan;
use crate::world::World;
use controld::core::Effect;
use execd::core::remoted::{self, Remoted};
use messages::core::EffectId;
use messages::fencer::SbdState;
use std::collections::BTreeMap;
use std::time::Duration;
use xml::Element;

const STEP: Duration = Duration::from_millis(50);

/// One cluster node, and an executor without SBD behind each connection.
struct Site {
    world: World,
    remotes: BTreeMap<EffectId, Remote>,
    pokes: Vec<Duration>,
}

impl Site {
    /// Each connection that [`Site::add`] adds gets these actions, with their intervals.
    fn new(actions: &'static [(&str, u64)]) -> Site {
        Site::with_planner(move |cib| {
            let has = |id: String| cib.descendants().any(|element| element.id() == Some(&id));
            let mut plan = Plan::new();
            for name in ["r1", "r2", "r3"].into_iter().filter(|name| has(format!("add-{name}"))) {
                let mut before = Vec::new();
                for &(action, interval_ms) in actions {
                    let entry = if interval_ms == 0 { "last" } else { action };
                    if !has(format!("{name}_{entry}_{interval_ms}")) {
                        before = vec![plan.operation(name, action, interval_ms, ("1", "n1"), &before)];
                        plan.last().child_mut("primitive").unwrap().set_attr("type", "remote");
                    }
                }
            }
            plan.graph()
        })
    }

    fn with_planner(planner: impl Fn(&Element) -> Element + 'static) -> Site {
        let mut world = World::new(&["n1"], Box::new(planner));
        world.boot_all();
        world.run_for(Duration::from_secs(30));
        Site { world, remotes: BTreeMap::new(), pokes: Vec::new() }
    }

    fn add(&mut self, name: &str) {
        let set = format!("<crm_config><cluster_property_set id='add-{name}'/></crm_config>");
        self.world.modify("crm_config", &set);
        self.run_for(5 * STEP);
    }

    fn run_for(&mut self, span: Duration) {
        let end = self.world.now + span;
        while self.world.now < end {
            self.world.run_for(STEP);
            let mut next = (!self.world.lines.is_empty()).then_some(0);
            while let Some(at) = next {
                let (_, id, effect) = self.world.lines.remove(at);
                self.perform(id, effect);
                // Opening a connection takes a step.
                next = self.world.lines.iter().position(|(.., effect)| !matches!(effect, Effect::Open(_)));
            }
        }
    }

    fn perform(&mut self, id: EffectId, effect: Effect) {
        let remote = match &effect {
            Effect::Open(_) => {
                let config = remoted::Config { sbd: Some(SbdState::Absent), ..remoted::Config::default() };
                let core = Remoted::new(config, self.world.now());
                self.remotes.entry(id).or_insert(Remote { core, ..Remote::new(&self.world) })
            }
            Effect::Send { on, message, .. } => {
                self.pokes
                    .extend((message.attr("lrmd_op") == Some("lrmd_rsc_poke")).then_some(self.world.now));
                self.remotes.get_mut(on).unwrap()
            }
            other => panic!("{other:?}"),
        };
        remote.perform(&mut self.world, 0, id, effect);
    }

    fn set_watchdog_timeout(&mut self, timeout: &str) {
        let pair = format!("<nvpair id='t' name='stonith-watchdog-timeout' value='{timeout}'/>");
        let set =
            format!("<crm_config><cluster_property_set id='s'>{pair}</cluster_property_set></crm_config>");
        self.world.modify("crm_config", &set);
    }

    fn watchdog_problems(&self) -> usize {
        self.world.attributes.iter().filter(|(_, name, _)| name == "#watchdog-problem").count()
    }
}

#[test]
fn the_probe_of_an_unused_connection_is_one_update() {
    let mut site = Site::new(&[("monitor", 0)]);
    site.add("r1");
    assert_eq!(site.world.history(0, "r1", "r1_last_0").unwrap().attr("rc-code"), Some("7"));
    assert_eq!(site.world.cib.attr("num_updates"), Some("1"));
}

#[test]
fn monitors_that_are_nearly_due_run_together() {
    let mut site = Site::new(&[("start", 0), ("monitor", 10_000)]);
    site.add("r1");
    site.add("r2");
    site.run_for(Duration::from_secs(3));
    site.add("r3");
    site.run_for(Duration::from_secs(21));
    let (first, interval) = (&site.pokes[..3], Duration::from_secs(10));
    assert!(first[0] < first[1]);
    let expected = [1, 2].map(|round| [0, 0, 2].map(|at| first[at] + round * interval));
    assert_eq!(site.pokes[3..], expected.concat());
}

#[test]
fn watchdog_problems_wait_for_each_other_only_without_watchdog_fencing() {
    for (timeout, at_once) in [("0", 1), ("10s", 3)] {
        let mut site = Site::new(&[("start", 0)]);
        site.set_watchdog_timeout(timeout);
        ["r1", "r2", "r3"].into_iter().for_each(|name| site.add(name));
        assert_eq!(
            site.world.watchdog_reports.len(),
            3,
            "the fencer does not wait: {:#?}",
            site.world.tail()
        );
        assert_eq!(site.watchdog_problems(), at_once);
        site.run_for(Duration::from_millis(500));
        assert_eq!(site.watchdog_problems(), 3);
    }
}

#[test]
fn enabling_watchdog_fencing_ends_the_wait_of_problems() {
    let mut site = Site::new(&[("start", 0)]);
    ["r1", "r2"].into_iter().for_each(|name| site.add(name));
    assert_eq!(site.watchdog_problems(), 1);
    site.set_watchdog_timeout("10s");
    site.run_for(STEP);
    assert_eq!(site.watchdog_problems(), 2);
}

#[test]
fn a_first_attribute_causes_a_plan_unless_it_is_a_watchdog_problem_without_a_reader() {
    let rule = "<rule id='r'><expression id='e' attribute='#watchdog-problem' operation='defined'/></rule>";
    let watchdog = "<nvpair id='t' name='stonith-watchdog-timeout' value='10s'/>";
    let problem = "#watchdog-problem";
    for (content, name, plans) in
        [("", problem, 0), (rule, problem, 1), (watchdog, problem, 1), ("", "site", 1)]
    {
        let mut world = Site::new(&[]).world;
        world.modify("status", "<status><node_state id='r1' uname='r1' remote_node='true'/></status>");
        let set = format!("<cluster_property_set id='s'>{content}</cluster_property_set>");
        world.modify("crm_config", &format!("<crm_config>{set}</crm_config>"));
        world.run_for(STEP);
        let before = world.plans;
        world.write_attribute("r1", name, "x");
        world.run_for(STEP);
        assert_eq!(world.plans - before, plans, "{content} {name}");
    }
}

#[test]
fn a_batch_of_connections_is_short_only_if_a_service_is_waiting() {
    let connected = |last_action: &'static str| {
        // One connection at a time, and nothing once the first has begun.
        let mut site = Site::with_planner(move |cib| {
            let has = |id| cib.descendants().any(|element| element.id() == Some(id));
            let mut plan = Plan::new();
            if has("add-all") && !has("r1_last_0") {
                for number in 1..=30 {
                    plan.operation(&format!("r{number}"), "start", 0, ("1", "n1"), &[]);
                    plan.last().child_mut("primitive").unwrap().set_attr("type", "remote");
                }
                plan.operation("web", last_action, 0, ("1", "n1"), &[]);
            }
            plan.graph().with_attr("batch-limit", 1)
        });
        site.add("all");
        site.run_for(Duration::from_secs(3));
        site.remotes.len()
    };
    // Each takes one step, and the batch begins after the first.
    assert_eq!(["start", "monitor"].map(connected), [1 + 5, 1 + 20]);
}
