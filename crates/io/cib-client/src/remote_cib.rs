// SPDX-License-Identifier: GPL-2.0-or-later
//! Remote CIB administration over TCP or TLS, configured by `CIB_server`, `CIB_port`, `CIB_user`, `CIB_passwd`,
//! `CIB_encrypted` and `CIB_verify_server`. Prompts for the password if it is not set.

use super::location::{Environment, process_variable, set};
use super::password::ask_for_password;
use messages::cib::{CibMessageError, Command, Reply};
use model::{ExitCode, parse_bool};
use remote::{Connection, LinkError, Settings, SettingsError, TlsCredentials, TlsSide};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::time::timeout;
use xml::Element;

/// Timeout for the TCP connection, and again for the TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Login timeout; PAM can be slow.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// An error on a remote CIB connection.
#[derive(Debug, thiserror::Error)]
pub enum RemoteError {
    #[error("CIB_port is '{0}', expected a port from 1 to 65535: the 'remote-tls-port' of the cluster's CIB")]
    Port(String),
    #[error("Could not read the password ({0}): set CIB_passwd")]
    Password(std::io::Error),
    /// The async runtime could not be created.
    #[error("{0}")]
    System(std::io::Error),
    /// The TCP connection failed.
    #[error("Could not connect to {0}: {1} (check 'remote-tls-port' in its CIB)")]
    Connect(String, String),
    #[error(transparent)]
    Settings(#[from] SettingsError),
    /// The handshake failed.
    #[error(
        "{0}: {1} (set CIB_encrypted=false only for 'remote-clear-port'; both sides need the same \
         type of TLS credentials, and a certificate must be issued for the name in CIB_server)"
    )]
    Handshake(String, LinkError),
    /// The credentials are wrong, or the user is not a cluster administrator.
    #[error(
        "{0} rejected the login of {1}: check the password, and that the user is in group \
         haclient on that node (usually only hacluster is)"
    )]
    Refused(String, String),
    #[error("lost the connection to {0}: {1}")]
    Lost(String, LinkError),
    #[error("{0} did not reply within {1:?}")]
    Timeout(String, Duration),
    /// The reply is malformed.
    #[error(transparent)]
    Message(#[from] CibMessageError),
}

impl RemoteError {
    pub fn exit_code(&self) -> ExitCode {
        match self {
            RemoteError::Port(_) => ExitCode::USAGE,
            RemoteError::Settings(_) => ExitCode::CONFIG,
            RemoteError::Refused(..) | RemoteError::Message(_) => ExitCode::PROTOCOL,
            RemoteError::Timeout(..) => ExitCode::TIMEOUT,
            RemoteError::Password(_) | RemoteError::System(_) => ExitCode::OSERR,
            RemoteError::Connect(..) | RemoteError::Handshake(..) | RemoteError::Lost(..) => {
                ExitCode::DISCONNECT
            }
        }
    }

    /// Returns Pacemaker's text for this error.
    pub fn reason(&self) -> &'static str {
        match self {
            RemoteError::Port(_) | RemoteError::Settings(_) => "Invalid argument",
            RemoteError::Refused(..) | RemoteError::Message(_) => "Protocol error",
            RemoteError::Timeout(..) => "Timer expired",
            _ => "Transport endpoint is not connected",
        }
    }
}

/// Server address and login settings.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Endpoint {
    server: String,
    port: u16,
    user: String,
    encrypted: bool,
    verifies_server: bool,
    key: Option<PathBuf>,
}

struct Tls {
    settings: Settings,
    credentials: Arc<TlsCredentials>,
}

impl Endpoint {
    fn of(environment: Environment<'_>) -> Result<Endpoint, RemoteError> {
        let text = |name| set(environment, name).map(|value| value.to_string_lossy().into_owned());
        let port = text("CIB_port").unwrap_or_default();
        Ok(Endpoint {
            server: text("CIB_server").unwrap_or_else(|| "localhost".to_owned()),
            port: port.trim().parse().ok().filter(|&port| port != 0).ok_or(RemoteError::Port(port))?,
            user: text("CIB_user").unwrap_or_else(|| "hacluster".to_owned()),
            // Never send a password in clear text unless requested.
            encrypted: text("CIB_encrypted").and_then(|value| parse_bool(&value)).unwrap_or(true),
            verifies_server: text("CIB_verify_server").and_then(|value| parse_bool(&value)).unwrap_or(true),
            key: set(environment, "CIB_key_file").map(PathBuf::from),
        })
    }

