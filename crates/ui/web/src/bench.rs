// SPDX-License-Identifier: GPL-2.0-or-later
//! The demo's power and network controls.

/// A demo machine.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, schemars::JsonSchema)]
pub struct Machine {
    pub node: String,
    /// The machine is powered on.
    pub power: bool,
    /// The network link is up.
    pub cable: bool,
}

/// Control over the demo machines.
pub trait Bench: Send + Sync {
    fn machines(&self) -> Vec<Machine>;
    /// Returns the node that currently serves clients, if any.
    fn served_by(&self) -> Option<String>;
    /// Switches the power without notifying the cluster.
    fn set_power(&self, node: &str, on: bool) -> Result<(), String>;
    /// Plugs the cable in, or pulls it out.
    fn set_cable(&self, node: &str, plugged: bool) -> Result<(), String>;
}
