// SPDX-License-Identifier: GPL-2.0-or-later
//! The evidence on which a CIB wins, and what becomes of the loser's changes and status.

use super::*;
use node_state::set_aside;

impl Cluster {
    /// Has the CIB synced that a DC would choose, in two steps if another node has a newer status.
    fn join_in(&mut self, side: &[usize]) {
        self.settle(side);
        let tuple = |&index: &usize| {
            let Node { core, name, .. } = &self.nodes[index];
            let mut tuple = core.cib().without_children();
            core.replica.metadata().write(&mut tuple);
            (name.into(), tuple)
        };
        let best = best_cib(&side.iter().map(tuple).collect::<Vec<_>>(), &"".into()).unwrap();
        let index = self.nodes.iter().position(|node| best.node == node.name).unwrap();
        let mut sync = Command::new("cib_sync", 3, option::SYNC).host(&best.node).to_xml();
        sync.set_attr_opt(CONFIGURATION_ONLY, best.is_configuration_only.then_some(true));
        self.send(index, sync, true);
        self.settle(side);
        if best.is_configuration_only {
            self.join_in(side);
        }
    }

    fn settle(&mut self, side: &[usize]) {
        while !self.order.is_empty() {
            self.deliver_to(side);
        }
    }

    /// Restarts these nodes, which then have quorum however few they are.
    fn start(&mut self, ring: u64, side: &[usize]) {
        side.iter().for_each(|&index| self.restart(index, true));
        self.ring_with(ring, side, true);
        self.join_in(side);
    }

    /// Restarts one node, which joins all others.
    fn rejoin(&mut self, ring: u64, index: usize) {
        let all = Vec::from_iter(0..self.nodes.len());
        self.restart(index, true);
        self.ring(ring, &all);
        self.join_in(&all);
    }

    fn make(&mut self, side: &[usize], names: &[&str]) {
        for name in names {
            self.create_apart(side, name);
            self.settle(side);
        }
        self.now += Duration::from_secs(1);
        side.iter().for_each(|&index| self.feed(index, Input::Tick));
        self.settle(side);
    }

    /// A whole cluster with the resource `old`.
    fn running(count: usize) -> Cluster {
        let (mut cluster, all) = (Cluster::joined(count), Vec::from_iter(0..count));
        cluster.ring(4, &all);
        cluster.join_in(&all);
        cluster.make(&all, &["old"]);
        cluster
    }

    /// The resources of the configurations that a node reports and has stored as set aside.
    fn set_aside(&self, index: usize) -> Vec<String> {
        let node = &self.nodes[index];
        let files = set_aside::open(node.core.cib()).map(|entry| node.set_aside[&entry.id].clone());
        let ids = |file: Element| {
            let primitives = file.descendants().filter(|it| it.name() == "primitive");
            primitives.filter_map(Element::id).collect::<Vec<_>>().join(" ")
        };
        files.map(ids).collect()
    }

    fn set_ticket(&mut self, side: &[usize], is_granted: bool) {
        let state = Element::new("ticket_state").with_attr("id", "site").with_attr("granted", is_granted);
        let status = Element::new("status").with_child(Element::new("tickets").with_child(state));
        self.send(
            side[0],
            Command::new("cib_modify", 5, option::NONE).section("status").data(status).to_xml(),
            true,
        );
        self.settle(side);
    }

    fn ticket(&self, index: usize) -> Option<&str> {
        self.nodes[index].core.cib().descend(&["status", "tickets", "ticket_state"])?.attr("granted")
    }
}

#[test]
fn an_outdated_cib_is_not_set_aside() {
    let mut cluster = Cluster::running(3);
    cluster.ring(8, &[0, 1]);
    cluster.make(&[0, 1], &["a", "b"]);
    cluster.rejoin(12, 2);
    assert!(cluster.agree() && cluster.has(2, "b"));
    assert!(cluster.nodes.iter().all(|node| node.set_aside.is_empty()));
}

#[test]
fn quorums_of_one_node_are_compared_by_epoch() {
    let mut cluster = Cluster::running(2);
    cluster.ring_with(8, &[0], true);
    cluster.make(&[0], &["a", "b"]);
    cluster.start(12, &[1]);
    cluster.make(&[1], &["late"]);
    cluster.rejoin(16, 0);
    assert!(cluster.agree() && cluster.has(1, "b") && !cluster.has(1, "late"));
    assert_eq!([cluster.set_aside(0), cluster.set_aside(1)], [["old late"]; 2]);
}

