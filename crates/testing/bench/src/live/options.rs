// SPDX-License-Identifier: GPL-2.0-or-later
//! The command line of `bench live`, and what it selects.

use super::outage::Row;
use super::samples::Stack;
use clap::ValueEnum;
use lab::FOLDER;
use lab::runner::Arguments;
use lab::totem::Totem;
use lab::web_cluster::Nginx;
use std::path::PathBuf;

#[derive(clap::Args)]
pub struct Options {
    #[command(flatten)]
    arguments: Arguments,
    /// Run only this row of the `outage` benchmark, and whatever CELLS adds; may be repeated
    #[arg(long, value_enum)]
    row: Vec<Row>,
    /// Measure only this stack; may be repeated
    #[arg(long, value_enum)]
    stack: Vec<Stack>,
    /// The package to measure, instead of the newest in target/deb
    #[arg(long, value_name = "FILE.deb")]
    pub package: Option<String>,
    /// The number of samples of each figure in `outage`, `database` and the changes in `crowd`
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..))]
    pub rounds: u16,
    /// The number of samples in `wide` and `verbs`, and of cold starts in `crowd`
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
    pub large_rounds: u16,
    /// The resource class of nginx in `outage`
    #[arg(long, value_name = "CLASS", default_value = "systemd")]
    pub nginx: Nginx,
    /// Give nginx in `outage` a check of its URL, which Pacemaker ignores
    #[arg(long)]
    pub check: bool,
    /// The totem settings of the row `tuned`, instead of those in --samples or from `systole tune`
    #[arg(long, value_name = "NAME=VALUE,...")]
    pub totem: Option<Totem>,
    /// The number of resources in `crowd` and `checks`
    #[arg(long, value_name = "N", default_value_t = 1000)]
    pub resources: usize,
    /// The sizes of the clusters in `wide`
    #[arg(long, value_name = "N,...", value_delimiter = ',', num_args = 0.., default_value = "16,32", value_parser = clap::value_parser!(u8).range(3..=32))]
    pub nodes: Vec<u8>,
    /// The number of remote nodes of a further cluster in `wide`; 0 for no such cluster
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u8).range(..=150))]
    pub remotes: u8,
    /// The sum of the operations, changes and connections in `endurance`
    #[arg(long, value_name = "N", default_value_t = 100_000)]
    pub events: usize,
    /// Add to the samples in this file, and print them all [default: overwrite target/bench/live.samples]
    #[arg(long, value_name = "FILE")]
    pub samples: Option<PathBuf>,
    /// Measure nothing; only print and draw the samples
    #[arg(long, requires = "samples")]
    pub print: bool,
    /// The file for the chart of the outages [default: target/bench/live.svg]
    #[arg(long, value_name = "FILE.svg")]
    pub chart: Option<PathBuf>,
    /// The directory for images and labs
    #[arg(long, value_name = "DIR", default_value = FOLDER)]
    pub folder: PathBuf,
    /// The lab's name
    #[arg(long, default_value = "bench")]
    pub name: String,
}

impl Options {
    pub(super) fn arguments(&self) -> Arguments {
        let mut arguments = self.arguments.clone();
        arguments.patterns.extend((!self.row.is_empty()).then(|| "outage".to_owned()));
        arguments
    }

    /// Returns those of a part's stacks that are selected.
    pub(super) fn stacks(&self, of_part: &[Stack]) -> Vec<Stack> {
        of_part.iter().copied().filter(|stack| self.stack.is_empty() || self.stack.contains(stack)).collect()
    }

    /// Returns the selected rows of the `outage` benchmark, with their controls, in running order.
    pub(super) fn rows(&self) -> Vec<Row> {
        let is_selected = |row: &Row| {
            let is_control = *row == Row::Killed && self.row.contains(&Row::Unrelated);
            self.row.is_empty() || self.row.contains(row) || is_control
        };
        Row::value_variants().iter().copied().filter(is_selected).collect()
    }
}
