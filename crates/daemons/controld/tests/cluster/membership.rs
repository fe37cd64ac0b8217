// SPDX-License-Identifier: GPL-2.0-or-later
//! Changes of the cluster layer's node list, the cluster's name, and the time in which quorum is unknown.

use crate::idle_cluster;
use crate::plan::for_one_resource;
use crate::world::World;
use messages::cib::{Command, option};
use messages::controller::Envelope;
use messages::core::Input;
use std::time::Duration;
use xml::Element;

const SETTLE: Duration = Duration::from_secs(40);

/// Returns the configured nodes as `ID:NAME`.
fn configured(world: &World) -> String {
    let nodes = world.cib.descend(&["configuration", "nodes"]).unwrap().elements();
    let nodes = nodes.map(|node| format!("{}:{}", node.id().unwrap(), node.attr("uname").unwrap()));
    nodes.collect::<Vec<_>>().join(" ")
}

fn stop(world: &mut World, index: usize) {
    world.input(index, Input::Shutdown);
    world.run_for(SETTLE);
    assert!(!world.nodes[index].up, "{:#?}", world.tail());
    // The attribute managers erase the shutdown request of a node that has left.
    let id = world.nodes[index].node.id.to_string();
    let state = world.cib.child_mut("status").unwrap().child_with_id_mut("node_state", &id).unwrap();
    state.remove_elements(|element| element.name() == "transient_attributes");
}

fn reload(world: &mut World) {
    world.membership();
    world.run_for(SETTLE);
}

fn restart_in_turn(world: &mut World) {
    for index in [1, 0] {
        stop(world, index);
        world.boot(index);
        world.run_for(SETTLE);
    }
}

fn delete_from_cib(world: &mut World, name: &str) {
    for (section, entry) in [("nodes", "node"), ("status", "node_state")] {
        let data = Element::new(entry).with_attr("uname", name);
        let command = Command::new("cib_delete", 1, option::NONE).section(section).data(data);
        assert!(world.change(&command.to_xml(), "crm_node").is_ok());
    }
    world.run_for(SETTLE);
}

/// Does what `crm_node --remove` does.
fn purge(world: &mut World, name: &str) {
    let client = world.connect(0, 1, true);
    let request = Envelope::request("rm_node_cache", "r".into(), "crmd", "crm_node");
    world.ask(0, client, request.with_extra("uname", name));
    delete_from_cib(world, name);
}

#[test]
fn a_removed_node_stays_removed_whichever_step_comes_first() {
    for steps in [["reload", "purge"], ["purge", "reload"], ["reload", "delete"]] {
        let mut world = idle_cluster();
        stop(&mut world, 2);
        for step in steps {
            match step {
                "reload" => drop(world.unlisted.insert(2)),
                "purge" => purge(&mut world, "n3"),
                _ => delete_from_cib(&mut world, "n3"),
            }
            reload(&mut world);
        }
        restart_in_turn(&mut world);
        assert_eq!((configured(&world).as_str(), world.node_state(2)), ("1:n1 2:n2", None), "{steps:?}");
        assert!(world.fenced.is_empty(), "{steps:?}: {:#?}", world.tail());
    }
}

#[test]
fn a_node_removed_while_it_serves_is_fenced_even_by_a_new_dc() {
    let mut world = idle_cluster();
    world.unlisted.insert(0);
    world.kill(0);
    world.run_for(SETTLE);
    assert_eq!(world.fenced, ["n1"], "{:#?}", world.tail());
    assert_eq!(world.running.iter().cloned().collect::<Vec<_>>(), [("web".into(), "n2".into())]);
}

#[test]
fn an_added_node_is_not_fenced_before_it_is_started() {
    let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
    world.unlisted.insert(2);
    world.boot(0);
    world.boot(1);
    world.run_for(SETTLE);
    world.unlisted.clear();
    reload(&mut world);
    assert_eq!(configured(&world), "1:n1 2:n2");
    world.boot(2);
    world.run_for(SETTLE);
    assert_eq!(configured(&world), "1:n1 2:n2 3:n3");
    assert!(world.fenced.is_empty(), "{:#?}", world.tail());
}

#[test]
fn a_node_returns_with_another_name_or_id() {
    for (id, name) in [(3, "other"), (3, "N3"), (7, "n3"), (7, "N3")] {
        let mut world = idle_cluster();
        stop(&mut world, 2);
        (world.nodes[2].node.id, world.nodes[2].node.name) = (id, name.into());
        reload(&mut world);
        world.boot(2);
        world.run_for(SETTLE);
        restart_in_turn(&mut world);
        assert_eq!(configured(&world), format!("1:n1 2:n2 {id}:{name}"));
        assert_eq!(world.cib.child("status").unwrap().elements().count(), 3);
        assert_eq!(world.node_state(2).unwrap().attr("join"), Some("member"));
        assert!(world.fenced.is_empty(), "{id}:{name}: {:#?}", world.tail());
    }
}

#[test]
fn an_unclean_node_is_fenced_under_its_old_name() {
    let mut world = idle_cluster();
    world.kill(2);
    world.nodes[2].node.name = "other".into();
    world.membership();
    world.nodes[2].node.name = "n3".into();
    world.run_for(SETTLE);
    assert_eq!(world.fenced, ["n3"], "{:#?}", world.tail());
}

#[test]
fn a_lost_node_that_never_had_a_controller_is_fenced_as_an_unseen_one_would_be() {
    for startup_fencing in [true, false] {
        let mut world = World::new(&["n1", "n2", "n3"], Box::new(for_one_resource));
        let pair = Element::new("nvpair").with_attr("id", "s").with_attr("name", "startup-fencing");
        let set = Element::new("cluster_property_set").with_attr("id", "set");
        let config = world.cib.child_or_insert("configuration").child_or_insert("crm_config");
        config.push(set.with_child(pair.with_attr("value", startup_fencing)));
        world.behead(2);
        world.boot(0);
        world.boot(1);
        world.run_for(SETTLE);
        assert!(world.fenced.is_empty(), "{:#?}", world.tail());
        world.kill(2);
        world.run_for(SETTLE);
        assert_eq!(world.fenced.len(), usize::from(startup_fencing), "{:#?}", world.tail());
    }
}

#[test]
fn the_cluster_name_is_set_unless_it_is_configured() {
    let mut world = World::new(&["n1"], Box::new(for_one_resource));
    for name in ["lab", "other"] {
        world.boot(0);
        world.input(0, Input::ClusterNamed { name: name.into() });
        world.run_for(SETTLE);
        let pairs = world.cib.descendants().filter(|pair| pair.attr("name") == Some("cluster-name"));
        assert_eq!(pairs.map(|pair| pair.attr("value").unwrap()).collect::<Vec<_>>(), ["lab"]);
    }
}

#[test]
fn nothing_starts_while_quorum_is_unknown() {
    let mut world = World::new(&["n1"], Box::new(for_one_resource));
    world.interjection = Some(("Invoking the scheduler", 0, Input::QuorumUnknown));
    world.boot(0);
    world.run_for(Duration::from_secs(1));
    assert!(world.has_logged("Processing graph") && world.executed.is_empty(), "{:#?}", world.tail());
    assert_eq!(world.cib.attr("have-quorum"), Some("1"));
    reload(&mut world);
    assert_eq!(world.running.len(), 1, "{:#?}", world.tail());
    assert!(!world.has_logged("Quorum lost"));
}
