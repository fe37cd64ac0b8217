// SPDX-License-Identifier: GPL-2.0-or-later
//! Services that die after each start (rule T9).

use crate::cluster::stage::{self, ask, assert_lawful, tail};
use messages::cib::{Command, option};
use model::{CompatLevel, WallTime};
use simulator::World;
use simulator::machines::{Machines, What, boot};
use simulator::topology::REMOTE;
use std::time::Duration;
use xml::Element;

const NODES: [&str; 2] = ["n1", "n2"];
const SECOND: Duration = Duration::from_secs(1);
const MONITOR: &str = "<op id='m' name='monitor' interval='60s'/>";

fn unit(id: &str, operations: &str) -> String {
    format!(
        "<primitive id='{id}' class='systemd' type='{id}'><operations>{operations}</operations></primitive>"
    )
}

/// Returns a cluster in which `web` has run for a while. With a remote node among the resources, that has power.
fn settled(options: &[(&str, &str)], resources: &str, constraints: &str) -> World {
    settled_with(stage::cib(&NODES, options, resources), resources, constraints)
}

fn settled_with(cib: Element, resources: &str, constraints: &str) -> World {
    let text = cib.to_string();
    let text = text.replace("<constraints/>", &format!("<constraints>{constraints}</constraints>"));
    let (cib, has_remote) = (xml::parse(&text).unwrap(), resources.contains("'remote'"));
    let mut machines = Machines::default();
    machines.has_watches = true;
    if has_remote {
        machines.topology = "remote".parse().unwrap();
    }
    if resources.contains("<clone") {
        machines.allowed.insert("web".to_owned(), simulator::machines::Allowed { copies: 2, promoted: 0 });
    }
    let mut world = World::new(&NODES, WallTime::from_secs(1_800_000_000), machines);
    world.keeps_record = true;
    NODES.iter().for_each(|node| boot(&mut world, node, &cib));
    if has_remote {
        world.power_on(REMOTE);
    }
    world.run_for(30 * SECOND);
    assert!(!world.physics.runs_on("web").is_empty(), "{}", tail(&world));
    world
}

fn host(world: &World) -> String {
    world.physics.runs_on("web").join(" ")
}

/// Crashes `web`, and returns at its next start.
fn crash(world: &mut World) {
    world.physics.fail("web", None);
    assert!(world.run_until(70 * SECOND, |world| !host(world).is_empty()), "{}", tail(world));
}

/// Crashes `web`, and again this long after its restart. Returns its first node.
fn crash_twice(world: &mut World, life: Duration) -> String {
    let first = host(world);
    crash(world);
    assert_eq!(host(world), first);
    world.run_for(life);
    world.physics.fail("web", None);
    first
}

fn cib(world: &mut World) -> Element {
    ask(world, "n1", &Command::new("cib_query", 1, option::SYNC)).unwrap().data.unwrap()
}

/// Returns the fail counts of `web`, as `OPERATION=COUNT`.
fn fail_counts(world: &mut World) -> Vec<String> {
    let count = |pair: &Element| {
        Some(format!("{}={}", pair.attr("name")?.strip_prefix("fail-count-web#")?, pair.attr("value")?))
    };
    let mut counts: Vec<String> = cib(world).descendants().filter_map(count).collect();
    counts.sort();
    counts
}

/// Whether the monitor of `web` is marked.
fn is_failing(world: &mut World) -> bool {
    let is_marked = |record: &Element| record.attr(model::status::FAILING) == record.attr("call-id");
    cib(world).descendants().any(|record| record.id() == Some("web_monitor_60000") && is_marked(record))
}

#[test]
fn a_group_moves_within_4_s_of_a_start_that_its_unit_outlives_by_up_to_2_s() {
    for life_ms in [0, 150, 1000, 2000] {
        let members = [stage::watched("address"), unit("web", MONITOR), stage::watched("proxy")].concat();
        let mut world = settled(&[], &format!("<group id='site'>{members}</group>"), "");
        let life = Duration::from_millis(life_ms);
        let first = crash_twice(&mut world, life);
        let has_moved = |world: &mut World| ![&first, ""].contains(&host(world).as_str());
        assert!(world.run_until(4 * SECOND - life, has_moved), "{life_ms} ms: {}", tail(&world));
        world.run_for(70 * SECOND);
        assert_eq!(world.physics.runs_on("proxy"), [host(&world)]);
        assert_eq!(fail_counts(&mut world), ["monitor_60000=1", "start_0=INFINITY"], "{life_ms} ms");
        assert_lawful(&world);
    }
}

