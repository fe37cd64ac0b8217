// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the executor: parses the command line, and connects the core to the agents.

use crate::agents::Agents;
use crate::core::{Config, Effect, Event, Executor};
use messages::core::{EffectId, Service};
use model::ExitCode;
use runtime::{Daemon, Effects, Environment, Outcomes, command_line};
use std::ffi::OsString;

/// Runs the daemon until it exits. `args[0]` is the program name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    let mut environment = Environment::load(Service::Execd.program());
    if let Err(code) =
        command_line(Service::Execd, "Daemon for executing resource agents", [], args, &mut environment)
    {
        return code;
    }
    let (agents, orphans) = Agents::new(&environment, Service::Execd.program());
    let node_name = environment.node_name.clone().unwrap_or_default();
    let core = Executor::new(Config { node_name, orphans }, environment.now())
        .with_watches()
        .with_instances(agents.instances());
    runtime::run(Daemon::of(Service::Execd), &environment, core, agents)
}

impl Effects<Executor> for Agents {
    fn start(&mut self, id: EffectId, effect: Effect, outcomes: &Outcomes<Event>) {
        let outcomes = outcomes.clone();
        Agents::start(self, id, effect, move |id, event| outcomes.send(id, event));
    }
}
