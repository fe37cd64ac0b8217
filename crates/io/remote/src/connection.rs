// SPDX-License-Identifier: GPL-2.0-or-later
//! A remote connection: the TLS handshake, and sending and receiving messages.

use crate::channel::Channel;
use crate::frame::{Assembler, FrameError, HEADER, encode};
use crate::settings::Settings;
use messages::execd::{Proxied, ProxiedBody};
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use sys::{TlsCredentials, TlsError, TlsSession, TlsSide};
use tokio::net::TcpStream;
use tokio::time::timeout;
use xml::Element;

/// The send backlog at which the connection counts as failed.
const UNSENT_BYTES_MAX: usize = 128 << 20;

/// The reason why a connection failed or closed.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    #[error("{0}")]
    Io(#[from] io::Error),
    /// A TLS error, such as a key mismatch.
    #[error("TLS: {0}")]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The TLS handshake timed out.
    #[error("TLS handshake timed out after {} s", .0.as_secs())]
    HandshakeTimeout(Duration),
    /// The server closed the connection during the handshake, which may be the only sign of a key mismatch.
    #[error("connection refused by peer during the TLS handshake")]
    Refused,
    /// The peer closed the connection.
    #[error("connection closed by peer")]
    Closed,
    /// The send backlog, given in bytes, exceeds its limit.
    #[error("peer is not reading ({0} bytes queued)")]
    Stuck(usize),
}

/// An established connection that carries XML messages.
#[derive(Debug)]
pub struct Connection {
    stream: TcpStream,
    session: Channel,
    assembler: Assembler,
    last_id: u64,
    /// Whether received bytes may hold another message.
    may_have_more: bool,
    /// Notifications for the local side about proxy sessions that [`Connection::send`] has closed.
    closed_sessions: VecDeque<Element>,
}

impl Connection {
    /// Performs the TLS handshake, failing if it takes longer than `time_limit`.
    pub async fn establish(
        stream: TcpStream,
        side: TlsSide,
        credentials: &Arc<TlsCredentials>,
        settings: &Settings,
        time_limit: Duration,
    ) -> Result<Connection, LinkError> {
        let bits = settings.min_prime_bits(side);
        let session = TlsSession::new(credentials, &settings.priorities(credentials.trust()), bits)?;
        let mut connection = Connection::over(stream, Channel::Tls(session))?;
        let agreed = timeout(time_limit, connection.handshake()).await;
        match agreed.map_err(|_| LinkError::HandshakeTimeout(time_limit))? {
            Err(LinkError::Closed) if side == TlsSide::Client => Err(LinkError::Refused),
            agreed => agreed.map(|()| connection),
        }
    }

    /// Wraps a stream without encryption or integrity protection.
    pub fn in_clear_text(stream: TcpStream) -> Result<Connection, LinkError> {
        Connection::over(stream, Channel::CLEAR)
    }

    fn over(stream: TcpStream, session: Channel) -> Result<Connection, LinkError> {
        // Messages are small and latency-sensitive.
        stream.set_nodelay(true)?;
        Ok(Connection {
            stream,
            session,
            assembler: Assembler::default(),
            last_id: 0,
            may_have_more: true,
            closed_sessions: VecDeque::new(),
        })
    }

    /// Sets the maximum payload size of received messages.
    pub fn limit(&mut self, bytes_max: usize) {
        self.assembler.limit(bytes_max);
    }

    async fn handshake(&mut self) -> Result<(), LinkError> {
        loop {
            let done = self.session.handshake();
            // Flush after a failure too, so that the peer learns the reason.
            while !self.session.outgoing().is_empty() {
                self.stream.writable().await?;
                self.flush()?;
            }
            if done? {
                return Ok(());
            }
            self.stream.readable().await?;
            if !self.pull()? {
                return Err(LinkError::Closed);
            }
        }
    }

