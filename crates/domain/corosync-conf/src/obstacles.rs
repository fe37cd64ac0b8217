// SPDX-License-Identifier: GPL-2.0-or-later
//! The settings that stand in the way of Corosync 3.2, by `exec/totemconfig.c` of its release 3.2.0. A build with
//! `--enable-unencrypted` and `--enable-udpu` behaves like 3.1.

use crate::{Conf, sections};
use std::fmt;

/// The remedy for all obstacles. Nodes with different transports or ciphers cannot talk to each other.
pub const OBSTACLE_REMEDY: &str = "stop the cluster, copy one key of corosync-keygen to all nodes, and set transport: knet, \
    crypto_cipher: aes256 and crypto_hash: sha256 in totem, without any knet_transport";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// `totem_config_read` knows only knet.
    Transport(String),
    /// `totem_get_crypto` refuses this line, which turns encryption or signatures off.
    Unencrypted(String),
    /// The defaults in `totem_get_crypto` were `none`, and are now aes256 and sha256.
    ChangedDefault,
    /// `get_interface_params` warns of it, and refuses it if libknet has dropped it.
    Sctp,
}

impl Obstacle {
    /// Whether Corosync certainly does not start with it.
    pub const fn is_refused(&self) -> bool {
        matches!(self, Obstacle::Transport(_) | Obstacle::Unencrypted(_))
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("corosync.conf ")?;
        match self {
            Obstacle::Transport(name) => write!(f, "has 'transport: {name}', which Corosync 3.2 refuses by default"),
            Obstacle::Unencrypted(line) => write!(f, "has '{line}', which Corosync 3.2 refuses by default"),
            Obstacle::ChangedDefault => f.write_str(
                "sets no crypto_cipher, so Corosync 3.2 encrypts by default: it needs a key, and cannot join older nodes",
            ),
            Obstacle::Sctp => f.write_str("has 'knet_transport: sctp', which Corosync 3.2 refuses if its libknet lacks SCTP"),
        }
    }
}

/// Whether the output of `corosync -v` is that of a build with these restrictions.
pub fn enforces_encryption(version: &str) -> bool {
    version.split_whitespace().any(|word| word == "enforce_encryption")
}

impl Conf {
    /// `is_enforced`: see [`enforces_encryption`]. Such a Corosync has the new defaults already.
    pub fn obstacles(&self, is_enforced: bool) -> Vec<Obstacle> {
        let totem = |name| self.value(&["totem"], name);
        let transport = totem("transport").filter(|_| !self.is_knet());
        let mut found = Vec::from_iter(transport.map(|name| Obstacle::Transport(name.to_owned())));
        let turns_off = |name| match (totem(name), totem("secauth")) {
            (Some("none"), _) => Some(format!("{name}: none")),
            (None, Some(secauth)) if secauth != "on" => Some(format!("secauth: {secauth}")),
            _ => None,
        };
        match ["crypto_cipher", "crypto_hash"].into_iter().find_map(turns_off) {
            Some(line) => found.push(Obstacle::Unencrypted(line)),
            None if is_enforced || totem("crypto_cipher").or(totem("secauth")).is_some() => {}
            None => found.push(Obstacle::ChangedDefault),
        }
        if sections(self.text()).iter().any(|it| it.value("knet_transport") == Some("sctp")) {
            found.push(Obstacle::Sctp);
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_encrypted_knet_has_no_obstacle() {
        let off = |line: &str| Obstacle::Unencrypted(line.to_owned());
        let obstacles = |lines: &str, is_enforced| {
            Conf::new(format!("totem {{\n{}\n}}\n", lines.replace('|', "\n"))).obstacles(is_enforced)
        };
        for (lines, expected) in [
            ("transport: knet|crypto_cipher: aes256|crypto_hash: sha256", vec![]),
            ("secauth: on", vec![]),
            ("secauth: off|crypto_cipher: aes128|crypto_hash: sha1", vec![]),
            ("crypto_cipher: none|crypto_hash: none", vec![off("crypto_cipher: none")]),
            ("secauth: on|crypto_cipher: none", vec![off("crypto_cipher: none")]),
            ("secauth: off|crypto_cipher: aes256", vec![off("secauth: off")]),
            ("# crypto_cipher: aes256", vec![Obstacle::ChangedDefault]),
            ("crypto_hash: sha256", vec![Obstacle::ChangedDefault]),
            ("transport: udpu|secauth: off", vec![Obstacle::Transport("udpu".into()), off("secauth: off")]),
            ("secauth: on|interface {|knet_transport: sctp|}", vec![Obstacle::Sctp]),
        ] {
            assert_eq!(obstacles(lines, false), expected, "{lines}");
        }
        assert_eq!(obstacles("", true), []);
    }
}
