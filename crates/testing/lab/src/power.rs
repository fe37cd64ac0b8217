// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab power`: nodes that are lost together with their BMCs, in clusters with leases.

mod cluster;
mod endurance;
pub(crate) mod leases;

use crate::manual::eventually;
use crate::request::Request;
use crate::runner::{Cell, Results, Runner, Slot};
use crate::stack::Stack;
use crate::vm;
use anyhow::{Context, Result, ensure};
use cluster::Cluster;
use leases::Tuning;
use std::time::{Duration, SystemTime};

const DEFAULTS: Tuning = Tuning { name: "defaults", token_ms: 3_000, totem: "", watchdog_s: 5 };
/// That of the installation page.
pub(crate) const LAN: Tuning =
    Tuning { name: "lan", token_ms: 1_000, totem: "token_coefficient: 0\n", watchdog_s: 5 };
/// The recommendation of `systole tune` for a quiet network.
const LOWEST: Tuning = Tuning {
    name: "lowest",
    token_ms: 270,
    totem: "token_coefficient: 0\nconsensus: 324\ninterface {\nlinknumber: 0\nknet_ping_interval: 200\nknet_ping_timeout: 800\n}\n",
    watchdog_s: 1,
};

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// The node loses its power.
    Cord,
    /// The node is cut off, and runs on.
    Cable,
    /// Corosync and SBD stop, so that only the watchdog ends the service.
    Hang,
    /// The kernel crashes, and does not reboot.
    Panic,
}

pub fn run(runner: &Runner) -> Result<Results> {
    let (stack, mut cells) = (&runner.stack, Vec::new());
    for tuning in [DEFAULTS, LAN, LOWEST] {
        cells.extend([("cord", Fault::Cord), ("cable", Fault::Cable), ("hang", Fault::Hang)].map(
            |(name, fault)| {
                let test = move |slot: &mut Slot| {
                    let (outage, margin) = fault.test(containers(slot, stack, 3, tuning)?)?;
                    Ok(format!("back after {outage:.1?}, {margin:.1?} after the last write"))
                };
                Cell::new(format!("{}/{name}", tuning.name), test).sharing(tuning.name)
            },
        ));
    }
    cells.push(
        Cell::new("lan/rehearsal", |slot| rehearse(containers(slot, stack, 3, LAN)?)).sharing(LAN.name),
    );
    for (name, script) in [
        ("lan/fencer-killed", "pkill -KILL -f 'pacemaker-fence[d]'"),
        ("lan/fencer-stopped", "pkill -TERM -f 'pacemaker-fence[d]'"),
    ] {
        let test = move |slot: &mut Slot| end_fencer(containers(slot, stack, 3, LAN)?, script);
        cells.push(Cell::new(name, test).sharing(LAN.name));
    }
    cells.push(Cell::new("endurance", |slot| endurance::test(containers(slot, stack, 5, LAN)?)));
    runner.run(cells)
}

fn containers<'a>(slot: &'a mut Slot, stack: &Stack, size: usize, tuning: Tuning) -> Result<&'a mut Cluster> {
    let image = || stack.image("power", &["crmsh"], leases::SCRIPT);
    slot.cluster(|paths| Cluster::boot(paths, &image()?, size, tuning, false), Cluster::set_up)
}

/// Ten cuts and five hung nodes, on virtual machines with the kernel's driver for their watchdog.
pub(crate) fn kernel_cell(stack: &Stack) -> Cell<'_> {
    Cell::new("leases", move |slot| {
        let image = || {
            stack.image(
                "power-vm",
                &[&vm::PACKAGES[..], &["crmsh"]].concat(),
                &[leases::SCRIPT, vm::SCRIPT].concat(),
            )
        };
        let cluster =
            slot.cluster(|paths| Cluster::boot(paths, &image()?, 3, DEFAULTS, true), Cluster::set_up)?;
        let hangs = [Fault::Hang, Fault::Panic].into_iter().cycle();
        let (mut smallest, mut longest) = (Duration::MAX, Duration::ZERO);
        for fault in hangs.take(5).flat_map(|hang| [Fault::Cable, Fault::Cable, hang]) {
            let (outage, margin) = fault.test(cluster)?;
            println!("leases: {fault:?}: back after {outage:.1?}, {margin:.2?} after the last write");
            (smallest, longest) = (smallest.min(margin), longest.max(outage));
        }
        let rehearsal = rehearse(cluster)?;
        Ok(format!(
            "back after {longest:.1?} at most, and {smallest:.2?} after the last write at least; {rehearsal}"
        ))
    })
}

