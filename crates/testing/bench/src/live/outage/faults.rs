// SPDX-License-Identifier: GPL-2.0-or-later
//! Injects the faults, and waits for the recovery. The machines run nothing for the benchmark during an outage.

use super::split::{self, Cause, Outage, Split};
use super::{MONITOR_INTERVAL, Row, phase};
use anyhow::{Context, Result, ensure};
use lab::journal::Message;
use lab::request::Request;
use lab::tour::event::{Entry, parse};
use lab::tour::testbed::SETTLE_TIMEOUT;
use lab::trace;
use lab::web_cluster::{KILL_NGINX, REMOVE_ADDRESS, WebCluster};
use std::time::{Duration, Instant};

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
pub fn repeat(cluster: &mut WebCluster, row: Row, rounds: u32) -> Result<Vec<Split>> {
    let begin = trace::now();
    clean_up(cluster)?;
    // This also restarts the monitors, whose phase drifts, and loads the agents into the caches.
    move_off_the_dc(cluster)?;
    if row == Row::Unrelated {
        cluster.add(&SLOW.replace("NODE", &cluster.testbed.dc()?))?;
        cluster.settle()?;
    }
    let round = |round: u32| {
        let phase = phase::of_round(round, rounds, MONITOR_INTERVAL);
        clean_up(cluster)?;
        let split = match row {
            Row::Killed => break_resource(cluster, "web", KILL_NGINX, begin, phase),
            Row::Address => break_resource(cluster, "address", REMOVE_ADDRESS, begin, phase),
            Row::Unrelated => kill_during_slow_start(cluster, begin, phase),
            Row::Move => observe(cluster, Cause::Administrator, move_off_the_dc),
            Row::Power | Row::Tuned => cut_power(cluster, false),
            Row::PowerDc | Row::TunedDc => cut_power(cluster, true),
        }?;
        println!("  {}, round {}: {split}", row.title(), round + 1);
        Ok(split)
    };
    (0..rounds).map(round).collect()
}

/// Makes the next failure a first one. Events do not speed up the detection of another within the monitor's interval.
fn clean_up(cluster: &mut WebCluster) -> Result<()> {
    let dc = cluster.testbed.dc()?;
    cluster.testbed.run(&dc, "crm_resource --cleanup")?;
    cluster
        .testbed
        .until_run(&dc, "cibadmin --query --scope status", |status| !status.contains("fail-count-"))?;
    cluster.settle()
}

fn move_off_the_dc(cluster: &mut WebCluster) -> Result<()> {
    let (dc, owner) = (cluster.testbed.dc()?, cluster.owner()?);
    cluster.move_to(&cluster.testbed.other(&[&dc, &owner])?)
}

/// Returns the first time after `lead` at which a resource's monitor is in `phase`. It was started after `since`.
fn fault_time(
    cluster: &WebCluster,
    resource: &str,
    since: Duration,
    phase: Duration,
    lead: Duration,
) -> Result<Duration> {
    let records = cluster.testbed.journal(since)?;
    let first_run = records.iter().rfind(|record| record.message.is_success_of(resource, "monitor"));
    let first_run =
        first_run.with_context(|| format!("the journals have no monitor result for {resource}"))?;
    Ok(phase::next(first_run.at, MONITOR_INTERVAL, phase, trace::now() + lead))
}

fn sleep_until(time: Duration) {
    std::thread::sleep(time.saturating_sub(trace::now()));
}

fn break_resource(
    cluster: &mut WebCluster,
    resource: &str,
    script: &str,
    since: Duration,
    phase: Duration,
) -> Result<Split> {
    let owner = cluster.owner()?;
    sleep_until(fault_time(cluster, resource, since, phase, Duration::ZERO)?);
    observe(cluster, Cause::Resource, |cluster| cluster.testbed.run(&owner, script).map(drop))
}

fn kill_during_slow_start(cluster: &mut WebCluster, since: Duration, phase: Duration) -> Result<Split> {
    let (dc, owner) = (cluster.testbed.dc()?, cluster.owner()?);
    let set_role =
        |role: &str| format!(r#"cibadmin --modify --xml-text '<nvpair id="slow-role" value="{role}"/>'"#);
    let fault = fault_time(cluster, "web", since, phase, SLOW_START_LEAD)?;
    sleep_until(fault - SLOW_START_LEAD);
    cluster.testbed.run(&dc, &set_role("Started"))?;
    let sleep = "pgrep --full --exact 'sleep 50'";
    cluster.testbed.until_run(&dc, sleep, |_| true)?;
    ensure!(trace::now() < fault, "the unrelated start did not begin before the fault was due");
    sleep_until(fault);
    let split = observe(cluster, Cause::Resource, |cluster| {
        let mark = cluster.testbed.history()?.len();
        cluster.testbed.run(&owner, KILL_NGINX)?;
        until_recovered(cluster, mark)?;
        // The rest of the start is of no interest, and the agent ignores how its `sleep` ends.
        cluster.testbed.run(&dc, &format!("for pid in $({sleep}); do kill $pid || :; done")).map(drop)
    })?;
    cluster.testbed.run(&dc, &set_role("Stopped"))?;
    cluster.settle()?;
    Ok(split)
}

fn cut_power(cluster: &mut WebCluster, of_the_dc: bool) -> Result<Split> {
    let dc = cluster.testbed.dc()?;
    match (of_the_dc, cluster.owner()? == dc) {
        (true, false) => cluster.move_to(&dc)?,
        (false, true) => move_off_the_dc(cluster)?,
        _ => {}
    }
    let owner = cluster.owner()?;
    let crash = Request::Crash(owner.clone());
    let split = observe(cluster, Cause::Node, |cluster| cluster.testbed.ask(&crash).map(drop))?;
    cluster.testbed.ask(&Request::Boot(owner))?;
    cluster.testbed.until_online()?;
    cluster.settle()?;
    Ok(split)
}

/// Injects a fault, waits until the cluster has recovered and settled, and analyses the outage.
fn observe(
    cluster: &mut WebCluster,
    cause: Cause,
    inject: impl FnOnce(&mut WebCluster) -> Result<()>,
) -> Result<Split> {
    let (begin, mark) = (trace::now(), cluster.testbed.history()?.len());
    inject(cluster)?;
    until_recovered(cluster, mark)?;
    cluster.settle()?;
    let records = cluster.testbed.journal(begin)?;
    let fencings = records.iter().filter(|record| record.message == Message::FencingRequested).count();
    ensure!(cause == Cause::Node || fencings == 0, "a node was fenced although none had failed");
    split::split(cause, &entries(cluster, mark)?, &records)
}

/// Waits until the trace shows a complete outage after its first `mark` bytes.
fn until_recovered(cluster: &WebCluster, mark: usize) -> Result<()> {
    let end = Instant::now() + SETTLE_TIMEOUT;
    while Outage::find(&entries(cluster, mark)?).is_none() {
        ensure!(
            Instant::now() < end,
            "the client saw no outage that ended within {} s",
            SETTLE_TIMEOUT.as_secs()
        );
        std::thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}

fn entries(cluster: &WebCluster, mark: usize) -> Result<Vec<Entry>> {
    Ok(cluster.testbed.history()?.get(mark..).unwrap_or_default().lines().filter_map(parse).collect())
}
