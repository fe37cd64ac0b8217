// SPDX-License-Identifier: GPL-2.0-or-later
//! The listeners for remote CIB clients, on the ports that the CIB configures (none by default).
//!
//! A client must log in through PAM within a timeout. It then is an unprivileged client of the core, while its
//! account is valid. Attributes that only local clients may set are removed from its messages.

use ipc::ServerEvent;
use messages::cib;
use messages::core::{ClientId, Credentials};
use remote::login::{Accounts, Grant, HostAccounts, Prompt};
use remote::{CIB_KEYS, ClientHandler, Connection, RemoteListener, Settings, TlsTrust, login};
use runtime::FIRST_REMOTE_CLIENT;
use std::ffi::CString;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout;
use xml::Element;

/// Timeout of the TLS handshake, and again of the login, as in Pacemaker.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Limit on the size of a message before login.
const LOGIN_BYTES_MAX: usize = 16 << 10;
/// Limit on concurrent password checks. PAM blocks a thread for each, for seconds if the password is wrong.
const PAM_CHECKS_MAX: usize = 4;
/// The first client ID of unencrypted connections.
const FIRST_IN_CLEAR: u64 = FIRST_REMOTE_CLIENT + (1 << 60);

/// The TLS listener and the clear-text listener.
pub(crate) struct RemoteListeners {
    ports: [Option<u16>; 2],
    guests: [RemoteListener; 2],
    keys: PathBuf,
    accounts: Arc<dyn Accounts>,
    recheck_interval: Duration,
    events: Option<mpsc::Sender<ServerEvent>>,
    pam_slots: Arc<Semaphore>,
}

/// Returns the configured TLS and clear-text ports.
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

impl RemoteListeners {
    /// `root` is the prefix of all paths; empty on a real node.
    pub fn new(cib: &Element, root: &Path) -> RemoteListeners {
        let root = if root.as_os_str().is_empty() { Path::new("/") } else { root };
        RemoteListeners {
            ports: ports(cib),
            guests: Default::default(),
            keys: root.join(CIB_KEYS),
            accounts: Arc::new(HostAccounts),
            recheck_interval: login::RECHECK_INTERVAL,
            events: None,
            pam_slots: Arc::new(Semaphore::new(PAM_CHECKS_MAX)),
        }
    }

    /// Starts the configured listeners.
    pub fn begin(&mut self, events: mpsc::Sender<ServerEvent>) {
        self.events = Some(events);
        for endpoint in 0..self.ports.len() {
            self.open(endpoint);
        }
    }

    /// Applies changed ports, and disconnects the clients of the old ones.
    pub fn follow(&mut self, cib: &Element) {
        let wanted = ports(cib);
        for (endpoint, port) in wanted.into_iter().enumerate() {
            if self.ports.get(endpoint).is_some_and(|now| *now != port) {
                if let (Some(now), Some(guests)) =
                    (self.ports.get_mut(endpoint), self.guests.get_mut(endpoint))
                {
                    *now = port;
                    guests.stop_listening();
                    guests.disconnect_all();
                }
                self.open(endpoint);
            }
        }
    }

    fn open(&mut self, endpoint: usize) {
        let (Some(events), Some(&Some(port))) = (self.events.clone(), self.ports.get(endpoint)) else {
            return;
        };
        let Some(guests) = self.guests.get_mut(endpoint) else { return };
        let (encrypted, first) =
            if endpoint == 0 { (true, FIRST_REMOTE_CLIENT) } else { (false, FIRST_IN_CLEAR) };
        let (keys, pam_slots) = (self.keys.clone(), Arc::clone(&self.pam_slots));
        let settings = Settings::load();
        guests.listen(
            None,
            port,
            first,
            Listener {
                encrypted,
                settings,
                keys,
                accounts: Arc::clone(&self.accounts),
                recheck_interval: self.recheck_interval,
                events,
                pam_slots,
                recheck_slots: Arc::new(Semaphore::new(PAM_CHECKS_MAX)),
            },
        );
    }

    fn of(&self, guest: ClientId) -> &RemoteListener {
        let [encrypted, clear] = &self.guests;
        if guest.0 >= FIRST_IN_CLEAR { clear } else { encrypted }
    }

    /// Sends a message to a client. IPC acknowledgements are dropped, because remote clients would treat them as
    /// replies.
    pub fn send_to(&self, guest: ClientId, message: Element) {
        if message.name() != "ack" {
            self.of(guest).send(guest.0, message);
        }
    }

    pub fn disconnect(&self, guest: ClientId) {
        self.of(guest).disconnect(guest.0);
    }
}

/// Authenticates the connections on one port, and passes their events to the core.
struct Listener {
    encrypted: bool,
    settings: Settings,
    keys: PathBuf,
    accounts: Arc<dyn Accounts>,
    recheck_interval: Duration,
    events: mpsc::Sender<ServerEvent>,
    pam_slots: Arc<Semaphore>,
    /// Apart from `pam_slots`, so that strangers' attempts cannot make the checks of accounts time out.
    recheck_slots: Arc<Semaphore>,
}

impl Listener {
    async fn handshake(&self, stream: TcpStream) -> Result<Connection, String> {
        if !self.encrypted {
            return Connection::in_clear_text(stream).map_err(|error| error.to_string());
        }
        // Read for each connection, so that a new key needs no restart.
        let credentials = self.settings.cib_server(&self.keys).map_err(|error| error.to_string())?;
        let agreed = Connection::establish(
            stream,
            remote::TlsSide::Server,
            &credentials,
            &self.settings,
            LOGIN_TIMEOUT,
        );
        agreed.await.map_err(|error| error.to_string())
    }

