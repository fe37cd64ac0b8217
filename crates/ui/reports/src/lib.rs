// SPDX-License-Identifier: GPL-2.0-or-later
//! The reports of `systole status`, `explain`, `plan`, `lint` and `drill`, as text, XML or JSON.
//!
//! The `advice` crate does the analysis. Each module's `report` runs it on a CIB and writes the result to an
//! [`Output`]; [`json`] returns the same reports as strings, for the HTTP API.

pub mod agents;
mod caveats;
pub mod drill;
pub mod explain;
pub mod inspections;
pub mod json;
pub mod lint;
mod misspelt;
pub mod objects;
mod overview;
pub mod places;
pub mod plan;
pub mod progress;
pub mod records;
pub mod replication;
mod sandbox;
pub mod secrets;
pub mod statements;
pub mod verdict;
mod waiting;

use cib::schema;
use cib_client::upgrade::acceptable;
use diagnostics::Failure;
use model::{ExitCode, WallTime};
use output::Output;
use xml::Element;

pub use cib_client::now;
pub use probes as probe;

/// Returns the `execution-date` of a saved scheduler input, or else the current time.
pub fn effective_time(cib: &Element) -> WallTime {
    let recorded = cib.attr("execution-date").and_then(|text| text.parse::<i64>().ok());
    recorded.filter(|&secs| secs != 0).map_or_else(now, WallTime::from_secs)
}

/// A CIB before any upgrade, with its source text if it came from a file.
pub struct Document {
    pub tree: Element,
    pub text: Option<String>,
    /// ACLs have removed something.
    pub is_filtered: bool,
}

/// Upgrades a CIB to the current schema and validates it. Details of a failed upgrade go to `out`.
pub fn usable(cib: &Element, out: &mut Output<'_>) -> Result<Element, Failure> {
    let mut lines = Vec::new();
    let accepted = acceptable(cib, |line| lines.push(line));
    let cib = accepted.map_err(|refusal| {
        lines.iter().for_each(|line| out.error(line));
        Failure::new(ExitCode::CONFIG, refusal)
    })?;
    schema::validate(&cib).first().map_or(Ok(cib), |issue| Err(invalid(issue)))
}

fn invalid(issue: &schema::Issue) -> Failure {
    Failure::new(ExitCode::CONFIG, format_args!("the configuration is not valid: {issue}"))
}
