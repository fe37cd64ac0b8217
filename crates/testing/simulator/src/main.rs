// SPDX-License-Identifier: GPL-2.0-or-later
//! The simulator's command line.

mod database;
#[cfg(feature = "flaws")]
mod flaws;
mod many;
mod output;

use clap::Parser;
use many::{many, new_seeds};
use output::print;
use simulator::checks::Kind;
use simulator::{Coverage, Outcome, Scenario, generate, keep_inputs, run, shrink, timeline, vary, watch};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

/// glibc's allocator would take a quarter of the run time.
#[global_allocator]
static ALLOCATOR: sys::Allocator = sys::Allocator::new();

/// Simulate a cluster under faults in virtual time. Exits with 10 on a liveness violation, 11 on a safety violation, 12
/// if a daemon crashed.
#[derive(Parser)]
#[command(name = "simulator")]
struct Options {
    /// Run the plan of one seed
    #[arg(long, value_name = "N", conflicts_with_all = ["seeds", "hours", "scenario", "replay"])]
    seed: Option<u64>,
    /// Show the plan of a seed as a scenario, to be changed and run with --scenario
    #[arg(long, value_name = "N", conflicts_with_all = ["seed", "seeds", "hours", "scenario", "replay"])]
    plan: Option<u64>,
    /// Run a range of seeds, excluding B
    #[arg(long, value_name = "A..B", value_parser = range, conflicts_with_all = ["hours", "scenario", "replay"])]
    seeds: Option<Range<u64>>,
    /// Run N new seeds
    #[arg(long, value_name = "N", conflicts_with_all = ["seed", "seeds", "hours", "scenario", "replay"])]
    new: Option<u64>,
    /// Run new seeds for H hours
    #[arg(long, value_name = "H", value_parser = hours, conflicts_with_all = ["scenario", "replay"])]
    hours: Option<Duration>,
    /// Run the plan in a file
    #[arg(long, value_name = "FILE", conflicts_with = "replay")]
    scenario: Option<PathBuf>,
    /// Run the plan in a file and print all logs and actions
    #[arg(long, value_name = "FILE")]
    replay: Option<PathBuf>,
    /// Number of nodes in generated clusters
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u64).range(2..=32))]
    nodes: u64,
    /// Number of faults in generated plans
    #[arg(long, value_name = "N", default_value_t = 200)]
    faults: usize,
    /// Compatibility level of generated clusters
    #[arg(long, value_name = "RELEASE", default_value_t = model::CompatLevel::NEWEST)]
    level: model::CompatLevel,
    /// Cluster topology: default, all (drawn from all features), plain, or features such as watchdog,remote
    #[arg(long, value_name = "NAMES", default_value = "default")]
    topology: generate::Choice,
    /// Give each seed one round of faults, and compare the outcome with that of a cluster without Systole's faster recovery
    #[arg(long, conflicts_with_all = ["faults", "near", "scenario", "replay"])]
    differential: bool,
    /// Give each seed restarts, moves, drains and updates of nodes, with faults in their course
    #[arg(long, conflicts_with_all = ["faults", "near", "scenario", "replay", "differential", "topology"])]
    operations: bool,
    /// Give each seed one change, such as a join, and one fault after one of its steps
    #[arg(long, conflicts_with_all = ["faults", "near", "scenario", "replay", "differential", "operations", "topology", "nodes"])]
    aimed: bool,
    /// Run the change of each seed with every fault after every step
    #[arg(long, requires = "aimed", conflicts_with_all = ["plan", "hours"])]
    sweep: bool,
    /// Simulate the members of a PostgreSQL database instead of the daemons
    #[arg(long, conflicts_with_all = [
        "plan", "hours", "scenario", "replay", "nodes", "faults", "level", "topology", "differential", "operations", "near",
        "aimed", "jobs", "html", "inputs", "coverage", "digest",
    ])]
    postgresql: bool,
    /// Generate variations of the scenarios in a file or directory
    #[arg(long, value_name = "PATH", value_parser = known, conflicts_with_all = ["scenario", "replay"])]
    near: Option<Known>,
    /// Number of parallel runs
    #[arg(long, value_name = "N", default_value_t = 1)]
    jobs: usize,
    /// Write the last run's timeline as an HTML page
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Save scheduler inputs for crm_simulate and 'systole explain'
    #[arg(long, value_name = "FOLDER")]
    inputs: Option<PathBuf>,
    /// Print coverage of daemon states, overall and per fault
    #[arg(long, conflicts_with = "html")]
    coverage: bool,
    /// Enable a mutant and run a plan, or run seeds (limited by --seeds) until it is detected; `all` tries each mutant,
    /// in the topology that it needs
    #[cfg(feature = "flaws")]
    #[arg(long, value_name = "NAME", conflicts_with_all = ["seed", "hours", "plan"])]
    flaw: Option<String>,
    /// Count a mutant as detected only by this check
    #[cfg(feature = "flaws")]
    #[arg(long, value_name = "NAME", requires = "flaw")]
    check: Option<String>,
    /// Minimize a failing plan and print it as a scenario
    #[arg(long)]
    shrink: bool,
    /// Print a hash of all outputs except log messages for each seed of --seeds and each scenario in PATH, to compare two builds
    #[arg(long, value_name = "PATH", value_parser = known, conflicts_with_all = ["seed", "hours", "scenario", "replay"])]
    digest: Option<Known>,
}

