// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells from snapshots whether a node has left the cluster, and whether it has rebooted (rule O7). A restart can take less time
//! than one poll.

use super::snapshot::Snapshot;
use model::status::{INCARNATION, Incarnation};
use node_state::OpRecord;
use node_state::{Since, history};
use std::collections::BTreeMap;
use xml::Element;

/// How far a node's restart has come.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Departure {
    NotYet,
    Left,
    /// The node has left without a shutdown.
    Lost,
}

/// The way in which a node has restarted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Restart {
    /// At most single daemons have, or the node has only rejoined.
    None,
    /// Its cluster services have, as in the upgrade of a package. A reboot may follow.
    Services,
    /// It has rebooted, or it has left and does not record its boots.
    Machine,
}

/// The signs of a node's restart that the snapshots so far have shown.
pub(super) struct Signs<'a> {
    before: &'a Snapshot,
    node: &'a str,
    /// The snapshots come from the node itself.
    is_local: bool,
    departure: Departure,
    has_shut_down: bool,
}

impl<'a> Signs<'a> {
    pub const fn new(before: &'a Snapshot, node: &'a str, is_local: bool) -> Signs<'a> {
        Signs { before, node, is_local, departure: Departure::NotYet, has_shut_down: false }
    }

    /// `now` is `None` if the CIB cannot be read.
    pub fn observe(&mut self, now: Option<&Snapshot>) {
        self.departure = self.departure.max(match now {
            // A node that starts knows nothing of itself at first.
            Some(now) if self.is_local => departure(self.before, now, self.node).min(Departure::Left),
            Some(now) => departure(self.before, now, self.node),
            None if self.is_local => Departure::Left,
            None => Departure::NotYet,
        });
        self.has_shut_down |= now.is_some_and(|now| is_shutting_down(now, self.node));
    }

    pub const fn departure(&self) -> Departure {
        self.departure
    }

    /// Judges a node that is a member in `now`.
    pub fn restart(&self, now: &Snapshot) -> Restart {
        match [self.before, now].map(|snapshot| incarnation(snapshot, self.node)) {
            [Some(old), Some(new)] if old.boot != new.boot => Restart::Machine,
            [Some(old), Some(new)] if old != new => Restart::Services,
            // The update may have installed a program that leaves the old record as it is.
            [Some(_), Some(_)] if self.has_shut_down => Restart::Services,
            [Some(_), Some(_)] => Restart::None,
            _ if self.departure == Departure::NotYet => Restart::None,
            _ => Restart::Machine,
        }
    }
}

fn incarnation(snapshot: &Snapshot, name: &str) -> Option<Incarnation> {
    Incarnation::parse(node_state::named(&snapshot.raw, name)?.attr(INCARNATION)?)
}

fn is_shutting_down(snapshot: &Snapshot, name: &str) -> bool {
    let state = snapshot.cluster.node_named(name).map(|node| &snapshot.cluster.node(node).state);
    state.is_some_and(|state| state.shutdown || !(state.online || state.pending || state.expected_up))
}

/// Returns what `now` shows of a node's departure since `before`.
fn departure(before: &Snapshot, now: &Snapshot, name: &str) -> Departure {
    match now.cluster.node_named(name).map(|node| &now.cluster.node(node).state) {
        Some(state) if state.unclean => Departure::Lost,
        Some(state) if state.shutdown || (!state.online && !state.pending) => Departure::Left,
        _ if has_rejoined(before, now, name) || has_new_executor(before, now, name) => Departure::Left,
        _ => Departure::NotYet,
    }
}

/// Detects a restart between two polls. Each DC records when it saw a node join, if the status format has times.
fn has_rejoined(before: &Snapshot, now: &Snapshot, name: &str) -> bool {
    let joined =
        |it: &Snapshot, name: &str| node_state::Entry::read(node_state::named(&it.raw, name)?).controller;
    if before.cluster.dc == now.cluster.dc {
        return joined(before, name) != joined(now, name);
    }
    // Another DC has other times, by another clock, so they count only if the node's restart explains the election. A DC that
    // has just started has seen all nodes join then.
    let is_recent =
        |name: &str| matches!(joined(now, name), Some(Since::At(secs)) if secs >= before.cluster.now.secs);
    before.cluster.dc == before.cluster.node_named(name)
        && is_recent(name)
        && now.cluster.dc.is_some_and(|dc| !is_recent(&now.cluster.node(dc).name))
}

