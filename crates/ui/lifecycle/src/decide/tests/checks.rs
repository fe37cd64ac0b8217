// SPDX-License-Identifier: GPL-2.0-or-later
//! Obstacles, warnings and choices.

use super::world::{World, creation, invitation, joining, new_host, specs};
use crate::decide::facts::{Facts, Survey};
use crate::decide::plan::{Action, Goal, Plan};
use crate::decide::request::{File, Request};
use crate::decide::timeouts::Platform;
use crate::decide::view::Presence;
use crate::decide::{copy, create, join, keys, links, prove, remove, whole};

type Edit = fn(&mut Facts);

#[track_caller]
fn assert_has(lines: &[String], text: &str) {
    assert!(lines.iter().any(|line| line.contains(text)), "'{text}' is not in {lines:#?}");
}

fn creation_with(edit: Edit) -> Plan {
    let mut world = World::new();
    edit(&mut world.host("n2").facts);
    world.plan(&|survey| create::plan(&creation("n1 n2 n3"), survey))
}

fn three() -> World {
    World::cluster(&creation("n1 n2 n3"))
}

#[test]
fn an_unfit_machine_is_an_obstacle() {
    let sound = creation_with(|_| {});
    assert!(sound.obstacles.is_empty() && sound.warnings.is_empty(), "{sound:#?}");
    let cases: [(Edit, &str); 9] = [
        (|it| it.is_remote_node = true, "n2 is a remote node"),
        (|it| it.host_name = "n1".into(), "answers as n2 has the host name n1"),
        (|it| it.addresses.clear(), "resolves to none"),
        (|it| it.version = "9".into(), "install the same release"),
        (|it| it.corosync_version = Some("2.4.6".into()), "expected 3"),
        (|it| it.watchdog.exists = false, "--no-watchdog"),
        (|it| it.watchdog.driver.max_s = Some(3), "no timeout above 3 s"),
        (|it| it.has_stored_resources = true, "--overwrite"),
        (|it| it.conf = Some("totem {\ncluster_name: city\n}\n".into()), "cluster 'city': use --overwrite"),
    ];
    cases.into_iter().for_each(|(edit, text)| assert_has(&creation_with(edit).obstacles, text));
    let uneven = World::new().plan(&|survey| create::plan(&creation("n1=10.0.0.1,10.0.1.1 n2"), survey));
    assert_has(&uneven.obstacles, "n2 has no address for link 1");
    let wish = create::Wish { witness: invitation(), ..creation("n1 n2 n3") };
    assert_has(
        &World::new().plan(&|survey| create::plan(&wish, survey)).obstacles,
        "a witness is for two nodes",
    );
}

#[test]
fn clocks_differ_only_beyond_the_doubt_of_their_reading() {
    let warnings = |offset_ms| {
        let mut survey = World::new().survey();
        survey.machines[1].clock_offset_ms = offset_ms;
        create::plan(&creation("n1 n2 n3"), &survey).unwrap().warnings
    };
    assert_eq!(warnings((-500, 9000)), [""; 0]);
    assert_has(&warnings((-9000, -4000)), "the clocks of n1 and n2 differ by 4 s");
}

#[test]
fn each_path_is_probed_and_only_corosyncs_port_is_needed() {
    let mut plan = creation_with(|_| {});
    let lost = Vec::from_iter(plan.probes.iter().filter(|it| it.from == "n1" && it.to == "n3").cloned());
    plan.note_lost(&lost);
    assert_eq!((plan.probes.len(), plan.obstacles.len(), plan.warnings.len()), (12, 1, 1));
    assert_has(&plan.obstacles, "does not reach n3 (10.0.0.3) on port 5405");
}

#[test]
fn only_hardware_watchdogs_count_as_fencing() {
    let cloud = creation_with(|it| it.platform = Platform::Azure);
    assert_has(&cloud.summary, "Microsoft Azure: Corosync's token is 30000 ms");
    let counts = [creation_with(|_| {}), cloud, creation_with(|it| it.watchdog.is_software = true)]
        .map(|it| it.steps.len());
    assert_eq!(counts, [4, 3, 3]);
    assert_has(&World::new().plan(&|survey| create::plan(&creation("n1 n2"), survey)).summary, "no SBD");
}

#[test]
fn a_cluster_with_resources_is_never_created_again_unasked() {
    let (mut world, wish) = (three(), creation("n1 n2 n3"));
    *world.host("n3") = new_host(3);
    assert_has(&world.plan(&|survey| create::plan(&wish, survey)).obstacles, "cluster replace n3");
    assert_has(&world.plan(&|survey| create::plan(&creation("n1 n2"), survey)).obstacles, "--overwrite");
    let plan = world
        .plan(&|survey| create::plan(&create::Wish { overwrites: true, ..creation("n1 n2 n3") }, survey));
    assert!(plan.obstacles.is_empty() && plan.warnings.len() == 2, "{plan:#?}");
}

