// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the inquisitor in virtual time.

use super::*;

fn seconds(count: u64) -> Instant {
    Instant::since_origin(Duration::from_secs(count))
}

pub(super) fn inquisitor(disks: usize, with_cluster: bool, disks_decide: bool) -> Inquisitor {
    let mut subjects: Vec<Subject> = (0..disks).map(|disk| Subject::Disk(format!("/dev/{disk}"))).collect();
    if with_cluster {
        subjects.extend([Subject::Pacemaker, Subject::Cluster]);
    }
    let terms = InquisitorConfig {
        subjects,
        disks_decide,
        has_watchdog: true,
        watchdog: Duration::from_secs(5),
        warn: Duration::from_secs(3),
        report_timeout: Duration::from_secs(4),
        restart_interval: Duration::from_secs(5),
        restarts_max: 1,
    };
    Inquisitor::new(terms, seconds(0))
}

/// Advances time while these servants are healthy. Returns all actions except logging.
fn pass(inquisitor: &mut Inquisitor, from: u64, to: u64, well: &[usize]) -> Vec<(u64, Action)> {
    let mut orders = Vec::new();
    for second in from..to {
        let events = std::iter::once(Event::Tick).chain(well.iter().map(|servant| Event::Healthy(*servant)));
        for event in events {
            let new = inquisitor.handle(seconds(second), event);
            orders.extend(
                new.into_iter()
                    .filter(|order| !matches!(order, Action::Log(..)))
                    .map(|order| (second, order)),
            );
        }
    }
    orders
}

/// Lets a node without disks be healthy, with quorum, for the first ten seconds.
fn join(inquisitor: &mut Inquisitor) {
    inquisitor.handle(seconds(0), Event::Formed(0));
    pass(inquisitor, 0, 10, &[0, 1]);
}

fn end(orders: &[(u64, Action)]) -> Option<(u64, &Action)> {
    let last = orders.iter().find(|(_, order)| matches!(order, Action::Panic(_) | Action::End { .. }));
    last.map(|(second, order)| (*second, order))
}

#[test]
fn the_watchdog_is_armed_when_a_disk_can_be_read() {
    let mut one = inquisitor(1, false, true);
    let orders = pass(&mut one, 0, 2, &[]);
    assert_eq!(orders, [(0, Action::Start { servant: 0, is_first: true, was_formed: false })]);
    let orders = pass(&mut one, 2, 30, &[0]);
    assert_eq!(orders.iter().filter(|(_, order)| *order == Action::Arm).count(), 1);
    assert!(end(&orders).is_none());
    // The disk fails: its last report is valid for four seconds, then the watchdog expires after five.
    assert_eq!(end(&pass(&mut one, 30, 60, &[])), Some((38, &Action::Panic(PanicAction::Timeout))));
    assert!(one.handle(seconds(61), Event::Healthy(0)).is_empty(), "it is over");
}

#[test]
fn a_failed_startup_does_not_self_fence() {
    let mut one = inquisitor(1, false, true);
    assert_eq!(end(&pass(&mut one, 0, 60, &[])), Some((6, &Action::End { is_good: false })));
}

#[test]
fn most_of_three_disks_have_to_be_there() {
    for (well, survives) in [(&[0, 1, 2][..], true), (&[0, 2], true), (&[1], false)] {
        let mut three = inquisitor(3, false, true);
        pass(&mut three, 0, 10, &[0, 1, 2]);
        assert_eq!(end(&pass(&mut three, 10, 60, well)).is_none(), survives, "{well:?}");
    }
    let mut two = inquisitor(2, false, true);
    pass(&mut two, 0, 10, &[0, 1]);
    assert!(end(&pass(&mut two, 10, 60, &[1])).is_none());
}

