// SPDX-License-Identifier: GPL-2.0-or-later
//! Executes requests on the local CIB.

use super::clients::PROTECTS_ORDER;
use super::groups::GROUPS;
use super::outbox::Outbox;
use super::replication::{Awaited, Change, Judgement, digest_check, sync};
use super::timer::Timer;
use super::{Based, Validity};
use ::cib::acl::{
    Facts, check_positions, check_viewer, is_enabled, is_restricted, reads_all_but_secrets, view,
};
use ::cib::schema::SchemaVersion;
use ::cib::upgrade::Event;
use ::cib::{CallOptions, Context, Operation, Outcome, Refusal, Request, Version, last_written, query};
use merge::state::Author;
use messages::cib::Reply;
use messages::core::{EffectId, Level};
use model::{CompatLevel, FeatureSet, LegacyRc, Now};
use xml::Element;

/// The result of a request.
#[derive(Debug)]
pub(super) struct Answer {
    rc: LegacyRc,
    data: Option<Element>,
    /// The write that the reply waits for.
    pub write: Option<Awaited>,
}

impl Answer {
    pub(super) fn only(rc: LegacyRc) -> Answer {
        Answer { rc, data: None, write: None }
    }

    pub(super) fn with(data: Element) -> Answer {
        Answer { rc: LegacyRc::OK, data: Some(data), write: None }
    }

    fn refused(refusal: &Refusal) -> Answer {
        Answer { rc: refusal.rc(), data: refusal.output(), write: None }
    }

    /// The answer in a peer's reply.
    pub(super) fn from_peer(message: &Element) -> Answer {
        let number = |name| message.attr(name).and_then(|text| text.trim().parse().ok());
        let rc = number("cib_rc").or_else(|| number("cib_upgrade_rc"));
        Answer {
            rc: rc.map_or(LegacyRc::EPROTO, LegacyRc::new),
            data: message.child("cib_calldata").and_then(Element::first_element).cloned(),
            write: None,
        }
    }

    /// Builds the reply to a request.
    pub(super) fn to_reply(&self, message: &Element) -> Element {
        let number = |name| message.attr(name).and_then(|text| text.trim().parse::<i64>().ok()).unwrap_or(0);
        Reply {
            op: message.attr("cib_op").unwrap_or_default().to_owned(),
            call_id: i32::try_from(number("cib_callid")).unwrap_or(0),
            client_id: message.attr("cib_clientid").map(str::to_owned),
            options: u32::try_from(number("cib_callopt")).unwrap_or(0),
            rc: self.rc,
            data: self.data.clone(),
        }
        .to_xml()
    }
}

