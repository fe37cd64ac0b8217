// SPDX-License-Identifier: GPL-2.0-or-later
//! Every controller's reaction to a new membership and to a change of quorum. The DC's part is in `dc::nodes`.

use crate::core::liveness::{Change, Event, Fields};
use crate::core::signal::Signal;
use crate::core::state::State;
use crate::core::timer::HISTORY_SYNC_AFTER_JOIN;
use crate::core::{Context, Controld, Io, View};
use messages::core::{Level, Membership};
use model::ExitCode;

impl Controld {
    pub(in crate::core) fn membership(&mut self, membership: &Membership) {
        let had_quorum = self.cx.view.peers.is_quorate();
        self.cx.view.ring = membership.ring;
        if membership.quorate {
            let known = self.cx.view.quorate_term;
            self.cx.view.quorate_term = messages::cib::term::in_series_of(known, membership.ring);
        }
        self.cx.sickness_reporter().note_node_list(membership);
        let changes = self.cx.view.peers.update(membership, self.cx.io.now);
        changes.iter().for_each(|change| report(&mut self.cx, change));
        let lost_dc = self.cx.view.dc_name().filter(|dc| is_gone(&self.cx.view, dc, &changes));
        let has_dc = self.cx.view.dc.is_some() && lost_dc.is_none();
        if let Some(election) = self.election.as_mut().filter(|_| lost_dc.is_some()) {
            // All nodes may just have lost to the DC that is gone, and none would be a candidate.
            election.clear_dampening();
        }
        for change in changes.iter().filter(|change| change.online == Some(false)) {
            let Some(name) = self.cx.view.peers.by_id(&change.id).map(|peer| peer.name().clone()) else {
                continue;
            };
            if !has_dc {
                self.cx.view.peers.apply_where(|peer| *peer.id() == change.id, Event::LeftWithoutDc);
            }
            self.election.iter_mut().for_each(|election| election.forget_vote(&name));
        }
        self.update_voters();
        self.quorum_known = true;
        if matches!(self.state, State::Starting) || self.state.is_exiting() {
            return self.quorum_changed(had_quorum);
        }
        if !self.cx.view.peers.is_active(&self.cx.view.local_name()) {
            return self.cx.io.raise(Signal::Error("We're not part of the cluster anymore".into()));
        }
        if !self.cx.candidacy.is_eligible() && self.cx.view.is_alone() {
            self.set_eligible(true);
        }
        self.drain_election();
        if let Some(dc) = lost_dc.filter(|_| !matches!(self.state, State::Dc(_) | State::Election { .. })) {
            self.cx.io.log(Level::Notice, format!("Our peer on the DC ({dc}) is dead"));
            self.cx.io.raise(Signal::Election);
        }
        changes.iter().for_each(|change| self.peer_changed(change));
        self.cx.view.peers.apply_where(|peer| !peer.is_active(), Event::JoinReset);
        if let Some(dc) = self.state.dc() {
            dc.reap_inactive(&mut self.cx.io, &self.cx.view);
            self.cx.cib().write_nodes(Fields { join: false, ..Fields::ALL }, "post_cache_update");
        }
        self.shorten_dc_deadtime();
        // After a partition heals, the two DCs detect each other by this message. A new peer learns from it the names
        // that corosync.conf lacks. Pacemaker sends it from all nodes, which makes a cluster's start quadratic.
        if self.state.is_dc() || !membership.is_name_configured(&self.cx.view.local_name()) {
            let noop = self.cx.io.request("noop", "crmd", if self.state.is_dc() { "dc" } else { "crmd" });
            self.cx.io.send(&noop, "post_cache_update");
        }
        self.quorum_changed(had_quorum);
    }

