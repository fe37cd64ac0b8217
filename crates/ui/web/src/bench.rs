// SPDX-License-Identifier: GPL-2.0-or-later
//! What stands around a cluster that is there to be tried out: a power switch, and network cables.

/// A machine of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Machine {
    /// Its node's name.
    pub node: String,
    /// It has power.
    pub power: bool,
    /// Its network cable is plugged in.
    pub cable: bool,
}

/// Whoever can reach them.
pub trait Bench: Send + Sync {
    /// All machines.
    fn machines(&self) -> Vec<Machine>;
    /// Which node serves the clients just now; none if nobody does.
    fn served_by(&self) -> Option<String>;
    /// Gives power, or takes it without a word to the cluster.
    fn set_power(&self, node: &str, on: bool) -> Result<(), String>;
    /// Plugs the cable in, or pulls it out.
    fn set_cable(&self, node: &str, plugged: bool) -> Result<(), String>;
}
