// SPDX-License-Identifier: GPL-2.0-or-later
//! Clients from other machines: where they may come in, and that they log in first.
//!
//! Decides: at which ports is listened (those that the CIB names, and none without), who is let in, how long that may take, what of
//! their messages only those on this machine may say. Given: CIBs, passwords. Leaves to others: whether a password is right (PAM),
//! everything that is asked for (the core, to which they are clients like others).

use ipc::ServerEvent;
use messages::cib;
use messages::core::{ClientId, Credentials};
use remote::{CIB_KEYS, Connection, Guests, Host, Settings, TlsTrust, login};
use runtime::FIRST_GUEST;
use std::ffi::CString;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout;
use xml::Element;

/// So long a stranger may take to introduce itself, and so long again to log in, as with Pacemaker.
const PATIENCE: Duration = Duration::from_secs(10);
/// Who has not logged in yet has nothing longer to say.
const LOGIN_BYTES_MAX: usize = 16 << 10;
/// Passwords that are looked at at the same time: PAM takes a thread for each, for seconds if it is wrong.
const LOOKS_MAX: usize = 4;
/// Numbers of those who come in clear text.
const FIRST_IN_CLEAR: u64 = FIRST_GUEST + (1 << 60);

/// Whether somebody may come in with this name and password; why not.
type Judge = fn(&str, &str) -> Result<login::User, String>;

/// Both doors: the one for encrypted connections, and the one for others.
pub(crate) struct Doors {
    ports: [Option<u16>; 2],
    guests: [Guests; 2],
    keys: PathBuf,
    judge: Judge,
    events: Option<mpsc::Sender<ServerEvent>>,
    looks: Arc<Semaphore>,
}

/// Where a CIB wants them: encrypted, and in clear text.
fn ports(cib: &Element) -> [Option<u16>; 2] {
    ["remote-tls-port", "remote-clear-port"].map(|name| {
        let text = cib.attr(name).map(str::trim).filter(|text| !matches!(*text, "" | "0"))?;
        let port = text.parse().ok();
        if port.is_none() {
            tracing::warn!("{name} is '{text}', expected 1 to 65535: not starting this listener");
        }
        port
    })
}

impl Doors {
    /// `root`: the folder before all the others.
    pub fn new(cib: &Element, root: &Path) -> Doors {
        let root = if root.as_os_str().is_empty() { Path::new("/") } else { root };
        Doors {
            ports: ports(cib),
            guests: Default::default(),
            keys: root.join(CIB_KEYS),
            judge,
            events: None,
            looks: Arc::new(Semaphore::new(LOOKS_MAX)),
        }
    }

    /// Opens what is to be open.
    pub fn begin(&mut self, events: mpsc::Sender<ServerEvent>) {
        self.events = Some(events);
        for door in 0..self.ports.len() {
            self.open(door);
        }
    }

    /// The CIB has changed. Who came by a door that it no longer has must go.
    pub fn follow(&mut self, cib: &Element) {
        let wanted = ports(cib);
        for (door, port) in wanted.into_iter().enumerate() {
            if self.ports.get(door).is_some_and(|now| *now != port) {
                if let (Some(now), Some(guests)) = (self.ports.get_mut(door), self.guests.get_mut(door)) {
                    *now = port;
                    guests.stop_listening();
                    guests.hang_up_on_all();
                }
                self.open(door);
            }
        }
    }

    fn open(&mut self, door: usize) {
        let (Some(events), Some(&Some(port))) = (self.events.clone(), self.ports.get(door)) else { return };
        let Some(guests) = self.guests.get_mut(door) else { return };
        let (encrypted, first) = if door == 0 { (true, FIRST_GUEST) } else { (false, FIRST_IN_CLEAR) };
        let (keys, looks) = (self.keys.clone(), Arc::clone(&self.looks));
        let settings = Settings::load();
        guests.receive(
            None,
            port,
            first,
            Door { encrypted, settings, keys, judge: self.judge, events, looks },
        );
    }

    fn of(&self, guest: ClientId) -> &Guests {
        let [encrypted, clear] = &self.guests;
        if guest.0 >= FIRST_IN_CLEAR { clear } else { encrypted }
    }

    /// Says something to one of them. Acknowledgements are for clients on this machine: others take them for answers.
    pub fn tell(&self, guest: ClientId, message: Element) {
        if message.name() != "ack" {
            self.of(guest).send(guest.0, message);
        }
    }

    pub fn dismiss(&self, guest: ClientId) {
        self.of(guest).hang_up(guest.0);
    }
}

/// One door, for whoever knocks.
struct Door {
    encrypted: bool,
    settings: Settings,
    keys: PathBuf,
    judge: Judge,
    events: mpsc::Sender<ServerEvent>,
    looks: Arc<Semaphore>,
}

