// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests to the CIB manager, and the table of those without a reply.

use crate::core::context::CibClient;
use crate::core::requests::Check;
use crate::core::timer::{CIB_TIMEOUT_MIN, CIB_TIMEOUT_PER_NODE, SYNC_BACKOFF};
use messages::cib::{CibMetadata, Command, DIFF_NOTIFY, Reply, option, register, subscribe, transaction};
use messages::core::Service;
use model::{Instant, LegacyRc};
use std::collections::BTreeMap;
use xml::Element;

/// Limits the syncs in a row that are superseded before their reply. A DC that was stalled processes hundreds of memberships at
/// once, and would have the whole CIB broadcast for each.
const SUPERSEDED_SYNCS_MAX: usize = 8;

/// The purpose of a call, which decides how its reply is handled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::core) enum Purpose {
    /// A query of the cluster options.
    Options,
    /// A query of the alerts.
    Alerts,
    /// A query of the CIB's version, for a join request.
    Generation { join_id: String },
    /// A query of the whole CIB, for the scheduler.
    Schedule,
    /// The sync of the best CIB in a join.
    Sync { from: String },
    /// A joining node's history.
    JoinHistory { node: String },
    /// A query of the status section after that sync.
    Expectations,
    /// Node entries and states.
    NodeUpdate,
    /// `have-quorum` and `dc-uuid`.
    Quorum,
    /// The properties that a new DC writes.
    Takeover,
    /// The state of a fenced node.
    Fenced { target: String },
    /// The record of repeated fencing. A failure only leaves the node to be probed.
    Parking,
    /// The record of the live migration that this action begins.
    Migration(model::TransitionKey),
    /// An operation's result.
    History { operation: String },
    /// A deletion, described for the log.
    Erase { what: String },
    /// A dry run that decides whether a user's request is allowed.
    Authorization(Box<Check>),
    /// A query of the last state of a remote node that this controller has connected to.
    RemoteState { node: String },
    /// A query of the settings that decide which resources are watched for events.
    WatchConfig,
    /// Nothing depends on the reply.
    Unimportant,
}

impl Purpose {
    /// Whether the scheduler has to wait for the reply.
    fn is_update(&self) -> bool {
        !matches!(
            self,
            Purpose::Options
                | Purpose::Alerts
                | Purpose::Generation { .. }
                | Purpose::Schedule
                | Purpose::Authorization(_)
                | Purpose::RemoteState { .. }
                | Purpose::WatchConfig
                | Purpose::Unimportant
        )
    }
}

#[derive(Clone, Debug)]
pub(in crate::core) struct CibReply {
    pub call: i32,
    pub purpose: Purpose,
    pub rc: LegacyRc,
    pub data: Option<Element>,
    pub metadata: CibMetadata,
}

/// The state of the connection to the CIB manager.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct CibCalls {
    connected: bool,
    /// The cluster options have been read at least once.
    has_options: bool,
    /// They changed while a query for them was open.
    options_outdated: bool,
    /// Calls without a reply, and their deadlines.
    open: BTreeMap<i32, (Purpose, Instant)>,
    /// Syncs since the last one that was answered before it was superseded.
    superseded_syncs: usize,
    /// The end of the sync backoff. Further requests do not extend it.
    sync_backoff: Option<Instant>,
    /// The source of the sync that waits for the backoff.
    delayed_sync: Option<String>,
    /// The last update that has to succeed before this node requests shutdown.
    before_shutdown: Option<i32>,
    /// The `<target>` version of the last diff.
    version: Option<Element>,
    /// The last change of `have-quorum` was to false, and this controller has not corrected it.
    shows_quorum_loss: bool,
}

impl CibCalls {
    pub fn is_ready(&self) -> bool {
        self.connected && self.has_options
    }

    /// Records a change of the options. Returns whether to query them now: one open query at a time is enough (rule T6).
    pub fn options_changed(&mut self) -> bool {
        self.options_outdated = self.open.values().any(|(purpose, _)| matches!(purpose, Purpose::Options));
        !self.options_outdated
    }

    /// Records the reply to that query. Returns whether to query again.
    pub fn options_read(&mut self) -> bool {
        self.has_options = true;
        std::mem::take(&mut self.options_outdated)
    }

    pub fn follow(&mut self, diff: &Element) {
        self.version = diff.descend(&["version", "target"]).cloned();
        if let Some(has_quorum) = messages::cib::quorum_change(diff) {
            self.shows_quorum_loss = !has_quorum;
        }
    }