#[test]
fn without_disks_a_healthy_cluster_saves_the_node() {
    let mut one = inquisitor(1, true, true);
    pass(&mut one, 0, 10, &[0, 1, 2]);
    assert!(end(&pass(&mut one, 10, 60, &[1, 2])).is_none());
    // The node does not survive if Pacemaker is unhealthy too.
    one.handle(seconds(60), Event::Unhealthy(1));
    assert_eq!(end(&pass(&mut one, 60, 90, &[2])), Some((65, &Action::Panic(PanicAction::Timeout))));
}

#[test]
fn cluster_health_can_be_required_with_disks() {
    let mut one = inquisitor(1, true, false);
    assert!(end(&pass(&mut one, 0, 30, &[0])).is_none(), "the cluster is not up yet");
    assert!(end(&pass(&mut one, 30, 60, &[0, 1, 2])).is_none());
    assert!(end(&pass(&mut one, 60, 90, &[0, 2])).is_some(), "Pacemaker does not answer any more");
}

#[test]
fn diskless_nodes_live_as_long_as_their_cluster() {
    let mut none = inquisitor(0, true, true);
    assert!(end(&pass(&mut none, 0, 60, &[])).is_none(), "nothing is up yet");
    let orders = pass(&mut none, 60, 90, &[1]);
    assert!(orders.contains(&(60, Action::Arm)) && end(&orders).is_none());
    assert!(end(&pass(&mut none, 90, 120, &[0, 1])).is_none());
    assert!(end(&pass(&mut none, 120, 150, &[0])).is_some());
}

#[test]
fn an_orderly_stop_of_pacemaker_is_no_reason_to_die() {
    let mut none = inquisitor(0, true, true);
    pass(&mut none, 0, 20, &[0, 1]);
    none.handle(seconds(20), Event::Ended(0, ServantExit::CleanStop));
    assert!(end(&pass(&mut none, 20, 90, &[1])).is_none());
    // After a clean stop, Pacemaker's health counts again when it returns.
    pass(&mut none, 90, 100, &[0, 1]);
    assert!(end(&pass(&mut none, 100, 120, &[1])).is_some());
}

#[test]
fn a_message_ends_the_machine_at_once() {
    let mut one = inquisitor(1, false, true);
    pass(&mut one, 0, 10, &[0]);
    let orders = one.handle(seconds(10), Event::Ended(0, ServantExit::FenceRequested(PanicAction::Off)));
    assert_eq!(orders.last(), Some(&Action::Panic(PanicAction::Off)));
}

#[test]
fn servants_are_started_again_but_not_all_the_time() {
    let mut one = inquisitor(2, false, true);
    pass(&mut one, 0, 10, &[0, 1]);
    let mut starts = Vec::new();
    for second in 10..30 {
        let ended = one.handle(seconds(second), Event::Ended(0, ServantExit::Failed));
        let orders = pass(&mut one, second, second + 1, &[1]).into_iter().map(|(_, order)| order);
        starts.extend(ended.into_iter().chain(orders).filter(|order| matches!(order, Action::Start { .. })));
    }
    assert!(
        starts.iter().all(|order| *order == Action::Start { servant: 0, is_first: false, was_formed: false })
    );
    assert!((3..=5).contains(&starts.len()), "{starts:?}");
}

#[test]
fn a_restarted_servant_remembers_that_the_cluster_was_formed() {
    let mut diskless = inquisitor(0, true, true);
    pass(&mut diskless, 0, 10, &[0, 1]);
    diskless.handle(seconds(10), Event::Formed(1));
    let orders = diskless.handle(seconds(10), Event::Ended(1, ServantExit::Failed));
    assert!(orders.contains(&Action::Start { servant: 1, is_first: false, was_formed: true }), "{orders:?}");
}

