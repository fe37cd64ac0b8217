// SPDX-License-Identifier: GPL-2.0-or-later
//! The recipes of the package, moved to the lab's network.

macro_rules! packaged {
    ($name:literal) => {
        include_str!(concat!("../../../../packaging/root/usr/share/systole/recipes/", $name))
    };
}

pub const POSTGRESQL: &str = packaged!("postgresql.crm");
pub const GALERA: &str = packaged!("galera.crm");

/// Replaces the manual's addresses with the lab's.
pub fn adapted(text: &str) -> String {
    text.replace("10.0.0.11", "10.0.0.100").replace("10.0.0.", "10.99.0.")
}
