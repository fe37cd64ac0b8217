// SPDX-License-Identifier: GPL-2.0-or-later
//! Alternates the stacks, so that a change in the host's speed affects all alike.

use super::samples::{Figures, Recorder, Stack};
use anyhow::{Result, ensure};
use lab::runner::Slot;
use std::collections::BTreeMap;

/// The figures of one round, by group.
pub type Round = Vec<(String, Figures)>;

/// Runs and records the rounds of one set-up, counted from 0, and fails at the end if one has failed. A stack that fails its
/// first round gets no other, since it would only time out again. A stack's turn has `turn_rounds` rounds.
pub fn take(
    stacks: &[Stack],
    rounds: u32,
    turn_rounds: u32,
    recorder: &mut Recorder<'_>,
    mut run: impl FnMut(Stack, u32) -> Result<Round>,
) -> Result<()> {
    let (mut results, mut failures) =
        (vec![BTreeMap::<String, Vec<Figures>>::new(); stacks.len()], Vec::new());
    for first in (0..rounds).step_by(turn_rounds as usize) {
        let turn = first..rounds.min(first + turn_rounds);
        for (index, round) in
            (0..stacks.len()).flat_map(|index| turn.clone().map(move |round| (index, round)))
        {
            let (stack, groups) = (stacks[index], &mut results[index]);
            if round > 0 && groups.is_empty() {
                continue;
            }
            let title = format!("{}, round {}", stack.title(), round + 1);
            println!("  {title}");
            let measured = run(stack, round).unwrap_or_else(|error| {
                failures.push(format!("{title}: {error:#}"));
                Vec::new()
            });
            recorder.stack = stack;
            for (group, figures) in measured {
                let rounds = groups.entry(group.clone()).or_default();
                rounds.push(figures);
                recorder.record_rounds(&group, rounds)?;
            }
        }
    }
    ensure!(failures.is_empty(), failures.join("\n"));
    Ok(())
}

/// Runs a round on a new cluster. The cell keeps the evidence of its first failed round.
pub fn on_new_cluster(slot: &mut Slot, round: impl FnOnce(&mut Slot) -> Result<Round>) -> Result<Round> {
    slot.discard();
    on_last_cluster(slot, round)
}

/// Runs a round on the cluster of the last one, unless that has failed.
pub fn on_last_cluster(slot: &mut Slot, round: impl FnOnce(&mut Slot) -> Result<Round>) -> Result<Round> {
    round(slot).inspect_err(|_| {
        slot.keep_evidence();
        slot.discard();
    })
}

#[cfg(test)]
mod tests {
    use super::super::samples::Samples;
    use super::*;

    /// Returns the numbers of the turns that Systole and Pacemaker have completed, and the error.
    fn take_with_failure_in(failing: u8) -> ([Option<Vec<f64>>; 2], String) {
        let (mut samples, file) = (Samples::default(), tempfile::NamedTempFile::new().unwrap());
        let mut recorder = Recorder { samples: &mut samples, file: file.path(), stack: Stack::Systole };
        let (stacks, mut turn) = ([Stack::Systole, Stack::Debian], 0);
        let run = |_, _| {
            turn += 1;
            ensure!(turn != failing, "timed out");
            Ok(vec![("g".to_owned(), vec![("turn".to_owned(), f64::from(turn))])])
        };
        let error = take(&stacks, 3, 1, &mut recorder, run).unwrap_err();
        let completed = stacks.map(|stack| Some(samples.get(stack, "g", "turn")?.values().to_vec()));
        (completed, error.to_string())
    }

    #[test]
    fn a_failure_costs_only_its_round() {
        let (completed, error) = take_with_failure_in(4);
        assert_eq!(completed, [Some(vec![1.0, 3.0, 5.0]), Some(vec![2.0, 6.0])]);
        assert_eq!(error, "Pacemaker, round 2: timed out");
    }

    #[test]
    fn a_stack_that_fails_its_first_round_gets_no_other() {
        let (completed, error) = take_with_failure_in(2);
        assert_eq!(completed, [Some(vec![1.0, 3.0, 4.0]), None]);
        assert_eq!(error, "Pacemaker, round 1: timed out");
    }
}
