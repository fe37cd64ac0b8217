// SPDX-License-Identifier: GPL-2.0-or-later
//! Client connections, subscriptions and ordinary requests.

use super::*;

#[test]
fn a_client_registers_subscribes_and_reads() {
    let mut cluster = Cluster::joined(1);
    cluster.send(0, register("cibadmin", 1), true);
    let (_, request, answer) = cluster.nodes[0].received.pop().unwrap();
    assert_eq!(
        (request, answer.attr("cib_op"), answer.attr("cib_clientid").map(str::len)),
        (Some(1), Some("register"), Some(36))
    );
    cluster.send(0, subscribe(DIFF_NOTIFY, true), true);
    assert_eq!(cluster.nodes[0].received.pop().unwrap().2.attr("status"), Some("0"));
    cluster.send(0, subscribe("weather", true), true);
    assert_eq!(cluster.nodes[0].received.pop().unwrap().2.attr("status"), Some("2"));
    let reply = cluster.call(0, Command::new("cib_query", 5, option::NONE).section("nodes"));
    assert_eq!((reply.rc, reply.call_id, reply.data), (LegacyRc::OK, 5, Some(Element::new("nodes"))));
    // An asynchronous call is answered with an event.
    cluster.send(0, Command::new("cib_query", 6, option::NONE).to_xml(), false);
    let (_, request, answer) = cluster.nodes[0].received.pop().unwrap();
    assert_eq!((request, answer.attr("cib_callid")), (None, Some("6")));
}

#[test]
fn a_late_registration_sets_the_client_name() {
    let mut cluster = Cluster::joined(1);
    cluster.call(0, create("p"));
    assert_ne!(cluster.nodes[0].core.cib().attr("update-client"), Some("crmd"));
    cluster.send(0, register("crmd", 1), true);
    cluster.call(0, create("q"));
    assert_eq!(cluster.nodes[0].core.cib().attr("update-client"), Some("crmd"));
}

#[test]
fn a_change_is_done_by_all_and_answered_by_one() {
    let mut cluster = Cluster::joined(3);
    cluster.send(1, subscribe(DIFF_NOTIFY, true), true);
    let before = cluster.nodes[1].core.cib().clone();
    cluster.nodes[1].received.clear();
    let reply = cluster.call(0, create("p"));
    assert_eq!((reply.rc, reply.op.as_str(), reply.call_id), (LegacyRc::OK, "cib_create", 7));
    assert!(cluster.agree());
    let cib = cluster.nodes[2].core.cib();
    assert_eq!(
        (cib.attr("epoch"), cib.attr("update-origin"), cib.attr("update-user")),
        (Some("1"), Some("node1"), Some("root"))
    );
    // The other node's subscriber can apply the patch, and no other client gets a reply.
    let received = &cluster.nodes[1].received;
    assert_eq!(received.len(), 1);
    let notification = Notification::from_xml(&received[0].2).unwrap();
    assert_eq!((notification.op.as_str(), notification.origin.as_deref()), ("cib_create", Some("node1")));
    let followed = patch::apply(&before, &notification.patch, Escaping::Modern).unwrap().cib;
    assert_eq!(digest_v2(&followed, Escaping::Modern), cluster.digests()[0]);
    assert!(cluster.nodes[2].received.is_empty());
}

#[test]
fn refusals_are_the_same_everywhere_and_change_nothing() {
    let mut cluster = Cluster::joined(2);
    assert!(cluster.call(0, create("p")).rc.is_ok());
    let reply = cluster.call(1, create("p"));
    assert_eq!(
        (reply.rc, reply.data.map(|data| data.name().to_owned())),
        (LegacyRc::EEXIST, Some("failed".into()))
    );
    let dangling =
        Element::new("rsc_location").with_attr("id", "l").with_attr("rsc", "ghost").with_attr("node", "n");
    let reply =
        cluster.call(1, Command::new("cib_create", 9, option::NONE).section("constraints").data(dangling));
    assert_eq!(reply.rc, LegacyRc::SCHEMA_VALIDATION);
    assert_eq!(cluster.call(0, Command::new("cib_paint", 9, option::NONE)).rc, LegacyRc::EINVAL);
    assert!(cluster.agree());
    assert_eq!(cluster.nodes[0].core.cib().attr("epoch"), Some("1"));
}

