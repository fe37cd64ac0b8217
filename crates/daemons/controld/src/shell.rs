// SPDX-License-Identifier: GPL-2.0-or-later
//! Starts the controller's core in a process of its own.

use crate::checkup::Examiner;
use crate::core::{Config, Controld, Effect, Event};
use crate::load;
use crate::remote_connections::RemoteConnections;
use agents::option_list;
use messages::core::{EffectId, Service};
use model::ExitCode;
use model::options::Reader;
use model::status::Incarnation;
use runtime::{Daemon, Effects, Environment, Outcomes, command_line};
use std::ffi::OsString;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::Mutex;

/// Which build it is.
const BUILD: &str = concat!("systole-", env!("CARGO_PKG_VERSION"));

struct Machine {
    remote_connections: RemoteConnections,
    examiner: Arc<Mutex<Examiner>>,
    meter: load::Meter,
}

impl Effects<Controld> for Machine {
    fn start(&mut self, id: EffectId, effect: Effect, outcomes: &Outcomes<Event>) {
        match effect {
            Effect::MeasureLoad => {
                if let Ok(mut examiner) = Arc::clone(&self.examiner).try_lock_owned() {
                    let outcomes = outcomes.clone();
                    tokio::task::spawn_local(async move {
                        outcomes.send(id, Event::Checkup(examiner.examine().await))
                    });
                }
                let (outcomes, meter) = (outcomes.clone(), self.meter.clone());
                tokio::task::spawn_blocking(move || outcomes.send(id, Event::Load(meter.read())));
            }
            Effect::FindLockspaces => outcomes.send(id, Event::Lockspaces(crate::checkup::has_lockspaces())),
            effect => self.remote_connections.start(id, effect, outcomes),
        }
    }
}

fn incarnation(environment: &Environment) -> Option<Incarnation> {
    let supervisor = std::os::unix::process::parent_id();
    let boot = match environment.cluster.as_deref() {
        // These nodes share one kernel, and boot by starting their supervisor.
        Some(address) if address.starts_with("local:") => supervisor.to_string(),
        // The kernel draws it at each boot, see random(4).
        _ => std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?.trim().to_owned(),
    };
    Some(Incarnation { boot, supervisor })
}

/// The program `pacemaker-controld`.
pub fn main(args: Vec<OsString>) -> ExitCode {
    let mut environment = Environment::load(Service::Controld.program());
    let metadata = || option_list::of_daemon(Reader::Controller, environment.level.release());
    if let Some(code) = runtime::answer(&args, "metadata", metadata) {
        return code;
    }
    let version = || format!("CRM Version: {} ({BUILD})\n", environment.level.release());
    if let Some(code) = runtime::answer(&args, "version", version) {
        return code;
    }
    let about = "Daemon for coordinating a Pacemaker cluster's response to events";
    if let Err(code) = command_line(Service::Controld, about, [], args, &mut environment) {
        return code;
    }
    let setting = |name: &str| {
        ["PCMK", "HA"].into_iter().find_map(|prefix| std::env::var(format!("{prefix}_{name}")).ok())
    };
    let start_state = setting("node_start_state").map(|state| state.to_ascii_lowercase());
    let compat = environment.compat();
    let config = Config {
        respawned: environment.respawned,
        has_stood_down: environment.has_stood_down,
        incarnation: incarnation(&environment),
        compat,
        uuid: uuid::Uuid::new_v4().to_string(),
        readable_level: Some(environment.host.highest_readable_level().min(compat.ceiling())),
        infrastructure: "corosync".to_owned(),
        have_watchdog: runtime::sbd::locate(&environment.paths).is_some(),
        start_in_standby: match start_state.as_deref() {
            _ if Path::new("/").join(&environment.paths.root).join(model::JOIN_IN_STANDBY_FILE).exists() => {
                Some(true)
            }
            Some("standby") => Some(true),
            Some("online") => Some(false),
            _ => None,
        },
        // Zero and below stand for the default.
        node_action_limit: setting("node_action_limit")
            .and_then(|text| text.trim().parse::<i64>().ok())
            .map(|limit| u32::try_from(limit.max(0)).unwrap_or(u32::MAX)),
    };
    let examiner = Arc::new(Mutex::new(Examiner::new(&environment, config.have_watchdog)));
    let core = Controld::new(config, environment.now());
    runtime::run(
        Daemon::of(Service::Controld),
        &environment,
        core,
        Machine {
            remote_connections: RemoteConnections::new(environment.client_options()),
            examiner,
            meter: load::Meter::default(),
        },
    )
}
