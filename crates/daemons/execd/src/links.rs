// SPDX-License-Identifier: GPL-2.0-or-later
//! The remote executor's TLS listener and connections. The `remote` crate limits concurrent handshakes.

use crate::core::remoted::{Event, LinkId};
use messages::core::EffectId;
use nix::sys::socket::{setsockopt, sockopt};
use remote::{ClientHandler, Connection, LinkError, RemoteListener, Settings, TlsSide};
use runtime::{Outcomes, Paths};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::TcpStream;
use xml::Element;

/// Timeout of the TLS handshake, as in Pacemaker.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The default of `SBD_WATCHDOG_TIMEOUT`.
const KEEPALIVE_TIMEOUT_MIN: Duration = Duration::from_secs(5);

/// All connections.
#[derive(Default)]
pub(crate) struct Links(RemoteListener);

impl Links {
    /// Starts accepting connections.
    pub fn listen(&mut self, id: EffectId, settings: Settings, paths: Paths, outcomes: &Outcomes<Event>) {
        let (address, port) = (settings.address.clone(), settings.port());
        self.0.listen(address, port, 1, Listener { id, settings, paths, outcomes: outcomes.clone() });
    }

    pub fn stop_listening(&mut self) {
        self.0.stop_listening();
    }

    pub fn send(&self, to: LinkId, message: Element) {
        self.0.send(to.0, message);
    }

    /// Closes a connection after its queued messages are sent.
    pub fn disconnect(&self, on: LinkId) {
        self.0.disconnect(on.0);
    }
}

/// Makes the kernel close a connection whose peer acknowledges nothing for this long, also an idle one (tcp(7)). A node
/// with SBD is reset after a longer outage anyway.
fn keep_alive(stream: &TcpStream, timeout: Duration) -> nix::Result<()> {
    let timeout_ms = u32::try_from(timeout.max(KEEPALIVE_TIMEOUT_MIN).as_millis()).unwrap_or(u32::MAX);
    setsockopt(stream, sockopt::KeepAlive, &true)?;
    setsockopt(stream, sockopt::TcpKeepIdle, &1)?;
    setsockopt(stream, sockopt::TcpKeepInterval, &1)?;
    setsockopt(stream, sockopt::TcpUserTimeout, &timeout_ms)
}

/// Authenticates connections, and passes their events to the core.
struct Listener {
    id: EffectId,
    settings: Settings,
    paths: Paths,
    outcomes: Outcomes<Event>,
}

impl ClientHandler for Listener {
    type Identity = ();

    fn listening(&self, outcome: Result<SocketAddr, String>) {
        let event = match outcome {
            Ok(address) => Event::Listening { address: address.to_string() },
            Err(reason) => {
                Event::CannotListen { reason: format!("PCMK_remote_address, PCMK_remote_port: {reason}") }
            }
        };
        self.outcomes.send(self.id, event);
        // Warn before the first connection. The key may still be installed later.
        if let Err(error) = self.settings.credentials(TlsSide::Server) {
            tracing::warn!("Refusing cluster connections until the TLS credentials are usable: {error}");
        }
    }

    async fn admit(&self, stream: TcpStream, _from: SocketAddr) -> Result<(Connection, ()), String> {
        if runtime::sbd::locate(&self.paths).is_some() {
            keep_alive(&stream, runtime::sbd::watchdog_timeout())
                .map_err(|error| format!("TCP keepalive: {error}"))?;
        }
        // Read for each connection, so that a new key needs no restart.
        let credentials = self.settings.credentials(TlsSide::Server).map_err(|error| error.to_string())?;
        let agreed =
            Connection::establish(stream, TlsSide::Server, &credentials, &self.settings, HANDSHAKE_TIMEOUT)
                .await;
        let connection = agreed.map_err(|error| match error {
            LinkError::Tls(_) => format!("{error} (do both nodes have the same /etc/pacemaker/authkey?)"),
            error => error.to_string(),
        })?;
        Ok((connection, ()))
    }

    async fn connected(&self, link: u64, from: SocketAddr, (): ()) {
        self.outcomes.send(self.id, Event::Connected { link: LinkId(link), from: from.to_string() });
    }

    async fn on_message(&self, link: u64, message: Element) {
        self.outcomes.send(self.id, Event::Received { link: LinkId(link), message });
    }

    async fn disconnected(&self, link: u64, reason: String) {
        self.outcomes.send(self.id, Event::Disconnected { link: LinkId(link), reason });
    }
}