#[test]
fn a_transaction_is_atomic_on_all_nodes() {
    let mut cluster = Cluster::joined(2);
    let state = |n: i32| Element::new("node_state").with_attr("id", n);
    let commands = |last: &str| {
        let modify = Command::new("cib_modify", 0, option::CAN_CREATE).section("status").data(state(1));
        let last = Command::new(last, 0, option::XPATH).section("//node_state[@id='2']");
        Command::new("cib_commit_transact", 4, option::NONE).data(transaction([modify, last]))
    };
    assert!(cluster.call(0, commands("cib_delete")).rc.is_ok());
    assert!(cluster.agree());
    assert!(cluster.nodes[1].core.cib().child("status").unwrap().child_with_id("node_state", "1").is_some());
    let before = cluster.digests();
    assert_eq!(cluster.call(0, commands("cib_master")).rc, LegacyRc::EOPNOTSUPP);
    assert_eq!(cluster.digests(), before);
}

#[test]
fn requests_wait_for_the_cluster_connection() {
    let mut cluster = Cluster::of(vec![config(::cib::empty(CompatLevel::NEWEST))]);
    cluster.connect(0, "cib_rw");
    cluster.send(0, create("p").to_xml(), false);
    assert!(cluster.nodes[0].received.is_empty() && cluster.order.is_empty());
    assert!(cluster.call(0, Command::new("cib_query", 2, option::NONE)).rc.is_ok());
    cluster.nodes[0].received.clear();
    cluster.join(0);
    cluster.deliver();
    assert_eq!(Reply::from_xml(&cluster.nodes[0].received[0].2).unwrap().rc, LegacyRc::OK);
}

#[test]
fn a_stand_alone_manager_executes_locally() {
    let alone = Config {
        stand_alone: true,
        node_name: Some("solo".into()),
        ..config(::cib::empty(CompatLevel::NEWEST))
    };
    let mut cluster = Cluster::of(vec![alone]);
    cluster.connect(0, "cib_rw");
    assert!(cluster.call(0, create("p")).rc.is_ok());
    assert_eq!(cluster.nodes[0].core.cib().attr("update-origin"), Some("solo"));
    assert!(cluster.call(0, Command::new("cib_ismaster", 3, option::NONE)).rc.is_ok());
    assert_eq!(cluster.call(0, Command::new("cib_sync", 4, option::NONE)).rc, LegacyRc::ENOTCONN);
    assert!(cluster.order.is_empty());
}

#[test]
fn an_upgrade_is_decided_by_the_primary_for_all() {
    let old = ::cib::empty(CompatLevel::NEWEST).with_attr("validate-with", "pacemaker-3.2");
    let mut cluster = Cluster::of(vec![config(old.clone()), config(old)]);
    for index in 0..2 {
        cluster.join(index);
        cluster.connect(index, "cib_rw");
    }
    cluster.call(1, Command::new("cib_master", 1, option::NONE));
    assert!(cluster.call(0, Command::new("cib_upgrade", 2, option::NONE)).rc.is_ok());
    assert!(cluster.agree());
    assert_eq!(cluster.nodes[0].core.cib().attr("validate-with"), Some("pacemaker-4.0"));
    let again = cluster.call(0, Command::new("cib_upgrade", 3, option::NONE));
    assert_eq!(again.rc.value(), -211);
}

#[test]
fn the_primary_steps_down_when_its_controller_disconnects() {
    let mut cluster = Cluster::joined(1);
    for (name, stays) in [("crmd", false), ("cibadmin", true)] {
        cluster.connect(0, "cib_rw");
        cluster.send(0, register(name, 1), true);
        assert_eq!(cluster.call(0, Command::new("cib_master", 0, option::NONE)).rc, LegacyRc::OK);
        cluster.feed(0, Input::ClientGone { client: CLIENT });
        cluster.connect(0, "cib_rw");
        let answer = cluster.call(0, Command::new("cib_ismaster", 0, option::NONE)).rc;
        assert_eq!(answer, if stays { LegacyRc::OK } else { LegacyRc::EPERM }, "{name}");
    }
}
