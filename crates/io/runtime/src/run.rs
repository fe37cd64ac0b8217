// SPDX-License-Identifier: GPL-2.0-or-later
//! The entry point for a daemon's `main`.

use crate::Environment;
use crate::driver::Driver;
use crate::log::Log;
use ipc::ServerEvent;
use messages::core::{ClientId, Core, EffectId, Level, Service};
use model::ExitCode;
use std::time::Duration;
use tokio::sync::mpsc;
use xml::Element;

/// Limits how long the exit waits for a hung log.
const LOG_FLUSH_TIMEOUT: Duration = Duration::from_secs(5);
/// One thread for blocking work is started early, and all are kept. Tokio panics if it has none and cannot start one, as when a
/// service has exhausted the machine's processes.
const THREAD_LIFETIME: Duration = Duration::from_secs(u32::MAX as u64);

/// A daemon and the connections that it needs.
#[derive(Clone, Copy, Debug)]
pub struct Daemon {
    pub service: Service,
    /// The daemons to connect to.
    pub clients_of: &'static [Service],
    /// Whether to join the daemon's cluster group.
    pub cluster: bool,
}

impl Daemon {
    /// The standard connections of a daemon on a cluster node.
    pub const fn of(service: Service) -> Daemon {
        Daemon { service, clients_of: service.clients_of(), cluster: service.group().is_some() }
    }

    /// Drops the connections to other local daemons if `stands_alone` is true.
    pub fn alone(self, stands_alone: bool) -> Daemon {
        if stands_alone { Daemon { clients_of: &[], ..self } } else { self }
    }
}

/// The names under which a daemon runs.
#[derive(Clone, Copy, Debug)]
pub struct DaemonNames {
    /// The executable's name.
    pub program: &'static str,
    /// The daemon's description in log messages.
    pub description: &'static str,
    /// The IPC names to listen on.
    pub ipc_names: &'static [&'static str],
}

impl DaemonNames {
    /// The standard names on a cluster node.
    const fn of(service: Service) -> DaemonNames {
        DaemonNames {
            program: service.program(),
            description: description(service),
            ipc_names: service.ipc_names(),
        }
    }
}

/// Executes a daemon's own effects.
///
/// Called inside a current-thread Tokio runtime with a local task set: [`tokio::spawn`] and
/// [`tokio::task::spawn_local`] work, blocking does not (use [`tokio::task::spawn_blocking`]).
pub trait Effects<C: Core> {
    /// Starts an effect without blocking. Results go to `outcomes`, immediately or later.
    fn start(&mut self, id: EffectId, effect: C::Effect, outcomes: &Outcomes<C::Event>);

    /// Called once, before any other method. A daemon with remote clients sends their events to `guests`, using
    /// client IDs from [`FIRST_REMOTE_CLIENT`] up.
    fn begin(&mut self, guests: mpsc::Sender<ServerEvent>) {
        drop(guests);
    }

    /// Returns how long a cluster message may wait, so that it is sent together with others. Called once for each
    /// message, in order. Messages keep their order: one that must not wait takes all earlier ones with it.
    fn send_delay(&mut self, _message: &Element) -> Duration {
        Duration::ZERO
    }

    /// Sends a message to a remote client.
    fn send_to_remote_client(&mut self, _guest: ClientId, _message: Element) {}

    /// Disconnects a remote client.
    fn disconnect_remote_client(&mut self, _guest: ClientId) {}
}

/// The lowest ID of remote clients. Local IPC clients have smaller ones.
pub const FIRST_REMOTE_CLIENT: u64 = 1 << 62;

/// The channel that returns effect results to the core. Cheap to clone.
#[derive(Debug)]
pub struct Outcomes<E>(pub(crate) mpsc::UnboundedSender<(EffectId, E)>);

impl<E> Clone for Outcomes<E> {
    fn clone(&self) -> Outcomes<E> {
        Outcomes(self.0.clone())
    }
}

impl<E> Outcomes<E> {
    /// Sends a result to the core. It is discarded if the daemon has exited.
    pub fn send(&self, id: EffectId, event: E) {
        let _ = self.0.send((id, event));
    }
}

/// Runs a daemon, and returns its exit code.
pub fn run<C: Core, E: Effects<C>>(
    daemon: Daemon,
    environment: &Environment,
    core: C,
    effects: E,
) -> ExitCode {
    run_as(DaemonNames::of(daemon.service), daemon, environment, core, effects)
}

/// Runs a daemon under non-standard names, and returns its exit code.
pub fn run_as<C: Core, E: Effects<C>>(
    guise: DaemonNames,
    daemon: Daemon,
    environment: &Environment,
    core: C,
    effects: E,
) -> ExitCode {
    let program = guise.program;
    if environment.is_subdaemon {
        // Detach from pacemakerd's terminal. This fails only if the process already leads its group.
        let _ = nix::unistd::setsid();
    }
    raise_file_limit();
    let log = Log::open(&environment.log, &environment.local_node_name(), program);
    log.detach();
    log.capture_tracing();
    log_panics(&log);
    crate::core_files::enable(daemon.service, &environment.paths, &log);
    log.write("shell", Level::Notice, &format!("Starting Pacemaker {}", guise.description));
    let runtime = match tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .thread_keep_alive(THREAD_LIFETIME)
        .build()
    {
        Ok(runtime) => runtime,
        Err(error) => {
            log.write("shell", Level::Critical, &format!("Cannot start: {error}"));
            return ExitCode::OSERR;
        }
    };
    runtime.spawn_blocking(|| {});
    let (tasks, paths) = (tokio::task::LocalSet::new(), environment.paths.clone());
    let code = runtime.block_on(tasks.run_until(async {
        match Driver::start(guise, daemon, environment, core, effects, log.clone()).await {
            Ok(driver) => driver.run().await,
            Err(code) => code,
        }
    }));
    if code == ExitCode::PANIC
        && let Err(error) = crate::panic_request::leave(&paths)
    {
        let text = format!("Cannot leave the panic request in {}: {error}", paths.run.display());
        log.write("shell", Level::Error, &text);
    }
    drop(tasks);
    // A blocked effect must not delay the exit.
    runtime.shutdown_background();
    let status = format!("with status {} ({})", code.value(), code.as_str());
    log.write("shell", Level::Info, &format!("Exiting {program} | {status}"));
    // The exit with this code is the request for a reset.
    log.flush(if code == ExitCode::PANIC { Duration::ZERO } else { LOG_FLUSH_TIMEOUT });
    code
}

/// Installs a panic hook that writes to the log, for bug reports.
fn log_panics(log: &Log) {
    let (log, usual) = (log.clone(), std::panic::take_hook());
    std::panic::set_hook(Box::new(move |panic| {
        log.write("shell", Level::Critical, &format!("Internal error (bug): {panic}"));
        usual(panic);
    }));
}

/// Raises the open file limit, because each client needs several descriptors. It stays moderate because agents
/// inherit it, and may iterate over all possible descriptors.
fn raise_file_limit() {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    const WANTED: u64 = 8192;
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE)
        && soft < WANTED.min(hard)
    {
        // A failure only reduces the number of clients that can be served.
        let _ = setrlimit(Resource::RLIMIT_NOFILE, WANTED.min(hard), hard);
    }
}

/// A daemon's description in Pacemaker's log messages.
const fn description(service: Service) -> &'static str {
    match service {
        Service::Pacemakerd => "daemon",
        Service::Based => "CIB manager",
        Service::Fenced => "fencer",
        Service::Execd => "local executor",
        Service::Attrd => "node attribute manager",
        Service::Schedulerd => "scheduler",
        Service::Controld => "controller",
    }
}
