// SPDX-License-Identifier: GPL-2.0-or-later
//! The administrator's steps on a service. The commands use the functions of `admin.sh`.

use Place::{Both, Idle, Serving};
use rng::Rng;

/// A node, by its part at the beginning of the step.
#[derive(Clone, Copy)]
pub enum Place {
    Serving,
    Idle,
    Both,
}

pub struct Step {
    pub name: &'static str,
    /// The cluster settles after each.
    pub commands: &'static [(Place, &'static str)],
}

const fn step(name: &'static str, commands: &'static [(Place, &'static str)]) -> Step {
    Step { name, commands }
}

/// Ends the resource and the package's services, whatever their state.
pub const LEAVE: &[(Place, &str)] = &[(Serving, "configure_nothing"), (Both, "leave")];

/// The first step of each cell. The service runs on both nodes, as after its installation.
pub static ADOPT: Step = step("adopt", &[(Both, "prepare; enable"), (Serving, "configure")]);

pub static ALL: [Step; 14] = [
    step("standby", &[(Serving, "standby on"), (Serving, "standby off")]),
    step("standby-client", &[(Serving, "standby on; late_client"), (Serving, "standby off")]),
    step("reboot-idle", &[(Idle, "reboot")]),
    step("reboot-serving", &[(Serving, "reboot")]),
    step("upgrade-idle", &[(Idle, "upgrade")]),
    step("upgrade-serving", &[(Serving, "upgrade"), (Serving, "monitor")]),
    step("rotate", &[(Both, "rotate"), (Serving, "monitor")]),
    step("hook", &[(Serving, "hook"), (Serving, "monitor")]),
    step("start-idle", &[(Idle, "systemctl start $unit; sleep 1")]),
    step("client-idle", &[(Idle, "client || :; sleep 1")]),
    step("restart", &[(Serving, "systemctl restart $unit"), (Serving, "monitor")]),
    step("stop", &[(Serving, "systemctl stop $unit; sleep 6"), (Serving, "monitor")]),
    step("maintenance", &[(Serving, "maintenance true"), (Serving, "edit"), (Serving, "maintenance false")]),
    step(
        "remove",
        &[(Serving, "configure_nothing"), (Idle, "configure_address"), (Idle, "systemctl start $unit")],
    ),
];

/// Returns all steps in a random order. What one leaves behind meets the next.
pub fn draw(rng: &mut Rng) -> Vec<&'static Step> {
    let mut left = Vec::from_iter(&ALL);
    Vec::from_iter((1..=ALL.len()).rev().map(|count| left.swap_remove(rng.below(count))))
}

pub fn named(name: &str) -> Result<&'static Step, String> {
    let names = Vec::from_iter(ALL.iter().map(|step| step.name)).join(", ");
    ALL.iter().find(|step| step.name == name).ok_or(format!("expected one of {names}"))
}