impl Based {
    /// Executes a request. `None` if a sync message will carry the answer.
    pub(super) fn process(&mut self, now: Now, request: &Request, message: &Element) -> Option<Answer> {
        let user = request.origin.user.as_deref();
        if self.validity == Validity::Invalid {
            let rc = LegacyRc::SCHEMA_VALIDATION;
            let text =
                "Ignoring request because cluster configuration is invalid (please repair and restart)";
            self.out.log(Level::Error, format!("{text}: {}", rc.text()));
            let data = (!user.is_some_and(is_restricted)).then(|| self.cib.clone());
            return Some(Answer { rc, data, write: None });
        }
        if message.attr(GROUPS).is_none() {
            self.groups.refresh(&self.cib, user, now.instant, &mut self.out);
        }
        let level = self.config.compat.level();
        Some(match request.operation {
            Operation::Query => match query(&self.cib, request, &self.context(now, message)) {
                Ok(found) => Answer::with(found),
                Err(refusal) => Answer::refused(&refusal),
            },
            Operation::Ping => {
                let (facts, version) = (self.context(now, message).acl, Version::of(&self.cib));
                // With the digest, a user could test guesses at the parts that ACLs hide or mask.
                let reads_all = |user| view(&self.cib, user, &facts).is_some_and(|seen| seen == self.cib);
                let digest = match user.is_none_or(reads_all) {
                    true => self.config.digest_of(&self.cib),
                    false => model::secret::MASK.to_owned(),
                };
                let sender = message.attr("src").unwrap_or("local");
                self.out.log(
                    Level::Info,
                    format!("Reporting our current digest to {sender}: {digest} for {version}"),
                );
                let mut pong =
                    digest_check::pong(message, &self.cib, &digest, level.feature_set(), &self.replica);
                let is_masked = user.is_some_and(|user| reads_all_but_secrets(&self.cib, user, &facts));
                pong.set_attr_opt(messages::cib::ONLY_MASKED, is_masked.then_some(true));
                Answer::with(pong)
            }
            Operation::Noop | Operation::Shutdown => Answer::only(LegacyRc::OK),
            Operation::IsPrimary => {
                Answer::only(if self.is_primary { LegacyRc::OK } else { LegacyRc::EPERM })
            }
            Operation::Primary | Operation::Secondary => {
                self.set_primary(request.operation == Operation::Primary);
                Answer::only(LegacyRc::OK)
            }
            Operation::Sync if self.local.is_none() => Answer::only(LegacyRc::ENOTCONN),
            Operation::Sync => {
                self.out.log(Level::Debug, "Syncing CIB to all peers".to_owned());
                self.send_sync(message, None);
                return None;
            }
            // A Pacemaker peer could not apply a patch, and skips further patches until it has a whole CIB.
            Operation::SyncOne => match request.origin.node.as_deref().filter(|node| !self.is_local(node)) {
                Some(peer) => {
                    self.send_sync(message, Some(peer));
                    return None;
                }
                None => Answer::only(LegacyRc::OK),
            },
            Operation::Schemas if has_all_schemas(request, level) => Answer::with(Element::new("schemas")),
            Operation::Schemas | Operation::AbsDelete => {
                Answer::refused(&Refusal::Unsupported(request.operation))
            }
            _ => self.change(now, request, message),
        })
    }

    pub(super) fn set_primary(&mut self, is_primary: bool) {
        let changes = self.is_primary != is_primary;
        let (level, word) = if changes { (Level::Info, "now") } else { (Level::Debug, "still") };
        let mode = if is_primary { "R/W" } else { "R/O" };
        self.out.log(level, format!("We are {word} in {mode} mode"));
        self.is_primary = is_primary;
    }

    pub(super) fn context(&self, now: Now, message: &Element) -> Context {
        let level = self.config.compat.level();
        Context {
            compat: level,
            feature_set: Some(level.feature_set()),
            last_written: last_written(now.wall, self.config.utc_offset_secs),
            acl: Facts {
                now: now.wall,
                utc_offset_s: self.config.utc_offset_secs,
                groups: self.groups.for_request(message),
            },
            cib_is_valid: self.validity == Validity::Valid,
            allows_older_version: false,
            has_pacemaker_peers: false,
            protects_order: message.attr(PROTECTS_ORDER).is_some(),
        }
    }

    /// Returns the answer to a change that ACLs deny. It must not be forwarded, because Pacemaker's nodes would let
    /// anyone change an order.
    pub(super) fn denial(&mut self, now: Now, request: &Request, message: &Element) -> Option<Answer> {
        let context = self.context(now, message);
        if !context.protects_order || !request.operation.modifies() || !is_enabled(&self.cib, &context.acl) {
            return None;
        }
        let refusal = check_viewer(&self.cib, request, &context.acl)
            .and_then(|()| (self.config.perform)(&self.cib, request, &context))
            .err();
        let denial = refusal
            .filter(|it| matches!(it, Refusal::Denied { .. } | Refusal::DeniedPatch { .. }))
            .or_else(|| check_positions(&self.cib, request, &context.acl).err())?;
        log_result(&self.cib, request, message, Some(&denial), &mut self.out);
        Some(Answer::refused(&denial))
    }

