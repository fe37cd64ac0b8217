// SPDX-License-Identifier: GPL-2.0-or-later
//! Ends a join whose command has died. Quorum counts the vote of a node that is listed, so two others would not survive a loss without
//! it. And while it runs only Corosync, the cluster starts no resource anywhere (rule L6).

use super::{Fault, facts, orders, ring, units};
use crate::decide::request::Join;
use crate::decide::view::Purpose;
use crate::waiting::{self, POLL_INTERVAL};
use model::{JOIN_IN_STANDBY_FILE, NodeName};
use std::path::Path;
use std::time::Duration;

/// Covers the time in which a ring forms, with the longest `token` that `create` writes.
const RING_PATIENCE: Duration = Duration::from_secs(70);
const JOIN_PATIENCE: Duration = Duration::from_secs(300);

/// Goes forward if it can, since the others may need this node's vote by now.
pub fn finish_alone(join: &Join) -> Result<(), Fault> {
    units::start_corosync(join.has_quorum_device)?;
    if !is_met_within(RING_PATIENCE, || ring::read().is_some_and(|ring| ring.members.len() > 1)) {
        return units::stop_corosync();
    }
    let Some(node) = &join.held else { return units::start_pacemaker(join.at_boot) };
    let request = Path::new("/").join(JOIN_IN_STANDBY_FILE);
    let failed = |error| format!("cannot change {}: {error}", request.display());
    std::fs::write(&request, "").map_err(failed)?;
    let joined = start_held(node, join.at_boot);
    joined.and(std::fs::remove_file(&request).map_err(|error| failed(error).into()))
}

fn start_held(node: &NodeName, at_boot: bool) -> Result<(), Fault> {
    units::start_pacemaker(at_boot)?;
    if !is_met_within(JOIN_PATIENCE, || facts::view(&[]).is_ok_and(|it| it.is_quorate && it.is_online(node)))
    {
        return Err(format!("{node} has not joined").into());
    }
    orders::mark_standby(node, Purpose::Proof)
}

fn is_met_within(patience: Duration, condition: impl Fn() -> bool) -> bool {
    waiting::until(patience, POLL_INTERVAL, condition, |is_met| *is_met)
}
