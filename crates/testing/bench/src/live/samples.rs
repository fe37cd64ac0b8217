// SPDX-License-Identifier: GPL-2.0-or-later
//! The raw results of `bench live`, and their file.
//!
//! A line has the stack, group, figure, unit and values of a series, separated by tabs. The line `totem` has the
//! settings of the tuned row.

use anyhow::{Context, Result, bail, ensure};
use clap::ValueEnum;
use lab::table::distinct;
use lab::totem::Totem;
use std::fmt;
use std::path::Path;

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stack {
    /// Systole, with Debian's agents
    Systole,
    /// Systole, with its own agents (only in `outage` and `database`)
    Native,
    /// Debian's Pacemaker
    Debian,
    /// Debian's Patroni (only in `database`)
    Patroni,
    /// A script with only the steps that PostgreSQL needs (only in `database`)
    Floor,
}

impl Stack {
    pub const ALL: [Stack; 5] = [Stack::Systole, Stack::Native, Stack::Debian, Stack::Patroni, Stack::Floor];

    pub fn title(self) -> &'static str {
        match self {
            Stack::Systole => "Systole",
            Stack::Native => "Systole, native agents",
            Stack::Debian => "Pacemaker",
            Stack::Patroni => "Patroni",
            Stack::Floor => "floor",
        }
    }
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Seconds,
    Megabytes,
    Count,
}

/// The samples of one figure on one stack; at least one. Lower is better.
#[derive(Clone, Debug, PartialEq)]
pub struct Series {
    pub stack: Stack,
    /// The heading. It names the parameters of the benchmark, so that only like is compared with like.
    pub group: String,
    /// The line under the heading. Leading spaces mark a part of, or a remark on, the figure above.
    pub figure: String,
    pub unit: Unit,
    values: Vec<f64>,
}

impl Series {
    pub fn median(&self) -> f64 {
        let mut values = self.values.clone();
        values.sort_by(f64::total_cmp);
        (values[(values.len() - 1) / 2] + values[values.len() / 2]) / 2.0
    }

    pub fn worst(&self) -> f64 {
        self.values.iter().copied().fold(0.0, f64::max)
    }

    pub fn values(&self) -> &[f64] {
        &self.values
    }
}

#[derive(Debug, Default, PartialEq)]
pub struct Samples {
    series: Vec<Series>,
    totem: Option<Totem>,
}

impl Samples {
    pub fn read(file: &Path) -> Result<Samples> {
        let text =
            std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?;
        Samples::parse(&text).with_context(|| format!("{} is not a file of samples", file.display()))
    }

    pub fn parse(text: &str) -> Result<Samples> {
        let mut samples = Samples::default();
        for (number, line) in (1..).zip(text.lines()) {
            samples.parse_line(line).with_context(|| format!("line {number}"))?;
        }
        Ok(samples)
    }

    fn parse_line(&mut self, line: &str) -> Result<()> {
        match *line.split('\t').collect::<Vec<_>>() {
            ["totem", settings] => self.totem = Some(settings.parse()?),
            [stack, group, figure, unit, values] => {
                let stack = Stack::from_str(stack, true).map_err(anyhow::Error::msg)?;
                let unit = Unit::from_str(unit, true).map_err(anyhow::Error::msg)?;
                let values: Vec<f64> = values.split(' ').map(str::parse).collect::<Result<_, _>>()?;
                ensure!(
                    values.iter().all(|value| (0.0..1e9).contains(value)),
                    "expected values from 0 to 1e9"
                );
                self.set(Series { stack, group: group.to_owned(), figure: figure.to_owned(), unit, values });
            }
            _ => bail!("expected stack, group, figure, unit and values, separated by tabs"),
        }
        Ok(())
    }

    /// Adds a series, or replaces an earlier measurement of it in its place.
    fn set(&mut self, new: Series) {
        let is_same =
            |old: &&mut Series| (old.stack, &old.group, &old.figure) == (new.stack, &new.group, &new.figure);
        match self.series.iter_mut().find(is_same) {
            Some(old) => *old = new,
            None => self.series.push(new),
        }
    }

    pub fn get(&self, stack: Stack, group: &str, figure: &str) -> Option<&Series> {
        self.series
            .iter()
            .find(|series| series.stack == stack && series.group == group && series.figure == figure)
    }

