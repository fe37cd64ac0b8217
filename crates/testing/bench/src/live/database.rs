// SPDX-License-Identifier: GPL-2.0-or-later
//! The outages of PostgreSQL: how long no write is acknowledged after each kind of event.

mod programs;

use super::outage::split::{self, Cause};
use super::outage::{TUNED, phase};
use super::samples::{Figures, Recorder, Stack};
use anyhow::{Context, Result};
use lab::paths::LabPaths;
use lab::services::postgres::{self, Event, Manager, Postgres};
use lab::totem::Totem;
use lab::tour::event;
use lab::tour::testbed::Testbed;
use lab::trace;
use std::time::Duration;

/// The switchover comes first: after a failure, it would restart the old primary too.
const ROWS: [(Event, Cause, &str); 3] = [
    (Event::Switchover, Cause::Administrator, "switchover"),
    (Event::Kill, Cause::Resource, "the primary is killed"),
    (Event::PowerCut, Cause::Node, "the primary loses power"),
];

/// Each round has a new cluster, because a primary that has lost power may need a new copy of the data.
pub fn measure(
    paths: &LabPaths,
    package: Option<&str>,
    totem: &Totem,
    rounds: u32,
    recorder: &mut Recorder<'_>,
) -> Result<()> {
    let (manager, image) = match recorder.stack {
        Stack::Patroni => (Manager::Patroni, postgres::make_image_without_cluster(paths)?),
        Stack::Floor => (Manager::Script, postgres::make_image_without_cluster(paths)?),
        _ => (Manager::Paf, lab::services::make_image(paths, package)?),
    };
    for (settings, tuning) in [(TUNED, Some(totem)), ("defaults", None)] {
        let mut samples: [Vec<Figures>; 3] = Default::default();
        for round in 0..rounds {
            let mut postgres = Postgres::up(paths, &image, manager, tuning)?;
            let phase = phase::of_round(round, rounds, postgres.monitor_interval);
            for ((event, cause, title), rounds) in ROWS.into_iter().zip(&mut samples) {
                let figures = match manager {
                    Manager::Paf => observe_parts(&mut postgres, event, cause, phase),
                    Manager::Patroni | Manager::Script => observe_total(&mut postgres, event, phase),
                };
                let figures = figures.with_context(|| {
                    let folder = paths.evidence(&format!("database-{}", recorder.stack.title()));
                    format!("{settings}, {title} ({})", postgres.testbed().cite_evidence(&folder))
                })?;
                let texts = figures.iter().map(|(name, seconds)| format!("{} {seconds:.3}", name.trim()));
                println!("  {settings}, {title}, round {}: {}", round + 1, Vec::from_iter(texts).join(", "));
                rounds.push(figures);
                let group = format!("time without writes to PostgreSQL, {settings}: {title}");
                recorder.record_rounds(&group, rounds)?;
            }
        }
    }
    Ok(())
}

fn observe_total(postgres: &mut Postgres, event: Event, phase: Duration) -> Result<Figures> {
    std::thread::sleep(phase);
    let outage = postgres.measure(event, |_, _| Ok(()))?;
    Ok(vec![("total".to_owned(), (outage.end - outage.start).as_secs_f64())])
}

fn observe_parts(postgres: &mut Postgres, event: Event, cause: Cause, phase: Duration) -> Result<Figures> {
    let (mut begin, interval) = (trace::now(), postgres.monitor_interval);
    let tracer = programs::Tracer::start()?;
    let outage = postgres.measure(event, |testbed, primary| {
        if event == Event::Kill {
            let due = phase::next(last_monitor(testbed, primary)?, interval, phase, trace::now());
            std::thread::sleep(due.saturating_sub(trace::now()));
        }
        begin = trace::now();
        Ok(())
    })?;
    let entries = Vec::from_iter(postgres.testbed().history()?.lines().filter_map(event::parse));
    let records = postgres.testbed().journal(begin)?;
    let split = split::split_between(cause, outage.clone(), &entries, &records)?;
    let [tools, database] =
        programs::shares(&tracer.finish()?, &split::operations(&records, outage.end), outage);
    let mut figures = vec![("total".to_owned(), split.total())];
    figures.extend(split::PARTS.map(|(name, part)| (format!("  {name}"), part(&split))));
    let rest = (split.agents - tools - database).max(0.0);
    let shares = [("the cluster's tools", tools), ("the agents' own code", rest), ("the database", database)];
    figures.extend(shares.map(|(name, seconds)| (format!("    {name}"), seconds)));
    Ok(figures)
}

fn last_monitor(testbed: &Testbed, primary: &str) -> Result<Duration> {
    let is_monitor = |entry: &event::Entry| match &entry.event {
        event::Event::Done { node, resource, action, .. } => {
            node == primary && resource == "db" && action == "monitor"
        }
        _ => false,
    };
    let last = testbed.history()?.lines().filter_map(event::parse).rfind(is_monitor);
    Ok(last.context("the primary has no monitor")?.at)
}