#[test]
fn the_name_of_a_set_aside_configuration_does_not_depend_on_its_secrets() {
    let names = |parameter: &str, value: &str| {
        let mut cluster = Cluster::running(2);
        cluster.ring_with(8, &[0], true);
        cluster.make(&[0], &["a", "b"]);
        cluster.start(12, &[1]);
        let device = format!(
            "<primitive id='power' class='stonith' type='f'><instance_attributes id='i'>\
             <nvpair id='p' name='{parameter}' value='{value}'/></instance_attributes></primitive>"
        );
        let create = Command::new("cib_create", 5, option::NONE).section("resources");
        cluster.send(1, create.data(xml::parse(&device).unwrap()).to_xml(), true);
        cluster.settle(&[1]);
        cluster.rejoin(16, 0);
        assert_eq!(cluster.set_aside(0), ["old power"]);
        Vec::from_iter(set_aside::open(cluster.nodes[0].core.cib()).map(|entry| entry.id))
    };
    assert_eq!(names("password", "sesame"), names("password", "other"));
    assert_ne!(names("plug", "1"), names("plug", "2"));
}

#[test]
fn a_later_term_loses_if_its_majority_has_forgotten_a_written_change() {
    let mut cluster = Cluster::running(3);
    let snapshot = (cluster.nodes[1].written.clone(), cluster.nodes[1].notes_on_disk.clone());
    cluster.ring(8, &[0, 1]);
    cluster.make(&[0, 1], &["a", "b"]);
    (cluster.nodes[1].written, cluster.nodes[1].notes_on_disk) = snapshot;
    cluster.start(12, &[1, 2]);
    cluster.make(&[1, 2], &["late"]);
    cluster.rejoin(16, 0);
    assert!(cluster.agree() && cluster.has(2, "b"));
    assert_eq!(cluster.set_aside(0), ["old late"]);
}

#[test]
fn a_later_term_wins_over_changes_that_no_majority_has_written() {
    let mut cluster = Cluster::running(3);
    cluster.make(&[0], &["a", "b"]);
    cluster.ring(8, &[1, 2]);
    cluster.make(&[1, 2], &["late"]);
    cluster.rejoin(12, 0);
    assert!(cluster.agree() && cluster.has(0, "late"));
    assert_eq!(cluster.set_aside(2), ["old a b"]);
}

#[test]
fn changes_without_quorum_win_over_those_of_a_daemon() {
    let mut cluster = Cluster::running(3);
    cluster.ring(8, &[0, 1]);
    cluster.ring(8, &[2]);
    cluster.make(&[2], &["alone"]);
    cluster.send(0, register("crmd", 1), true);
    cluster.make(&[0, 1], &["by-the-dc", "again"]);
    cluster.rejoin(12, 2);
    assert!(cluster.agree() && cluster.has(0, "alone") && cluster.set_aside(0).is_empty());
}

/// Gives the third node the store of a cluster of one, with a later term and a higher epoch.
fn replace_third_node(cluster: &mut Cluster, admin_epoch: u32) {
    let mut trial = Cluster::joined(1);
    trial.ring(400, &[0]);
    trial.join_in(&[0]);
    trial.make(&[0], &["trial", "x", "y", "z"]);
    let Node { written, notes_on_disk, .. } = trial.nodes.remove(0);
    cluster.nodes[2].written = vec![written.last().unwrap().clone().with_attr("admin_epoch", admin_epoch)];
    cluster.nodes[2].notes_on_disk = notes_on_disk;
    cluster.ring(8, &[0, 1]);
}

#[test]
fn another_clusters_cib_loses_a_cold_start_in_any_order() {
    for is_first in [false, true] {
        let mut cluster = Cluster::running(3);
        replace_third_node(&mut cluster, 0);
        cluster.restart(2, true);
        if is_first {
            cluster.ring(404, &[2]);
            cluster.join_in(&[2]);
            let nodes = (1..=3)
                .map(|id| Element::new("node").with_attr("id", id).with_attr("uname", format!("node{id}")));
            let all = Command::new("cib_modify", 5, option::NONE)
                .section("nodes")
                .data(Element::new("nodes").with_children(nodes));
            cluster.send(2, all.to_xml(), true);
            cluster.settle(&[2]);
        }
        cluster.restart(0, true);
        cluster.ring(408, &[0, 2]);
        cluster.join_in(&[0, 2]);
        assert!(cluster.has(2, "old"));
    }
}

#[test]
fn another_clusters_cib_wins_only_by_its_admin_epoch() {
    let mut cluster = Cluster::running(3);
    replace_third_node(&mut cluster, 0);
    cluster.rejoin(404, 2);
    assert!(cluster.agree() && cluster.has(2, "old"));
    assert_eq!(cluster.set_aside(0), ["trial x y z"]);

    let mut cluster = Cluster::running(3);
    replace_third_node(&mut cluster, 1);
    cluster.rejoin(404, 2);
    assert!(cluster.agree() && cluster.has(0, "trial"));
    assert_eq!(cluster.set_aside(2), ["old"]);
}

