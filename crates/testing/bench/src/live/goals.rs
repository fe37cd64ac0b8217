// SPDX-License-Identifier: GPL-2.0-or-later
//! The goals of `bench live`, mostly as ratios of medians. Each leaves room for the differences between runs
//! (docs/internals/results.md).

use super::outage::{self, AFTER_DETECTION, MEMORY, Row, TUNED};
use super::samples::{Samples, Series, Stack};
use super::{crowd, database, verbs, wide};
use crate::goals::{Goal, Goals};
use lab::services::postgres::Event;
use lab::web_cluster::Nginx;

/// The least speed-ups over Pacemaker. Below 1, both wait for Corosync or the database, and Systole only has to keep up.
const OUTAGES: [(Row, f64); 8] = [
    (Row::Killed, 30.0),
    (Row::Address, 10.0),
    (Row::Unrelated, 200.0),
    (Row::Move, 5.0),
    (Row::Power, 0.9),
    (Row::PowerDc, 0.9),
    (Row::Tuned, 1.0),
    (Row::TunedDc, 1.0),
];
/// The same with the defaults, and tuned.
const DATABASE: [(Event, f64, f64); 3] =
    [(Event::Kill, 2.0, 1.5), (Event::Switchover, 0.8, 1.2), (Event::PowerCut, 0.8, 1.2)];
/// The same for the CPU time of [`wide::STEPS`], by the numbers of cluster nodes and of remote nodes.
const WIDE: [(u8, u8, [f64; 4]); 2] = [(16, 0, [2.0, 5.0, 3.0, 3.0]), (3, 100, [7.0, 4.0, 10.0, 5.0])];
/// The least speed-up of a command over the faster of pcs and crmsh.
const VERBS_LEAST: f64 = 5.0;
/// The seconds by which the native agent's tuned outages may exceed the floor's.
const ABOVE_FLOOR_MAX_S: f64 = 0.7;

/// Checks the goals for which Systole has samples.
pub fn check(samples: &Samples) -> Goals {
    let mut goals = Goals::default();
    let median = |stack, group: &str, figure: &str| samples.get(stack, group, figure).map(Series::median);
    let mut beat_pacemaker = |group: &str, figure: &str, least: f64| {
        if let Some(ours) = median(Stack::Systole, group, figure) {
            let ratio = median(Stack::Debian, group, figure).map(|theirs| theirs / ours);
            goals.check(format!("{group}: {figure}: Pacemaker by Systole"), ratio, Goal::AtLeast(least));
        }
    };
    let outages = outage::group(Nginx::Systemd);
    OUTAGES.iter().for_each(|(row, least)| beat_pacemaker(&outages, row.title(), *least));
    beat_pacemaker(&outages, AFTER_DETECTION, 1.2);
    beat_pacemaker(MEMORY.0, MEMORY.1, 1.7);
    for (event, with_defaults, tuned) in DATABASE {
        beat_pacemaker(&database::group(database::DEFAULTS, event), database::TOTAL, with_defaults);
        beat_pacemaker(&database::group(TUNED, event), database::TOTAL, tuned);
    }
    for (members, remotes, factors) in WIDE {
        for (step, least) in wide::STEPS.into_iter().zip(factors) {
            beat_pacemaker(&wide::group(members, remotes), &wide::figure(step), least);
        }
    }
    let mut stay_near = |group: &str, figure: &str, (stack, other): (Stack, &str), name: &str, most: f64| {
        if let Some(ours) = median(Stack::Systole, group, figure) {
            let ratio = median(stack, other, figure).map(|reference| ours / reference);
            goals.check(format!("{group}: {figure}: by {name}"), ratio, Goal::AtMost(most));
        }
    };
    let kill = database::group(database::DEFAULTS, Event::Kill);
    stay_near(&kill, database::TOTAL, (Stack::Floor, &kill), "the floor", 1.5);
    let [small, large] = [1_000, 10_000].map(crowd::start_group);
    stay_near(&large, crowd::DAEMONS_TIME, (Stack::Systole, &small), "a tenth of them", 15.0);
    let [small, large] = [16, 32].map(|members| wide::group(members, 0));
    for step in wide::STEPS {
        stay_near(&large, &wide::figure(step), (Stack::Systole, &small), "half of them", 4.0);
    }
    for (event, ..) in DATABASE {
        let group = database::group(TUNED, event);
        let total = |stack| median(stack, &group, database::TOTAL);
        if let Some(ours) = total(Stack::Native) {
            let ratio = total(Stack::Patroni).map(|theirs| theirs / ours);
            goals.check(format!("{group}: Patroni by the native agent"), ratio, Goal::AtLeast(1.0));
            let excess = total(Stack::Floor).map(|floor| ours - floor);
            goals.check(format!("{group}: seconds above the floor"), excess, Goal::AtMost(ABOVE_FLOOR_MAX_S));
        }
    }
    for (group, (verb, _)) in
        verbs::SIZES.map(verbs::group).iter().flat_map(|it| verbs::VERBS.map(|verb| (it, verb)))
    {
        if let Some(ours) = median(Stack::Systole, group, verb) {
            let of_peers =
                verbs::PEERS.map(|peer| median(Stack::Systole, group, &verbs::peer_figure(verb, peer)));
            let ratio = of_peers.into_iter().flatten().reduce(f64::min).map(|theirs| theirs / ours);
            goals.check(
                format!("{group}: {verb}: the faster tool by ours"),
                ratio,
                Goal::AtLeast(VERBS_LEAST),
            );
        }
    }
    goals
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the seconds of a killed database with the defaults, under Systole, Pacemaker and the script.
    fn verdict(seconds: [f64; 3]) -> Result<(), String> {
        let group = database::group(database::DEFAULTS, Event::Kill);
        let line = |(stack, seconds)| format!("{stack}\t{group}\ttotal\tSeconds\t{seconds}\n");
        let file = String::from_iter(["Systole", "Debian", "Floor"].into_iter().zip(seconds).map(line));
        check(&Samples::parse(&file).unwrap()).finish().map_err(|error| error.to_string())
    }

    #[test]
    fn the_native_agent_must_beat_patroni_and_stay_near_the_floor() {
        let verdict = |seconds: [f64; 3]| {
            let group = database::group(TUNED, Event::Switchover);
            let line = |(stack, seconds)| format!("{stack}\t{group}\ttotal\tSeconds\t{seconds}\n");
            let file = String::from_iter(["Native", "Patroni", "Floor"].into_iter().zip(seconds).map(line));
            check(&Samples::parse(&file).unwrap()).finish().map_err(|error| error.to_string())
        };
        assert_eq!(verdict([0.9, 1.4, 0.3]), Ok(()));
        assert!(verdict([0.9, 0.8, 0.3]).unwrap_err().ends_with("Patroni by the native agent"));
        assert!(verdict([1.1, 1.4, 0.3]).unwrap_err().ends_with("seconds above the floor"));
    }

    #[test]
    fn a_slower_host_misses_no_goal_and_a_slower_systole_does() {
        assert_eq!([verdict([5.1, 15.1, 4.6]), verdict([51.0, 151.0, 46.0])], [Ok(()), Ok(())]);
        let missed = verdict([9.0, 15.1, 4.6]).unwrap_err();
        assert!(missed.contains("Pacemaker by Systole") && missed.ends_with("by the floor"), "{missed}");
    }
}
