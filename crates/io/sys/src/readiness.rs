// SPDX-License-Identifier: GPL-2.0-or-later
//! Registers descriptors for which Tokio has no type of its own.

use std::io;
use std::os::fd::AsRawFd;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// Has the current runtime watch a descriptor, which `owner` must neither close nor change until it is dropped.
// Tokio's replacement is `unsafe` for that condition, and callers outside this crate cannot use `unsafe`.
#[allow(deprecated)]
pub fn register<T: AsRawFd>(owner: T, interest: Interest) -> io::Result<AsyncFd<T>> {
    AsyncFd::with_interest(owner, interest)
}
