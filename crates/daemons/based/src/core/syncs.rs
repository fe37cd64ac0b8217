// SPDX-License-Identifier: GPL-2.0-or-later
//! The steps that follow a peer's sync: the answer to one that was rejected, and the replay and the loser's copy after one
//! that was accepted.

use super::Based;
use super::replication::loss::{self, Side};
use super::replication::{Judgement, sync};
use ::cib::store::Loser;
use ::cib::{Request, Version};
use merge::secrets::SecretNames;
use messages::cib::CibMetadata;
use messages::core::{EffectId, Level};
use model::{Flaw, Now, flaw};
use node_state::set_aside::SetAside;
use xml::Element;

impl Based {
    /// Sends the local CIB to all, if the sender would otherwise keep its own (rule C3).
    pub(super) fn reject_sync(&mut self, request: &Request, message: &Element, judgement: &Judgement) {
        let is_overruled = matches!(judgement, Judgement::Overruled(_));
        let local = self.local.as_ref().map(|local| local.id);
        if !self.replica.reject_sync(&self.cib, request, message, local) && !is_overruled {
            return;
        }
        let sender = message.attr("src").unwrap_or_default();
        self.out.log(Level::Notice, format!("Sending all nodes our CIB, which outranks that of {sender}"));
        if request.input.as_ref().is_some_and(|rejected| self.replica.outbid(&mut self.cib, rejected)) {
            self.persist(None);
        }
        if let Judgement::Overruled(refutation) = judgement {
            self.out.log(Level::Notice, format!("Overruling the CIB of {sender}: it is {refutation}"));
            self.replica.agree_to_version();
            // The sender keeps no copy itself.
            request.input.iter().for_each(|lost| self.set_aside(sender, lost, None));
        }
        self.send_sync(&sync::rejection(sender), None);
    }

    pub(super) fn side(&self) -> Side {
        Side { cib: self.cib.clone(), metadata: self.replica.metadata() }
    }

    /// Executes the changes again that a synced CIB lacks, and keeps what it has replaced. Returns the write that all
    /// replies wait for, if any.
    pub(super) fn finish_sync(
        &mut self,
        now: Now,
        sync: &Element,
        replaced: Side,
        mut write: Option<EffectId>,
    ) -> Option<EffectId> {
        // This node's own sync is applied as the current CIB, which lacks nothing.
        let is_own = sync.attr("src").is_some_and(|node| self.is_local(node));
        let missing = if is_own { Vec::new() } else { self.replica.changes_missing_from(sync) };
        for message in missing {
            if let Ok(request) = Request::from_message(&message) {
                write = self.change(now, &request, &message).write.map(|awaited| awaited.write).or(write);
            }
        }
        let loss = loss::find(&replaced, &self.side(), CibMetadata::of(sync).config_term());
        if let Some(loss) = loss.filter(|_| !flaw::has(Flaw::LoserDiscarded)) {
            let text = format!(
                "The synced CIB lacks changes of the one that it replaces, which is {}",
                loss.kinship
            );
            self.out.log(Level::Notice, text);
            let node = self.node_name().to_owned();
            self.set_aside(&node, &replaced.cib, loss.shared);
        }
        if let Some(recording) = &mut self.recording {
            recording.synced(now, replaced.cib, &self.cib, &mut self.out);
        }
        if let Some(write) = write {
            self.replica.defer_all_until(write, now.instant, &self.writes);
        }
        write
    }

    /// Nodes that have lost the same configuration arrive at the same ID. Every reader sees it, so it must not depend on a secret.
    fn set_aside_id(&self, lost: &Element, configuration: &Element) -> String {
        let mut masked = configuration.clone();
        SecretNames::of(&[lost, &self.cib]).mask(&mut masked);
        let mut parts = vec![(self.config.digest)(&masked, xml::Escaping::Modern)];
        if masked != *configuration {
            // These tell two configurations apart that differ only in a secret.
            parts.push(Version::of(lost).revision().to_string());
            parts.extend(lost.attr("update-origin").map(str::to_owned));
        }
        model::set_aside_id(history::line::hash(&Vec::from_iter(parts.iter().map(String::as_str))))
    }

    fn set_aside(&mut self, node: &str, lost: &Element, shared: Option<model::Lineage>) {
        let Some((configuration, winner)) =
            lost.child("configuration").zip(self.cib.child("configuration").cloned())
        else {
            return;
        };
        let entry = SetAside {
            id: self.set_aside_id(lost, configuration),
            node: node.to_owned(),
            revision: Version::of(lost).revision().to_string(),
            is_dismissed: false,
        };
        let document = entry.to_xml().with_child(lost.without_children().with_child(configuration.clone()));
        self.set_aside.lose(&entry.id, Loser { document, shared, winner });
        self.persist(None);
    }
}