/// The third node changes the configuration without quorum, while the others change the ticket.
fn split_with_ticket(is_granted: bool) -> Cluster {
    let mut cluster = Cluster::running(3);
    cluster.set_ticket(&[0, 1, 2], !is_granted);
    cluster.ring(8, &[0, 1]);
    cluster.ring(8, &[2]);
    cluster.make(&[2], &["alone"]);
    cluster.set_ticket(&[0, 1], is_granted);
    cluster
}

#[test]
fn a_minoritys_configuration_wins_without_its_status() {
    for (is_granted, is_restarted) in [(false, false), (true, false), (true, true)] {
        for is_dc_aware in [true, false] {
            let mut cluster = split_with_ticket(is_granted);
            if is_restarted {
                cluster.restart(2, true);
            }
            cluster.ring(12, &[0, 1, 2]);
            if is_dc_aware {
                cluster.join_in(&[0, 1, 2])
            } else {
                cluster.sync(2)
            }
            assert!(cluster.agree() && cluster.has(0, "alone"));
            assert_eq!(cluster.ticket(2), Some(&*is_granted.to_string()));
            assert!(cluster.nodes.iter().all(|node| !node.core.replica.metadata().is_partial));
        }
    }
}

#[test]
fn a_configuration_that_the_dc_has_missed_wins_without_its_status() {
    let mut cluster = split_with_ticket(true);
    cluster.restart(2, true);
    cluster.ring(12, &[0, 1, 2]);
    cluster.sync(0);
    assert!(cluster.agree() && cluster.has(0, "alone"));
    assert_eq!(cluster.ticket(2), Some("true"));
}

/// The third node has lost the change `alone`.
fn with_lost_change() -> Cluster {
    let mut cluster = split_with_ticket(true);
    cluster.make(&[0, 1], &["agreed"]);
    cluster.rejoin(12, 2);
    cluster
}

#[test]
fn a_configuration_is_reported_until_it_is_dismissed() {
    let mut cluster = with_lost_change();
    cluster.start(16, &[0, 1]);
    assert_eq!(cluster.set_aside(0), ["old alone"], "the status was lost, and the loser is away");
    let entry = set_aside::open(cluster.nodes[0].core.cib()).next().unwrap();
    let dismissal = set_aside::SetAside { is_dismissed: true, ..entry }.to_xml();
    cluster.send(
        0,
        Command::new("cib_modify", 5, option::NONE).section("status").data(dismissal).to_xml(),
        true,
    );
    cluster.settle(&[0, 1]);
    cluster.start(20, &[0, 1, 2]);
    assert!(cluster.set_aside(2).is_empty() && cluster.nodes.iter().all(|node| node.set_aside.is_empty()));
}

#[test]
fn a_dismissal_on_nodes_without_a_copy_outlasts_a_cold_start() {
    let mut cluster = with_lost_change();
    cluster.nodes[0].set_aside.clear();
    cluster.rejoin(16, 0);
    cluster.ring_with(20, &[0], true);
    let entry = set_aside::open(cluster.nodes[0].core.cib()).next().unwrap();
    let dismissal = set_aside::SetAside { is_dismissed: true, ..entry }.to_xml();
    cluster.send(
        0,
        Command::new("cib_modify", 5, option::NONE).section("status").data(dismissal).to_xml(),
        true,
    );
    cluster.settle(&[0]);
    cluster.start(24, &[0, 1, 2]);
    assert!(cluster.set_aside(2).is_empty() && cluster.nodes.iter().all(|node| node.set_aside.is_empty()));
}

#[test]
fn the_losers_file_is_part_of_every_write_until_one_succeeds() {
    let mut cluster = split_with_ticket(true);
    cluster.make(&[0, 1], &["agreed"]);
    cluster.nodes[2].disk = Some(Err("No space left on device".to_owned()));
    cluster.rejoin(12, 2);
    assert!(cluster.nodes[2].set_aside.is_empty());
    assert_eq!(cluster.set_aside(0), ["old alone"]);
    cluster.nodes[2].disk = Some(Ok(()));
    cluster.pass(Duration::from_secs(60));
    assert_eq!(cluster.set_aside(2), ["old alone"]);
}

#[test]
fn a_client_cannot_plant_a_copy_or_report_a_write() {
    let mut cluster = Cluster::running(3);
    let document = xml::parse("<systole_set_aside id='aside-01234567'><cib/></systole_set_aside>").unwrap();
    let noop = Command::new("noop", 1, option::NONE).host("node2").data(document).to_xml();
    cluster.send(
        0,
        noop.with_attr("cib_set_aside", "aside-01234567").with_attr("cib_written", "1:1@0.9"),
        true,
    );
    assert!(cluster.order.iter().all(|(.., message)| message.attr("cib_written").is_none()));
    cluster.deliver();
    assert!(cluster.nodes[1].set_aside.is_empty());
}