impl Options {
    fn scenario_of(&self, seed: u64) -> Scenario {
        if let Some(known) = &self.near {
            return vary(known, seed);
        }
        let nodes = usize::try_from(self.nodes).unwrap_or(5);
        let scenario = match self.differential {
            _ if self.aimed => generate::Aim::new(seed).any(),
            _ if self.operations => generate::operations(seed, nodes),
            true => generate::differential(&self.topology, seed, nodes),
            false => generate::scenario_in(&self.topology, seed, nodes, self.faults),
        };
        Scenario { level: self.level, ..scenario }
    }

    fn scenarios_of(&self, seed: u64) -> Vec<Scenario> {
        if self.sweep {
            generate::Aim::new(seed)
                .all()
                .map(|scenario| Scenario { level: self.level, ..scenario })
                .collect()
        } else {
            vec![self.scenario_of(seed)]
        }
    }
}

fn range(text: &str) -> Result<Range<u64>, String> {
    let (from, to) = text.split_once("..").ok_or("expected a range such as 0..1000")?;
    let number = |text: &str| text.parse::<u64>().map_err(|_| format!("'{text}' is not a number"));
    Ok(number(from)?..number(to)?)
}

fn hours(text: &str) -> Result<Duration, &'static str> {
    let span = text.parse::<f64>().ok().and_then(|hours| Duration::try_from_secs_f64(hours * 3600.0).ok());
    span.ok_or("expected a number of hours, such as 8 or 0.5")
}

/// Regression scenarios.
type Known = Arc<[Scenario]>;

/// Loads the scenarios in a file or directory.
fn known(path: &str) -> Result<Known, String> {
    let mut files = vec![PathBuf::from(path)];
    if files.iter().all(|path| path.is_dir()) {
        let inside = std::fs::read_dir(path).map_err(|error| error.to_string())?;
        let names = inside.map(|entry| entry.map(|entry| entry.path()));
        files = names.collect::<Result<_, _>>().map_err(|error| error.to_string())?;
        files.retain(|path| path.extension().is_some_and(|extension| extension == "scenario"));
        files.sort();
    }
    if files.is_empty() {
        return Err("no *.scenario files in this directory".to_owned());
    }
    files.iter().map(|path| read(path)).collect()
}

fn read(path: &Path) -> Result<Scenario, String> {
    let text = std::fs::read_to_string(path).map_err(|error| error.to_string());
    text.and_then(|text| text.parse()).map_err(|problem| format!("{}: {problem}", path.display()))
}

/// The result of a run, in order of increasing severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Well,
    Idle,
    Unsafe,
    Crashed,
}

impl Verdict {
    fn of(violated: Option<Kind>) -> Verdict {
        match violated {
            None => Verdict::Well,
            Some(Kind::Liveness) => Verdict::Idle,
            Some(Kind::Safety) => Verdict::Unsafe,
        }
    }

    fn code(self) -> ExitCode {
        match self {
            Verdict::Well => ExitCode::SUCCESS,
            Verdict::Idle => ExitCode::from(10),
            Verdict::Unsafe => ExitCode::from(11),
            Verdict::Crashed => ExitCode::from(12),
        }
    }
}

/// Runs a scenario, and converts a panic to a verdict.
fn attempt(scenario: &Scenario, play: fn(&Scenario) -> Outcome) -> (Verdict, Option<Outcome>) {
    let Ok(outcome) = std::panic::catch_unwind(|| play(scenario)) else { return (Verdict::Crashed, None) };
    let worst = outcome.violations.iter().map(|violation| violation.kind).min();
    (Verdict::of(worst), Some(outcome))
}

/// Returns the names of the failed checks, which a minimized scenario must also fail.
fn broken(scenario: &Scenario) -> Vec<&'static str> {
    match attempt(scenario, run) {
        (_, Some(outcome)) => outcome.violations.iter().map(|violation| violation.check).collect(),
        (_, None) => vec!["crash"],
    }
}

