// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures how the CPU time of each command grows when one dimension of its input grows tenfold.

mod inputs;

use crate::process::{self, Measurement, Outcome};
use anyhow::Result;
use inputs::{DIMENSIONS, Dimension};
use std::path::{Path, PathBuf};

/// The ratio of the large input to the small one.
const FACTOR: usize = 10;
/// The goal for the ratio of their CPU times.
const GROWTH_MAX: f64 = 15.0;
/// The dimension whose plan has a quadratic number of orderings, so that no command can grow less.
const QUADRATIC: &str = "unprobed";
/// The command that makes one plan, which is the floor of an explanation.
const FLOOR: &str = "crm_simulate --simulate --xml-file new.xml";
/// The rows that explain, each with its goal for the large input as a multiple of the floor.
const FLOORS_MAX: [(&str, f64); 2] = [("explain", 4.0), ("explain RESOURCE", 10.0)];
/// A large input runs once in a round, and other load can only add time. So a miss is measured again, on both inputs.
const ROUNDS_MAX: usize = 3;
/// The events in the small journal.
const EVENTS: usize = 20_000;
/// `lint`, `plan` and `crm_diff` give their results as exit codes up to this.
const RESULT_CODE_MAX: i32 = 2;

/// The name of each row, and its arguments. `CIB_file` is a copy of `old.xml`.
const COMMANDS: [(&str, &str); 14] = [
    ("cibadmin --replace", "cibadmin --replace --xml-file new.xml"),
    ("crm_diff", "crm_diff --original old.xml --new new.xml"),
    ("crm_verify", "crm_verify --xml-file old.xml"),
    ("crm_mon", "crm_mon --one-shot --include all"),
    ("crm_resource --why", "crm_resource --why"),
    ("crm_simulate", FLOOR),
    ("explain", "explain -x old.xml"),
    ("explain RESOURCE", "explain -x old.xml r0"),
    ("lint", "lint old.xml"),
    ("plan", "plan old.xml new.xml"),
    ("config diff", "config diff old.xml new.xml"),
    ("config apply", "config apply --dry-run --base old.xml new.xml"),
    ("restart", "restart --dry-run running"),
    ("node drain", "node drain --dry-run n0"),
];

#[derive(clap::Args)]
pub struct Options {
    /// Measure this program instead of a new release build
    #[arg(long, value_name = "PATH")]
    program: Option<PathBuf>,
    /// Measure only this column, or "journal"; may be repeated
    #[arg(long, value_name = "NAME")]
    dimension: Vec<String>,
    /// Measure only this row; may be repeated
    #[arg(long, value_name = "NAME", value_parser = COMMANDS.map(|(name, _)| name))]
    command: Vec<String>,
    /// The CPU time limit of each run
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    limit: u64,
}

pub fn run(options: &Options) -> Result<()> {
    let is_selected = |names: &[String], name: &str| names.is_empty() || names.iter().any(|it| it == name);
    let dimensions: Vec<&Dimension> =
        DIMENSIONS.iter().filter(|it| is_selected(&options.dimension, it.name)).collect();
    let has_journal = is_selected(&options.dimension, "journal");
    let names = DIMENSIONS.map(|it| it.name).join(", ");
    anyhow::ensure!(has_journal || !dimensions.is_empty(), "no such dimension: expected {names} or journal");
    let program = options.program.clone().map_or_else(process::release_program, Ok)?.canonicalize()?;
    let mut bench = Bench { program, limit_s: options.limit, missed: Vec::new() };
    let inputs =
        dimensions.iter().map(|it| Inputs::write(it.name, it.small, |folder, size| it.write(folder, size)));
    let inputs = inputs.collect::<Result<Vec<_>>>()?;

    println!("The growth of the CPU time, and in parentheses the seconds for the large input:\n");
    let headings: Vec<String> =
        dimensions.iter().map(|it| format!("{} {}", it.small * FACTOR, it.name)).collect();
    println!("| command | {} |\n|---|{}", headings.join(" | "), "--:|".repeat(headings.len()));
    for command in COMMANDS.into_iter().filter(|(name, _)| is_selected(&options.command, name)) {
        let cells = inputs.iter().map(|inputs| bench.cell(command, inputs)).collect::<Result<Vec<_>>>()?;
        println!("| `{}` | {} |", command.0, cells.join(" | "));
    }
    if has_journal {
        let journals = Inputs::write("journal", EVENTS, write_journal)?;
        let cell = bench.cell(("history", "history -x . --output-as=json"), &journals)?;
        println!("\n`history` with {} events: {cell}", EVENTS * FACTOR);
    }
    anyhow::ensure!(bench.missed.is_empty(), "missed: {}", bench.missed.join("; "));
    Ok(())
}

