// SPDX-License-Identifier: GPL-2.0-or-later
//! Watches a service from outside the cluster: its processes in the kernel's table, and a client on the node that has the address.

use super::catalog::Package;
use crate::handle::Lab;
use crate::runner::lock;
use crate::twin::values::NODES;
use crate::wait::{self, POLL_INTERVAL};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

pub const ADDRESS: &str = "10.99.0.100";
/// A process counts once it is seen twice, which leaves out a check of the configuration, such as `nginx -t`.
const PROCESS_INTERVAL: Duration = Duration::from_millis(250);
const CLIENT_INTERVAL: Duration = Duration::from_secs(1);
/// The time for a service to answer once the cluster has settled.
const READY_TIMEOUT: Duration = Duration::from_secs(15);
const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);

/// A node, a process ID, and the start time that tells boots apart.
type Process = (&'static str, i32, u64);

/// The observations since [`Watcher::begin`].
#[derive(Clone, Default)]
pub struct Seen {
    first: BTreeSet<Process>,
    latest: BTreeSet<Process>,
    /// The client connects now, even if it otherwise keeps away.
    is_asked: bool,
    pub has_run_twice: bool,
    pub outage: Duration,
    /// The start of the client's last request that was served.
    pub served: Option<Instant>,
}

impl Seen {
    pub fn runs_twice(&self) -> bool {
        NODES.iter().all(|node| self.latest.iter().any(|process| process.0 == *node))
    }

    /// Whether none of the first processes is left.
    pub fn was_stopped(&self) -> bool {
        !self.first.is_empty() && self.first.is_disjoint(&self.latest)
    }
}

/// Observes a cluster's machines from threads, which end after it is dropped.
pub struct Watcher(Arc<Mutex<Seen>>);

impl Watcher {
    pub fn start(lab: &Lab, package: &Package) -> Watcher {
        let seen = Arc::default();
        let (name, client) = (package.process, package.client);
        // A client would start such a service again during each stop, for which Pacemaker fences the node.
        let keeps_away = package.has_socket();
        let (own_lab, own_seen) = (lab.clone(), Arc::downgrade(&seen));
        std::thread::spawn(move || follow_processes(&own_lab, name, &own_seen));
        let (own_lab, own_seen) = (lab.clone(), Arc::downgrade(&seen));
        std::thread::spawn(move || run_client(&own_lab, client, keeps_away, &own_seen));
        Watcher(seen)
    }

    pub fn begin(&self) {
        // The last request may only just have started the service.
        std::thread::sleep(4 * PROCESS_INTERVAL);
        let mut seen = lock(&self.0);
        (seen.first, seen.has_run_twice, seen.outage) = (seen.latest.clone(), false, Duration::ZERO);
    }

    /// Returns whether a new request of the client is served in time.
    pub fn await_client(&self) -> bool {
        let now = Instant::now();
        lock(&self.0).is_asked = true;
        let is_served =
            wait::until("a request", READY_TIMEOUT, || Ok(lock(&self.0).served > Some(now))).is_ok();
        lock(&self.0).is_asked = false;
        is_served
    }

    pub fn seen(&self) -> Seen {
        lock(&self.0).clone()
    }
}

/// Returns the node that has the address.
pub fn serving(lab: &Lab) -> Option<&'static str> {
    NODES.into_iter().find(|node| {
        let routes = lab.root(node).map(|root| std::fs::read_to_string(root.join("proc/1/net/fib_trie")));
        matches!(routes, Ok(Ok(routes)) if routes.contains(ADDRESS))
    })
}

/// A node that is off has none.
fn processes(lab: &Lab, node: &'static str, name: &str) -> Vec<Process> {
    let table = lab.root(node).ok().and_then(|root| process_table::all_below(root.join("proc")).ok());
    let stats = table.into_iter().flatten().filter_map(|process| process.stat().ok());
    // The steps' commands belong to no session of the machine. An init script has its service's name.
    let own = stats.filter(|stat| stat.comm == name && stat.session != 0 && !process_table::is_dead(stat));
    own.map(|stat| (node, stat.pid, stat.starttime)).collect()
}

fn follow_processes(lab: &Lab, name: &str, seen: &Weak<Mutex<Seen>>) {
    let mut before = BTreeSet::new();
    loop {
        let now = BTreeSet::from_iter(NODES.into_iter().flat_map(|node| processes(lab, node, name)));
        let Some(seen) = seen.upgrade() else { return };
        {
            let mut seen = lock(&seen);
            seen.latest = &before & &now;
            seen.has_run_twice |= seen.runs_twice();
        }
        before = now;
        std::thread::sleep(PROCESS_INTERVAL);
    }
}

fn run_client(lab: &Lab, client: &str, keeps_away: bool, seen: &Weak<Mutex<Seen>>) {
    while let Some(seen) = seen.upgrade() {
        if keeps_away && !lock(&seen).is_asked {
            std::thread::sleep(POLL_INTERVAL);
            continue;
        }
        let began = Instant::now();
        let is_served = serving(lab).is_some_and(|node| lab.run(CLIENT_TIMEOUT, node, client).is_ok());
        {
            let mut seen = lock(&seen);
            if is_served {
                seen.served = Some(began);
            } else {
                seen.outage += began.elapsed() + CLIENT_INTERVAL;
            }
        }
        std::thread::sleep(CLIENT_INTERVAL);
    }
}
