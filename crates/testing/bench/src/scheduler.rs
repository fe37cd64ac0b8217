// SPDX-License-Identifier: GPL-2.0-or-later
//! Compares the scheduler with Pacemaker's `crm_simulate` on generated clusters: CPU time, memory, scaling, and
//! Systole's time per stage.

mod generate;
mod report;
mod stages;

use crate::process::{self, Measurement, Outcome};
use anyhow::{Context, Result};
pub use generate::Size;
use report::{Report, Row};
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const SIZES: [Size; 3] = [
    Size { nodes: 8, resources: 200 },
    Size { nodes: 16, resources: 1_000 },
    Size { nodes: 32, resources: 2_000 },
];
/// Needs `--full`: simulating a million probes takes `crm_simulate -S` many minutes.
const LARGEST: Size = Size { nodes: 100, resources: 10_000 };

/// The program from Debian's Pacemaker.
const THEIRS: &str = "/usr/sbin/crm_simulate";
/// The CPU time limit of each Systole run.
const OUR_LIMIT_S: u64 = 300;
/// The maximum number of transitions for a simulated cluster to settle.
const TRANSITIONS_MAX: usize = 5;

/// The state of the cluster in the scheduler's input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// All nodes have just joined, and there is no resource history.
    Cold,
    /// All resources are probed and running.
    Steady,
    /// Like `Steady`, but one node has just failed.
    NodeFail,
}

impl State {
    const ALL: [State; 3] = [State::Cold, State::Steady, State::NodeFail];

    pub fn as_str(self) -> &'static str {
        match self {
            State::Cold => "cold",
            State::Steady => "steady",
            State::NodeFail => "nodefail",
        }
    }
}

#[derive(clap::Args, Default)]
pub struct Options {
    /// Use this size instead of the defaults, as NODESxRESOURCES; may be repeated
    #[arg(long, value_name = "SIZE")]
    size: Vec<String>,
    /// The CPU time limit of each Pacemaker run
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    limit: u64,
    /// Also run 100x10000, and the cases that are slow in Pacemaker, for 900 seconds each or --limit if higher
    #[arg(long)]
    full: bool,
    /// Measure only Systole
    #[arg(long)]
    ours: bool,
}

pub fn run(options: &Options) -> Result<()> {
    let sizes = options.sizes()?;
    let theirs = Path::new(THEIRS).is_file() && !options.ours;
    if !theirs && !options.ours {
        eprintln!("*** {THEIRS} is not installed (package pacemaker-cli-utils): no comparison with it ***");
    }
    let bench =
        Bench { ours: process::release_program()?, folder: process::input_folder("bench")?, options, theirs };
    let mut report = Report::new();
    for size in sizes {
        let files = bench.write_clusters(size)?;
        for (state, file) in State::ALL.into_iter().zip(&files) {
            report.add(bench.measure(size, state, file)?);
        }
    }
    report.finish()
}

/// Writes the CIB of a running cluster, and returns its path with the cost of planning for one lost node.
pub fn write_steady(program: &Path, size: Size) -> Result<(PathBuf, Outcome)> {
    let (folder, options) = (process::input_folder("bench")?, &Options::default());
    let [_, steady, node_lost] =
        Bench { ours: program.to_owned(), folder, options, theirs: false }.write_clusters(size)?;
    let graph = node_lost.with_extension("systole.graph");
    Ok((steady, simulate(&[program, Path::new("crm_simulate")], &node_lost, &graph, OUR_LIMIT_S)?))
}

pub use stages::measure as stages;

impl Options {
    fn sizes(&self) -> Result<Vec<Size>> {
        if self.size.is_empty() {
            return Ok(SIZES.into_iter().chain(self.full.then_some(LARGEST)).collect());
        }
        let read = |text: &String| {
            let (nodes, resources) = text.split_once('x')?;
            let size = Size { nodes: nodes.parse().ok()?, resources: resources.parse().ok()? };
            (size.nodes > 0 && size.resources >= size.nodes).then_some(size)
        };
        let named = |text| {
            read(text)
                .with_context(|| format!("invalid size '{text}': expected NODESxRESOURCES, such as 16x1000"))
        };
        self.size.iter().map(named).collect()
    }

    /// Returns Pacemaker's CPU time limit for a case; `None` to skip it.
    fn limit_s(&self, size: Size, state: State) -> Option<u64> {
        let slow = size.product() > 64_000 || size.product() == 64_000 && state == State::Cold;
        match (slow, self.full) {
            (false, _) => Some(self.limit),
            (true, false) => None,
            (true, true) => Some(self.limit.max(900)),
        }
    }
}

