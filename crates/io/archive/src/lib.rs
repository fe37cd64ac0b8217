// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads compressed files, and the archives and folders of `crm_report`, `sos` and `pcs config backup`, within limits.
//!
//! Formats are recognised by content. Archives are streamed and never extracted: a member's path is only a label, so
//! `..`, absolute paths and links lead nowhere.

mod budget;
mod folder;
mod layout;
mod stream;
mod tarball;
mod walk;

#[cfg(test)]
mod tests;

pub use budget::Budget;
pub use layout::{Kind, is_report_folder};
pub use stream::{Compression, Stream, decompressed, open, read_bounded};
pub use walk::{Content, Member, Walk, walk};
