// SPDX-License-Identifier: GPL-2.0-or-later
//! Client access to a CIB: through the local CIB manager, a remote one, or in a file or shadow copy.
//!
//! The environment selects the location ([`CibLocation`]) and the ACL user (`CIB_user`). On files, the CIB manager's
//! operations run in-process. [`CibAccess`] sends raw commands; [`CibSession`] wraps the common ones.
//!
//! ```
//! use cib_client::CibSession;
//! use xml::Element;
//!
//! let text = "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0'><configuration>
//!     <crm_config/><nodes><node id='1' uname='n1'/></nodes><resources/><constraints/>
//!     </configuration><status/></cib>";
//! let directory = tempfile::tempdir().unwrap();
//! let path = directory.path().join("example.xml");
//! std::fs::write(&path, text).unwrap();
//!
//! // `CibSession::open` would select the CIB from the environment instead.
//! let mut session = CibSession::open_file(&path).unwrap();
//! session.modify("nodes", Element::new("node").with_attr("id", "1").with_attr("description", "rack 4")).unwrap();
//! assert!(std::fs::read_to_string(&path).unwrap().contains("rack 4"));
//! ```

pub mod attributes;
mod author;
pub mod crmsh;
mod document;
pub mod filtered;
pub mod live;
mod location;
mod masked;
mod node_level;
mod password;
mod remote_cib;
mod schema_errors;
mod session;
pub mod status;
pub mod upgrade;
mod write;

pub use document::{
    DocumentError, Format, Text, as_cib, describe_root, read_bytes_or_stdin, read_file, read_file_or_stdin,
    read_pipe, read_text_or_stdin, with_status,
};
pub use location::{CibLocation, ShadowNameError, make_shadow_folder, shadow_file};
pub use masked::{masked_values, without_masked_changes};
pub use node_level::{initial_cib, node_level};
pub use password::{ask_for_password, read_secret};
pub use remote_cib::{RemoteCib, RemoteError};
pub use schema_errors::{issue_line, schema_errors};
pub use session::{CibSession, Refused};
pub use write::{WriteError, bytes_for, bytes_of, replace_file};

use ::cib::acl;
use ::cib::upgrade::Event;
use ::cib::{CallOptions, Context, Operation, Refusal, Request, perform, query, schema};
use diagnostics::Failure;
use diagnostics::log::{Level, Log, Source};
use merge::state::{AUTHOR_ATTRIBUTE, Author};
use messages::cib::{self, CibMessageError, Command, Reply, option};
use model::limits::UNPRIVILEGED_REQUEST_BYTES_MAX;
use model::{ExitCode, LegacyRc, WallTime};
use std::io::Write;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use write::write_cib;
use xml::Element;

