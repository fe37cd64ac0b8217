// SPDX-License-Identifier: GPL-2.0-or-later
//! Waiting for a cluster: until it has settled, until all resources run, and until it is back in its initial state.

use super::cluster::Cluster;
use super::configuration::{MONITOR_INTERVAL_S, STICKINESS};
use super::topology::{HOST, Topology};
use crate::names;
use crate::tour::checker::Checker;
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use anyhow::{Context, Result, ensure};
use std::time::Duration;
use xml::Element;

/// The quiet period after a step: enough for a change to reach the DC.
const STEP_QUIET: Duration = Duration::from_secs(1);
/// The quiet period after a procedure: enough for every monitor to run again.
const FINAL_QUIET: Duration = Duration::from_secs(MONITOR_INTERVAL_S + 1);
/// The time that an idle cluster gets to start missing resources.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the output of `crm_mon`, from the first of these members.
fn status(testbed: &Testbed, members: &[(usize, String)]) -> Result<Element> {
    let (machine, _) = members.first().context("no member is running")?;
    Ok(xml::parse(&testbed.run(&names::node(*machine), "crm_mon --output-as=xml")?)?)
}

/// Succeeds if all these members are online, and one of them is the DC.
fn check_online(testbed: &Testbed, members: &[(usize, String)]) -> Result<()> {
    let status = status(testbed, members)?;
    let nodes = status.child("nodes").context("crm_mon lists no nodes")?;
    let mut has_dc = false;
    for (_, name) in members {
        let node = nodes.elements().find(|node| node.attr("name") == Some(name));
        let is = |flag| node.is_some_and(|node| node.attr(flag) == Some("true"));
        ensure!(is("online") && !is("pending") && !is("unclean"), "{name} is not online");
        has_dc |= is("is_dc");
    }
    ensure!(has_dc, "there is no DC");
    Ok(())
}

impl Cluster {
    fn settle_for(&mut self, quiet: Duration) -> Result<()> {
        let members = self.running_members();
        self.testbed.settle_when(quiet, SETTLE_TIMEOUT, |testbed| check_online(testbed, &members))
    }

    /// Waits until the cluster has settled with all running members online.
    pub fn settle(&mut self) -> Result<()> {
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
        check_online(&self.testbed, &self.running_members())?;
        self.testbed.check_idle()?;
        ensure!(!self.has_failures()?, "the cluster has recorded a failure");
        if self.topology == Topology::Remote {
            let host = self.run(HOST, &format!("crm_resource --locate --quiet --resource {active}"))?;
            ensure!(host.trim() == names::node(HOST), "the connection to {active} is on '{}'", host.trim());
        }
        Ok(())
    }

    /// Whether `crm_mon` lists a failed resource action.
    pub fn has_failures(&self) -> Result<bool> {
        Ok(status(&self.testbed, &self.running_members())?.descend(&["failures", "failure"]).is_some())
    }
}
