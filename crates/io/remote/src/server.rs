// SPDX-License-Identifier: GPL-2.0-or-later
//! A TCP listener for remote clients. It limits the number of unauthenticated and of authenticated connections; a
//! [`Host`] authenticates clients and handles their messages.

use crate::Connection;
use std::collections::BTreeMap;
use std::future::Future;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use xml::Element;

/// The maximum number of unauthenticated connections. Further ones wait in the listen backlog.
const STRANGERS_MAX: usize = 64;
/// The maximum number of authenticated connections. Further ones are refused.
const GUESTS_MAX: usize = 1000;
/// The time that a client has to read its queued messages when the server closes the connection.
const FAREWELL: Duration = Duration::from_secs(5);

/// A daemon's callbacks for a remote listener.
pub trait Host: Send + Sync + 'static {
    /// The identity of an authenticated client.
    type Guest: Send;

    /// Reports the bound address, or the reason why binding failed.
    fn listening(&self, outcome: Result<SocketAddr, String>);

    /// Authenticates a new connection. Must apply a timeout, because it occupies one of a limited number of slots.
    fn admit(
        &self,
        stream: TcpStream,
        from: SocketAddr,
    ) -> impl Future<Output = Result<(Connection, Self::Guest), String>> + Send;

    /// Reports an authenticated client, which `link` identifies in later calls.
    fn connected(&self, link: u64, from: SocketAddr, guest: Self::Guest) -> impl Future<Output = ()> + Send;

    /// Handles a client's message. Nothing more is read from that client until this completes.
    fn said(&self, link: u64, message: Element) -> impl Future<Output = ()> + Send;

    /// Reports that a client's connection has closed.
    fn gone(&self, link: u64, reason: String) -> impl Future<Output = ()> + Send;
}

type Mouths = Arc<Mutex<BTreeMap<u64, mpsc::UnboundedSender<Element>>>>;

/// A remote listener and its connections.
#[derive(Debug, Default)]
pub struct Guests {
    /// The send queue of each connection.
    mouths: Mouths,
    listener: Option<JoinHandle<()>>,
}

impl Guests {
    /// Starts listening, and numbers connections from `first`. An `address` of `None` means all local addresses.
    pub fn receive<H: Host>(&mut self, address: Option<String>, port: u16, first: u64, host: H) {
        self.stop_listening();
        let (mouths, host) = (Arc::clone(&self.mouths), Arc::new(host));
        self.listener = Some(tokio::spawn(async move {
            match bind(address.as_deref(), port).await {
                Ok((listener, address)) => {
                    host.listening(Ok(address));
                    welcome(&listener, first, &host, &mouths).await;
                }
                Err(reason) => host.listening(Err(reason)),
            }
        }));
    }

    /// Stops accepting connections. Existing ones stay open.
    pub fn stop_listening(&mut self) {
        if let Some(listener) = self.listener.take() {
            listener.abort();
        }
    }

    /// Whether a connection with this ID is open.
    pub fn has(&self, link: u64) -> bool {
        lock(&self.mouths).contains_key(&link)
    }

    /// Queues a message for a client.
    pub fn send(&self, to: u64, message: Element) {
        if let Some(mouth) = lock(&self.mouths).get(&to) {
            // A closed connection is reported by its own task.
            let _ = mouth.send(message);
        }
    }

    /// Closes a connection after flushing its queue.
    pub fn hang_up(&self, on: u64) {
        lock(&self.mouths).remove(&on);
    }

    /// Closes all connections after flushing their queues.
    pub fn hang_up_on_all(&self) {
        lock(&self.mouths).clear();
    }
}

impl Drop for Guests {
    fn drop(&mut self) {
        self.stop_listening();
    }
}

fn lock(mouths: &Mouths) -> MutexGuard<'_, BTreeMap<u64, mpsc::UnboundedSender<Element>>> {
    mouths.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Binds the first usable address of `name`, or the wildcard address for `None`. Prefers IPv6, which also accepts
/// IPv4.
async fn bind(name: Option<&str>, port: u16) -> Result<(TcpListener, SocketAddr), String> {
    let mut addresses: Vec<SocketAddr> = match name {
        None => vec![([0_u16; 8], port).into(), ([0_u8; 4], port).into()],
        Some(name) => match lookup_host((name, port)).await {
            Ok(found) => found.collect(),
            Err(error) => return Err(format!("cannot resolve listen address '{name}': {error}")),
        },
    };
    addresses.sort_by_key(|address| !address.is_ipv6());
    let mut reason = "no address to listen on".to_owned();
    for address in addresses {
        match TcpListener::bind(address).await {
            Ok(listener) => return Ok((listener, address)),
            Err(error) => reason = format!("cannot listen on {address}: {error}"),
        }
    }
    Err(reason)
}

async fn welcome<H: Host>(listener: &TcpListener, first: u64, host: &Arc<H>, mouths: &Mouths) {
    let strangers = Arc::new(Semaphore::new(STRANGERS_MAX));
    let mut next = first;
    loop {
        let Ok(seat) = Arc::clone(&strangers).acquire_owned().await else { return };
        let (stream, from) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                // Probably out of descriptors: keep serving existing clients.
                tracing::warn!("Could not accept a remote connection: {error}");
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        // Report IPv4-mapped addresses as IPv4.
        let from = SocketAddr::new(from.ip().to_canonical(), from.port());
        let link = next;
        next += 1;
        let (host, mouths) = (Arc::clone(host), Arc::clone(mouths));
        tokio::spawn(async move {
            let admitted = host.admit(stream, from).await;
            drop(seat);
            match admitted {
                Ok((connection, guest)) if lock(&mouths).len() < GUESTS_MAX => {
                    serve(link, from, connection, guest, &*host, &mouths).await;
                }
                Ok(_) => {
                    tracing::error!("Refused a remote client from {from}: limit of {GUESTS_MAX} reached")
                }
                Err(reason) => tracing::error!("Refused a remote client from {from}: {reason}"),
            }
        });
    }
}

/// Serves a connection until it closes.
async fn serve<H: Host>(
    link: u64,
    from: SocketAddr,
    mut connection: Connection,
    guest: H::Guest,
    host: &H,
    mouths: &Mouths,
) {
    let (mouth, mut said) = mpsc::unbounded_channel();
    lock(mouths).insert(link, mouth);
    host.connected(link, from, guest).await;
    let reason = loop {
        tokio::select! {
            message = connection.next_message() => match message {
                Ok(message) => host.said(link, message).await,
                Err(end) => break end.to_string(),
            },
            message = said.recv() => match message {
                Some(message) => if let Err(end) = connection.send(&message) { break end.to_string() },
                None => {
                    let _ = tokio::time::timeout(FAREWELL, connection.close()).await;
                    break "connection closed by the local node".to_owned();
                }
            },
        }
    };
    lock(mouths).remove(&link);
    host.gone(link, reason).await;
}
