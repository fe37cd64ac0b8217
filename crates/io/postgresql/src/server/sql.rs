// SPDX-License-Identifier: GPL-2.0-or-later
//! A superuser's connection over the local socket. Other servers are only reached through libpq's programs, so that its TLS
//! settings and password files apply.

use super::Postmaster;
use crate::resource::Resource;
use agents::native::Error;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::runtime::{Builder, Runtime};
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Config, NoTls, SimpleQueryMessage, SimpleQueryRow};

/// The time that a working server needs at most for a connection or a look at its state.
pub const PATIENCE: Duration = Duration::from_secs(3);

/// A role's settings must not redirect the agent's calls.
const OPTIONS: &str = "-c search_path=pg_catalog -c statement_timeout=0 -c idle_session_timeout=0 \
                       -c default_transaction_read_only=off -c default_transaction_isolation=read\\ committed -c log_statement=none";
/// The agent's own commits must not wait for the standbys that they are to admit.
const LOCAL_COMMITS: &str = " -c synchronous_commit=local";
/// The time after which a session in the place of a WAL sender is to give that back.
const BORROWED_TIME: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub enum Failure {
    Timeout,
    /// There is no socket, or the connection has ended.
    Disconnected(String),
    /// The server has answered with an error.
    Refused(Refusal),
}

#[derive(Debug)]
pub struct Refusal {
    /// Whether the server is starting, stopping or has crashed.
    pub is_transient: bool,
    pub code: Option<SqlState>,
    text: String,
}

impl Refusal {
    /// Whether all connections are taken.
    pub fn is_full(&self) -> bool {
        self.code == Some(SqlState::TOO_MANY_CONNECTIONS)
    }
}

impl From<tokio_postgres::Error> for Failure {
    fn from(error: tokio_postgres::Error) -> Failure {
        let is_io = error.is_closed()
            || std::error::Error::source(&error).is_some_and(|it| it.is::<std::io::Error>());
        let transient = [SqlState::CANNOT_CONNECT_NOW, SqlState::ADMIN_SHUTDOWN, SqlState::CRASH_SHUTDOWN];
        match error.as_db_error() {
            Some(error) => Failure::Refused(Refusal {
                is_transient: transient.contains(error.code()),
                code: Some(error.code().clone()),
                text: error.message().into(),
            }),
            None if is_io => Failure::Disconnected(error.to_string()),
            // The server asks for a password, which the agent does not have.
            None => Failure::Refused(Refusal {
                is_transient: false,
                code: None,
                text: format!("{error}; admit the system user by peer in pg_hba.conf"),
            }),
        }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Error {
        Error::failed(match failure {
            Failure::Timeout => "PostgreSQL does not answer".to_owned(),
            Failure::Disconnected(text) | Failure::Refused(Refusal { text, .. }) => {
                format!("PostgreSQL says: {text}")
            }
        })
    }
}

/// A result's row, as text.
pub struct Row(SimpleQueryRow);

impl Row {
    /// Returns `None` for NULL, or if the value is no `T`.
    pub fn get<T: std::str::FromStr>(&self, column: &str) -> Option<T> {
        self.0.try_get(column).ok()??.parse().ok()
    }

    pub fn text(&self, column: &str) -> String {
        self.get(column).unwrap_or_default()
    }

    pub fn is(&self, column: &str) -> bool {
        self.get(column) == Some('t')
    }
}

/// The agent works in this one.
pub const DATABASE: &str = "postgres";

pub struct Session {
    client: Client,
    runtime: Runtime,
    /// When it has taken the place of a WAL sender.
    borrowed_at: Option<Instant>,
}

struct Login<'a> {
    resource: &'a Resource,
    postmaster: &'a Postmaster,
    database: &'a str,
    options: &'a str,
}