    /// Returns the groups in the order of their first measurement.
    pub fn groups(&self) -> Vec<&str> {
        distinct(self.series.iter().map(|series| series.group.as_str()))
    }

    /// Returns a group's figures in the order of their first measurement.
    pub fn figures(&self, group: &str) -> Vec<&str> {
        distinct(
            self.series.iter().filter(|series| series.group == group).map(|series| series.figure.as_str()),
        )
    }

    pub fn totem(&self) -> Option<&Totem> {
        self.totem.as_ref()
    }

    /// Sets the totem settings. If they change, drops the series that depend on them: those with `marker` in a title.
    pub fn set_totem(&mut self, totem: Totem, marker: &str) {
        if self.totem.as_ref() != Some(&totem) {
            self.series.retain(|series| !series.group.contains(marker) && !series.figure.contains(marker));
            self.totem = Some(totem);
        }
    }
}

impl fmt::Display for Samples {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(totem) = &self.totem {
            writeln!(out, "totem\t{totem}")?;
        }
        for Series { stack, group, figure, unit, values } in &self.series {
            let values: Vec<String> = values.iter().map(|value| format!("{value:.3}")).collect();
            writeln!(out, "{stack:?}\t{group}\t{figure}\t{unit:?}\t{}", values.join(" "))?;
        }
        Ok(())
    }
}

/// The names and seconds of one round's figures.
pub type Figures = Vec<(String, f64)>;

/// Records the results of one stack.
pub struct Recorder<'a> {
    pub samples: &'a mut Samples,
    pub file: &'a Path,
    pub stack: Stack,
}

impl Recorder<'_> {
    /// Records each figure of these rounds, which must all have the same figures in the same order.
    pub fn record_rounds(&mut self, group: &str, rounds: &[Figures]) -> Result<()> {
        for (index, (name, _)) in rounds.first().into_iter().flatten().enumerate() {
            self.record(group, name, Unit::Seconds, rounds.iter().map(|round| round[index].1))?;
        }
        Ok(())
    }

    /// Sets the samples of a figure, if there are any. Writes the file at once, so an interrupted run keeps them.
    pub fn record(
        &mut self,
        group: &str,
        figure: &str,
        unit: Unit,
        values: impl IntoIterator<Item = f64>,
    ) -> Result<()> {
        let values: Vec<f64> = values.into_iter().collect();
        if !values.is_empty() {
            self.samples.set(Series {
                stack: self.stack,
                group: group.to_owned(),
                figure: figure.to_owned(),
                unit,
                values,
            });
        }
        std::fs::write(self.file, self.samples.to_string())
            .with_context(|| format!("cannot write {}", self.file.display()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "totem\ttoken=300\n\
                        Systole\tg\ttuned\tSeconds\t4.000 1.000 2.000 9.000\n\
                        Debian\tg\t  part\tMegabytes\t3.000 1.000 2.000\n";

    #[test]
    fn a_file_is_read_as_it_was_written() {
        let samples = Samples::parse(FILE).unwrap();
        assert_eq!(samples.to_string(), FILE);
        let figures =
            |stack, figure| samples.get(stack, "g", figure).map(|series| (series.median(), series.worst()));
        assert_eq!(figures(Stack::Systole, "tuned"), Some((3.0, 9.0)));
        assert_eq!(figures(Stack::Debian, "  part"), Some((2.0, 3.0)));
        for wrong in
            ["x", "totem\t", "Other\tg\tf\tCount\t1", "Debian\tg\tf\tCount\t", "Debian\tg\tf\tCount\tNaN"]
        {
            assert!(Samples::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_new_measurement_replaces_the_old_one_in_its_place() {
        let samples = Samples::parse(&format!("{FILE}Systole\tg\ttuned\tSeconds\t7\n")).unwrap();
        assert_eq!(samples.figures("g"), ["tuned", "  part"]);
        assert_eq!(samples.get(Stack::Systole, "g", "tuned").unwrap().values(), [7.0]);
    }

    #[test]
    fn other_totem_settings_drop_the_tuned_samples() {
        let mut samples = Samples::parse(FILE).unwrap();
        samples.set_totem("token=300".parse().unwrap(), "tuned");
        assert_eq!(samples.figures("g").len(), 2);
        samples.set_totem("token=400".parse().unwrap(), "tuned");
        assert_eq!(samples.figures("g"), ["  part"]);
    }
}
