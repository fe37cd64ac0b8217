// SPDX-License-Identifier: GPL-2.0-or-later
//! Writes to disk, and the replies that wait for them.

use super::*;

#[test]
fn nothing_is_acknowledged_before_it_is_on_disk() {
    let mut cluster = Cluster::joined(2);
    cluster.nodes[0].disk = None;
    cluster.send(0, create("p").to_xml(), true);
    cluster.deliver();
    assert!(cluster.nodes[0].received.is_empty());
    assert!(cluster.nodes[0].written.last().unwrap().descendants().any(|e| e.id() == Some("p")));
    // Status changes are not written to disk.
    let status = Element::new("node_state").with_attr("id", 1);
    let update = Command::new("cib_modify", 8, option::CAN_CREATE).section("status").data(status);
    assert!(cluster.call(0, update).rc.is_ok());
    assert_eq!(cluster.nodes[0].effects.len(), 1);
    let effect = cluster.nodes[0].effects[0];
    cluster.nodes[0].received.clear();
    cluster.feed(0, Input::Done { effect, event: Event::Persisted(Ok(())) });
    assert_eq!(Reply::from_xml(&cluster.nodes[0].received[0].2).unwrap().rc, LegacyRc::OK);
}

#[test]
fn a_changed_remote_port_is_written() {
    let mut cluster = Cluster::joined(2);
    let port = |port: u16| {
        let cib = Element::new("cib").with_attr("remote-tls-port", port);
        Command::new("cib_modify", 8, option::NONE).data(cib)
    };
    assert!(cluster.call(0, port(1234)).rc.is_ok());
    for node in &cluster.nodes {
        assert_eq!(node.written.last().unwrap().attr("remote-tls-port"), Some("1234"));
    }
    let writes = cluster.nodes[1].written.len();
    assert!(cluster.call(0, port(1234)).rc.is_ok());
    assert_eq!(cluster.nodes[1].written.len(), writes);
}

#[test]
fn a_failed_write_is_reported_to_the_client() {
    let mut cluster = Cluster::joined(2);
    cluster.nodes[0].disk = Some(Err("disk full".into()));
    assert_eq!(cluster.call(0, create("p")).rc, LegacyRc::EIO);
    let node = &cluster.nodes[0];
    assert!(node.logged.iter().any(|(level, text)| *level == Level::Error && text.contains("disk full")));
    assert!(cluster.agree(), "the cluster has it all the same");
    assert_eq!(cluster.call(1, create("q")).rc, LegacyRc::OK);
}

#[test]
fn the_clusters_own_daemons_do_not_wait_for_a_hung_disk() {
    let mut cluster = Cluster::joined(1);
    cluster.nodes[0].disk = None;
    cluster.send(0, register("crmd", 1), true);
    assert_eq!(cluster.call(0, create("p")).rc, LegacyRc::OK);
}

/// Sends a change to the first node, and returns the milliseconds until its reply, and its result.
fn timed_change(cluster: &mut Cluster, name: &str, author: Option<&str>) -> (u32, LegacyRc) {
    let mut request = create(name).to_xml();
    request.set_attr_opt("systole_author", author);
    cluster.nodes[0].received.clear();
    cluster.send(0, request, true);
    cluster.deliver();
    let waited = (0..100).find(|_| {
        let has_reply = !cluster.nodes[0].received.is_empty();
        cluster.pass(Duration::from_millis(if has_reply { 0 } else { 100 }));
        has_reply
    });
    (waited.unwrap() * 100, Reply::from_xml(&cluster.nodes[0].received[0].2).unwrap().rc)
}

#[test]
fn a_peers_disk_stands_in_for_one_that_hangs() {
    for (author, first_wait_ms) in [(Some("agent"), 1000), (None, 5000)] {
        let mut cluster = Cluster::joined(3);
        cluster.nodes[0].disk = None;
        assert_eq!(timed_change(&mut cluster, "p", author), (first_wait_ms, LegacyRc::OK));
        assert_eq!(timed_change(&mut cluster, "q", author), (200, LegacyRc::OK));
    }
}

#[test]
fn a_change_that_no_disk_takes_is_answered_with_an_io_error() {
    let mut cluster = Cluster::joined(2);
    cluster.call(0, create("written"));
    cluster.nodes.iter_mut().for_each(|node| node.disk = None);
    assert_eq!(timed_change(&mut cluster, "p", Some("agent")), (1000, LegacyRc::EIO));
}

#[test]
fn a_failed_write_is_retried() {
    let mut cluster = Cluster::joined(1);
    cluster.nodes[0].disk = Some(Err("No space left on device".to_owned()));
    assert_eq!(cluster.call(0, create("p")).rc, LegacyRc::EIO);
    let tries_in_a_minute = |cluster: &mut Cluster| {
        cluster.nodes[0].written.clear();
        (0..60).for_each(|_| cluster.pass(Duration::from_secs(1)));
        cluster.nodes[0].written.len()
    };
    assert_eq!(tries_in_a_minute(&mut cluster), 1);
    cluster.nodes[0].disk = Some(Ok(()));
    assert_eq!(tries_in_a_minute(&mut cluster), 1);
    assert!(cluster.nodes[0].written[0].descendants().any(|e| e.id() == Some("p")));
    assert_eq!(tries_in_a_minute(&mut cluster), 1, "the change is confirmed");
    assert!(cluster.nodes[0].notes_on_disk.lineage.as_ref().unwrap().confirmed().is_some());
    assert_eq!(tries_in_a_minute(&mut cluster), 0);
}

#[test]
fn an_unreadable_cib_is_fatal() {
    let unreadable = Some("read cib.xml: Permission denied".to_owned());
    let mut cluster = Cluster::of(vec![Config { unreadable, ..config(::cib::empty(CompatLevel::NEWEST)) }]);
    cluster.join(0);
    let node = &cluster.nodes[0];
    assert_eq!((node.exit, node.written.len()), (Some(ExitCode::FATAL), 0));
    assert!(node.logged.iter().any(|(_, text)| text.contains("Permission denied")));
}
