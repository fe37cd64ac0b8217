// SPDX-License-Identifier: GPL-2.0-or-later
//! Each command, interrupted after every action and run again, ends in the same cluster.

use super::world::{Planner, World, creation, invitation, joining, new_host, specs};
use crate::decide::facts::Survey;
use crate::decide::pause::Pause;
use crate::decide::plan::{Action, Obstacles, Plan};
use crate::decide::request::{Request, Secret};
use crate::decide::retime::{self, Retiming, TotemKey};
use crate::decide::{create, join, keys, links, prove, remove, whole};
use corosync_conf::Conf;

/// Returns the cluster of an undisturbed run.
fn resumed(start: &World, planner: Planner<'_>) -> World {
    let mut whole = start.clone();
    let actions = whole.complete(planner);
    assert!(actions > 2);
    for limit in 0..actions {
        for second_limit in [0, 2] {
            let mut world = start.clone();
            world.run(planner, limit);
            world.run(planner, second_limit);
            world.complete(planner);
            assert_eq!(world.essence(), whole.clone().essence(), "after {limit} and {second_limit} actions");
        }
    }
    whole
}

pub fn resumed_and_done(start: &World, planner: Planner<'_>) -> World {
    let whole = resumed(start, planner);
    assert_eq!(whole.plan(planner).steps, []);
    whole
}

/// Gives the files a `config_version`, and host names for addresses as pcs does.
fn in_other_style(mut world: World) -> World {
    for host in world.hosts.values_mut().filter(|host| host.loaded.is_some()) {
        let text = host
            .facts
            .conf
            .as_ref()
            .unwrap()
            .replace("version: 2", "config_version: 5")
            .replace("addr: 10.0.0.", "addr: n");
        (host.loaded, host.facts.conf) = (Some(Conf::new(&text)), Some(text));
    }
    for (number, host) in (1..).zip(world.hosts.values_mut()) {
        host.facts.resolved.insert(format!("n{number}"), vec![[10, 0, 0, number].into()]);
    }
    world
}

fn removal(node: &str) -> remove::Wish {
    remove::Wish { node: node.into(), witness: None }
}

#[test]
fn creation_of_three_nodes_and_of_two_with_a_witness() {
    let world = resumed_and_done(&World::new(), &|survey| create::plan(&creation("n1 n2 n3"), survey));
    assert!(world.cib.has_pending_timeout);
    assert!(world.cib.waits_for_watchdogs && !world.conf("n3").has_quorum_flag("two_node"));
    let wish =
        create::Wish { witness: invitation(), ..creation("n1=10.0.0.1,10.0.1.1 n2=10.0.0.2,10.0.1.2") };
    let mut world = resumed_and_done(&World::new(), &|survey| create::plan(&wish, survey));
    assert!(world.cib.has_witness && world.conf("n2").has_quorum_flag("two_node"));
    assert!(world.host("n2").facts.sbd.as_ref().unwrap().contains("\"-n n2\""));
}

#[test]
fn a_third_node_is_added_and_proved() {
    let pair = World::cluster(&create::Wish { witness: invitation(), ..creation("n1 n2") });
    for start in [pair.clone(), in_other_style(pair)] {
        let mut world = resumed_and_done(&start, &|survey| join::add(&joining("n3"), survey));
        let node = world.cib.nodes[&"n3".into()].clone();
        assert!(node.device_proof.is_some() && node.watchdog_proof.is_some() && !node.is_standby);
        assert!(!world.conf("n1").has_quorum_flag("two_node"));
        assert!(world.host("n3").facts.sbd.as_ref().unwrap().contains("\"-n n3\""));
    }
}

#[test]
fn a_new_machine_expects_its_join_before_any_node_counts_its_vote() {
    let plan = World::cluster(&creation("n1 n2")).plan(&|survey| join::add(&joining("n3"), survey));
    let listing = plan.steps.iter().find(|step| step.has(|it| matches!(it, Request::Configure(_)))).unwrap();
    assert!(matches!(&listing.parts[1], (nodes, Action::Ask(Request::ExpectJoin(_))) if nodes[0] == "n3"));
    assert_eq!(listing.parts[2].1, Action::Ask(Request::Reload));
}

#[test]
fn an_interrupted_removal_is_taken_back_by_add() {
    let mut start = World::cluster(&creation("n1 n2 n3 n4"));
    start.run(&|survey| remove::plan(&removal("n4"), survey), 1);
    assert!(start.cib.nodes[&"n4".into()].is_standby);
    start.complete(&|survey| join::add(&joining("n4"), survey));
    assert!(!start.cib.nodes[&"n4".into()].is_standby);
}

#[test]
fn the_first_node_is_replaced_under_its_own_name() {
    let mut start = World::cluster(&creation("n1 n2 n3"));
    let old = std::mem::replace(start.host("n1"), new_host(1));
    let mut world = resumed_and_done(&start, &|survey| join::replace(&joining("n1"), survey));
    assert_eq!(*world.host("n1"), old);
}

