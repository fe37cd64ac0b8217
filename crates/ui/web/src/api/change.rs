// SPDX-License-Identifier: GPL-2.0-or-later
//! Previews and applies changes. A change is rejected if the configuration differs from the previewed version. Commands
//! run as the logged-in user, so the daemons enforce permissions.

use super::ApiRequest;
use super::state::{cib, schedulable};
use crate::app::{App, lock};
use crate::bodies::{Applied, ChangeRequest, Fate, Inquiry, Preview, Report};
use crate::change::{Change, Target};
use crate::reply::{ApiError, Reply};
use crate::tool;
use crate::view::View;
use hyper::StatusCode;
use model::secret::MASK;
use serde::Deserialize;
use std::sync::Arc;
use std::time::Duration;
use watch::{Gate, Outcome, Scope};

/// The time after which a change with a ticket is reported as running.
const ANSWER_DELAY_MAX: Duration = Duration::from_secs(2);

/// Returns a request's body, with the values that the user may read in place of the masks in its configurations.
async fn unmasked(view: &View, mut body: ChangeRequest) -> Result<ChangeRequest, ApiError> {
    for field in [&mut body.base, &mut body.text] {
        let Some(text) = field.take_if(|text| text.contains(MASK)) else { continue };
        let fill = move |gate: &Gate| {
            // The command reports a syntax error.
            let (Ok(mut copy), Some(cib)) = (xml::parse(&text), &gate.snapshot().cib) else {
                return Ok(text);
            };
            match merge::secrets::unmask(&mut copy, cib).first() {
                Some(id) => Err(format!(
                    "the value of {id} is masked, and the cluster has none under that ID: enter it, or reload"
                )),
                None => Ok(xml::write_indented(&copy)),
            }
        };
        *field = view.read(fill).await?.map_err(|why| ApiError::new(StatusCode::CONFLICT, why))?.into();
    }
    Ok(body)
}

pub async fn plan(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let view = request.view()?;
    let (given, visitor, at) =
        (unmasked(view, request.object()?).await?, request.visitor()?, request.parameter("at"));
    let snapshot = view.snapshot(at).await?;
    let target = Target { cib: snapshot.cib.as_ref(), is_live: at.is_none() && !view.gate().is_file() };
    let change = Change::parse(&given, target, visitor, |line| view.has_offered(line))?;
    let (old, is_filtered) = (schedulable(&snapshot)?.clone(), snapshot.schedulable.is_some());
    let command = change.line();
    let (report, notes) = match change {
        Change::Simulated { stand_in, .. } => {
            let old = old.clone();
            let planned = view.read(move |gate| {
                gate.apply_to_copy(&stand_in, &old).map(|new| reports::json::plan(&old, new, is_filtered))
            });
            let refused = |why: String| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, why);
            (serde_json::from_str(&planned.await?.map_err(refused)?).unwrap_or_default(), Vec::new())
        }
        Change::Planned(_) if at.is_some() => {
            return Err(ApiError::bad_request(
                "this action can be previewed only on the live cluster: omit 'at'",
            ));
        }
        Change::Planned(command) => split_notes(tool::report(view, command.dry_run()).await?)?,
    };
    let took = app.run_blocking(move || watch::durations(&old)).await?;
    let ticket = lock(&app.tickets).issue(&visitor.name);
    Ok(Reply::of(&Preview { command, configuration: snapshot.version(), took, notes, ticket, report }))
}

/// Splits the report of a dry run into that of `systole plan` and the command's notes; 422 if there is nothing to do.
fn split_notes(mut report: tool::Members) -> Result<(tool::Members, Vec<String>), ApiError> {
    let Report { operation, plan, .. } = Report::deserialize(&report).unwrap_or_default();
    report.retain(|name, _| name != "change" && name != "operation");
    let notes = operation.note;
    if plan.is_none() {
        let why =
            ["There is nothing to do.".to_owned()].into_iter().chain(notes).collect::<Vec<_>>().join("\n");
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, why));
    }
    Ok((report, notes))
}

pub async fn apply(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let view = request.view()?;
    let (given, visitor) = (request.object::<ChangeRequest>()?, request.visitor()?);
    // A browser repeats a request whose connection has broken. The first may have changed what all later checks look at.
    if let Some(ticket) = &given.ticket
        && let Some(known) = lock(&app.tickets).used(&visitor.name, ticket)?
    {
        return Ok(Reply::of(&known));
    }
    if let Some(why) = view.read_only_reason() {
        return Err(ApiError::new(StatusCode::FORBIDDEN, why));
    }
    let given = unmasked(view, given).await?;
    let snapshot = view.snapshot(None).await?;
    let target = Target { cib: snapshot.cib.as_ref(), is_live: !view.gate().is_file() };
    let change = Change::parse(&given, target, visitor, |line| view.has_offered(line))?;
    // The daemons refuse a user without access, in their own words.
    if *snapshot.scope() != Scope::Nothing {
        cib(&snapshot)?;
    }
    let planned_for = given.configuration.unwrap_or_default();
    if !planned_for.is_empty() && planned_for != snapshot.version() {
        let why = "the configuration has changed since this was planned: preview the change again";
        return Err(ApiError::new(StatusCode::CONFLICT, why));
    }
    let (command, gate) = (change.line(), view.gate().clone());
    let Some(ticket) = given.ticket else {
        let done = tokio::task::spawn_blocking(move || gate.perform(&change.action()));
        return Ok(Reply::of(&Applied::of(
            command,
            done.await.map_err(tool::not_run)?.map_err(tool::not_run)?,
        )));
    };
    if lock(&app.tickets).begin(&visitor.name, &ticket, &command)? {
        // The thread outlasts this request.
        let (app, ticket) = (Arc::clone(&app), ticket.clone());
        let done = tokio::task::spawn_blocking(move || {
            let applied = carry_out(&gate, &change);
            lock(&app.tickets).end(&ticket, applied);
        });
        if let Ok(ended) = tokio::time::timeout(ANSWER_DELAY_MAX, done).await {
            ended.map_err(tool::not_run)?;
        }
    }
    Ok(Reply::of(&lock(&app.tickets).settle(&visitor.name, &ticket)?))
}

/// Applies a change, and waits for its end.
fn carry_out(gate: &Gate, change: &Change) -> Applied {
    let outcome = match change.operation() {
        None => gate.perform(&change.action()),
        Some(action) => gate.operate(&action).map(|(report, outcome)| {
            let mut lines = Report::read(&report).status.errors.error;
            // A terminal gets the reason after the details.
            let reason = lines.pop();
            let lines = Vec::from_iter(reason.into_iter().chain(lines).chain([outcome.output]));
            Outcome { code: outcome.code, output: lines.join("\n") }
        }),
    };
    match outcome {
        Ok(outcome) => Applied::of(change.line(), outcome),
        Err(error) => Applied {
            said: tool::not_run(error).why,
            ..Applied::without_result(&change.line(), Fate::Failed)
        },
    }
}

pub async fn outcome(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let Inquiry { ticket } = request.object()?;
    Ok(Reply::of(&lock(&app.tickets).settle(&request.visitor()?.name, &ticket)?))
}