    /// Queues a message. It goes out while [`Connection::next_message`] runs.
    ///
    /// A message that the peer would not accept is an error, unless it belongs to a proxied client. Then only that
    /// client's session is closed, since the loss of the connection would get a remote node fenced.
    pub fn send(&mut self, message: &Element) -> Result<(), LinkError> {
        self.last_id += 1;
        let max = self.assembler.peer_limit();
        let frame = match encode(self.last_id, message, max) {
            Ok(frame) => frame,
            Err(error) => {
                let Some(Proxied { session, .. }) = Proxied::from_xml(message) else {
                    return Err(error.into());
                };
                tracing::error!("Disconnecting proxied client {session}: {error}");
                let destroy = Proxied::new(&session, ProxiedBody::Destroy).to_xml();
                // The replacement keeps the message's ID and type, for which the sender may expect a reply.
                let mut replacement = destroy.clone();
                for name in ["lrmd_op", "lrmd_remote_msg_id", "lrmd_remote_msg_type"] {
                    if let Some(value) = message.attr(name) {
                        replacement.set_attr(name, value);
                    }
                }
                self.closed_sessions.push_back(destroy);
                encode(self.last_id, &replacement, max)?
            }
        };
        let (header, text) = frame.split_at(HEADER);
        // Use separate TLS records: after reading the header, Pacemaker waits for more network input even if the
        // payload was in the same record.
        self.session.write(header)?;
        self.session.write(text)?;
        let waiting = self.session.outgoing().len();
        if waiting > UNSENT_BYTES_MAX { Err(LinkError::Stuck(waiting)) } else { Ok(()) }
    }

    /// Sends queued data while waiting for the next message. Cancel-safe.
    pub async fn next_message(&mut self) -> Result<Element, LinkError> {
        if let Some(destroy) = self.closed_sessions.pop_front() {
            return Ok(destroy);
        }
        loop {
            if self.may_have_more {
                if let Some(message) = self.read()? {
                    return Ok(message);
                }
                self.may_have_more = false;
            }
            let has_output = !self.session.outgoing().is_empty();
            tokio::select! {
                ready = self.stream.writable(), if has_output => {
                    ready?;
                    self.flush()?;
                }
                ready = self.stream.readable() => {
                    ready?;
                    self.pull()?;
                }
            }
        }
    }

    /// Flushes queued data, and closes the connection gracefully.
    pub async fn close(mut self) {
        self.session.finish();
        while !self.session.outgoing().is_empty() {
            if self.stream.writable().await.is_err() || self.flush().is_err() {
                return;
            }
        }
    }

    /// Returns the next complete message from the buffered input.
    fn read(&mut self) -> Result<Option<Element>, LinkError> {
        let mut buffer = [0; 16 << 10];
        loop {
            if let Some(message) = self.assembler.next_message()? {
                return Ok(Some(message));
            }
            match self.session.read(&mut buffer)? {
                None => return Ok(None),
                Some(0) => return Err(LinkError::Closed),
                Some(count) => self.assembler.take(buffer.get(..count).unwrap_or_default()),
            }
        }
    }