impl Door {
    async fn introduce(&self, stream: TcpStream) -> Result<Connection, String> {
        if !self.encrypted {
            return Connection::in_clear_text(stream).map_err(|error| error.to_string());
        }
        // Read for each, so that a new key needs no restart.
        let credentials = self.settings.cib_server(&self.keys).map_err(|error| error.to_string())?;
        let agreed =
            Connection::agree(stream, remote::TlsSide::Server, &credentials, &self.settings, PATIENCE);
        agreed.await.map_err(|error| error.to_string())
    }

    async fn log_in(&self, said: &Element) -> Result<login::User, String> {
        let is_login = said.attr("op").is_some_and(|op| op.eq_ignore_ascii_case("authenticate"));
        let (true, Some(name), Some(password)) = (is_login, said.attr("user"), said.attr("password")) else {
            return Err(format!("expected a login with 'user' and 'password', got <{}>", said.name()));
        };
        let (judge, name, password) = (self.judge, name.to_owned(), password.to_owned());
        let _look = self.looks.acquire().await.map_err(|error| error.to_string())?;
        let judged = tokio::task::spawn_blocking(move || judge(&name, &password)).await;
        judged.map_err(|error| error.to_string())?
    }
}

impl Host for Door {
    type Guest = login::User;

    fn listening(&self, outcome: Result<SocketAddr, String>) {
        match outcome {
            Err(reason) => tracing::error!("Cannot listen for remote CIB connections: {reason}"),
            Ok(address) if !self.encrypted => tracing::warn!(
                "Listening on {address} for unencrypted connections, which expose passwords \
                 (remote-clear-port): use remote-tls-port instead"
            ),
            Ok(address) => match self.settings.cib_server(&self.keys) {
                Err(error) => tracing::error!("Refusing remote CIB connections on {address}: {error}"),
                Ok(known) if known.trust() == TlsTrust::None => tracing::warn!(
                    "Listening on {address} for encrypted connections. Clients cannot authenticate this \
                     server: configure certificates or pre-shared keys ({})",
                    self.keys.display()
                ),
                Ok(_) => tracing::info!("Listening on {address} for encrypted connections"),
            },
        }
    }

    async fn admit(&self, stream: TcpStream, from: SocketAddr) -> Result<(Connection, login::User), String> {
        let mut connection = self.introduce(stream).await?;
        connection.limit(LOGIN_BYTES_MAX);
        let said = timeout(PATIENCE, connection.next_message()).await;
        let said = said.map_err(|_| format!("no login within {} s", PATIENCE.as_secs()))?;
        let user = self.log_in(&said.map_err(|error| error.to_string())?).await?;
        connection.limit(usize::MAX);
        tracing::info!("{} has logged in from {from}", user.name);
        Ok((connection, user))
    }

    async fn connected(&self, link: u64, from: SocketAddr, user: login::User) {
        let name = format!("{}@{}", user.name, from.ip());
        // Nobody speaks for others from afar, whoever it is.
        let credentials = Credentials {
            uid: user.uid.as_raw(),
            gid: user.gid.as_raw(),
            pid: 0,
            user: user.name.into(),
            privileged: false,
        };
        let client = ClientId(link);
        // By the answer to this they learn that they were let in.
        let message = cib::register(&name, 0);
        let hello = ServerEvent::Message { client, request: 0, wants_response: true, message };
        for event in [ServerEvent::Connected { client, channel: "cib_rw", credentials }, hello] {
            // If nobody hears it, the daemon ends.
            let _ = self.events.send(event).await;
        }
    }

    async fn said(&self, link: u64, mut message: Element) {
        if message.attr("cib_op") == Some("register") {
            // Said again by older clients, who expect no answer.
            return;
        }
        for name in ["src", "cib_host"] {
            message.remove_attr(name);
        }
        let event =
            ServerEvent::Message { client: ClientId(link), request: 0, wants_response: false, message };
        let _ = self.events.send(event).await;
    }

    async fn gone(&self, link: u64, reason: String) {
        tracing::debug!("Remote client {link} disconnected: {reason}");
        let _ = self.events.send(ServerEvent::Gone { client: ClientId(link) }).await;
    }
}

/// By the rules of this machine. Who does not administer the cluster gets no try at a password.
fn judge(name: &str, password: &str) -> Result<login::User, String> {
    let refused = |why: &str| Err(format!("{} {why}", name.escape_debug()));
    let user = match login::user(name) {
        Some((user, true)) => user,
        Some(_) => return refused(&format!("is not in group {}", login::ADMINISTRATORS)),
        None => return refused("is not a user on this host"),
    };
    let service = std::env::var("CIB_pam_service").ok().and_then(|name| CString::new(name).ok());
    let service = service.unwrap_or_else(|| c"login".to_owned());
    match login::authenticate(&service, name, password) {
        Ok(()) => Ok(user),
        Err(error) => refused(&format!("was refused: {error}")),
    }
}

#[cfg(test)]
#[path = "doors_tests.rs"]
mod tests;
