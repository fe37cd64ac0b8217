// SPDX-License-Identifier: GPL-2.0-or-later
//! The outages of PostgreSQL: how long no write is acknowledged after each kind of event.

mod programs;

use super::Bench;
use super::outage::split::{self, Cause};
use super::outage::{TUNED, phase};
use super::samples::{Figures, Stack};
use super::turns::{self, Round};
use anyhow::{Context, Result};
use lab::runner::Cell;
use lab::services::postgres::{AILMENT_TIME, Ailment, Event, Manager, Postgres};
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

const AILMENTS: [(Ailment, &str, &str); 4] = [
    (Ailment::DiskHangs, "hung-disk", "the primary's disk hangs"),
    (Ailment::DiskFull, "full-disk", "the primary's disk is full"),
    (Ailment::ReplicationCut, "cut-replication", "the primary's replication network is cut"),
    (Ailment::CardFails, "failed-card", "the primary's network card fails"),
];

/// The rounds that a stack runs in a row, on one cluster if its lost node returns.
const TURN_ROUNDS: u32 = 5;

pub const DEFAULTS: &str = "defaults";
pub const TOTAL: &str = "total";

pub fn group(settings: &str, event: Event) -> String {
    let title = ROWS.iter().find(|(of_row, ..)| *of_row == event).map_or("", |(.., title)| title);
    format!("time without writes to PostgreSQL, {settings}: {title}")
}

pub fn cells<'a>(bench: &'a Bench<'_>) -> Vec<Cell<'a>> {
    let stacks =
        bench.options.stacks(&[Stack::Native, Stack::Systole, Stack::Debian, Stack::Patroni, Stack::Floor]);
    let (rounds, Some(&first)) = (bench.options.rounds.into(), stacks.first()) else { return Vec::new() };
    let cell = |settings: &'static str| {
        let stacks = stacks.clone();
        bench.cell(format!("database/{settings}"), first, move |slot, recorder| {
            let tuning = (settings == TUNED).then(|| bench.totem(slot, recorder.samples)).transpose()?;
            turns::take(&stacks, rounds, TURN_ROUNDS, recorder, |stack, round| {
                let manager = match stack {
                    Stack::Native => Manager::Native,
                    Stack::Patroni => Manager::Patroni,
                    Stack::Floor => Manager::Script,
                    _ => Manager::Paf,
                };
                if !manager.rejoins() || round % TURN_ROUNDS == 0 {
                    slot.discard();
                }
                turns::on_last_cluster(slot, |slot| {
                    let postgres =
                        Postgres::up(slot, &bench.software(stack), manager, tuning.as_ref(), false)?;
                    println!("    the cluster is ready");
                    observe_rows(
                        postgres,
                        manager,
                        settings,
                        phase::of_round(round, rounds, postgres.monitor_interval),
                    )
                })
            })
        })
    };
    let cells = [TUNED, DEFAULTS]
        .map(|settings| cell(settings).about("PostgreSQL after a switchover, a kill and a power cut"));
    cells.into_iter().chain(AILMENTS.into_iter().filter_map(|ailment| ailment_cell(bench, ailment))).collect()
}

/// Each round has a new cluster. Corosync plays no part in these faults, so it keeps its defaults.
fn ailment_cell<'a>(
    bench: &'a Bench<'_>,
    (ailment, name, title): (Ailment, &str, &'static str),
) -> Option<Cell<'a>> {
    let mut stacks = bench.options.stacks(&[Stack::Native, Stack::Patroni]);
    stacks.retain(|stack| matches!(stack, Stack::Native | Stack::Patroni));
    let cell = bench.cell(format!("database/{name}"), *stacks.first()?, move |slot, recorder| {
        let totem = "token=3000".parse()?;
        turns::take(&stacks, bench.options.rounds.into(), 1, recorder, |stack, _| {
            let manager = if stack == Stack::Native { Manager::Native } else { Manager::Patroni };
            slot.discard();
            let outage = Postgres::up(slot, &bench.software(stack), manager, Some(&totem), true)?
                .measure_ailment(ailment)?;
            println!("    {title}: {:.3}", outage.as_secs_f64());
            let group =
                format!("time without writes to PostgreSQL, up to {} s: {title}", AILMENT_TIME.as_secs());
            Ok(vec![(group, vec![(TOTAL.to_owned(), outage.as_secs_f64())])])
        })
    });
    Some(cell.about(title))
}

fn observe_rows(postgres: &mut Postgres, manager: Manager, settings: &str, phase: Duration) -> Result<Round> {
    let observe = |(event, cause, title): (Event, Cause, &'static str)| {
        let figures = match manager {
            Manager::Native | Manager::Paf => observe_parts(postgres, manager, event, cause, phase),
            Manager::Patroni | Manager::Script => observe_total(postgres, event, phase),
        };
        let figures = figures.context(title)?;
        let texts = figures.iter().map(|(name, seconds)| format!("{} {seconds:.3}", name.trim()));
        println!("    {title}: {}", Vec::from_iter(texts).join(", "));
        Ok((group(settings, event), figures))
    };
    ROWS.into_iter().map(observe).collect()
}

fn observe_total(postgres: &mut Postgres, event: Event, phase: Duration) -> Result<Figures> {
    std::thread::sleep(phase);
    let outage = postgres.measure(event, |_, _| Ok(()))?;
    Ok(vec![(TOTAL.to_owned(), (outage.end - outage.start).as_secs_f64())])
}

fn observe_parts(
    postgres: &mut Postgres,
    manager: Manager,
    event: Event,
    cause: Cause,
    phase: Duration,
) -> Result<Figures> {
    let (mut begin, interval) = (trace::now(), postgres.monitor_interval);
    // The native agent works in a background process, and calls no tools.
    let tracer = (manager == Manager::Paf).then(programs::Tracer::start).transpose()?;
    let outage = postgres.measure(event, |testbed, primary| {
        if event == Event::Kill {
            let due = phase::next(last_monitor(testbed, primary)?, interval, phase, trace::now());
            std::thread::sleep(due.saturating_sub(trace::now()));
        }
        begin = trace::now();
        Ok(())
    })?;
    let history = postgres.testbed().history()?;
    let entries = Vec::from_iter(history.lines().filter_map(event::parse).filter(|entry| entry.at >= begin));
    let records = postgres.testbed().journal(begin)?;
    let split = split::split_between(cause, outage.clone(), &entries, &records)?;
    let mut figures = vec![(TOTAL.to_owned(), split.total())];
    figures.extend(split::PARTS.map(|(name, part)| (format!("  {name}"), part(&split))));
    let Some(tracer) = tracer else { return Ok(figures) };
    let [tools, database] =
        programs::shares(&tracer.finish()?, &split::operations(&records, outage.end), outage);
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
