// SPDX-License-Identifier: GPL-2.0-or-later
//! Waiting for a cluster: until it has settled, until all resources run, and until it is back in its initial state.

use super::cluster::Cluster;
use super::configuration::{MONITOR_INTERVAL_S, STICKINESS};
use super::topology::{HOST, Topology};
use crate::names;
use crate::tour::checker::Checker;
use crate::tour::event::{self, Event};
use crate::tour::testbed::SETTLE_TIMEOUT;
use anyhow::{Context, Result, bail, ensure};
use std::time::{Duration, Instant};
use xml::Element;

/// The pause between two queries. Each starts tools in a machine, which costs CPU time that other labs need.
const POLL_INTERVAL: Duration = Duration::from_millis(700);
/// The quiet period after a step: enough for a change to reach the DC.
const STEP_QUIET: Duration = Duration::from_secs(1);
/// The quiet period after a procedure: enough for every monitor to run again.
const FINAL_QUIET: Duration = Duration::from_secs(MONITOR_INTERVAL_S + 1);
/// The time that an idle cluster gets to start missing resources.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);

impl Cluster {
    /// Returns the output of `crm_mon`, from the first member that should be running.
    fn status(&self) -> Result<Element> {
        let (machine, _) = self.running_members().next().context("no member is running")?;
        Ok(xml::parse(&self.run(*machine, "crm_mon --output-as=xml")?)?)
    }

    /// Succeeds if all running members are online and the DC is idle.
    fn check_idle(&self) -> Result<()> {
        let status = self.status()?;
        let nodes = status.child("nodes").context("crm_mon lists no nodes")?;
        let mut dc = None;
        for (machine, name) in self.running_members() {
            let node = nodes.elements().find(|node| node.attr("name") == Some(name));
            let is = |flag| node.is_some_and(|node| node.attr(flag) == Some("true"));
            ensure!(is("online") && !is("pending") && !is("unclean"), "{name} is not online");
            dc = dc.or(is("is_dc").then_some((*machine, name)));
        }
        let (machine, name) = dc.context("there is no DC")?;
        let state = self.run(machine, &format!("crmadmin --timeout 5000 --status {name} 2>&1"))?;
        ensure!(state.contains("S_IDLE"), "the DC is not idle");
        Ok(())
    }

    /// Counts the events of the trace other than monitors.
    fn activity(&self) -> Result<usize> {
        let is_monitor = |event: &Event| matches!(event, Event::Done { action, .. } if action == "monitor");
        Ok(self
            .testbed
            .history()?
            .lines()
            .filter_map(event::parse)
            .filter(|entry| !is_monitor(&entry.event))
            .count())
    }

    fn settle_for(&self, quiet: Duration) -> Result<()> {
        let end = Instant::now() + SETTLE_TIMEOUT;
        loop {
            let settled = self.check_idle().and_then(|()| {
                let before = self.activity()?;
                std::thread::sleep(quiet);
                self.check_idle()?;
                ensure!(self.activity()? == before, "agents are still being called");
                Ok(())
            });
            match settled {
                Ok(()) => return Ok(()),
                Err(error) if Instant::now() > end => {
                    bail!("the cluster did not settle within {} s: {error:#}", SETTLE_TIMEOUT.as_secs())
                }
                Err(_) => std::thread::sleep(POLL_INTERVAL),
            }
        }
    }

    /// Waits until all running members are online and the DC stays idle.
    pub fn settle(&self) -> Result<()> {
        self.settle_for(STEP_QUIET)
    }

    /// Returns a test for whether the service, and an instance of the clone on every node, are running.
    fn is_complete(&self) -> impl Fn(&Checker) -> bool + use<> {
        let nodes = self.machines().len();
        move |checker| {
            checker.runs("data").len() == 1
                && checker.runs("store").len() == nodes
                && checker.promoted("store").len() == 1
        }
    }

    /// Waits until all resources run and the cluster has settled. Resources that stay stopped are no error here: they
    /// show in the outcome, since Pacemaker may leave them stopped too.
    pub fn recover(&mut self) -> Result<()> {
        self.recover_for(STEP_QUIET)
    }

    /// Like [`Cluster::recover`], and long enough to see the effects of the next monitors.
    pub fn finish(&mut self) -> Result<()> {
        self.recover_for(FINAL_QUIET)
    }

    fn recover_for(&mut self, quiet: Duration) -> Result<()> {
        let is_complete = self.is_complete();
        // Reading the trace is much cheaper than querying the cluster, so it comes first.
        let _ = self.testbed.until("all resources run", RECOVERY_TIMEOUT, &is_complete);
        self.settle_for(quiet)?;
        if !is_complete(self.testbed.read_trace()?)
            && self.testbed.until("all resources run", RECOVERY_TIMEOUT, &is_complete).is_ok()
        {
            self.settle_for(quiet)?;
        }
        Ok(())
    }

    /// Moves the resources to their preferred nodes, and verifies the state in which every procedure begins: all
    /// resources running there, all nodes online, no failure recorded.
    pub fn reset(&mut self) -> Result<()> {
        if self.check_initial_state().is_ok() {
            return Ok(());
        }
        self.recover()?;
        for stickiness in ["0", STICKINESS] {
            if stickiness == "0" && self.check_initial_state().is_ok() {
                break;
            }
            self.run(
                HOST,
                &format!(
                    "crm_attribute --type rsc_defaults --name resource-stickiness --update {stickiness}"
                ),
            )?;
            self.recover()?;
        }
        self.check_initial_state()
    }

    fn check_initial_state(&mut self) -> Result<()> {
        let (is_complete, active) = (self.is_complete(), names::node(self.topology.active()));
        let checker = self.testbed.read_trace()?;
        ensure!(is_complete(checker), "not all resources are running");
        ensure!(
            checker.runs("data") == [active.as_str()] && checker.promoted("store") == [active.as_str()],
            "the service is not on {active}"
        );
        self.check_idle()?;
        ensure!(!self.has_failures()?, "the cluster has recorded a failure");
        if self.topology == Topology::Remote {
            let host = self.run(HOST, &format!("crm_resource --locate --quiet --resource {active}"))?;
            ensure!(host.trim() == names::node(HOST), "the connection to {active} is on '{}'", host.trim());
        }
        Ok(())
    }

    /// Whether `crm_mon` lists a failed resource action.
    pub fn has_failures(&self) -> Result<bool> {
        Ok(self.status()?.descend(&["failures", "failure"]).is_some())
    }
}
