// SPDX-License-Identifier: GPL-2.0-or-later
//! The engine against a real Corosync.

use crate::corosync::{Group, Map, Shutdown, await_delivery};
use crate::{Cluster, ClusterEvent};
use std::time::Duration;
use xml::Element;

#[tokio::test]
async fn a_real_corosync_serves_us() {
    if dev_support::rerun_beside_corosync().is_some() {
        tokio::time::timeout(Duration::from_secs(120), converse()).await.unwrap();
    }
}

async fn converse() {
    let mut shutdown = loop {
        match Shutdown::watch().await {
            Ok(shutdown) => break shutdown,
            Err(crate::JoinError::CorosyncUnreachable) => tokio::time::sleep(Duration::from_millis(50)).await,
            Err(error) => panic!("{error}"),
        }
    };
    let mut map = Map::open().await.unwrap();
    assert_eq!(map.get("nodelist.node.0.nodeid").await.unwrap().as_deref(), Some("258"));
    assert_eq!(map.set_byte("uidgid.gid.4711", 1).await.unwrap(), Ok(()));
    assert_eq!(map.get("uidgid.gid.4711").await.unwrap().as_deref(), Some("1"));
    assert_eq!(map.get("no.such.key").await.unwrap(), None);
    // Several batches of requests, each ending at another place.
    let mut keys = Vec::new();
    for number in 0..70 {
        assert_eq!(map.keys("test.").await.unwrap(), keys);
        keys.push(format!("test.{number:02}"));
        assert_eq!(map.set_byte(&keys[number], 1).await.unwrap(), Ok(()));
    }

    let mut group = Group::join("unused", "crmd").await.unwrap();
    let ClusterEvent::Joined { local } = group.next().await else { panic!("not joined") };
    assert_eq!((local.id, &*local.name), (258, "n1"));
    assert!(matches!(group.next().await, ClusterEvent::Named { name } if name == "test"));
    while !matches!(group.next().await, ClusterEvent::Membership(now) if now.quorate && now.peers().eq([&local]))
    {
    }
    // Enough bytes to wrap around the shared rings.
    for round in 0..25 {
        let sent = Element::new("m").with_attr("round", round).with_attr("text", "x".repeat(100_001));
        group.queue(None, &sent).unwrap();
        group.release();
        let received = loop {
            if let ClusterEvent::Message { from, message } = group.next().await {
                break (from, message);
            }
        };
        assert!(received == (local.clone(), sent));
    }
    // More than may be in flight, and more wake-ups than one system call sends.
    let batch = Vec::from_iter((0..2000).map(|number| Element::new("m").with_attr("number", number)));
    batch.iter().for_each(|message| group.queue(None, message).unwrap());
    group.release();
    for sent in batch {
        assert!(matches!(group.next().await, ClusterEvent::Message { message, .. } if message == sent));
    }

    for _ in 0..3 {
        await_delivery().await.unwrap();
    }

    Shutdown::force().await.unwrap();
    assert!(shutdown.next_request().await.is_err());
    while !matches!(group.next().await, ClusterEvent::Lost { .. }) {}
}
