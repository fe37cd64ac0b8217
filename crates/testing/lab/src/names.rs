// SPDX-License-Identifier: GPL-2.0-or-later
//! Host names and IP addresses of the machines.

use anyhow::{Context, Result};

/// The highest machine number. The addresses above it are for services.
pub const MAX: usize = 99;

/// The name of the machine with this number; the first is 1.
pub fn node(number: usize) -> String {
    format!("node{number}")
}

/// The IP address of the machine with this number.
pub fn address(number: usize) -> String {
    format!("10.99.0.{number}")
}

/// Parses a machine's number or name, and returns the name.
pub fn read(text: &str) -> Result<String> {
    let number: usize = text
        .strip_prefix("node")
        .unwrap_or(text)
        .parse()
        .ok()
        .filter(|number| (1..=MAX).contains(number))
        .with_context(|| {
            format!("invalid machine '{text}': expected a number or name, such as 1 or node1")
        })?;
    Ok(node(number))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_machine_is_known_by_number_and_name() {
        assert_eq!(super::read("2").unwrap(), "node2");
        assert_eq!(super::read("node12").unwrap(), "node12");
        for wrong in ["", "0", "node", "node0", "100", "n1", "node1x"] {
            assert!(super::read(wrong).is_err(), "{wrong}");
        }
    }
}
