// SPDX-License-Identifier: GPL-2.0-or-later
//! The changes of a cluster at which a fault can be aimed. Their scripts are like those of a fault.

use super::fault::Act::{self, Everywhere, Inside, Outside};
use super::fault::{BMC_OFF, BMC_ON, Loss, Target};
use super::recipe::Recipe;
use std::time::Duration;

pub struct Change {
    pub name: &'static str,
    /// The machine on which it is made.
    pub target: Target,
    /// The harm to that machine, if the fault keeps the change from ending.
    pub loss: Loss,
    /// Whether the cluster may rightly recover nothing until `end`.
    pub suspends_recovery: bool,
    /// Leads to the state before the change, in which the client is served.
    pub prepare: &'static [Act],
    /// Returns as soon as the change is under way.
    pub begin: &'static [Act],
    /// The time from then until its last effect, on a quiet host.
    pub span: Duration,
    /// Follows the fault's repair.
    pub end: &'static [Act],
    /// Follows the healing, for what needs a working cluster.
    pub tidy: &'static [Act],
    pub applies_to: fn(&Recipe) -> bool,
}

const fn change(name: &'static str, target: Target, span_s: u64, begin: &'static [Act]) -> Change {
    Change {
        name,
        target,
        loss: Loss::Nothing,
        suspends_recovery: false,
        prepare: &[],
        begin,
        span: Duration::from_secs(span_s),
        end: &[],
        tidy: &[],
        applies_to: |_| true,
    }
}

/// A working BMC would reset the node before it can stand down.
const fn stand_down(name: &'static str, target: Target) -> Change {
    Change {
        loss: Loss::Machine,
        prepare: &[BMC_OFF],
        end: &[Outside("pass_all"), BMC_ON],
        applies_to: |recipe| recipe.is_physical,
        ..change(name, target, 8, &[Outside("drop_both 'udp dport { 5404, 5405 }'")])
    }
}

const START: Act = Inside("await_change; start_cluster");
const ARM: Act = Inside("await_change; arm");

pub static ALL: [Change; 8] = [
    // The service returns with its node, so that the node has something to lose from its first moment.
    Change {
        loss: Loss::Node,
        prepare: &[Inside("prefer_node; stop_cluster")],
        end: &[START],
        tidy: &[Inside("end_preference")],
        ..change("join", Target::Serving, 7, &[Inside("begin_change start_cluster")])
    },
    Change {
        loss: Loss::Node,
        end: &[START],
        ..change("stop", Target::Serving, 4, &[Inside("begin_change stop_cluster")])
    },
    Change {
        prepare: &[Everywhere("raise_token")],
        tidy: &[Everywhere("restore_token"), Inside("reload_corosync")],
        ..change("reload", Target::Idle, 1, &[Inside("begin_change reload_corosync")])
    },
    // Of two servers, the serving one wins a split.
    Change {
        applies_to: |recipe| recipe.is_physical && recipe.members > 2,
        ..stand_down("stand-down", Target::Serving)
    },
    stand_down("idle-stand-down", Target::Idle),
    Change {
        suspends_recovery: true,
        end: &[ARM],
        ..change("disarm", Target::Idle, 5, &[Inside("begin_change disarm")])
    },
    Change {
        suspends_recovery: true,
        prepare: &[Inside("disarm")],
        end: &[ARM],
        ..change("arm", Target::Idle, 4, &[Inside("begin_change arm")])
    },
    Change {
        end: &[Inside("await_change")],
        applies_to: |recipe| recipe.without_witness.is_some(),
        ..change("witness", Target::Idle, 3, &[Inside("begin_change replace_witness")])
    },
];