    /// Executes a change or a sync.
    pub(super) fn change(&mut self, now: Now, request: &Request, message: &Element) -> Answer {
        self.digest_check.invalidate();
        let judgement = self.replica.judge(&self.cib, request, message);
        let (request, message) = match &judgement {
            Judgement::WinsWithoutStatus(combined) => (&combined.0, &combined.1),
            _ => (request, message),
        };
        let mut context = Context { allows_older_version: judgement.wins(), ..self.context(now, message) };
        // Only these operations can add elements that older Pacemaker releases do not count.
        let may_add =
            matches!(request.operation, Operation::Create | Operation::Modify | Operation::CommitTransaction);
        if context.compat.counts_all_added_elements() {
            // It would keep an old status section in memory.
            self.pacemaker_peers = Default::default();
        } else {
            context.has_pacemaker_peers = may_add && self.pacemaker_peers.are_in(&self.cib);
        }
        if request.keeps_version || ::cib::compat::sets_level(request) {
            context.feature_set = Some(self.config.compat.ceiling().feature_set());
        }
        let result = (self.config.perform)(&self.cib, request, &context).and_then(|outcome| {
            if !judgement.loses() {
                self.size_limit.check(request, &self.cib, &outcome.cib)?;
                return Ok(outcome);
            }
            let [current, offered] = [&self.cib, &outcome.cib].map(Version::of);
            Err(Refusal::Outvoted { current, offered })
        });
        match result {
            Ok(_) if request.options.has(CallOptions::DRY_RUN) => {
                log_result(&self.cib, request, message, None, &mut self.out);
                Answer::only(LegacyRc::OK)
            }
            Ok(outcome) => {
                let replaced = request.keeps_version.then(|| self.side());
                let previous = self.replica.last_change();
                let mut write = self.commit(now, request, message, &outcome, context.last_written);
                if let Some(replaced) = replaced {
                    write = self.finish_sync(now, message, replaced, write);
                }
                // The DC does not know that the sender's status is outdated, unless it has marked the sync.
                if matches!(judgement, Judgement::WinsWithoutStatus(_))
                    && !sync::is_configuration_only(message)
                {
                    self.send_sync(&sync::rejection(message.attr("src").unwrap_or_default()), None);
                }
                self.follow_set_aside();
                let change = self.replica.last_change().filter(|last| Some(*last) != previous);
                let deadline = Awaited::deadline(now.instant, Author::of_request(message), &self.writes);
                Answer {
                    rc: LegacyRc::OK,
                    data: None,
                    write: write.map(|write| Awaited { write, change, deadline }),
                }
            }
            Err(refusal) => {
                if let Refusal::Upgrade { events, .. } = &refusal {
                    log_upgrade(events, &mut self.out);
                }
                log_result(&self.cib, request, message, Some(&refusal), &mut self.out);
                if judgement.loses() {
                    self.reject_sync(request, message, &judgement);
                }
                Answer::refused(&refusal)
            }
        }
    }

