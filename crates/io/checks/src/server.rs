// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds a server's addresses and connects to it, and tells its failures from those of this node.

use crate::{Answer, readable};
use model::check::Endpoint;
use nix::errno::Errno;
use std::fmt::Display;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

/// The wait for one address before the next is tried too (RFC 8305, section 5).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// The server of one try.
pub(crate) struct Server<'a> {
    pub endpoint: &'a Endpoint,
    pub addresses: Vec<SocketAddr>,
    pub deadline: Instant,
    limit: Duration,
}

impl<'a> Server<'a> {
    /// Begins a try that may last for `limit`.
    pub async fn find(endpoint: &'a Endpoint, limit: Duration) -> ControlFlow<Answer, Server<'a>> {
        let (deadline, Endpoint { host, port }) = (Instant::now() + limit, endpoint);
        let addresses = if host.eq_ignore_ascii_case("localhost") {
            // RFC 6761, section 6.3: that needs no name service, and a minimal root has none.
            vec![(Ipv6Addr::LOCALHOST, *port).into(), (Ipv4Addr::LOCALHOST, *port).into()]
        } else {
            // No restart of the service would cure the name service, which therefore must not use up the service's time either.
            match timeout(limit / 2, resolve(endpoint)).await {
                Ok(Some(addresses)) => addresses,
                Ok(None) | Err(_) => {
                    return Break(Answer::Unknown(format!("the name {host} cannot be resolved")));
                }
            }
        };
        Continue(Server { endpoint, addresses, deadline, limit })
    }

    /// Returns the first connection that any of the addresses accepts.
    pub async fn connect(&self) -> ControlFlow<Answer, TcpStream> {
        match timeout_at(self.deadline, race(&self.addresses)).await {
            Ok(Ok(stream)) => Continue(stream),
            Ok(Err(Refusal::Theirs(errno))) => Break(self.failure(errno.desc())),
            Ok(Err(Refusal::Ours(errno) | Refusal::NoIpv6(errno))) => {
                Break(Answer::Unknown(errno.desc().to_owned()))
            }
            Err(_) => Break(self.silence()),
        }
    }

    pub fn failure(&self, reason: impl Display) -> Answer {
        Answer::Failed(format!("{}: {reason}", self.endpoint))
    }

    pub fn silence(&self) -> Answer {
        self.failure(format_args!("no answer within {}", readable(self.limit)))
    }
}

/// Tokio's own function panics if no thread can be started.
async fn resolve(endpoint: &Endpoint) -> Option<Vec<SocketAddr>> {
    if let Ok(ip) = endpoint.host.parse() {
        return Some(vec![SocketAddr::new(ip, endpoint.port)]);
    }
    let (name, (sender, receiver)) = ((endpoint.host.clone(), endpoint.port), oneshot::channel());
    std::thread::Builder::new().spawn(move || sender.send(name.to_socket_addrs())).ok()?;
    Some(receiver.await.ok()?.ok()?.collect())
}

/// The reason why there is no connection to an address.
#[derive(Clone, Copy)]
enum Refusal {
    /// This node cannot use the address at all, so the other addresses decide.
    NoIpv6(Errno),
    Theirs(Errno),
    /// This node is short of something, and the service may listen on just that address.
    Ours(Errno),
}

impl Refusal {
    fn of(address: SocketAddr, error: &io::Error) -> Refusal {
        use Errno::{EADDRNOTAVAIL, EAFNOSUPPORT, EAGAIN, EMFILE, ENFILE, ENOBUFS, ENOMEM, ENOSPC};
        match Errno::from_raw(error.raw_os_error().unwrap_or_default()) {
            errno @ (EADDRNOTAVAIL | EAFNOSUPPORT) if address.is_ipv6() => Refusal::NoIpv6(errno),
            // By connect(2) and epoll_ctl(2): local ports, routing cache, descriptors, memory and watches.
            errno @ (EADDRNOTAVAIL | EAGAIN | EMFILE | ENFILE | ENOBUFS | ENOMEM | ENOSPC) => {
                Refusal::Ours(errno)
            }
            errno => Refusal::Theirs(errno),
        }
    }

    const fn weight(self) -> u8 {
        match self {
            Refusal::NoIpv6(_) => 0,
            Refusal::Theirs(_) => 1,
            Refusal::Ours(_) => 2,
        }
    }
}

async fn attempt(address: SocketAddr) -> Result<TcpStream, Refusal> {
    TcpStream::connect(address).await.map_err(|error| Refusal::of(address, &error))
}

/// Tries the addresses in their order, without waiting for one that is silent.
async fn race(addresses: &[SocketAddr]) -> Result<TcpStream, Refusal> {
    let (mut untried, mut attempts, mut refusals) = (addresses.iter(), JoinSet::new(), Vec::new());
    loop {
        attempts.extend(untried.next().copied().map(attempt));
        let ended = match untried.len() {
            0 => Ok(attempts.join_next().await),
            _ => timeout(ATTEMPT_DELAY, attempts.join_next()).await,
        };
        match ended {
            Ok(Some(Ok(Ok(stream)))) => return Ok(stream),
            Ok(Some(Ok(Err(refusal)))) => refusals.push(refusal),
            Ok(Some(Err(_))) | Err(_) => {}
            Ok(None) => break,
        }
    }
    Err(refusals.into_iter().max_by_key(|it| it.weight()).unwrap_or(Refusal::Ours(Errno::EDESTADDRREQ)))
}
