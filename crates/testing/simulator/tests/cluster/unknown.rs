// SPDX-License-Identifier: GPL-2.0-or-later
//! Nodes and operations of which a new DC cannot know by itself: what it does not know must not run twice.

use crate::cluster::stage::{assert_lawful, cib, dc, dummy, started, watched};
use messages::core::Service;
use model::Instant;
use simulator::World;
use simulator::machines::{What, boot};
use std::time::Duration;

fn fenced_since(world: &World, since: Instant) -> Vec<&str> {
    let facts = world.physics.facts().iter();
    facts.filter(|fact| fact.at >= since && fact.what == What::Confirmed).map(|fact| &*fact.node).collect()
}

#[test]
fn who_serves_cut_off_is_fenced_by_those_who_start() {
    let nodes = ["n1", "n2", "n3"];
    // Cut off without quorum, it goes on.
    let cib = cib(&nodes, &[("no-quorum-policy", "freeze")], &watched("db"));
    let mut world = started(&nodes, &cib);
    assert!(world.run_until(Duration::from_secs(60), |world| world.physics.runs_on("db").len() == 1));
    world.run_for(Duration::from_secs(10));
    let server = world.physics.runs_on("db")[0].to_owned();
    let others = nodes.into_iter().filter(|node| **node != *server);
    others.clone().for_each(|other| world.crash(other));
    world.cut(&server, 1);
    world.run_for(Duration::from_secs(30));
    assert_eq!(world.physics.runs_on("db"), [&*server]);

    let since = world.now().instant;
    others.clone().for_each(|other| boot(&mut world, other, &cib));
    world.run_for(Duration::from_secs(60));
    assert_lawful(&world);
    assert_eq!(fenced_since(&world, since), [&*server]);
    assert_eq!(world.physics.runs_on("db").len(), 1);
}

#[test]
fn a_long_start_survives_the_dc_that_asked_for_it() {
    let nodes = ["n1", "n2", "n3"];
    let patient = "<op id='s' name='start' interval='0' timeout='120s'/>";
    let cib = cib(&nodes, &[], &(dummy("web", "") + &dummy("db", patient)));
    let mut world = started(&nodes, &cib);
    world.physics.slow.insert(("db".into(), "start".into()), Duration::from_secs(50));
    assert!(world.run_until(Duration::from_secs(60), |world| !world.physics.runs_on("db").is_empty()));
    world.run_for(Duration::from_secs(2));
    let (leader, node) = (dc(&mut world, "n1").unwrap(), world.physics.runs_on("db")[0].to_owned());
    assert_ne!(leader, node, "the DC must not run it, or all is known");
    world.crash(&leader);
    world.run_for(Duration::from_secs(40));
    // It is not over yet, and the others have long been at work.
    assert_lawful(&world);
    assert_eq!((world.physics.runs_on("db"), world.physics.runs_on("web").len()), (vec![&*node], 1));
    world.run_for(Duration::from_secs(120));
    assert_lawful(&world);
    assert_eq!(world.physics.runs_on("db"), [&*node]);
}

/// A daemon that dies alone is started anew at once. That must not cost all that runs on its node.
#[test]
fn a_controller_that_comes_back_at_once_costs_no_node() {
    let nodes = ["n1", "n2", "n3"];
    let cib = cib(&nodes, &[], &watched("web"));
    let mut world = started(&nodes, &cib);
    world.run_for(Duration::from_secs(60));
    let leader = dc(&mut world, "n1").unwrap();
    let member = nodes.into_iter().find(|node| **node != *leader).unwrap();
    for victim in [member, &leader] {
        for service in [Service::Controld, Service::Execd, Service::Based] {
            let since = world.now().instant;
            world.kill(victim, service, Duration::from_millis(300));
            world.run_for(Duration::from_secs(30));
            assert_eq!(fenced_since(&world, since), [""; 0], "{victim} {service:?}");
            assert_lawful(&world);
            assert_eq!(world.physics.runs_on("web").len(), 1);
        }
    }
    // One that does not come back does.
    let since = world.now().instant;
    let member = nodes.into_iter().find(|node| **node != *dc(&mut world, "n1").unwrap()).unwrap();
    world.kill(member, Service::Controld, Duration::from_secs(3600));
    world.run_for(Duration::from_secs(10));
    assert_eq!(fenced_since(&world, since), [member]);
}

#[test]
fn a_node_lost_together_with_the_dc_is_fenced() {
    let nodes = ["n1", "n2", "n3", "n4", "n5"];
    let cib = cib(&nodes, &[], &dummy("web", ""));
    let mut world = started(&nodes, &cib);
    world.run_for(Duration::from_secs(60));
    let leader = dc(&mut world, "n1").unwrap();
    let web = world.physics.runs_on("web")[0].to_owned();
    let idle = nodes.into_iter().rev().find(|node| **node != *leader && **node != *web).unwrap();
    let since = world.now().instant;
    world.crash(&leader);
    world.crash(idle);
    world.run_for(Duration::from_secs(60));
    let mut fenced = fenced_since(&world, since);
    fenced.sort_unstable();
    assert_eq!(fenced, [&*leader, idle]);
    assert_lawful(&world);
}
