// SPDX-License-Identifier: GPL-2.0-or-later
//! The outages of PostgreSQL: how long no write is acknowledged after each kind of event.

mod programs;

use super::options::Options;
use super::outage::split::{self, Cause};
use super::outage::{TUNED, phase};
use super::samples::{Figures, Recorder, Stack};
use super::turns::{Round, Turns};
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

pub fn measure(
    options: &Options,
    paths: &LabPaths,
    stacks: &[Stack],
    totem: &Totem,
    recorder: &mut Recorder<'_>,
) -> Result<()> {
    let rounds = options.rounds.into();
    let mut turns = Turns::new(stacks, rounds);
    for (settings, tuning) in [(TUNED, Some(totem)), ("defaults", None)] {
        turns.take(settings, recorder, |stack, round| {
            // Each round has a new cluster, because a primary that has lost power may need a new copy of the data.
            let (manager, image) = manager_and_image(options, paths, stack)?;
            let mut postgres = Postgres::up(paths, &image, manager, tuning)?;
            println!("    the cluster is ready");
            let phase = phase::of_round(round, rounds, postgres.monitor_interval);
            observe_rows(&mut postgres, manager, settings, phase).with_context(|| {
                let name = format!("database-{}-{settings}-{}", stack.title(), round + 1);
                postgres.testbed().cite_evidence(&paths.evidence(&name))
            })
        })?;
    }
    turns.finish()
}

fn manager_and_image(options: &Options, paths: &LabPaths, stack: Stack) -> Result<(Manager, String)> {
    Ok(match stack {
        Stack::Patroni => (Manager::Patroni, postgres::make_image_without_cluster(paths)?),
        Stack::Floor => (Manager::Script, postgres::make_image_without_cluster(paths)?),
        _ => (Manager::Paf, lab::services::make_image(paths, options.package_of(stack))?),
    })
}

fn observe_rows(postgres: &mut Postgres, manager: Manager, settings: &str, phase: Duration) -> Result<Round> {
    let observe = |(event, cause, title): (Event, Cause, &'static str)| {
        let figures = match manager {
            Manager::Paf => observe_parts(postgres, event, cause, phase),
            Manager::Patroni | Manager::Script => observe_total(postgres, event, phase),
        };
        let figures = figures.context(title)?;
        let texts = figures.iter().map(|(name, seconds)| format!("{} {seconds:.3}", name.trim()));
        println!("    {title}: {}", Vec::from_iter(texts).join(", "));
        Ok((format!("time without writes to PostgreSQL, {settings}: {title}"), figures))
    };
    ROWS.into_iter().map(observe).collect()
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
