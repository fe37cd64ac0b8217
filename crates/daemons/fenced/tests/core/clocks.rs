// SPDX-License-Identifier: GPL-2.0-or-later
//! Clocks that jump, or differ between nodes (rule F8).

use crate::fencing::n3_is_dead;
use crate::world::World;
use messages::core::ClientId;
use messages::fencer::{Command, Fence, Request};

const HOUR_S: i64 = 3600;

/// n3 was fenced 100 s ago.
fn fenced() -> (World, ClientId) {
    let mut world = n3_is_dead();
    let client = world.connect("n1", 1, true);
    world.fence("n1", client, "n3", "off");
    world.pass(101_000);
    (world, client)
}

#[test]
fn an_old_fencing_stays_old_when_the_clock_is_set_back() {
    let (mut world, client) = fenced();
    world.now.wall.secs -= HOUR_S;
    let completed = world.history("n1", client)[0].completed;
    let again = Fence { target: "n3".into(), action: "off".into(), tolerance_s: 10, ..Fence::default() };
    world.call("n1", client, Command::new(Request::Fence(again), 99, 0, 20));
    world.pass(0);
    assert_eq!((world.runs.len(), world.now.wall.secs - completed.secs), (2, 100));
}

#[test]
fn a_peers_history_is_dated_by_the_local_clock() {
    let (mut world, _) = fenced();
    world.machine("n3").clock_lead_s = -HOUR_S;
    world.join("n3");
    let client = world.connect("n3", 1, true);
    assert_eq!(world.history("n3", client)[0].completed.secs, world.now.wall.secs - HOUR_S - 100);
}