impl Fault {
    /// Returns the time from the fault until the service's first write elsewhere, and the time between the writes.
    fn test(self, cluster: &Cluster) -> Result<(Duration, Duration)> {
        let (victim, runs) = (cluster.server()?, cluster.runs()?.len());
        cluster.sparing_all_but(&[&victim], || {
            cluster.silence_bmc(&victim)?;
            let began = self.inject(cluster, &victim)?;
            let outage = cluster.until_recovered(runs)?.duration_since(began)?;
            leases::check_fenced_by_watchdog(&cluster.testbed, &cluster.server()?, &victim)?;
            cluster.restore(&[&victim])?;
            Ok((outage, cluster.margin(runs)?))
        })
    }

    /// Returns the time of the fault.
    fn inject(self, cluster: &Cluster, victim: &str) -> Result<SystemTime> {
        let (began, marker) = (SystemTime::now(), cluster.testbed.shared.join("fault"));
        let script = match self {
            Fault::Cord => return cluster.testbed.ask(&Request::Crash(victim.to_owned())).map(|_| began),
            Fault::Cable => return cluster.testbed.ask(&Request::Cut(victim.to_owned())).map(|_| began),
            Fault::Hang => "pids=$(pidof corosync sbd); echo > /lab/fault; kill -STOP $pids",
            Fault::Panic => {
                "echo 0 > /proc/sys/kernel/panic; echo > /lab/fault; echo c > /proc/sysrq-trigger"
            }
        };
        std::fs::write(cluster.testbed.shared.join("fault.sh"), format!("sleep 1; {script}"))?;
        cluster.run(victim, "systemd-run -q sh /lab/fault.sh")?;
        eventually(|| {
            let at = marker.metadata()?.modified()?;
            ensure!(at > began, "the fault has not begun");
            Ok(at)
        })
    }
}

/// Ends the fencer whose agent still waits for a lost node's BMC. The agent must not stay behind, where it could reset that node later.
fn end_fencer(cluster: &Cluster, script: &str) -> Result<String> {
    let (victim, runs) = (cluster.server()?, cluster.runs()?.len());
    cluster.sparing_all_but(&[&victim], || {
        cluster.silence_bmc(&victim)?;
        Fault::Cord.inject(cluster, &victim)?;
        cluster.until_recovered(runs)?;
        let mut others = cluster.testbed.members().iter().filter(|node| **node != victim);
        let delegate = others.find(|node| cluster.run(node, "ls /run/systole-fence-agents | grep .").is_ok());
        let delegate = delegate.context("no node runs a fence agent")?;
        cluster.run(delegate, script)?;
        cluster.testbed.until_run(delegate, "journalctl -b -t pacemaker-fenced", |log| {
            log.contains("Killed the agent for 'reboot'")
        })?;
        cluster.restore(&[&victim]).map(|()| "the agent was killed".to_owned())
    })
}

/// Has `systole rehearse` let the watchdog of an idle node fire.
fn rehearse(cluster: &Cluster) -> Result<String> {
    let server = cluster.server()?;
    let idle = if server == "node1" { "node2" } else { "node1" };
    cluster.sparing_all_but(&[idle], || {
        cluster
            .testbed
            .until_run(&server, "systole status || true", |text| text.contains("counts as fenced within"))?;
        cluster.silence_bmc(idle)?;
        let script = format!(
            "crm_standby --node {idle} --update on; crm_resource --wait
             systole rehearse --for-real --watchdog {idle} | head -1
             crm_attribute -N {idle} -n watchdog-fired-ms -G > /dev/null; crm_standby --node {idle} --delete > /dev/null"
        );
        let report = cluster.run(&server, &script)?;
        cluster.restore(&[idle]).map(|()| report.trim().to_owned())
    })
}