    /// Returns whether `have-quorum` was changed to false since the last call.
    pub fn take_quorum_loss(&mut self) -> bool {
        std::mem::take(&mut self.shows_quorum_loss)
    }

    /// Returns the CIB's version after the last diff; empty before the first.
    pub fn version(&self) -> String {
        self.version.as_ref().map(messages::activity::cib_version).unwrap_or_default()
    }

    pub fn open_updates(&self) -> usize {
        self.open.values().filter(|(purpose, _)| purpose.is_update()).count()
    }

    pub fn last_history_update(&self) -> Option<i32> {
        self.open
            .iter()
            .rfind(|(_, (purpose, _))| matches!(purpose, Purpose::History { .. }))
            .map(|(call, _)| *call)
    }

    pub fn open_authorizations(&self) -> usize {
        self.open.values().filter(|(purpose, _)| matches!(purpose, Purpose::Authorization(_))).count()
    }

    pub fn delay_shutdown_for(&mut self, call: i32) {
        self.before_shutdown = Some(call);
    }

    pub fn delays_shutdown(&self) -> bool {
        self.before_shutdown.is_some()
    }

    /// Whether the shutdown request was waiting for this reply.
    pub fn releases_shutdown(&mut self, reply: &CibReply) -> bool {
        self.before_shutdown.take_if(|call| *call == reply.call).is_some()
    }

    pub fn call_deadline(&self) -> Option<Instant> {
        self.open.values().map(|&(_, deadline)| deadline).min()
    }

    pub fn sync_deadline(&self) -> Option<Instant> {
        self.sync_backoff
    }

    /// Removes the calls that have timed out, and returns a failure for each.
    pub fn take_expired(&mut self, now: Instant) -> Vec<CibReply> {
        let (late, open): (BTreeMap<_, _>, _) =
            std::mem::take(&mut self.open).into_iter().partition(|(_, (_, deadline))| *deadline <= now);
        self.open = open;
        let failure = |(call, (purpose, _))| CibReply {
            call,
            purpose,
            rc: LegacyRc::ETIME,
            data: None,
            metadata: CibMetadata::default(),
        };
        late.into_iter().map(failure).collect()
    }

    /// Matches a message with an open call.
    pub fn take_reply(&mut self, message: &Element) -> Option<CibReply> {
        let reply = Reply::from_xml(message).ok()?;
        let (purpose, _) = self.open.remove(&reply.call_id)?;
        if matches!(purpose, Purpose::Sync { .. }) {
            self.superseded_syncs = 0;
        }
        let metadata = CibMetadata::of(message);
        Some(CibReply { call: reply.call_id, purpose, rc: reply.rc, data: reply.data, metadata })
    }

    /// Abandons the version queries of earlier join offers.
    pub fn forget_generation_queries(&mut self) {
        self.open.retain(|_, (purpose, _)| !matches!(purpose, Purpose::Generation { .. }));
    }

    /// Abandons all syncs.
    pub fn forget_syncs(&mut self) {
        self.delayed_sync = None;
        self.open.retain(|_, (purpose, _)| !matches!(purpose, Purpose::Sync { .. }));
    }

    pub fn disconnected(&mut self) {
        *self = CibCalls { has_options: self.has_options, ..CibCalls::default() };
    }
}

