// SPDX-License-Identifier: GPL-2.0-or-later
//! The event loop: waits for one input, feeds it to the core, executes the outputs, and resets the timer.

use crate::alarm::Alarm;
use crate::batch::Batch;
use crate::core_clock::CoreClock;
use crate::group::Group;
use crate::local_time::ZoneWatch;
use crate::log::{Log, Reason};
use crate::run::FIRST_REMOTE_CLIENT;
use crate::self_check::SelfCheck;
use crate::services::{ServiceEvent, Services};
use crate::signals::{self, SignalAction};
use crate::{Clock, Daemon, DaemonNames, Effects, Environment, Outcomes};
use cluster::ClusterEvent;
use ipc::{ListenError, Server, ServerEvent};
use messages::core::{Core, EffectId, Input, Level, Output};
use model::ExitCode;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

/// The time to wait for a previous instance to release the IPC name.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(5);
/// The remote client events queued for the daemon before backpressure applies.
const REMOTE_EVENT_QUEUE_MAX: usize = 16;
/// The timeout for flushing each kind of outgoing message at exit.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// A running daemon.
pub struct Driver<C: Core, E> {
    core: C,
    effects: E,
    clock: Clock,
    core_clock: CoreClock,
    zone: ZoneWatch,
    log: Log,
    /// The core's messages about the present input, which are logged together.
    unlogged: Vec<(Level, String)>,
    server: Server,
    clients: mpsc::Receiver<ServerEvent>,
    guests: mpsc::Receiver<ServerEvent>,
    services: Services,
    group: Group,
    batch: Batch,
    outcomes: Outcomes<C::Event>,
    outcomes_in: mpsc::UnboundedReceiver<(EffectId, C::Event)>,
    signals: mpsc::Receiver<SignalAction>,
    alarm: Alarm,
    exit: Option<ExitCode>,
}

impl<C: Core, E: Effects<C>> Driver<C, E> {
    /// Starts the IPC server, and begins connecting to the cluster and the other daemons.
    pub async fn start(
        guise: DaemonNames,
        daemon: Daemon,
        environment: &Environment,
        core: C,
        mut effects: E,
        log: Log,
    ) -> Result<Driver<C, E>, ExitCode> {
        let fatal = |text: String| {
            log.write("shell", Level::Critical, &text);
            ExitCode::FATAL
        };
        let signals =
            signals::listen().map_err(|error| fatal(format!("Cannot install signal handlers: {error}")))?;
        let alarm = Alarm::new().map_err(|error| fatal(format!("Cannot create a timer: {error}")))?;
        let (mut server, clients) = Server::new(environment.server_options());
        for name in guise.ipc_names {
            listen(&mut server, name).await.map_err(|error| fatal(format!("Cannot start: {error}")))?;
        }
        let (sender, outcomes_in) = mpsc::unbounded_channel();
        let (guest, guests) = mpsc::channel(REMOTE_EVENT_QUEUE_MAX);
        effects.begin(guest);
        let group = match daemon.service.group().filter(|_| daemon.cluster) {
            Some(group) => {
                let layer = environment.cluster.as_deref().unwrap_or("corosync");
                log.write("shell", Level::Notice, &format!("Connecting to {layer} cluster layer"));
                Group::join(environment, group)
            }
            None => Group::Alone,
        };
        let text = format!("Pacemaker {} successfully started and accepting connections", guise.description);
        log.write("shell", Level::Notice, &text);
        Ok(Driver {
            core,
            effects,
            clock: environment.clock,
            core_clock: CoreClock::default(),
            zone: ZoneWatch::new(environment),
            log,
            unlogged: Vec::new(),
            server,
            clients,
            guests,
            services: Services::start(daemon.clients_of, &environment.client_options()),
            group,
            batch: Batch::default(),
            outcomes: Outcomes(sender),
            outcomes_in,
            signals,
            alarm,
            exit: None,
        })
    }

    /// Runs until the core exits.
    pub async fn run(mut self) -> ExitCode {
        let mut self_check = SelfCheck::default();
        self.drain();
        loop {
            if let Some(code) = self.exit {
                return self.end(code).await;
            }
            if let Some(violation) =
                self_check.run(std::time::Instant::now(), || self.core.check_invariants())
            {
                self.log.write("shell", Level::Error, &format!("Inconsistent state (bug): {violation}"));
            }
            self.step().await;
            self.drain();
        }
    }

    /// Waits for one input, and feeds it to the core.
    async fn step(&mut self) {
        let alarm = self.core.next_timeout().and_then(|deadline| self.core_clock.alarm(deadline));
        let alarm = alarm.map(|instant| self.clock.std_instant(instant));
        let input = tokio::select! {
            Some((effect, event)) = self.outcomes_in.recv() => Input::Done { effect, event },
            Some(event) = self.clients.recv() => from_client(event),
            Some(event) = self.guests.recv() => from_client(event),
            (service, event) = self.services.next() => {
                if matches!(event, ServiceEvent::Down) {
                    let text = format!("Connection to {} closed", service.ipc_name());
                    self.log.write("shell", Level::Error, &text);
                }
                from_service(service, event)
            }
            event = self.group.next() => match from_cluster(event, &self.log) {
                Some(input) => input,
                // A respawn would fail too; this code makes pacemakerd stop the node.
                None => return self.exit = Some(ExitCode::FATAL),
            },
            Some(requested) = self.signals.recv() => match requested {
                SignalAction::End => Input::Shutdown,
                SignalAction::Log { debug } => {
                    self.log.set_debug(debug);
                    return self.log.set_recording(debug);
                }
                SignalAction::ReopenLog => return self.log.reopen(),
                SignalAction::Record => return self.log.write_blackbox(Reason::Asked),
            },
            expired = self.alarm.wait(alarm) => match expired {
                Ok(()) => Input::Tick,
                Err(error) => {
                    self.log.write("shell", Level::Critical, &format!("Cannot wait for the timer: {error}"));
                    return self.exit = Some(ExitCode::OSERR);
                }
            },
            () = self.batch.ready() => return self.send_batch(),
        };
        if let Some(zone) = self.zone.changed() {
            self.core.set_time_zone(zone);
        }
        let mut now = self.clock.now_with_recent_cpu();
        now.instant = self.core_clock.advance(now.instant, &input);
        self.core.handle(now, input);
    }

