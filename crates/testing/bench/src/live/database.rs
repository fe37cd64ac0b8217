// SPDX-License-Identifier: GPL-2.0-or-later
//! The outages of PostgreSQL: how long no write is acknowledged after each kind of event.

use super::outage::split::{self, Cause, Split};
use super::outage::{TUNED, phase};
use super::samples::{Recorder, Unit};
use anyhow::{Context, Result};
use lab::paths::LabPaths;
use lab::services::postgres::{Event, Postgres};
use lab::totem::Totem;
use lab::tour::event;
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
    image: &str,
    tuning: Option<&Totem>,
    rounds: u32,
    recorder: &mut Recorder<'_>,
) -> Result<()> {
    let settings = tuning.map_or("defaults", |_| TUNED);
    let mut samples = ROWS.map(|_| Vec::new());
    for round in 0..rounds {
        let mut postgres = Postgres::up(paths, image, tuning)?;
        let phase = phase::of_round(round, rounds, postgres.monitor_interval);
        for ((event, cause, title), splits) in ROWS.into_iter().zip(&mut samples) {
            let split = observe(&mut postgres, event, cause, phase)?;
            println!("  {settings}, {title}, round {}: {split}", round + 1);
            splits.push(split);
            let group = format!("time without writes to PostgreSQL, {settings}: {title}");
            recorder.record(&group, "total", Unit::Seconds, splits.iter().map(Split::total))?;
            for (figure, part) in split::PARTS {
                recorder.record(&group, &format!("  {figure}"), Unit::Seconds, splits.iter().map(part))?;
            }
        }
    }
    Ok(())
}

fn observe(postgres: &mut Postgres, event: Event, cause: Cause, phase: Duration) -> Result<Split> {
    let (mut begin, interval) = (trace::now(), postgres.monitor_interval);
    let outage = postgres.measure(event, |testbed, primary| {
   if event == Event::Kill {
     let is_monitor = |it: &event::Entry| matches!(&it.event, event::Event::Done { node, resource, action, .. } if node == primary && resource == "db" && action == "monitor");
     let last = testbed.history()?.lines().filter_map(event::parse).rfind(is_monitor).context("the primary has no monitor")?;
     std::thread::sleep(phase::next(last.at, interval, phase, trace::now()).saturating_sub(trace::now()));
   }
   begin = trace::now();
   Ok(())
 })?;
    let entries = Vec::from_iter(postgres.testbed().history()?.lines().filter_map(event::parse));
    split::split_between(cause, outage, &entries, &postgres.testbed().journal(begin)?)
}
