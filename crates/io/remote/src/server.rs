// SPDX-License-Identifier: GPL-2.0-or-later
//! A TCP listener for remote clients. It limits the number of unauthenticated and of authenticated connections; a
//! [`ClientHandler`] authenticates clients and handles their messages.

use crate::Connection;
use std::collections::BTreeMap;
use std::future::Future;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use xml::Element;

/// The maximum number of unauthenticated connections. Further ones wait in the listen backlog.
const UNAUTHENTICATED_MAX: usize = 64;
/// The maximum number of authenticated connections. Further ones are refused.
const CLIENTS_MAX: usize = 1000;
/// The time that a client has to read its queued messages when the server closes the connection.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

/// A daemon's callbacks for a remote listener.
pub trait ClientHandler: Send + Sync + 'static {
    /// The identity of an authenticated client.
    type Identity: Send;

    /// Reports the bound address, or the reason why binding failed.
    fn listening(&self, outcome: Result<SocketAddr, String>);

    /// Authenticates a new connection. Must apply a timeout, because it occupies one of a limited number of slots.
    fn admit(
        &self,
        stream: TcpStream,
        from: SocketAddr,
    ) -> impl Future<Output = Result<(Connection, Self::Identity), String>> + Send;

    /// Reports an authenticated client, which `link` identifies in later calls.
    fn connected(
        &self,
        link: u64,
        from: SocketAddr,
        guest: Self::Identity,
    ) -> impl Future<Output = ()> + Send;

    /// Returns a future that ends, with the reason, when the client has lost its right to the connection.
    fn revocation(&self, _guest: &Self::Identity) -> Pin<Box<dyn Future<Output = String> + Send>> {
        Box::pin(std::future::pending())
    }

    /// Handles a client's message. Nothing more is read from that client until this completes.
    fn on_message(&self, link: u64, message: Element) -> impl Future<Output = ()> + Send;

    /// Reports that a client's connection has closed.
    fn disconnected(&self, link: u64, reason: String) -> impl Future<Output = ()> + Send;
}

type Senders = Arc<Mutex<BTreeMap<u64, mpsc::UnboundedSender<Element>>>>;

/// A remote listener and its connections.
#[derive(Debug, Default)]
pub struct RemoteListener {
    /// The send queue of each connection.
    senders: Senders,
    listener: Option<JoinHandle<()>>,
}

impl RemoteListener {
    /// Starts listening, and numbers connections from `first`. An `address` of `None` means all local addresses.
    pub fn listen<H: ClientHandler>(&mut self, address: Option<String>, port: u16, first: u64, host: H) {
        self.stop_listening();
        let (senders, host) = (Arc::clone(&self.senders), Arc::new(host));
        self.listener = Some(tokio::spawn(async move {
            match bind(address.as_deref(), port).await {
                Ok((listener, address)) => {
                    host.listening(Ok(address));
                    accept_loop(&listener, first, &host, &senders).await;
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
        lock(&self.senders).contains_key(&link)
    }

    /// Queues a message for a client.
    pub fn send(&self, to: u64, message: Element) {
        if let Some(sender) = lock(&self.senders).get(&to) {
            // A closed connection is reported by its own task.
            let _ = sender.send(message);
        }
    }

    /// Closes a connection after flushing its queue.
    pub fn disconnect(&self, on: u64) {
        lock(&self.senders).remove(&on);
    }

    /// Closes all connections after flushing their queues.
    pub fn disconnect_all(&self) {
        lock(&self.senders).clear();
    }
}

impl Drop for RemoteListener {
    fn drop(&mut self) {
        self.stop_listening();
    }
}

fn lock(senders: &Senders) -> MutexGuard<'_, BTreeMap<u64, mpsc::UnboundedSender<Element>>> {
    senders.lock().unwrap_or_else(PoisonError::into_inner)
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

async fn accept_loop<H: ClientHandler>(listener: &TcpListener, first: u64, host: &Arc<H>, senders: &Senders) {
    let unauthenticated = Arc::new(Semaphore::new(UNAUTHENTICATED_MAX));
    let mut next = first;
    loop {
        let Ok(permit) = Arc::clone(&unauthenticated).acquire_owned().await else { return };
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
        let (host, senders) = (Arc::clone(host), Arc::clone(senders));
        tokio::spawn(async move {
            let admitted = host.admit(stream, from).await;
            drop(permit);
            match admitted {
                Ok((connection, guest)) if lock(&senders).len() < CLIENTS_MAX => {
                    serve(link, from, connection, guest, &*host, &senders).await;
                }
                Ok(_) => {
                    tracing::error!("Refused a remote client from {from}: limit of {CLIENTS_MAX} reached")
                }
                Err(reason) => tracing::error!("Refused a remote client from {from}: {reason}"),
            }
        });
    }
}

/// Serves a connection until it closes.
async fn serve<H: ClientHandler>(
    link: u64,
    from: SocketAddr,
    mut connection: Connection,
    guest: H::Identity,
    host: &H,
    senders: &Senders,
) {
    let (sender, mut said) = mpsc::unbounded_channel();
    lock(senders).insert(link, sender);
    let mut revoked = host.revocation(&guest);
    host.connected(link, from, guest).await;
    let reason = loop {
        tokio::select! {
            reason = &mut revoked => break reason,
            message = connection.next_message() => match message {
                Ok(message) => host.on_message(link, message).await,
                Err(end) => break end.to_string(),
            },
            message = said.recv() => match message {
                Some(message) => if let Err(end) = connection.send(&message) { break end.to_string() },
                None => {
                    let _ = tokio::time::timeout(FLUSH_TIMEOUT, connection.close()).await;
                    break "connection closed by the local node".to_owned();
                }
            },
        }
    };
    lock(senders).remove(&link);
    host.disconnected(link, reason).await;
}
