// SPDX-License-Identifier: GPL-2.0-or-later
//! Injects the faults, and waits for the recovery. The machines run nothing for the benchmark during an outage.

use super::split::{self, Cause, Outage, Split};
use super::{MONITOR_INTERVAL, Row, phase};
use anyhow::{Context, Result, ensure};
use lab::journal::Message;
use lab::request::Request;
use lab::tour::event::{Entry, parse};
use lab::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use lab::web_cluster::{KILL_NGINX, REMOVE_ADDRESS};
use lab::{trace, wait};
use std::time::Duration;

/// The time from requesting the unrelated start until the fault.
const SLOW_START_LEAD: Duration = Duration::from_secs(4);

/// A stopped resource that takes 50 seconds to start, on the node `NODE`.
const SLOW: &str = r#"<configuration><resources>
<primitive id="slow" class="ocf" provider="heartbeat" type="Delay">
  <instance_attributes id="slow-parameters">
    <nvpair id="slow-start-delay" name="startdelay" value="50"/>
    <nvpair id="slow-stop-delay" name="stopdelay" value="0"/>
    <nvpair id="slow-monitor-delay" name="mondelay" value="0"/>
  </instance_attributes>
  <meta_attributes id="slow-meta"><nvpair id="slow-role" name="target-role" value="Stopped"/></meta_attributes>
  <operations><op id="slow-start" name="start" interval="0s" timeout="120s"/></operations>
</primitive>
</resources><constraints><rsc_location id="slow-there" rsc="slow" node="NODE" score="INFINITY"/></constraints></configuration>"#;

/// Injects a row's fault `rounds` times.
pub fn repeat(testbed: &mut Testbed, row: Row, rounds: u32) -> Result<Vec<Split>> {
    let begin = trace::now();
    clean_up(testbed)?;
    // This also restarts the monitors, whose phase drifts, and loads the agents into the caches.
    move_off_the_dc(testbed)?;
    if row == Row::Unrelated {
        testbed.add(&SLOW.replace("NODE", &testbed.dc()?))?;
        testbed.settle_served()?;
    }
    let round = |round: u32| {
        let phase = phase::of_round(round, rounds, MONITOR_INTERVAL);
        clean_up(testbed)?;
        let split = match row {
            Row::Killed => break_resource(testbed, "web", KILL_NGINX, begin, phase),
            Row::Address => break_resource(testbed, "address", REMOVE_ADDRESS, begin, phase),
            Row::Unrelated => kill_during_slow_start(testbed, begin, phase),
            Row::Move => observe(testbed, Cause::Administrator, move_off_the_dc),
            Row::Power | Row::Tuned => cut_power(testbed, false),
            Row::PowerDc | Row::TunedDc => cut_power(testbed, true),
        }?;
        println!("  {}, round {}: {split}", row.title(), round + 1);
        Ok(split)
    };
    (0..rounds).map(round).collect()
}

/// Makes the next failure a first one. Events do not speed up the detection of another within the monitor's interval.
fn clean_up(testbed: &mut Testbed) -> Result<()> {
    testbed.clean_up(&testbed.dc()?)
}

fn move_off_the_dc(testbed: &mut Testbed) -> Result<()> {
    let (dc, owner) = (testbed.dc()?, testbed.server()?);
    testbed.move_site(&testbed.other(&[&dc, &owner])?)
}

/// Returns the first time after `lead` at which a resource's monitor is in `phase`. It was started after `since`.
fn fault_time(
    testbed: &Testbed,
    resource: &str,
    since: Duration,
    phase: Duration,
    lead: Duration,
) -> Result<Duration> {
    let records = testbed.journal(since)?;
    let first_run = records.iter().rfind(|record| record.message.is_success_of(resource, "monitor"));
    let first_run =
        first_run.with_context(|| format!("the journals have no monitor result for {resource}"))?;
    Ok(phase::next(first_run.at, MONITOR_INTERVAL, phase, trace::now() + lead))
}

fn sleep_until(time: Duration) {
    std::thread::sleep(time.saturating_sub(trace::now()));
}

fn break_resource(
    testbed: &mut Testbed,
    resource: &str,
    script: &str,
    since: Duration,
    phase: Duration,
) -> Result<Split> {
    let owner = testbed.server()?;
    sleep_until(fault_time(testbed, resource, since, phase, Duration::ZERO)?);
    observe(testbed, Cause::Resource, |testbed| testbed.run(&owner, script).map(drop))
}

fn kill_during_slow_start(testbed: &mut Testbed, since: Duration, phase: Duration) -> Result<Split> {
    let (dc, owner) = (testbed.dc()?, testbed.server()?);
    let set_role =
        |role: &str| format!(r#"cibadmin --modify --xml-text '<nvpair id="slow-role" value="{role}"/>'"#);
    let fault = fault_time(testbed, "web", since, phase, SLOW_START_LEAD)?;
    sleep_until(fault - SLOW_START_LEAD);
    testbed.run(&dc, &set_role("Started"))?;
    let sleep = "pgrep --full --exact 'sleep 50'";
    testbed.until_run(&dc, sleep, |_| true)?;
    ensure!(trace::now() < fault, "the unrelated start did not begin before the fault was due");
    sleep_until(fault);
    let split = observe(testbed, Cause::Resource, |testbed| {
        let mark = testbed.history()?.len();
        testbed.run(&owner, KILL_NGINX)?;
        until_recovered(testbed, mark)?;
        // The rest of the start is of no interest, and the agent ignores how its `sleep` ends.
        testbed.run(&dc, &format!("for pid in $({sleep}); do kill $pid || :; done")).map(drop)
    })?;
    testbed.run(&dc, &set_role("Stopped"))?;
    testbed.settle_served()?;
    Ok(split)
}

fn cut_power(testbed: &mut Testbed, of_the_dc: bool) -> Result<Split> {
    let dc = testbed.dc()?;
    match (of_the_dc, testbed.server()? == dc) {
        (true, false) => testbed.move_site(&dc)?,
        (false, true) => move_off_the_dc(testbed)?,
        _ => {}
    }
    let owner = testbed.server()?;
    let crash = Request::Crash(owner.clone());
    let split = observe(testbed, Cause::Node, |testbed| testbed.ask(&crash).map(drop))?;
    testbed.ask(&Request::Boot(owner))?;
    testbed.until_online()?;
    testbed.settle_served()?;
    Ok(split)
}

/// Injects a fault, waits until the cluster has recovered and settled, and analyses the outage.
fn observe(
    testbed: &mut Testbed,
    cause: Cause,
    inject: impl FnOnce(&mut Testbed) -> Result<()>,
) -> Result<Split> {
    let (begin, mark) = (trace::now(), testbed.history()?.len());
    inject(testbed)?;
    until_recovered(testbed, mark)?;
    testbed.settle_served()?;
    let records = testbed.journal(begin)?;
    let fencings = records.iter().filter(|record| record.message == Message::FencingRequested).count();
    ensure!(cause == Cause::Node || fencings == 0, "a node was fenced although none had failed");
    split::split(cause, &entries(testbed, mark)?, &records)
}

/// Waits until the trace shows a complete outage after its first `mark` bytes.
fn until_recovered(testbed: &Testbed, mark: usize) -> Result<()> {
    wait::until("the client sees an outage and its end", SETTLE_TIMEOUT, || {
        Ok(Outage::find(&entries(testbed, mark)?).is_some())
    })
}

fn entries(testbed: &Testbed, mark: usize) -> Result<Vec<Entry>> {
    Ok(testbed.history()?.get(mark..).unwrap_or_default().lines().filter_map(parse).collect())
}
