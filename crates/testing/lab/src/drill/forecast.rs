// SPDX-License-Identifier: GPL-2.0-or-later
//! The answer of `systole drill` for one fault, and its comparison with what has happened.

use crate::tour::testbed::Testbed;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::fmt;
use std::time::Duration;

/// Added to both bounds of a time, since a factor of two means little for a fraction of a second.
const SLACK: Duration = Duration::from_secs(1);

/// What has happened after a fault.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub has_survived: bool,
    /// A primitive, whether its promoted role is meant, and its nodes in order.
    pub places: Vec<(&'static str, bool, Vec<String>)>,
    /// The time from the fault to the last start or promotion; `None` if it is not compared.
    pub took: Option<Duration>,
}

pub(crate) struct Forecast(Value);

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

impl Forecast {
    /// Runs the drill on `node`. The crash of a clone is that of its instance on `victim`, or else of any.
    pub fn ask(testbed: &Testbed, node: &str, kind: &str, name: &str, victim: &str) -> Result<Forecast> {
        let output = testbed.run(node, "systole drill --output-as=json || :")?;
        let report: Value = serde_json::from_str(&output).with_context(|| output.clone())?;
        let faults = list(&report["drill"]["fault"]).filter(|it| it["kind"] == kind && it["name"] == name);
        Ok(Forecast(
            faults
                .max_by_key(|it| it["node"] == victim)
                .with_context(|| format!("no {kind} {name} in {output}"))?
                .clone(),
        ))
    }

    /// `None` stands for unknown.
    pub fn is_ready(&self) -> Option<bool> {
        (self.0["result"] != "unknown").then(|| self.0["result"] == "ready")
    }

    /// Returns the real and the predicted time, as the end of a line.
    pub fn check(&self, outcome: &Outcome) -> Result<String> {
        ensure!(self.is_ready() != Some(!outcome.has_survived), "wrong, since {outcome:?}");
        if self.is_ready() != Some(true) {
            return Ok(String::new());
        }
        for (id, is_promoted, nodes) in &outcome.places {
            if let Some(service) =
                list(&self.0["service"]).find(|it| it["id"] == *id && it["promoted"] == *is_promoted)
            {
                ensure!(
                    list(&service["to"]).map(|it| &it["node"]).eq(nodes),
                    "{id} is on {nodes:?}, not {}",
                    service["to"]
                );
            }
        }
        let Some(took) = outcome.took else { return Ok(String::new()) };
        let time = |name: &str| {
            self.0[name].as_u64().map(Duration::from_millis).with_context(|| format!("no {name}"))
        };
        let (detection, recovery) = (time("detection_ms")?, time("recovery_ms")?);
        // A monitor may be due at once.
        let least = if self.0["kind"] == "node" { detection + recovery } else { recovery };
        let times = format!(" (took {took:.1?}, predicted {detection:.1?} + {recovery:.1?})");
        ensure!(
            took + SLACK >= least / 2 && took <= (detection + recovery) * 2 + SLACK,
            "the time is wrong{times}"
        );
        Ok(times)
    }
}

impl fmt::Display for Forecast {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [&self.0["result"], &self.0["finding"][0]["reason"]];
        f.write_str(&Vec::from_iter(parts.into_iter().filter_map(Value::as_str)).join(": "))
    }
}