#[test]
fn a_change_needs_all_nodes_and_files_that_are_in_effect() {
    let obstacles = |world: &World| world.plan(&|survey| join::add(&joining("n4"), survey)).obstacles;
    let edited = |names: &[&str], old: &str, new: &str| {
        let mut world = three();
        for name in names {
            world.host(name).facts.conf = Some(world.conf(name).text().replace(old, new));
        }
        obstacles(&world)
    };
    assert_has(&edited(&["n2"], "timestamp: on", ""), "on n2 differs");
    assert_has(&edited(&["n1", "n2", "n3"], "token: 1000", "token: 50"), "totem.token that is not in effect");
    assert_has(&edited(&["n1", "n2", "n3"], "10.0.0.2", "10.0.1.2"), "the node list that is not in effect");
    let mut world = three();
    world.cib.means.clear();
    world.host("n3").runs_pacemaker = false;
    assert_has(&obstacles(&world), "n3 is not online");
    assert_has(&obstacles(&world), "no fence device is configured for n4");
}

#[test]
fn a_node_that_may_still_run_is_neither_replaced_nor_removed() {
    let (mut world, wish) = (three(), remove::Wish { node: "n3".into(), witness: None });
    assert_has(&world.plan(&|survey| remove::plan(&wish, survey)).obstacles, "use --witness");
    world.host("n3").facts = new_host(3).facts;
    assert_has(&world.plan(&|survey| join::replace(&joining("n3"), survey)).obstacles, "is still a member");
    assert_has(&world.plan(&|survey| remove::plan(&wish, survey)).obstacles, "is not that node");
    *world.host("n3") = new_host(3);
    world.cib.nodes.get_mut(&"n3".into()).unwrap().presence = Presence::Unclean;
    assert_has(
        &world.plan(&|survey| join::replace(&joining("n3"), survey)).obstacles,
        "systole node confirm-off n3",
    );
    assert_has(&world.plan(&|survey| remove::plan(&wish, survey)).obstacles, "systole node confirm-off n3");
    assert_has(&world.plan(&|survey| join::add(&joining("n3"), survey)).obstacles, "cluster replace n3");
    let node = world.cib.nodes.get_mut(&"n3".into()).unwrap();
    (node.presence, node.left_running) = (Presence::Offline, vec!["web".into()]);
    assert_has(&world.plan(&|survey| remove::plan(&wish, survey)).obstacles, "web would go on running");
    assert_has(
        &world.plan(&|survey| join::replace(&joining("n3"), survey)).obstacles,
        "web would go on running",
    );
}

#[test]
fn a_node_is_stopped_only_while_the_others_are_still_online() {
    let wish = remove::Wish { node: "n3".into(), witness: invitation() };
    let plan = three().plan(&|survey| remove::plan(&wish, survey));
    let actions = Vec::from_iter(plan.steps.iter().flat_map(|step| &step.parts).map(|(_, action)| action));
    let demand = Action::Demand(Goal::Online(vec!["n1".into(), "n2".into()]));
    for stop in [Request::StopPacemaker, Request::StopCorosync].map(Action::Ask) {
        assert!(actions.windows(2).any(|pair| pair == [&demand, &stop]), "{actions:#?}");
    }
}

#[test]
fn a_refused_reload_does_not_count_whatever_the_map_shows() {
    let world = three();
    let (goal, mut live) =
        (Goal::Loaded(world.conf("n1").text().into()), world.survey().machines.remove(0).facts.live);
    assert!(goal.is_reached(&live));
    live.ring.as_mut().unwrap().has_refused_reload = true;
    assert!(!goal.is_reached(&live));
}

#[test]
fn a_link_needs_an_own_address_for_each_node() {
    assert_has(
        &three().plan(&|survey| links::add_link(&specs("n1=10.0.1.1"), survey)).obstacles,
        "n2 has no address for link 1",
    );
    assert_has(
        &three().plan(&|survey| links::address(&specs("n1=10.0.9.1"), 0, survey)).obstacles,
        "does not have the address",
    );
    assert_has(
        &three().plan(&|survey| links::address(&specs("n1=10.0.1.1"), 1, survey)).obstacles,
        "no link 1",
    );
}

