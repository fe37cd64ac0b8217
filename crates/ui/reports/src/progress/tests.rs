// SPDX-License-Identifier: GPL-2.0-or-later
//! Progress from each kind of answer, on the manual's example cluster.

use super::*;
use messages::activity::{Activity, Idle};
use messages::fencer::{ActionResult, OpState};
use model::ExecStatus;
use std::time::Duration;

const NOW: WallTime = WallTime::from_secs(1_800_000_000);

fn evidence(is_node3_lost: bool) -> Evidence {
    let mut cib = xml::parse(include_str!("../../../../../docs/example.xml")).unwrap();
    if is_node3_lost {
        let state = cib.child_mut("status").unwrap().child_with_id_mut("node_state", "3").unwrap();
        for (name, value) in [("in_ccm", "false"), ("crmd", "offline"), ("join", "down")] {
            state.set_attr(name, value);
        }
    }
    Evidence::of(&scheduler::unpack(&cib, NOW).0)
}

fn shown(progress: &Progress) -> (Vec<String>, Prospect) {
    (progress.lines.iter().map(ToString::to_string).collect(), progress.prospect)
}

fn attempt(secs: i64, state: OpState) -> HistoryEntry {
    HistoryEntry {
        remote_op: None,
        target: "node3".into(),
        action: "reboot".into(),
        origin: "node1".into(),
        delegate: None,
        client_name: None,
        reason: None,
        completed: WallTime::from_secs(secs),
        state,
        result: ActionResult::not_done(ExecStatus::Error, format!("no route\r\u{9b}{secs}")),
    }
}

#[test]
fn an_idle_dc_is_stalled_only_for_the_version_that_has_actions_due() {
    let evidence = evidence(false);
    let of = |version: &str, due| {
        let idle = Some(Idle { cib_version: version.into(), recheck_in: Some(Duration::from_secs(600)) });
        shown(&Progress::new(
            &Answer::Report(Activity { idle, ..Activity::default() }),
            &evidence,
            None,
            due,
            NOW,
        ))
    };
    let line =
        "The DC is idle although 2 actions are due: it runs the scheduler in 10m, or at the next change";
    assert_eq!(of(evidence.cib_version(), 2), (vec![line.to_owned()], Prospect::Stalled));
    assert_eq!(of(evidence.cib_version(), 0), (vec![], Prospect::Proceeding));
    assert_eq!(of("9.9.9", 2), (vec![], Prospect::Proceeding));
}

#[test]
fn the_fencing_history_stands_in_for_a_pacemaker_dc() {
    let evidence = evidence(true);
    let of = |history: &[HistoryEntry]| {
        let progress = Progress::new(&Answer::StateOnly { is_idle: false }, &evidence, Some(history), 4, NOW);
        assert!(progress.note.as_ref().unwrap().contains("the DC runs Pacemaker"));
        let (lines, prospect) = shown(&progress);
        (lines.concat(), prospect)
    };
    // A failure before the last success belongs to an earlier incident.
    let mut history =
        vec![attempt(1, OpState::Failed), attempt(2, OpState::Done), attempt(3, OpState::Failed)];
    let line = "Waiting for fencing of node3: 1 attempt failed, last error: no route  3";
    assert_eq!(of(&history), (line.to_owned(), Prospect::Waiting));
    history.extend((4..13).map(|secs| attempt(secs, OpState::Failed)));
    let (line, prospect) = of(&history);
    assert!(line.starts_with("The DC has given up on fencing of node3: 10 attempts failed"), "{line}");
    assert_eq!(prospect, Prospect::Stalled);
    history.push(attempt(0, OpState::Exec));
    let (line, prospect) = of(&history);
    assert!(line.ends_with("an attempt is running") && prospect == Prospect::Waiting, "{line}");
}

#[test]
fn a_dc_that_does_not_answer_is_not_proceeding() {
    let progress = Progress::new(&Answer::TimedOut, &evidence(false), None, 1, NOW);
    assert_eq!(
        shown(&progress),
        (vec!["The DC does not answer: no reply within 2s".to_owned()], Prospect::Waiting)
    );
}
