// SPDX-License-Identifier: GPL-2.0-or-later
//! Syncs, digest checks and the replay of changes.

use super::*;

#[test]
fn a_fresh_node_is_synced_and_never_wins() {
    let mut cluster = Cluster::joined(1);
    cluster.call(0, create("p"));
    let old = cluster.nodes.remove(0).core.cib().clone();
    let mut cluster = Cluster::of(vec![config(::cib::empty(CompatLevel::NEWEST)), config(old)]);
    for index in 0..2 {
        cluster.join(index);
        cluster.connect(index, "cib_rw");
    }
    // The DC (here the fresh node) asks the node with the best CIB to send it to all.
    let reply = cluster.call(0, Command::new("cib_sync", 3, option::NONE).host("node2"));
    assert_eq!((reply.rc, reply.op.as_str()), (LegacyRc::OK, "cib_replace"));
    assert!(cluster.agree());
    assert!(cluster.nodes[0].core.cib().descendants().any(|e| e.id() == Some("p")));
    assert_eq!(cluster.nodes[0].core.cib().attr("epoch"), Some("1"));
    assert_eq!(cluster.nodes[0].written.len(), 1);
    // Had the fresh one been asked, the other would have refused.
    let mut cluster = Cluster::of(vec![
        config(::cib::empty(CompatLevel::NEWEST)),
        config(cluster.nodes[1].core.cib().clone()),
    ]);
    for index in 0..2 {
        cluster.join(index);
        cluster.connect(index, "cib_rw");
    }
    let reply = cluster.call(1, Command::new("cib_sync", 3, option::NONE).host("node1"));
    assert_eq!(reply.rc, LegacyRc::OLD_DATA);
    assert!(cluster.nodes[1].core.cib().descendants().any(|e| e.id() == Some("p")));
}

#[test]
fn syncing_to_all_from_here_is_answered_when_it_is_done() {
    let mut cluster = Cluster::joined(2);
    cluster.nodes[0].core.cib = ::cib::empty(CompatLevel::NEWEST).with_attr("epoch", 5);
    cluster.nodes[0].received.clear();
    let sync = Command::new("cib_sync", 3, option::SYNC).host("node1").to_xml();
    cluster.send(0, sync, true);
    assert!(cluster.nodes[0].received.is_empty());
    cluster.deliver();
    assert_eq!(Reply::from_xml(&cluster.nodes[0].received[0].2).unwrap().rc, LegacyRc::OK);
    assert!(cluster.agree());
    assert_eq!(cluster.nodes[1].core.cib().attr("epoch"), Some("5"));
}

#[test]
fn the_digest_check_repairs_a_diverged_cib() {
    let mut cluster = Cluster::joined(3);
    assert!(cluster.call(0, Command::new("cib_master", 2, option::NONE)).rc.is_ok());
    assert!(cluster.call(0, create("p")).rc.is_ok());
    cluster.nodes[2].core.cib.set_attr("have-quorum", 1);
    assert!(!cluster.agree());
    cluster.pass(Duration::from_secs(5));
    assert!(cluster.agree());
    let notices = cluster.nodes[0].logged.iter().filter(|(_, text)| text.contains("differs from node3"));
    assert_eq!(notices.count(), 1);
    // Equal CIBs are not synced, and one ping is enough.
    let before = cluster.nodes[0].logged.len();
    cluster.pass(Duration::from_secs(60));
    assert!(cluster.nodes[0].logged[before..].iter().all(|(_, text)| !text.contains("differs")));
}

