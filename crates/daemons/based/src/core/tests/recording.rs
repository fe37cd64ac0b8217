// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the jobs for the history's recorder.

use super::*;
use crate::core::{HistoryEvent, HistoryJob};
use history::replication::MARK;
use history::request::{Cursor, Page};

fn recording(count: usize) -> Cluster {
    let mut cluster = Cluster::of((0..count).map(|_| config(::cib::empty(CompatLevel::NEWEST))).collect());
    for index in 0..count {
        cluster.nodes[index].core = cluster.nodes[index].core.clone().with_history(false);
        cluster.join(index);
        cluster.connect(index, "cib_rw");
        cluster.nodes[index].history.clear();
    }
    cluster
}

#[test]
fn all_nodes_record_a_change_with_the_time_of_its_sender() {
    let mut cluster = recording(2);
    cluster.send(0, create("web").to_xml().with_attr("cib_time_us", 1), true);
    cluster.now += Duration::from_secs(3);
    cluster.deliver();
    let lines = [0, 1].map(|index| match &cluster.nodes[index].history[..] {
        [(_, HistoryJob::Change(commit))] => commit.lines(false),
        jobs => panic!("{jobs:?}"),
    });
    assert_eq!(lines[0], lines[1]);
    assert!(lines[0][0].starts_with("1000000") && lines[0][0].contains("\troot\t"), "{lines:?}");
}

#[test]
fn a_node_moves_up_in_the_order_of_offers_when_an_earlier_one_leaves() {
    let mut cluster = recording(3);
    let positions = [1, 2].map(|index| {
        cluster.sees(index, &[1, 2], true);
        match &cluster.nodes[index].history[..] {
            [(_, HistoryJob::Membership { position, .. })] => *position,
            jobs => panic!("{jobs:?}"),
        }
    });
    assert_eq!(positions, [0, 1]);
}

#[test]
fn a_client_cannot_add_events() {
    let mut cluster = recording(2);
    let forged = Command::new("noop", 1, option::NONE).host("node2").data(Element::new("push")).to_xml();
    cluster.send(0, forged.clone().with_attr(MARK, "push"), false);
    // As a manager without a history forwards it.
    cluster.order.push_back((0, None, forged.with_attr(MARK, "push").with_attr("cib_clientid", "x")));
    cluster.deliver();
    let report = Element::new("systole_history_fencing").with_attr("text", "x");
    assert_eq!(cluster.call(0, Command::new("noop", 2, option::NONE).data(report)).rc, LegacyRc::EACCES);
    assert!(cluster.nodes.iter().all(|node| node.history.is_empty()));
}

#[test]
fn queries_wait_for_the_recorder_within_a_limit_and_changes_do_not() {
    let mut cluster = recording(1);
    for call_id in 100..116 {
        cluster.send(0, Command { call_id, ..Cursor::default().query() }.to_xml(), true);
    }
    assert_eq!(cluster.call(0, Cursor::default().query()).rc, LegacyRc::EAGAIN);
    assert_eq!(cluster.call(0, create("web")).rc, LegacyRc::OK);
    let (effect, page) = (cluster.nodes[0].history[0].0, Page::default().to_xml());
    cluster.feed(0, Input::Done { effect, event: Event::History(HistoryEvent::Answer(Ok(page.clone()))) });
    let reply = Reply::from_xml(&cluster.nodes[0].received.last().unwrap().2).unwrap();
    assert_eq!((reply.call_id, reply.data), (100, Some(page)));
}

#[test]
fn a_manager_without_a_history_ignores_its_messages_silently() {
    let mut cluster = Cluster::joined(2);
    let (mut replicator, later) =
        (history::replication::Replicator::default(), Instant::since_origin(cluster.now));
    replicator.observed(Instant::default(), "line".to_owned());
    let folder = tempfile::tempdir().unwrap();
    let messages = replicator.poll(later, &crate::recorder::Store::open(folder.path().to_owned()));
    assert_eq!(messages.len(), 2);
    cluster.nodes[1].logged.clear();
    cluster.order.extend(messages.into_iter().map(|(_, message)| (0, None, message)));
    cluster.deliver_to(&[1]);
    assert!(cluster.nodes[1].logged.is_empty() && cluster.order.is_empty());
    assert_eq!(cluster.call(1, Cursor::default().query()).data, None);
}

/// At a first start, clients may have changed the CIB of a node whose controller has not joined yet.
#[test]
fn the_status_is_complete_and_recorded_after_an_answer_to_the_first_sync() {
    let mut cluster = recording(3);
    cluster.ring(4, &[0]);
    cluster.ring(4, &[1, 2]);
    cluster.create_apart(&[1, 2], "better");
    cluster.ring(8, &[0, 1, 2]);
    cluster.sync(0);
    cluster.call(0, create("web"));
    assert!(cluster.agree() && cluster.has(0, "better"));
    for node in &cluster.nodes {
        assert!(!node.core.replica.metadata().is_partial);
        assert!(matches!(node.history.last(), Some((_, HistoryJob::Change(commit))) if commit.has_status));
    }
}

/// With `no-quorum-policy=ignore`, such a partition runs resources.
#[test]
fn a_partition_that_has_never_had_quorum_records_its_status() {
    let mut cluster = recording(3);
    cluster.ring(4, &[0]);
    cluster.start_sync(0);
    (0..2).for_each(|_| cluster.deliver_to(&[0]));
    cluster.create_apart(&[0], "web");
    assert!(
        matches!(cluster.nodes[0].history.last(), Some((_, HistoryJob::Change(commit))) if commit.has_status)
    );
}