#[test]
fn the_local_node_is_tested_last_and_from_another() {
    let plan = prove::plan(&[], &Survey { local: Some("n2".into()), ..three().survey() }).unwrap();
    let (last, earlier) = plan.steps.split_last().unwrap();
    let [(testers, Action::Ask(Request::Detach(steps)))] = &last.parts[..] else { panic!("{last:?}") };
    assert!(earlier.iter().flat_map(|step| &step.parts).all(|(nodes, _)| *nodes == ["n2"]));
    assert!(
        *testers == ["n1"]
            && steps.len() == 5
            && steps.iter().flat_map(|it| &it.parts).all(|(nodes, _)| nodes == testers)
    );
}

#[test]
fn a_copy_skips_equal_files_and_keeps_each_nodes_name_in_sbds_settings() {
    let file = |text: &str| File::of_root("/etc/default/sbd", "root", 0o644, Some(text.into()));
    let own =
        |name| file(&format!("# SBD_OPTS=\nSBD_OPTS=\"-v -n {name} -P\"\nSBD_WATCHDOG_DEV=/dev/watchdog\n"));
    let stamps =
        [("n2".into(), vec![Some(own("n2").stamp())]), ("n3".into(), vec![Some(own("n1").stamp())])].into();
    let plan = copy::plan(&[vec![own("n1")]], &stamps, &three().survey());
    let parts = Vec::from_iter(plan.steps.into_iter().flat_map(|step| step.parts));
    assert_eq!(parts, [(vec!["n3".into()], Action::Ask(Request::Write(vec![own("n3")])))]);
}

#[test]
fn attributes_are_not_copied_to_a_release_that_drops_them() {
    let mut file = File::of_root("/etc/key", "root", 0o640, Some(Vec::new()));
    let stamps = [("n2".into(), vec![Some(file.stamp())])].into();
    file.attributes.label = Some("cert_t".into());
    let mut survey = three().survey();
    assert!(copy::plan(&[vec![file.clone()]], &stamps, &survey).steps.is_empty(), "n2 has no SELinux");
    file.attributes.others.insert("user.origin".into(), Vec::new());
    for (version, obstacles) in [("0.4.0", 1), ("0.5.0", 0), ("0.10.0", 0), ("1.0.0", 0)] {
        survey.machines.iter_mut().for_each(|it| it.facts.version = version.into());
        let plan = copy::plan(&[vec![file.clone()]], &stamps, &survey);
        assert_eq!((plan.steps.len(), plan.obstacles.len()), (1, obstacles), "{version}");
    }
}

#[test]
fn a_witness_is_no_cure_for_the_distributions_sbd() {
    let wish = remove::Wish { node: "n3".into(), witness: invitation() };
    let plan = three().plan(&|survey| {
        let mut survey = survey.clone();
        survey.machines.iter_mut().for_each(|machine| machine.facts.runs_own_sbd = false);
        remove::plan(&wish, &survey)
    });
    assert_has(&plan.obstacles, "use systole-sbd.service");
}

#[test]
fn settings_of_sbd_are_not_replaced_silently() {
    let plan = creation_with(|it| it.unused_sbd = Some("SBD_OPTS=\"-v -T\"\nSBD_STARTMODE=always\n".into()));
    assert_has(&plan.warnings, "on n2, the cluster's settings for SBD replace SBD_OPTS=\"-v -T\";");
    let shipped = creation_with(|it| {
        it.unused_sbd =
            Some("SBD_OPTS=\nSBD_TIMEOUT_ACTION=flush,reboot\nSBD_WATCHDOG_DEV=/dev/watchdog\n".into())
    });
    assert_eq!(shipped.warnings, [""; 0]);
    let mut world = three();
    world.host("n4").facts.unused_sbd = Some("SBD_DELAY_START=90\n".into());
    assert_has(&world.plan(&|survey| join::add(&joining("n4"), survey)).warnings, "SBD_DELAY_START=\"90\"");
}

#[test]
fn links_do_not_change_while_dlm_runs() {
    let (mut by_resource, mut by_unit) = (three(), three());
    by_resource.cib.dlm = Some("locks".into());
    by_unit.host("n3").facts.runs_dlm_unit = true;
    for (world, remedy) in [(by_resource, "stop the resource locks"), (by_unit, "stop dlm.service")] {
        let address = |text| world.plan(&|survey| links::address(&specs(text), 0, survey)).obstacles;
        assert_has(&address("n2=10.0.1.2"), remedy);
        assert_eq!(address("n2=10.0.0.2"), [""; 0], "nothing would change");
        let all = specs("n1=10.0.1.1 n2=10.0.1.2 n3=10.0.1.3");
        assert_has(&world.plan(&|survey| links::add_link(&all, survey)).obstacles, remedy);
    }
}

