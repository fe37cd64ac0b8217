// SPDX-License-Identifier: GPL-2.0-or-later
//! A daemon that is called from other machines: listens, has strangers looked at, keeps the connections of those who were let in.
//!
//! Decides: how many strangers may knock, and how many guests there may be, at the same time. Given: a [`Host`]. Leaves to
//! others: who is let in, and what is said.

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

/// More strangers than that wait outside.
const STRANGERS_MAX: usize = 64;
/// More guests than that are not let in.
const GUESTS_MAX: usize = 1000;
/// Who was hung up on may take so long to hear the last words.
const FAREWELL: Duration = Duration::from_secs(5);

/// Who receives guests.
pub trait Host: Send + Sync + 'static {
    /// What is known of somebody who was let in.
    type Guest: Send;

    /// It is listened at an address, or why it cannot be.
    fn listening(&self, outcome: Result<SocketAddr, String>);

    /// Looks at a stranger. It must not take for ever: others wait.
    fn admit(
        &self,
        stream: TcpStream,
        from: SocketAddr,
    ) -> impl Future<Output = Result<(Connection, Self::Guest), String>> + Send;

    /// Somebody was let in, and goes by this number from now on.
    fn connected(&self, link: u64, from: SocketAddr, guest: Self::Guest) -> impl Future<Output = ()> + Send;

    /// They say something. As long as this takes, nothing more is read of them.
    fn said(&self, link: u64, message: Element) -> impl Future<Output = ()> + Send;

    /// They are gone.
    fn gone(&self, link: u64, reason: String) -> impl Future<Output = ()> + Send;
}

type Mouths = Arc<Mutex<BTreeMap<u64, mpsc::UnboundedSender<Element>>>>;

/// All connections of one listener.
#[derive(Debug, Default)]
pub struct Guests {
    /// By these it is said what is to be sent.
    mouths: Mouths,
    listener: Option<JoinHandle<()>>,
}

impl Guests {
    /// Takes connections from now on, numbered from `first`. `address`: one of this machine; all without it.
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

    /// Who is there stays.
    pub fn stop_listening(&mut self) {
        if let Some(listener) = self.listener.take() {
            listener.abort();
        }
    }

    /// Whether there is somebody of that number.
    pub fn has(&self, link: u64) -> bool {
        lock(&self.mouths).contains_key(&link)
    }

    /// Says something to one.
    pub fn send(&self, to: u64, message: Element) {
        if let Some(mouth) = lock(&self.mouths).get(&to) {
            // Who is gone has been told of, or will be.
            let _ = mouth.send(message);
        }
    }

    /// Ends a connection when all is said.
    pub fn hang_up(&self, on: u64) {
        lock(&self.mouths).remove(&on);
    }

    /// Ends all of them, likewise.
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

/// Listens at the first address that can be had: one of IPv6 if possible, which takes both. `name`: an address of this machine;
/// all without it.
async fn bind(name: Option<&str>, port: u16) -> Result<(TcpListener, SocketAddr), String> {
    let mut addresses: Vec<SocketAddr> = match name {
        None => vec![([0_u16; 8], port).into(), ([0_u8; 4], port).into()],
        Some(name) => match lookup_host((name, port)).await {
            Ok(found) => found.collect(),
            Err(error) => return Err(format!("'{name}' is no address of this machine: {error}")),
        },
    };
    addresses.sort_by_key(|address| !address.is_ipv6());
    let mut reason = "there is no address".to_owned();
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
                // Out of descriptors, say: those who are connected go on.
                tracing::warn!("Could not accept a remote connection: {error}");
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        // Who comes by IPv4 is not to look as if by IPv6.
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
                    tracing::error!("Refused a remote client from {from}: there are {GUESTS_MAX} already")
                }
                Err(reason) => tracing::error!("Refused a remote client from {from}: {reason}"),
            }
        });
    }
}

/// Keeps a connection to its end.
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
                    break "this node has hung up".to_owned();
                }
            },
        }
    };
    lock(mouths).remove(&link);
    host.gone(link, reason).await;
}
