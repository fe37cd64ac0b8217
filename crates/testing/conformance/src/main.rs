// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask conformance`: checks the scheduler against Pacemaker's regression cases.
//!
//! The corpus of inputs and expected outputs is not part of this project. Cases run in this process, through
//! `crm_simulate`'s entry point.

mod case;
mod diff;
mod differential;
mod dropped;
mod events;
mod explanations;
mod faults;
mod mutation;
mod random;
#[allow(dead_code, clippy::unwrap_used)] // shared test code
#[path = "../../../domain/scheduler/tests/random_cib/mod.rs"]
pub mod random_cib;
mod reduce;

use anyhow::{Context, Result, bail, ensure};
pub use case::Case;
use case::{Kind, Verdict};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

/// The file with the minimum number of matching cases, relative to the workspace.
const FLOOR: &str = "crates/testing/conformance/conformance.floor";

/// The allocator that the scheduler has in the product.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[derive(clap::Parser)]
#[command(bin_name = "cargo xtask")]
enum Task {
    /// Compare the scheduler's output with that expected by the corpus
    Conformance(Options),
    /// Inject faults into the corpus' CIBs, and check the diagnoses of `systole explain`
    Faults(faults::Options),
}

fn main() -> Result<()> {
    match <Task as clap::Parser>::parse() {
        Task::Conformance(options) => run(&options),
        Task::Faults(options) => faults::run(&options),
    }
}

#[derive(clap::Args, Default)]
struct Options {
    /// Show the differences in these cases, instead of the totals
    names: Vec<String>,
    /// List the cases that match fully, or that differ only in KIND
    #[arg(long, value_name = "KIND", num_args = 0..=1, default_missing_value = "all")]
    list: Option<String>,
    /// Run only the cases named in this file, one per line
    #[arg(long, value_name = "FILE")]
    only: Option<PathBuf>,
    /// Generate N random CIBs, and compare with a reference crm_simulate
    #[arg(long, value_name = "N", requires = "against")]
    random: Option<u64>,
    /// Run N corpus cases with random events and options, and compare with a reference crm_simulate
    #[arg(long, value_name = "N", requires = "against", conflicts_with = "random")]
    events: Option<u64>,
    /// Mutate the corpus' CIBs instead of generating new ones
    #[arg(long, requires = "random")]
    mutate: bool,
    /// Save minimized CIBs that show a difference in this directory
    #[arg(long, value_name = "DIR", requires = "random")]
    keep: Option<PathBuf>,
    /// The first random seed
    #[arg(long, value_name = "S", default_value_t = 0)]
    seed: u64,
    /// The reference crm_simulate; set PCMK_schema_directory to its schemas
    #[arg(long, value_name = "PATH")]
    against: Option<PathBuf>,
}

fn run(options: &Options) -> Result<()> {
    let differential = |cases| {
        let (count, against) = options.random.zip(options.against.as_deref())?;
        Some(random::run(&random::Plan {
            count,
            seed: options.seed,
            against,
            cases,
            keep: options.keep.clone(),
        }))
    };
    if !options.mutate
        && let Some(done) = differential(None)
    {
        return done;
    }
    let mut cases = corpus()?;
    if let Some(file) = &options.only {
        let text = fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?;
        let names: Vec<&str> = text.lines().map(str::trim).collect();
        cases.retain(|case| names.contains(&case.name.as_str()));
    }
    if let (Some(count), Some(against)) = (options.events, &options.against) {
        return events::run(&cases, count, options.seed, against);
    }
    if let Some(done) = differential(Some(&cases)) {
        return done;
    }
    if !options.names.is_empty() {
        return show(&cases, &options.names);
    }
    // Panics are counted per case; their messages would flood the output.
    std::panic::set_hook(Box::new(|_| {}));
    let started = Instant::now();
    let verdicts = check_all(&cases);
    let _ = std::panic::take_hook();
    if let Some(kind) = &options.list {
        return list(&cases, &verdicts, kind);
    }
    println!("conformance: {} cases in {:.1} s", cases.len(), started.elapsed().as_secs_f64());
    for kind in Kind::ALL {
        println!("{:>9} {:>4}", kind.as_str(), count(&verdicts, |verdict| verdict.matches(kind)));
    }
    let full = count(&verdicts, Verdict::matches_fully);
    println!("{:>9} {full:>4}", "all");
    let unaccounted = explanations::verify(&cases)?;
    println!("{:>9} {:>4}", "accounts", cases.len() - unaccounted.len());
    let panicked = count(&verdicts, |verdict| verdict.panicked);
    if panicked > 0 {
        println!("{:>9} {panicked:>4}", "panicked");
    }
    if let Some((name, why)) = unaccounted.first() {
        bail!(
            "the transition or its score explanations are wrong in {} cases, for example {name}: {why}",
            unaccounted.len()
        );
    }
    if options.only.is_none() {
        check_floor(full)?;
    }
    Ok(())
}

