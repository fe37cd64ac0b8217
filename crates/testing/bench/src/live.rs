// SPDX-License-Identifier: GPL-2.0-or-later
//! Benchmarks of live clusters: Systole and Debian's Pacemaker, in the same lab. They measure outages, and the cost of many
//! resources, many nodes and long runs.

mod axis;
mod chart;
mod checks;
mod cost;
mod crowd;
mod database;
mod endurance;
mod goals;
mod options;
mod outage;
mod report;
mod samples;
mod turns;
mod verbs;
mod wide;

use anyhow::{Context, Result, ensure};
use lab::paths::LabPaths;
use lab::runner::{Cell, Results, Runner, Slot, lock};
use lab::stack::DEBIAN;
use lab::totem::Totem;
use lab::web_cluster;
pub use options::Options;
use samples::{Recorder, Samples, Stack};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Mutex;

/// The state that the cells of a run share.
struct Bench<'a> {
    options: &'a Options,
    systole: lab::stack::Stack,
    samples: Mutex<Samples>,
    file: PathBuf,
}

pub fn run(options: &Options) -> Result<ExitCode> {
    let paths = LabPaths::new(&options.folder, &options.name)?;
    let runner = Runner::new("live", options.arguments(), lab::stack::Stack::new(paths, Some(DEBIAN)));
    Ok(runner.conclude(|runner| measure(runner, options)))
}

fn measure(runner: &Runner, options: &Options) -> Result<Results> {
    ensure!(runner.arguments.jobs == 1, "labs side by side would measure each other: leave out --jobs");
    let folder = crate::process::input_folder("bench")?;
    let file = options.samples.clone().unwrap_or_else(|| folder.join("live.samples"));
    let is_continued =
        options.print || file.exists() && (options.samples.is_some() || runner.arguments.failed);
    let mut samples = if is_continued { Samples::read(&file)? } else { Samples::default() };
    let mut results = Results::default();
    if !options.print {
        lab::tools::verify()?;
        if let Some(totem) = &options.totem {
            samples.set_totem(totem.clone(), outage::TUNED);
        }
        let bench = Bench::new(options, runner.paths().clone(), samples, file.clone());
        results = runner.run(bench.cells())?;
        samples = std::mem::take(&mut lock(&bench.samples));
    }
    if runner.arguments.list {
        return Ok(results);
    }
    println!("\n{}samples: {}", report::table(&samples), file.display());
    if let Some(svg) = chart::svg(&samples, &outage::group(options.nginx)) {
        let chart = options.chart.clone().unwrap_or_else(|| folder.join("live.svg"));
        let written =
            std::fs::write(&chart, svg).with_context(|| format!("cannot write {}", chart.display()));
        results.require(written.map(|()| println!("chart: {}", chart.display())));
    }
    results.require(goals::check(&samples).finish());
    Ok(results)
}

impl<'a> Bench<'a> {
    fn new(options: &'a Options, paths: LabPaths, samples: Samples, file: PathBuf) -> Bench<'a> {
        let systole = lab::stack::Stack::new(paths, options.package.as_deref());
        Bench { options, systole, samples: Mutex::new(samples), file }
    }

    fn cells(&self) -> Vec<Cell<'_>> {
        [
            outage::cells,
            database::cells,
            crowd::cells,
            checks::cells,
            verbs::cells,
            wide::cells,
            endurance::cells,
        ]
        .into_iter()
        .flat_map(|of| of(self))
        .collect()
    }

    /// Returns a cell whose steps record samples, of `stack` unless they choose another.
    fn cell<'b>(
        &'b self,
        name: String,
        stack: Stack,
        steps: impl Fn(&mut Slot, &mut Recorder<'_>) -> Result<()> + Sync + 'b,
    ) -> Cell<'b> {
        Cell::new(name.to_lowercase(), move |slot| {
            steps(slot, &mut Recorder { samples: &mut lock(&self.samples), file: &self.file, stack })?;
            Ok("measured".to_owned())
        })
    }

    /// Returns the software that a stack's machines install.
    fn software(&self, stack: Stack) -> lab::stack::Stack {
        if matches!(stack, Stack::Systole | Stack::Native) {
            self.systole.clone()
        } else {
            self.systole.debian()
        }
    }

    /// Returns the totem settings of the tuned rows, which all stacks share. The first call runs `systole tune`.
    fn totem(&self, slot: &mut Slot, samples: &mut Samples) -> Result<Totem> {
        if let Some(totem) = samples.totem() {
            return Ok(totem.clone());
        }
        let totem = web_cluster::tune(
            slot,
            &self.systole,
            &outage::configuration(Stack::Systole, self.options.nginx),
        )?;
        samples.set_totem(totem.clone(), outage::TUNED);
        Ok(totem)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser as _;

    #[derive(clap::Parser)]
    struct Line {
        #[command(flatten)]
        options: Options,
    }

    fn selected(line: &str) -> Result<Vec<String>> {
        let options = Line::try_parse_from(format!("live {line}").split_whitespace())?.options;
        let bench =
            Bench::new(&options, LabPaths::new(&options.folder, "lab")?, Samples::default(), PathBuf::new());
        options
            .arguments()
            .select(Vec::from_iter(bench.cells().into_iter().map(|cell| cell.name)), String::clone)
    }

    #[test]
    fn options_select_parts_stacks_and_rows() {
        assert_eq!(selected("").unwrap().len(), 41);
        assert_eq!(selected("--only crowd").unwrap(), ["crowd/systole", "crowd/debian"]);
        assert_eq!(
            selected("--row tuned --only crowd --stack debian").unwrap(),
            ["outage/tuned/debian", "crowd/debian"]
        );
        assert_eq!(
            selected("--row unrelated --stack native").unwrap(),
            ["outage/killed/native", "outage/unrelated/native", "outage/memory/native"]
        );
        assert!(selected("--only endurance --stack debian").is_err());
    }
}
