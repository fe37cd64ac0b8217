// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of `systole drill`.

use crate::records;
use advice::drill::{Drill, Estimate, Evidence, Fault, Finding, Prediction, Readiness, Service};
use advice::verdict::{Kind, Level, Sight, Verdict};
use model::Interval;
use output::{Entry, Message, Style, printable};
use scheduler::Cluster;
use std::fmt::Write as _;

/// Limits the crashes that are simulated. Each costs as much as the loss of a node.
const CRASHES_MAX: usize = 100;
/// Limits the services and the findings of a fault in text; the other formats have all.
const SHOWN: usize = 10;

struct Row {
    kind: &'static str,
    name: String,
    /// The node of a crash.
    node: Option<String>,
    prediction: Prediction,
}

pub struct Report {
    rows: Vec<Row>,
    /// The reasons why the rows do not tell everything.
    gaps: Vec<Finding>,
    style: Style,
}

impl Report {
    /// `progress` gets the number of faults that are done, and of all.
    pub fn of(
        cluster: &Cluster,
        evidence: &Evidence,
        mut faults: Vec<Fault>,
        style: Style,
        progress: impl Fn(usize, usize),
    ) -> Report {
        let mut crashes = 0;
        faults.retain(|fault| {
            let is_crash = matches!(fault, Fault::Crash { .. });
            crashes += usize::from(is_crash);
            !is_crash || crashes <= CRASHES_MAX
        });
        let drill = Drill::new(cluster, evidence);
        let row = |(done, fault): (usize, &Fault)| {
            progress(done, faults.len());
            let prediction = drill.predict(fault, &mut |cluster, graph, cib| {
                status::dry_run::executed(cluster, graph, cib, cluster.now)
            });
            Row {
                kind: fault.kind(),
                name: fault.name(cluster),
                node: fault.place(cluster).map(str::to_owned),
                prediction,
            }
        };
        let rows: Vec<Row> = faults.iter().enumerate().map(row).collect();
        let verdict = Verdict::of(cluster, &advice::health::health(cluster, &[]), Sight::Whole);
        let critical = verdict.concerns().iter().find(|it| it.kind.level() == Level::Critical);
        let unprobed = verdict.concerns().iter().find(|it| it.kind == Kind::Unprobed);
        let gaps = [
            unprobed.map(|it| it.title.clone()),
            critical
                .map(|it| format!("the cluster has a fault already ({}); see 'systole status'", it.title)),
            (crashes > CRASHES_MAX).then(|| {
                format!(
                    "{} more resources were not drilled; name them, or use '--skip resource'",
                    crashes - CRASHES_MAX
                )
            }),
            rows.is_empty().then(|| "there is no fault to drill".to_owned()),
        ];
        Report { rows, gaps: gaps.into_iter().flatten().map(Finding::unknown).collect(), style }
    }

    pub fn impossible(why: String, style: Style) -> Report {
        Report { rows: Vec::new(), gaps: vec![Finding::unknown(why)], style }
    }

    pub fn readiness(&self) -> Readiness {
        let all = self
            .rows
            .iter()
            .map(|row| row.prediction.readiness())
            .chain(self.gaps.iter().map(|it| it.readiness));
        all.max().unwrap_or(Readiness::Unknown)
    }

    fn count(&self, readiness: Readiness) -> usize {
        self.rows.iter().filter(|row| row.prediction.readiness() == readiness).count()
    }

    fn label(&self, readiness: Readiness) -> String {
        match readiness {
            Readiness::Ready => self.style.good("ready"),
            Readiness::Unknown => self.style.warning("unknown"),
            Readiness::NotReady => self.style.bad("not ready"),
        }
    }