/// An error reaching, reading or saving the CIB. A rejected command is an [`Answer`] instead.
#[derive(Debug, thiserror::Error)]
pub enum AccessError {
    /// The CIB manager is unreachable.
    #[error("{0}")]
    Connect(#[from] ipc::ConnectError),
    /// The CIB manager disconnected or timed out.
    #[error("CIB API call failed: {0}")]
    Request(#[from] ipc::RequestError),
    /// The CIB manager disconnected at a request of this many bytes.
    #[error(
        "CIB API call failed: the request has {} MiB, and only root and hacluster may send more than {} MiB; \
         leave out the status section, or split the change",
        .0.div_ceil(1 << 20), UNPRIVILEGED_REQUEST_BYTES_MAX >> 20
    )]
    TooLarge(usize),
    /// The reply is malformed.
    #[error("CIB API call failed: {0}")]
    Message(#[from] CibMessageError),
    /// The remote connection failed.
    #[error(transparent)]
    Remote(#[from] RemoteError),
    #[error(transparent)]
    ShadowName(#[from] ShadowNameError),
    #[error("{}", .0.located_message())]
    File(#[from] DocumentError),
    #[error("{path}: {issue}")]
    Invalid {
        path: PathBuf,
        /// The first validation error.
        issue: Box<schema::Issue>,
    },
    /// A CIB from standard input cannot be saved.
    #[error("Could not write CIB: it was read from the standard input; name a file to change")]
    Stream,
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl AccessError {
    /// The protocol has no reply for a request that is too large: the server hangs up.
    fn of_request(error: ipc::RequestError, request: &Element, user: &str) -> AccessError {
        let bytes = xml::Size::of(request).bytes;
        match error {
            ipc::RequestError::Disconnected(_) | ipc::RequestError::Io { .. }
                if bytes > UNPRIVILEGED_REQUEST_BYTES_MAX && acl::is_restricted(user) =>
            {
                AccessError::TooLarge(bytes)
            }
            error => AccessError::Request(error),
        }
    }

    pub fn exit_code(&self) -> ExitCode {
        match self {
            AccessError::Connect(_) => ExitCode::DISCONNECT,
            AccessError::Request(ipc::RequestError::Timeout { .. }) => ExitCode::TIMEOUT,
            AccessError::Request(_) | AccessError::TooLarge(_) => ExitCode::DISCONNECT,
            AccessError::Message(_) => ExitCode::PROTOCOL,
            AccessError::Remote(error) => error.exit_code(),
            AccessError::ShadowName(_) => ExitCode::USAGE,
            AccessError::File(error) if error.is_absent() => ExitCode::NOSUCH,
            AccessError::File(_) | AccessError::Invalid { .. } => ExitCode::CONFIG,
            AccessError::Write(_) | AccessError::Stream => ExitCode::ERROR,
        }
    }

    /// Returns Pacemaker's text for this error.
    pub fn reason(&self) -> String {
        match self {
            AccessError::Connect(_) => "Transport endpoint is not connected".to_owned(),
            AccessError::Remote(error) => error.reason().to_owned(),
            AccessError::ShadowName(_) => "Invalid argument".to_owned(),
            // The user set the path, so it need not be repeated.
            AccessError::File(error) if error.is_absent() => "No such device or address".to_owned(),
            AccessError::File(_) | AccessError::Invalid { .. } => {
                "Update does not conform to the configured schema".to_owned()
            }
            AccessError::Request(_)
            | AccessError::Message(_)
            | AccessError::TooLarge(_)
            | AccessError::Stream
            | AccessError::Write(_) => self.to_string(),
        }
    }

    /// Converts to a fatal error with the prefix `lead`, such as "Could not connect to the CIB". Further details
    /// precede Pacemaker's message.
    pub fn failure(&self, lead: &str) -> Failure {
        let failure = Failure::new(self.exit_code(), format_args!("{lead}: {}", self.reason()));
        match self {
            AccessError::Request(_)
            | AccessError::Message(_)
            | AccessError::TooLarge(_)
            | AccessError::Stream
            | AccessError::Write(_) => Failure::new(self.exit_code(), self),
            AccessError::Connect(error) => failure.with_detail(format_args!(
                "The cluster is not reachable on this node ({error}); set CIB_file or CIB_shadow to work offline"
            )),
            AccessError::File(error) if error.is_absent() => failure,
            _ => failure.with_detail(self),
        }
    }
}

/// The result of a CIB command.
#[derive(Clone, Debug)]
pub struct Answer {
    pub rc: LegacyRc,
    /// The command's output.
    pub data: Option<Element>,
    /// The CIB that a rejected change would have produced, if known.
    pub refused: Option<Element>,
    /// The reason for a rejection; from a CIB manager, only for an exceeded limit.
    pub reason: Option<String>,
    /// Schema upgrade events; available only for files.
    pub events: Vec<Event>,
}

impl Answer {
    /// Converts a CIB manager's reply.
    fn of(reply: Reply) -> Answer {
        if let Some(reason) = reply.data.as_ref().filter(|_| !reply.rc.is_ok()).and_then(Refusal::reason_in) {
            let reason = Some(reason.to_owned());
            return Answer { rc: reply.rc, data: None, refused: None, reason, events: Vec::new() };
        }
        let refused = reply.data.clone().filter(|_| !reply.rc.is_ok());
        Answer { rc: reply.rc, data: reply.data, refused, reason: None, events: Vec::new() }
    }
}

/// A CIB that can be read and changed.
pub enum CibAccess {
    /// The local CIB manager.
    Live {
        client: Box<ipc::blocking::Client>,
        /// The CIB manager is not Pacemaker's.
        is_systole: bool,
        author: Option<Author>,
        /// The last call ID used.
        last_call: i32,
    },
    /// A remote CIB manager.
    Remote {
        manager: Box<RemoteCib>,
        /// The last call ID used.
        last_call: i32,
    },
    /// A file.
    File {
        /// `None` for standard input.
        path: Option<PathBuf>,
        /// The content, including unsaved changes.
        cib: Element,
        /// There are unsaved changes.
        changed: bool,
        /// The content has passed schema validation.
        is_valid: bool,
    },
}

impl CibAccess {
    /// Opens the CIB that the environment selects. `program` is the client name sent to the CIB manager.
    pub fn open(program: &str) -> Result<CibAccess, AccessError> {
        CibAccess::open_at(CibLocation::from_environment()?, program)
    }

    /// Opens the CIB at `place`.
    pub fn open_at(place: CibLocation, program: &str) -> Result<CibAccess, AccessError> {
        match place {
            CibLocation::Live => CibAccess::open_live(program),
            CibLocation::Remote => {
                Ok(CibAccess::Remote { manager: Box::new(RemoteCib::connect()?), last_call: 1 })
            }
            CibLocation::File(path) | CibLocation::Shadow { path, .. } => CibAccess::open_file(path),
            CibLocation::Stdin => CibAccess::of(None, read_pipe(&mut std::io::stdin().lock())?),
        }
    }

    fn open_live(program: &str) -> Result<CibAccess, AccessError> {
        let mut client = ipc::blocking::Client::connect("cib_rw", &ipc::ClientOptions::from_environment())?;
        let is_systole = cib::is_systole_server(&client.request(&cib::register(program, 1), None)?);
        Ok(CibAccess::Live {
            client: Box::new(client),
            is_systole,
            author: author::of_process(program),
            last_call: 1,
        })
    }

    /// Opens and validates a file, ignoring the environment.
    pub fn open_file(path: PathBuf) -> Result<CibAccess, AccessError> {
        let cib = read_file(&path)?;
        CibAccess::of(Some(path), cib)
    }

    fn of(path: Option<PathBuf>, cib: Element) -> Result<CibAccess, AccessError> {
        let cib = with_status(cib)?;
        if let Some(issue) = schema::validate(&cib).into_iter().next() {
            let path = path.unwrap_or_else(|| PathBuf::from("-"));
            return Err(AccessError::Invalid { path, issue: Box::new(issue) });
        }
        Ok(CibAccess::File { path, cib, changed: false, is_valid: true })
    }

    /// Sends a command and waits for its reply.
    pub fn call(&mut self, mut command: Command, timeout: Duration) -> Result<Answer, AccessError> {
        if command.user.is_none() {
            command.user = std::env::var("CIB_user").ok().filter(|user| !user.is_empty());
        }
        match self {
            CibAccess::Live { client, is_systole, author, last_call } => {
                *last_call += 1;
                let options = command.options | option::SYNC;
                let command = Command { call_id: *last_call, options, ..command };
                let mut request = command.to_xml();
                request.set_attr_opt(AUTHOR_ATTRIBUTE, author.map(Author::as_str));
                let reply = client.request(&request, Some(timeout)).map_err(|error| {
                    let user = nix::unistd::User::from_uid(nix::unistd::geteuid()).ok().flatten();
                    AccessError::of_request(error, &request, &user.map(|user| user.name).unwrap_or_default())
                })?;
                let mut reply = Reply::from_xml(&reply)?;
                if *is_systole && reply.rc == LegacyRc::EIO {
                    warn_of_unstored_change();
                    reply.rc = LegacyRc::OK;
                }
                Ok(Answer::of(reply))
            }
            CibAccess::Remote { manager, last_call } => {
                *last_call += 1;
                let options = command.options | option::SYNC;
                // The server uses the authenticated user.
                let command = Command { call_id: *last_call, options, user: None, ..command };
                Ok(Answer::of(manager.call(&command, timeout)?))
            }
            CibAccess::File { cib, changed, is_valid, .. } => Ok(in_file(cib, changed, is_valid, &command)),
        }
    }

    /// Writes a changed file now.
    pub fn save(&mut self) -> Result<(), AccessError> {
        if let CibAccess::File { path, cib, changed, .. } = self
            && *changed
        {
            write_cib(path.as_deref().ok_or(AccessError::Stream)?, cib)?;
            *changed = false;
        }
        Ok(())
    }

    /// Ends the access; a changed file is written now.
    pub fn close(mut self) -> Result<(), AccessError> {
        self.save()
    }
}

/// Our CIB manager answers `EIO` only for a change that every node has executed (rule C5). A tool that failed on it would
/// deny what has happened, and could not drain the node whose disk is full.
fn warn_of_unstored_change() {
    static WARNED: std::sync::Once = std::sync::Once::new();
    WARNED.call_once(|| {
        // The result does not depend on this warning.
        let _ = writeln!(
            std::io::stderr().lock(),
            "warning: the change is in effect, but this node could not store it: check whether the disk of \
             /var/lib/pacemaker/cib is full or hangs. Unless another node has stored it, a restart of the cluster loses it."
        );
    });
}

fn in_file(cib: &mut Element, changed: &mut bool, is_valid: &mut bool, command: &Command) -> Answer {
    let context = Context { acl: acl_facts(cib), cib_is_valid: *is_valid, ..Context::default() };
    let mut events = Vec::new();
    let result = Request::from_message(&command.to_xml()).and_then(|request| {
        if !request.operation.modifies() {
            return query(cib, &request, &context).map(Some);
        }
        let mut request = request.with(CallOptions::NO_MTIME);
        // pcs upgrades a file, and then writes the syntax of its own Pacemaker into it.
        if request.operation == Operation::Upgrade {
            request.schema_max = Some(schema::SchemaVersion::newest(node_level()).to_string());
        }
        let dry = request.options.has(CallOptions::DRY_RUN);
        if matches!(request.operation, Operation::Primary) {
            return Err(Refusal::Unsupported(request.operation));
        }
        let outcome = perform(cib, &request, &context)?;
        trace(&outcome.notes);
        events = outcome.events;
        if !dry {
            *changed = true;
            *is_valid = outcome.is_valid;
            *cib = outcome.cib;
        }
        Ok(None)
    });
    match result {
        Ok(data) => Answer { rc: LegacyRc::OK, data, refused: None, reason: None, events },
        Err(refusal) => {
            trace(refusal.notes());
            // Do not reveal content that ACLs hide.
            let hidden = matches!(refusal, Refusal::Denied { .. } | Refusal::DeniedPatch { .. });
            let reason = (!hidden).then(|| refusal.to_string());
            if let Refusal::Upgrade { events: told, .. } = &refusal {
                events.clone_from(told);
            }
            Answer { rc: refusal.rc(), data: None, refused: refusal.output(), reason, events }
        }
    }
}

/// Collects the inputs of ACL evaluation: local time and group membership.
pub fn acl_facts(cib: &Element) -> acl::Facts {
    acl_facts_of(&[cib])
}

/// Like [`acl_facts`], for the ACLs of several CIBs.
pub fn acl_facts_of(cibs: &[&Element]) -> acl::Facts {
    let (now, utc_offset_s) = (now(), compat::utc_offset_secs());
    let mut groups = acl::Groups::default();
    for name in cibs.iter().flat_map(|cib| acl::group_names(cib)) {
        groups.insert(name, group_members(name));
    }
    acl::Facts { now, utc_offset_s, groups: Arc::new(groups) }
}

/// Returns the users that have a Unix group as a supplementary one; none if there is no such group.
pub fn group_members(name: &str) -> Vec<String> {
    nix::unistd::Group::from_name(name).ok().flatten().map(|group| group.mem).unwrap_or_default()
}

/// Logs ACL decisions if tracing is enabled.
fn trace(notes: &[acl::Note]) {
    let log = Log::from_environment();
    for note in notes {
        let source = Source { file: "acl", function: note.kind.function() };
        if let Some(line) = log.line(Level::Trace, source, note) {
            // A failed trace write is harmless.
            let _ = writeln!(std::io::stderr().lock(), "{line}");
        }
    }
}

/// Reads the system clock.
pub fn now() -> WallTime {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    WallTime::from_secs(i64::try_from(now.as_secs()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hang_up_at_an_oversized_request_names_the_limit() {
        let piece = Element::new("a").with_attr("b", "x".repeat(1 << 20));
        let names_limit = |mebibytes, user| {
            let request = Element::new("cib_command").with_children(vec![piece.clone(); mebibytes]);
            let error = ipc::RequestError::Disconnected("cib_rw".into());
            AccessError::of_request(error, &request, user).to_string().contains("more than 64 MiB")
        };
        assert!(names_limit(70, "ann") && !names_limit(70, "root") && !names_limit(1, "ann"));
    }
}
