// SPDX-License-Identifier: GPL-2.0-or-later
//! Reference timings of `xmllint`, without the start of its process.

use anyhow::{Context, Result};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

/// The number of runs per measurement.
const TIMES: usize = 3;

pub fn is_installed() -> bool {
    Command::new("xmllint").arg("--version").output().is_ok()
}

/// Times parsing and freeing a file. Small files are repeated, as `xmllint` reports whole milliseconds.
pub fn parse(file: &Path, size: usize) -> Result<Duration> {
    if size > 2_000_000 {
        return least(&["--noout"], file, &["Parsing took", "Freeing took"]);
    }
    let all = least(&["--noout", "--repeat"], file, &["100 iterations took"])?;
    Ok(all / 100)
}

/// Times parsing and validating a file, excluding the loading of the schema. For small files, uses the extra time that
/// 100 more copies take.
pub fn validate(file: &Path, size: usize, schema: &Path) -> Result<Duration> {
    let schema = schema.to_str().context("the schema's path is not valid UTF-8")?;
    if size > 2_000_000 {
        return least(&["--noout", "--relaxng", schema], file, &["Parsing took", "Validating took"]);
    }
    let time = |count: usize| -> Result<Duration> {
        let mut least = Duration::MAX;
        for _ in 0..TIMES {
            let mut command = Command::new("xmllint");
            command.args(["--noout", "--relaxng", schema]).args(std::iter::repeat_n(file, count));
            let started = Instant::now();
            let output = command.output()?;
            least = least.min(started.elapsed());
            let said = String::from_utf8_lossy(&output.stderr).into_owned();
            anyhow::ensure!(output.status.success(), "xmllint --relaxng {schema}: {said}");
        }
        Ok(least)
    };
    Ok(time(101)?.saturating_sub(time(1)?) / 100)
}

/// Sums the named timings of `xmllint --timing`, and returns the minimum over several runs.
fn least(options: &[&str], file: &Path, names: &[&str]) -> Result<Duration> {
    let mut least = Duration::MAX;
    for _ in 0..TIMES {
        let output = Command::new("xmllint").arg("--timing").args(options).arg(file).output()?;
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        anyhow::ensure!(output.status.success(), "xmllint {options:?} {}: {said}", file.display());
        let mut sum = Duration::ZERO;
        for name in names {
            let time = said.lines().find_map(|line| line.strip_prefix(name)?.trim().strip_suffix(" ms"));
            let time: u64 =
                time.and_then(|ms| ms.parse().ok()).with_context(|| format!("no '{name}' in:\n{said}"))?;
            sum += Duration::from_millis(time);
        }
        least = least.min(sum);
    }
    Ok(least)
}
