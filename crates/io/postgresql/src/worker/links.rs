// SPDX-License-Identifier: GPL-2.0-or-later
//! Looks for the signs that a member of a pair is the one that is cut off (rule D20). A name can take long to resolve, so that is
//! the work of a thread.

use crate::journal::log;
use nix::ifaddrs::{InterfaceAddress, getifaddrs};
use nix::net::if_::InterfaceFlags;
use process_table::net::RouteEntries;
use replication::{Links, Router};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs as _, UdpSocket};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_millis(500);
/// The pause between two questions to the router, and (below) to the resolver.
const ROUTER_INTERVAL: Duration = Duration::from_secs(2);
const NAME_INTERVAL: Duration = Duration::from_secs(60);

struct Shared {
    asks_router: bool,
    links: Links,
}

/// The partner's host, and the thread's findings. That ends when they are dropped.
#[derive(Default)]
pub struct LinkWatch(Option<(String, Arc<Mutex<Shared>>)>);

fn locked(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

impl LinkWatch {
    pub fn look(&mut self, partner: Option<&str>) -> Links {
        self.0.take_if(|(host, _)| Some(host.as_str()) != partner);
        if let (None, Some(host)) = (&self.0, partner) {
            let shared = Arc::new(Mutex::new(Shared { asks_router: false, links: Links::default() }));
            let (name, watched) = (host.to_owned(), Arc::downgrade(&shared));
            match std::thread::Builder::new().spawn(move || watch(&name, &watched)) {
                Ok(_) => self.0 = Some((host.to_owned(), shared)),
                Err(error) => log(format_args!("Could not watch the network: {error}")),
            }
        }
        self.0.as_ref().map(|(_, shared)| locked(shared).links).unwrap_or_default()
    }

    pub fn ask_router(&self, asks_router: bool) {
        if let Some((_, shared)) = &self.0 {
            locked(shared).asks_router = asks_router;
        }
    }
}

/// A network manager removes the addresses and routes of a card without a carrier, so both the card and the router are remembered.
fn watch(host: &str, watched: &Weak<Mutex<Shared>>) {
    let (mut card, mut router, mut answer) = (None::<String>, None, None::<(Router, Instant)>);
    let mut resolved_at = None::<Instant>;
    while let Some(shared) = watched.upgrade() {
        let addresses = Vec::from_iter(getifaddrs().into_iter().flatten());
        let is_running = |it: &InterfaceAddress| it.flags.contains(InterfaceFlags::IFF_RUNNING);
        let has_carrier =
            |card: &String| addresses.iter().any(|it| it.interface_name == *card && is_running(it));
        if card.as_ref().is_none_or(has_carrier) && resolved_at.is_none_or(|at| at.elapsed() > NAME_INTERVAL)
        {
            card = card_towards(host, &addresses).or(card);
            resolved_at = card.as_ref().map(|_| Instant::now());
        }
        locked(&shared).links.lacks_carrier = card.as_ref().is_some_and(|card| !has_carrier(card));

        router = default_router().or(router);
        let is_asked = locked(&shared).asks_router;
        answer.take_if(|(_, at)| !is_asked || at.elapsed() > ROUTER_INTERVAL);
        let state = match router {
            None => Router::Absent,
            Some(router) if is_asked => answer.get_or_insert_with(|| (ping(router), Instant::now())).0,
            Some(_) => Router::Unasked,
        };
        locked(&shared).links.router = state;
        drop(shared);
        std::thread::sleep(INTERVAL);
    }
}

/// To connect a datagram socket sends nothing, and chooses the route (udp(7)).
fn card_towards(host: &str, addresses: &[InterfaceAddress]) -> Option<String> {
    let partner = (host, 1).to_socket_addrs().ok()?.next()?;
    let any =
        if partner.is_ipv4() { IpAddr::from(Ipv4Addr::UNSPECIFIED) } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind(SocketAddr::new(any, 0)).ok()?;
    let own = socket.connect(partner).and_then(|()| socket.local_addr()).ok()?.ip();
    let ip = |it: &InterfaceAddress| {
        let address = it.address?;
        address
            .as_sockaddr_in()
            .map(|it| IpAddr::from(it.ip()))
            .or(address.as_sockaddr_in6().map(|it| it.ip().into()))
    };
    Some(addresses.iter().find(|it| ip(it) == Some(own))?.interface_name.clone())
}

fn default_router() -> Option<Ipv4Addr> {
    let routes = process_table::parse::<RouteEntries>("/proc/net/route").ok()?.0.into_iter();
    let defaults = routes.filter(|route| route.mask.is_unspecified() && !route.gateway.is_unspecified());
    Some(defaults.min_by_key(|route| route.metrics)?.gateway)
}

/// ping(8) ends at the first answer, or after a second.
fn ping(router: Ipv4Addr) -> Router {
    let mut ping = Command::new("ping");
    ping.args(["-n", "-c1", "-i0.3", "-w1", &router.to_string()]).stdout(Stdio::null()).stderr(Stdio::null());
    match ping.status() {
        Ok(status) if status.success() => Router::Answers,
        Ok(_) => Router::Silent,
        Err(_) => Router::Absent,
    }
}
