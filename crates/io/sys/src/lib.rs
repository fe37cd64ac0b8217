// SPDX-License-Identifier: GPL-2.0-or-later
//! Safe wrappers for all of the project's `unsafe` code: libqb's shared-memory rings ([`Ring`]), GnuTLS
//! ([`TlsSession`]), PAM ([`authenticate`]), the global allocator ([`Allocator`]), ioctls ([`device`]), network
//! namespaces and packet sockets ([`network`]), and process attributes ([`process`]). [`files`] opens paths without
//! following the links of other users.

mod access_list;
mod allocator;
pub mod device;
pub mod files;
mod gnutls;
mod mapping;
pub mod network;
mod pam;
pub mod process;
mod readiness;
mod ring;
mod ring_header;
mod shadow;
mod tls;

pub use access_list::share_with_user;
pub use allocator::{Allocator, expect_heap_growth, release_free_memory};
pub use pam::{Applicant, PamError, Prompt, authenticate, check_account};
pub use readiness::register;
pub use ring::{Ring, RingPaths};
pub use shadow::shadow_password;
pub use tls::{
    CertificateFiles, TlsCredentials, TlsError, TlsSession, TlsSide, TlsTrust, has_system_tls_policy,
};

#[cfg(test)]
#[path = "../tests/abi/mod.rs"]
mod abi;
