// SPDX-License-Identifier: GPL-2.0-or-later
//! The watcher's copy of the CIB.
//!
//! A CIB manager filters queries by ACLs, but Pacemaker's sends every subscriber the whole patchset. So a process whose
//! user is under ACLs takes a notification only as the signal to query again.

use ::cib::acl::{self, Facts};
use ::cib::{Operation, Version};
use ipc::Client;
use messages::cib::{Command, Reply, option};
use model::WallTime;
use std::time::Duration;
use tokio::time::Instant;
use xml::{Element, Escaping};

/// Timeout for a daemon's reply.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The pause after a query, as a multiple of its duration, so that a viewer cannot keep the CIB manager busy.
const PAUSE_FACTOR: u32 = 3;
/// Attempts to get the CIB and its digest at the same version.
const ATTEMPTS_MAX: usize = 3;

pub struct Replica {
    cib: Element,
    /// ACLs may apply to this process's user.
    is_restricted: bool,
    /// The CIB manager has left something out, or may have.
    is_partial: bool,
    is_outdated: bool,
    /// The earliest time of the next query.
    rested_at: Instant,
}

impl Replica {
    pub async fn query(client: &mut Client, is_restricted: bool) -> Result<Replica, String> {
        let (since, mut attempts) = (Instant::now(), 0);
        loop {
            let cib = call(client, Operation::Query).await?;
            let is_complete = match is_restricted {
                true => cib_client::filtered::is_complete(&cib, &call(client, Operation::Ping).await?),
                false => Some(true),
            };
            attempts += 1;
            if is_complete.is_some() || attempts == ATTEMPTS_MAX {
                let rested_at = Instant::now() + since.elapsed() * PAUSE_FACTOR;
                let is_partial = is_complete != Some(true);
                return Ok(Replica { cib, is_restricted, is_partial, is_outdated: false, rested_at });
            }
        }
    }

    pub fn cib(&self) -> &Element {
        &self.cib
    }

    pub fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Returns when to query again, if a patchset could not be used.
    pub fn query_at(&self) -> Option<Instant> {
        self.is_outdated.then_some(self.rested_at)
    }

    /// Applies a notification's patchset if possible. Returns whether it did.
    pub fn apply(&mut self, mut patch: Element, now: WallTime) -> bool {
        let current = Version::of(&self.cib);
        let [source, target] =
            ["source", "target"].map(|name| patch.descend(&["version", name]).map(Version::of));
        if source.zip(target).is_some_and(|(source, target)| source < current && target <= current) {
            // It was in flight during the last query, which includes it.
            return false;
        }
        if self.is_outdated || self.is_partial {
            self.is_outdated = true;
            return false;
        }
        // The patch is from the local CIB manager. Verifying a large CIB's digest would take longer than the rest of the
        // update.
        patch.remove_attr("digest");
        let has_acls = |cib: &Element| {
            let utc_offset_s = compat::utc_offset_secs();
            acl::is_enabled(cib, &Facts { now, utc_offset_s, ..Facts::default() })
        };
        match ::cib::patch::apply(&self.cib, &patch, Escaping::Modern) {
            Ok(applied) if !(self.is_restricted && has_acls(&applied.cib)) => self.cib = applied.cib,
            Ok(_) | Err(_) => self.is_outdated = true,
        }
        !self.is_outdated
    }
}

