// SPDX-License-Identifier: GPL-2.0-or-later
//! The waiver of a member of a pair that is stopped or gives way (rule D20). No worker may be running.

use crate::attributes::{Attributes, parsed};
use crate::channel::{Channel, Note};
use crate::mandate::MandateFile;
use crate::resource::Resource;
use agents::native::{Error, Result, tolerate};
use replication::{Attribute, Proof, Report, Reports, State, waiver};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

/// The time that the other member gets to note a waiver. The attribute is gone once this node has shut down.
const NOTICE_TIME: Duration = Duration::from_secs(2);
/// The time after a failed promotion within which a stop is its recovery.
const RECOVERY_TIME: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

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
        // A sound member whose promotion has failed is only restarted, and the other may be the reason.
        let is_restarting =
            Channel::of(self.resource).age(Note::NotPromoted).is_some_and(|age| age < RECOVERY_TIME)
                && self.own.has_vote
                && self.own.ailment.is_none()
                && self.own.state != State::Crashed
                && peers.values().all(|report| report.primary().is_none());
        if is_restarting { Ok(()) } else { self.waive(&peers) }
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
