// SPDX-License-Identifier: GPL-2.0-or-later
//! Receives complete datagrams, with the sender's credentials if the socket has `SO_PASSCRED`.

use nix::sys::socket::{ControlMessageOwned, MsgFlags, recvmsg};
use std::cell::RefCell;
use std::io::{self, IoSliceMut};
use std::os::fd::{AsRawFd, RawFd};
use tokio::io::Interest;
use tokio::net::UnixDatagram;

/// Larger than any permitted datagram, so truncation indicates a protocol violation.
const BUFFER_BYTES: usize = 1 << 20;

/// The exact size of an `SCM_CREDENTIALS` message (a 16-byte header and three 4-byte IDs, aligned to 8), so that
/// nothing else fits.
const CREDENTIALS_BYTES: usize = 32;

/// A buffer for control messages, aligned for `struct cmsghdr`.
#[repr(align(8))]
struct Control([u8; CREDENTIALS_BYTES]);

thread_local! {
    /// Shared by all connections of a thread. Each datagram is copied out at its actual size. A zeroed allocation, unlike
    /// a resized one, takes memory only for the pages that a datagram has filled.
    static BUFFER: RefCell<Vec<u8>> = RefCell::new(vec![0; BUFFER_BYTES]);
}

/// A datagram and its sender's user ID.
#[derive(Debug)]
pub struct Datagram {
    pub bytes: Vec<u8>,
    /// `None` if no credentials were attached.
    pub uid: Option<u32>,
}

/// Waits for the next datagram. Cancel-safe.
pub async fn receive(socket: &UnixDatagram) -> io::Result<Datagram> {
    socket.async_io(Interest::READABLE, || receive_now(socket.as_raw_fd())).await
}

/// Receives a datagram without blocking, or fails with [`io::ErrorKind::WouldBlock`].
///
/// Passed file descriptors are not accepted: the control buffer fits only the credentials, and further ancillary
/// data is an error.
pub fn receive_now(socket: RawFd) -> io::Result<Datagram> {
    BUFFER.with_borrow_mut(|buffer| {
        let mut control = Control([0; CREDENTIALS_BYTES]);
        let mut slices = [IoSliceMut::new(buffer)];
        let flags = MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_CMSG_CLOEXEC;
        let received = recvmsg::<()>(socket, &mut slices, Some(&mut control.0), flags)?;
        let uid = received.cmsgs()?.find_map(|message| match message {
            ControlMessageOwned::ScmCredentials(credentials) => Some(credentials.uid()),
            _ => None,
        });
        if received.flags.contains(MsgFlags::MSG_TRUNC) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "datagram exceeds the negotiated size"));
        }
        let bytes = received.bytes;
        Ok(Datagram { bytes: buffer.get(..bytes).unwrap_or_default().to_vec(), uid })
    })
}
