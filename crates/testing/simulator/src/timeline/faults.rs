// SPDX-License-Identifier: GPL-2.0-or-later
//! Descriptions of the injected faults.

use super::lane::{Item, Run};
use crate::Scenario;
use crate::scenario::Moment;

/// Returns an item per fault, and one for the final repair.
pub(super) fn items(run: &Run<'_>, scenario: &Scenario) -> Vec<Item> {
    let item = |Moment { at, fault }: &Moment| {
        let text = words(&fault.to_string());
        Item::moment((*at).min(run.end), "fault", text.clone(), format!("Injected: {text}"))
    };
    let mut items: Vec<Item> = scenario.faults.iter().map(item).collect();
    let text = "No more faults are injected. Everything is repaired and all machines are started: the cluster must \
                settle with all resources running.";
    let over = items.last().map(|last| last.from).unwrap_or_default();
    items.push(Item::moment(over, "mended", "all repaired", text));
    items
}

/// Describes a scenario line in prose. Unknown faults are returned unchanged.
fn words(fault: &str) -> String {
    match fault.split(' ').collect::<Vec<_>>().as_slice() {
        ["crash", node] => format!("{node} loses its power"),
        ["start", node] => format!("{node} gets power"),
        ["stop", node] => format!("{node} is shut down"),
        ["split", nodes @ ..] => {
            format!("{} cut off from the others", nodes.join(", "))
        }
        ["deaf", node] => format!("{node} stops receiving, which is not detected yet"),
        ["heal"] => "the network is restored".to_owned(),
        ["freeze", node] => format!("{node} is suspended"),
        ["pause", node] => format!("{node} is suspended together with its watchdog"),
        ["false-stop", resource] => format!("the agent of {resource} reports stops that have not happened"),
        ["by-hand", resource, node] => format!("{resource} is started on {node} without the cluster"),
        ["confirm", by, node] => format!("an administrator on {by} confirms that {node} is off"),
        ["wipe", node] => format!("{node} loses all that it has stored"),
        ["thaw", node] => format!("{node} resumes"),
        ["no-quorum"] => "there are too few votes for quorum".to_owned(),
        ["starve", node] => format!("the daemons on {node} are suspended, but not Corosync"),
        ["doom", daemon, node] => format!("{daemon} on {node} dies whenever it is started"),
        ["short-lived-scheduler", node] => {
            format!("the scheduler on {node} dies whenever it has made a plan")
        }
        ["kill", daemon, node, back] => format!("{daemon} on {node} is killed, and is back after {back} s"),
        ["fail", resource] => format!("{resource} crashes"),
        ["moody", resource] => {
            format!("the monitor of healthy {resource} fails intermittently, and failures are ignored")
        }
        ["no-start", resource, node] => format!("{resource} will not start on {node}"),
        ["no-stop", resource, node] => format!("{resource} will not stop on {node}"),
        ["no-probe", resource, node] => format!("the probe and the stop of {resource} fail on {node}"),
        ["option", name, value] => format!("{name} is set to {value}"),
        ["release", node] => format!("{node} is released, and probed again"),
        ["slow", resource, action, takes] => format!("{action} of {resource} takes {takes} s"),
        ["unkillable", resource, late] => {
            format!("a start of {resource} cannot be killed, and completes {late} s after its timeout")
        }
        ["not-started", resource] => format!("the agent falsely reports that {resource} has started"),
        ["flap", resource, away] => format!("{resource} crashes, and restarts by itself after {away} s"),
        ["old-disk", node] => format!("{node} gets back the disk it had at the beginning"),
        ["edit", resource, part] => format!("{resource} gets another {part}"),
        ["move", resource, node] => format!("{resource} is moved to {node}"),
        ["ban", resource, node] => format!("{resource} is banned from {node}"),
        ["clear", resource] => format!("{resource} may run anywhere again"),
        ["clean-up", resource, node] => {
            format!("the history of {resource} on {node} is erased")
        }
        ["maintenance"] => "the cluster is put into maintenance".to_owned(),
        ["no-maintenance"] => "maintenance is over".to_owned(),
        ["shutdown-lock"] => "shutdown-lock is enabled, with a limit of three minutes".to_owned(),
        ["stuck-switch", node, times] => format!("the power switch of {node} fails {times} times"),
        ["slow-switch", node, takes] => format!("the power switch of {node} takes {takes} s"),
        ["false-switch", node] => format!("the power switch of {node} falsely reports success"),
        ["slow-disk", node, takes] => format!("the disk of {node} takes {takes} s for a write"),
        ["full-disk", node] => format!("the disk of {node} is full"),
        ["blank-disk", node] => format!("{node} gets a disk without any CIB"),
        ["snapshot", node] => format!("a snapshot of {node} is taken"),
        ["restore", node] => format!("{node} is restored from its snapshot"),
        ["newcomer", node, epoch, ..] => {
            format!("a machine of another cluster, with epoch {epoch}, starts as {node}")
        }
        ["votes", node, votes] => format!("{node} has {votes} votes"),
        ["queued-start", resource, delay] => format!("a start job of {resource} waits for {delay} s"),
        ["long-start", resource, takes] => {
            format!("{resource} takes {takes} s to start, with an extended timeout")
        }
        ["flapping-link", node, times, each] => {
            format!("the link of {node} goes down {times} times, for {each} s each")
        }
        ["bad-link", node, lasts] => {
            format!("the link of {node} keeps Corosync from converging for {lasts} s")
        }
        ["burst", node, after] => format!("messages to {node} are held for {after} s, then delivered"),
        ["drift", node, gain] => format!("the clocks of {node} drift by {gain} ms a second"),
        ["late", node, part, delay] => format!("on {node}, the {part} is {delay} s late"),
        ["await-service", bound] => format!("the services have {bound} s to run"),
        ["lag", node, lag] => format!("{node} receives messages {lag} s late"),
        ["calendar", node, seconds] => format!("the clock of {node} is {seconds} s off"),
        ["mend"] => "agents, switches and disks work again".to_owned(),
        ["change", node] => format!("a client on {node} changes the configuration"),
        ["standby", node] => format!("{node} is put into standby"),
        ["online", node] => format!("{node} is taken out of standby"),
        ["fence", by, node] => format!("a client on {by} requests fencing of {node}"),
        ["slow-boot", node, takes] => format!("{node} takes {takes} s to boot"),
        ["misreporting-switch", node] => format!("the power switch of {node} acts, but reports a failure"),
        ["backend-away", away, life] => format!("for {away} s, clients crash {life} s after each start"),
        ["carrier-blip", lasts] => format!("the service network has no carrier for {lasts} s"),
        ["link-blip", node, lasts] => format!("the service interface of {node} is down for {lasts} s"),
        ["no-gateway", nodes @ ..] => format!("{} cannot reach the gateway", nodes.join(", ")),
        ["best-replica", node] => format!("{node} gets the highest promotion score"),
        ["refresh"] => "all resources are probed again".to_owned(),
        ["slow-qdevice", takes] => format!("the quorum device takes {takes} s to vote"),
        ["lose-rings", nodes @ ..] => {
            format!("all nodes lose power, and {} start without a ring number", nodes.join(", "))
        }
        ["remove-node", node] => format!("{node} is stopped, and removed from the cluster"),
        ["add-node", node] => format!("{node} is added to the cluster"),
        ["rename-node", node] => format!("{node} is stopped, renamed and started"),
        ["unplug", node] => format!("{node} loses its network and the SBD disk"),
        ["lose-sbd-disk", node] => format!("{node} loses the SBD disk"),
        ["kill-servants", node] => format!("the servants of SBD on {node} are killed"),
        ["add-fabric"] => "a device that unfences is added".to_owned(),
        ["grant"] => "the ticket is granted".to_owned(),
        ["revoke"] => "the ticket is revoked".to_owned(),
        ["restart-remote"] => "pacemaker_remote is restarted".to_owned(),
        ["set-attribute"] => "the remote node gets its attribute".to_owned(),
        _ => fault.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::generate;

    #[test]
    fn every_fault_has_words() {
        let plans =
            |choice| (0..200).flat_map(move |seed| generate::scenario_in(&choice, seed, 5, 50).faults);
        let faults = [generate::Choice::All, generate::Choice::Life].into_iter().flat_map(plans);
        for fault in faults.map(|moment| moment.fault.to_string()) {
            assert_ne!(words(&fault), fault);
        }
    }
}
