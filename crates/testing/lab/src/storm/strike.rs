// SPDX-License-Identifier: GPL-2.0-or-later
//! Carries out the acts of a fault or a change on the machines that have its roles.

use super::change::Change;
use super::cluster::Cluster;
use super::episode::Blow;
use super::fault::{Act, Target};
use crate::request::{Request, Standstill};
use crate::{names, wait};
use anyhow::{Context, Result};
use std::time::Duration;

/// The limit of a script, with its retries while the machine reboots. An upgrade takes longest.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(240);
/// How long a machine stays off unless it is fenced. This outlasts the fencing delay of two servers.
const POWER_CYCLE: Duration = Duration::from_secs(30);

/// The serving, the idle and the third machine.
pub struct Roles([String; 3]);

/// The fault or change to which an act belongs.
struct Cause<'a> {
    name: &'a str,
    target: Target,
    argument: &'a str,
}

impl Roles {
    pub fn of(cluster: &Cluster) -> Result<Roles> {
        let serving = cluster.watcher.server().context("no node serves")?;
        let members = cluster.testbed.members();
        let at = members.iter().position(|node| *node == serving).context("the server is no member")?;
        let after = |steps: usize| members[(at + steps) % members.len()].clone();
        Ok(Roles([serving, after(1), if members.len() > 2 { after(2) } else { names::node(3) }]))
    }

    /// The machine in a role; for [`Target::All`], the pattern of all ports.
    pub fn machine(&self, role: Target) -> &str {
        let [serving, idle, third] = &self.0;
        match role {
            Target::Serving => serving,
            Target::Idle => idle,
            Target::Third => third,
            Target::All => "node*",
        }
    }

    pub fn carry_out(&self, cluster: &Cluster, blow: &Blow, acts: &[Act]) -> Result<()> {
        let cause = Cause { name: blow.fault.name, target: blow.target, argument: blow.argument() };
        acts.iter().try_for_each(|act| self.act(cluster, &cause, act)).with_context(|| blow.to_string())
    }

    pub fn make(&self, cluster: &Cluster, change: &Change, acts: &[Act]) -> Result<()> {
        let cause = Cause { name: change.name, target: change.target, argument: "" };
        let done = acts.iter().try_for_each(|act| self.act(cluster, &cause, act));
        done.with_context(|| format!("the change {}", change.name))
    }

    fn act(&self, cluster: &Cluster, cause: &Cause<'_>, act: &Act) -> Result<()> {
        let node = self.machine(cause.target);
        let peer = self.machine(if cause.target == Target::Serving { Target::Idle } else { Target::Serving });
        let variables = format!("fault={} node='{node}' peer={peer} n={}", cause.name, cause.argument);
        let ask = |request: Request| cluster.testbed.ask(&request).map(drop);
        let call = |machine: &str, script: &str| {
            let attempt = || cluster.call(SCRIPT_TIMEOUT, machine, &format!("{variables}; {script}"));
            wait::retry(SCRIPT_TIMEOUT, Duration::from_secs(1), attempt).map(drop)
        };
        match act {
            Act::Inside(script) => call(node, script),
            Act::Everywhere(script) => {
                cluster.testbed.members().iter().try_for_each(|node| call(node, script))
            }
            Act::AtBmc(script) => call(&cluster.client(), script),
            Act::Outside(script) => {
                let functions = concat!(include_str!("network.sh"), include_str!("../supervisor/volume.sh"));
                let mut command = cluster.lab().outside()?;
                command.args([
                    "sh",
                    "-ec",
                    &format!("{variables}\n. \"$shared/service.sh\"\n{functions}{script}"),
                ]);
                command.env("shared", &cluster.testbed.shared).env("files", cluster.paths.machine(node));
                dev_support::output(&mut command).map(drop)
            }
            Act::Crash => ask(Request::Crash(node.to_owned())),
            Act::Boot => ask(Request::Boot(node.to_owned())),
            Act::PowerCycle => {
                ask(Request::Crash(node.to_owned()))?;
                wait::until("the fencing", POWER_CYCLE, || cluster.has_power(node))
                    .or_else(|_| ask(Request::Boot(node.to_owned())))
            }
            // Nothing stops the watchdog of a physical server.
            Act::Freeze(_) if cluster.recipe.is_physical => {
                ask(Request::Freeze(Standstill::Hang, node.to_owned()))
            }
            Act::Freeze(standstill) => ask(Request::Freeze(*standstill, node.to_owned())),
            Act::Thaw => {
                cluster.watcher.look(Some(node));
                ask(Request::Thaw(node.to_owned()))
            }
            Act::Wait => {
                std::thread::sleep(Duration::from_secs(cause.argument.parse()?));
                Ok(())
            }
        }
    }
}
