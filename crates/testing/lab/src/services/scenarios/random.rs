// SPDX-License-Identifier: GPL-2.0-or-later
//! Random scenarios, one after the other on the same cluster. Each is printed in the form that `--steps` takes.

use super::stage::Stage;
use super::step::{self, Action, Fault, Plain, Role, Step};
use anyhow::{Context, Result};
use rng::Rng;
use std::time::{Duration, Instant};

const ROLES: [Role; 3] = [Role::P, Role::A, Role::B];
const FAULTS: [Fault; 8] = [
    Fault::Kill,
    Fault::Kill,
    Fault::KillWorker,
    Fault::Freeze,
    Fault::Stall,
    Fault::Stall,
    Fault::Fill,
    Fault::Churn,
];
/// The longest times between two faults: within an election, or within a node's loss and return.
const GAPS: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(8)];

pub(super) fn run(stage: &mut Stage, minutes: u64, seed: u64) -> Result<String> {
    let (mut rng, end, mut count) = (Rng::new(seed), Instant::now() + Duration::from_secs(60 * minutes), 0);
    while Instant::now() < end {
        let steps = generate(&mut rng);
        count += 1;
        let title = format!("scenario {count} of seed {seed}: {}", step::text(&steps));
        println!("    {title}: {}", stage.judge(&steps).context(title.clone())?);
    }
    Ok(format!("{count} scenarios, {} rows", stage.cluster.client.acknowledged().len()))
}

/// Returns steps that need a whole cluster. At most one disk is lost, so no row may be.
fn opening(rng: &mut Rng) -> Vec<Step> {
    let (any, standby) = (vec![*rng.one_of(&ROLES)], vec![*rng.one_of(&ROLES[1..])]);
    match rng.below(12) {
        0 => vec![Step::Action(Action::Cut, any)],
        1 => vec![Step::Action(Action::Standby, any)],
        2 => vec![Step::Action(Action::Move, standby)],
        3 => vec![Step::Fault(Fault::Pause, standby)],
        4 => vec![
            Step::Action(Action::Standby, standby.clone()),
            Step::Fault(*rng.one_of(&[Fault::Empty, Fault::Replace]), standby.clone()),
            Step::Action(Action::Online, standby),
        ],
        5 => vec![Step::Plain(Plain::Load)],
        _ => Vec::new(),
    }
}

fn generate(rng: &mut Rng) -> Vec<Step> {
    let mut steps = opening(rng);
    let mut off = match steps.first() {
        Some(Step::Action(Action::Cut, roles)) => roles.clone(),
        _ => Vec::new(),
    };
    for _ in 0..=rng.below(6) {
        // Faults of the primary cause the elections.
        let role = if rng.one_in(4) { Role::P } else { *rng.one_of(&ROLES) };
        let step = match rng.below(12) {
            _ if off.contains(&role) => Step::Action(Action::Boot, vec![role]),
            0 => Step::Action(Action::Crash, ROLES.to_vec()),
            1..=3 => Step::Action(Action::Crash, vec![role]),
            4 => Step::Action(Action::Mend, vec![role]),
            _ => Step::Fault(*rng.one_of(&FAULTS), vec![role]),
        };
        match &step {
            Step::Action(Action::Crash, roles) => off.extend(roles),
            Step::Action(Action::Boot, _) => off.retain(|other| *other != role),
            _ => {}
        }
        let longest = *rng.one_of(&GAPS);
        steps.extend([step, Step::Sleep(Duration::from_millis(rng.span(longest).as_millis() as u64))]);
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_printed_scenario_can_be_repeated() {
        let mut rng = Rng::new(1);
        for steps in std::iter::repeat_with(|| generate(&mut rng)).take(200) {
            assert_eq!(step::parse(&step::text(&steps)).unwrap(), steps);
        }
    }
}
