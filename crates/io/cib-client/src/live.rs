// SPDX-License-Identifier: GPL-2.0-or-later
//! One-shot queries of the CIB manager, the controller and pacemakerd.

use crate::filtered::{self, Hidden};
use crate::{AccessError, CibAccess, CibLocation};
use ::cib::Operation;
use diagnostics::Failure;
use messages::cib::{Command, option};
use messages::controller::{Envelope, References};
use model::{CompatLevel, ExitCode, LegacyRc, WallTime};
use std::time::Duration;
use xml::Element;

/// Timeout for a CIB query.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A failed CIB query.
#[derive(Debug, thiserror::Error)]
pub enum LiveError {
    #[error("Could not connect to the CIB manager: {0}")]
    Connect(ipc::ConnectError),
    /// The query was rejected.
    #[error("Could not query the CIB: {}", .0.text())]
    Refused(LegacyRc),
    /// The reply contained no CIB.
    #[error("Could not query the CIB: the reply is empty")]
    Empty,
    #[error(transparent)]
    Access(AccessError),
}

impl From<AccessError> for LiveError {
    fn from(error: AccessError) -> LiveError {
        match error {
            AccessError::Connect(error) => LiveError::Connect(error),
            error => LiveError::Access(error),
        }
    }
}

impl LiveError {
    pub fn exit_code(&self) -> ExitCode {
        match self {
            LiveError::Connect(_) => ExitCode::DISCONNECT,
            LiveError::Empty => ExitCode::PROTOCOL,
            LiveError::Refused(rc) => rc.exit_code(),
            LiveError::Access(error) => error.exit_code(),
        }
    }
}

/// Returns the CIB that the environment selects.
pub fn query_cib() -> Result<Element, LiveError> {
    query(&mut CibAccess::open("systole")?)
}

/// Returns the CIB for scheduling, and whether ACLs have removed elements. Hidden and masked parameters do not count as changes.
pub fn query_for_scheduling(now: WallTime) -> Result<(Element, bool), LiveError> {
    let mut access = CibAccess::open("systole")?;
    let view = query(&mut access)?;
    Ok(match filtered::hidden(&mut access, &view) {
        Hidden::Nothing => (view, false),
        hidden => (filtered::without_definition_changes(view, now), hidden == Hidden::Parts),
    })
}

fn query(cib: &mut CibAccess) -> Result<Element, LiveError> {
    let query = Command::new(Operation::Query.as_str(), 0, option::SCOPE_LOCAL);
    let answer = cib.call(query, TIMEOUT)?;
    if !answer.rc.is_ok() {
        return Err(LiveError::Refused(answer.rc));
    }
    answer.data.ok_or(LiveError::Empty)
}

/// Status information that is not in the CIB. A field is `None` if its daemon did not reply.
#[derive(Clone, Debug, Default)]
pub struct DaemonInfo {
    /// The state of pacemakerd.
    pub pacemakerd_state: Option<String>,
    /// This node's name.
    pub node_name: Option<String>,
}

/// Queries pacemakerd's state and the local node name. Both are `None` unless the CIB is the local live one.
pub fn query_daemons(now: WallTime) -> DaemonInfo {
    if !matches!(CibLocation::from_environment(), Ok(CibLocation::Live)) {
        return DaemonInfo::default();
    }
    let ask = |server, task| request_once(server, task, "crm_mon", now, None).ok().flatten();
    let ping = ask("pacemakerd", "ping");
    let node = ask("crmd", "node-info");
    let attr = |element: Option<Element>, name: &str| element?.attr(name).map(str::to_owned);
    DaemonInfo { pacemakerd_state: attr(ping, "pacemakerd_state"), node_name: attr(node, "uname") }
}

/// Sends one request without a hello message. Returns the reply's payload, or `None` on timeout.
pub fn request_once(
    server: &str,
    task: &str,
    asker: &str,
    now: WallTime,
    timeout: Option<Duration>,
) -> Result<Option<Element>, Failure> {
    let mut client = ipc::blocking::Client::connect(server, &ipc::ClientOptions::from_environment())
        .map_err(|error| Failure::connection_failed(server, &error))?;
    let lost = |error| Failure::request_failed(server, &error);
    let reference = References::default().next(task, asker, now);
    let request = Envelope::request(task, reference.clone(), server, asker);
    client.request(&request.to_xml(asker, CompatLevel::NEWEST.feature_set()), timeout).map_err(lost)?;
    // The reply follows the acknowledgement; skip replies to other requests.
    for _ in 0..8 {
        let Some(event) = client.next_event(timeout).map_err(lost)? else { return Ok(None) };
        match Envelope::from_xml(&event) {
            Ok(reply) if reply.reference == reference => return Ok(reply.payload),
            _ => {}
        }
    }
    Ok(None)
}
