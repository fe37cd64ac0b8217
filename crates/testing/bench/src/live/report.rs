// SPDX-License-Identifier: GPL-2.0-or-later
//! The table of `bench live`: a line for each figure, and a column for each stack that has samples.

use super::samples::{Samples, Series, Stack, Unit};

/// Medians below this are noise of the measurement, and get no ratio.
const RATIO_MINIMUM: f64 = 0.005;

pub fn table(samples: &Samples) -> String {
    let groups = samples.groups();
    let has_samples = |stack: &Stack| {
        let has = |group: &&str| {
            samples.figures(group).iter().any(|figure| samples.get(*stack, group, figure).is_some())
        };
        groups.iter().any(has)
    };
    let stacks: Vec<Stack> = Stack::ALL.into_iter().filter(has_samples).collect();
    let titles = stacks.iter().map(|stack| stack.title());
    let header: Vec<String> =
        ["median (worst)"].into_iter().chain(titles).chain(["ratio", "samples"]).map(str::to_owned).collect();
    let line = |group: &str, figure: &str| -> Vec<String> {
        let all: Vec<Option<&Series>> =
            stacks.iter().map(|stack| samples.get(*stack, group, figure)).collect();
        let present: Vec<&Series> = all.iter().copied().flatten().collect();
        let cells = all.iter().map(|series| series.map_or_else(|| "-".to_owned(), cell));
        [format!("  {figure}")].into_iter().chain(cells).chain([ratios(&present), counts(&present)]).collect()
    };
    let mut rows = vec![header];
    rows.extend(
        groups.iter().flat_map(|group| samples.figures(group).into_iter().map(|figure| line(group, figure))),
    );
    let aligned = lab::table::align(
        &rows.iter().map(|row| row.iter().map(String::as_str).collect()).collect::<Vec<_>>(),
    );
    // Headings are inserted afterwards, so that they do not widen the first column.
    let mut lines = aligned.split_inclusive('\n');
    let mut text: String = lines.by_ref().take(1).collect();
    for group in groups {
        text += &format!("{group}\n");
        text.extend(lines.by_ref().take(samples.figures(group).len()));
    }
    text.extend(samples.totem().map(|totem| format!("tuned: {totem}\n")));
    text
}

/// Formats a value with its unit.
pub fn quantity(value: f64, unit: Unit) -> String {
    match unit {
        Unit::Seconds if value < 0.1 => format!("{value:.3} s"),
        Unit::Seconds if value < 10.0 => format!("{value:.2} s"),
        Unit::Seconds => format!("{value:.1} s"),
        Unit::Megabytes => format!("{value:.1} MB"),
        Unit::Count => format!("{value:.0}"),
    }
}

fn cell(series: &Series) -> String {
    let median = quantity(series.median(), series.unit);
    match series.values() {
        [_] => median,
        _ => format!("{median} ({})", quantity(series.worst(), series.unit)),
    }
}

/// Returns Pacemaker's median divided by that of each other stack.
fn ratios(all: &[&Series]) -> String {
    let is_significant = |series: &&&Series| series.median() >= RATIO_MINIMUM;
    let Some(theirs) = all.iter().filter(is_significant).find(|series| series.stack == Stack::Debian) else {
        return String::new();
    };
    let ratio = |ours: &&Series| match is_significant(&ours) {
        true => format!("{:.1}x", theirs.median() / ours.median()),
        false => "-".to_owned(),
    };
    all.iter().filter(|series| series.stack != Stack::Debian).map(ratio).collect::<Vec<_>>().join(", ")
}

/// Returns the number of samples; one for each stack if they differ.
fn counts(all: &[&Series]) -> String {
    let mut counts: Vec<String> = all.iter().map(|series| series.values().len().to_string()).collect();
    if counts.windows(2).all(|pair| pair[0] == pair[1]) {
        counts.truncate(1);
    }
    counts.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stacks_that_were_measured_apart_share_their_lines() {
        let file = "Debian\ta heading that is longer than the figures\tkilled\tSeconds\t4 6 12\n\
                    Debian\tcost\tmemory\tMegabytes\t60\n\
                    Systole\ta heading that is longer than the figures\tkilled\tSeconds\t0.4 0.6\n\
                    Systole\ta heading that is longer than the figures\tmoved\tSeconds\t0.05\n";
        let expected = "\
median (worst)  Systole          Pacemaker        ratio  samples
a heading that is longer than the figures
  killed        0.50 s (0.60 s)  6.00 s (12.0 s)  12.0x  2, 3
  moved         0.050 s          -                       1
cost
  memory        -                60.0 MB                 1
";
        assert_eq!(table(&Samples::parse(file).unwrap()), expected);
    }
}
