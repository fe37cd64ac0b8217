// SPDX-License-Identifier: GPL-2.0-or-later
//! The outages of the web cluster: how long its client is not served after each kind of fault.

mod faults;
pub(super) mod phase;
pub(super) mod split;

use super::cost;
use super::options::Options;
use super::samples::{Recorder, Stack, Unit};
use anyhow::Result;
use lab::tour::testbed::Testbed;
use lab::web_cluster::{Configuration, IPADDR2, Nginx};
use split::Split;
use std::time::Duration;

const MONITOR_INTERVAL: Duration = Duration::from_secs(10);
/// The word in the titles of all figures that depend on the totem settings.
pub const TUNED: &str = "tuned";

#[derive(clap::ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Row {
    /// nginx is killed
    Killed,
    /// The address is removed
    Address,
    /// nginx is killed during an unrelated start of 50 s; includes `killed` as the control
    Unrelated,
    /// The site is moved on purpose
    Move,
    /// The active node loses its power; it is not the DC
    Power,
    /// The same for the DC
    PowerDc,
    /// Like `power`, with the totem settings from `systole tune`
    Tuned,
    /// The same for the DC
    TunedDc,
}

impl Row {
    fn title(self) -> &'static str {
        match self {
            Row::Killed => "nginx is killed",
            Row::Address => "the address is removed",
            Row::Unrelated => "nginx is killed during an unrelated 50 s start",
            Row::Move => "the site is moved on purpose",
            Row::Power => "the node loses power",
            Row::PowerDc => "the DC loses power",
            Row::Tuned => "the node loses power, with Corosync tuned",
            Row::TunedDc => "the DC loses power, with Corosync tuned",
        }
    }
}

/// Returns the heading of the outages.
pub fn group(nginx: Nginx) -> String {
    format!("time for which a client of {} is not served", nginx.agent())
}

pub fn configuration(stack: Stack, nginx: Nginx) -> Configuration {
    let address_agent = if stack == Stack::Native { "ocf:systole:address" } else { IPADDR2 };
    Configuration { address_agent, nginx, monitor_interval: MONITOR_INTERVAL }
}

pub fn measure(
    testbed: &mut Testbed,
    rows: &[Row],
    options: &Options,
    recorder: &mut Recorder<'_>,
) -> Result<()> {
    for &row in rows {
        let splits = faults::repeat(testbed, row, options.rounds.into())?;
        record(row, &splits, options.nginx, recorder)?;
    }
    Ok(())
}

/// Records the memory of the DC's daemons. The other nodes stay off afterwards.
pub fn memory(testbed: &Testbed, recorder: &mut Recorder<'_>) -> Result<()> {
    let megabytes = cost::memory(testbed, &testbed.dc()?)?;
    recorder.record(
        "cluster with an address and nginx",
        "memory of the DC's daemons (PSS)",
        Unit::Megabytes,
        [megabytes],
    )
}

fn record(row: Row, splits: &[Split], nginx: Nginx, recorder: &mut Recorder<'_>) -> Result<()> {
    let outages = group(nginx);
    recorder.record(&outages, row.title(), Unit::Seconds, splits.iter().map(Split::total))?;
    if row == Row::Power {
        let rest = splits.iter().map(|split| split.total() - split.detection);
        recorder.record(&outages, "the node loses power: after Corosync's detection", Unit::Seconds, rest)?;
    } else if row == Row::Unrelated {
        let control = recorder.samples.get(recorder.stack, &outages, Row::Killed.title());
        let control = control.map(|series| series.values().to_vec()).unwrap_or_default();
        recorder.record(&outages, "  control: without that start", Unit::Seconds, control)?;
    }
    let heading = format!("{} ({})", row.title(), nginx.agent());
    split::PARTS.iter().try_for_each(|(figure, part)| {
        recorder.record(&heading, figure, Unit::Seconds, splits.iter().map(part))
    })
}
