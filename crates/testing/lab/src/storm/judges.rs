// SPDX-License-Identifier: GPL-2.0-or-later
//! The judges, and the objections of those that need only the report of one run. `control` has the remaining one.

use super::course::{NOTICE, Report};
use super::episode::Episode;
use super::recipe::Recipe;
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Judge {
    Safe,
    Available,
    NoWorse,
    True,
    Whole,
}

pub struct Objection {
    pub judge: Judge,
    pub reason: String,
}

impl Judge {
    pub const ALL: [Judge; 5] = [Judge::Safe, Judge::Available, Judge::NoWorse, Judge::True, Judge::Whole];

    pub fn name(self) -> &'static str {
        match self {
            Judge::Safe => "safe",
            Judge::Available => "available",
            Judge::NoWorse => "no-worse",
            Judge::True => "true",
            Judge::Whole => "whole",
        }
    }
}

impl fmt::Display for Objection {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {}", self.judge.name(), self.reason)
    }
}

pub fn objections(recipe: &Recipe, episode: &Episode, report: &Report) -> Vec<Objection> {
    let outage = if episode.leaves_service(recipe) { report.outage } else { report.outage_when_repaired };
    let (outage_s, bound_s, notice_s) = (outage.as_secs(), recipe.bound.as_secs(), NOTICE.as_secs());
    let all = [
        (Judge::Safe, report.double_run.clone()),
        (Judge::Safe, report.lost.clone()),
        (
            Judge::Available,
            (outage > recipe.bound).then(|| format!("no service for {outage_s} s; the bound is {bound_s} s")),
        ),
        (
            Judge::True,
            report
                .false_comfort
                .as_ref()
                .map(|text| format!("after {notice_s} s without service, status says '{text}'")),
        ),
        (
            Judge::True,
            report
                .is_surprise
                .then(|| "the failover has failed, and neither status nor the drill had a doubt".to_owned()),
        ),
        (Judge::True, (!report.false_alarms.is_empty()).then(|| report.false_alarms.join("\n"))),
        (Judge::Whole, report.unhealed.clone()),
        (
            Judge::Whole,
            report.unrestored.as_ref().map(|missing| format!("in the restored backup: {missing}")),
        ),
    ];
    all.into_iter().filter_map(|(judge, reason)| Some(Objection { judge, reason: reason? })).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storm::recipe::ALL;

    #[test]
    fn an_outage_counts_from_the_repair_only_if_no_cluster_could_have_served() {
        let judges = |episode: &str, report: &Report| {
            Vec::from_iter(objections(&ALL[0], &episode.parse().unwrap(), report).iter().map(|it| it.judge))
        };
        let long = ALL[0].bound * 2;
        let mut report = Report { outage: long, ..Report::default() };
        assert_eq!(judges("cord@serving", &report), [Judge::Available]);
        assert_eq!(judges("blackout@all", &report), []);
        report.outage_when_repaired = long;
        assert_eq!(judges("blackout@all", &report), [Judge::Available]);
    }
}
