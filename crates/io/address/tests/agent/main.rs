// SPDX-License-Identifier: GPL-2.0-or-later
//! The agent against the kernel, a neighbour and the distribution's `IPaddr2`. Each test has its own namespaces.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test's helpers panic as the test does")]

/// Defines a test whose body runs in the network of [`network::isolated`].
macro_rules! network_test {
    ($name:ident, $body:expr) => {
        #[test]
        fn $name() {
            crate::network::isolated($body);
        }
    };
}

mod announcements;
mod failures;
mod ipaddr2;
mod meta_data;
mod network;
