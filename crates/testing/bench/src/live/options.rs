// SPDX-License-Identifier: GPL-2.0-or-later
//! The command line of `bench live`, and what it selects.

use super::outage::Row;
use super::samples::Stack;
use clap::ValueEnum;
use lab::FOLDER;
use lab::totem::Totem;
use lab::tour::DEBIAN;
use lab::web_cluster::Nginx;
use std::path::PathBuf;

/// The benchmarks that `--only` selects.
#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// An address and nginx: the outage after each kind of fault, and memory
    Outage,
    /// PostgreSQL: the outage after a kill, a switchover and a power cut, with defaults and tuned
    Database,
    /// Many resources of one agent: started at once, then one of them stopped and started
    Crowd,
    /// Many resources with a process each: idle CPU time with and without events (only Systole)
    Watched,
    /// Many cluster nodes, or many remote nodes: forming the cluster, the loss of the DC, its return, idle CPU time
    Wide,
    /// Operations, changes and connections without end: memory, descriptors and disk use must level off (only Systole)
    Endurance,
    /// A web site on a shared disk: start-up, failover, memory, idle CPU time
    Site,
    /// Resources of all classes: started, moved off a node, stopped
    Mixed,
}

#[derive(clap::Args)]
pub struct Options {
    /// Run only this benchmark; may be repeated
    #[arg(long, value_enum, value_name = "PART")]
    only: Vec<Part>,
    /// Run only this row of the `outage` benchmark, and whatever --only adds; may be repeated
    #[arg(long, value_enum)]
    row: Vec<Row>,
    /// Measure only this stack; may be repeated
    #[arg(long, value_enum)]
    stack: Vec<Stack>,
    /// The package to measure, instead of the newest in target/deb
    #[arg(long, value_name = "FILE.deb")]
    pub package: Option<String>,
    /// The number of samples of each figure in `outage`, `database`, `watched`, and the changes in `crowd`
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..))]
    pub rounds: u16,
    /// The number of samples in `wide`, and of cold starts in `crowd`
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
    pub large_rounds: u16,
    /// The resource class of nginx in `outage`
    #[arg(long, value_name = "CLASS", default_value = "systemd")]
    pub nginx: Nginx,
    /// The totem settings of the row `tuned`, instead of those in --samples or from `systole tune`
    #[arg(long, value_name = "NAME=VALUE,...")]
    pub totem: Option<Totem>,
    /// The duration of the idle measurement in `site`
    #[arg(long, value_name = "MINUTES", default_value_t = 10)]
    pub idle: u32,
    /// The number of power cuts of the active node in `site`
    #[arg(long, value_name = "N", default_value_t = 10)]
    pub cuts: usize,
    /// The number of resources in `crowd` and `watched`
    #[arg(long, value_name = "N", default_value_t = 1000)]
    pub resources: usize,
    /// The number of resources in `mixed`
    #[arg(long, value_name = "N", default_value_t = 500)]
    pub mixed: usize,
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
    /// Returns the package that a stack's machines install; `None` for the newest of Systole.
    pub(super) fn package_of(&self, stack: Stack) -> Option<&str> {
        if stack == Stack::Debian { Some(DEBIAN) } else { self.package.as_deref() }
    }

    /// Returns the selected parts with their stacks, in running order.
    pub(super) fn runs(&self) -> Vec<(Part, Stack)> {
        let is_selected = |(part, stack): &(Part, Stack)| {
            let has_part = self.only.contains(part)
                || if self.row.is_empty() { self.only.is_empty() } else { *part == Part::Outage };
            let applies = match stack {
                Stack::Systole => true,
                Stack::Native => *part == Part::Outage,
                Stack::Debian => !matches!(part, Part::Watched | Part::Endurance),
                Stack::Patroni | Stack::Floor => *part == Part::Database,
            };
            has_part && applies && (self.stack.is_empty() || self.stack.contains(stack))
        };
        let with_stacks = |part: &Part| Stack::ALL.map(|stack| (*part, stack));
        Part::value_variants().iter().flat_map(with_stacks).filter(is_selected).collect()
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

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser as _;

    #[derive(clap::Parser)]
    struct Line {
        #[command(flatten)]
        options: Options,
    }

    fn options(line: &str) -> Options {
        Line::try_parse_from(format!("live {line}").split_whitespace()).unwrap().options
    }

    #[test]
    fn options_select_parts_stacks_and_rows() {
        assert_eq!((options("").runs().len(), options("").rows().len()), (17, 8));
        assert_eq!(
            options("--only site").runs(),
            [(Part::Site, Stack::Systole), (Part::Site, Stack::Debian)]
        );
        assert_eq!(options("--row move --stack native").runs(), [(Part::Outage, Stack::Native)]);
        assert_eq!(options("--row move --only crowd --stack debian").runs().len(), 2);
        assert_eq!(options("--only watched --stack debian").runs(), []);
        assert_eq!(options("--row unrelated").rows(), [Row::Killed, Row::Unrelated]);
    }
}