#[test]
fn a_copy_leaves_an_existing_folder_its_rights_and_says_so() {
    let folder = |mode| File::of_root("/etc/keys", "root", mode, None);
    let stamps = [("n2".into(), vec![Some(folder(0o755).stamp())]), ("n3".into(), vec![None])].into();
    let plan = copy::plan(&[vec![folder(0o700)]], &stamps, &three().survey());
    assert_has(&plan.warnings, "/etc/keys exists on n2 with another owner or other rights");
    assert_eq!(Vec::from_iter(plan.steps.iter().map(|step| &*step.title)), ["create /etc/keys on n3"]);
}

fn without(mut survey: Survey, silent: &[&str]) -> Survey {
    survey.machines.retain(|machine| !silent.contains(&machine.name.as_str()));
    survey
}

#[test]
fn a_cluster_is_not_stopped_while_a_service_would_go_on() {
    assert_has(&whole::stop(&without(three().survey(), &["n3"])).unwrap().obstacles, "would take over");
    let mut world = three();
    world.cib.nodes.get_mut(&"n2".into()).unwrap().left_running = vec!["web".into()];
    assert_eq!(
        world.plan(&whole::stop).obstacles,
        ["web would go on running on n2: end their maintenance first"]
    );
    let mut world = three();
    *world.host("n3") = new_host(3);
    let plan = whole::stop(&without(world.survey(), &["n3"])).unwrap();
    assert!(plan.obstacles.is_empty() && plan.warnings.len() == 1, "{plan:#?}");
    world.cib.nodes.get_mut(&"n3".into()).unwrap().presence = Presence::Unclean;
    assert_has(&world.plan(&whole::stop).obstacles, "n3 is lost, and not yet fenced");
    world.host("n1").facts.version = "0.4.0".into();
    assert_has(&world.plan(&whole::stop).obstacles, "n1 has Systole 0.4.0");
}

#[test]
fn a_start_asks_before_a_fencing_and_refuses_a_split() {
    let mut world = three();
    world.complete(&whole::stop);
    let plan = |silent| whole::start(&without(world.survey(), silent)).unwrap();
    assert_eq!(plan(&[]).risk, "");
    assert!(plan(&["n3"]).obstacles.is_empty() && plan(&["n3"]).risk.contains("will fence n3"));
    assert_has(&plan(&["n2", "n3"]).obstacles, "no quorum");
    world.host("n2").facts.key_digest = Some("other".into());
    assert_has(&world.plan(&whole::start).obstacles, "different keys");
    world.host("n2").facts.conf = Some(world.conf("n2").text().replace("token: 1000", "token: 9"));
    assert_has(&world.plan(&whole::start).obstacles, "on n2 differs");
}

#[test]
fn a_start_names_the_service_that_does_not_run() {
    let mut world = three();
    world.cib.problems = vec!["web has failed on n1".into()];
    let (plan, live) = (world.plan(&whole::start), world.survey().machines.remove(0).facts.live);
    assert_eq!(plan.steps[0].parts.last().unwrap().1, Action::Demand(Goal::Serving));
    assert!(
        !Goal::Serving.is_reached(&live) && Goal::Serving.failure(&live).contains("web has failed on n1")
    );
}

#[test]
fn corosyncs_key_changes_only_if_every_node_can_follow() {
    assert_has(
        &keys::corosync(&without(three().survey(), &["n3"])).unwrap().obstacles,
        "could not join again",
    );
    let cases: [(Edit, &str); 4] = [
        (|it| it.key_digest = Some("by hand".into()), "have different keys"),
        (|it| it.key_digest = None, "n2 lacks the cluster's files"),
        (|it| it.corosync_version = Some("3.0.4".into()), "cannot change its key while it runs"),
        (|it| it.version = "0.4.0".into(), "upgrade it first"),
    ];
    for (edit, text) in cases {
        let mut world = three();
        edit(&mut world.host("n2").facts);
        assert_has(&world.plan(&keys::corosync).obstacles, text);
    }
    for (new, text) in [("crypto_hash: none", "uses no key"), ("crypto_hash: sha1\nkey: sesame", "itself")] {
        let mut world = three();
        for name in ["n1", "n2", "n3"] {
            world.host(name).facts.conf = Some(world.conf(name).text().replace("crypto_hash: sha256", new));
        }
        assert_has(&world.plan(&keys::corosync).obstacles, text);
    }
    assert_has(&three().plan(&|survey| keys::witness(None, survey)).obstacles, "has no witness");
}
