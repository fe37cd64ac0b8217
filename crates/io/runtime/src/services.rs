// SPDX-License-Identifier: GPL-2.0-or-later
//! Client connections to the other local daemons, with automatic reconnection.

use ipc::{Client, ClientEvent, ClientOptions, ConnectError};
use messages::core::Service;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use xml::Element;

/// The initial reconnect backoff, which doubles up to [`BACKOFF_MAX`].
const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// The events queued for the core before backpressure applies.
const EVENT_QUEUE_MAX: usize = 64;

/// An event on the connection to another daemon.
#[derive(Debug)]
pub enum ServiceEvent {
    /// The connection is established.
    Up,
    /// The connection is lost.
    Down,
    /// The response to a call.
    Response { call: i32, message: Element },
    /// A notification or an asynchronous reply.
    Event(Element),
}

#[derive(Debug)]
enum Command {
    Call {
        /// The connection generation, so that a stale request is not sent after a reconnect.
        connection: u64,
        call: i32,
        respond: bool,
        message: Element,
    },
    Flush(oneshot::Sender<()>),
}

#[derive(Debug)]
struct Link {
    commands: mpsc::UnboundedSender<Command>,
    /// The last connection generation reported to the core.
    connection: u64,
    up: bool,
}

/// The connections to all daemons that this one uses.
#[derive(Debug)]
pub struct Services {
    links: BTreeMap<Service, Link>,
    events: mpsc::Receiver<(Service, ServiceEvent)>,
}

impl Services {
    /// Starts connecting, in the background.
    pub fn start(services: &[Service], options: &ClientOptions) -> Services {
        let (sender, events) = mpsc::channel(EVENT_QUEUE_MAX);
        let link = |service: &Service| {
            let (commands, queue) = mpsc::unbounded_channel();
            tokio::spawn(keep_connected(
                *service,
                ClientOptions { takes_deltas: true, ..options.clone() },
                queue,
                sender.clone(),
            ));
            (*service, Link { commands, connection: 0, up: false })
        };
        Services { links: services.iter().map(link).collect(), events }
    }

    /// Waits for the next event; never completes if there are no services. Cancel-safe.
    pub async fn next(&mut self) -> (Service, ServiceEvent) {
        let Some((service, event)) = self.events.recv().await else {
            return std::future::pending().await;
        };
        if let Some(link) = self.links.get_mut(&service) {
            match event {
                ServiceEvent::Up => {
                    link.connection += 1;
                    link.up = true;
                }
                ServiceEvent::Down => link.up = false,
                ServiceEvent::Response { .. } | ServiceEvent::Event(_) => {}
            }
        }
        (service, event)
    }

    /// Queues a request. It is dropped if the daemon is down, even if the core does not know that yet.
    pub fn call(&mut self, service: Service, call: i32, respond: bool, message: Element) {
        if let Some(link) = self.links.get(&service).filter(|link| link.up) {
            let _ = link.commands.send(Command::Call { connection: link.connection, call, respond, message });
        }
    }

    /// Waits until all queued requests have been sent.
    pub async fn flush(&mut self) {
        for link in self.links.values().filter(|link| link.up) {
            let (done, is_done) = oneshot::channel();
            if link.commands.send(Command::Flush(done)).is_ok() {
                let _ = is_done.await;
            }
        }
    }
}

async fn keep_connected(
    service: Service,
    options: ClientOptions,
    mut commands: mpsc::UnboundedReceiver<Command>,
    events: mpsc::Sender<(Service, ServiceEvent)>,
) {
    let mut pause = BACKOFF_MIN;
    let mut connection = 0;
    let mut last_error = String::new();
    loop {
        match Client::connect(service.ipc_name(), &options).await {
            Ok(client) => {
                (pause, connection) = (BACKOFF_MIN, connection + 1);
                last_error.clear();
                if relay(service, client, connection, &mut commands, &events).await.is_none() {
                    return;
                }
            }
            Err(error) => log_connect_error(service, &error, &mut last_error),
        }
        let retry = tokio::time::sleep(pause);
        tokio::pin!(retry);
        loop {
            tokio::select! {
                () = &mut retry => break,
                // Requests are dropped while disconnected.
                command = commands.recv() => if command.is_none() { return },
            }
        }
        pause = (pause * 2).min(BACKOFF_MAX);
    }
}

/// Logs a connection error: at debug level if the daemon is not running yet, otherwise as a warning, without
/// repeats.
fn log_connect_error(service: Service, error: &ConnectError, last: &mut String) {
    let text = error.to_string();
    match error {
        ConnectError::NotRunning { .. } => tracing::debug!("Waiting for {}: {text}", service.program()),
        _ if text != *last => tracing::warn!("Could not connect to {}: {text}", service.program()),
        _ => {}
    }
    *last = text;
}

/// Relays messages until the connection closes. Returns `None` if the event loop has exited.
async fn relay(
    service: Service,
    mut client: Client,
    connection: u64,
    commands: &mut mpsc::UnboundedReceiver<Command>,
    events: &mpsc::Sender<(Service, ServiceEvent)>,
) -> Option<()> {
    events.send((service, ServiceEvent::Up)).await.ok()?;
    loop {
        tokio::select! {
            command = commands.recv() => match command? {
                Command::Call { connection: meant, call, respond, message } => {
                    if meant != connection {
                        continue;
                    }
                    if let Err(error) = client.send_numbered(call, respond, &message).await {
                        tracing::warn!("Could not send a request to {}: {error}", service.program());
                        break;
                    }
                }
                Command::Flush(done) => drop(done.send(())),
            },
            received = client.next() => {
                let event = match received {
                    Ok(ClientEvent::Response { request, message }) => {
                        ServiceEvent::Response { call: request, message }
                    }
                    Ok(ClientEvent::Event(message)) => ServiceEvent::Event(message),
                    Err(error) => {
                        tracing::info!("Lost {}: {error}", service.program());
                        break;
                    }
                };
                events.send((service, event)).await.ok()?;
            }
        }
    }
    events.send((service, ServiceEvent::Down)).await.ok()
}
