// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs `systole drill` at an interval, and keeps its last results. A scrape must not query fence devices.

use super::Family;
use crate::api::drill::command;
use crate::app::lock;
use crate::bodies::{Drill, Report};
use advice::drill::{Basis, Readiness};
use std::sync::Mutex;
use std::time::Duration;
use watch::Gate;

/// The last report, which is empty if the command has failed.
static LAST: Mutex<Option<Drill>> = Mutex::new(None);

pub fn repeat(gate: &Gate, interval: Duration) -> ! {
    loop {
        let report = gate.query(&command()).map(|(text, _)| Report::read(&text).drill);
        *lock(&LAST) = Some(report.unwrap_or_default());
        std::thread::sleep(interval);
    }
}

pub(super) fn last() -> Vec<Family> {
    lock(&LAST).iter().flat_map(families).collect()
}

fn families(drill: &Drill) -> [Family; 3] {
    let code = |result| f64::from(Readiness::named(result).level().code());
    let mut faults = Family::gauge(
        "systole_drill_fault",
        "The last drill's result for a fault: 0 ready, 2 not ready, 3 unknown",
    );
    let mut evidence = Family::gauge(
        "systole_drill_evidence",
        "The evidence for that result: 0 planned only, 1 compared, 2 ran there",
    );
    for it in &drill.fault {
        let labels = [("kind", &*it.kind), ("name", &it.name), ("node", &it.node)];
        faults.add(&labels, code(&it.result));
        evidence.add(
            &labels,
            (0..)
                .zip(Basis::NAMES)
                .find(|(_, name)| *name == it.evidence)
                .map_or(0.0, |(rank, _)| f64::from(rank)),
        );
    }
    [
        Family::gauge("systole_drill", "The last drill's result: 0 ready, 2 not ready, 3 unknown")
            .with(&[], code(&drill.result)),
        faults,
        evidence,
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::write;
    use serde_json::json;

    #[test]
    fn a_failed_drill_is_unknown() {
        assert!(write(&families(&Report::read("").drill)).ends_with("\nsystole_drill 3\n"));
    }

    #[test]
    fn the_shipped_rules_alert_on_these_metrics() {
        let fault = |name, result| json!({"kind": "node", "name": name, "result": result});
        let report = json!({"drill": {"result": "unknown", "fault": [fault("n1", "ready"), fault("n2", "not-ready")]}});
        let text = write(&families(&Report::read(&report.to_string()).drill))
            + "systole_health{instance=\"a\"} 0\nsystole_health{instance=\"b\"} 2\n";
        let samples =
            text.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '));
        let series = Vec::from_iter(
            samples.map(|(series, value)| json!({"series": series, "values": format!("{value}+0x300")})),
        );
        let firing = [
            "alertname=\"SystoleCritical\", instance=\"b\"",
            "alertname=\"SystoleDrillUnknown\"",
            "alertname=\"SystoleNotReady\", name=\"n2\"",
        ];
        let query = json!({
            "expr": "count by (alertname, instance, name) (ALERTS{alertstate='firing'})",
            "eval_time": "4h",
            "exp_samples": firing.map(|labels| json!({"labels": format!("{{{labels}}}"), "value": 1})),
        });
        let rules = dev_support::root().join("packaging/root/usr/share/systole/prometheus/alerts.yml");
        let test = json!({"rule_files": [rules], "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [query]}]});
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, test.to_string()).unwrap();
        match std::process::Command::new("promtool").args(["test", "rules"]).arg(file.path()).output() {
            Ok(output) => assert!(output.status.success(), "{output:?}"),
            Err(_) => dev_support::skip(&dev_support::Need::package("prometheus")),
        }
    }
}
