// SPDX-License-Identifier: GPL-2.0-or-later
//! Interoperation with Pacemaker nodes.

use super::*;

#[test]
fn a_pacemaker_peer_that_could_not_apply_a_patch_gets_the_whole_cib() {
    let mut cluster = Cluster::joined(2);
    let message = xml::parse("<sync-me t='cib' cib_op='cib_sync_one' cib_delegated_from='node2'/>").unwrap();
    cluster.feed(0, Input::ClusterMessage { from: cluster.node(1), message });
    let (_, to, copy) = cluster.order.pop_back().unwrap();
    assert_eq!(
        (to.as_deref(), copy.attr("cib_op"), copy.attr("cib_isreplyto"), copy.attr("digest")),
        (Some("node2"), Some("cib_replace"), Some("node2"), Some(cluster.digests()[0].as_str()))
    );
}

#[test]
fn a_remote_node_that_knows_the_newest_schema_needs_no_files() {
    let mut cluster = Cluster::joined(1);
    let mut ask = |version: &str| {
        let data = Element::new("schema").with_attr("version", version);
        cluster.call(0, Command::new("cib_schemas", 3, option::NONE).data(data))
    };
    let reply = ask("pacemaker-4.0");
    assert_eq!((reply.rc, reply.data), (LegacyRc::OK, Some(Element::new("schemas"))));
    assert!(!ask("pacemaker-3.10").rc.is_ok());
}

#[test]
fn a_pacemaker_primary_with_a_lower_epoch_is_sent_our_cib() {
    let mut cluster = Cluster::joined(2);
    let theirs = cluster.nodes[0].core.cib().clone();
    cluster.call(0, Command::new("cib_bump", 1, option::NONE));
    cluster.nodes[0].core.replica.assume_full_status();
    let copy =
        "<copy t='cib' cib_op='cib_replace' cib_isreplyto='node1' original_cib_op='ping' cib_update='true'/>";
    let message = xml::parse(copy).unwrap().with_child(Element::new("cib_calldata").with_child(theirs));
    cluster.feed(0, Input::ClusterMessage { from: cluster.node(1), message });
    let (_, to, copy) = cluster.order.pop_back().unwrap();
    assert_eq!((to, copy.attr("digest")), (None, Some(cluster.digests()[0].as_str())));
}

#[test]
fn an_added_element_raises_the_version_as_on_the_pacemaker_nodes_that_are_online() {
    let ours = "<transient_attributes id='2'><instance_attributes id='status-2'>\
                <nvpair id='h' name='#highest-feature-set' value='3.20.5'/></instance_attributes></transient_attributes>";
    for (crmd, attributes, epoch) in [("online", "", "0"), ("offline", "", "1"), ("online", ours, "1")] {
        let mut cib = ::cib::empty(CompatLevel::V2_1_5);
        let state = format!("<node_state id='2' uname='node2' crmd='{crmd}'>{attributes}</node_state>");
        cib.child_or_insert("status").push(xml::parse(&state).unwrap());
        let mut cluster = Cluster::of(vec![Config { compat: CompatLevel::V2_1_5.into(), ..config(cib) }]);
        cluster.join(0);
        cluster.connect(0, "cib_rw");
        let node = Element::new("node").with_attr("id", 3).with_attr("uname", "node3");
        cluster.call(0, Command::new("cib_modify", 1, option::CAN_CREATE).section("nodes").data(node));
        assert_eq!(cluster.nodes[0].core.cib().attr("epoch"), Some(epoch), "{crmd} {attributes}");
        assert!(cluster.nodes[0].written.last().unwrap().to_string().contains("node3"));
    }
}