/// Detects a restart in any status format. An executor numbers its calls from 1, so only a new one gives a later operation a
/// number that is no higher.
fn has_new_executor(before: &Snapshot, now: &Snapshot, name: &str) -> bool {
    let earlier = last_operations(before, name);
    last_operations(now, name).into_iter().any(|(resource, new)| {
        earlier.get(resource).is_some_and(|old| {
            new.0.attr("transition-key") != old.0.attr("transition-key")
                && new.changed_at() >= old.changed_at()
                && new.is_probe()
                // A result that no agent has returned may have a number from the controller.
                && new.is_done()
                && (Some(1)..=old.call_id()).contains(&new.call_id())
        })
    })
}

/// Returns each resource's last operation on a node. Connections are left out, because the controller numbers theirs.
fn last_operations<'s>(snapshot: &'s Snapshot, name: &str) -> BTreeMap<&'s str, OpRecord<'s>> {
    let entries = node_state::named(&snapshot.raw, name).into_iter().flat_map(history::entries);
    let last = |entry: &'s Element| Some((entry.id()?, OpRecord::all(entry).max_by_key(|it| it.call_id())?));
    entries.filter(|entry| entry.attr("type") != Some("remote")).filter_map(last).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::WallTime;

    /// A cluster at the time 1000, with the times at which its DC has seen n1 and n2 join.
    fn cluster(dc: u8, [n1, n2]: [i64; 2]) -> Snapshot {
        let state = |id, at| {
            format!(
                "<node_state id='{id}' uname='n{id}' in_ccm='{at}' crmd='{at}' join='member' expected='member'/>"
            )
        };
        let text = format!(
            "<cib validate-with='pacemaker-4.0' have-quorum='1' dc-uuid='{dc}'><configuration><nodes><node id='1' uname='n1'/>\
             <node id='2' uname='n2'/></nodes></configuration><status>{}{}</status></cib>",
            state(1, n1),
            state(2, n2)
        );
        Snapshot::settled(&xml::parse(&text).unwrap(), WallTime::from_secs(1000))
    }

    #[test]
    fn a_restart_between_two_polls_is_seen() {
        let has_left = |old_dc, dc, joins| {
            departure(&cluster(old_dc, [500, 500]), &cluster(dc, joins), "n1") == Departure::Left
        };
        assert!(has_left(2, 2, [1001, 500]) && !has_left(2, 2, [500, 500]));
        assert!(has_left(1, 2, [1001, 400]), "the DC has restarted");
        assert!(!has_left(1, 2, [501, 400]), "there was only an election");
        assert!(!has_left(1, 2, [1001, 1001]), "the new DC has restarted");
    }

    #[test]
    fn without_times_of_joins_the_call_ids_show_a_restart() {
        let probed = |transition: u8, call: i32, at: i64| {
            let text = format!(
                "<cib validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1'><configuration><nodes><node id='1' uname='n1'/>\
                 </nodes></configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' \
                 expected='member'><lrm id='1'><lrm_resources><lrm_resource id='db' class='lsb' type='db'>\
                 <lrm_rsc_op id='db_last_0' operation='monitor' interval='0' rc-code='7' op-status='0' call-id='{call}' \
                 transition-key='1:{transition}:7:x' last-rc-change='{at}'/></lrm_resource></lrm_resources></lrm>\
                 </node_state></status></cib>"
            );
            Snapshot::settled(&xml::parse(&text).unwrap(), WallTime::from_secs(1000))
        };
        let has_left = |now| departure(&probed(1, 30, 900), &now, "n1") == Departure::Left;
        assert!(has_left(probed(2, 9, 990)) && has_left(probed(2, 30, 990)));
        assert!(!has_left(probed(1, 30, 900)), "nothing has changed");
        assert!(!has_left(probed(2, 31, 990)), "the resource was refreshed");
        assert!(!has_left(probed(2, -1, 990)), "the probe is pending");
        assert!(!has_left(probed(0, 9, 500)), "an older history has returned");
    }
}
