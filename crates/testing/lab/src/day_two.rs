// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab day-two`: compares `systole plan` with the agents' trace, and `systole history` with the injected
//! faults and the client's outages.

mod changes;
mod faults;

use crate::paths::LabPaths;
use crate::tour::{self, testbed::Testbed};
use anyhow::{Result, ensure};
use rng::Rng;

#[derive(clap::Args)]
pub struct Options {
    /// The package to test, instead of the newest in target/deb
    #[arg(long, value_name = "FILE.deb")]
    stack: Option<String>,
    /// The number of configuration changes
    #[arg(long, value_name = "N", default_value_t = 20)]
    changes: u32,
    /// The number of faults
    #[arg(long, value_name = "N", default_value_t = 20)]
    faults: u32,
    /// Selects the changes and the faults
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

/// The outcome of a change or a fault.
struct Round {
    summary: String,
    errors: Vec<String>,
}

pub fn run(paths: &LabPaths, options: &Options) -> Result<()> {
    let mut testbed = Testbed::up(paths, &tour::image(paths, options.stack.as_deref())?, 3)?;
    testbed.configure()?;
    let mut rng = Rng::new(options.seed);
    let mut failed = 0;
    let mut report = |testbed: &mut Testbed, name: String, mut round: Round| -> Result<()> {
        println!("{name:<10} {}", round.summary);
        round.errors.extend(testbed.read_trace()?.take_violations().into_iter().map(|found| found.what));
        if !round.errors.is_empty() {
            failed += 1;
            let folder = paths.evidence(&name.replace(' ', "-"));
            testbed.keep_evidence(&folder)?;
            println!("    WRONG: {} (see {})", round.errors.join("; "), folder.display());
        }
        Ok(())
    };
    changes::back_up(&testbed)?;
    for number in 1..=options.changes {
        let round = changes::apply_random(&mut testbed, &mut rng)?;
        report(&mut testbed, format!("change {number}"), round)?;
    }
    let round = changes::restore(&mut testbed)?;
    report(&mut testbed, "restore".to_owned(), round)?;
    testbed.settle()?;
    for number in 1..=options.faults {
        let round = faults::inject_random(&mut testbed, &mut rng)?;
        report(&mut testbed, format!("fault {number}"), round)?;
    }
    ensure!(failed == 0, "{failed} rounds failed");
    println!(
        "{} changes ran as planned, and the history is right about {} faults",
        options.changes, options.faults
    );
    Ok(())
}