fn write_journal(folder: &Path, events: usize) -> Result<()> {
    let generate = ["run", "--quiet", "--package", "history", "--example", "generate", "--"];
    dev_support::check(dev_support::cargo().args(generate).arg(folder).arg(events.to_string()))
}

/// The folders with a dimension's two inputs.
struct Inputs {
    dimension: &'static str,
    small: PathBuf,
    large: PathBuf,
}

impl Inputs {
    fn write(
        dimension: &'static str,
        small: usize,
        fill: impl Fn(&Path, usize) -> Result<()>,
    ) -> Result<Inputs> {
        let filled = |size| {
            let folder = process::input_folder(&format!("bench/growth/{dimension}-{size}"))?;
            fill(&folder, size).map(|()| folder)
        };
        Ok(Inputs { dimension, small: filled(small)?, large: filled(small * FACTOR)? })
    }
}

struct Bench {
    program: PathBuf,
    limit_s: u64,
    missed: Vec<String>,
}

impl Bench {
    fn cell(&mut self, (name, arguments): (&str, &str), inputs: &Inputs) -> Result<String> {
        let floors_max = FLOORS_MAX.iter().find(|(row, _)| *row == name).map(|(_, most)| *most);
        let mut runs = vec![(arguments, &inputs.small), (arguments, &inputs.large)];
        runs.extend(floors_max.map(|_| (FLOOR, &inputs.large)));
        let (mut fastest_s, mut text) = ([f64::INFINITY; 3], String::new());
        for _ in 0..ROUNDS_MAX {
            for (fastest_s, (arguments, folder)) in fastest_s.iter_mut().zip(&runs) {
                *fastest_s = self
                    .measure(arguments, folder)?
                    .cost()
                    .map_or(*fastest_s, |cost| fastest_s.min(cost.cpu_s));
            }
            let [small_s, large_s, floor_s] = fastest_s;
            if !(small_s + large_s).is_finite() {
                text = format!("(over {})", self.limit_s);
                break;
            }
            let (growth, floors) = (large_s / small_s, large_s / floor_s);
            text = format!("{growth:.0}x ({large_s:.2})");
            if floors_max.is_some_and(|most| floors > most) {
                text += &format!(", {floors:.0} plans");
            } else if growth <= if inputs.dimension == QUADRATIC { FACTOR.pow(2) as f64 } else { GROWTH_MAX }
            {
                return Ok(text);
            }
        }
        self.missed.push(format!("{name} with {}", inputs.dimension));
        Ok(format!("**{text}**"))
    }

    fn measure(&self, arguments: &str, folder: &Path) -> Result<Outcome> {
        Measurement { limit_s: self.limit_s, enough_s: 0.2, exit_code_max: RESULT_CODE_MAX }.fastest(
            |command| {
                if folder.join("old.xml").exists() {
                    std::fs::copy(folder.join("old.xml"), folder.join("live.xml"))?;
                    command.env("CIB_file", "live.xml");
                }
                command.current_dir(folder).arg(&self.program).args(arguments.split(' '));
                Ok(())
            },
        )
    }
}
