// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule F6: failed fencing is retried with backoff.

use crate::cluster::stage::{self, assert_lawful, dc, logged, started, tail, watched};
use messages::core::Service;
use messages::fencer::{Command, Request, history_from_xml, options};
use simulator::World;
use std::collections::BTreeMap;
use std::time::Duration;

const NODES: [&str; 5] = ["n1", "n2", "n3", "n4", "n5"];
const MINUTE: Duration = Duration::from_secs(60);
const REQUEST: &str = "Requesting fencing (reboot) targeting node";

/// Returns a cluster that has lost the node of `web` and cannot fence it, and that node.
fn unable_to_fence(options: &[(&str, &str)]) -> (World, String) {
    let mut world = started(&NODES, &stage::cib(&NODES, options, &watched("web")));
    world.run_for(MINUTE / 2);
    let victim = world.physics.runs_on("web")[0].to_owned();
    world.physics.inputs = Some(BTreeMap::new());
    world.physics.stuck.insert(victim.clone(), u32::MAX);
    world.crash(&victim);
    world.run_for(5 * MINUTE);
    assert!(world.physics.runs_on("web").is_empty(), "{}", tail(&world));
    (world, victim)
}

fn is_recovered_after_repair(world: &mut World) -> bool {
    world.physics.mend();
    world.run_until(Duration::from_secs(70), |world| !world.physics.runs_on("web").is_empty())
}

fn history_length(world: &mut World, node: &str) -> usize {
    let mut ask = |request| {
        let message = Command::new(request, 1, options::SYNC, 5).to_xml();
        world.ask(node, Service::Fenced, message, Duration::from_secs(1)).unwrap()
    };
    ask(Request::Register { client_name: "test".into() });
    let reply = ask(Request::History { target: None, known: None });
    history_from_xml(reply.descendants().find(|element| element.name() == "st_history").unwrap()).0.len()
}

#[test]
fn fencing_is_retried_once_a_minute_and_floods_nothing() {
    let (mut world, victim) = unable_to_fence(&[]);
    let counts = |world: &World| {
        let inputs = world.physics.inputs.as_ref().unwrap().len();
        (logged(world, REQUEST), inputs, logged(world, "Calculated transition"))
    };
    let (requests, inputs, plans) = counts(&world);
    world.run_for(20 * MINUTE);
    assert_eq!(counts(&world), (requests + 20, inputs, plans), "{}", tail(&world));
    let survivor = NODES.into_iter().find(|node| *node != victim).unwrap();
    assert!((10..=11).contains(&history_length(&mut world, survivor)), "{}", tail(&world));
    assert!(is_recovered_after_repair(&mut world), "{}", tail(&world));
    let requests = logged(&world, REQUEST);
    world.run_for(5 * MINUTE);
    assert_eq!(logged(&world, REQUEST), requests);
    assert_lawful(&world);
}

#[test]
fn the_next_dc_goes_on_at_the_same_pace() {
    let (mut world, victim) = unable_to_fence(&[]);
    let survivor = NODES.into_iter().find(|node| *node != victim).unwrap();
    let first = dc(&mut world, survivor).unwrap();
    world.kill(&first, Service::Controld, Duration::from_secs(1));
    let before = logged(&world, REQUEST);
    world.run_for(5 * MINUTE);
    assert_ne!(dc(&mut world, survivor), Some(first), "{}", tail(&world));
    let attempts = logged(&world, REQUEST) - before;
    assert!((5..=9).contains(&attempts), "{attempts} attempts\n{}", tail(&world));
    assert!(is_recovered_after_repair(&mut world), "{}", tail(&world));
    assert_lawful(&world);
}

#[test]
fn a_dc_that_waits_to_shut_down_keeps_the_pace() {
    let (mut world, victim) = unable_to_fence(&[]);
    let dc = dc(&mut world, NODES.into_iter().find(|node| *node != victim).unwrap()).unwrap();
    world.shut_down(&dc);
    let before = logged(&world, REQUEST);
    world.run_for(5 * MINUTE);
    assert!(logged(&world, REQUEST) - before <= 9, "{}", tail(&world));
    assert!(is_recovered_after_repair(&mut world), "{}", tail(&world));
    world.run_for(MINUTE);
    assert!(!world.runs(&dc, Service::Controld), "{}", tail(&world));
}

#[test]
fn without_retries_the_dc_gives_up_as_pacemaker_does() {
    let (mut world, victim) = unable_to_fence(&[("fencing-retry-interval", "0")]);
    assert_eq!(logged(&world, &format!("Too many failures (10) to fence {victim}, giving up")), 1);
    assert!(!is_recovered_after_repair(&mut world));
    world.run_for(15 * MINUTE);
    assert_eq!(world.physics.runs_on("web").len(), 1, "{}", tail(&world));
}
