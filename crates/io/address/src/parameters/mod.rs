// SPDX-License-Identifier: GPL-2.0-or-later
//! The resource's parameters. Names, defaults and formats are those of `IPaddr2` in resource-agents 4.12 and later.
//!
//! [`Identity`] and [`Options`] are parsed separately: a stop that failed over an invalid option would get the node
//! fenced.

mod identity;
mod options;
#[cfg(test)]
mod tests;

pub use agents::native::Parameters;
pub use identity::Identity;
pub use options::{Broadcast, Options, refuse_shared_address};
