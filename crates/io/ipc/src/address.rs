// SPDX-License-Identifier: GPL-2.0-or-later
//! Abstract socket addresses, padded with NULs to their full length as in libqb.

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// Bytes of an abstract name.
pub const NAME_BYTES: usize = 107;

/// Pads a name with NULs; `None` if it is too long.
pub fn padded(name: &str) -> Option<[u8; NAME_BYTES]> {
    let mut bytes = [0; NAME_BYTES];
    bytes.get_mut(..name.len())?.copy_from_slice(name.as_bytes());
    Some(bytes)
}

/// The padded abstract address for a name.
pub fn address(name: &str) -> io::Result<SocketAddr> {
    let bytes = padded(name).ok_or_else(|| io::Error::from(io::ErrorKind::InvalidInput))?;
    SocketAddr::from_abstract_name(bytes)
}

/// Binds a non-blocking datagram socket that can send `message_size` bytes at once.
pub fn datagram_socket(name: &str, message_size: u32) -> io::Result<UnixDatagram> {
    let socket = UnixDatagram::bind_addr(&address(name)?)?;
    socket.set_nonblocking(true)?;
    enlarge_send_buffer(&socket, message_size);
    Ok(socket)
}

/// Best effort: the default buffer holds one message of the negotiated size; a larger one only avoids waiting.
pub fn enlarge_send_buffer(socket: &impl std::os::fd::AsFd, message_size: u32) {
    let wish = (message_size as usize).saturating_mul(8);
    let _ = nix::sys::socket::setsockopt(socket, nix::sys::socket::sockopt::SndBuf, &wish);
}
