// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule F11: a lost node's watchdog counts beside its devices.

use crate::world::{World, device, failed};
use messages::core::ClientId;
use messages::fencer::{ActionResult, LeaseReport, SbdState};

const ARMED: SbdState = SbdState::Armed { timeout_s: 5 };
const OK: Option<ActionResult> = Some(ActionResult::ok());

/// Returns a cluster in which n3 has these levels. Each agent takes 15 s, and fails.
fn cluster(uses_leases: bool, levels: &[&str]) -> World {
    let devices = ["a", "b"].map(|id| device(id, &[("pcmk_host_list", "n3")])).concat();
    let level =
        |(index, ids)| format!("<fencing-level id='l{index}' index='{index}' target='n3' devices='{ids}'/>");
    let levels: String = (1..).zip(levels).map(level).collect();
    let text = format!(
        "<configuration><crm_config><cluster_property_set id='o'><nvpair id='w' name='stonith-watchdog-timeout' value='12s'/>
         <nvpair id='l' name='fencing-watchdog-lease' value='{uses_leases}'/></cluster_property_set></crm_config>
         <resources>{devices}</resources><fencing-topology>{levels}</fencing-topology></configuration>"
    );
    let mut world = World::new(3, xml::parse(&text).unwrap()).with_sbd(ARMED);
    world.agents = Box::new(|_, _| (15_000, failed("no answer")));
    world
}

/// A request to fence the lost n3, three seconds after it was made.
struct Fencing {
    world: World,
    client: ClientId,
    call: i32,
}

impl Fencing {
    fn new(world: World, action: &str) -> Fencing {
        let mut world = world.start();
        let client = world.connect("n1", 1, true);
        world.kill("n3");
        let call = world.fence("n1", client, "n3", action);
        world.pass(3_000);
        Fencing { world, client, call }
    }

    fn expire_in(&mut self, ring: u64) {
        self.world.machine("n1").leases =
            Some(LeaseReport { ring, expired: vec![3], ..LeaseReport::default() });
    }

    fn answer_after(&mut self, ms: u64) -> Option<ActionResult> {
        self.world.pass(ms);
        self.world.answer("n1", self.client, self.call)
    }

    fn actions(&self) -> Vec<String> {
        self.world.runs.iter().map(|(.., run)| format!("{} {}", run.action, run.device)).collect()
    }
}

#[test]
fn an_expired_lease_decides_before_a_silent_device() {
    for levels in [&["a", "watchdog"][..], &["watchdog"], &[]] {
        let mut fencing = Fencing::new(cluster(true, levels), "reboot");
        assert_eq!(fencing.answer_after(0), None);
        fencing.expire_in(0);
        assert_eq!(fencing.answer_after(50), OK, "{levels:?}: {:#?}", fencing.world.log);
        fencing.world.pass(200_000);
        assert_eq!(fencing.world.notices("n1", fencing.client).len(), 1, "{levels:?}");
        assert_eq!(fencing.world.history("n1", fencing.client)[0].delegate.as_deref(), Some("n3"));
    }
}

#[test]
fn without_a_lease_the_usual_wait_runs_beside_the_device() {
    let mut fencing = Fencing::new(cluster(true, &["a", "watchdog"]), "reboot");
    assert_eq!((fencing.answer_after(8_900), fencing.answer_after(200)), (None, OK));
}

#[test]
fn a_faster_device_wins() {
    let mut world = cluster(true, &["a", "watchdog"]);
    world.agents = Box::new(|_, _| (1_000, ActionResult::ok()));
    let mut fencing = Fencing::new(world, "reboot");
    assert_eq!(fencing.answer_after(0), OK);
    assert_ne!(fencing.world.history("n1", fencing.client)[0].delegate.as_deref(), Some("n3"));
}

#[test]
fn the_devices_decide_where_the_watchdog_may_not_overtake_them() {
    let with = |change: fn(&mut World)| {
        let mut world = cluster(true, &["a", "watchdog"]);
        change(&mut world);
        world
    };
    let cases = [
        ("the option is off", cluster(false, &["a", "watchdog"])),
        ("the watchdog is no level", cluster(true, &["a"])),
        ("the watchdog is half a level", cluster(true, &["a", "watchdog,b"])),
        ("a peer would not kill its agent", with(|world| world.machine("n2").is_legacy = true)),
        ("the target is not armed", with(|world| world.machine("n3").sbd = Some(SbdState::NoWatchdog))),
    ];
    for (case, world) in cases {
        let mut fencing = Fencing::new(world, "reboot");
        fencing.expire_in(0);
        assert_eq!(fencing.answer_after(11_000), None, "{case}");
    }
}

