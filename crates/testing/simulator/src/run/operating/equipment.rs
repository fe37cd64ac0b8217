// SPDX-License-Identifier: GPL-2.0-or-later
//! The witness and the fencer, as a simulated operation reaches them.

use super::worker::Worker;
use crate::fault::Fault;
use crate::topology::Feature;
use advice::rehearse::Device;
use diagnostics::Failure;
use messages::core::{ClusterNode, Member, Membership, Service};
use messages::fencer::{self, ActionResult, Command, Fence, HistoryEntry, Reply, Request};
use model::sbd::WatchdogTest;
use model::witness::{Place, REPORT_ATTRIBUTE};
use model::{ExitCode, NodeName};
use operations::core::proof::FencerAccess;
use operations::core::witness::{Ring, WitnessAccess};
use scheduler::Cluster;
use std::time::Duration;
use xml::Element;

/// The time that a witness or the fencer takes to answer.
const ROUND_TRIP: Duration = Duration::from_millis(40);

fn unreachable(whom: &str) -> Failure {
    Failure::new(ExitCode::UNAVAILABLE, format_args!("{whom} does not answer"))
}

impl Worker<'_, '_> {
    /// Adds the attributes that the arbiters' shells publish.
    pub fn with_witness_reports(&self, mut cib: Element) -> Element {
        for state in cib.child_or_insert("status").elements_mut() {
            let node = state.attr("uname").filter(|node| self.run.world.can_hear(self.desk, node));
            let Some(report) = node.and_then(|node| self.run.world.witness_report(node)) else { continue };
            let pair = Element::new("nvpair").with_attr("id", "report").with_attr("name", REPORT_ATTRIBUTE);
            let set = state.child_or_insert("transient_attributes").child_or_insert("instance_attributes");
            set.push(pair.with_attr("value", report.to_string()));
            if set.id().is_none() {
                set.set_attr("id", "reports");
            }
        }
        cib
    }

    fn ask_witness(&mut self) -> Result<(), Failure> {
        self.pass(ROUND_TRIP);
        let is_reached = !self.is_dead() && self.run.world.reaches_witness(self.desk);
        is_reached.then_some(()).ok_or_else(|| unreachable("the witness"))
    }

    fn tell_fencer(&mut self, request: Request) -> Result<i32, Failure> {
        let command = Command::new(request, 1, fencer::options::SYNC, 60).to_xml();
        self.run.world.tell(self.desk, Service::Fenced, command).ok_or_else(|| unreachable("the fencer"))
    }
}

impl WitnessAccess for Worker<'_, '_> {
    fn ring(&mut self) -> Result<Ring, Failure> {
        let world = &self.run.world;
        let member = |(name, id): (&String, u32)| {
            let is_member = world.runs_corosync(name) && world.can_hear(self.desk, name);
            Member::new(ClusterNode { id, name: name.as_str().into() }, is_member, false)
        };
        let (nodes, ring) =
            (self.run.names.iter().zip(1..).map(member).collect(), world.ring_number(self.desk));
        let membership = Membership {
            generation: 1,
            ring: ring.unwrap_or(0),
            quorate: true,
            basis: Default::default(),
            nodes,
        };
        Ok(Ring {
            cluster_name: String::new(),
            local: self.desk.into(),
            membership,
            has_quorum_device: false,
        })
    }

    fn has_diskless_sbd(&self) -> bool {
        self.run.world.physics.topology.has(Feature::Watchdog)
    }

    fn new_place(&mut self, _: &str, _: &str) -> Result<Place, Failure> {
        Ok(self.run.world.new_witness_place())
    }

    fn prove(&mut self, _: &Place) -> Result<(), Failure> {
        self.ask_witness()
    }

    fn delete(&mut self, place: &Place) -> Result<(), Failure> {
        self.ask_witness().map(|()| self.run.world.delete_witness_record(place))
    }
}

impl FencerAccess for Worker<'_, '_> {
    fn ring(&mut self, _: &Cluster) -> Result<advice::drill::Ring, String> {
        Ok(advice::drill::Ring::default())
    }

    fn machine_of(&mut self, _: &Cluster, _: &NodeName) -> Option<u64> {
        None
    }

    fn is_fabric(&mut self, _: &str) -> bool {
        false
    }

    fn request(&mut self, node: &NodeName, action: &str, is_power_test: bool) -> Result<(), Failure> {
        self.run.causes.add(self.run.clock(), &Fault::Fence(self.desk.to_owned(), node.to_string()));
        let client_name = if is_power_test { fencer::POWER_TEST_CLIENT } else { "operator" }.to_owned();
        self.tell_fencer(Request::Register { client_name })?;
        let fence = Fence { target: node.to_string(), action: action.to_owned(), ..Fence::default() };
        self.fencing = Some(self.tell_fencer(Request::Fence(fence))?);
        Ok(())
    }

    fn result(&mut self, patience: Duration) -> Result<Option<ActionResult>, Failure> {
        self.pass(patience);
        let request = self.fencing.filter(|_| self.run.world.runs(self.desk, Service::Fenced));
        let answer = self.run.world.take_answer(request.ok_or_else(|| unreachable("the fencer"))?);
        Ok(answer.as_ref().map(ActionResult::read))
    }

    fn is_off(&mut self, _: &str, _: &Device, node: &NodeName) -> Result<Option<bool>, Failure> {
        Ok(Some(!self.run.world.physics.has_power(node)))
    }

    fn history(&mut self, node: &NodeName) -> Result<Vec<HistoryEntry>, Failure> {
        let request = self.tell_fencer(Request::History { target: Some(node.to_string()), known: None })?;
        self.pass(ROUND_TRIP);
        let answer = self.run.world.take_answer(request).ok_or_else(|| unreachable("the fencer"))?;
        Ok(Reply::from_xml(&answer)
            .and_then(|it| it.data)
            .as_ref()
            .map(fencer::history_from_xml)
            .unwrap_or_default()
            .0)
    }

    fn watchdog_report(&mut self, node: &NodeName) -> Result<Option<WatchdogTest>, Failure> {
        Ok(self.run.world.watchdog_test(node).filter(|_| self.run.world.can_hear(self.desk, node)))
    }
}
