// SPDX-License-Identifier: GPL-2.0-or-later
//! The axis of the chart.

/// A logarithmic axis that spans whole powers of ten.
pub struct Axis {
    least: i32,
    most: i32,
    from: f64,
    to: f64,
}

impl Axis {
    pub fn new(values: impl Iterator<Item = f64>, from: f64, to: f64) -> Axis {
        let logs: Vec<f64> = values.map(f64::log10).collect();
        let least = logs.iter().copied().fold(f64::INFINITY, f64::min).floor();
        let most = logs.iter().copied().fold(f64::NEG_INFINITY, f64::max).ceil();
        // Span at least one decade, even with fewer than two values.
        let least = if least.is_finite() { least as i32 } else { 0 };
        let most = if most.is_finite() { (most as i32).max(least + 1) } else { least + 1 };
        Axis { least, most, from, to }
    }

    pub fn place(&self, value: f64) -> f64 {
        let part = (value.log10() - f64::from(self.least)) / f64::from(self.most - self.least);
        self.from + part * (self.to - self.from)
    }

    pub fn ticks(&self) -> impl Iterator<Item = (f64, String)> {
        (self.least..=self.most).map(|power| {
            let value = 10f64.powi(power);
            let digits = usize::try_from(-power).unwrap_or(0);
            (value, format!("{value:.digits$}"))
        })
    }
}
