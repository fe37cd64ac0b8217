// SPDX-License-Identifier: GPL-2.0-or-later
//! The choice of the CIB after partitions, and acknowledgments meanwhile.

use super::*;

/// Two nodes make one change with quorum, and the third makes five without. After the merge it gets their CIB, by the
/// DC's join or by the digest check.
#[test]
fn changes_without_quorum_lose() {
    let mut cluster = Cluster::joined(3);
    cluster.call(0, create("all"));
    let agreed = cluster.nodes[2].core.cib().clone();
    let lineage_of = |cluster: &Cluster, index: usize| StoredMetadata {
        lineage: cluster.nodes[index].notes_on_disk.lineage.clone(),
        ..StoredMetadata::default()
    };
    let mut alone = Cluster::of(vec![Config { notes: lineage_of(&cluster, 2), ..config(agreed) }]);
    alone.join(0);
    alone.connect(0, "cib_rw");
    alone.sees(0, &[0], false);
    for name in ["a", "b", "c", "d", "e"] {
        let command = create(name).to_xml();
        alone.send(0, command, true);
        alone.deliver();
    }
    // The agreed version survives a restart.
    let cib = alone.nodes[0].core.cib().clone();
    let written = alone.nodes[0].notes_on_disk.agreed;
    assert_eq!(written, Some(::cib::Version::new(0, 1, 0)));
    let version = |cluster: &mut Cluster, index: usize| {
        cluster.nodes[index].received.clear();
        let query = Command::new("cib_query", 8, option::NO_CHILDREN).to_xml();
        cluster.send(index, query, true);
        let answer = cluster.nodes[index].received.pop().unwrap().2;
        CibSummary::new(Reply::from_xml(&answer).unwrap().data.as_ref().unwrap(), &CibMetadata::of(&answer))
    };
    for compared in [false, true] {
        cluster.nodes[2].core = Based::new(Config {
            notes: StoredMetadata { agreed: written, ..lineage_of(&alone, 0) },
            ..config(cib.clone())
        });
        cluster.join(2);
        cluster.connect(2, "cib_rw");
        // The others had made no change: nothing would be lost by taking the newcomer's.
        if !compared {
            assert!(version(&mut cluster, 2).compare(&version(&mut cluster, 0)).is_gt());
        }
        cluster.call(0, create(if compared { "more" } else { "quorate" }));
        cluster.nodes[2].core = Based::new(Config {
            notes: StoredMetadata { agreed: written, ..lineage_of(&alone, 0) },
            ..config(cib.clone())
        });
        cluster.join(2);
        cluster.connect(2, "cib_rw");
        assert!(version(&mut cluster, 2).compare(&version(&mut cluster, 0)).is_lt());
        if compared {
            cluster.call(0, Command::new("cib_master", 2, option::NONE));
            cluster.call(0, create("still-more"));
            cluster.pass(Duration::from_secs(5));
        } else {
            cluster.call(0, Command::new("cib_sync", 3, option::NONE).host("node2"));
        }
        assert!(cluster.agree());
        assert!(cluster.nodes[2].core.cib().descendants().all(|e| e.id() != Some("a")));
        assert_eq!(cluster.nodes[2].notes_on_disk.agreed, None);
        assert_eq!(version(&mut cluster, 2), version(&mut cluster, 0));
    }
}

#[test]
fn a_sync_to_one_node_does_not_advance_the_agreed_version() {
    let mut cluster = Cluster::joined(3);
    cluster.sees(0, &[0], false);
    cluster.call(0, create("p"));
    cluster.sees(0, &[0, 1, 2], true);
    let agreed = |cluster: &Cluster, index: usize| cluster.nodes[index].core.replica.metadata().agreed;
    assert_eq!(agreed(&cluster, 0).as_deref(), Some("0.0.0"));

    cluster.nodes[1].core.cib = ::cib::empty(CompatLevel::NEWEST);
    let asked = Element::new("cib_command").with_attr("cib_op", "cib_sync_one").with_attr("src", "node2");
    cluster.nodes[0].core.send_sync(&asked, Some("node2"));
    cluster.feed(0, Input::Tick);
    cluster.deliver();
    assert_eq!(agreed(&cluster, 1), agreed(&cluster, 0));
}

