// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster is rebuilt from its backup.

use super::resumption::resumed_and_done;
use super::world::{World, creation, invitation, new_host, specs};
use crate::decide::backup::{self, Backup, Settings, Wish};
use crate::decide::plan::Action;
use crate::decide::request::{File, Request};
use crate::decide::{create, whole};

const WITNESS: &str = "<nvpair id='w' name='witness' value='systole://w/town/r'/>";

fn wish(creation: &create::Wish, options: &str) -> Wish {
    let facts = World::cluster(creation).host("n1").facts.clone();
    let key = File::of_root(corosync_conf::KEY_FILE, "root", 0o400, Some("key".into()));
    let cib = format!(
        "<cib crm_feature_set='3.20.0' dc-uuid='1'><configuration><crm_config>\
         <cluster_property_set id='cib-bootstrap-options'><nvpair id='s' name='stop-all-resources' value='false'/>\
         <nvpair id='d' name='fencing-disarmed' value='1+600'/>{options}</cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'><instance_attributes id='a'><nvpair id='r' name='rack' value='7'/>\
         <nvpair id='p' name='fencing-proof' value='9'/><nvpair id='q' name='watchdog-proof' value='9'/>\
         </instance_attributes></node></nodes>\
         <resources><primitive id='web' class='systemd' type='nginx'/></resources><constraints/></configuration></cib>"
    );
    let settings =
        Settings { conf: facts.conf.unwrap(), sbd: facts.sbd, starts_at_boot: true, files: vec![key] };
    let backup = Backup { settings, cib: xml::parse(&cib).unwrap() };
    Wish { backup, moved: Vec::new(), witness: None, overwrites: false }
}

fn obstacles(world: &World, wish: &Wish) -> String {
    world.plan(&|survey| backup::restore(wish, survey)).obstacles.join("\n")
}

#[test]
fn the_services_of_a_rebuilt_cluster_wait_for_start() {
    let wish = Wish { moved: specs("n2=10.0.1.2"), ..wish(&creation("n1 n2 n3"), "") };
    let mut world = resumed_and_done(&World::new(), &|survey| backup::restore(&wish, survey));
    assert_eq!(world.conf("n3").entries()[1].addresses[&0], "10.0.1.2");
    assert!(world.host("n3").facts.sbd.as_ref().unwrap().contains("\"-n n3\""));
    let mut stopped = world.clone();
    stopped.complete(&whole::stop);
    assert_eq!((stopped.starts, stopped.cib.pause), (0, world.cib.pause));
    world.complete(&whole::start);
    assert_eq!(world.starts, 1);
    assert_eq!(world.complete(&|survey| backup::restore(&wish, survey)), 0);
}

#[test]
fn a_pair_keeps_its_witness_or_gets_another() {
    let mut wish = wish(&create::Wish { witness: invitation(), ..creation("n1 n2") }, WITNESS);
    for (witness, title) in [(None, "wait for the witness"), (invitation(), "add the witness")] {
        wish.witness = witness;
        let plan = World::new().plan(&|survey| backup::restore(&wish, survey));
        assert!(
            plan.steps[0].title.starts_with("test the witness") && plan.steps.last().unwrap().title == title
        );
        assert!(resumed_and_done(&World::new(), &|survey| backup::restore(&wish, survey)).cib.has_witness);
    }
}

#[test]
fn the_tests_of_the_old_machines_are_not_restored() {
    let plan = World::new().plan(&|survey| backup::restore(&wish(&creation("n1 n2 n3"), ""), survey));
    let Some((_, Action::Ask(Request::Install { files, .. }))) = plan.steps[0].parts.last() else {
        panic!("{plan:#?}")
    };
    let cib = str::from_utf8(files[0].content.as_ref().unwrap()).unwrap();
    assert!(["rack", "3.20.0", "nginx"].iter().all(|word| cib.contains(word)), "{cib}");
    assert!(!["proof", "disarmed", "dc-uuid", "false"].iter().any(|word| cib.contains(word)), "{cib}");
}

#[test]
fn a_surviving_node_is_not_overwritten_unasked() {
    let mut wish = wish(&creation("n1 n2 n3"), "");
    let mut world = World::new();
    world.complete(&|survey| backup::restore(&wish, survey));
    world.complete(&whole::start);
    world.complete(&whole::stop);
    assert!(obstacles(&world, &wish).contains("n1 is configured as a node of the cluster 'town'"));
    (*world.host("n2"), *world.host("n3")) = (new_host(2), new_host(3));
    assert!(obstacles(&world, &wish).contains("n1 is configured as a node of the cluster 'town'"));
    wish.overwrites = true;
    assert_eq!(obstacles(&world, &wish), "");
}

#[test]
fn each_machine_needs_its_addresses_and_its_watchdog() {
    let (mut world, sound) = (World::new(), wish(&creation("n1 n2 n3"), ""));
    for (moved, text) in [("n4=10.0.0.4", "no node of the backup"), ("n2=10.0.0.2,10.0.1.2", "has 1 links")] {
        let wish = Wish { moved: specs(moved), ..wish(&creation("n1 n2 n3"), "") };
        assert!(obstacles(&world, &wish).contains(text), "{moved}");
    }
    world.host("n3").facts.watchdog.exists = false;
    assert!(obstacles(&world, &sound).contains("n3 has no /dev/watchdog"));
    world.host("n2").facts.addresses.clear();
    assert!(obstacles(&world, &sound).contains("n2 does not have the address 10.0.0.2"));
}

#[test]
fn a_backup_is_made_in_spite_of_differing_files() {
    let mut world = World::cluster(&creation("n1 n2 n3"));
    world.host("n2").facts.key_digest = None;
    let plan = world.plan(&|survey| backup::save("here", survey));
    assert_eq!((plan.steps.len(), plan.warnings.len(), plan.obstacles.len()), (1, 1, 0));
}
