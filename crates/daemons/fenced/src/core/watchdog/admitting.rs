// SPDX-License-Identifier: GPL-2.0-or-later
//! The fencer's part in admitting its node to resources (rule F4): it waits for SBD to guard the node, announces that, and answers the
//! controller when Corosync has delivered the announcement. Before a migration, it waits for that announcement from the target.

use super::Announcer;
use crate::core::evidence::Presence;
use crate::core::io::ReplyTo;
use messages::core::Level;
use messages::fencer::{ActionResult, Announcement, Bulletin, Command, SbdState};
use model::{ExecStatus, Instant, NodeName};
use std::time::Duration;

/// The wait for an SBD that is about to arm; it needs a second or two. After that, the peers are told that it has not.
const PATIENCE: Duration = Duration::from_secs(10);

/// The controller's open request.
#[derive(Clone, Debug)]
pub(super) struct Admitting {
    reply_to: ReplyTo,
    command: Command,
    ring: u64,
    since: Instant,
    is_announced: bool,
}

impl Announcer<'_> {
    /// Replaces any earlier request, which was for another ring.
    pub fn admit(&mut self, reply_to: ReplyTo, command: Command, ring: u64) {
        let since = self.io.now.instant;
        self.watchdog.admitting = Some(Admitting { reply_to, command, ring, since, is_announced: false });
        self.request_inspection();
    }

    /// Whether a request waits for SBD.
    pub(super) fn awaits_sbd(&self) -> bool {
        self.watchdog.admitting.as_ref().is_some_and(|open| !open.is_announced)
    }

    /// Goes on after an inspection of SBD.
    pub(super) fn continue_admitting(&mut self) {
        let Some(open) = self.watchdog.admitting.take_if(|open| !open.is_announced) else { return };
        let state = self.watchdog.sbd;
        let is_arming = state == SbdState::Starting || state.is_suspended();
        let is_overdue = self.io.now.instant.since(open.since) >= PATIENCE;
        let may_announce = open.ring == self.nodes.ring()
            && !self.watchdog.withholds(state)
            && self.watchdog.withdrawal.announced().is_none();
        if may_announce && (!is_arming || is_overdue || self.current_announcement().is_some()) {
            if let Some(problem) = state.problem().filter(|_| is_arming) {
                self.io.log(Level::Warning, format!("No watchdog can fence this node yet: {problem}"));
            }
            self.announce_own(state, false);
            self.repeat_own();
            self.watchdog.admitting = Some(Admitting { is_announced: true, ..open });
        } else if is_overdue {
            let result = ActionResult::not_done(ExecStatus::Timeout, "The state of SBD cannot be announced");
            self.io.reply(&open.reply_to, &open.command, result);
        } else {
            self.watchdog.admitting = Some(open);
        }
    }

    /// Broadcasts this node's announcement, also if that has not changed since its last life.
    pub(super) fn repeat_own(&mut self) {
        let announcements = Vec::from_iter(self.current_announcement().cloned());
        self.send_bulletin(None, Bulletin { announcements, ..Bulletin::default() });
    }

    /// Replaces any earlier request for that node, which the controller has given up.
    pub fn await_admission(&mut self, node: NodeName, reply_to: ReplyTo, command: Command) {
        self.watchdog.awaited.insert(node, (reply_to, command));
        self.answer_awaited();
    }

    /// Pacemaker announces nothing, and a remote node has no fencer to wait for.
    pub(super) fn answer_awaited(&mut self) {
        for (node, (reply_to, command)) in std::mem::take(&mut self.watchdog.awaited) {
            if self.watchdog.exchange.is_current(&node)
                || !self.watchdog.is_announced(&node)
                || self.nodes.presence(&node) == Presence::Remote
            {
                self.io.reply(&reply_to, &command, ActionResult::ok());
            } else {
                self.watchdog.awaited.insert(node, (reply_to, command));
            }
        }
    }

    /// Returns this node's announcement if it has the present state of SBD, and does not call the node idle.
    pub(super) fn current_announcement(&self) -> Option<&Announcement> {
        let own = self.watchdog.exchange.announcements.get(self.nodes.local_name())?;
        (own.state == self.watchdog.sbd && !own.is_idle).then_some(own)
    }

    /// Handles the delivery of a bulletin of this fencer.
    pub(super) fn own_bulletin_delivered(&mut self, bulletin: &Bulletin) {
        let is_known = self.current_announcement().is_some_and(|own| bulletin.announcements.contains(own));
        let ring = self.nodes.ring();
        if let Some(open) =
            self.watchdog.admitting.take_if(|open| is_known && open.is_announced && open.ring == ring)
        {
            self.io.reply(&open.reply_to, &open.command, ActionResult::ok());
        }
    }
}
