// SPDX-License-Identifier: GPL-2.0-or-later
//! `--for-real`: gives the test its way to the fencer, Corosync and SBD, and shows what it has proved.

use super::report::count;
use super::stage::{self, CLIENT, Stage};
use crate::drill::evidence::machine_of;
use ::advice::drill::Ring;
use ::advice::rehearse::{Device, seconds};
use cib_client::attributes;
use diagnostics::Failure;
use messages::attrd::{AttrdError, Body, QueryReply};
use messages::fencer::{ActionResult, HistoryEntry, POWER_TEST_CLIENT};
use model::sbd::{TEST_PROGRESS_ATTRIBUTE, WatchdogTest};
use model::{ExitCode, NodeName};
use operations::Equipment;
use operations::core::proof::{FencerAccess, Proof};
use output::{Entry, Message};
use scheduler::Cluster;
use std::time::Duration;

struct Fencer {
    /// The time for a device or a node to answer.
    timeout_s: u32,
    stage: Option<Stage>,
}

pub(super) fn equipment(timeout_s: u32) -> Equipment {
    Equipment { fencer: Some(Box::new(Fencer { timeout_s, stage: None })), ..Equipment::default() }
}

impl Fencer {
    fn stage(&mut self) -> Result<&mut Stage, Failure> {
        let stage = self.stage.take().map_or_else(|| Stage::open(self.timeout_s), Ok)?;
        Ok(self.stage.insert(stage))
    }
}

impl FencerAccess for Fencer {
    fn ring(&mut self, cluster: &Cluster) -> Result<Ring, String> {
        reports::probe::local_ring(cluster)
    }

    fn machine_of(&mut self, cluster: &Cluster, node: &NodeName) -> Option<u64> {
        machine_of(cluster, node, self.timeout_s)
    }

    fn is_fabric(&mut self, agent: &str) -> bool {
        stage::is_fabric(agent)
    }

    fn request(&mut self, node: &NodeName, action: &str, is_power_test: bool) -> Result<(), Failure> {
        let client = if is_power_test { POWER_TEST_CLIENT } else { CLIENT };
        self.stage.insert(Stage::open_as(client, self.timeout_s)?).request_fencing(node, action)
    }

    fn result(&mut self, patience: Duration) -> Result<Option<ActionResult>, Failure> {
        self.stage()?.fencing_result(patience)
    }

    fn is_off(&mut self, host: &str, device: &Device, node: &NodeName) -> Result<Option<bool>, Failure> {
        self.stage()?.is_off(host, device, node)
    }

    fn history(&mut self, node: &NodeName) -> Result<Vec<HistoryEntry>, Failure> {
        self.stage()?.history(node)
    }

    fn watchdog_report(&mut self, node: &NodeName) -> Result<Option<WatchdogTest>, Failure> {
        let query =
            Body::Query { name: Some(TEST_PROGRESS_ATTRIBUTE.to_owned()), host: Some(node.to_string()) };
        match QueryReply::from_xml(&attributes::ask(CLIENT, query)?) {
            Ok(reply) => Ok(reply.values.into_iter().find_map(|(_, value)| WatchdogTest::parse(&value?))),
            Err(AttrdError::NoSuchAttribute) => Ok(None),
            Err(error) => Err(Failure::new(ExitCode::ERROR, error)),
        }
    }
}

pub(super) struct Passed<'p>(pub &'p NodeName, pub &'p Proof);

impl Message for Passed<'_> {
    fn text(&self, quiet: bool) -> String {
        let node = self.0;
        let next = |lead: &str| match quiet {
            true => String::new(),
            false => format!("{lead}After it rejoins, run: systole node undrain {node}\n"),
        };
        match self.1 {
            Proof::Device { took_ms, confirmed_by, stays_off, .. } => {
                let next = stays_off.as_ref().map_or_else(
                    || next("Powered on again. "),
                    |why| format!("Power it on manually: {why}\n"),
                );
                format!("{node} was off after {}, confirmed by {confirmed_by}\n{next}", seconds(*took_ms))
            }
            Proof::Watchdog { unfed_ms, timeout_ms } => {
                let [took, timeout] = [*unfed_ms, *timeout_ms].map(|ms| seconds(ms.into()));
                format!("The watchdog of {node} fired after {took}; its timeout is {timeout}\n{}", next(""))
            }
        }
    }

    fn entry(&self) -> Option<Entry> {
        let entry = |name, ms| Entry::new(name).attr("node", self.0.as_str()).attr("ms", count(ms));
        Some(match self.1 {
            Proof::Device { took_ms, evidence, confirmed_by, stays_off } => entry("proof", *took_ms)
                .attr_opt("evidence", evidence.as_ref())
                .attr("witness", confirmed_by)
                .attr("on", stays_off.is_none()),
            Proof::Watchdog { unfed_ms, timeout_ms } => {
                entry("watchdog_proof", (*unfed_ms).into()).attr("timeout_ms", count((*timeout_ms).into()))
            }
        })
    }
}