    /// Reads available bytes from the socket. Returns false at EOF.
    fn pull(&mut self) -> Result<bool, LinkError> {
        let mut buffer = [0; 16 << 10];
        match self.stream.try_read(&mut buffer) {
            Ok(count) => {
                self.session.received(buffer.get(..count).unwrap_or_default());
                self.may_have_more = true;
                Ok(count > 0)
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(true),
            Err(error) => Err(error.into()),
        }
    }

    fn flush(&mut self) -> Result<(), LinkError> {
        match self.stream.try_write(self.session.outgoing()) {
            Ok(count) => {
                self.session.outgoing().drain(..count);
                Ok(())
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(()),
            Err(error) => Err(error.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sys::TlsCredentials;
    use tokio::net::TcpListener;

    const PATIENCE: Duration = Duration::from_secs(5);

    type Agreed = Result<Connection, LinkError>;

    async fn pair(client_key: &str) -> (Agreed, Agreed) {
        pair_with(client_key, &Settings::default(), &Settings::default()).await
    }

    async fn pair_with(client_key: &str, of_client: &Settings, of_server: &Settings) -> (Agreed, Agreed) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let to = listener.local_addr().unwrap();
        let establish = async |stream, side, key: &str| {
            let credentials = Arc::new(TlsCredentials::shared_key(side, "lrmd", key.as_bytes()).unwrap());
            let settings = if side == TlsSide::Client { of_client } else { of_server };
            Connection::establish(stream, side, &credentials, settings, PATIENCE).await
        };
        let client = async {
            let stream = TcpStream::connect(to).await.unwrap();
            establish(stream, TlsSide::Client, client_key).await
        };
        let server = async {
            let (stream, _) = listener.accept().await.unwrap();
            establish(stream, TlsSide::Server, "key").await
        };
        tokio::join!(client, server)
    }

    fn message(size: usize) -> Element {
        Element::new("lrmd_command").with_attr("text", "x".repeat(size))
    }

    #[tokio::test]
    async fn messages_go_both_ways_whatever_their_size() {
        let (client, server) = pair("key").await;
        let (mut client, mut server) = (client.unwrap(), server.unwrap());
        let echo = tokio::spawn(async move {
            loop {
                match server.next_message().await {
                    Ok(message) => server.send(&message).unwrap(),
                    Err(end) => return end,
                }
            }
        });
        for size in [0, 100, 3_000_000] {
            // Both sides send more than the socket buffers hold.
            client.send(&message(size)).unwrap();
            client.send(&message(1)).unwrap();
            for expected in [size, 1] {
                let heard = timeout(PATIENCE, client.next_message()).await.unwrap();
                assert_eq!(heard.unwrap(), message(expected));
            }
        }
        client.close().await;
        assert!(matches!(echo.await.unwrap(), LinkError::Closed));
    }

    #[tokio::test]
    async fn who_has_another_key_is_told_so() {
        let (client, server) = pair("wrong").await;
        assert!(matches!(server.unwrap_err(), LinkError::Tls(_)));
        let refusal = client.unwrap_err();
        assert!(matches!(refusal, LinkError::Refused), "{refusal}");
    }

    #[tokio::test]
    async fn who_says_nothing_is_not_waited_for() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let _silent = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (stream, _) = listener.accept().await.unwrap();
        let credentials = Arc::new(TlsCredentials::shared_key(TlsSide::Server, "lrmd", b"key").unwrap());
        let short = Duration::from_millis(100);
        let end =
            Connection::establish(stream, TlsSide::Server, &credentials, &Settings::default(), short).await;
        assert!(matches!(end, Err(LinkError::HandshakeTimeout(_))));
    }

    #[tokio::test]
    async fn an_oversized_proxied_message_closes_only_its_session() {
        // Until the server has sent something, the client treats it as Pacemaker.
        let (client, server) = pair("key").await;
        let (mut client, mut server) = (client.unwrap(), server.unwrap());
        let large = message(20 << 20);
        assert!(matches!(client.send(&large), Err(LinkError::Frame(FrameError::TooLarge { .. }))));
        let event = Proxied::new("session", ProxiedBody::Event { message: large });
        client.send(&event.to_request().with_attr("lrmd_remote_msg_id", 9)).unwrap();
        client.send(&message(1)).unwrap();
        let destroy = Proxied::new("session", ProxiedBody::Destroy);
        assert_eq!(client.next_message().await.unwrap(), destroy.to_xml());
        client.close().await;
        assert_eq!(
            server.next_message().await.unwrap(),
            destroy.to_request().with_attr("lrmd_remote_msg_id", 9)
        );
        assert_eq!(server.next_message().await.unwrap(), message(1));
    }

    #[tokio::test]
    async fn the_system_policy_applies_unless_priorities_are_set() {
        const POLICY_FILE: &str = "GNUTLS_SYSTEM_PRIORITY_FILE";
        const POLICY: &str = "[priorities]\nSYSTEM=NORMAL:-CIPHER-ALL:+CHACHA20-POLY1305\n";
        // GnuTLS reads the variable when it is loaded, so the checks run in child processes.
        let Ok(file) = std::env::var(POLICY_FILE) else {
            for policy in [POLICY, ""] {
                let file = tempfile::NamedTempFile::new().unwrap();
                std::fs::write(&file, policy).unwrap();
                dev_support::rerun(&[&format!("{POLICY_FILE}={}", file.path().display())]);
            }
            return;
        };
        let has_policy = std::fs::read_to_string(file).unwrap() == POLICY;
        let default = Settings::default();
        let forbidden = Settings::read(|name| {
            (name == "tls_priorities").then(|| "NORMAL:-CIPHER-ALL:+AES-128-GCM".to_owned())
        });
        let connects =
            async |client, server| matches!(pair_with("key", client, server).await, (Ok(_), Ok(_)));
        assert!(connects(&default, &default).await && connects(&forbidden, &forbidden).await);
        assert_eq!(connects(&forbidden, &default).await, !has_policy);
        assert_eq!(connects(&default, &forbidden).await, !has_policy);
    }
}
