// SPDX-License-Identifier: GPL-2.0-or-later
//! The kinds of fault. None knows a recipe: its scripts use the variables and functions of the service's script.

use super::recipe::Recipe;
use crate::request::Standstill;
use Act::{AtBmc, Boot, Crash, Everywhere, Freeze, Inside, Outside, PowerCycle, Thaw, Wait};
use Target::{All, Idle, Serving, Third};

/// A machine by its role when the episode begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    Serving,
    Idle,
    /// The arbiter, or else the other idle node.
    Third,
    /// A network as a whole.
    All,
}

/// The harm that a fault does to its target.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    Nothing,
    /// The target still votes, but cannot be expected to serve.
    Service,
    /// The target cannot be expected to vote either.
    Node,
    /// Like `Node`, but it keeps its power, so any cluster manager has to reset it.
    Machine,
}

/// A step of a fault or of its repair. A script gets the target as `$node`, another member as `$peer`, and the argument as `$n`.
pub enum Act {
    /// A script on the target.
    Inside(&'static str),
    /// A script on each member.
    Everywhere(&'static str),
    /// A script on the machine with the BMCs.
    AtBmc(&'static str),
    /// A script beside the machines, with the functions of `network.sh` and `volume.sh`.
    Outside(&'static str),
    Crash,
    Boot,
    /// Cuts the power, and restores it unless the cluster does.
    PowerCycle,
    Freeze(Standstill),
    Thaw,
    /// Lets as many seconds pass as the argument says.
    Wait,
}

pub struct Fault {
    pub name: &'static str,
    /// The fault's strengths; empty if it has none.
    pub arguments: &'static [&'static str],
    pub targets: &'static [Target],
    pub loss: Loss,
    pub strike: &'static [Act],
    /// Empty if the fault is over once it has struck.
    pub repair: &'static [Act],
    /// The target on which it interrupts no client, and can lie in wait for a failover.
    pub quiet_on: Option<Target>,
    /// Whether it takes a whole node away, and can follow a quiet fault.
    pub causes_failover: bool,
    /// Whether it means nothing under Patroni.
    pub needs_pacemaker: bool,
    pub applies_to: fn(&Recipe) -> bool,
}

const NODES: &[Target] = &[Serving, Idle];
const MACHINES: &[Target] = &[Serving, Idle, Third];
const DAEMONS: &[&str] = &[
    "corosync",
    "pacemakerd",
    "pacemaker-based",
    "pacemaker-controld",
    "pacemaker-execd",
    "pacemaker-fenced",
    "pacemaker-attrd",
    "pacemaker-schedulerd",
];

/// The sudden faults that cause no failover by themselves.
const SUDDEN: [&str; 12] = [
    "blip",
    "pair",
    "one-way",
    "blackout",
    "lease-net",
    "corosync-net",
    "arbiter-net",
    "witness-stopped",
    "arbiter",
    "kill-daemon",
    "stop-daemon",
    "sbd",
];

const fn fault(name: &'static str, loss: Loss, strike: &'static [Act], repair: &'static [Act]) -> Fault {
    Fault {
        name,
        arguments: &[],
        targets: NODES,
        loss,
        strike,
        repair,
        quiet_on: None,
        causes_failover: false,
        needs_pacemaker: false,
        applies_to: |_| true,
    }
}

const fn network(name: &'static str, loss: Loss, strike: &'static [Act]) -> Fault {
    fault(name, loss, strike, &[Outside("pass_all")])
}

/// A fault of the service, which nobody notices on an idle node.
const fn service(name: &'static str, strike: &'static [Act], repair: &'static [Act]) -> Fault {
    Fault { quiet_on: Some(Idle), ..fault(name, Loss::Service, strike, repair) }
}

const fn outage(name: &'static str, loss: Loss, strike: &'static [Act], repair: &'static [Act]) -> Fault {
    Fault { targets: MACHINES, causes_failover: true, ..fault(name, loss, strike, repair) }
}

/// A fault that means nothing to the control, which has no witness.
const fn of_witness(name: &'static str, strike: &'static [Act], repair: &'static [Act]) -> Fault {
    Fault {
        targets: &[Third],
        quiet_on: Some(Third),
        needs_pacemaker: true,
        applies_to: |recipe| recipe.without_witness.is_some(),
        ..fault(name, Loss::Nothing, strike, repair)
    }
}

const RELOAD: Act = Inside("corosync-cfgtool -R");
pub const BMC_OFF: Act = AtBmc("systemctl stop bmc@$node");
pub const BMC_ON: Act = AtBmc("systemctl start bmc@$node");
const MOVE_AND_CUT: &[Act] = &[
    BMC_OFF,
    Inside("set_maintenance true && crm_resource --wait"),
    Everywhere("stop_by_hand"),
    Inside("start_by_hand"),
    Outside("drop_both"),
    Wait,
    Everywhere("set_maintenance false"),
];
const OUTVOTE_AND_CUT: &[Act] =
    &[Inside("corosync-quorumtool -v 9"), Wait, Outside("drop_both 'udp dport { 5404, 5405 }'")];

/// Whether the service is a plain unit.
fn is_web(recipe: &Recipe) -> bool {
    recipe.service.copies == 1 && recipe.service.address.is_some()
}

fn is_web_on_three(recipe: &Recipe) -> bool {
    recipe.members > 2 && is_web(recipe)
}

/// Whether the service is PostgreSQL under Systole's agent, which is the only one with an archive.
fn is_postgresql(recipe: &Recipe) -> bool {
    recipe.service.has_backup
}

pub static ALL: [Fault; 48] = [
    outage("cut", Loss::Machine, &[Outside("drop_both")], &[Outside("pass_all")]),
    Fault {
        arguments: &["3", "5", "8"],
        ..fault("blip", Loss::Node, &[Outside("drop_both"), Wait, Outside("pass_all")], &[])
    },
    network("pair", Loss::Node, &[Outside("drop_pair")]),
    Fault {
        applies_to: |recipe| recipe.members > 4,
        ..network("split", Loss::Machine, &[Outside("drop_around_pair")])
    },
    Fault { arguments: &["in", "out"], ..network("one-way", Loss::Node, &[Outside("drop_$n")]) },
    Fault {
        arguments: &["10", "2", "30"],
        targets: MACHINES,
        ..network("loss", Loss::Node, &[Outside("drop_both \"numgen random mod 100 < $n\"")])
    },
    Fault {
        arguments: &["250", "30", "100"],
        targets: MACHINES,
        ..fault("delay", Loss::Node, &[Outside("delay")], &[Outside("end_delay")])
    },
    Fault {
        arguments: &["1400", "1000"],
        ..network("mtu", Loss::Node, &[Outside("drop_both \"meta length > $n\"")])
    },
    Fault {
        arguments: &["3", "1", "5", "10", "30", "60"],
        targets: &[All],
        ..fault("blackout", Loss::Node, &[Outside("drop_both"), Wait, Outside("pass_all")], &[])
    },
    Fault {
        targets: &[Serving, All],
        ..network("client-net", Loss::Service, &[Outside("drop_with $client")])
    },
    Fault {
        targets: &[Serving, Idle, All],
        quiet_on: Some(Idle),
        applies_to: |recipe| recipe.service.stores,
        ..network("replication-net", Loss::Service, &[Outside("drop_replication")])
    },
    Fault {
        targets: &[All, Idle],
        quiet_on: Some(All),
        ..network("bmc-net", Loss::Nothing, &[Outside("drop_with $bmcs")])
    },
    Fault {
        targets: &[All, Serving, Idle],
        quiet_on: Some(All),
        applies_to: |recipe| recipe.is_physical,
        ..network("lease-net", Loss::Nothing, &[Outside("drop_both 'udp dport 5404'")])
    },
    network("corosync-net", Loss::Machine, &[Outside("drop_both 'udp dport 5405'")]),
    Fault {
        targets: &[Third],
        quiet_on: Some(Third),
        applies_to: |recipe| recipe.has_arbiter,
        ..network("arbiter-net", Loss::Node, &[Outside("drop_both")])
    },
    Fault {
        loss: Loss::Node,
        ..of_witness("witness-stopped", &[Inside("witness_service stop")], &[Inside("witness_service start")])
    },
    of_witness("witness-emptied", &[Inside("empty_witness")], &[]),
    Fault {
        arguments: &["KILL", "STOP"],
        targets: NODES,
        quiet_on: None,
        ..of_witness("arbiter", &[Inside("signal_arbiter $n")], &[])
    },
    outage("cord", Loss::Node, &[BMC_OFF, Crash], &[BMC_ON, Boot]),
    outage("crash", Loss::Node, &[Crash], &[Boot]),
    Fault {
        arguments: &["12", "2", "30"],
        ..outage("pause", Loss::Node, &[Freeze(Standstill::Pause), Wait, Thaw], &[])
    },
    outage("hang", Loss::Machine, &[Freeze(Standstill::Hang)], &[Thaw]),
    Fault {
        arguments: &["15", "5"],
        quiet_on: Some(Serving),
        ..fault(
            "slow-bmc",
            Loss::Nothing,
            &[AtBmc("echo $n > /lab/slow-bmc-$node")],
            &[AtBmc("rm /lab/slow-bmc-$node")],
        )
    },
    Fault { quiet_on: Some(Serving), ..fault("dead-bmc", Loss::Nothing, &[BMC_OFF], &[BMC_ON]) },
    service("disk-full", &[Inside("fill_disk")], &[Inside("rm -f $data/filler")]),
    service("disk-read-only", &[Outside("fail_volume")], &[PowerCycle]),
    service("disk-hung", &[Outside("hang_volume")], &[Outside("release_writers")]),
    Fault { applies_to: is_postgresql, ..fault("disk-slow", Loss::Service, &[Outside("slow_volume")], &[]) },
    Fault {
        targets: &[All],
        quiet_on: Some(All),
        applies_to: is_postgresql,
        ..fault(
            "archive-down",
            Loss::Nothing,
            &[AtBmc("chmod 0 /lab/archive")],
            &[AtBmc("chmod 777 /lab/archive")],
        )
    },
    Fault {
        needs_pacemaker: true,
        applies_to: is_postgresql,
        ..fault("kill-worker", Loss::Nothing, &[Inside("pkill -KILL -f '^postgresql work '")], &[])
    },
    service(
        "disk-missing",
        &[Outside("unplug_volume"), PowerCycle],
        &[Outside("plug_in_volume"), PowerCycle],
    ),
    Fault {
        arguments: &["10"],
        ..service("disk-older", &[Outside("snapshot_volume"), Wait, PowerCycle], &[])
    },
    fault("kill", Loss::Service, &[Inside("signal_service KILL")], &[]),
    service("stop", &[Inside("signal_service STOP")], &[Inside("signal_service CONT")]),
    Fault {
        arguments: &["1", "5"],
        ..service("crash-loop", &[Inside("begin_crashes")], &[Inside("end_crashes")])
    },
    Fault {
        arguments: DAEMONS,
        needs_pacemaker: true,
        ..fault(
            "kill-daemon",
            Loss::Node,
            &[Inside("signal_daemon KILL")],
            &[Inside("systemctl start pacemaker")],
        )
    },
    Fault {
        arguments: DAEMONS,
        needs_pacemaker: true,
        ..fault("stop-daemon", Loss::Node, &[Inside("signal_daemon STOP")], &[Inside("signal_daemon CONT")])
    },
    Fault {
        arguments: &["KILL", "STOP"],
        needs_pacemaker: true,
        ..fault("sbd", Loss::Machine, &[Inside("signal_sbd $n")], &[Inside("signal_sbd CONT")])
    },
    Fault {
        arguments: &["3000", "10000"],
        targets: &[Idle],
        quiet_on: Some(Idle),
        needs_pacemaker: true,
        applies_to: |recipe| recipe.members > 2,
        ..fault(
            "token",
            Loss::Nothing,
            &[Everywhere("set_token $n"), RELOAD],
            &[Everywhere("set_token 1000"), RELOAD],
        )
    },
    Fault {
        targets: &[Idle],
        ..fault("by-hand", Loss::Nothing, &[Inside("start_by_hand || :")], &[Inside("stop_by_hand || :")])
    },
    Fault {
        targets: &[Idle],
        applies_to: is_web,
        ..fault("enabled", Loss::Node, &[Inside("enable_unit"), PowerCycle], &[Inside("disable_unit")])
    },
    Fault {
        targets: &[Serving],
        applies_to: is_web,
        ..fault("playbook", Loss::Nothing, &[Everywhere("systemctl restart $unit || :")], &[])
    },
    Fault {
        arguments: &["20", "4"],
        targets: &[Serving],
        quiet_on: Some(Serving),
        applies_to: is_web_on_three,
        ..fault("slow-stop", Loss::Nothing, &[Inside("delay_stop")], &[Inside("end_stop_delay")])
    },
    Fault {
        arguments: &["20"],
        targets: &[Idle],
        applies_to: is_web_on_three,
        ..fault("moved-by-hand", Loss::Machine, MOVE_AND_CUT, &[Outside("pass_all"), BMC_ON])
    },
    Fault {
        arguments: &["7"],
        targets: &[Serving],
        applies_to: is_web_on_three,
        ..fault("votes", Loss::Nothing, OUTVOTE_AND_CUT, &[Outside("pass_all"), RELOAD])
    },
    Fault { needs_pacemaker: true, ..fault("upgrade", Loss::Node, &[Inside("upgrade")], &[]) },
    Fault {
        needs_pacemaker: true,
        ..fault(
            "standby",
            Loss::Service,
            &[Inside("crm_standby --update on")],
            &[Inside("crm_standby --delete")],
        )
    },
    service("typo", &[Inside("echo typo >> $settings")], &[Inside("sed -i /^typo$/d $settings")]),
];

impl Fault {
    /// Whether it takes a machine, a link or a daemon away at one instant, so that it can be aimed at a change.
    pub fn is_sudden(&self) -> bool {
        self.causes_failover || SUDDEN.contains(&self.name)
    }
}

impl Target {
    /// The roles of so many machines. Only a fault of all hits those after the third.
    pub fn of(machines: usize) -> impl Iterator<Item = Target> {
        MACHINES.iter().copied().chain(std::iter::repeat(All)).take(machines)
    }

    pub fn name(self) -> &'static str {
        match self {
            Serving => "serving",
            Idle => "idle",
            Third => "third",
            All => "all",
        }
    }
}
