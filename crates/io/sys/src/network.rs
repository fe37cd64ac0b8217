// SPDX-License-Identifier: GPL-2.0-or-later
//! Network namespaces and addresses of packet sockets, which have no safe wrapper among our dependencies.

use nix::libc;
use nix::sys::socket::{LinkAddr, SockaddrLike as _};
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd as _;

/// Moves the calling thread into the network namespace that the file refers to, see setns(2).
pub fn enter_namespace(namespace: &File) -> io::Result<()> {
    // SAFETY: the call takes no pointers, and the descriptor is open while `namespace` is borrowed.
    let result = unsafe { libc::setns(namespace.as_raw_fd(), libc::CLONE_NEWNET) };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Builds the `sockaddr_ll` of an Ethernet destination on an interface, see packet(7). `protocol` is the EtherType in
/// native byte order.
pub fn ethernet_address(interface: u32, protocol: u16, destination: [u8; 6]) -> io::Result<LinkAddr> {
    let [a, b, c, d, e, f] = destination;
    let address = libc::sockaddr_ll {
        sll_family: libc::AF_PACKET as libc::sa_family_t,
        sll_protocol: protocol.to_be(),
        sll_ifindex: interface.cast_signed(),
        sll_hatype: 0,
        sll_pkttype: 0,
        sll_halen: 6,
        sll_addr: [a, b, c, d, e, f, 0, 0],
    };
    // SAFETY: the pointer is to an initialized `sockaddr_ll`, which `from_raw` copies.
    let address = unsafe { LinkAddr::from_raw((&raw const address).cast(), None) };
    address.ok_or_else(|| io::ErrorKind::InvalidInput.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_protocol_is_in_network_byte_order() {
        let address = ethernet_address(7, 0x0806, [1, 2, 3, 4, 5, 6]).unwrap();
        assert_eq!(address.protocol().to_ne_bytes(), [0x08, 0x06]);
        assert_eq!((address.ifindex(), address.addr()), (7, Some([1, 2, 3, 4, 5, 6])));
    }

    #[test]
    fn an_ordinary_file_is_no_namespace() {
        assert!(enter_namespace(&tempfile::tempfile().unwrap()).is_err());
    }
}
