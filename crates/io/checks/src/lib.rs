// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs one try of a resource's check. The executor decides what follows from it.
//!
//! An answer names neither the URL's path nor the command, since those may hold a secret.

mod command;
mod curl;
mod http;
#[cfg(test)]
mod tests;
mod tls;

pub use messages::inspection::Answer;
use model::Interval;
use model::check::{Endpoint, Target};
use nix::errno::Errno;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};

/// Asks a service once. Ends early when `cancel` completes, with an answer that means nothing.
pub async fn ask(target: &Target, timeout: Duration, cancel: impl Future<Output = ()> + Send) -> Answer {
    let (server, request) = match target {
        Target::Command(line) => return command::run(line, timeout, cancel).await,
        Target::Port(server) => (server, None),
        Target::Url { is_https, server, path } => {
            (server, Some(http::Request { is_https: *is_https, server, path }))
        }
    };
    let (deadline, mut cancel) = (Instant::now() + timeout, pin!(cancel));
    let (answer, unread) = tokio::select! {
        asked = ask_server(server, request.as_ref(), timeout) => asked,
        () = &mut cancel => return Answer::Unknown("cancelled".to_owned()),
    };
    let Some((request, peer)) = request.filter(|it| it.is_https).zip(unread) else { return answer };
    let status = curl::status(&request, peer, deadline.saturating_duration_since(Instant::now()), cancel);
    status.await.map_or(answer, |status| to_answer(server, http::judge(status)))
}

/// Also returns the server's address if it has accepted the connection, and has ended it without a status that we could read.
async fn ask_server(
    server: &Endpoint,
    request: Option<&http::Request<'_>>,
    timeout: Duration,
) -> (Answer, Option<SocketAddr>) {
    let deadline = Instant::now() + timeout;
    let addresses: Vec<SocketAddr> = if &*server.host == "localhost" {
        // RFC 6761, section 6.3: that needs no name service, and a minimal root has none.
        vec![(Ipv6Addr::LOCALHOST, server.port).into(), (Ipv4Addr::LOCALHOST, server.port).into()]
    } else {
        match timeout_at(deadline, tokio::net::lookup_host((&*server.host, server.port))).await {
            Ok(Ok(addresses)) => addresses.collect(),
            // No restart of the service would cure the name service.
            Ok(Err(_)) | Err(_) => {
                return (Answer::Unknown(format!("the name {} cannot be resolved", server.host)), None);
            }
        }
    };
    let mut unread = None;
    let exchange = async {
        let stream = TcpStream::connect(&addresses[..]).await?;
        let Some(request) = request else { return Ok(()) };
        let peer = stream.peer_addr().ok();
        http::judge(request.send(stream).await.inspect_err(|_| unread = peer)?)
    };
    let answer = match timeout_at(deadline, exchange).await {
        Ok(result) => to_answer(server, result),
        Err(_) => Answer::Failed(format!("{server}: no answer within {}", readable(timeout))),
    };
    (answer, unread)
}

fn to_answer(server: &Endpoint, result: io::Result<()>) -> Answer {
    let Err(error) = result else { return Answer::Passed };
    match error.raw_os_error().map(Errno::from_raw) {
        Some(errno @ (Errno::EMFILE | Errno::ENFILE | Errno::ENOMEM | Errno::ENOBUFS)) => {
            Answer::Unknown(errno.desc().to_owned())
        }
        Some(errno) => Answer::Failed(format!("{server}: {}", errno.desc())),
        None => Answer::Failed(format!("{server}: {error}")),
    }
}

fn milliseconds(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

fn readable(span: Duration) -> String {
    Interval::from_ms(milliseconds(span)).readable()
}

fn invalid(text: impl ToString) -> io::Error {
    io::Error::other(text.to_string())
}
