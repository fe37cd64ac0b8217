// SPDX-License-Identifier: GPL-2.0-or-later
//! Descriptions of the injected faults.

use super::lane::{Item, Run};
use crate::Scenario;
use crate::scenario::Moment;

/// All of it, and the moment from which nothing is done any more.
pub(super) fn items(run: &Run<'_>, scenario: &Scenario) -> Vec<Item> {
    let item = |Moment { at, fault }: &Moment| {
        let text = words(&fault.to_string());
        Item::moment((*at).min(run.end), "fault", text.clone(), format!("Done to the cluster: {text}"))
    };
    let mut items: Vec<Item> = scenario.faults.iter().map(item).collect();
    let text = "No more is done to the cluster. All that was broken is mended, all machines are started: now it has to come \
                to rest, with everything running.";
    let over = items.last().map(|last| last.from).unwrap_or_default();
    items.push(Item::moment(over, "mended", "all is mended", text));
    items
}

/// A line of a plan, as somebody would say it. What is not known here is readable as it is.
fn words(fault: &str) -> String {
    match fault.split(' ').collect::<Vec<_>>().as_slice() {
        ["crash", node] => format!("{node} loses its power"),
        ["start", node] => format!("{node} gets power"),
        ["stop", node] => format!("{node} is shut down"),
        ["split", nodes @ ..] => {
            format!("{} cut off from the others", nodes.join(", "))
        }
        ["deaf", node] => format!("{node} hears the others no more, and nobody has seen it yet"),
        ["heal"] => "the network is whole again".to_owned(),
        ["freeze", node] => format!("{node} stands still"),
        ["thaw", node] => format!("{node} goes on"),
        ["no-quorum"] => "there are not votes enough for a quorum".to_owned(),
        ["starve", node] => format!("the daemons of {node} stand still, its Corosync does not"),
        ["doom", daemon, node] => format!("{daemon} on {node} ends whenever it is started"),
        ["short-lived-scheduler", node] => {
            format!("the scheduler on {node} dies whenever it has made a plan")
        }
        ["kill", daemon, node, back] => format!("{daemon} on {node} is killed, and is back after {back} s"),
        ["fail", resource] => format!("{resource} ends by itself"),
        ["moody", resource] => {
            format!(
                "the monitor of {resource} fails now and then, though it serves, and that is to be ignored"
            )
        }
        ["no-start", resource, node] => format!("{resource} will not start on {node}"),
        ["no-stop", resource, node] => format!("{resource} will not stop on {node}"),
        ["slow", resource, action, takes] => format!("{action} of {resource} takes {takes} s"),
        ["unkillable", resource, late] => {
            format!("a start of {resource} cannot be killed, and is done {late} s after it was given up")
        }
        ["not-started", resource] => format!("the agent says that it has started {resource}, and has not"),
        ["flap", resource, away] => format!("{resource} ends, and starts again by itself after {away} s"),
        ["old-disk", node] => format!("{node} gets back the disk it had at the beginning"),
        ["move", resource, node] => format!("{resource} is told to run on {node}"),
        ["ban", resource, node] => format!("{resource} is told not to run on {node}"),
        ["clear", resource] => format!("{resource} may run anywhere again"),
        ["clean-up", resource, node] => {
            format!("what is known of {resource} on {node} is to be forgotten")
        }
        ["maintenance"] => "the cluster is put into maintenance".to_owned(),
        ["no-maintenance"] => "maintenance is over".to_owned(),
        ["shutdown-lock"] => {
            "what runs on a node that is shut down waits for it, up to three minutes".to_owned()
        }
        ["stuck-switch", node, times] => format!("the power switch of {node} fails {times} times"),
        ["slow-switch", node, takes] => format!("the power switch of {node} takes {takes} s"),
        ["false-switch", node] => format!("the power switch of {node} lies"),
        ["slow-disk", node, takes] => format!("the disk of {node} takes {takes} s for a write"),
        ["full-disk", node] => format!("the disk of {node} is full"),
        ["blank-disk", node] => format!("{node} gets a disk without any CIB"),
        ["long-start", resource, takes] => {
            format!("{resource} takes {takes} s to start, and is given that time")
        }
        ["flapping-link", node, times, each] => {
            format!("the link of {node} goes down {times} times, for {each} s each")
        }
        ["burst", node, after] => format!("{node} hears nothing for {after} s, and then all at once"),
        ["drift", node, gain] => format!("the clocks of {node} drift by {gain} ms a second"),
        ["lag", node, lag] => format!("{node} hears everything {lag} s late"),
        ["calendar", node, seconds] => format!("the clock of {node} is {seconds} s off"),
        ["mend"] => "agents, switches and disks work again".to_owned(),
        ["change", node] => format!("somebody changes the configuration, on {node}"),
        ["standby", node] => format!("{node} is put into standby"),
        ["online", node] => format!("{node} is taken out of standby"),
        ["fence", by, node] => format!("somebody has {node} fenced, on {by}"),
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
        let faults =
            (0..200).flat_map(|seed| generate::scenario_in(&generate::Choice::All, seed, 5, 50).faults);
        for fault in faults.map(|moment| moment.fault.to_string()) {
            assert_ne!(words(&fault), fault);
        }
    }
}