#[test]
fn a_foreign_cib_from_pacemaker_is_outbid() {
    let name = |name: &str| {
        let text = format!(
            "<cluster_property_set id='o'><nvpair id='n' name='cluster-name' value='{name}'/></cluster_property_set>"
        );
        xml::parse(&text).unwrap()
    };
    for cluster_name in ["trial", "lab"] {
        let mut cluster = Cluster::running(3);
        cluster.call(0, Command::new("cib_create", 5, option::NONE).section("crm_config").data(name("lab")));
        let mut trial = ::cib::empty(CompatLevel::NEWEST).with_attr("epoch", 50);
        trial.child_or_insert("configuration").child_or_insert("crm_config").push(name(cluster_name));
        let resource = create(if cluster_name == "trial" { "old" } else { "trial" }).data;
        trial.child_or_insert("configuration").child_or_insert("resources").extend(resource);
        let sync = "<copy t='cib' cib_op='cib_replace' cib_clientid='x' original_cib_op='cib_sync' cib_update='true'/>";
        let sync = xml::parse(sync).unwrap();
        let theirs = CibSummary::new(&trial, &CibMetadata::of(&sync));
        cluster.ring(8, &[0, 1]);
        cluster.ring(404, &[0, 1, 2]);
        let message = sync.with_child(Element::new("cib_calldata").with_child(trial));
        cluster.feed(0, Input::ClusterMessage { from: cluster.node(2), message });
        let (.., answer) =
            cluster.order.iter().find(|(.., it)| it.attr("cib_update").is_some()).unwrap().clone();
        assert_eq!(cluster.nodes[0].set_aside.len(), 1);
        let cib = answer.descend(&["cib_calldata", "cib"]).unwrap();
        assert!(cluster.has(0, "old"));
        // Pacemaker reads no metadata. A manager that has just started, and has accepted the sync, does.
        for metadata in [CibMetadata::default(), CibMetadata::of(&answer)] {
            assert!(CibSummary::new(cib, &metadata).compare(&theirs).is_gt(), "{cluster_name}: {metadata}");
        }
    }
}

#[test]
fn a_change_that_crosses_the_merge_hides_no_earlier_one() {
    let mut cluster = split_with_ticket(true);
    cluster.make(&[0, 1], &["agreed"]);
    cluster.send(2, create("crossing").to_xml(), true);
    cluster.ring(12, &[0, 1, 2]);
    cluster.join_in(&[0, 1, 2]);
    assert!(cluster.has(0, "crossing") && !cluster.has(0, "alone"));
    assert_eq!(cluster.set_aside(0), ["old alone crossing"]);
}

#[test]
fn an_outdated_store_of_an_earlier_release_with_fewer_nodes_is_not_set_aside() {
    let mut cluster = Cluster::running(3);
    let add_node = |cluster: &mut Cluster, side: &[usize], id: u32| {
        let node = Element::new("node").with_attr("id", id).with_attr("uname", format!("node{id}"));
        cluster.send(
            0,
            Command::new("cib_create", 5, option::NONE).section("nodes").data(node).to_xml(),
            true,
        );
        cluster.settle(side);
    };
    (1..=3).for_each(|id| add_node(&mut cluster, &[0, 1, 2], id));
    add_node(&mut cluster, &[0, 1], 4);
    cluster.nodes.iter_mut().for_each(|node| node.notes_on_disk.lineage = None);
    cluster.start(8, &[0, 1]);
    cluster.rejoin(12, 2);
    assert!(cluster.agree() && cluster.set_aside(0).is_empty());
}

#[test]
fn a_reinstalled_node_with_a_quorum_device_is_no_running_cluster() {
    let mut cluster = Cluster::running(2);
    cluster.make(&[0, 1], &["a", "b"]);
    cluster.nodes[1].written = vec![::cib::empty(CompatLevel::NEWEST)];
    cluster.nodes[1].notes_on_disk = StoredMetadata::default();
    cluster.start(12, &[1]);
    cluster.make(&[1], &["power"]);
    cluster.rejoin(16, 0);
    assert!(cluster.agree() && cluster.has(1, "old"));
    assert_eq!(cluster.set_aside(0), ["power"]);
}

#[test]
fn a_node_that_continues_the_majoritys_configuration_alone_is_the_running_cluster() {
    let mut cluster = Cluster::running(2);
    cluster.nodes[1].written = vec![::cib::empty(CompatLevel::NEWEST)];
    cluster.nodes[1].notes_on_disk = StoredMetadata::default();
    cluster.start(8, &[1]);
    cluster.make(&[1], &["t1", "t2", "t3", "t4", "t5", "t6"]);
    cluster.start(12, &[0]);
    cluster.rejoin(16, 1);
    assert!(cluster.agree() && cluster.has(1, "old"));
    assert_eq!(cluster.set_aside(0), ["t1 t2 t3 t4 t5 t6"]);
}
