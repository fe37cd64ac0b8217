// SPDX-License-Identifier: GPL-2.0-or-later
//! The engine against a real Corosync with one node, in network, mount and PID namespaces of its own.
//!
//! For another processor, `SYSTOLE_TEST_RUNNER` names the emulator, and `QEMU_LD_PREFIX` the tree with that
//! processor's Corosync.

use crate::corosync::{Group, Map, Shutdown};
use crate::{Cluster, ClusterEvent};
use dev_support::Namespaces;
use std::time::Duration;
use xml::Element;

/// Set inside the namespaces.
const COROSYNC: &str = "SYSTOLE_TEST_COROSYNC";

const CONFIGURATION: &str = "\
totem {\n version: 2\n cluster_name: test\n transport: udpu\n}
quorum {\n provider: corosync_votequorum\n}
system {\n sched_rr: no\n move_to_root_cgroup: no\n state_dir: /run\n}
logging {\n to_syslog: no\n to_stderr: yes\n blackbox: off\n}
nodelist {\n node {\n name: n1\n nodeid: 258\n ring0_addr: 127.0.0.1\n }\n}
";

/// Starts Corosync, then the test. Corosync ends with the PID namespace.
const SCRIPT: &str = r#"
ip link set lo up && mount -t tmpfs none /run && mount -t tmpfs none /dev/shm || exit
printf %s "$CONFIGURATION" >/run/corosync.conf
$SYSTOLE_TEST_RUNNER "$SYSTOLE_TEST_COROSYNC" -f -c /run/corosync.conf &
$SYSTOLE_TEST_RUNNER "$@"
"#;

#[tokio::test]
async fn a_real_corosync_serves_us() {
    if std::env::var_os(COROSYNC).is_some() {
        return tokio::time::timeout(Duration::from_secs(120), converse()).await.unwrap();
    }
    let corosync = format!("{}/usr/sbin/corosync", std::env::var("QEMU_LD_PREFIX").unwrap_or_default());
    if dev_support::all_installed(&[("ip", "iproute2"), (&corosync, "corosync")])
        && let Some(namespaces) =
            Namespaces::as_root(&["--net", "--mount", "--pid", "--fork", "--mount-proc"])
    {
        let settings = [format!("{COROSYNC}={corosync}"), format!("CONFIGURATION={CONFIGURATION}")];
        namespaces.rerun(&["env", &settings[0], &settings[1], "sh", "-c", SCRIPT, "sh"]);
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

    Shutdown::force().await.unwrap();
    assert!(shutdown.next_request().await.is_err());
    while !matches!(group.next().await, ClusterEvent::Lost { .. }) {}
}