    fn peer_changed(&mut self, change: &Change) {
        let cx = &mut self.cx;
        let Some(peer) = cx.view.peers.by_id(&change.id).cloned() else { return };
        if change.member == Some(true) {
            cx.fencer.target_returned(peer.name());
        }
        if change.online == Some(true) {
            cx.throttle.controller_appeared(change.id.clone());
            if self.state.is_dc() || cx.view.dc.is_none() {
                cx.fencer.sync_history_by(cx.io.now.instant + HISTORY_SYNC_AFTER_JOIN);
            }
        }
        if change.online == Some(false)
            && let Some(notice) = cx.fencer.take_deferred(peer.name(), cx.io.now.instant)
        {
            cx.apply_fencing(&notice, self.state.dc());
        }
        if let Some(dc) = self.state.dc() {
            dc.peer_changed(&mut cx.status_writer(), &peer, change);
        }
    }

    fn quorum_changed(&mut self, had_quorum: bool) {
        let cx = &mut self.cx;
        match (had_quorum, cx.view.peers.is_quorate()) {
            (false, true) => cx.io.log(Level::Notice, "Quorum acquired"),
            (true, false) => {
                cx.io.log(Level::Warning, "Quorum lost");
                cx.operations().cancel_queued_starts();
                self_fence_without_quorum(&mut cx.io, &cx.view);
            }
            _ => return,
        }
        cx.view.remote_nodes.doubt_all();
        if let Some(dc) = self.state.dc() {
            dc.write_quorum(&mut cx.roster(), had_quorum);
        }
    }
}

/// Logs a change, and sends its alert.
fn report(cx: &mut Context, change: &Change) {
    let Some(name) = cx.view.peers.by_id(&change.id).map(|peer| peer.name().clone()) else { return };
    if let Some(is_member) = change.member {
        let state = if is_member { "member" } else { "lost" };
        cx.io.log(Level::Notice, format!("Node {name} state is now {state} | nodeid={}", change.id));
        cx.alerter().node(&name, &change.id, is_member);
    }
    if let Some(online) = change.online {
        let verb = if online { "now" } else { "no longer" };
        let dc = cx.view.dc_name().unwrap_or_else(|| "<none>".into());
        cx.io.log(Level::Info, format!("Node {name} is {verb} a peer | DC={dc}"));
    }
}

/// Whether a node's controller is gone, even if a new one has replaced it.
fn is_gone(view: &View, name: &str, changes: &[Change]) -> bool {
    view.peers.by_name(name).is_none_or(|peer| {
        !peer.is_active()
            || changes.iter().any(|change| change.id == *peer.id() && change.online == Some(false))
    })
}

/// With a watchdog and `no-quorum-policy=fence`, a node does not wait for others, which may be unable to reach it.
fn self_fence_without_quorum(io: &mut Io, view: &View) {
    if view.config.have_watchdog && view.options.fences_without_quorum {
        io.log(Level::Critical, "Panicking this host: Quorum lost (no-quorum-policy is to fence)");
        // pacemakerd resets the machine on this exit code.
        io.raise_first(Signal::Exit(ExitCode::PANIC));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::options::Options;
    use crate::core::{Config, Internal};

    fn panics(have_watchdog: bool, policy: &str) -> bool {
        let mut cx = Context::new(Config { have_watchdog, ..Config::for_test() }, model::Now::default());
        let text = format!(
            "<crm_config><cluster_property_set id='a'><nvpair id='b' name='no-quorum-policy' value='{policy}'/>
             </cluster_property_set></crm_config>"
        );
        cx.view.options = Options::read(
            Some(&xml::parse(&text).unwrap()),
            cx.view.compat(),
            cx.io.now.wall,
            &cx.view.rule_time,
        );
        self_fence_without_quorum(&mut cx.io, &cx.view);
        matches!(cx.io.next_internal(), Some(Internal::Signal(Signal::Exit(ExitCode::PANIC))))
    }

    #[test]
    fn self_fencing_needs_a_watchdog_and_the_policy() {
        assert!(panics(true, "fence") && panics(true, "suicide"));
        assert!(!panics(true, "stop") && !panics(false, "fence"));
    }
}
