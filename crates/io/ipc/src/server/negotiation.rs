// SPDX-License-Identifier: GPL-2.0-or-later
//! Chooses a client's transport and message size.

use crate::options::{MESSAGE_SIZE, REQUESTED_MESSAGE_SIZE};
use crate::wire::Transport;
use std::fs;

/// The largest message in a ring, in bytes. A message of that size is a compressed one.
const RING_MESSAGE_SIZE_MAX: u32 = 32 << 20;
/// The largest size that an unprivileged client gets by asking. Its rings count as the daemon's memory.
const UNPRIVILEGED_WISH_MAX: u32 = REQUESTED_MESSAGE_SIZE;

/// The transport for a client that names none.
///
/// libqb's clients must get shared memory: with sockets they poll a descriptor that never hangs up, and so miss the
/// server's end (`qb_ipcc_fd_get` in `lib/ipcc.c`). May block.
pub fn transport(message_size: u32, pid: u32) -> Transport {
    if is_earlier_release(message_size, pid) { Transport::Sockets } else { Transport::SharedMemory }
}

/// Systole 0.1.0 has only the socket transport, and its request equals libqb's to the byte. But it has just looked up the
/// server's user on a thread of Tokio, whose name any user may read. Later releases also work if `/proc` hides them.
fn is_earlier_release(message_size: u32, pid: u32) -> bool {
    let has_tokio = || {
        let mut threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
        threads
            .any(|thread| fs::read(thread.path().join("comm")).is_ok_and(|name| name == b"tokio-rt-worker\n"))
    };
    [MESSAGE_SIZE, REQUESTED_MESSAGE_SIZE].contains(&message_size) && has_tokio()
}

/// As in libqb, the larger of the client's wish and the server's setting, but within limits.
pub fn ring_message_size(wish: u32, configured: Option<u32>, is_privileged: bool) -> u32 {
    let wish = if is_privileged { wish } else { wish.min(UNPRIVILEGED_WISH_MAX) };
    wish.max(configured.unwrap_or(0)).clamp(MESSAGE_SIZE, RING_MESSAGE_SIZE_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ring_sizes_follow_wish_and_setting_within_limits() {
        assert_eq!(ring_message_size(0, Some(9), true), MESSAGE_SIZE);
        assert_eq!(ring_message_size(5 << 20, None, true), 5 << 20);
        assert_eq!(ring_message_size(u32::MAX, None, true), RING_MESSAGE_SIZE_MAX);
        assert_eq!(ring_message_size(u32::MAX, None, false), UNPRIVILEGED_WISH_MAX);
        assert_eq!(ring_message_size(0, Some(5 << 20), false), 5 << 20);
    }
}
