// SPDX-License-Identifier: GPL-2.0-or-later
//! Watches an IP address and the link that carries it; see rtnetlink(7).

use crate::hub::Subscribers;
use crate::{Sources, Subscription, Unavailable};
use netlink_packet_core::{NetlinkBuffer, Parseable};
use netlink_packet_route::AddressFamily;
use netlink_packet_route::address::{AddressAttribute, AddressMessage};
use netlink_packet_route::link::{LinkFlags, LinkHeader};
use netlink_sys::protocols::NETLINK_ROUTE;
use netlink_sys::{Socket, SocketAddr};
use nix::libc;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// The size of the receive buffer, as netlink(7) recommends. Longer datagrams are truncated and ignored.
const DATAGRAM_MAX: usize = 32 << 10;

/// The subject of a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    AddressRemoved(IpAddr),
    /// The link with this index is down, or has no carrier.
    LinkDown(u32),
}

/// The interface that has an address.
struct Link {
    name: String,
    index: u32,
}

pub(crate) async fn subscribe(sources: Arc<Sources>, address: IpAddr) -> Result<Subscription, Unavailable> {
    let subscribers = sources.netlink.open(async { open().map_err(no_netlink) }, serve).await?;
    let mut removals = subscribers.add(Key::AddressRemoved(address));
    let Some(link) = sources.blocking(move || link_of(address)).await? else {
        return Ok(crate::completed(format!("address {address} is on no interface")));
    };
    let mut link_failures = subscribers.add(Key::LinkDown(link.index));
    Ok(Box::pin(async move {
        let closed = |_| no_netlink("the socket was closed");
        loop {
            tokio::select! {
                biased;
                removed = removals.changed() => removed.map_err(closed)?,
                failed = link_failures.changed() => {
                    failed.map_err(closed)?;
                    return Ok(format!("link {} is down", link.name).into());
                }
            }
            // The address may be back already, or the wake-up may stand for lost notifications.
            let current = sources.blocking(move || link_of(address)).await?;
            if current.is_none_or(|current| current.index != link.index) {
                return Ok(format!("address {address} was removed from {}", link.name).into());
            }
        }
    }))
}

fn no_netlink(error: impl std::fmt::Display) -> Unavailable {
    Unavailable(format!("no address can be watched through netlink: {error}"))
}

fn link_of(address: IpAddr) -> Result<Option<Link>, Unavailable> {
    let found = nix::ifaddrs::getifaddrs().map_err(no_netlink)?.find(|interface| {
        interface.address.is_some_and(|own| match address {
            IpAddr::V4(address) => own.as_sockaddr_in().is_some_and(|own| own.ip() == address),
            IpAddr::V6(address) => own.as_sockaddr_in6().is_some_and(|own| own.ip() == address),
        })
    });
    Ok(found.and_then(|interface| {
        // An IPv4 address is listed under its label, such as `eth0:web`.
        let name = interface.interface_name.split(':').next()?.to_owned();
        Some(Link { index: nix::net::if_::if_nametoindex(name.as_str()).ok()?, name })
    }))
}

fn open() -> io::Result<AsyncFd<Socket>> {
    let groups = libc::RTMGRP_LINK | libc::RTMGRP_IPV4_IFADDR | libc::RTMGRP_IPV6_IFADDR;
    let mut socket = Socket::new(NETLINK_ROUTE)?;
    socket.bind(&SocketAddr::new(0, groups.unsigned_abs()))?;
    socket.set_non_blocking(true)?;
    crate::register(socket, Interest::READABLE)
}

async fn serve(socket: AsyncFd<Socket>, subscribers: Arc<Subscribers<Key>>) {
    let mut datagram = Vec::with_capacity(DATAGRAM_MAX);
    while !subscribers.is_unused() {
        datagram.clear();
        match socket.async_io(Interest::READABLE, |socket| socket.recv(&mut datagram, 0)).await {
            Ok(_) => keys(&datagram).iter().for_each(|key| subscribers.wake(key)),
            // The kernel has dropped notifications.
            Err(error) if error.raw_os_error() == Some(libc::ENOBUFS) => {
                subscribers.wake_if(|key| matches!(key, Key::AddressRemoved(_)));
            }
            Err(_) => return,
        }
    }
}

fn keys(mut datagram: &[u8]) -> Vec<Key> {
    let mut keys = Vec::new();
    // `new_checked` rejects a length below that of the header, so each round makes progress.
    while let Ok(message) = NetlinkBuffer::new_checked(datagram) {
        match message.message_type() {
            libc::RTM_DELADDR => {
                let attributes = AddressMessage::parse(message.payload()).unwrap_or_default().attributes;
                keys.extend(attributes.into_iter().filter_map(|attribute| match attribute {
                    AddressAttribute::Address(address) | AddressAttribute::Local(address) => {
                        Some(Key::AddressRemoved(address))
                    }
                    _ => None,
                }));
            }
            // A deleted link needs no case: its addresses are removed first.
            libc::RTM_NEWLINK => {
                let is_down = |link: &LinkHeader| {
                    link.interface_family == AddressFamily::Unspec && !link.flags.contains(LinkFlags::Running)
                };
                let link = LinkHeader::parse(message.payload()).ok().filter(is_down);
                keys.extend(link.map(|link| Key::LinkDown(link.index)));
            }
            _ => {}
        }
        datagram = datagram.get((message.length() as usize).next_multiple_of(4)..).unwrap_or_default();
    }
    keys
}
