// SPDX-License-Identifier: GPL-2.0-or-later
//! The bytes on the handshake's stream that announce requests and events in rings.
//!
//! libqb reads exactly one for each message (`qb_ipcc_event_recv` in `lib/ipcc.c`), so none may be lost. Our readers
//! ignore the count, and check the ring before each wait.

use crate::stream_socket::StreamSocket;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The bytes that one system call sends or discards.
const BATCH: usize = 256;

/// The number of messages whose byte has not been sent.
#[derive(Debug, Default)]
pub struct WakeUps(AtomicUsize);

impl WakeUps {
    /// Counts one more message, which [`WakeUps::flush`] announces.
    pub fn add(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    /// Sends as many as fit.
    pub fn flush(&self, stream: &StreamSocket) -> io::Result<()> {
        loop {
            match stream.send_some(&[1; BATCH][..self.0.load(Ordering::Relaxed).min(BATCH)])? {
                0 => return Ok(()),
                sent => self.0.fetch_sub(sent, Ordering::Relaxed),
            };
        }
    }

    pub fn is_flushed(&self) -> bool {
        self.0.load(Ordering::Relaxed) == 0
    }
}

/// Waits for bytes, and discards some. Fails if the peer has disconnected.
pub async fn woken(stream: &StreamSocket) -> io::Result<()> {
    stream.receive(|| stream.receive_now(&mut [0; BATCH])).await
}

/// Waits until the peer closes the stream, discarding its data.
pub async fn hang_up(stream: &StreamSocket) {
    while woken(stream).await.is_ok() {}
}
