// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab day-two`: compares `systole history` with the injected faults and the client's outages.

mod faults;

use crate::runner::{Cell, Results, Runner, Slot, verdict};
use crate::tour::{self, testbed::Testbed, workload::SITE};
use anyhow::Result;
use rng::Rng;

#[derive(clap::Args)]
pub struct Options {
    /// The number of faults
    #[arg(long, value_name = "N", default_value_t = 20)]
    faults: u32,
    /// Selects the faults
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

/// The outcome of a fault.
struct Round {
    summary: String,
    errors: Vec<String>,
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    let take = |slot: &mut Slot, steps: &dyn Fn(&mut Testbed) -> Result<Round>| {
        let testbed =
            slot.cluster(|paths| tour::boot(paths, &runner.stack, &SITE, 3, 0), Testbed::configure)?;
        let Round { summary, errors } = steps(testbed)?;
        let violations = testbed.read_trace()?.take_violations().into_iter().map(|found| found.what);
        verdict(summary, errors.into_iter().chain(violations))
    };
    let mut rng = Rng::new(options.seed);
    let faults = (1..=options.faults).map(|number| {
        let fault = *rng.one_of(&faults::Fault::ALL);
        let cell = Cell::new(format!("fault-{number}"), move |slot| {
            take(slot, &|testbed| faults::compare(testbed, fault))
        });
        cell.about(format!("{fault:?}"))
    });
    runner.run(faults.map(|cell| cell.sharing("site")))
}