    fn name(&self) -> String {
        format!("{}:{}", self.server, self.port)
    }

    /// Returns `None` for a connection in clear text.
    fn tls(&self) -> Result<Option<Tls>, SettingsError> {
        if !self.encrypted {
            return Ok(None);
        }
        let (settings, server) =
            (Settings::of_cib_client(), self.verifies_server.then_some(self.server.as_str()));
        let credentials = settings.cib_client(&self.user, self.key.as_deref(), server)?;
        Ok(Some(Tls { settings, credentials }))
    }

    async fn connect(&self, tls: Option<&Tls>, password: &str) -> Result<Connection, RemoteError> {
        let refused = |why: String| RemoteError::Connect(self.name(), why);
        let stream = timeout(CONNECT_TIMEOUT, TcpStream::connect((self.server.as_str(), self.port))).await;
        let stream =
            stream.map_err(|_| refused(format!("timed out after {} s", CONNECT_TIMEOUT.as_secs())))?;
        let stream = stream.map_err(|error| refused(error.to_string()))?;
        let mut connection = self.handshake(stream, tls).await?;
        let login = Element::new("cib_command")
            .with_attr("op", "authenticate")
            .with_attr("user", &self.user)
            .with_attr("password", password)
            .with_attr("hidden", "password");
        connection.send(&login).map_err(|error| RemoteError::Lost(self.name(), error))?;
        let answer = timeout(LOGIN_TIMEOUT, connection.next_message()).await;
        let answer = answer.map_err(|_| RemoteError::Timeout(self.name(), LOGIN_TIMEOUT))?;
        match answer {
            Ok(answer) if answer.attr("cib_op") == Some("register") => Ok(connection),
            Err(error @ LinkError::Tls(_)) => Err(RemoteError::Handshake(self.name(), error)),
            // The server rejects a login by disconnecting.
            _ => Err(RemoteError::Refused(self.name(), self.user.clone())),
        }
    }

    async fn handshake(&self, stream: TcpStream, tls: Option<&Tls>) -> Result<Connection, RemoteError> {
        let agreed = match tls {
            Some(Tls { settings, credentials }) => {
                Connection::establish(stream, TlsSide::Client, credentials, settings, CONNECT_TIMEOUT).await
            }
            None => Connection::in_clear_text(stream),
        };
        agreed.map_err(|error| RemoteError::Handshake(self.name(), error))
    }
}

/// A connection to the CIB manager of another machine.
pub struct RemoteCib {
    runtime: Runtime,
    connection: Connection,
    name: String,
}

impl RemoteCib {
    /// Connects and logs in to the server named in the environment.
    pub fn connect() -> Result<RemoteCib, RemoteError> {
        let endpoint = Endpoint::of(&process_variable)?;
        // A refusal comes before the prompt.
        let tls = endpoint.tls()?;
        RemoteCib::log_in(&endpoint, tls.as_ref(), &password()?)
    }

    fn log_in(endpoint: &Endpoint, tls: Option<&Tls>, password: &str) -> Result<RemoteCib, RemoteError> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(RemoteError::System)?;
        let connection = runtime.block_on(endpoint.connect(tls, password))?;
        Ok(RemoteCib { runtime, connection, name: endpoint.name() })
    }

    /// Sends a command and waits for its reply.
    pub fn call(&mut self, command: &Command, limit: Duration) -> Result<Reply, RemoteError> {
        let (connection, name) = (&mut self.connection, &self.name);
        let lost = |error| RemoteError::Lost(name.clone(), error);
        connection.send(&command.to_xml()).map_err(lost)?;
        let number = command.call_id.to_string();
        let answer = async {
            loop {
                let message = connection.next_message().await?;
                // Skip late replies to earlier calls.
                if message.attr("cib_callid") == Some(&number) {
                    return Ok(message);
                }
            }
        };
        let answer = self.runtime.block_on(async { timeout(limit, answer).await });
        let answer = answer.map_err(|_| RemoteError::Timeout(name.clone(), limit))?;
        Ok(Reply::from_xml(&answer.map_err(lost)?)?)
    }
}