    async fn log_in(&self, said: &Element, host: IpAddr) -> Result<Grant, String> {
        let is_login = said.attr("op").is_some_and(|op| op.eq_ignore_ascii_case("authenticate"));
        let (true, Some(name), Some(password)) = (is_login, said.attr("user"), said.attr("password")) else {
            return Err(format!("expected a login with 'user' and 'password', got <{}>", said.name()));
        };
        let (accounts, name, password) = (Arc::clone(&self.accounts), name.to_owned(), password.to_owned());
        let _permit = self.pam_slots.acquire().await.map_err(|error| error.to_string())?;
        let judged =
            tokio::task::spawn_blocking(move || check_password(&*accounts, &name, &password, host)).await;
        judged.map_err(|error| error.to_string())?
    }
}

impl ClientHandler for Listener {
    type Identity = Grant;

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

    async fn admit(&self, stream: TcpStream, from: SocketAddr) -> Result<(Connection, Grant), String> {
        let mut connection = self.handshake(stream).await?;
        connection.limit(LOGIN_BYTES_MAX);
        let said = timeout(LOGIN_TIMEOUT, connection.next_message()).await;
        let said = said.map_err(|_| format!("no login within {} s", LOGIN_TIMEOUT.as_secs()))?;
        let grant = self.log_in(&said.map_err(|error| error.to_string())?, from.ip()).await?;
        connection.limit(usize::MAX);
        tracing::info!("{} has logged in from {from}", grant.account.name);
        Ok((connection, grant))
    }

    fn revocation(&self, grant: &Grant) -> Pin<Box<dyn Future<Output = String> + Send>> {
        let (accounts, slots) = (Arc::clone(&self.accounts), Arc::clone(&self.recheck_slots));
        Box::pin(revocation(grant.clone(), accounts, slots, self.recheck_interval))
    }

    async fn connected(&self, link: u64, from: SocketAddr, Grant { account: user, .. }: Grant) {
        let name = format!("{}@{}", user.name, from.ip());
        // No remote client may act for another user.
        let credentials =
            Credentials { uid: user.uid, gid: user.gid, pid: 0, user: user.name.into(), privileged: false };
        let client = ClientId(link);
        // The reply to this registration confirms the login to the client.
        let message = cib::register(&name, 0);
        let hello = ServerEvent::Message { client, request: 0, wants_response: true, message };
        for event in [ServerEvent::Connected { client, channel: "cib_rw", credentials }, hello] {
            // Sending fails only while the daemon exits.
            let _ = self.events.send(event).await;
        }
    }

    async fn on_message(&self, link: u64, mut message: Element) {
        if message.attr("cib_op") == Some("register") {
            // Older clients register again, and expect no reply.
            return;
        }
        for name in ["src", "cib_host"] {
            message.remove_attr(name);
        }
        let event =
            ServerEvent::Message { client: ClientId(link), request: 0, wants_response: false, message };
        let _ = self.events.send(event).await;
    }

    async fn disconnected(&self, link: u64, reason: String) {
        tracing::debug!("Remote client {link} disconnected: {reason}");
        let _ = self.events.send(ServerEvent::Gone { client: ClientId(link) }).await;
    }
}

/// Authenticates through PAM. Users outside the administrators' group are refused without a password check.
fn check_password(
    accounts: &dyn Accounts,
    name: &str,
    password: &str,
    host: IpAddr,
) -> Result<Grant, String> {
    let refused = |why: &str| Err(format!("{} {why}", name.escape_debug()));
    let account = match accounts.find(name) {
        Some(account) if account.is_administrator => account,
        Some(_) => return refused(&format!("is not in group {}", login::ADMINISTRATORS)),
        None => return refused("is not a user on this host"),
    };
    let service = std::env::var("CIB_pam_service").ok().and_then(|name| CString::new(name).ok());
    let grant = Grant { account, service: service.unwrap_or_else(|| c"login".to_owned()), host };
    // The protocol cannot pass a prompt on to the client.
    let mut answer = |prompt: Prompt| Some(if prompt.is_secret { password } else { name }.to_owned());
    match accounts.authenticate(grant.applicant(), &mut answer) {
        Ok(()) => Ok(grant),
        Err(error) => refused(&format!("was refused: {error}")),
    }
}

/// Returns, with the reason, when a login no longer holds.
async fn revocation(
    grant: Grant,
    accounts: Arc<dyn Accounts>,
    slots: Arc<Semaphore>,
    interval: Duration,
) -> String {
    loop {
        tokio::time::sleep(interval).await;
        let (grant, accounts) = (grant.clone(), Arc::clone(&accounts));
        let check = async {
            // The thread holds the permit, because it may outlast the timeout.
            let permit = Arc::clone(&slots).acquire_owned().await.ok()?;
            tokio::task::spawn_blocking(move || (grant.check(&*accounts), permit).0).await.ok()
        };
        let checked = timeout(login::RECHECK_TIMEOUT, check).await.ok().flatten();
        if let Err(reason) = checked.unwrap_or_else(|| Err("its account could not be checked".to_owned())) {
            tracing::warn!("Disconnecting a remote client: {reason}");
            return reason;
        }
    }
}

#[cfg(test)]
#[path = "listeners_tests.rs"]
mod tests;
