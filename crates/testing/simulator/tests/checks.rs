// SPDX-License-Identifier: GPL-2.0-or-later
//! Every check can fail. One that is no longer shown what it judges would pass for ever, and no test of its own would notice.
#![allow(clippy::unwrap_used)] // a wrong name must fail the test

use model::Flaw;
use model::flaw::put_back;
use simulator::{generate, run};

/// Each check, and a mistake that it has to see.
const SEES: [(&str, Flaw); 14] = [
    ("active twice", Flaw::StopBesideStart),
    ("recovered before fencing", Flaw::FencingNotAwaited),
    ("started without quorum", Flaw::AlwaysQuorate),
    ("order of a graph", Flaw::FirstInputIsEnough),
    ("one key, one action", Flaw::OldResultsConfirm),
    ("unsafe plan", Flaw::StartNotAfterStop),
    ("acknowledged changes", Flaw::AnswerBeforeDisk),
    ("one DC", Flaw::NoRespawn),
    ("one CIB", Flaw::CopiesIgnored),
    ("everything runs", Flaw::NoRespawn),
    ("goes on without some", Flaw::SilentHoldsJoin),
    ("attributes are written", Flaw::WriterStays),
    ("no storm", Flaw::NoPauses),
    ("ends only when told", Flaw::ErrorExitsWell),
];

/// The same for checks that need a topology.
const SEES_IN: [(&str, Flaw, &str); 3] = [
    ("explained", Flaw::RemoteRestartIsFailure, "remote"),
    ("explained", Flaw::LateQuorumIsLost, "qdevice"),
    ("started before unfencing", Flaw::StaleFencerConfig, "unfencing"),
];

/// One test, since a mistake is put back for the whole process.
#[test]
fn every_check_sees_a_mistake() {
    let is_blind = |&(check, flaw, topology): &(&str, Flaw, &str)| {
        let choice = topology.parse().unwrap();
        let fails = |seed, flaw| {
            put_back(flaw);
            run(&generate::scenario_in(&choice, seed, 5, 60))
                .violations
                .iter()
                .any(|found| found.check == check)
        };
        !(0..500).any(|seed| fails(seed, Some(flaw)) && !fails(seed, None))
    };
    let all = SEES.into_iter().map(|(check, flaw)| (check, flaw, "plain")).chain(SEES_IN);
    assert_eq!(all.filter(is_blind).collect::<Vec<_>>(), []);
}