struct Bench<'a> {
    ours: PathBuf,
    folder: PathBuf,
    options: &'a Options,
    theirs: bool,
}

impl Bench<'_> {
    /// Writes a CIB of this size for each state, and returns the paths.
    fn write_clusters(&self, size: Size) -> Result<[PathBuf; 3]> {
        let files = State::ALL.map(|state| self.folder.join(format!("{size}-{}.xml", state.as_str())));
        let [cold_file, steady_file, nodefail_file] = &files;
        let cold = generate::cold(size);
        write(cold_file, &cold)?;
        let simulated = self.settle(size, cold_file)?;
        let steady = generate::at_rest(&cold, &simulated)?;
        write(steady_file, &steady)?;
        write(nodefail_file, &generate::with_lost_node(&steady)?)?;
        Ok(files)
    }

    /// Simulates transitions until the graph is empty, and returns the resulting CIB.
    fn settle(&self, size: Size, cold: &Path) -> Result<xml::Element> {
        let simulated = self.folder.join(format!("{size}-simulated.xml"));
        let graph = self.folder.join("graph.xml");
        let mut from = cold;
        for _ in 0..TRANSITIONS_MAX {
            let mut command = Command::new(&self.ours);
            command.args(["crm_simulate", "-S", "-Q", "-x"]).arg(from);
            command.arg("-O").arg(&simulated).arg("-G").arg(&graph).stdout(Stdio::null());
            dev_support::check(&mut command)?;
            if is_empty(&graph)? {
                return read(&simulated);
            }
            from = &simulated;
        }
        anyhow::bail!("{size}: the cluster has not settled after {TRANSITIONS_MAX} transitions")
    }

    fn measure(&self, size: Size, state: State, file: &Path) -> Result<Row> {
        let graph = |who: &str| self.folder.join(format!("{size}-{}.{who}.graph", state.as_str()));
        let (our_graph, their_graph) = (graph("systole"), graph("c"));
        let program = [self.ours.as_path(), Path::new("crm_simulate")];
        let ours = simulate(&program, file, &our_graph, OUR_LIMIT_S)?;
        let ours =
            ours.cost().with_context(|| format!("{size} {}: more than {OUR_LIMIT_S} s", state.as_str()))?;
        let theirs = match self.options.limit_s(size, state).filter(|_| self.theirs) {
            Some(limit_s) => simulate(&[Path::new(THEIRS)], file, &their_graph, limit_s)?,
            None => Outcome::NotRun,
        };
        let same_plan = match theirs {
            Outcome::Done(_) => Some(plan(&our_graph)? == plan(&their_graph)?),
            Outcome::Over(_) | Outcome::NotRun => None,
        };
        Ok(Row { size, state, ours, theirs, same_plan, stages: stages::of(file)? })
    }
}

/// Measures a `crm_simulate` on a file.
fn simulate(program: &[&Path], file: &Path, graph: &Path, limit_s: u64) -> Result<Outcome> {
    Measurement { limit_s, enough_s: 1.5, exit_code_max: 0 }.fastest(|command| {
        // Exclude the cost of overwriting a file.
        if graph.exists() {
            std::fs::remove_file(graph)?;
        }
        command.args(program).args(["-R", "-Q", "-x"]).arg(file).arg("-G").arg(graph);
        Ok(())
    })
}

/// Whether a graph has no synapses. Reads only the start of the file, which may hold a million probes.
fn is_empty(graph: &Path) -> Result<bool> {
    let mut head = Vec::new();
    let file = std::fs::File::open(graph).with_context(|| format!("cannot read {}", graph.display()))?;
    file.take(1 << 12).read_to_end(&mut head)?;
    Ok(!String::from_utf8_lossy(&head).contains("<synapse"))
}

/// Reads a graph without the parts that differ between releases: the root's attributes and all feature sets.
fn plan(graph: &Path) -> Result<String> {
    let text = std::fs::read_to_string(graph).with_context(|| format!("cannot read {}", graph.display()))?;
    let (_, synapses) = text.split_once('\n').unwrap_or_default();
    let mut parts = synapses.split("crm_feature_set=\"");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        out.push_str(part.split_once('"').map_or(part, |(_, rest)| rest));
    }
    Ok(out)
}

fn read(path: &Path) -> Result<xml::Element> {
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(xml::parse(&text)?)
}

fn write(path: &Path, cib: &xml::Element) -> Result<()> {
    std::fs::write(path, xml::write_indented(cib)).with_context(|| format!("cannot write {}", path.display()))
}
