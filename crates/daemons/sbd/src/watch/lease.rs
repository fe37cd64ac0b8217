// SPDX-License-Identifier: GPL-2.0-or-later
//! The inquisitor's connection to the lease's process group. It is a thread rather than a servant, because the promise in a beacon has
//! to bind the feeder of the watchdog before the beacon leaves.

use crate::Context;
use crate::core::inquisitor::Event;
use crate::core::lease::{Beacon, GROUP, Input, RingSettings};
use cluster::corosync::Map;
use cluster::{Address, Cluster, ClusterEvent};
use model::Level;
use model::sbd::LeaseTimes;
use std::sync::mpsc::Sender;
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::sleep;

/// A longer `token` lengthens the lease this long after Corosync's reload.
const SETTINGS_INTERVAL: Duration = Duration::from_millis(500);

/// The keys with which a partition can have quorum without a majority of the listed votes, see votequorum(5).
const SMALL_QUORUM_KEYS: [&str; 5] = [
    "quorum.device.model",
    "quorum.two_node",
    "quorum.auto_tie_breaker",
    "quorum.last_man_standing",
    "quorum.allow_downscale",
];

/// Starts the thread, and returns its queue of beacons to send.
pub fn start(context: Context, events: Sender<Event>) -> UnboundedSender<Beacon> {
    let (beacons, mut outgoing) = unbounded_channel();
    std::thread::spawn(move || {
        // The receiver is dropped only when the process exits.
        let report = |input| drop(events.send(Event::Lease(input)));
        match tokio::runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => {
                runtime
                    .block_on(async {
                        tokio::join!(
                            stay_in_group(&context, &mut outgoing, &report),
                            follow_settings(&context, &report)
                        )
                    })
                    .0
            }
            Err(error) => {
                context.log.write("sbd", Level::Error, &format!("Cannot take part in leases: {error}"))
            }
        }
    });
    beacons
}

async fn stay_in_group(context: &Context, outgoing: &mut UnboundedReceiver<Beacon>, report: &impl Fn(Input)) {
    while !outgoing.is_closed() {
        if let Ok(group) = cluster::join(&context.cluster, &context.node, GROUP).await {
            let reason = relay(group, outgoing, report).await;
            context.log.write("sbd", Level::Warning, &format!("Lost the group of the leases: {reason}"));
            report(Input::Disconnected);
        }
        sleep(LeaseTimes::INTERVAL_MIN).await;
        while outgoing.try_recv().is_ok() {}
    }
}

/// Passes events and beacons on, and returns why the connection has ended.
async fn relay(
    mut group: Box<dyn Cluster>,
    outgoing: &mut UnboundedReceiver<Beacon>,
    report: &impl Fn(Input),
) -> String {
    loop {
        tokio::select! {
            event = group.next() => match event {
                ClusterEvent::Joined { local } => report(Input::Joined(local.id)),
                ClusterEvent::Membership(membership) => report(Input::Membership(membership)),
                ClusterEvent::Message { from, message } => {
                    Beacon::from_xml(&message).into_iter().for_each(|beacon| report(Input::Beacon(from.id, beacon)));
                }
                ClusterEvent::Lost { reason } | ClusterEvent::Misconfigured { reason } => return reason,
                ClusterEvent::Named { .. } | ClusterEvent::QuorumUnknown => {}
            },
            Some(beacon) = outgoing.recv() => match group.queue(None, &beacon.to_xml()) {
                Ok(()) => group.release(),
                Err(error) => return error.to_string(),
            },
        }
    }
}

async fn follow_settings(context: &Context, report: &impl Fn(Input)) {
    if context.cluster != Address::Corosync {
        // The hub sees a node's connection close at once.
        let settings =
            RingSettings { detection: Duration::ZERO, has_small_quorums: false, expected_votes: None };
        return report(Input::Settings(settings));
    }
    loop {
        if let Ok(mut map) = Map::open().await {
            while let Some(settings) = read_settings(&mut map).await {
                report(Input::Settings(settings));
                sleep(SETTINGS_INTERVAL).await;
            }
        }
        sleep(SETTINGS_INTERVAL).await;
    }
}

async fn read_settings(map: &mut Map) -> Option<RingSettings> {
    let mut has_small_quorums = false;
    for key in SMALL_QUORUM_KEYS {
        has_small_quorums |= map.get(key).await.ok()?.is_some_and(|value| !matches!(&*value, "" | "0"));
    }
    // It follows `corosync-quorumtool -e` (`update_ev_barrier` in Corosync's `votequorum.c`).
    let expected = map.get("runtime.votequorum.ev_barrier").await.ok()?;
    let expected_votes = expected.and_then(|votes| votes.parse().ok());
    Some(RingSettings { detection: runtime::ring_change_time(map).await?, has_small_quorums, expected_votes })
}