async fn call(client: &mut Client, operation: Operation) -> Result<Element, String> {
    let question = Command::new(operation.as_str(), 2, option::SCOPE_LOCAL | option::SYNC);
    let answer =
        client.request(&question.to_xml(), Some(TIMEOUT)).await.map_err(|error| error.to_string())?;
    let reply = Reply::from_xml(&answer).map_err(|error| error.to_string())?;
    if !reply.rc.is_ok() {
        return Err(format!("the CIB manager rejected the query: {}", reply.rc.text()));
    }
    reply.data.ok_or_else(|| "the CIB manager's reply is empty".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Gate, Source, Sources, Watch};
    use ipc::{ClientOptions, Server, ServerEvent, ServerOptions};
    use messages::cib::Notification;
    use model::LegacyRc;
    use tokio::sync::mpsc;

    /// A CIB in which `ann` may read all but `vault`.
    fn cib(epoch: usize, resources: &[&str]) -> Element {
        let each = |text: &str| resources.iter().map(|id| text.replace('@', id)).collect::<String>();
        let text = format!(
            "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='{epoch}' num_updates='0'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='a' name='enable-acl' value='true'/></cluster_property_set></crm_config>\
             <nodes><node id='1' uname='n1'/></nodes><resources>{}</resources><constraints/><acls><acl_role id='r'>\
             <acl_permission id='p' kind='read' xpath='/cib'/><acl_permission id='q' kind='deny' \
             xpath=\"//primitive[@id='vault']\"/></acl_role><acl_target id='ann'><role id='r'/></acl_target></acls>\
             </configuration><status/></cib>",
            each("<primitive id='@' class='ocf' provider='p' type='t'/>")
        );
        xml::parse(&text).unwrap()
    }

    /// Answers as Pacemaker's CIB manager answers `ann`, and sends a whole patchset for each CIB from `changes`.
    async fn manage(options: ServerOptions, mut cib: Element, mut changes: mpsc::Receiver<Element>) {
        let (mut server, mut events) = Server::new(options);
        server.listen("cib_rw").unwrap();
        let mut subscriber = None;
        loop {
            tokio::select! {
                Some(event) = events.recv() => {
                    let ServerEvent::Message { client, request, message, .. } = event else { continue };
                    let op = message.attr("cib_op").unwrap_or_default().to_owned();
                    let data = if op == Operation::Ping.as_str() {
                        let root = Element::new("cib_calldata").with_child(cib.without_children());
                        Element::new("ping_response").with_attr("digest", xml::digest_v2(&cib, Escaping::Modern)).with_child(root)
                    } else {
                        cib_client::filtered::view_for_user(&cib, "ann").unwrap()
                    };
                    let reply = Reply { op, call_id: 2, client_id: None, options: 0, rc: LegacyRc::OK, data: Some(data) };
                    server.respond(client, request, reply.to_xml());
                    subscriber = Some(client);
                }
                Some(new) = changes.recv() => {
                    let (op, patch) = ("cib_create".to_owned(), ::cib::patch::make(&cib, &new).unwrap());
                    let notification = Notification {
                        op, rc: LegacyRc::OK, client_id: None, client_name: None, call_id: None, origin: None, patch,
                    };
                    server.event(subscriber.unwrap(), notification.to_xml());
                    cib = new;
                }
            }
        }
    }

    #[tokio::test]
    async fn a_process_under_acls_shows_nothing_that_only_a_notification_has() {
        let folder = tempfile::tempdir().unwrap();
        let name_prefix = format!("replica-{}-", std::process::id());
        let options = ServerOptions {
            name_prefix: name_prefix.clone(),
            directory: folder.path().to_owned(),
            ..Default::default()
        };
        let (changes, received) = mpsc::channel(1);
        tokio::spawn(manage(options, cib(1, &["shop"]), received));
        let place = Source {
            ipc: ClientOptions { name_prefix, ..Default::default() },
            file: None,
            ..Source::local()
        };
        let gate = Gate::of_process(
            Watch::start_as(Sources { places: vec![place], program: "".into() }, true).unwrap(),
        );
        let mut updates = gate.updates();
        let mut state_at = async |version: &str| {
            let deadline = Instant::now() + Duration::from_secs(60);
            while gate.snapshot().version() != version {
                tokio::time::timeout_at(deadline, updates.changed()).await.unwrap();
            }
            gate.snapshot().to_json("")
        };
        assert!(state_at("0.1").await.contains("shop"));
        assert!(gate.reads_everything(), "nothing is hidden yet, so the first patchset would apply");
        for (epoch, resources) in [(2, &["shop", "vault"][..]), (3, &["shop", "vault", "mail"])] {
            changes.send(cib(epoch, resources)).await.unwrap();
            let state = state_at(&format!("0.{epoch}")).await;
            assert!(!state.contains("vault") && state.contains("mail") == (epoch == 3), "{state}");
        }
    }
}
