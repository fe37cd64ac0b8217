// SPDX-License-Identifier: GPL-2.0-or-later
//! The waiver of a member of a pair that is stopped or gives way (rule D20). No worker may be running.

use crate::account::as_root;
use crate::attributes::{Attributes, parsed};
use crate::channel::{Channel, Note};
use crate::cib;
use crate::journal::log;
use crate::mandate::MandateFile;
use crate::resource::Resource;
use agents::native::{Error, Result, tolerate};
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::controller::Envelope;
use model::{CompatLevel, NodeName};
use replication::{Attribute, Proof, Report, Reports, is_restarting, is_summoned, waiver};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, Instant};
use xml::Element;

/// The time that the other member gets to note a waiver. The attribute is gone once this node has shut down.
const NOTICE_TIME: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Has the cluster probe the resource on the other member's node, where no worker runs that could read the summons.
pub fn summon(resource: &Resource, partner: &NodeName) {
    log(format_args!("Asking {partner}, which does not run the resource, to agree that it is out of date"));
    let primitive = Element::new("primitive").with_attr("id", &resource.id).with_attr("class", "ocf");
    let primitive = primitive.with_attr("provider", "systole").with_attr("type", crate::NAME);
    let request = Envelope::forget_history(crate::NAME, std::process::id(), primitive, partner, partner);
    let request = request.to_xml(crate::NAME, CompatLevel::NEWEST.feature_set());
    let sent = as_root(|| Client::connect("crmd", &ClientOptions::from_environment()))
        .map_err(|error| error.to_string())
        .and_then(|mut client| {
            client.request(&request, Some(NOTICE_TIME)).map_err(|error| error.to_string())
        });
    if let Err(error) = sent {
        log(format_args!("The controller does not answer: {error}"));
    }
}

pub struct Parting<'r> {
    resource: &'r Resource,
    attributes: Attributes<'r>,
    own: Report,
}

impl<'r> Parting<'r> {
    /// Call this while the server still runs, so that a primary's commits do not wait for it at all.
    pub fn begin(resource: &'r Resource) -> Parting<'r> {
        let mut attributes = Attributes::new(resource);
        let mut parting = Parting { resource, own: attributes.own_report(), attributes };
        let peers = parting.peers();
        if parting.own.primary().is_none() && peers.values().any(|report| report.primary().is_some()) {
            // The end tries again.
            tolerate(parting.waive(&peers));
        } else if parting.own.proof > Proof::Missing {
            // If both members are being stopped, neither waives, and either may start alone later.
            let report = Report { proof: Proof::Missing, ..parting.own.clone() };
            tolerate(parting.attributes.set(Attribute::Report, Some(&report.to_json())));
        }
        parting
    }

    /// Call this once the server has no process. Fails if the other member needs a waiver that cannot be stored: only fencing frees it then.
    pub fn end(mut self) -> Result<()> {
        let peers = self.peers();
        let not_promoted_for = Channel::of(self.resource).age(Note::NotPromoted);
        // If both members are being stopped, the other's report may not show that yet.
        let is_in_pair = self.own.partner(&self.resource.node).is_some();
        if is_restarting(&self.own, &peers, not_promoted_for)
            || is_in_pair && cib::is_disabled(&self.resource.id)
        {
            return Ok(());
        }
        self.waive(&peers)
    }

    /// Waives for a member whose resource is stopped, if the other one has asked for that.
    pub fn answer_summons(resource: &'r Resource) -> Result<()> {
        let mut parting = Parting { resource, attributes: Attributes::new(resource), own: Report::default() };
        let peers = parting.peers();
        if !is_summoned(&resource.node, &peers) {
            return Ok(());
        }
        parting.waive(&peers)?;
        // The attribute of an earlier waiver is gone if the node has left the cluster since.
        parting.attributes.set(Attribute::Waiver, MandateFile::open(resource).waiver().as_deref())
    }

    fn peers(&mut self) -> Reports {
        parsed(&self.attributes.other_reports())
    }

    fn waive(&mut self, peers: &Reports) -> Result<()> {
        let (node, mut file) = (&self.resource.node, MandateFile::open(self.resource));
        let Some(mandate) = waiver(node, &self.own, file.get(), peers, true) else { return Ok(()) };
        // The write would hang as the worker's does, and the fencing would wait for this action's timeout.
        let device = |path: &Path| Some(path.metadata().ok()?.dev());
        if Channel::of(self.resource).has_former_worker()
            && device(&self.resource.mandate_file()) == device(&self.resource.pgdata)
        {
            return Err(Error::failed(
                "The other member cannot go on, because this node's system disk hangs",
            ));
        }
        file.store(mandate);
        if let Some(error) = file.error() {
            return Err(Error::failed(error));
        }
        tolerate(self.attributes.set(Attribute::Waiver, file.waiver().as_deref()));
        let is_unaware = |report: &Report| {
            report.members.as_ref().is_some_and(|members| members.edition() == mandate.pair)
                && (report.primary().is_some() || matches!(report.proof, Proof::Earlier | Proof::Present))
        };
        let begun = Instant::now();
        while begun.elapsed() < NOTICE_TIME && self.peers().values().any(is_unaware) {
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }
}
