// SPDX-License-Identifier: GPL-2.0-or-later
//! The course of every operation: plan, question, progress and result.

use cib_client::filtered::schedulable;
use cib_client::{CibLocation, live};
use diagnostics::Failure;
use model::ExitCode;
use operations::{Follow, Job, Operation, listed};
use output::command_line::CommonOptions;
use output::confirm::{Consent, confirm};
use output::{Entry, Output, style};
use reports::plan::Prediction;
use scheduler::Cluster;
use std::time::Duration;

/// The options that all operations have.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct OperationOptions {
    #[command(flatten)]
    pub common: CommonOptions,
    #[command(flatten)]
    pub consent: Consent,
    /// Give up after this time without progress, such as 90s or 10min (default: from the resources' timeouts)
    #[arg(short = 'T', long, value_name = "TIME", value_parser = timeout)]
    timeout: Option<Duration>,
    /// Return as soon as the operation has begun
    #[arg(long)]
    no_wait: bool,
}

impl OperationOptions {
    pub const fn new(common: CommonOptions, consent: Consent) -> OperationOptions {
        OperationOptions { common, consent, timeout: None, no_wait: false }
    }

    /// For an operation whose end the next one needs.
    pub fn attached(&self) -> OperationOptions {
        OperationOptions { no_wait: false, ..self.clone() }
    }
}

fn timeout(text: &str) -> Result<Duration, String> {
    let ms = model::lenient::timeout_ms(text).and_then(|ms| u64::try_from(ms).ok()).filter(|&ms| ms > 0);
    ms.map(Duration::from_millis).ok_or_else(|| format!("invalid timeout '{text}'"))
}

/// Carries out `systole drill --for-real`.
pub fn drill(
    names: Vec<String>,
    common: CommonOptions,
    consent: Consent,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    operate(Operation::Drill { names }, &OperationOptions::new(common, consent), out)
}

/// The way in which an operation has ended without a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    Unchanged,
    DryRun,
    Started,
    Done,
}

pub(crate) struct Course {
    pub result: Result<End, Failure>,
    /// The notes and steps, for a report.
    entries: Vec<Entry>,
    has_begun: bool,
}

/// Carries out an operation, and reports its end.
pub(crate) fn operate(
    operation: Operation,
    options: &OperationOptions,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let Course { result, entries, has_begun } = carry_out(operation, options, out);
    let (word, line) = match result {
        Ok(End::Unchanged) => ("unchanged", Some("Nothing to do")),
        Ok(End::DryRun) => ("dry-run", None),
        Ok(End::Started) => ("started", Some("Begun; it goes on in the background")),
        Ok(End::Done) => ("done", Some("Done")),
        Err(_) if has_begun => ("failed", None),
        Err(_) => ("refused", None),
    };
    out.add_once(Entry::new("operation").attr("result", word).items(entries));
    result?;
    line.map_or(Ok(()), |line| out.info(line)).map(|()| ExitCode::OK)
}

/// Shows an operation's plan, asks, and follows it.
pub(crate) fn carry_out(operation: Operation, options: &OperationOptions, out: &mut Output<'_>) -> Course {
    let (mut entries, job) = (Vec::new(), Job { operation, timeout: options.timeout });
    let job = match agree(job, options, &mut entries, out) {
        Ok(Ok(job)) => job,
        Ok(Err(end)) => return Course { result: Ok(end), entries, has_begun: false },
        Err(failure) => return Course { result: Err(failure), entries, has_begun: false },
    };
    let (follow, end) =
        if options.no_wait { (Follow::UntilBegun, End::Started) } else { (Follow::ToEnd, End::Done) };
    let result = operations::run(&job, follow, &mut |event| {
        let Some(line) = event.line() else { return };
        // The operation goes on without a terminal.
        let _ = out.info(&line).and_then(|()| out.flush());
        entries.push(Entry::new("step").text(line));
    });
    Course { result: result.map(|()| end), entries, has_begun: true }
}

/// Returns the job that the user has agreed to, or else the reason why there is none.
fn agree(
    job: Job,
    options: &OperationOptions,
    entries: &mut Vec<Entry>,
    out: &mut Output<'_>,
) -> Result<Result<Job, End>, Failure> {
    let preview = operations::preview(&job)?;
    entries.extend(preview.findings.iter().chain(&preview.notes).map(|note| Entry::new("note").text(note)));
    preview.findings.iter().try_for_each(|line| out.info(line))?;
    let mut risks = preview.risks;
    match preview.plan {
        Some(plan) => {
            if plan.fences() {
                risks.push("a node would be fenced".to_owned());
            } else if !preview.collateral.is_empty() {
                risks.push(format!("this also interrupts {}", listed(&preview.collateral)));
            }
            let prediction = Prediction::new(plan, style(out, options.common.is_to_file()));
            match out.is_text() && !options.consent.dry_run {
                // The actions follow as progress.
                true => out.print(&output::Message::text(&prediction, true))?,
                false => out.emit(&prediction)?,
            }
        }
        None if options.consent.dry_run => {
            risks.iter().try_for_each(|risk| out.info(format_args!("note: {risk}")))?
        }
        None => {}
    }
    preview.notes.iter().try_for_each(|note| out.info(format_args!("note: {note}")))?;
    let Some(operation) = preview.operation else { return Ok(Err(End::Unchanged)) };
    preview.refusal.map_or(Ok(()), Err)?;
    if options.consent.dry_run {
        return Ok(Err(End::DryRun));
    }
    if !matches!(CibLocation::from_environment(), Ok(CibLocation::Live | CibLocation::Remote)) {
        return Err(Failure::usage(
            "a CIB file has no cluster to act on; use --dry-run, or unset CIB_file and CIB_shadow",
        ));
    }
    if !risks.is_empty() && !options.consent.yes {
        confirm(&risks.join("; "), out)?;
    }
    out.flush()?;
    Ok(Ok(Job { operation, ..job }))
}

/// Reads the cluster, for the reports that accompany the operations.
pub(crate) fn cluster(out: &mut Output<'_>) -> Result<Cluster, Failure> {
    let now = reports::now();
    let (cib, is_filtered) =
        live::query_for_scheduling(now).map_err(|error| Failure::new(error.exit_code(), error))?;
    let cib = if is_filtered { schedulable(cib, now) } else { cib };
    Ok(scheduler::unpack(&reports::usable(&cib, out)?, now).0)
}