    fn write_row(&self, text: &mut String, row: &Row) {
        let Prediction { services, findings, estimate, .. } = &row.prediction;
        let _ = writeln!(
            text,
            "{}: {}",
            self.style.heading(&printable(&row.title())),
            self.label(row.prediction.readiness())
        );
        let mut services = Vec::from_iter(services);
        services.sort_by_key(|it| !it.to.is_empty());
        let finding = |it: &Finding| {
            let label =
                if it.readiness == Readiness::Ready { "note".to_owned() } else { self.label(it.readiness) };
            let remedy = it.remedy.as_ref().map(|remedy| format!("\n    remedy: {}", printable(remedy)));
            format!("{label}: {}{}", printable(&it.text), remedy.unwrap_or_default())
        };
        let services = services.into_iter().map(|it| printable(&service_line(it)).to_string()).collect();
        for lines in
            [services, Vec::from_iter(estimate.map(time_line)), findings.iter().map(finding).collect()]
        {
            text.extend(lines.iter().take(SHOWN).map(|line| format!("  {line}\n")));
            text.extend(
                (lines.len() > SHOWN)
                    .then(|| format!("  and {} more (--output-as=json lists all)\n", lines.len() - SHOWN)),
            );
        }
    }
}

impl Row {
    fn title(&self) -> String {
        let subject = format!("{} {}", self.kind.replace('-', " "), self.name);
        format!(
            "{} fails{}",
            subject.trim_end(),
            self.node.as_ref().map(|node| format!(" on {node}")).unwrap_or_default()
        )
    }

    fn record(&self) -> records::Fault {
        let Prediction { quorum, fencing, services, estimate, findings } = &self.prediction;
        let services = services.iter().map(|it| records::Service {
            id: it.name.clone(),
            promoted: it.is_promoted,
            down: it.to.is_empty(),
            from: records::nodes(&it.from),
            to: records::nodes(&it.to),
        });
        records::Fault {
            kind: self.kind,
            name: self.name.clone(),
            node: self.node.clone(),
            result: self.prediction.readiness().as_str(),
            quorum: quorum.map(Readiness::as_str),
            fencing: fencing.map(Readiness::as_str),
            detection_ms: estimate.and_then(|it| it.detection_ms),
            recovery_ms: estimate.and_then(|it| it.recovery_ms),
            limit_ms: estimate.map(|it| it.limit_ms),
            service: services.collect(),
            finding: findings.iter().map(finding_record).collect(),
        }
    }
}

fn finding_record(it: &Finding) -> records::DrillFinding {
    records::DrillFinding {
        result: it.readiness.as_str(),
        reason: it.text.clone(),
        remedy: it.remedy.clone(),
    }
}

fn service_line(Service { name, is_promoted, from, to, .. }: &Service) -> String {
    let verb = match is_promoted {
        true if to.is_empty() => return format!("{name} is promoted nowhere"),
        false if to.is_empty() => return format!("{name} stays down"),
        true => "is promoted on",
        false if to == from && to.len() == 1 => "restarts on",
        false if to.is_disjoint(from) => "moves to",
        false => "runs on",
    };
    format!("{name} {verb} {}", Vec::from_iter(to.iter().map(String::as_str)).join(", "))
}

fn time_line(Estimate { detection_ms, recovery_ms, limit_ms }: Estimate) -> String {
    let span = |ms: u64| Interval::from_secs(ms.div_ceil(1000)).readable();
    let parts = [
        detection_ms.filter(|&ms| ms > 0).map(|ms| format!("noticed within {}", span(ms))),
        recovery_ms.map(|ms| format!("recovered in about {}", span(ms))),
        Some(format!("the timeouts allow {}", span(limit_ms))),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join("; ")
}

impl Message for Report {
    fn text(&self, quiet: bool) -> String {
        let mut text = String::new();
        for row in self.rows.iter().filter(|row| !quiet || row.prediction.readiness() != Readiness::Ready) {
            self.write_row(&mut text, row);
        }
        text.extend(
            self.gaps.iter().map(|it| format!("{}: {}\n", self.label(it.readiness), printable(&it.text))),
        );
        let [ready, unknown, not_ready] = Readiness::ALL.map(|it| self.count(it));
        let _ = writeln!(text, "{ready} ready, {not_ready} not ready, {unknown} unknown");
        self.style.fit(text)
    }

    fn entry(&self) -> Option<Entry> {
        let fault = self.rows.iter().map(Row::record).collect();
        let finding = self.gaps.iter().map(finding_record).collect();
        Some(Entry::of("drill", &records::Drill { result: self.readiness().as_str(), fault, finding }))
    }
}

#[cfg(test)]
mod tests;
