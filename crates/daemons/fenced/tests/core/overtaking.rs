// SPDX-License-Identifier: GPL-2.0-or-later
//! Rules F1 and F11 to F13: the wait for a lost node's watchdog runs beside its devices, and only its lease or its return overtakes them.

use crate::world::{World, device, failed, off_by};
use messages::core::ClientId;
use messages::fencer::{ActionResult, SbdState};
use model::lease::LeaseReport;
use model::{ExecStatus, OffEvidence};

const ARMED: SbdState = SbdState::Armed { timeout_s: 5 };

/// Returns a cluster in which n3 has these levels. Each agent takes 15 s, and fails.
fn cluster(uses_leases: bool, levels: &[&str]) -> World {
    tested_cluster(uses_leases, levels, 1)
}

/// The same, with this date of the last test of n3's watchdog.
fn tested_cluster(uses_leases: bool, levels: &[&str], date: u32) -> World {
    let devices = ["a", "b"].map(|id| device(id, &[("pcmk_host_list", "n3")])).concat();
    let level =
        |(index, ids)| format!("<fencing-level id='l{index}' index='{index}' target='n3' devices='{ids}'/>");
    let levels: String = (1..).zip(levels).map(level).collect();
    let text = format!(
        "<configuration><crm_config><cluster_property_set id='o'><nvpair id='w' name='stonith-watchdog-timeout' value='12s'/>
         <nvpair id='l' name='fencing-watchdog-lease' value='{uses_leases}'/></cluster_property_set></crm_config>
         <nodes><node id='3' uname='n3'><instance_attributes id='a3'><nvpair id='p' name='watchdog-proof' value='{date}'/>
         </instance_attributes></node></nodes>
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
        world.machine("n1").leases = Some(LeaseReport::default());
        let client = world.connect("n1", 1, true);
        world.kill("n3");
        let call = world.fence("n1", client, "n3", action);
        world.pass(3_000);
        Fencing { world, client, call }
    }

    fn answer_after(&mut self, ms: u64) -> Option<ActionResult> {
        self.world.pass(ms);
        self.world.answer("n1", self.client, self.call)
    }

    /// Has the SBD of n1 report, in a ring with this number, that the lease of n3 has expired.
    fn expire_in(&mut self, ring: u64) {
        self.world.machine("n1").leases =
            Some(LeaseReport { ring, expired: [3].into(), ..LeaseReport::default() });
    }

    fn actions(&self) -> Vec<String> {
        self.world.runs.iter().map(|(.., run)| format!("{} {}", run.action, run.device)).collect()
    }
}

#[test]
fn the_wait_runs_beside_the_devices_and_counts_once_they_have_failed() {
    for (levels, takes_ms, done_ms) in [
        (&["a", "watchdog"][..], 15_000, 15_000),
        (&["a", "watchdog"], 5_000, 12_000),
        (&["a", "b", "watchdog"], 15_000, 30_000),
        (&["watchdog", "a"], 15_000, 12_000),
    ] {
        let mut world = cluster(true, levels);
        world.agents = Box::new(move |_, _| (takes_ms, failed("no answer")));
        let mut fencing = Fencing::new(world, "reboot");
        let answers = (fencing.answer_after(done_ms - 3_100), fencing.answer_after(200));
        assert_eq!(
            answers,
            (None, off_by(OffEvidence::WatchdogWaited)),
            "{levels:?}: {:#?}",
            fencing.world.log
        );
        fencing.world.pass(200_000);
        assert_eq!(fencing.world.notices("n1", fencing.client).len(), 1, "{levels:?}");
        assert_eq!(fencing.world.history("n1", fencing.client)[0].delegate.as_deref(), Some("n3"));
    }
}

#[test]
fn without_levels_the_watchdog_follows_the_last_device() {
    // A device that hangs may belong to a hypervisor that has paused the target, and its watchdog with it.
    for (result, counts) in
        [(failed("no answer"), true), (ActionResult::not_done(ExecStatus::Timeout, "no answer"), false)]
    {
        let mut world = cluster(true, &[]);
        world.agents = Box::new(move |_, run| (u64::from(run.timeout_s) * 900, result.clone()));
        let mut fencing = Fencing::new(world, "reboot");
        assert_eq!(fencing.answer_after(20_000), None);
        assert_eq!(
            fencing.answer_after(1_000_000).is_some_and(|result| result.is_ok()),
            counts,
            "{:#?}",
            fencing.world.log
        );
    }
}

#[test]
fn a_slow_device_is_not_overtaken() {
    for (levels, action) in [(&["a", "watchdog"][..], "reboot"), (&["a", "watchdog"], "off"), (&[], "reboot")]
    {
        let mut world = cluster(true, levels);
        world.agents = Box::new(|_, _| (18_000, ActionResult::ok()));
        let mut fencing = Fencing::new(world, action);
        assert_eq!(
            (fencing.answer_after(14_900), fencing.answer_after(200)),
            (None, off_by(OffEvidence::Device)),
            "{levels:?}"
        );
        assert_ne!(fencing.world.history("n1", fencing.client)[0].delegate.as_deref(), Some("n3"));
    }
}

#[test]
fn a_loss_of_quorum_discards_a_wait_that_has_ended() {
    let mut fencing = Fencing::new(cluster(true, &["a", "watchdog"]), "reboot");
    fencing.world.pass(10_000);
    fencing.world.set_cut("n1", true);
    fencing.world.set_cut("n1", false);
    assert!(!fencing.answer_after(11_000).is_some_and(|result| result.is_ok()), "{:#?}", fencing.world.log);
}

