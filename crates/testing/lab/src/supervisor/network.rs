// SPDX-License-Identifier: GPL-2.0-or-later
//! The lab's network: a bridge with a port per machine, in an isolated network namespace. A cut drops all traffic of a
//! port or between two ports, and persists across power cuts.

use anyhow::{Context, Result};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::Write as _;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

pub const BRIDGE: &str = "lab0";

/// A port and the peer that it is cut off from; `None` for all peers.
type Cut = (String, Option<String>);

pub struct Network(Mutex<BTreeSet<Cut>>);

impl Network {
    pub fn make() -> Result<Network> {
        // Without a fixed MAC address, the bridge would take that of one of its current ports.
        for words in [
            "link set lo up",
            "link add lab0 address 02:00:00:00:00:fe type bridge",
            "address add 10.99.0.254/24 dev lab0",
            "link set lab0 up",
        ] {
            dev_support::check(Command::new("ip").args(words.split(' ')))?;
        }
        Ok(Network(Mutex::default()))
    }

    pub fn cut(&self, node: &str, other: Option<&str>) -> Result<()> {
        self.change(|cuts| {
            cuts.insert((port(node), other.map(port)));
        })
    }

    pub fn heal(&self) -> Result<()> {
        self.change(BTreeSet::clear)
    }

    fn change(&self, change: impl FnOnce(&mut BTreeSet<Cut>)) -> Result<()> {
        let mut cuts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut cuts);
        let mut nft = Command::new("nft").args(["-f", "-"]).stdin(Stdio::piped()).spawn()?;
        nft.stdin.take().context("nft has no stdin")?.write_all(rules(&cuts).as_bytes())?;
        anyhow::ensure!(nft.wait()?.success(), "nft rejected the rules for the network cuts");
        Ok(())
    }
}

/// The port of a machine, by the name that systemd-nspawn gives it.
pub fn port(node: &str) -> String {
    format!("vb-{node}")
}

/// Creates the port of a virtual machine, and returns its name.
pub fn add_tap(node: &str) -> Result<String> {
    let tap = port(node);
    dev_support::check(Command::new("ip").args(["tuntap", "add", &tap, "mode", "tap"]))?;
    dev_support::check(Command::new("ip").args(["link", "set", &tap, "master", BRIDGE, "up"]))?;
    Ok(tap)
}

/// Returns an nftables script that replaces the previous rules with these cuts.
fn rules(cuts: &BTreeSet<Cut>) -> String {
    let (mut from, mut to, mut between) = (String::new(), String::new(), String::new());
    for (port, other) in cuts {
        if let Some(other) = other {
            let _ =
                writeln!(between, "iifname {port} oifname {other} drop; iifname {other} oifname {port} drop");
        } else {
            let _ = writeln!(from, "iifname {port} drop");
            let _ = writeln!(to, "oifname {port} drop");
        }
    }
    format!(
        "table bridge cuts\ndelete table bridge cuts\ntable bridge cuts {{\n\
         chain from {{ type filter hook prerouting priority 0\n{from}}}\n\
         chain to {{ type filter hook postrouting priority 0\n{to}}}\n\
         chain between {{ type filter hook forward priority 0\n{between}}}\n}}\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_cut_both_ways_and_a_machine_from_everyone() {
        let cuts = BTreeSet::from([(port("node1"), None), (port("node2"), Some(port("node3")))]);
        let rules = rules(&cuts);
        for rule in [
            "hook prerouting priority 0\niifname vb-node1 drop\n",
            "hook postrouting priority 0\noifname vb-node1 drop\n",
            "iifname vb-node2 oifname vb-node3 drop; iifname vb-node3 oifname vb-node2 drop",
        ] {
            assert!(rules.contains(rule), "{rules}");
        }
        assert!(!super::rules(&BTreeSet::new()).contains("drop"));
    }
}