/// Whether a scenario that has failed passes once all nodes run Systole.
fn needs_pacemaker_peers(scenario: &Scenario) -> bool {
    let topology = scenario.topology.without(simulator::Feature::PacemakerPeers);
    topology.is_some_and(|topology| broken(&Scenario { topology, ..scenario.clone() }).is_empty())
}

fn write_all(folder: &Path, files: &BTreeMap<String, String>) -> std::io::Result<()> {
    std::fs::create_dir_all(folder)?;
    files.iter().try_for_each(|(name, text)| std::fs::write(folder.join(name), text))
}

fn report(scenario: &Scenario, options: &Options, coverage: &mut Coverage) -> (Verdict, Duration) {
    let is_watched = options.html.is_some() || options.replay.is_some() || options.coverage;
    let play = match (&options.inputs, is_watched) {
        (Some(_), _) => keep_inputs,
        (None, true) => watch,
        (None, false) => run,
    };
    let (verdict, outcome) = attempt(scenario, play);
    if let Some(outcome) = &outcome {
        coverage.add(scenario, outcome);
    }
    if let Some(outcome) = outcome.as_ref().filter(|_| options.replay.is_some()) {
        print(outcome.record.join("\n") + "\n");
    }
    if let (Some(path), Some(outcome)) = (&options.html, &outcome)
        && let Err(error) = std::fs::write(path, timeline::page(scenario, outcome))
    {
        eprintln!("{}: {error}", path.display());
    }
    if let (Some(folder), Some(outcome)) = (&options.inputs, &outcome)
        && let Err(error) = write_all(folder, &outcome.inputs)
    {
        eprintln!("{}: {error}", folder.display());
    }
    if options.html.is_some() && outcome.is_none() {
        eprintln!("Cannot write the timeline: the run crashed");
    }
    if verdict != Verdict::Well {
        let found = outcome.iter().flat_map(|outcome| &outcome.violations);
        let lines: String = found.map(|violation| format!("  {violation}\n")).collect();
        // Print in one call, so that parallel runs do not interleave.
        print(format_args!("{}\n{lines}", scenario.guards));
        if options.shrink {
            let first = broken(scenario).first().copied();
            let short = shrink(scenario, |shorter| broken(shorter).first().copied() == first);
            print(format_args!("{short}\n"));
        }
    }
    (verdict, outcome.map_or(Duration::ZERO, |outcome| outcome.lasted))
}

fn main() -> ExitCode {
    let options = Options::parse();
    #[cfg(feature = "flaws")]
    if let Some(name) = &options.flaw {
        let flaws = match flaws::called(name) {
            Ok(flaws) => flaws,
            Err(code) => return code,
        };
        match (options.scenario.as_ref().or(options.replay.as_ref()), flaws.as_slice()) {
            (Some(_), [flaw]) => model::flaw::put_back(Some(*flaw)),
            _ => return flaws::look_for(&flaws, &options),
        }
    }
    if let Some(known) = &options.digest {
        let seeds = options.seeds.clone().unwrap_or_default().map(|seed| options.scenario_of(seed));
        for scenario in known.iter().cloned().chain(seeds) {
            print(format_args!("{:016x} {}\n", simulator::digest(&scenario), scenario.guards));
        }
        return ExitCode::SUCCESS;
    }
    if let Some(seed) = options.plan {
        print(options.scenario_of(seed));
        return ExitCode::SUCCESS;
    }
    let Some(path) = options.scenario.as_ref().or(options.replay.as_ref()) else {
        let seeds = match (options.seed, options.seeds.clone()) {
            (Some(seed), _) => seed..seed.saturating_add(1),
            (None, Some(seeds)) => seeds,
            (None, None) => match (options.new, options.hours) {
                (Some(count), _) => {
                    let first = new_seeds().start;
                    first..first.saturating_add(count)
                }
                (None, Some(_)) => new_seeds(),
                (None, None) => 0..100,
            },
        };
        return if options.postgresql {
            database::many(seeds, options.shrink)
        } else {
            many(seeds, &options)
        }
        .code();
    };
    match read(path) {
        Ok(scenario) => {
            let mut coverage = Coverage::default();
            let (verdict, lasted) = report(&scenario, &options, &mut coverage);
            if options.coverage {
                print(coverage);
            }
            eprintln!("{verdict:?} after {:.0} virtual seconds", lasted.as_secs_f64());
            verdict.code()
        }
        Err(problem) => {
            eprintln!("{problem}");
            ExitCode::from(2)
        }
    }
}
