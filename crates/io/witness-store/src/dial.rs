// SPDX-License-Identifier: GPL-2.0-or-later
//! Opens a TLS connection. The name server may have failed together with the peer, so the last addresses are tried without waiting for it.

use nix::sys::socket::{setsockopt, sockopt};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::{TcpStream, lookup_host};
use tokio::task::JoinSet;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::ServerName;

/// The head start of each address over the next (RFC 8305, section 5).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);
const ADDRESSES_MAX: usize = 8;
const SILENCE_MS: u32 = 2000;

type Stream = TlsStream<TcpStream>;

pub(crate) struct Dialer {
    name: ServerName<'static>,
    port: u16,
    connector: TlsConnector,
    known: Vec<SocketAddr>,
    /// A connection whose data stays unacknowledged for this long is broken: see `TCP_USER_TIMEOUT` in tcp(7). A firewall may have forgotten it.
    silence_ms: u32,
    /// At most one, since a lookup cannot be cancelled. It may outlast the call that has begun it.
    lookup: JoinSet<io::Result<Vec<SocketAddr>>>,
}

impl Dialer {
    pub(crate) fn new(name: ServerName<'static>, port: u16, connector: TlsConnector) -> Dialer {
        Dialer { name, port, connector, known: Vec::new(), silence_ms: SILENCE_MS, lookup: JoinSet::new() }
    }

    pub(crate) fn set_silence(&mut self, silence: Duration) {
        self.silence_ms = u32::try_from(silence.as_millis()).unwrap_or(u32::MAX);
    }

    pub(crate) fn another(&self) -> Dialer {
        Dialer {
            known: self.known.clone(),
            ..Dialer::new(self.name.clone(), self.port, self.connector.clone())
        }
    }

    pub(crate) async fn dial(&mut self) -> io::Result<Stream> {
        if let Some(Ok(Ok(found))) = self.lookup.try_join_next() {
            self.known = found;
        }
        if self.lookup.is_empty() {
            let server = (self.name.to_str().into_owned(), self.port);
            self.lookup.spawn(async { Ok(lookup_host(server).await?.take(ADDRESSES_MAX).collect()) });
        }
        let mut attempts = JoinSet::new();
        self.attempt(self.known.iter(), &mut attempts);
        let mut failure = None;
        loop {
            tokio::select! {
                Some(found) = self.lookup.join_next() => match found.map_err(io::Error::other).flatten() {
                    Ok(found) => {
                        self.attempt(found.iter().filter(|address| !self.known.contains(address)), &mut attempts);
                        self.known = found;
                    }
                    Err(error) => failure = failure.or(Some(error)),
                },
                Some(attempt) = attempts.join_next() => match attempt.map_err(io::Error::other).flatten() {
                    Ok(stream) => return Ok(stream),
                    // That of TLS says more than another address's "no route".
                    Err(error) if error.kind() == io::ErrorKind::InvalidData => failure = Some(error),
                    Err(error) => failure = failure.or(Some(error)),
                },
                else => return Err(failure.unwrap_or_else(|| io::Error::other("the name has no address"))),
            }
        }
    }

    fn attempt<'a>(
        &self,
        addresses: impl Iterator<Item = &'a SocketAddr>,
        attempts: &mut JoinSet<io::Result<Stream>>,
    ) {
        for (&address, position) in addresses.zip(0..) {
            let (connector, name, silence_ms) = (self.connector.clone(), self.name.clone(), self.silence_ms);
            attempts.spawn(async move {
                tokio::time::sleep(ATTEMPT_DELAY * position).await;
                let stream = TcpStream::connect(address).await?;
                stream.set_nodelay(true)?;
                setsockopt(&stream, sockopt::TcpUserTimeout, &silence_ms)?;
                connector.connect(name, stream).await
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_last_address_serves_while_the_name_server_is_silent() {
        let folder = tempfile::tempdir().unwrap();
        let (certificate, key) = (folder.path().join("crt"), folder.path().join("key"));
        let acceptor = tls::acceptor(&certificate, &key, vec!["w".into()]).unwrap();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let connector = tls::Trust::Pinned(tls::fingerprint_in(&certificate).unwrap()).connector().unwrap();
        let address = listener.local_addr().unwrap();
        let mut dialer = Dialer::new("127.0.0.1".try_into().unwrap(), address.port(), connector);
        let accept = async || acceptor.accept(listener.accept().await.unwrap().0).await.unwrap();
        tokio::join!(dialer.dial(), accept()).0.unwrap();
        assert_eq!(dialer.known, [address]);
        dialer.lookup.spawn(std::future::pending());
        tokio::join!(dialer.dial(), accept()).0.unwrap();
        assert_eq!(dialer.lookup.len(), 1);
    }
}
