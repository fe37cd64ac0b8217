// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs `pacemaker-remoted`: parses the command line, and connects the core to agents and the network.

use crate::agents::Agents;
use crate::core::remoted::{Config, Effect, Event, Remoted};
use crate::links::Links;
use crate::pid1;
use clap::Arg;
use messages::core::{EffectId, Service};
use model::ExitCode;
use remote::Settings;
use runtime::{Daemon, DaemonNames, Effects, Environment, Outcomes, Paths, command_line};
use std::ffi::OsString;

const GUISE: DaemonNames = DaemonNames {
    program: "pacemaker-remoted",
    description: "remote executor",
    ipc_names: &["lrmd", "cib_ro", "cib_rw", "cib_shm", "attrd", "stonith-ng", "crmd", "pacemakerd"],
};

/// Runs the daemon until it exits. `args[0]` is the program name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    if let Some(code) = pid1::run_as_init(&args) {
        return code;
    }
    let mut environment = Environment::load(GUISE.program);
    let port = Arg::new("port")
        .short('p')
        .long("port")
        .value_name("PORT")
        .value_parser(clap::value_parser!(u16).range(1..))
        .help("Port to listen on (defaults to 3121)");
    let about = "Resource agent executor daemon for Pacemaker Remote nodes";
    let options = match command_line(Service::Execd, about, [port], args, &mut environment) {
        Ok(options) => options,
        Err(code) => return code,
    };
    let mut settings = Settings::load();
    if let Some(port) = options.get_one::<u16>("port") {
        settings.port = Some(*port);
    }
    let start_state = ["PCMK", "HA"]
        .into_iter()
        .find_map(|prefix| std::env::var(format!("{prefix}_node_start_state")).ok());
    let (agents, orphans) = Agents::new(&environment, GUISE.program);
    let sbd = Some(runtime::sbd::state(&environment.paths));
    let compat = environment.compat();
    let sbd_limit =
        Some(compat.ceiling()).filter(|limit| *limit < model::CompatLevel::NEWEST && !compat.is_pinned());
    let config = Config { node_name: environment.local_node_name(), start_state, orphans, sbd, sbd_limit };
    let core = Remoted::new(config, environment.now()).with_watches().with_instances(agents.instances());
    let machine = Machine { agents, links: Links::default(), settings, paths: environment.paths.clone() };
    let daemon = Daemon { service: Service::Execd, clients_of: &[], cluster: false };
    runtime::run_as(GUISE, daemon, &environment, core, machine)
}

struct Machine {
    agents: Agents,
    links: Links,
    settings: Settings,
    paths: Paths,
}

impl Effects<Remoted> for Machine {
    fn start(&mut self, id: EffectId, effect: Effect, outcomes: &Outcomes<Event>) {
        match effect {
            Effect::Agent(effect) => {
                let outcomes = outcomes.clone();
                self.agents.start(id, effect, move |id, event| outcomes.send(id, Event::Agent(event)));
            }
            Effect::InspectSbd => outcomes.send(id, Event::SbdInspected(runtime::sbd::state(&self.paths))),
            Effect::Listen => self.links.listen(id, self.settings.clone(), self.paths.clone(), outcomes),
            Effect::StopListening => self.links.stop_listening(),
            Effect::Send { to, message } => self.links.send(to, message),
            Effect::Close { on } => self.links.disconnect(on),
        }
    }
}
