// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the CIB for the arbiter, and keeps its report there. All of this may block, so it has a thread of its own.

use crate::core::{Input, Situation};
use cib_client::CibSession;
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::attrd::{Body, Message, Update};
use model::options::cluster::WITNESS;
use model::witness::{REPORT_ATTRIBUTE, Report};
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use xml::Element;

const CLIENT_NAME: &str = "systole-arbiter";
const INTERVAL: Duration = Duration::from_millis(500);
/// The pause while the cluster has no witness.
const IDLE_INTERVAL: Duration = Duration::from_secs(3);
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns when the configuration names a witness, or a node reports on one. That node needs this one's consent to drop its pact (rule W6).
pub fn await_witness() {
    let signs = [
        format!("/cib/configuration/crm_config/cluster_property_set/nvpair[@name='{}']", WITNESS.name()),
        format!("/cib/status/node_state/transient_attributes/instance_attributes/nvpair[@name='{REPORT_ATTRIBUTE}']"),
    ]
    .join("|");
    loop {
        if let Ok(mut cib) = CibSession::open(CLIENT_NAME) {
            while let Ok(found) = cib.read_xpath(&signs) {
                if found.is_ok() {
                    return;
                }
                std::thread::sleep(IDLE_INTERVAL);
            }
        }
        std::thread::sleep(IDLE_INTERVAL);
    }
}

pub struct Observer {
    pub local: u32,
    pub options: ClientOptions,
    pub inputs: mpsc::UnboundedSender<Input>,
    pub report: watch::Receiver<Option<Report>>,
}

impl Observer {
    /// Runs until the arbiter ends.
    pub fn run(&self) {
        loop {
            if let Ok(cib) = CibSession::open(CLIENT_NAME) {
                self.follow(cib);
            }
            if self.inputs.send(Input::Situation(None)).is_err() {
                return;
            }
            std::thread::sleep(INTERVAL);
        }
    }

    /// Returns when the connection is lost.
    fn follow(&self, mut cib: CibSession) -> Option<()> {
        let (mut version, mut shown) = (None, None);
        loop {
            let root = Some(cib.read_root().ok()??);
            if std::mem::replace(&mut version, root.clone()) != root {
                let situation =
                    Situation::of(&scheduler::unpack(&cib.query().ok()?, cib_client::now()).0, self.local);
                shown = situation.report.clone();
                self.inputs.send(Input::Situation(Some(situation))).ok()?;
            }
            std::thread::sleep(INTERVAL);
            // A failure leaves the difference, so it is repeated.
            let report = self.report.borrow().clone();
            if report != shown {
                self.publish(report);
            }
        }
    }

    fn publish(&self, report: Option<Report>) -> Option<Element> {
        let update = report.map_or(Update::unset(REPORT_ATTRIBUTE), |report| {
            Update::set(REPORT_ATTRIBUTE, &report.to_string())
        });
        let message = Message::new(CLIENT_NAME, Body::Update(vec![update])).to_xml("create_attrd_op");
        Client::connect("attrd", &self.options).ok()?.request(&message, Some(REPLY_TIMEOUT)).ok()
    }
}