#[test]
fn a_node_is_removed_with_a_witness_or_without_sbd() {
    let mut start = in_other_style(World::cluster(&creation("n1 n2 n3")));
    let wish = remove::Wish { witness: invitation(), ..removal("n1") };
    let mut world = resumed_and_done(&start, &|survey| remove::plan(&wish, survey));
    assert!(
        world.cib.has_witness
            && world.conf("n2").has_quorum_flag("two_node")
            && world.host("n2").facts.sbd.is_some()
    );
    start.cib.waits_for_watchdogs = false;
    let mut world = resumed_and_done(&start, &|survey| remove::plan(&removal("n1"), survey));
    assert!(
        world.host("n2").facts.sbd.is_none()
            && world.host("n1").facts.conf.is_none()
            && world.cib.nodes.len() == 2
    );
}

#[test]
fn an_idle_witness_is_awaited_or_replaced() {
    let mut start = World::cluster(&creation("n1 n2 n3"));
    start.cib.has_witness = true;
    let plan = start.plan(&|survey| remove::plan(&removal("n1"), survey));
    assert_eq!(plan.steps[0].title, "test the witness");
    assert!(plan.steps.iter().any(|step| step.title == "wait for the witness"), "{plan:#?}");
    resumed_and_done(&start, &|survey| remove::plan(&removal("n1"), survey));
    start.is_witness_dead = true;
    let wish = remove::Wish { witness: invitation(), ..removal("n1") };
    assert!(!resumed_and_done(&start, &|survey| remove::plan(&wish, survey)).is_witness_dead);
}

#[test]
fn links_change_while_one_stays_up() {
    let created = World::cluster(&creation("n1 n2"));
    for start in [created.clone(), in_other_style(created)] {
        let world = resumed_and_done(&start, &|survey| links::address(&specs("n2=10.0.1.2"), 0, survey));
        assert_eq!(world.conf("n1").entries()[1].addresses, [(0, "10.0.1.2".to_owned())].into());
        let world = resumed(&start, &|survey| links::add_link(&specs("n1=10.0.1.1 n2=10.0.1.2"), survey));
        assert_eq!(world.conf("n1").entries()[1].addresses[&1], "10.0.1.2");
    }
}

#[test]
fn a_proof_goes_on_and_then_only_drills() {
    let world = resumed(&World::cluster(&creation("n1 n2 n3")), &|survey| prove::plan(&[], survey));
    assert!(
        world
            .cib
            .nodes
            .values()
            .all(|node| node.device_proof.and(node.watchdog_proof).is_some() && !node.is_standby)
    );
    assert_eq!(world.plan(&|survey| prove::plan(&[], survey)).steps.len(), 1);
    assert_eq!(world.plan(&|survey| prove::plan(&["n2".into()], survey)).steps.len(), 5);
    let mut replaced = world.clone();
    replaced.host("n2").facts.machine = Some(7);
    assert_eq!(replaced.plan(&|survey| prove::plan(&[], survey)).steps.len(), 5);
}

/// Three nodes of which an administrator has put one in standby, and a pair with a witness.
fn running_clusters() -> [World; 2] {
    let mut three = World::cluster(&creation("n1 n2 n3"));
    three.cib.nodes.get_mut(&"n3".into()).unwrap().is_standby = true;
    [three, World::cluster(&create::Wish { witness: invitation(), ..creation("n1 n2") })]
}

#[test]
fn a_cluster_stops_and_starts_as_it_was() {
    for running in running_clusters() {
        let stopped = resumed_and_done(&running, &whole::stop);
        assert!(stopped.hosts.values().all(|host| host.loaded.is_none()) && stopped.server.is_none());
        assert_eq!(stopped.cib, running.cib, "a boot would not start the services");
        assert_eq!(resumed_and_done(&stopped, &whole::start).essence(), running.essence());
    }
}

#[test]
fn an_interrupted_stop_starts_no_service_and_is_taken_back_by_start() {
    for running in running_clusters() {
        for limit in 0..running.clone().complete(&whole::stop) {
            let mut world = running.clone();
            world.run(&whole::stop, limit);
            let mut taken_back = world.clone();
            world.complete(&whole::stop);
            assert_eq!(world.starts, running.starts, "after {limit} actions");
            taken_back.complete(&whole::start);
            assert_eq!(taken_back.essence(), running.clone().essence(), "after {limit} actions");
        }
    }
}

#[test]
fn an_administrators_stop_of_all_resources_outlasts_stop_and_start() {
    let [mut world, _] = running_clusters();
    (world.cib.pause, world.server) = (Some(Pause::Foreign), None);
    world.complete(&whole::stop);
    world.complete(&whole::start);
    assert_eq!((world.cib.pause, world.server), (Some(Pause::Foreign), None));
}