#[test]
fn a_change_made_during_a_sync_is_replayed() {
    for to in [Some("node2"), None] {
        let mut cluster = Cluster::joined(3);
        ["a", "b", "c", "d", "e"].into_iter().for_each(|name| cluster.create_apart(&[0, 2], name));
        cluster.send(2, create("old").to_xml(), true);
        cluster.deliver();
        // The first node receives the change after sending its CIB, the second before that sync arrives.
        let request = cluster.send(1, create("new").to_xml(), true);
        let asked = Element::new("cib_command").with_attr("cib_op", "cib_sync").with_attr("src", "node1");
        cluster.nodes[0].core.send_sync(&asked, to);
        cluster.feed(0, Input::Tick);
        cluster.deliver();
        assert!(cluster.agree(), "{:?}", cluster.nodes[1].logged);
        assert_eq!(cluster.nodes[1].core.cib().attr("epoch"), Some("7"));
        let text = cluster.nodes[1].core.cib().to_string();
        assert!(text.contains("\"old\"") && text.contains("\"new\""), "{text}");
        assert!(cluster.nodes[1].received.iter().any(|(_, number, _)| *number == Some(request)));
    }
}

#[test]
fn a_sync_sent_before_a_merge_forms_no_sync_group() {
    let mut cluster = Cluster::joined(3);
    cluster.sees(0, &[0], false);
    let sync = Command::new("cib_sync", 3, option::NONE).host("node1").to_xml();
    cluster.send(0, sync, true);
    cluster.sees(0, &[0, 1, 2], true);
    cluster.deliver();
    assert!(!cluster.nodes[0].core.replica.group_has_quorum(), "nobody has heard it but itself");
    cluster.send(0, Command::new("cib_sync", 4, option::NONE).host("node1").to_xml(), true);
    cluster.deliver();
    assert!(cluster.nodes[0].core.replica.group_has_quorum());
}

#[test]
fn a_primary_that_is_behind_takes_the_newer_cib() {
    let mut ahead = ::cib::empty(CompatLevel::NEWEST).with_attr("epoch", 5);
    ahead
        .child_mut("configuration")
        .unwrap()
        .child_mut("nodes")
        .unwrap()
        .push(Element::new("node").with_attr("id", "7").with_attr("uname", "x"));
    let mut cluster = Cluster::of(vec![
        config(::cib::empty(CompatLevel::NEWEST)),
        config(ahead),
        config(::cib::empty(CompatLevel::NEWEST)),
    ]);
    for index in 0..3 {
        cluster.join(index);
        cluster.connect(index, "cib_rw");
    }
    assert_eq!(cluster.call(0, Command::new("cib_master", 0, option::NONE)).rc, LegacyRc::OK);
    cluster.call(0, Command::new("cib_bump", 0, option::NONE));
    cluster.pass(Duration::from_secs(6));
    assert!(cluster.agree(), "{:?}", cluster.nodes[0].logged);
    assert!(cluster.nodes[0].core.cib().to_string().contains("uname=\"x\""));
}

/// Changes continue while a sync is in transit.
#[test]
fn a_sync_to_all_reverts_nothing() {
    let mut cluster = Cluster::joined(3);
    cluster.call(0, create("old"));
    cluster.nodes[2].core.cib = ::cib::empty(CompatLevel::NEWEST);
    cluster.nodes[0].received.clear();
    let request = cluster.start_sync(0);
    cluster.send(2, create("new").to_xml(), true);
    cluster.deliver();
    assert!(cluster.agree());
    for name in ["old", "new"] {
        assert!(cluster.has(2, name), "{name}");
    }
    let answers: Vec<_> =
        cluster.nodes[0].received.iter().filter(|(_, number, _)| *number == Some(request)).collect();
    assert_eq!(answers.len(), 1);
    assert!(Reply::from_xml(&answers[0].2).unwrap().rc.is_ok());
}

/// The sender has applied the changes that preceded its sync, and must count them as its peers do.
#[test]
fn a_late_sync_keeps_the_senders_term() {
    let mut cluster = Cluster::joined(3);
    cluster.ring(4, &[0, 1, 2]);
    cluster.sync(0);
    cluster.call(0, create("old"));
    cluster.ring(8, &[0, 1, 2]);
    cluster.start_sync(0);
    let late = std::mem::take(&mut cluster.order);
    cluster.call(1, create("new"));
    cluster.order = late;
    cluster.deliver();
    assert!(cluster.agree());
    let changed: Vec<_> = cluster
        .nodes
        .iter()
        .map(|node| node.core.replica.notes().quorum_record.unwrap().config_term)
        .collect();
    assert_eq!(changed, [8; 3]);
}