    fn drain(&mut self) {
        while let Some(output) = self.core.poll() {
            // After `Exit`, only effects and log messages are still executed.
            if self.exit.is_none() || matches!(output, Output::Effect { .. } | Output::Log { .. }) {
                self.perform(output);
            }
        }
        self.write_log();
        if self.batch.is_overdue(Instant::now()) {
            self.send_batch();
        }
    }

    fn perform(&mut self, output: Output<C::Effect>) {
        match output {
            Output::Respond { client, message, .. } | Output::Event { client, message }
                if client.0 >= FIRST_REMOTE_CLIENT =>
            {
                self.effects.send_to_remote_client(client, message);
            }
            Output::Disconnect { client } if client.0 >= FIRST_REMOTE_CLIENT => {
                self.effects.disconnect_remote_client(client)
            }
            Output::Respond { client, request, message } => self.server.respond(client, request, message),
            Output::Event { client, message } => self.server.event(client, message),
            Output::Disconnect { client } => self.server.disconnect(client),
            Output::Call { service, call, respond, message } => {
                self.services.call(service, call, respond, message);
            }
            Output::Send { to, message } => {
                let deadline = Instant::now() + self.effects.send_delay(&message);
                self.batch.push(to, message, deadline);
            }
            Output::Log { level, text } => self.unlogged.push((level, text)),
            Output::Effect { id, effect } => {
                // An effect may block or end the process, so it overtakes neither a message nor the log.
                self.write_log();
                if self.batch.is_due(Instant::now()) {
                    self.send_batch();
                }
                self.effects.start(id, effect, &self.outcomes);
            }
            Output::Exit { code } => self.exit = Some(code),
        }
    }

    fn write_log(&mut self) {
        self.log.write_all("core", std::mem::take(&mut self.unlogged));
    }

    fn send_batch(&mut self) {
        for (to, message) in self.batch.take() {
            if let Err(problem) = self.group.queue(to.as_ref(), &message) {
                let text = format!("Could not send <{}> to the cluster: {problem}", message.name());
                self.log.write("shell", Level::Warning, &text);
            }
        }
        self.group.release();
    }

    async fn end(mut self, code: ExitCode) -> ExitCode {
        self.send_batch();
        let _ = timeout(FLUSH_TIMEOUT, self.group.flush()).await;
        let _ = timeout(FLUSH_TIMEOUT, self.services.flush()).await;
        // The core takes no more input, so connection tasks must not block on this channel.
        self.clients.close();
        self.server.close(FLUSH_TIMEOUT).await;
        code
    }
}

async fn listen(server: &mut Server, name: &'static str) -> Result<(), ListenError> {
    let deadline = Instant::now() + LISTEN_TIMEOUT;
    loop {
        match server.listen(name) {
            Err(ListenError::InUse(_)) if Instant::now() < deadline => {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            result => return result,
        }
    }
}

fn from_client<E>(event: ServerEvent) -> Input<E> {
    match event {
        ServerEvent::Connected { client, channel, credentials } => {
            Input::ClientConnected { client, channel, credentials }
        }
        ServerEvent::Message { client, request, wants_response, message } => {
            Input::ClientMessage { client, request, wants_response, message }
        }
        ServerEvent::Gone { client } => Input::ClientGone { client },
    }
}

fn from_service<E>(service: messages::core::Service, event: ServiceEvent) -> Input<E> {
    match event {
        ServiceEvent::Up => Input::ServiceUp { service },
        ServiceEvent::Down => Input::ServiceDown { service },
        ServiceEvent::Response { call, message } => Input::ServiceResponse { service, call, message },
        ServiceEvent::Event(message) => Input::ServiceEvent { service, message },
    }
}

/// Converts a cluster event; `None` if the configuration prevents joining.
fn from_cluster<E>(event: ClusterEvent, log: &Log) -> Option<Input<E>> {
    Some(match event {
        ClusterEvent::Joined { local } => Input::ClusterJoined { local },
        ClusterEvent::Named { name } => Input::ClusterNamed { name },
        ClusterEvent::QuorumUnknown => Input::QuorumUnknown,
        ClusterEvent::Membership(membership) => Input::Membership(membership),
        ClusterEvent::Message { from, message } => Input::ClusterMessage { from, message },
        ClusterEvent::Lost { reason } => {
            log.write("shell", Level::Error, &format!("Lost connection to the cluster layer: {reason}"));
            Input::ClusterLost
        }
        ClusterEvent::Misconfigured { reason } => {
            log.write("shell", Level::Critical, &format!("Cannot join the cluster: {reason}"));
            return None;
        }
    })
}
