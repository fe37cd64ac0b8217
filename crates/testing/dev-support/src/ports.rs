// SPDX-License-Identifier: GPL-2.0-or-later
//! Ports for servers that a test cannot hand a bound socket.

use anyhow::{Context, Result};
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// Below the default `ip_local_port_range` (ip(7)), so that the kernel assigns none of them to another socket.
const PORTS: Range<u16> = 24000..25000;

/// Returns a free TCP and UDP port, which no other test gets while this process lives.
pub fn reserve_port() -> Result<u16> {
    let reserve = |port: u16| {
        let claim =
            UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(format!("systole-test-port-{port}"))?)?;
        TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        UdpSocket::bind((Ipv4Addr::LOCALHOST, port))?;
        std::mem::forget(claim);
        std::io::Result::Ok(port)
    };
    PORTS
        .into_iter()
        .find_map(|port| reserve(port).ok())
        .with_context(|| format!("no port in {PORTS:?} is free"))
}