impl CibClient<'_> {
    /// Registers with a CIB manager that has come up.
    pub fn connect(&mut self) {
        self.cib.disconnected();
        let call = self.io.next_call();
        self.io.call_numbered(Service::Based, call, true, register("crmd", call));
        self.io.call(Service::Based, true, subscribe(DIFF_NOTIFY, true));
        self.cib.connected = true;
        self.read_options();
        self.read_alerts();
    }

    pub fn read_options(&mut self) {
        self.call("cib_query", option::NONE, Some("crm_config"), None, Purpose::Options);
    }

    pub fn read_alerts(&mut self) {
        self.query_xpath("/cib/configuration/alerts", Purpose::Alerts);
    }

    fn call(
        &mut self,
        op: &str,
        options: u32,
        section: Option<&str>,
        data: Option<Element>,
        purpose: Purpose,
    ) -> i32 {
        let mut command = Command::new(op, self.io.next_call(), options);
        command.section = section.map(str::to_owned);
        command.data = data;
        self.send(&command, purpose)
    }

    fn send(&mut self, command: &Command, purpose: Purpose) -> i32 {
        let nodes = u32::try_from(self.view.peers.active().count()).unwrap_or(u32::MAX);
        let timeout = CIB_TIMEOUT_MIN.max(CIB_TIMEOUT_PER_NODE.saturating_mul(nodes.saturating_add(1)));
        self.cib.open.insert(command.call_id, (purpose, self.io.now.instant + timeout));
        self.io.call_numbered(Service::Based, command.call_id, false, command.to_xml());
        command.call_id
    }

    /// Queries the whole CIB.
    pub fn query(&mut self, purpose: Purpose) -> i32 {
        self.call("cib_query", option::NONE, None, None, purpose)
    }

    pub fn query_status(&mut self, purpose: Purpose) -> i32 {
        self.call("cib_query", option::NONE, Some("status"), None, purpose)
    }

    pub fn query_xpath(&mut self, xpath: &str, purpose: Purpose) -> i32 {
        self.call("cib_query", option::XPATH, Some(xpath), None, purpose)
    }

    /// Queries the attributes of the CIB's root.
    pub fn query_version(&mut self, purpose: Purpose) -> i32 {
        self.call("cib_query", option::NO_CHILDREN, None, None, purpose)
    }

    pub fn modify(&mut self, section: &str, data: Element, purpose: Purpose) -> i32 {
        self.call("cib_modify", option::NONE, Some(section), Some(data), purpose)
    }

    /// Merges `data` into the elements that an XPath selects.
    pub fn modify_matches(&mut self, xpath: &str, data: Element, purpose: Purpose) {
        self.call("cib_modify", option::XPATH, Some(xpath), Some(data), purpose);
    }

    /// Modifies an element, or creates it.
    pub fn create(&mut self, section: &str, data: Element, purpose: Purpose) -> i32 {
        self.call("cib_modify", option::CAN_CREATE, Some(section), Some(data), purpose)
    }

    pub fn delete(&mut self, section: &str, data: Element, purpose: Purpose) -> i32 {
        self.call("cib_delete", option::NONE, Some(section), Some(data), purpose)
    }

    /// Deletes the first match of an XPath. `what` describes it for the log.
    pub fn delete_first(&mut self, xpath: &str, what: String) {
        self.call("cib_delete", option::XPATH, Some(xpath), None, Purpose::Erase { what });
    }

    /// Deletes all matches of an XPath. `what` describes them for the log.
    pub fn delete_all(&mut self, xpath: &str, what: String) {
        self.call("cib_delete", option::XPATH | option::MULTIPLE, Some(xpath), None, Purpose::Erase { what });
    }

    /// Asks whether a change would be accepted, without making it.
    pub fn dry_run(&mut self, command: Command, purpose: Purpose) {
        let command =
            Command { call_id: self.io.next_call(), options: command.options | option::DRY_RUN, ..command };
        self.send(&command, purpose);
    }

    /// Deletes all matches of an XPath and creates an element: atomically, at levels that have transactions.
    pub fn replace_matches(&mut self, xpath: &str, section: &str, data: Element, purpose: Purpose) {
        if !self.view.compat().has_cib_transactions() {
            self.delete_all(xpath, "node history".into());
            self.create(section, data, purpose);
            return;
        }
        let delete =
            Command::new("cib_delete", self.io.next_call(), option::XPATH | option::MULTIPLE).section(xpath);
        let modify =
            Command::new("cib_modify", self.io.next_call(), option::CAN_CREATE).section(section).data(data);
        self.call("cib_commit_transact", option::NONE, None, Some(transaction([delete, modify])), purpose);
    }

    /// Has a node send its CIB to all others.
    pub fn sync_from(&mut self, host: &str) {
        self.cib.forget_syncs();
        if self.cib.superseded_syncs == SUPERSEDED_SYNCS_MAX {
            self.cib.delayed_sync = Some(host.to_owned());
            self.cib.sync_backoff.get_or_insert(self.io.now.instant + SYNC_BACKOFF);
            return;
        }
        self.cib.superseded_syncs += 1;
        let command = Command::new("cib_sync", self.io.next_call(), option::NONE).host(host);
        self.send(&command, Purpose::Sync { from: host.to_owned() });
    }

    /// Ends the backoff, and requests the delayed sync if this node is still DC.
    pub fn resume_sync(&mut self, is_dc: bool) {
        (self.cib.sync_backoff, self.cib.superseded_syncs) = (None, 0);
        if let Some(host) = self.cib.delayed_sync.take().filter(|_| is_dc) {
            self.sync_from(&host);
        }
    }

    /// Makes the local CIB manager the primary one, or a secondary.
    pub fn set_primary(&mut self, primary: bool) {
        self.call(
            if primary { "cib_master" } else { "cib_slave" },
            option::NONE,
            None,
            None,
            Purpose::Unimportant,
        );
    }
}