fn count(verdicts: &[Verdict], matches: impl Fn(&Verdict) -> bool) -> usize {
    verdicts.iter().filter(|verdict| matches(verdict)).count()
}

fn check_floor(full: usize) -> Result<()> {
    let path = dev_support::root().join(FLOOR);
    let text = fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
    let floor: usize = text.trim().parse().with_context(|| format!("{FLOOR} does not contain a number"))?;
    if full < floor {
        bail!("{full} cases match fully, expected at least {floor}: see `cargo xtask conformance NAME`");
    }
    if full > floor {
        println!("({full} is more than the floor of {floor}: raise it in {FLOOR})");
    }
    Ok(())
}

/// Reads the scheduler's cases.
pub fn corpus() -> Result<Vec<Case>> {
    let folder = dev_support::corpus().join("scheduler");
    ensure!(
        folder.join("cases.tsv").is_file(),
        "there is no corpus in {}. A corpus is a folder `scheduler` with `cases.tsv` (a name, a tab, extra arguments) and the \
         folders xml, exp, dot, scores, summary and stderr of Pacemaker's own cts/scheduler (release 3.0.2). Set \
         SYSTOLE_CORPUS to the folder that holds `scheduler`.",
        folder.display()
    );
    case::read_all(&folder)
}

fn check_all(cases: &[Case]) -> Vec<Verdict> {
    let next = AtomicUsize::new(0);
    let verdicts = Mutex::new(vec![Verdict::default(); cases.len()]);
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let Some(case) = cases.get(index) else { return };
                    let verdict = case.check();
                    if let Some(slot) = verdicts.lock().ok().as_mut().and_then(|all| all.get_mut(index)) {
                        *slot = verdict;
                    }
                }
            });
        }
    });
    verdicts.into_inner().unwrap_or_default()
}

fn list(cases: &[Case], verdicts: &[Verdict], kind: &str) -> Result<()> {
    let wanted: Box<dyn Fn(&Verdict) -> bool> = match Kind::ALL.into_iter().find(|k| k.as_str() == kind) {
        Some(kind) => Box::new(move |verdict| verdict.fails_only(kind)),
        None if kind == "all" => Box::new(Verdict::matches_fully),
        None if kind == "panicked" => Box::new(|verdict| verdict.panicked),
        None => {
            bail!("invalid kind '{kind}': expected one of all, panicked, summary, graph, dot, scores, stderr")
        }
    };
    for (case, _) in cases.iter().zip(verdicts).filter(|(_, verdict)| wanted(verdict)) {
        println!("{}", case.name);
    }
    Ok(())
}

fn show(cases: &[Case], names: &[String]) -> Result<()> {
    let mut same = true;
    for name in names {
        let case = cases.iter().find(|case| case.name == *name);
        let case = case.with_context(|| format!("there is no case '{name}'"))?;
        let outputs = case.run()?;
        for kind in Kind::ALL {
            let (expected, actual) = (case.expected(kind)?, outputs.of(kind));
            if expected == *actual {
                println!("{name}: {}: the same", kind.as_str());
            } else {
                same = false;
                println!("{name}: {}: - expected, + actual", kind.as_str());
                print!("{}", diff::lines(&expected, actual));
            }
        }
    }
    if !same {
        bail!("there are differences");
    }
    Ok(())
}

/// Returns the path of a case's expected output.
fn expectation(folder: &Path, kind: Kind, name: &str) -> PathBuf {
    let (sub, extension) = match kind {
        Kind::Summary => ("summary", "summary"),
        Kind::Graph => ("exp", "exp"),
        Kind::Dot => ("dot", "dot"),
        Kind::Scores => ("scores", "scores"),
        Kind::Stderr => ("stderr", "stderr"),
    };
    folder.join(sub).join(format!("{name}.{extension}"))
}

#[test]
fn the_corpus_gives_the_expected_output() -> Result<()> {
    if dev_support::is_rerun() {
        run(&Options::default())?;
    } else if dev_support::corpus_folder("scheduler").is_some() {
        // The expected output has dates in UTC.
        dev_support::rerun(&["TZ=UTC"]);
    }
    Ok(())
}