#[test]
fn a_report_from_another_ring_or_without_quorum_is_no_evidence() {
    let mut fencing = Fencing::new(cluster(true, &["watchdog"]), "reboot");
    fencing.expire_in(4);
    assert_eq!(fencing.answer_after(1_000), None);
    fencing.world.set_cut("n1", true);
    fencing.expire_in(0);
    assert_eq!(fencing.answer_after(1_000), None);
}

#[test]
fn an_overtaken_reboot_finishes_its_level_and_an_off_all_levels() {
    for (action, levels, expected) in [
        ("reboot", &["a,b", "watchdog"][..], &["off a", "off b", "on a", "on b"][..]),
        ("reboot", &["b", "a", "watchdog"], &["reboot b"]),
        ("off", &["b", "a", "watchdog"], &["off b", "off a"]),
    ] {
        let mut world = cluster(true, levels);
        let is_broken = levels[0] == "b";
        world.agents = Box::new(move |_, run| {
            (15_000, if is_broken && run.device == "b" { failed("no answer") } else { ActionResult::ok() })
        });
        let mut fencing = Fencing::new(world, action);
        fencing.expire_in(0);
        assert!(fencing.answer_after(50).is_some_and(|result| result.is_ok()));
        fencing.world.pass(200_000);
        assert_eq!(fencing.actions(), expected, "{:#?}", fencing.world.log);
    }
}

#[test]
fn no_device_takes_down_a_target_that_has_returned() {
    for (action, levels, expected) in [
        ("reboot", &["a", "watchdog"][..], &["reboot a"][..]),
        ("off", &["a", "b", "watchdog"], &["off a"]),
        ("reboot", &["a,b", "watchdog"], &["off a", "on a", "on b"]),
    ] {
        let mut world = cluster(true, levels);
        world.agents = Box::new(|_, _| (15_000, ActionResult::ok()));
        let mut fencing = Fencing::new(world, action);
        fencing.expire_in(0);
        fencing.world.pass(1_000);
        fencing.world.join("n3");
        assert_eq!(fencing.world.killed.len(), 1, "{levels:?}");
        fencing.world.pass(200_000);
        assert_eq!(fencing.actions(), expected, "{:#?}", fencing.world.log);
    }
}

#[test]
fn a_fencer_that_loses_quorum_kills_its_overtaken_agent() {
    let mut fencing = Fencing::new(cluster(true, &["a", "watchdog"]), "reboot");
    fencing.expire_in(0);
    fencing.world.pass(1_000);
    let delegate = fencing.world.runs[0].1.clone();
    fencing.world.set_cut(&delegate, true);
    assert_eq!(fencing.world.killed, [delegate]);
}

#[test]
fn a_target_that_is_back_is_spared_and_counts_as_reset_only_with_another_boot() {
    for (action, boot, is_done) in [("reboot", 1, Some(true)), ("reboot", 0, Some(false)), ("off", 1, None)] {
        let mut fencing = Fencing::new(cluster(true, &["a", "watchdog"]), action);
        fencing.world.machine("n3").boot = boot;
        fencing.world.join("n3");
        assert_eq!(
            (fencing.answer_after(0).map(|result| result.is_ok()), fencing.world.killed.len()),
            (is_done, is_done.is_some().into()),
            "{action}"
        );
    }
}

#[test]
fn a_lease_counts_for_a_member_only_if_that_was_absent_and_has_no_fencer() {
    for was_absent in [true, false] {
        let mut world = cluster(true, &["a", "watchdog"]);
        world.machine("n3").is_member = !was_absent;
        let mut fencing = Fencing::new(world, "reboot");
        fencing.world.machine("n3").is_member = true;
        fencing.world.set_cut("n3", false);
        fencing.expire_in(0);
        assert_eq!(
            (fencing.answer_after(50) == OK, fencing.world.killed.len()),
            (was_absent, was_absent.into())
        );
    }
}