    /// Makes the outcome of a request the current CIB. Returns the write that the reply must wait for, if any.
    fn commit(
        &mut self,
        now: Now,
        request: &Request,
        message: &Element,
        outcome: &Outcome,
        last_written: String,
    ) -> Option<EffectId> {
        log_upgrade(&outcome.events, &mut self.out);
        let (old, old_notes) = (std::mem::replace(&mut self.cib, outcome.cib.clone()), self.replica.notes());
        let is_local = message.attr("src").is_some_and(|sender| self.is_local(sender));
        let is_configuration_changed = outcome.configuration_changed;
        let change =
            Change { request, message, is_local, old: &old, new: &self.cib, is_configuration_changed };
        self.replica.apply(&change, &mut self.timers, &mut self.out);
        self.config.compat.follow(self.cib.attr("crm_feature_set"));
        self.validity = if outcome.is_valid { Validity::Valid } else { Validity::Unchecked };

        // These are outside the configuration section, but the remote listener and starting daemons take them from the
        // disk.
        let differs = |name| old.attr(name) != self.cib.attr(name);
        let root_changed =
            ["remote-tls-port", "remote-clear-port", "crm_feature_set"].into_iter().any(differs);
        let notes = self.replica.notes();
        if let Some(recording) =
            self.recording.as_mut().filter(|_| outcome.patch.is_some() && !request.keeps_version)
        {
            recording.changed(now, message, [&old, &self.cib], self.replica.is_synced(), &mut self.out);
        }
        if let Some((before, after)) = old.child("configuration").zip(self.cib.child("configuration"))
            && !before.ptr_eq(after)
        {
            self.authors.record(before, after, Author::of_request(message));
        }
        let mut write = None;
        if outcome.must_be_written || root_changed || notes.agreed != old_notes.agreed {
            // The stored time is that of the last change of the configuration, by which revisions are recognized.
            write = self.persist(outcome.configuration_changed.then_some(last_written));
        } else if notes.quorum_record != old_notes.quorum_record
            || notes.left != old_notes.left
            || notes.lineage != old_notes.lineage
        {
            self.persist(None);
        }
        self.groups.cib_changed(&old, &self.cib, now.instant, &mut self.out);
        log_result(&self.cib, request, message, None, &mut self.out);
        self.timers.start(Timer::DigestCheck, now.instant);
        if let Some(patch) = &outcome.patch
            && !request.options.has(CallOptions::INHIBIT_NOTIFY)
        {
            self.notify(now, request, message, &old, patch);
        }
        // Nodes that do not support transactions are sent the result.
        if request.operation == Operation::CommitTransaction
            && is_local
            && self.local.is_some()
            && predates_transactions(&self.cib)
        {
            self.send_sync(message, None);
        }
        write
    }
}

/// Whether a remote node that requests newer schema files already has every schema of the cluster's level.
fn has_all_schemas(request: &Request, level: CompatLevel) -> bool {
    let theirs = request.input.as_ref().and_then(|input| input.attr("version")?.parse().ok());
    theirs.is_some_and(|theirs: SchemaVersion| theirs >= SchemaVersion::newest(level))
}

fn predates_transactions(cib: &Element) -> bool {
    let feature_set = cib.attr("crm_feature_set").and_then(|text| text.parse::<FeatureSet>().ok());
    feature_set
        .is_some_and(|set| !CompatLevel::of_feature_set(set).is_some_and(CompatLevel::has_cib_transactions))
}

/// Logs the events of a schema upgrade.
pub(super) fn log_upgrade(events: &[Event], out: &mut Outbox) {
    for event in events {
        for line in event.to_string().lines() {
            out.log(event.level(), line.to_owned());
        }
    }
}

fn log_result(
    cib: &Element,
    request: &Request,
    message: &Element,
    refusal: Option<&Refusal>,
    out: &mut Outbox,
) {
    let text = |name, missing| message.attr(name).unwrap_or(missing);
    let rc = refusal.map_or(LegacyRc::OK, Refusal::rc);
    let level = match refusal {
        None => Level::Info,
        Some(Refusal::Invalid { .. } | Refusal::Digest { .. }) => Level::Error,
        Some(_) => Level::Warning,
    };
    let line = format!(
        "Completed {} operation for section {}: {} (rc={}, origin={}/{}/{}, version={})",
        request.operation,
        text("cib_section", "'all'"),
        rc.text(),
        rc.value().abs(),
        text("src", "local"),
        text("cib_clientname", "client"),
        text("cib_callid", "(null)"),
        Version::of(cib),
    );
    out.log(level, line);
    if let Some(refusal) = refusal {
        out.log(Level::Info, format!("{} was refused: {refusal}", request.operation));
    }
}