/// Halves the token on the way from the one in effect, as `systole tune` does.
fn retiming(survey: &Survey) -> Result<Plan, Obstacles> {
    let current_ms = survey.machines[0].facts.live.ring.as_ref().unwrap().timeout_ms("token");
    let stage = |ms| [(TotemKey(None, "token"), ms), (TotemKey(Some(0), "knet_ping_interval"), 200)].into();
    let stages = [1000, 500, 250].into_iter().filter(|ms| *ms <= current_ms).map(stage).collect();
    retime::plan(&Retiming { stages, risk: String::new() }, survey)
}

#[test]
fn timeouts_change_in_stages_on_all_nodes() {
    let created = World::cluster(&creation("n1 n2 n3"));
    for start in [created.clone(), in_other_style(created)] {
        let conf = resumed_and_done(&start, &retiming).conf("n3");
        assert_eq!(conf.value(&["totem"], "token"), Some("250"));
        assert_eq!(conf.value(&["totem", "interface"], "knet_ping_interval"), Some("200"));
    }
}

#[test]
fn timeouts_do_not_change_beside_another_edit_or_after_a_lost_token() {
    let mut world = World::cluster(&creation("n1 n2 n3"));
    let (plan, mut live) = (world.plan(&retiming), world.survey().machines.remove(2).facts.live);
    let (_, Action::Demand(goal)) = plan.steps[1].parts.last().unwrap() else { panic!("{plan:#?}") };
    assert!(goal.is_reached(&live));
    live.ring.as_mut().unwrap().token_losses += 1;
    assert!(!goal.is_reached(&live));
    for name in ["n1", "n2", "n3"] {
        world.host(name).facts.conf = Some(world.conf(name).text().replace("sha256", "sha1"));
    }
    assert!(world.plan(&retiming).obstacles[0].contains("totem.crypto_hash that is not in effect"));
}

#[test]
fn corosyncs_key_changes_on_running_and_on_stopped_nodes() {
    let running = World::cluster(&creation("n1 n2 n3"));
    let (mut stopped, mut partly) = (running.clone(), running.clone());
    stopped.complete(&whole::stop);
    *partly.host("n3") = stopped.host("n3").clone();
    for mut start in [running, partly, stopped] {
        let mut world = resumed(&start, &keys::corosync);
        assert_ne!(world.host("n1").facts.key_digest, start.host("n1").facts.key_digest);
        assert_eq!(world.starts, start.starts);
        world.complete(&whole::start);
    }
}

#[test]
fn no_other_command_reloads_half_a_change_of_the_key() {
    let running = World::cluster(&creation("n1 n2 n3"));
    for limit in 0..running.clone().complete(&keys::corosync) {
        let mut world = running.clone();
        world.run(&keys::corosync, limit);
        match &world.plan(&retiming).obstacles[..] {
            [] => assert_eq!(world.host("n1").facts.key_digest, running.hosts[&"n1".into()].facts.key_digest),
            [obstacle] => assert!(obstacle.contains("rotate-key corosync")),
            others => panic!("{others:?}"),
        }
        // A blackout may leave the nodes with different keys.
        world.hosts.values_mut().for_each(|host| (host.loaded, host.runs_pacemaker) = (None, false));
        world.complete(&keys::corosync);
        world.complete(&whole::start);
        assert_eq!(world.essence(), running.clone().essence(), "after {limit} actions");
    }
}

#[test]
fn a_node_that_is_lost_during_a_change_of_the_key_is_replaced_after_it() {
    let mut world = World::cluster(&creation("n1 n2 n3"));
    world.host("n1").facts.next_key_digest = Some("next".into());
    *world.host("n3") = new_host(3);
    assert!(world.plan(&keys::corosync).warnings[0].contains("n3 does not get the new key"));
    world.complete(&keys::corosync);
    world.complete(&|survey| join::replace(&joining("n3"), survey));
    assert!(world.host("n3").runs_pacemaker);
}

#[test]
fn the_witness_accepts_every_key_that_is_in_use_and_at_last_only_the_new_one() {
    let [_, mut start] = running_clusters();
    (start.cib.witness_key, start.witness_keys) = (Some("old".into()), vec!["old".into()]);
    ["n1", "n2"].iter().for_each(|name| start.host(name).witness_key = Some("old".into()));
    let world = resumed(&start, &|survey| keys::witness(None, survey));
    assert!(world.witness_keys.len() == 1 && world.witness_keys != ["old"]);
    start.cib.is_witness_bucket = true;
    assert!(start.plan(&|survey| keys::witness(None, survey)).obstacles[0].contains("--key-file"));
    let mut world = resumed(&start, &|survey| keys::witness(Some(Secret("id:new".into())), survey));
    assert_eq!(world.host("n2").witness_key.as_deref(), Some("id:new"));
}