/// Returns `CIB_passwd`, or prompts once per process.
fn password() -> Result<String, RemoteError> {
    static TYPED: OnceLock<String> = OnceLock::new();
    if let Some(password) = process_variable("CIB_passwd") {
        return Ok(password.to_string_lossy().into_owned());
    }
    if let Some(password) = TYPED.get() {
        return Ok(password.clone());
    }
    let password = ask_for_password("Password: ").map_err(RemoteError::Password)?;
    Ok(TYPED.get_or_init(|| password).clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::ffi::OsString;

    fn endpoint(pairs: &[(&str, &str)]) -> Result<Endpoint, RemoteError> {
        let find = |name: &str| pairs.iter().find(|(known, _)| *known == name);
        Endpoint::of(&|name| find(name).map(|(_, value)| OsString::from(value)))
    }

    /// Starts a server that accepts one login and answers one request, after a stale reply.
    fn manager(password: &'static str) -> u16 {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let port = listener.local_addr().unwrap().port();
        std::thread::spawn(move || {
            runtime.block_on(async {
                let mut connection = Connection::in_clear_text(listener.accept().await.unwrap().0).unwrap();
                let login = connection.next_message().await.unwrap();
                if login.attr("password") != Some(password) {
                    return;
                }
                connection.send(&messages::cib::registered("abc", model::CompatLevel::NEWEST)).unwrap();
                let question = connection.next_message().await.unwrap();
                let asked = question.attr("cib_callid").unwrap().parse().unwrap();
                for call_id in [1, asked] {
                    let reply = Reply {
                        op: "cib_query".into(),
                        call_id,
                        client_id: None,
                        options: 0,
                        rc: model::LegacyRc::OK,
                        data: Some(Element::new("cib").with_attr("epoch", call_id)),
                    };
                    connection.send(&reply.to_xml()).unwrap();
                }
                let _end = connection.next_message().await;
            });
        });
        port
    }

    #[test]
    fn who_is_let_in_gets_answers() {
        let endpoint = |port: u16| {
            endpoint(&[("CIB_port", &port.to_string()), ("CIB_server", "127.0.0.1"), ("CIB_encrypted", "no")])
                .unwrap()
        };
        let mut client = RemoteCib::log_in(&endpoint(manager("right")), None, "right").unwrap();
        let answer = client.call(&Command::new("cib_query", 7, 0), CONNECT_TIMEOUT).unwrap();
        assert_eq!(answer.data.unwrap().attr("epoch"), Some("7"));
        let refusal = RemoteCib::log_in(&endpoint(manager("right")), None, "wrong").err().unwrap();
        assert!(matches!(refusal, RemoteError::Refused(..)), "{refusal}");
    }

    #[test]
    fn the_environment_says_who_is_called() {
        let found = endpoint(&[("CIB_port", "1234")]).unwrap();
        assert_eq!((found.name().as_str(), found.user.as_str()), ("localhost:1234", "hacluster"));
        assert!(found.encrypted, "unless somebody says otherwise");
        let found = endpoint(&[
            ("CIB_port", "1"),
            ("CIB_encrypted", "false"),
            ("CIB_server", "n1"),
            ("CIB_user", "ann"),
        ]);
        let found = found.unwrap();
        assert_eq!((found.name().as_str(), found.user.as_str(), found.encrypted), ("n1:1", "ann", false));
        for wrong in ["0", "-1", "65536", "tls"] {
            assert!(matches!(endpoint(&[("CIB_port", wrong)]), Err(RemoteError::Port(_))), "{wrong}");
        }
    }
}
