// SPDX-License-Identifier: GPL-2.0-or-later
//! A chart of the outage per scenario and stack, as SVG: a dot at the median, and a line to the worst sample.

use super::axis::Axis;
use super::report::quantity;
use super::samples::{Samples, Series, Stack};
use std::fmt::Write as _;

const WIDTH: f64 = 860.0;
/// Margins for the scenarios' names, the values, the legend and the axis.
const LEFT: f64 = 330.0;
const RIGHT: f64 = 60.0;
const TOP: f64 = 64.0;
const BOTTOM: f64 = 50.0;
/// The height of one stack's line, and the gap between scenarios.
const LINE: f64 = 15.0;
/// The client's resolution in seconds. Shorter outages are drawn there, as the axis has no zero.
const SHORTEST: f64 = 0.01;

fn color(stack: Stack) -> &'static str {
    match stack {
        Stack::Systole => "#1f6fb4",
        Stack::Native => "#3a9a4b",
        Stack::Debian => "#c4442e",
        Stack::Patroni | Stack::Floor => "#777777",
    }
}

/// Draws the figures of a group, except for indented ones; `None` if there are none.
pub fn svg(samples: &Samples, group: &str) -> Option<String> {
    let of_stacks =
        |figure: &str| Stack::ALL.iter().filter_map(|stack| samples.get(*stack, group, figure)).collect();
    let figures = samples.figures(group).into_iter().filter(|figure| !figure.starts_with(' '));
    let rows: Vec<(&str, Vec<&Series>)> = figures.map(|figure| (figure, of_stacks(figure))).collect();
    let all = || rows.iter().flat_map(|(_, series)| series);
    all().next()?;
    let values = all().flat_map(|series| [series.median(), series.worst()]);
    let axis = Axis::new(values.map(|value| value.max(SHORTEST)), LEFT, WIDTH - RIGHT);
    let bottom = TOP + LINE * (all().count() + rows.len()) as f64;
    let mut out = String::new();
    let _ = writeln!(
        out,
        r#"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {}" font-family="sans-serif" font-size="12"><rect width="100%" height="100%" fill="white"/><text x="16" y="24" font-size="14">{group}</text>"#,
        bottom + BOTTOM
    );
    let stacks = Stack::ALL.into_iter().filter(|stack| all().any(|series| series.stack == *stack));
    legend(&mut out, stacks);
    grid(&mut out, &axis, bottom);
    let mut y = TOP;
    for (figure, all) in &rows {
        let middle = y + LINE * (all.len() + 1) as f64 / 2.0;
        let _ = writeln!(
            out,
            r#"<text x="{}" y="{}" text-anchor="end">{figure}</text>"#,
            LEFT - 12.0,
            middle + 4.0
        );
        for series in all {
            y += LINE;
            mark(&mut out, &axis, series, y);
        }
        y += LINE;
        let _ = writeln!(out, r##"<path d="M16 {y}H{}" stroke="#eee"/>"##, WIDTH - RIGHT);
    }
    Some(out + "</svg>\n")
}

fn legend(out: &mut String, stacks: impl Iterator<Item = Stack>) {
    let mut x = LEFT;
    for stack in stacks {
        let (color, title) = (color(stack), stack.title());
        let _ = writeln!(
            out,
            r#"<rect x="{x}" y="41" width="10" height="10" fill="{color}"/><text x="{}" y="50">{title}</text>"#,
            x + 16.0
        );
        x += 44.0 + 6.5 * title.len() as f64;
    }
}

fn grid(out: &mut String, axis: &Axis, bottom: f64) {
    for (value, label) in axis.ticks() {
        let x = axis.place(value);
        let _ = writeln!(
            out,
            r##"<path d="M{x:.1} {TOP}V{bottom}" stroke="#ddd"/><text x="{x:.1}" y="{}" text-anchor="middle">{label} s</text>"##,
            bottom + 16.0
        );
    }
    let _ = writeln!(
        out,
        r#"<text x="{}" y="{}" text-anchor="middle">median (dot and number) and worst (end of line), logarithmic</text>"#,
        (LEFT + WIDTH - RIGHT) / 2.0,
        bottom + 38.0
    );
}

fn mark(out: &mut String, axis: &Axis, series: &Series, y: f64) {
    let [median, worst] = [series.median(), series.worst()].map(|value| axis.place(value.max(SHORTEST)));
    let (color, label) = (color(series.stack), quantity(series.median(), series.unit));
    let _ = writeln!(
        out,
        r#"<path d="M{median:.1} {y}H{worst:.1}" stroke="{color}" stroke-width="2"/><circle cx="{median:.1}" cy="{y}" r="4" fill="{color}"/><text x="{:.1}" y="{}" fill="{color}">{label}</text>"#,
        worst + 8.0,
        y + 4.0
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chart_is_xml_with_a_dot_for_each_outage() {
        let file = "Systole\tg\tkilled\tSeconds\t0 0\nDebian\tg\tkilled\tSeconds\t5 9\n\
                    Debian\tg\t  control\tSeconds\t5\nDebian\tother\tmoved\tSeconds\t3\n";
        let samples = Samples::parse(file).unwrap();
        let chart = xml::parse(&svg(&samples, "g").unwrap()).unwrap();
        let x = |dot: &xml::Element| dot.attr("cx").unwrap().parse::<f64>().unwrap();
        let dots: Vec<f64> = chart.elements_named("circle").map(x).collect();
        assert!(
            matches!(*dots, [ours, theirs] if ours == LEFT && ours < theirs && theirs < WIDTH),
            "{dots:?}"
        );
        assert_eq!(svg(&samples, "none"), None);
    }
}
