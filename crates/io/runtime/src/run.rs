// SPDX-License-Identifier: GPL-2.0-or-later
//! What a daemon's `main` calls.

use crate::Environment;
use crate::driver::Driver;
use crate::log::Log;
use ipc::ServerEvent;
use messages::core::{ClientId, Core, EffectId, Level, Service};
use model::ExitCode;
use tokio::sync::mpsc;
use xml::Element;

/// Which daemon it is, and what it needs.
#[derive(Clone, Copy, Debug)]
pub struct Daemon {
    /// What it serves.
    pub service: Service,
    /// The daemons it is a client of.
    pub clients_of: &'static [Service],
    /// Whether it talks with its like on other nodes.
    pub cluster: bool,
}

impl Daemon {
    /// A daemon among its like.
    pub const fn of(service: Service) -> Daemon {
        Daemon { service, clients_of: service.clients_of(), cluster: service.group().is_some() }
    }

    /// The same without the others, if it is told to stand alone.
    pub fn alone(self, stands_alone: bool) -> Daemon {
        if stands_alone { Daemon { clients_of: &[], ..self } } else { self }
    }
}

/// What a daemon goes by.
#[derive(Clone, Copy, Debug)]
pub struct Guise {
    /// The file name of its program.
    pub program: &'static str,
    /// What the log calls it.
    pub description: &'static str,
    /// The names of its sockets.
    pub ipc_names: &'static [&'static str],
}

impl Guise {
    /// As on any cluster node.
    const fn of(service: Service) -> Guise {
        Guise {
            program: service.program(),
            description: description(service),
            ipc_names: service.ipc_names(),
        }
    }
}

/// How to do what only one daemon does.
///
/// Called inside a current-thread Tokio runtime with a local task set: [`tokio::spawn`] and [`tokio::task::spawn_local`]
/// work, blocking does not (use [`tokio::task::spawn_blocking`]).
pub trait Effects<C: Core> {
    /// Starts an effect. Must not block; what becomes of it is sent to `outcomes`, now or later.
    fn start(&mut self, id: EffectId, effect: C::Effect, outcomes: &Outcomes<C::Event>);

    /// Called once, before anything else. Clients may also come by another way than this machine's sockets: `guests` is told of them
    /// as of others. Their numbers begin with [`FIRST_GUEST`].
    fn begin(&mut self, guests: mpsc::Sender<ServerEvent>) {
        drop(guests);
    }

    /// Says something to such a client.
    fn tell_guest(&mut self, _guest: ClientId, _message: Element) {}

    /// Hangs up on such a client.
    fn dismiss_guest(&mut self, _guest: ClientId) {}
}

/// The first number of clients that do not come by this machine's sockets.
pub const FIRST_GUEST: u64 = 1 << 62;

/// Where the outcomes of effects go. Cheap to clone.
#[derive(Debug)]
pub struct Outcomes<E>(pub(crate) mpsc::UnboundedSender<(EffectId, E)>);

impl<E> Clone for Outcomes<E> {
    fn clone(&self) -> Outcomes<E> {
        Outcomes(self.0.clone())
    }
}

impl<E> Outcomes<E> {
    /// Tells the core. After the daemon's end, nobody listens.
    pub fn send(&self, id: EffectId, event: E) {
        let _ = self.0.send((id, event));
    }
}

/// Runs a daemon to its end, and says what its process should exit with.
pub fn run<C: Core, E: Effects<C>>(
    daemon: Daemon,
    environment: &Environment,
    core: C,
    effects: E,
) -> ExitCode {
    run_as(Guise::of(daemon.service), daemon, environment, core, effects)
}

/// The same for one that is not called as it usually is.
pub fn run_as<C: Core, E: Effects<C>>(
    guise: Guise,
    daemon: Daemon,
    environment: &Environment,
    core: C,
    effects: E,
) -> ExitCode {
    let program = guise.program;
    if environment.is_subdaemon {
        // So that what ends pacemakerd's terminal does not end this. It fails only where it is done already.
        let _ = nix::unistd::setsid();
    }
    raise_file_limit();
    let log = Log::open(&environment.log, &environment.local_node_name(), program);
    log.adopt_libraries();
    tell_of_panics(&log);
    crate::core_files::enable(daemon.service, &environment.paths, &log);
    log.write("shell", Level::Notice, &format!("Starting Pacemaker {}", guise.description));
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            log.write("shell", Level::Critical, &format!("Cannot start: {error}"));
            return ExitCode::OSERR;
        }
    };
    let tasks = tokio::task::LocalSet::new();
    let code = runtime.block_on(tasks.run_until(async {
        match Driver::start(guise, daemon, environment, core, effects, log.clone()).await {
            Ok(driver) => driver.run().await,
            Err(code) => code,
        }
    }));
    drop(tasks);
    // An effect that still blocks must not keep the process.
    runtime.shutdown_background();
    let status = format!("with status {} ({})", code.value(), code.as_str());
    log.write("shell", Level::Info, &format!("Exiting {program} | {status}"));
    code
}

/// A mistake of ours leaves a trace that those who mend it can use.
fn tell_of_panics(log: &Log) {
    let (log, usual) = (log.clone(), std::panic::take_hook());
    std::panic::set_hook(Box::new(move |panic| {
        log.write("shell", Level::Critical, &format!("This should not happen: {panic}"));
        usual(panic);
    }));
}

/// Every client needs several descriptors; the usual limit is for programs with few. Not raised to the last: agents that
/// inherit it may go through all there could be.
fn raise_file_limit() {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    const WANTED: u64 = 8192;
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE)
        && soft < WANTED.min(hard)
    {
        // Without it, fewer clients can be served.
        let _ = setrlimit(Resource::RLIMIT_NOFILE, WANTED.min(hard), hard);
    }
}

/// What Pacemaker's log calls a daemon.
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
