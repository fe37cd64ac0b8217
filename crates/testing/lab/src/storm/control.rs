// SPDX-License-Identifier: GPL-2.0-or-later
//! The judge "no worse": the same episode under another cluster manager, where ours has suffered.

use super::cluster::{Cluster, Manager};
use super::course::{self, Report};
use super::episode::Episode;
use super::fault::{Loss, Target};
use super::judges::{Judge, Objection};
use super::recipe::Recipe;
use crate::paths::LabPaths;
use crate::runner::lock;
use crate::stack::Stack;
use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Mutex;
use std::time::Duration;

/// By how much an outage may exceed the control's.
const MARGIN: Duration = Duration::from_secs(10);
/// A difference is believed only if our best of so many runs is worse than the control's worst.
const ROUNDS: usize = 3;

#[derive(Clone, Copy, Debug, Default)]
pub struct Harm {
    resets: usize,
    outage: Duration,
}

/// The controls' clusters that are not in use, by the name of their lab. Each is set up when it is first needed.
#[derive(Default)]
pub struct Controls(Mutex<BTreeMap<String, Cluster>>);

pub struct Comparison {
    pub summary: String,
    pub objections: Vec<Objection>,
}

#[derive(Clone, Copy)]
enum Measure {
    Resets,
    Outage,
}

impl Harm {
    pub fn of(report: &Report) -> Harm {
        Harm { resets: report.resets.len(), outage: report.outage }
    }

    fn exceeds(self, other: Harm, measure: Measure) -> bool {
        match measure {
            Measure::Resets => self.resets > other.resets,
            Measure::Outage => self.outage > other.outage + MARGIN,
        }
    }
}

impl fmt::Display for Harm {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} s, {} reset", self.outage.as_secs(), self.resets)
    }
}

impl Controls {
    /// Runs an episode in a lab beside that of `ours`.
    pub fn run(
        &self,
        ours: &LabPaths,
        stack: &Stack,
        recipe: &'static Recipe,
        manager: Manager,
        episode: &Episode,
    ) -> Result<Harm> {
        let recipe = recipe.without_witness.filter(|_| manager == Manager::Pacemaker).unwrap_or(recipe);
        let paths = ours.sibling(manager as usize)?;
        let kept = lock(&self.0).remove(paths.name()).filter(|cluster| cluster.recipe.name == recipe.name);
        let (mut cluster, is_new) = match kept {
            Some(cluster) => (cluster, false),
            None => (Cluster::boot(&paths, stack, recipe, manager)?, true),
        };
        let ready = if is_new { cluster.set_up() } else { Ok(()) };
        let report = ready.and_then(|()| course::run(&cluster, episode));
        if report.as_ref().is_ok_and(Report::is_reusable) {
            lock(&self.0).insert(paths.name().to_owned(), cluster);
        } else {
            let folder = paths.evidence("control");
            std::fs::create_dir_all(&folder)?;
            cluster.lab().keep_evidence(&folder)?;
        }
        Ok(Harm::of(
            &report.with_context(|| format!("the control, {manager:?}, in the lab {}", paths.name()))?,
        ))
    }
}

/// Compares the harm of our `first` run with the controls'. `again` and `control` run the episode once more.
pub fn compare(
    recipe: &Recipe,
    episode: &Episode,
    first: Harm,
    mut again: impl FnMut() -> Result<Harm>,
    mut control: impl FnMut(Manager) -> Result<Harm>,
) -> Result<Comparison> {
    // No manager does better than this, so it needs no control.
    let silenced = Target::of(recipe.members).filter(|role| episode.takes(*role, &[Loss::Machine]));
    let least = Harm { resets: silenced.count(), ..Harm::default() };
    // Patroni fences no machine, so it is no control for resets.
    let has_patroni = recipe.under_patroni.is_some()
        && episode.aim.is_none()
        && !episode.blows.iter().any(|blow| blow.fault.needs_pacemaker);
    let for_outage = if has_patroni { Manager::Patroni } else { Manager::Pacemaker };
    let (mut ours, mut theirs, mut objections) =
        (vec![first], BTreeMap::<Manager, Vec<Harm>>::new(), Vec::new());
    for (measure, manager, what) in [
        (Measure::Resets, Manager::Pacemaker, "more resets"),
        (Measure::Outage, for_outage, "a longer outage"),
    ] {
        // Pacemaker cannot be disarmed, and recovers while ours was told not to.
        if matches!(measure, Measure::Outage) && episode.suspends_recovery() {
            continue;
        }
        let runs = theirs.entry(manager).or_default();
        let is_worse = |ours: &[Harm], runs: &[Harm]| {
            ours.iter().all(|harm| runs.iter().chain([&least]).all(|other| harm.exceeds(*other, measure)))
        };
        while is_worse(&ours, runs) && runs.len().min(ours.len()) < ROUNDS {
            if runs.len() < ours.len() {
                runs.push(control(manager)?);
            } else {
                ours.push(again()?);
            }
        }
        if is_worse(&ours, runs) {
            objections.push(Objection {
                judge: Judge::NoWorse,
                reason: format!("{what} than under {manager:?}, {ROUNDS} times"),
            });
        }
    }
    let list = |harms: &[Harm]| Vec::from_iter(harms.iter().map(Harm::to_string)).join(" / ");
    let controls = theirs
        .iter()
        .filter(|(_, runs)| !runs.is_empty())
        .map(|(manager, runs)| format!("; {manager:?} {}", list(runs)));
    Ok(Comparison { summary: list(&ours) + &String::from_iter(controls), objections })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storm::recipe::ALL;

    /// Takes the resets and seconds of outage of each run, all of which must be used. Returns the number of objections.
    fn objections(episode: &str, ours: &[(usize, u64)], control: &[(usize, u64)]) -> usize {
        let harm = |&(resets, seconds): &(usize, u64)| Harm { resets, outage: Duration::from_secs(seconds) };
        let (mut ours, mut control) = (ours.iter().map(harm), control.iter().map(harm));
        let first = ours.next().unwrap();
        let comparison = compare(
            &ALL[0],
            &episode.parse().unwrap(),
            first,
            || Ok(ours.next().unwrap()),
            |_| Ok(control.next().unwrap()),
        );
        assert!(ours.next().is_none() && control.next().is_none());
        comparison.unwrap().objections.len()
    }

    #[test]
    fn the_control_runs_only_where_ours_has_suffered() {
        assert_eq!(objections("loss@idle", &[(0, 9)], &[]), 0);
        assert_eq!(objections("cut@serving", &[(1, 9)], &[]), 0);
        assert_eq!(objections("crash@serving", &[(1, 9)], &[(1, 9)]), 0);
        assert_eq!(objections("loss@idle", &[(1, 30)], &[(1, 21)]), 0);
    }

    #[test]
    fn a_disarmed_cluster_is_compared_only_by_its_resets() {
        assert_eq!(objections("crash@serving during:disarm", &[(0, 50)], &[]), 0);
        assert_eq!(objections("crash@serving during:disarm", &[(2, 50); 3], &[(1, 9); 3]), 1);
    }

    #[test]
    fn a_difference_is_believed_only_if_it_repeats() {
        assert_eq!(objections("loss@idle", &[(3, 0), (1, 0)], &[(1, 0)]), 0);
        assert_eq!(objections("loss@idle", &[(3, 0), (3, 0)], &[(1, 0), (3, 0)]), 0);
        assert_eq!(objections("loss@idle", &[(3, 40); 3], &[(1, 0); 3]), 2);
    }
}
