// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab soak`: with the settings from `systole tune`, Corosync must keep its membership under load.

use crate::journal::{Message, Record};
use crate::runner::{Cell, Results, Runner};
use crate::totem::{self, Totem};
use crate::tour::testbed::Testbed;
use crate::trace;
use crate::web_cluster::{self, Configuration, IPADDR2, Nginx};
use anyhow::{Result, bail, ensure};
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The time after the planned end at which systemd ends the load, whatever happens to this program.
const LOAD_OVERTIME: Duration = Duration::from_secs(120);

/// The load of each machine: a busy loop for each of the host's CPUs, and synced writes to one file of 64 MB.
const LOAD: &str = "for _ in $(seq $(nproc)); do while :; do :; done & done
    while dd if=/dev/zero of=/var/tmp/load bs=1M count=64 conv=fsync status=none; do :; done";

#[derive(clap::Args)]
pub struct Options {
    /// The duration of the load
    #[arg(long, value_name = "M", default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=1440))]
    minutes: u32,
    /// Use these totem settings instead of those from `systole tune`
    #[arg(long, value_name = "NAME=VALUE,...")]
    totem: Option<Totem>,
}

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    let stack = &runner.stack;
    ensure!(!stack.is_debian() || options.totem.is_some(), "Pacemaker has no `systole tune`: add --totem");
    let monitor_interval = Duration::from_secs(10);
    let configuration = Configuration { address_agent: IPADDR2, nginx: Nginx::Systemd, monitor_interval };
    runner.run([Cell::new("load", |slot| {
        let totem =
            options.totem.clone().map_or_else(|| web_cluster::tune(slot, stack, &configuration), Ok)?;
        let testbed = web_cluster::serving(slot, stack, &configuration, Some(&totem))?;
        println!("{totem}: {}", totem::effective_timeouts(testbed)?);
        let records = soak(testbed, Duration::from_secs(u64::from(options.minutes) * 60))?;
        let count = |is: fn(&Message) -> bool| records.iter().filter(|record| is(&record.message)).count();
        Ok(format!(
            "no membership change in {} min; {} token warnings, {} failed monitors",
            options.minutes,
            count(|message| *message == Message::TokenLate),
            count(Message::is_failed_monitor)
        ))
    })])
}

/// Runs the load, and returns the log records of that time. Fails at the first membership change.
fn soak(testbed: &Testbed, duration: Duration) -> Result<Vec<Record>> {
    let begin = trace::now();
    let limit_s = (duration + LOAD_OVERTIME).as_secs();
    std::fs::write(testbed.shared.join("load.sh"), LOAD)?;
    for node in testbed.members() {
        testbed.run(
            node,
            &format!("systemd-run --unit=load --property=RuntimeMaxSec={limit_s} sh /lab/load.sh"),
        )?;
    }
    let end = trace::now() + duration;
    loop {
        std::thread::sleep(CHECK_INTERVAL);
        let records = testbed.journal(begin)?;
        if let Some(Record { at, node, .. }) =
            records.iter().find(|record| record.message == Message::Membership)
        {
            bail!("{node} formed a new membership after {} s of load", at.saturating_sub(begin).as_secs());
        }
        for node in testbed.members() {
            testbed
                .run(node, "for unit in load corosync pacemaker; do systemctl is-active $unit >&2; done")?;
        }
        if trace::now() >= end {
            return Ok(records);
        }
    }
}
