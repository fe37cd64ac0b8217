// SPDX-License-Identifier: GPL-2.0-or-later
//! Shutdown, and loss of the cluster layer.

use super::*;

#[test]
fn exit_waits_for_an_acknowledgment_and_for_the_disk() {
    let mut cluster = Cluster::joined(2);
    cluster.nodes[0].disk = None;
    cluster.send(0, create("p").to_xml(), true);
    cluster.deliver();
    let effect = cluster.nodes[0].effects[0];
    cluster.feed(0, Input::Shutdown);
    assert_eq!(cluster.nodes[0].disconnected, [CLIENT]);
    assert_eq!(cluster.nodes[0].exit, None);
    cluster.deliver();
    assert_eq!(cluster.nodes[0].exit, None);
    cluster.feed(0, Input::Done { effect, event: Event::Persisted(Ok(())) });
    assert_eq!((cluster.nodes[0].exit, cluster.nodes[1].exit), (Some(ExitCode::OK), None));
    cluster.connect(0, "cib_rw");
    assert_eq!(cluster.nodes[0].disconnected.len(), 2);
}

#[test]
fn deferred_replies_are_sent_after_the_cluster_is_lost() {
    let mut cluster = Cluster::joined(1);
    cluster.nodes[0].disk = None;
    let request = cluster.send(0, create("p").to_xml(), true);
    cluster.deliver();
    let effect = cluster.nodes[0].effects[0];
    cluster.nodes[0].received.clear();
    cluster.feed(0, Input::ClusterLost);
    assert_eq!(cluster.nodes[0].exit, None);
    cluster.feed(0, Input::Done { effect, event: Event::Persisted(Ok(())) });
    let node = &cluster.nodes[0];
    assert!(matches!(node.received.as_slice(), [(CLIENT, Some(known), _)] if *known == request));
    assert_eq!(node.exit, Some(ExitCode::DISCONNECT));
}

#[test]
fn exit_is_immediate_without_peers_and_times_out_with_unresponsive_ones() {
    let mut cluster = Cluster::joined(1);
    cluster.feed(0, Input::Shutdown);
    assert_eq!(cluster.nodes[0].exit, Some(ExitCode::OK));
    let mut cluster = Cluster::joined(2);
    cluster.feed(0, Input::Shutdown);
    cluster.order.clear();
    cluster.pass(Duration::from_secs(10));
    assert_eq!(cluster.nodes[0].exit, Some(ExitCode::ERROR));
    cluster.feed(1, Input::ClusterLost);
    assert_eq!(cluster.nodes[1].exit, Some(ExitCode::DISCONNECT));
}
