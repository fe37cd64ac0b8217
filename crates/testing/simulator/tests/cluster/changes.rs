// SPDX-License-Identifier: GPL-2.0-or-later
//! Changes of the configuration that somebody was told are in, when nodes meet that have different ones.

use crate::cluster::stage::{ask, cib, started, tail};
use messages::cib::{Command, option};
use simulator::World;
use simulator::machines::boot;
use std::time::Duration;
use xml::Element;

const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// A user's change, acknowledged.
fn change(world: &mut World, node: &str, name: &str) {
    let entry = Element::new("nvpair").with_attr("id", name).with_attr("name", name).with_attr("value", 1);
    let set = Element::new("cluster_property_set").with_attr("id", "options").with_child(entry);
    let command =
        Command::new("cib_modify", 1, option::SYNC | option::CAN_CREATE).section("crm_config").data(set);
    assert!(ask(world, node, &command).unwrap().rc.is_ok(), "{name}");
}

fn configuration(world: &mut World, node: &str) -> String {
    let command = Command::new("cib_query", 1, option::SYNC).section("configuration");
    ask(world, node, &command).unwrap().data.unwrap().to_string()
}

/// A node boots cut off from the others, and is written to more than they are: what they were told stays.
#[test]
fn the_busiest_node_does_not_win_but_the_majority() {
    let cib = cib(&NODES, &[], "");
    let mut world = started(&NODES, &cib);
    world.run_for(Duration::from_secs(30));
    world.crash("n3");
    world.run_for(Duration::from_secs(30));
    world.cut("n3", 1);
    boot(&mut world, "n3", &cib);
    world.run_for(Duration::from_secs(1));
    for number in 0..20 {
        change(&mut world, "n3", &format!("alone-{number}"));
    }
    change(&mut world, "n1", "agreed");
    world.cut("n3", 0);
    world.run_for(Duration::from_secs(30));
    let found = NODES.map(|node| configuration(&mut world, node));
    assert!(found[0].contains("agreed") && !found[0].contains("alone"), "{}", tail(&world));
    assert!(found.iter().all(|other| *other == found[0]), "{}\n{found:#?}", tail(&world));
}
