// SPDX-License-Identifier: GPL-2.0-or-later
//! Reports of trouble with a machine.

use crate::idle_cluster;
use controld::core::{Checkup, Event};
use messages::core::{EffectId, Input};

#[test]
fn a_wrong_clock_and_a_hung_disk_are_reported_until_they_are_repaired() {
    let mut world = idle_cluster();
    let follower = usize::from(world.dc() == Some(0));
    let behind = "#clock-problem=its clock is 60 s behind the DC's";
    for (lead_s, disk_problem, expected) in [
        (4, None, &[][..]),
        (-60, None, &[behind]),
        (-61, Some("writes hang"), &["#disk-problem=writes hang", behind]),
        (1, None, &["#disk-problem=", "#clock-problem="]),
        (0, None, &[]),
    ] {
        world.attributes.clear();
        world.clock_leads_s.insert(follower, lead_s);
        let event =
            Event::Checkup(Checkup { disk_problem: disk_problem.map(str::to_owned), ..Checkup::default() });
        world.input(follower, Input::Done { effect: EffectId(1), event });
        let updates: Vec<_> =
            world.attributes.iter().map(|(_, name, value)| format!("{name}={value}")).collect();
        assert_eq!(updates, expected);
    }
}
