// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab race`: repeated fence races in a two-node cluster.
//!
//! After the link is cut, both nodes have quorum and try to fence each other. A fencing delay must let exactly one
//! survive, and no resource may be active twice.

use crate::request::Request;
use crate::runner::{Cell, Results, Runner, Slot, lock, verdict};
use crate::tour::testbed::Testbed;
use crate::tour::{self, FENCING_TIMEOUT, workload::SITE};
use anyhow::Result;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// The fencing delay that decides the race.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Delay {
    /// priority-fencing-delay: the node that runs the site survives
    Priority,
    /// pcmk_delay_base: node1 survives
    Base,
    /// pcmk_delay_max: a random node survives
    Max,
}

#[derive(clap::Args)]
pub struct Options {
    /// The fencing delay that decides the race
    #[arg(long, value_name = "WHAT", default_value = "priority")]
    delay: Delay,
    /// The number of races
    #[arg(long, value_name = "N", default_value_t = 100)]
    rounds: usize,
}

/// The result of one race.
struct Round {
    /// The nodes that lost power, with an entry for each loss.
    lost: Vec<String>,
    /// The time from the cut until the first node was off.
    fenced: Duration,
    /// The longest outage of the site.
    outage: Duration,
    violations: Vec<String>,
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    let rounds = Mutex::new(Vec::new());
    let set_up = |testbed: &mut Testbed| {
        testbed.configure()?;
        testbed.run("node1", options.delay.script())?;
        testbed.settle()
    };
    let race = |slot: &mut Slot, number: usize| {
        let testbed = slot.cluster(|paths| tour::boot(paths, &runner.stack, &SITE, 2, 0), set_up)?;
        // The site is on the DC in every second round, because the other node takes longer to start fencing.
        testbed.arrange(number.is_multiple_of(2))?;
        let expected = options.delay.survivor(testbed)?;
        let round = take(testbed)?;
        let (lost, violations) = (round.lost.join(" and "), round.violations(expected.as_deref()));
        let [fenced_s, outage_s] = [round.fenced, round.outage].map(|time| time.as_secs_f64());
        let entry = format!("{lost} fenced after {fenced_s:.1} s, not served for {outage_s:.1} s");
        lock(&rounds).push(round);
        verdict(entry, violations)
    };
    let cell = |number| Cell::new(format!("round-{number}"), move |slot| race(slot, number)).sharing("pair");
    let results = runner.run((1..=options.rounds).map(cell))?;
    if !lock(&rounds).is_empty() {
        println!("{}", summary(&lock(&rounds)));
    }
    Ok(results)
}

/// Runs one race: cuts the link, and restores it once a node is off.
fn take(testbed: &mut Testbed) -> Result<Round> {
    let members = testbed.members().to_vec();
    let before: Vec<usize> = losses(testbed, &members)?;
    testbed.read_trace()?.take_outage();
    let begin = Instant::now();
    testbed.ask(&Request::CutLink("node1".to_owned(), "node2".to_owned()))?;
    let total: usize = before.iter().sum();
    testbed.until("a node is fenced", FENCING_TIMEOUT, |checker| {
        members.iter().map(|node| checker.losses(node)).sum::<usize>() > total
    })?;
    let fenced = begin.elapsed();
    testbed.ask(&Request::Heal)?;
    testbed.settle()?;
    let after = losses(testbed, &members)?;
    let lost = members.iter().zip(before.iter().zip(&after));
    let lost = lost.flat_map(|(node, (before, after))| vec![node.clone(); after - before]).collect();
    let checker = testbed.read_trace()?;
    let violations = checker.take_violations().into_iter().map(|violation| violation.what).collect();
    Ok(Round { lost, fenced, outage: checker.take_outage(), violations })
}

fn losses(testbed: &mut Testbed, members: &[String]) -> Result<Vec<usize>> {
    let checker = testbed.read_trace()?;
    Ok(members.iter().map(|node| checker.losses(node)).collect())
}

impl Delay {
    fn script(self) -> &'static str {
        match self {
            Delay::Priority => {
                "crm_attribute --name priority-fencing-delay --update 5s
                 crm_resource --resource web --meta --set-parameter priority --parameter-value 10"
            }
            Delay::Base => {
                "crm_resource --resource power --set-parameter pcmk_delay_base --parameter-value 'node1:5s;node2:0s'"
            }
            Delay::Max => {
                "crm_resource --resource power --set-parameter pcmk_delay_max --parameter-value 10s"
            }
        }
    }

    /// Returns the node that must survive; `None` if that is random.
    fn survivor(self, testbed: &mut Testbed) -> Result<Option<String>> {
        Ok(match self {
            Delay::Priority => Some(testbed.owner()?),
            Delay::Base => Some("node1".to_owned()),
            Delay::Max => None,
        })
    }
}

impl Round {
    fn violations(&self, survivor: Option<&str>) -> Vec<String> {
        let mut all = self.violations.clone();
        if self.lost.len() != 1 {
            all.push("expected exactly one node to be fenced".to_owned());
        } else if self.lost.first().map(String::as_str) == survivor {
            all.push("the wrong node was fenced".to_owned());
        }
        all
    }
}

fn summary(rounds: &[Round]) -> String {
    let one = rounds.iter().filter(|round| round.lost.len() == 1).count();
    let spread = |of: fn(&Round) -> Duration| {
        let mut all: Vec<f64> = rounds.iter().map(|round| of(round).as_secs_f64()).collect();
        all.sort_by(f64::total_cmp);
        let at = |index: usize| all.get(index).copied().unwrap_or_default();
        format!("{:.1} s, at most {:.1} s", at(all.len() / 2), at(all.len().saturating_sub(1)))
    };
    format!(
        "exactly one survived in {one} of {} rounds just completed; fenced after {}; not served for {}",
        rounds.len(),
        spread(|round| round.fenced),
        spread(|round| round.outage)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exactly_one_has_to_survive_and_the_right_one() {
        let round = |lost: &[&str]| Round {
            lost: lost.iter().map(|node| (*node).to_owned()).collect(),
            fenced: Duration::from_secs(7),
            outage: Duration::ZERO,
            violations: Vec::new(),
        };
        assert!(round(&["node2"]).violations(Some("node1")).is_empty());
        assert!(round(&["node2"]).violations(None).is_empty());
        for (lost, survivor) in [(&["node1"][..], Some("node1")), (&["node1", "node2"], None), (&[], None)] {
            assert_eq!(round(lost).violations(survivor).len(), 1, "{lost:?}");
        }
        let all = [round(&["node1"]), round(&["node1", "node2"])];
        assert!(summary(&all).starts_with(
            "exactly one survived in 1 of 2 rounds just completed; fenced after 7.0 s, at most 7.0 s"
        ));
    }
}
