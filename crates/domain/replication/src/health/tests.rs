// SPDX-License-Identifier: GPL-2.0-or-later
//! A primary's verdict on itself, second by second.

use super::*;
use crate::view::tests::peer;
use crate::{Lsn, Primary, Progress};

struct Scene {
    round: Round,
    signs: Signs,
    peers: Reports,
    /// The time that a trial commit takes; `None` if it hangs.
    trial_takes: Option<u64>,
}

impl Scene {
    fn disk(&mut self, has_tables: bool) -> &mut DiskTest {
        &mut self.signs.disks[usize::from(!has_tables)]
    }

    fn commits(&mut self) -> &mut Commits {
        self.round.commits.as_mut().unwrap()
    }

    fn ship_wal(&mut self) {
        self.peers.values_mut().for_each(|report| report.held.lsn.0 += 1);
    }
}

/// Runs an idle primary for a minute, with `change` before each second. Returns its first ailment with the second, and the number
/// of its trial commits.
fn course(mut change: impl FnMut(&mut Scene, Duration)) -> (Option<(Ailment, u64)>, u32) {
    let at = Lsn(10);
    let commits =
        Commits { flushed: at, confirmed: Progress { flushed: at, replayed: at }, ..Commits::default() };
    let report = Report { state: State::Primary(Primary::default()), ..peer(&[(1, 10)]) };
    let disk = |has_tables| DiskTest { has_tables, last: Some(Ok(Duration::ZERO)), ..DiskTest::default() };
    let mut scene = Scene {
        round: Round { report, goal: Some(Goal::Primary), commits: Some(commits), ..Round::default() },
        signs: Signs { disks: vec![disk(true), disk(false)], ..Signs::default() },
        peers: [("b".into(), Report { state: State::Streaming, ..peer(&[(1, 10)]) })].into(),
        trial_takes: Some(0),
    };
    let (mut health, mut begun, mut trials) = (Health::default(), None, 0);
    for second in 0..60 {
        change(&mut scene, Duration::from_secs(second));
        scene.signs.trial = match (begun.map(|begun| second - begun), scene.trial_takes) {
            (None, _) => Trial::Inconclusive,
            (Some(age), Some(takes)) if age >= takes => Trial::Committed(Duration::from_secs(age - takes)),
            (Some(age), _) => Trial::Committing(Duration::from_secs(age)),
        };
        let now = Instant::since_origin(Duration::from_secs(second));
        let assessment = health.assess(now, &"a".into(), &scene.round, &scene.signs, &scene.peers);
        if let Some(ailment) = assessment.report.ailment {
            return (Some((ailment, second)), trials);
        }
        if assessment.begins_trial {
            (begun, trials) = (Some(second), trials + 1);
        }
    }
    (None, trials)
}

fn verdict(change: impl FnMut(&mut Scene, Duration)) -> Option<(Ailment, u64)> {
    course(change).0
}

#[test]
fn an_idle_or_busy_primary_gets_no_trial_commit() {
    assert_eq!(course(|_, _| {}), (None, 0));
    let busy = course(|scene, time| {
        scene.commits().activity =
            Activity { completed: time.as_secs(), has_writer: true, has_waiter: false };
    });
    assert_eq!(busy, (None, 0));
}

#[test]
fn commits_that_hang_are_found_whatever_they_wait_for() {
    let of_sessions =
        verdict(|scene, _| (scene.commits().activity.has_writer, scene.trial_takes) = (true, None));
    assert_eq!(of_sessions, Some((Ailment::CommitHangs, 16)));
    let unanswered = verdict(|scene, _| (scene.round.commits, scene.trial_takes) = (None, None));
    assert_eq!(unanswered, Some((Ailment::CommitHangs, 16)));
    let despite_wal = verdict(|scene, _| {
        (scene.commits().activity.has_writer, scene.trial_takes) = (true, None);
        scene.ship_wal();
    });
    assert_eq!(despite_wal, Some((Ailment::CommitHangs, 46)));
}

#[test]
fn a_slow_or_unanswering_primary_that_commits_is_sound() {
    assert_eq!(verdict(|scene, _| scene.round.commits = None), None);
    let slow = verdict(|scene, _| {
        (scene.commits().activity.has_writer, scene.trial_takes) = (true, Some(30));
        scene.ship_wal();
    });
    assert_eq!(slow, None);
}

#[test]
fn a_commit_refutes_a_sign_of_the_wals_disk_but_not_of_the_tables() {
    let full = Ailment::DiskFull(String::new());
    assert_eq!(verdict(|scene, _| scene.disk(false).last = Some(Err(full.clone()))), None);
    assert_eq!(verdict(|scene, _| scene.disk(true).last = Some(Err(full.clone()))), Some((full.clone(), 7)));
    assert_eq!(verdict(|scene, _| scene.disk(true).is_short_of_room = true), None);

    let hangs = Ailment::DiskHangs(String::new());
    assert_eq!(verdict(|scene, time| scene.disk(false).writing_for = Some(time)), None);
    assert_eq!(verdict(|scene, time| scene.disk(true).writing_for = Some(time)), Some((hangs.clone(), 45)));
    let with_commits =
        verdict(|scene, time| (scene.disk(false).writing_for, scene.trial_takes) = (Some(time), None));
    assert_eq!(with_commits, Some((hangs, 15)));
}

#[test]
fn standbys_hold_commits_up_only_if_those_wait_for_them() {
    let unconfirmed = Some((Ailment::Unconfirmed, 7));
    assert_eq!(course(|scene, _| scene.commits().flushed = Lsn(20)), (unconfirmed.clone(), 0));
    let asynchronous = verdict(|scene, _| {
        scene.commits().flushed = Lsn(20);
        scene.round.report.unsafe_setting = Some("synchronous_commit=off".to_owned());
    });
    assert_eq!(asynchronous, None);
    let by_reports = verdict(|scene, _| {
        (scene.round.commits, scene.trial_takes) = (None, None);
        scene.peers.clear();
    });
    assert_eq!(by_reports, unconfirmed);

    let with_paused_replay = |others_commit: bool| {
        verdict(|scene, time| {
            let completed = if others_commit { time.as_secs() } else { 0 };
            scene.commits().confirmed.replayed = Lsn(5);
            scene.commits().activity = Activity { completed, has_writer: true, has_waiter: true };
        })
    };
    assert_eq!([false, true].map(with_paused_replay), [unconfirmed, None]);
}

#[test]
fn only_a_recent_loss_of_the_witness_counts_and_a_slow_moment_changes_nothing() {
    let view = crate::pair::tests::paired();
    let round = Round::of(&view, crate::Member::default().decide(&view).report, false, None);
    let signs = Signs {
        disks: vec![DiskTest { last: Some(Ok(Duration::ZERO)), ..DiskTest::default() }],
        links: Links { lacks_witness: true, ..Links::default() },
        ..Signs::default()
    };
    let mut health = Health::default();
    let lost = [
        (0, &round),
        (30, &round),
        (31, &round.outdated()),
        (37, &round.outdated()),
        (38, &round.outdated()),
    ]
    .map(|(second, round)| {
        let now = Instant::since_origin(Duration::from_secs(second));
        health.assess(now, &view.node, round, &signs, &view.peers).report.lost_links
    });
    assert_eq!(lost, [Some(1), Some(0), Some(0), Some(0), None]);
}
