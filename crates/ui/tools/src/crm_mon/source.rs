// SPDX-License-Identifier: GPL-2.0-or-later
//! Queries the CIB and, on a live cluster, the other daemons. Errors use Pacemaker's wording.

use super::settings::FenceLevel;
use ::cib::Operation;
use cib_client::filtered::{is_filtered, relabel_if_validated, valid_part, without_definition_changes};
use cib_client::live;
use cib_client::upgrade::acceptable;
use cib_client::{AccessError, CibAccess, CibLocation};
use diagnostics::Failure;
use diagnostics::log::Log;
use messages::cib::{Command, option};
use messages::fencer::{self, HistoryEntry, Request, history_from_xml};
use model::{ExitCode, WallTime};
use scheduler::Cluster;
use status::{Daemons, FencingHistory};
use std::path::Path;
use std::time::Duration;
use xml::Element;

/// Reply timeout.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The data for one status display.
pub(super) struct Snapshot {
    pub cluster: Cluster,
    pub daemons: Daemons,
    pub fencing: Option<FencingHistory>,
}

/// The result of a status query.
pub(super) enum Answer {
    Status(Box<Snapshot>),
    /// Only the daemon state is available, as during startup.
    Health(Daemons),
    /// The CIB could not be read.
    NoCib(Failure),
    /// The cluster is unreachable; a continuous display retries.
    Away,
    /// The CIB is unusable, for the given reason.
    Unusable(String),
}

/// Selects the CIB from `--xml-file`, or else from the environment.
pub(super) fn place(xml_file: Option<&Path>) -> Result<CibLocation, Failure> {
    match xml_file {
        Some(path) if path.as_os_str() == "-" => Ok(CibLocation::Stdin),
        Some(path) => Ok(CibLocation::File(path.to_owned())),
        None => CibLocation::from_environment().map_err(|error| Failure::usage(error.to_string())),
    }
}

/// Options of a status query.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wants {
    pub level: FenceLevel,
    /// Omit superseded fencing events.
    pub reduced: bool,
    /// Log issues with constraints.
    pub constraints: bool,
    /// Verbosity; see [`Log`].
    pub verbose: u8,
}

/// Queries the CIB and the daemons, passing log lines to `tell`. Fails if the cluster is unreachable or refuses the query.
pub(super) fn ask(
    place: CibLocation,
    now: WallTime,
    wants: Wants,
    mut tell: impl FnMut(String),
) -> Result<Answer, Failure> {
    let mut daemons = Daemons::UNKNOWN;
    let live = place == CibLocation::Live;
    if live {
        let neighbours = live::query_daemons(now);
        daemons = Daemons { pacemakerd_state: neighbours.pacemakerd_state, node_name: neighbours.node_name };
        match daemons.pacemakerd_state.as_deref() {
            Some("running" | "shutting_down" | "remote") => {}
            Some(_) => return Ok(Answer::Health(daemons)),
            // The CIB's manager may run without pacemakerd.
            None => {}
        }
    }
    let cib = match query(place, now) {
        Ok(Ok(cib)) => cib,
        Ok(Err(refusal)) => return Err(Failure::new(refusal.exit_code(), refusal)),
        Err(AccessError::Connect(error)) if daemons.pacemakerd_state.is_none() => {
            let failure =
                Failure::new(ExitCode::DISCONNECT, "Connection to cluster failed: Connection refused");
            return Err(
                failure.with_detail(format_args!("The cluster is not reachable on this node ({error})"))
            );
        }
        Err(error) => return Ok(Answer::NoCib(error.failure("Could not connect to the CIB"))),
    };
    if !live && let Some(hint) = cib_client::status::hint(&cib) {
        tell(output::terminal::fit_error(hint.to_owned()));
    }
    let cib = match acceptable(&cib, &mut tell) {
        Ok(cib) => cib,
        Err(refusal) => return Ok(Answer::Unusable(format!("Upgrade failed: {refusal}"))),
    };
    let fencing = (live && wants.level != FenceLevel::Off).then(|| {
        let history = FencingHistory::new(history());
        if wants.reduced { history.reduced() } else { history }
    });
    let (cluster, issues) = scheduler::unpack(&cib, now);
    let log = Log::new("crm_mon", wants.verbose);
    let issues = issues.iter().filter(|issue| !issue.planning || wants.constraints);
    issues.filter_map(|issue| log.issue(issue)).for_each(tell);
    let cluster = if wants.constraints { cluster.with_lost_tickets() } else { cluster };
    Ok(Answer::Status(Box::new(Snapshot { cluster, daemons, fencing })))
}

fn query(place: CibLocation, now: WallTime) -> Result<Result<Element, live::LiveError>, AccessError> {
    let mut cib = CibAccess::open_at(place, "crm_mon")?;
    let answer = cib.call(Command::new(Operation::Query.as_str(), 0, option::SCOPE_LOCAL), TIMEOUT)?;
    let view = match answer.data {
        Some(view) => view,
        None if answer.rc.is_ok() => return Ok(Err(live::LiveError::Empty)),
        None => return Ok(Err(live::LiveError::Refused(answer.rc))),
    };
    Ok(Ok(match is_filtered(&mut cib, &view) {
        // A view that violates the schema could not be upgraded.
        true => valid_part(without_definition_changes(view, now)),
        false => relabel_if_validated(&cib, view),
    }))
}

/// Queries the fencing history.
fn history() -> Result<Vec<HistoryEntry>, ExitCode> {
    let lost = |_| ExitCode::DISCONNECT;
    let options = ipc::ClientOptions::from_environment();
    let mut client =
        ipc::blocking::Client::connect("stonith-ng", &options).map_err(|_| ExitCode::DISCONNECT)?;
    let hello = fencer::Command::new(Request::Register { client_name: "crm_mon".into() }, 0, 0, 0);
    client.request(&hello.to_xml(), Some(TIMEOUT)).map_err(lost)?;
    let question = Request::History { target: None, known: None };
    let question = fencer::Command::new(question, 1, fencer::options::SYNC, 120);
    let answer = client.request(&question.to_xml(), Some(TIMEOUT)).map_err(lost)?;
    let reply = fencer::Reply::from_xml(&answer).ok_or(ExitCode::PROTOCOL)?;
    Ok(reply.data.map(|history| history_from_xml(&history).0).unwrap_or_default())
}
