// SPDX-License-Identifier: GPL-2.0-or-later
//! What has to be done with memory by hand; the only crate with `unsafe`.
//!
//! Decides: how a message gets into one of libqb's rings and out of it ([`Ring`]), which allocator a program has
//! ([`Allocator`]), how the kernel is asked what only ioctl(2) and its like can ask ([`device`], [`process`]), and PAM who somebody is
//! ([`authenticate`]); and speaks with GnuTLS ([`TlsSession`]). Given: names, open files. Leaves to others: all that is safe.

mod allocator;
pub mod device;
mod gnutls;
mod pam;
pub mod process;
mod ring;
mod ring_header;
mod tls;

pub use allocator::Allocator;
pub use pam::{PamError, authenticate};
pub use ring::Ring;
pub use tls::{
    CertificateFiles, TlsCredentials, TlsError, TlsSession, TlsSide, TlsTrust, has_system_tls_policy,
};

#[cfg(test)]
#[path = "../tests/abi/mod.rs"]
mod abi;