/// Before the DC's join, each node changes its own CIB, and only one of those CIBs survives.
#[test]
fn replies_wait_for_the_sync() {
    let change = || {
        let mut cluster = Cluster::of(vec![config(::cib::empty(CompatLevel::NEWEST)); 3]);
        for index in 0..3 {
            cluster.connect(index, "cib_rw");
            cluster.meet(index);
        }
        cluster.send(0, create("p").to_xml(), true);
        cluster.deliver();
        assert!(cluster.has(0, "p"));
        assert!(cluster.nodes[0].received.is_empty());
        cluster
    };
    let answer = |cluster: &Cluster| {
        let answers = cluster.nodes[0].received.iter().filter(|(_, request, _)| *request == Some(1));
        answers.map(|(_, _, answer)| Reply::from_xml(answer).unwrap().rc).collect::<Vec<_>>()
    };

    let mut cluster = change();
    cluster.sync(1);
    assert_eq!(answer(&cluster), [LegacyRc::OK], "whose CIB is taken has made the change, too");

    // The witnesses of the change have left, and a node with a newer CIB has joined.
    let mut cluster = change();
    cluster.sees(0, &[0], false);
    assert_eq!(answer(&cluster), [LegacyRc::OK], "without quorum nobody can promise more");
    let mut cluster = change();
    cluster.sees(0, &[0, 1], true);
    assert!(answer(&cluster).is_empty());
    cluster.sees(0, &[0, 1, 2], true);
    cluster.nodes[2].core.cib = ::cib::empty(CompatLevel::NEWEST).with_attr("epoch", 9);
    cluster.sync(2);
    assert_eq!(answer(&cluster), [LegacyRc::EAGAIN]);

    // A witness has accepted a newcomer's sync, which this node rejected.
    let mut cluster = change();
    cluster.sees(0, &[0, 1], true);
    cluster.sees(0, &[0, 1, 2], true);
    cluster.nodes[2].core.cib = ::cib::empty(CompatLevel::NEWEST);
    cluster.start_sync(2);
    cluster.deliver_to(&[0]);
    assert!(cluster.has(0, "p"));
    cluster.order.clear();
    cluster.nodes[1].core.cib = ::cib::empty(CompatLevel::NEWEST).with_attr("epoch", 9);
    cluster.sync(1);
    assert!(!cluster.has(0, "p"));
    assert_eq!(answer(&cluster), [LegacyRc::EAGAIN]);

    // There is no DC.
    let mut cluster = change();
    cluster.pass(Duration::from_secs(9));
    assert!(answer(&cluster).is_empty());
    cluster.pass(Duration::from_secs(1));
    assert_eq!(answer(&cluster), [LegacyRc::OK]);
}

#[test]
fn a_minoritys_sync_is_rejected() {
    let mut cluster = Cluster::joined(3);
    cluster.ring(4, &[0, 1, 2]);
    cluster.call(0, create("first"));
    cluster.ring(8, &[0, 1]);
    cluster.ring(8, &[2]);
    cluster.create_apart(&[0, 1], "agreed");
    for name in ["alone", "alone-2", "alone-3"] {
        cluster.create_apart(&[2], name);
    }
    cluster.ring(12, &[0, 1, 2]);
    // The other nodes' CIBs were not compared, so they have to reject the sync.
    cluster.sync(2);
    assert!(cluster.agree() && cluster.has(2, "agreed") && !cluster.has(2, "alone"));
}

/// Both sides reject a late sync. The CIB of the side without quorum outranks the last one synced to all.
#[test]
fn two_rejections_of_one_sync_revert_nothing() {
    let mut cluster = Cluster::joined(3);
    cluster.ring(4, &[0, 1, 2]);
    cluster.call(0, create("first"));
    cluster.sync(0);
    cluster.start_sync(1);
    let late = std::mem::take(&mut cluster.order);
    cluster.ring(8, &[0, 1]);
    cluster.ring(8, &[2]);
    cluster.create_apart(&[0, 1], "agreed");
    cluster.create_apart(&[2], "alone");
    cluster.ring(12, &[0, 1, 2]);
    cluster.order = late;
    cluster.deliver();
    assert!(cluster.nodes[2].logged.iter().any(|(_, line)| line.starts_with("Sending all nodes our CIB")));
    assert!(cluster.has(0, "agreed") && !cluster.has(0, "alone"));
}

/// The nodes that accepted the DC's choice continue at once, and the rejection arrives after that.
#[test]
fn a_winning_rejection_keeps_changes_acknowledged_meanwhile() {
    let mut cluster = Cluster::joined(3);
    cluster.ring(4, &[0, 1, 2]);
    cluster.call(0, create("first"));
    cluster.ring(8, &[0]);
    cluster.ring(8, &[1, 2]);
    cluster.create_apart(&[1, 2], "better");
    cluster.ring(12, &[0, 1, 2]);
    cluster.start_sync(0);
    cluster.deliver_to(&[0, 1, 2]);
    let objections = std::mem::take(&mut cluster.order);
    assert!(cluster.call(0, create("meanwhile")).rc.is_ok());
    assert!(!cluster.has(0, "better"));
    cluster.order = objections;
    cluster.deliver();
    assert!((0..3).all(|index| cluster.has(index, "better") && cluster.has(index, "meanwhile")));
}

/// Removing the last resource is deliberate.
#[test]
fn a_cib_is_blank_until_it_has_had_a_resource() {
    let mut cluster = Cluster::joined(1);
    let is_blank_after_restart = |cluster: &Cluster| {
        let (notes, cib) = (cluster.nodes[0].notes_on_disk.clone(), cluster.nodes[0].core.cib().clone());
        Based::new(Config { notes, ..config(cib) }).replica.metadata().is_blank
    };
    assert!(cluster.call(0, Command::new("cib_bump", 2, option::NONE)).rc.is_ok());
    assert_eq!(is_blank_after_restart(&cluster), Some(true));
    cluster.call(0, create("p"));
    assert!(cluster.call(0, Command::new("cib_erase", 2, option::NONE)).rc.is_ok());
    assert_eq!(is_blank_after_restart(&cluster), Some(false));
}

#[test]
fn a_sync_from_before_a_merge_is_rejected_without_an_answer() {
    let mut cluster = Cluster::joined(3);
    cluster.ring(4, &[0, 1, 2]);
    cluster.sync(0);
    cluster.ring(8, &[0, 1]);
    cluster.ring(8, &[2]);
    cluster.create_apart(&[2], "alone");
    cluster.start_sync(0);
    cluster.ring(12, &[0, 1, 2]);
    cluster.deliver_to(&[0, 1, 2]);
    assert!(cluster.has(2, "alone") && cluster.order.is_empty());
}