impl Login<'_> {
    /// WAL senders do not count towards `max_connections`, and one that is connected to a database also takes simple queries
    /// ("Streaming Replication Protocol" in PostgreSQL's manual). So the clients cannot keep the agent out.
    fn open(&self, deadline: Instant) -> Result<Session, Failure> {
        let runtime = Builder::new_current_thread().enable_all().build().map_err(disconnected)?;
        let (client, borrowed_at) = within(&runtime, deadline, async {
            match self.connect(false).await {
                Err(Failure::Refused(refusal)) if refusal.is_full() => Ok((
                    self.connect(true).await.map_err(|_| Failure::Refused(refusal))?,
                    Some(Instant::now()),
                )),
                result => Ok((result?, None)),
            }
        })?;
        Ok(Session { client, runtime, borrowed_at })
    }

    async fn connect(&self, is_sender: bool) -> Result<Client, Failure> {
        let mut stream = UnixStream::connect(self.postmaster.socket()).await.map_err(disconnected)?;
        // The socket may be in /tmp, where anyone could take the name of a server that has just ended.
        if stream.peer_cred().map_err(disconnected)?.uid() != nix::unistd::geteuid().as_raw() {
            return Err(Failure::Disconnected("its socket belongs to another user".to_owned()));
        }
        let mut config = Config::new();
        config
            .user(&self.resource.system_user)
            .dbname(self.database)
            .application_name("systole")
            .options(self.options);
        if is_sender {
            let (own, relayed) = UnixStream::pair().map_err(disconnected)?;
            tokio::spawn(relay_as_sender(relayed, std::mem::replace(&mut stream, own)));
        }
        let (client, connection) = config.connect_raw(stream, NoTls).await?;
        tokio::spawn(connection);
        Ok(client)
    }
}

/// Adds the one parameter to the startup message that tokio-postgres has no option for. That message is its length, the protocol's
/// version, the names and values, and a zero byte ("Message Formats" in PostgreSQL's manual).
async fn relay_as_sender(mut client: UnixStream, mut server: UnixStream) -> std::io::Result<()> {
    const PARAMETER: &[u8] = b"replication\0database\0";
    let length = client.read_u32().await?;
    let mut body = vec![0; length.saturating_sub(4) as usize];
    client.read_exact(&mut body).await?;
    body.pop();
    server.write_u32(length + PARAMETER.len() as u32).await?;
    server.write_all(&[&body, PARAMETER, b"\0"].concat()).await?;
    tokio::io::copy_bidirectional(&mut client, &mut server).await.map(drop)
}

fn disconnected(error: std::io::Error) -> Failure {
    Failure::Disconnected(error.to_string())
}

impl Session {
    pub fn open(resource: &Resource, postmaster: &Postmaster, deadline: Instant) -> Result<Session, Failure> {
        Session::open_in(DATABASE, resource, postmaster, deadline)
    }

    pub fn open_in(
        database: &str,
        resource: &Resource,
        postmaster: &Postmaster,
        deadline: Instant,
    ) -> Result<Session, Failure> {
        Login { resource, postmaster, database, options: &[OPTIONS, LOCAL_COMMITS].concat() }.open(deadline)
    }

    /// Opens a session whose commits wait for the standbys.
    pub fn open_as_client(
        resource: &Resource,
        postmaster: &Postmaster,
        deadline: Instant,
    ) -> Result<Session, Failure> {
        Login { resource, postmaster, database: DATABASE, options: OPTIONS }.open(deadline)
    }

    /// Whether a standby or a copy may need its place by now.
    pub fn is_overdue(&self) -> bool {
        self.borrowed_at.is_some_and(|at| at.elapsed() > BORROWED_TIME)
    }

    pub fn rows_by(&mut self, statements: &str, deadline: Instant) -> Result<Vec<Row>, Failure> {
        let messages =
            within(&self.runtime, deadline, async { Ok(self.client.simple_query(statements).await?) })?;
        let row = |message| if let SimpleQueryMessage::Row(row) = message { Some(Row(row)) } else { None };
        Ok(messages.into_iter().filter_map(row).collect())
    }

    pub fn rows(&mut self, statements: &str) -> Result<Vec<Row>, Failure> {
        self.rows_by(statements, Instant::now() + PATIENCE)
    }

    /// Returns the first value of the result.
    pub fn value(&mut self, statement: &str, deadline: Instant) -> Result<Option<String>, Failure> {
        Ok(self
            .rows_by(statement, deadline)?
            .first()
            .and_then(|row| Some(row.0.try_get(0).ok()??.to_owned())))
    }
}

fn within<T>(
    runtime: &Runtime,
    deadline: Instant,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    runtime.block_on(async {
        tokio::time::timeout_at(deadline.into(), work).await.unwrap_or(Err(Failure::Timeout))
    })
}