#[test]
fn it_counts_as_armed_only_while_a_lost_cluster_resets_the_node() {
    let mut diskless = inquisitor(0, true, true);
    pass(&mut diskless, 0, 5, &[1]);
    assert_eq!(diskless.state(), SbdState::Starting);
    diskless.handle(seconds(5), Event::UnknownNode);
    assert_eq!(diskless.state(), SbdState::UnknownNode);
    pass(&mut diskless, 5, 10, &[0, 1]);
    assert_eq!(
        diskless.state(),
        SbdState::UnknownNode,
        "a node that has never had quorum is healthy without it"
    );
    diskless.handle(seconds(10), Event::Formed(0));
    assert_eq!(diskless.state(), SbdState::Armed { timeout_s: 5 });
    diskless.handle(seconds(10), Event::Ended(0, ServantExit::CleanStop));
    assert_eq!(diskless.state(), SbdState::Starting);
    let mut half = inquisitor(0, true, true);
    half.handle(seconds(0), Event::Formed(0));
    pass(&mut half, 0, 5, &[0]);
    assert_eq!(
        half.state(),
        SbdState::Starting,
        "until both servants have been healthy, either one is enough"
    );
    let mut with_disk = inquisitor(1, true, true);
    pass(&mut with_disk, 0, 5, &[0, 1, 2]);
    assert_eq!(with_disk.state(), SbdState::UsesDisks);
}

#[test]
fn a_node_that_has_lost_the_cluster_does_not_disarm_with_active_resources() {
    for (has_resources, well, last) in
        [(true, &[1][..], Action::Panic(PanicAction::Timeout)), (false, &[1], Action::End { is_good: true })]
    {
        let mut diskless = inquisitor(0, true, true);
        join(&mut diskless);
        diskless.handle(seconds(9), Event::Active(has_resources));
        pass(&mut diskless, 10, 15, well);
        assert_eq!(diskless.handle(seconds(15), Event::Stop).last(), Some(&last));
    }
}

#[test]
fn cluster_layer_quorum_overrules_an_outdated_cib() {
    let reset = Some((18, &Action::Panic(PanicAction::Timeout)));
    for (disks, had_quorum, last) in [(0, true, reset), (1, true, reset), (0, false, None)] {
        let mut sbd = inquisitor(disks, true, true);
        let (pacemaker, cluster) = (disks, disks + 1);
        pass(&mut sbd, 0, 10, &Vec::from_iter(0..=cluster));
        if had_quorum {
            sbd.handle(seconds(9), Event::Formed(pacemaker));
        }
        sbd.handle(seconds(9), Event::Quorum(false));
        assert_eq!(end(&pass(&mut sbd, 10, 60, &[pacemaker, cluster])), last, "{disks} disks");
    }
}

#[test]
fn quorum_loss_is_harmless_if_brief_or_after_a_clean_stop() {
    for then in [Event::Quorum(true), Event::Ended(0, ServantExit::CleanStop)] {
        let mut sbd = inquisitor(0, true, true);
        pass(&mut sbd, 0, 10, &[0, 1]);
        sbd.handle(seconds(9), Event::Formed(0));
        sbd.handle(seconds(9), Event::Quorum(false));
        let mut orders = pass(&mut sbd, 10, 16, &[0, 1]);
        sbd.handle(seconds(16), then.clone());
        orders.extend(pass(&mut sbd, 16, 60, &[0, 1]));
        assert_eq!(end(&orders), None, "{then:?}");
    }
}

#[test]
fn a_clean_stop_that_follows_the_stop_request_disarms() {
    let mut sbd = inquisitor(0, true, true);
    join(&mut sbd);
    sbd.handle(seconds(9), Event::Active(true));
    assert!(!sbd.handle(seconds(9), Event::Stop).contains(&Action::End { is_good: true }));
    let orders = sbd.handle(seconds(10), Event::Ended(0, ServantExit::CleanStop));
    assert_eq!(orders.last(), Some(&Action::End { is_good: true }));
}