#[test]
fn a_faster_device_wins() {
    let mut world = cluster(true, &["a", "watchdog"]);
    world.agents = Box::new(|_, _| (1_000, ActionResult::ok()));
    let mut fencing = Fencing::new(world, "reboot");
    assert_eq!(fencing.answer_after(0), off_by(OffEvidence::Device));
    assert_ne!(fencing.world.history("n1", fencing.client)[0].delegate.as_deref(), Some("n3"));
}

#[test]
fn the_end_of_the_devices_is_not_enough_where_the_wait_may_not_run_beside_them() {
    let mut unarmed = cluster(true, &["a", "watchdog"]);
    unarmed.machine("n3").sbd = Some(SbdState::NoWatchdog);
    let cases = [
        ("the option is off", cluster(false, &["a", "watchdog"])),
        ("the watchdog is no level", cluster(true, &["a"])),
        ("the watchdog is half a level", cluster(true, &["a", "watchdog,b"])),
        ("the target is not armed", unarmed),
    ];
    for (case, world) in cases {
        assert!(
            !Fencing::new(world, "reboot").answer_after(20_000).is_some_and(|result| result.is_ok()),
            "{case}"
        );
    }
}

#[test]
fn a_return_overtakes_no_device_if_a_peer_would_not_kill_its_agent() {
    let mut world = cluster(true, &["a", "watchdog"]);
    world.machine("n2").is_legacy = true;
    let mut fencing = Fencing::new(world, "reboot");
    fencing.world.machine("n3").boot = 1;
    fencing.world.join("n3");
    assert_eq!(fencing.answer_after(1_000), None);
}

#[test]
fn no_device_takes_down_a_target_that_has_returned() {
    for (action, levels, expected) in [
        ("reboot", &["a", "watchdog"][..], &["reboot a", "on a"][..]),
        ("reboot", &["a,b", "watchdog"], &["off a", "on a", "on b"]),
    ] {
        let mut world = cluster(true, levels);
        world.agents = Box::new(|_, _| (15_000, ActionResult::ok()));
        let mut fencing = Fencing::new(world, action);
        fencing.world.pass(1_000);
        fencing.world.join("n3");
        assert_eq!(fencing.world.killed.len(), 1, "{levels:?}");
        fencing.world.pass(200_000);
        assert_eq!(fencing.actions(), expected, "{:#?}", fencing.world.log);
    }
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
fn an_expired_lease_decides_before_a_silent_device() {
    for levels in [&["a", "watchdog"][..], &["watchdog"], &[]] {
        let mut fencing = Fencing::new(cluster(true, levels), "reboot");
        assert_eq!(fencing.answer_after(0), None);
        fencing.expire_in(0);
        assert_eq!(
            fencing.answer_after(50),
            off_by(OffEvidence::LeaseExpired),
            "{levels:?}: {:#?}",
            fencing.world.log
        );
        fencing.world.pass(200_000);
        assert_eq!(fencing.world.notices("n1", fencing.client).len(), 1, "{levels:?}");
        assert_eq!(fencing.world.history("n1", fencing.client)[0].delegate.as_deref(), Some("n3"));
    }
}

#[test]
fn the_devices_decide_where_a_lease_may_not_overtake_them() {
    let with = |change: fn(&mut World)| {
        let mut world = cluster(true, &["a", "watchdog"]);
        change(&mut world);
        world
    };
    for (case, world, action, ring) in [
        ("the option is off", cluster(false, &["a", "watchdog"]), "reboot", 0),
        ("the watchdog is no level", cluster(true, &["a"]), "reboot", 0),
        ("the watchdog is half a level", cluster(true, &["a", "watchdog,b"]), "reboot", 0),
        ("the watchdog has failed its test", tested_cluster(true, &["a", "watchdog"], 0), "reboot", 0),
        ("a peer would not kill its agent", with(|world| world.machine("n2").is_legacy = true), "reboot", 0),
        (
            "the target is not armed",
            with(|world| world.machine("n3").sbd = Some(SbdState::NoWatchdog)),
            "reboot",
            0,
        ),
        ("the node is to stay off", with(|_| ()), "off", 0),
        ("the report is of another ring", with(|_| ()), "reboot", 4),
    ] {
        let mut fencing = Fencing::new(world, action);
        fencing.expire_in(ring);
        assert_eq!(fencing.answer_after(11_000), None, "{case}");
    }
}

#[test]
fn a_reboot_that_a_lease_has_overtaken_finishes_its_level_unless_the_target_returns() {
    for (levels, returns, expected) in [
        (&["a,b", "watchdog"][..], false, &["off a", "off b", "on a", "on b"][..]),
        (&["b", "a", "watchdog"], false, &["reboot b"]),
        (&["a,b", "watchdog"], true, &["off a", "on a", "on b"]),
    ] {
        let mut world = cluster(true, levels);
        let result = if levels[0] == "b" { failed("no answer") } else { ActionResult::ok() };
        world.agents = Box::new(move |_, _| (15_000, result.clone()));
        let mut fencing = Fencing::new(world, "reboot");
        fencing.expire_in(0);
        assert!(fencing.answer_after(1_000).is_some_and(|result| result.is_ok()));
        if returns {
            fencing.world.join("n3");
        }
        fencing.world.pass(200_000);
        assert_eq!(fencing.actions(), expected, "{:#?}", fencing.world.log);
    }
}

#[test]
fn a_watchdog_that_has_failed_its_test_never_counts() {
    for uses_leases in [true, false] {
        let mut fencing = Fencing::new(tested_cluster(uses_leases, &["a", "watchdog"], 0), "reboot");
        let result = fencing.answer_after(200_000).unwrap();
        assert!(!result.is_ok() && result.reason.unwrap().contains("failed its last test"));
    }
}