#[test]
fn the_resources_after_a_unit_wait_for_it_at_the_levels_whose_pacemaker_does() {
    let members =
        ["db", "cache", "web"].map(|id| unit(id, &MONITOR.replace("'m'", &format!("'{id}-m'")))).concat();
    let group = format!("<group id='site'>{members}</group>");
    for (level, seconds) in [(CompatLevel::V3_0_0, 4), (CompatLevel::V3_0_1, 0)] {
        let cib =
            stage::cib(&NODES, &[], &group).with_attr("crm_feature_set", level.feature_set().to_string());
        let mut world = settled_with(cib, &group, "");
        world.physics.fail("db", None);
        assert!(world.run_until(70 * SECOND, |world| host(world).is_empty()));
        let is_back = |world: &mut World| !host(world).is_empty();
        assert!(seconds == 0 || !world.run_until(seconds * SECOND, is_back), "{}", tail(&world));
        assert!(world.run_until(SECOND, is_back), "{}", tail(&world));
        // Nothing follows the last, so it does not settle, and is on probation.
        world.run_for(SECOND / 2);
        world.physics.fail("web", None);
        world.run_for(3 * SECOND);
        assert_eq!(fail_counts(&mut world), ["start_0=INFINITY"], "{}", tail(&world));
        assert_lawful(&world);
    }
}

#[test]
fn a_unit_on_a_remote_node_moves_too() {
    let remote = format!("<primitive id='{REMOTE}' class='ocf' provider='pacemaker' type='remote'/>");
    let location = format!("<rsc_location id='l' rsc='web' node='{REMOTE}' score='100'/>");
    let mut world = settled(&[], &(remote + &unit("web", MONITOR)), &location);
    assert_eq!(crash_twice(&mut world, SECOND), REMOTE);
    world.run_for(3 * SECOND);
    assert!(NODES.contains(&host(&world).as_str()), "{}", tail(&world));
}

#[test]
fn each_instance_of_a_clone_fails_its_own_start() {
    let mut world = settled(&[], &format!("<clone id='c'>{}</clone>", unit("web", MONITOR)), "");
    world.physics.fail("web", None);
    assert!(world.run_until(5 * SECOND, |world| host(world) == "n1 n2"));
    world.run_for(SECOND);
    world.physics.fail("web", None);
    world.run_for(5 * SECOND);
    let expected = ["monitor_60000=1", "monitor_60000=1", "start_0=INFINITY", "start_0=INFINITY"];
    assert_eq!(fail_counts(&mut world), expected);
}

#[test]
fn a_start_failure_that_is_not_fatal_counts_once_and_is_retried_in_place() {
    let mut world = settled(&[("start-failure-is-fatal", "false")], &unit("web", MONITOR), "");
    let first = crash_twice(&mut world, SECOND);
    world.run_for(10 * SECOND);
    assert_eq!(host(&world), first);
    assert_eq!(fail_counts(&mut world), ["monitor_60000=1", "start_0=1"]);
}

#[test]
fn the_on_fail_of_the_start_applies() {
    let start = "<op id='s' name='start' interval='0' on-fail='block'/>";
    let mut world = settled(&[], &unit("web", &format!("{start}{MONITOR}")), "");
    crash_twice(&mut world, SECOND);
    let facts = world.physics.facts().len();
    world.run_for(70 * SECOND);
    let is_start = |fact: &simulator::machines::Fact| matches!(fact.what, What::Starting(_));
    assert!(!world.physics.facts()[facts..].iter().any(is_start), "{}", tail(&world));
}

#[test]
fn a_series_of_later_crashes_is_marked_throughout_and_until_the_service_has_stayed_up() {
    for life_s in [5, 30] {
        let mut world = settled(&[], &unit("web", MONITOR), "");
        let first = host(&world);
        crash(&mut world);
        world.run_for(life_s * SECOND);
        assert!(!is_failing(&mut world), "one crash is no series");
        for _ in 0..3 {
            world.physics.fail("web", None);
            world.run_for(SECOND);
            assert!(is_failing(&mut world), "it is down, and its monitor is not due");
            crash(&mut world);
            world.run_for(life_s * SECOND);
            assert!(is_failing(&mut world), "it is up");
        }
        world.run_for(180 * SECOND);
        assert!(!is_failing(&mut world));
        assert_eq!((host(&world), fail_counts(&mut world)), (first, vec!["monitor_60000=4".to_owned()]));
    }
}