#[test]
fn a_node_disarms_only_on_reports_that_follow_the_stop_request() {
    let (exit, reset) = (Action::End { is_good: true }, Action::Panic(PanicAction::Timeout));
    for (has_resources, well, last) in
        [(true, &[0, 1][..], (11, &exit)), (true, &[1], (18, &reset)), (false, &[1], (9, &exit))]
    {
        let mut sbd = inquisitor(0, true, true);
        join(&mut sbd);
        sbd.handle(seconds(9), Event::Active(has_resources));
        let mut orders: Vec<_> =
            sbd.handle(seconds(9), Event::Stop).into_iter().map(|order| (9, order)).collect();
        orders.extend(pass(&mut sbd, 10, 30, well));
        assert_eq!(end(&orders), Some(last), "{has_resources}, {well:?}");
    }
}

#[test]
fn a_remote_node_watches_its_disk_until_its_resources_have_stopped() {
    let exit = Action::End { is_good: true };
    for (is_remote, then, last) in [
        (false, Event::Stop, exit.clone()),
        (true, Event::Active(false), exit.clone()),
        (true, Event::Ended(1, ServantExit::CleanStop), exit),
        (
            true,
            Event::Ended(0, ServantExit::FenceRequested(PanicAction::Reset)),
            Action::Panic(PanicAction::Reset),
        ),
    ] {
        let mut sbd = inquisitor(1, true, true);
        pass(&mut sbd, 0, 10, &[0, 1, 2]);
        sbd.handle(seconds(9), Event::Active(true));
        if is_remote {
            sbd.handle(seconds(9), Event::RemoteNode);
            sbd.handle(seconds(9), Event::Stop);
            assert_eq!(end(&pass(&mut sbd, 10, 100, &[0])), None);
        }
        assert_eq!(sbd.handle(seconds(100), then).last(), Some(&last));
    }
}

#[test]
fn a_short_watchdog_bears_with_the_daemons_as_long_as_the_default() {
    for (uses_leases, timeout_s, reset_at) in [(true, 5, 17), (false, 1, 14)] {
        let terms = InquisitorConfig { watchdog: Duration::from_secs(1), ..inquisitor(0, true, true).terms };
        let mut short = Inquisitor::new(terms, seconds(0));
        short.handle(seconds(0), Event::UsesLeases(uses_leases));
        join(&mut short);
        assert_eq!(short.state(), SbdState::Armed { timeout_s });
        let orders = pass(&mut short, 10, 60, &[]);
        assert_eq!(end(&orders), Some((reset_at, &Action::Panic(PanicAction::Timeout))));
    }
}

#[test]
fn only_an_idle_node_tests_its_watchdog() {
    for has_resources in [true, false] {
        let mut tested = inquisitor(0, true, true);
        join(&mut tested);
        tested.handle(seconds(10), Event::Active(has_resources));
        tested.handle(seconds(10), Event::TestWatchdog);
        assert_eq!(pass(&mut tested, 10, 12, &[0, 1]).contains(&(11, Action::Feed)), has_resources);
    }
}

#[test]
fn a_test_reports_its_progress_and_feeds_a_broken_watchdog_again() {
    let mut tested = inquisitor(0, true, true);
    join(&mut tested);
    let watchdog = ArmedWatchdog::unknown(Duration::from_secs(6));
    tested.handle(
        seconds(10),
        Event::Armed(ArmedWatchdog { pretimeout: Duration::from_secs(2), setup: 7, ..watchdog }),
    );
    assert!(tested.handle(seconds(10), Event::TestWatchdog).contains(&Action::Feed));
    let orders = pass(&mut tested, 10, 40, &[0, 1]);
    let last = orders.iter().rfind(|(_, order)| matches!(order, Action::ReportTest(_)));
    assert_eq!(
        last,
        Some(&(
            24,
            Action::ReportTest(WatchdogTest {
                unfed_ms: 14_000,
                timeout_ms: 6000,
                earliest_ms: 4000,
                setup: 7
            })
        ))
    );
    assert_eq!(orders.iter().find(|(_, order)| *order == Action::Feed), Some(&(24, Action::Feed)));
    assert_eq!(end(&orders), None);
}
