// SPDX-License-Identifier: GPL-2.0-or-later
//! An operation as a procedure of the command line: its preview is the plan, and its events are the progress.

use cib_client::filtered::schedulable;
use cib_client::live;
use diagnostics::Failure;
use model::ExitCode;
use operations::core::proof::Proof;
use operations::{Equipment, Event, Follow, Job, Operation, listed};
use output::command_line::CommonOptions;
use output::confirm::Consent;
use output::course::{self, End, Log, Need, Procedure};
use output::{Output, style};
use reports::plan::Prediction;
use scheduler::Cluster;
use std::time::Duration;

/// The options that all operations have.
#[derive(Clone, Debug, clap::Args)]
pub struct OperationOptions {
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

    pub fn within(self, timeout: Duration) -> OperationOptions {
        OperationOptions { timeout: Some(timeout), ..self }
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

/// Carries out an operation, and reports its end.
pub(crate) fn operate(
    operation: Operation,
    options: &OperationOptions,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    Operating::new(operation, options).run(out).map(|_| ExitCode::OK)
}

pub struct Operating<'o> {
    /// After the plan, it is bound to what that has shown.
    job: Job,
    options: &'o OperationOptions,
    equipment: Equipment,
    is_silent: bool,
    /// The result of a fencing test that has passed.
    pub proof: Option<Proof>,
}

impl<'o> Operating<'o> {
    pub fn new(operation: Operation, options: &'o OperationOptions) -> Operating<'o> {
        let job = Job { operation, timeout: options.timeout };
        Operating { job, options, equipment: Equipment::default(), is_silent: false, proof: None }
    }

    pub fn with(self, equipment: Equipment) -> Operating<'o> {
        Operating { equipment, ..self }
    }

    /// Leaves it to the command to describe the state after anything but a dry run.
    pub fn silent(self) -> Operating<'o> {
        Operating { is_silent: true, ..self }
    }

    pub fn run(&mut self, out: &mut Output<'_>) -> Result<End, Failure> {
        course::run(self, self.options.consent, out)
    }
}

impl Procedure for Operating<'_> {
    fn plan(&mut self, log: &mut Log<'_, '_>) -> Result<Need, Failure> {
        let mut preview = operations::preview(&self.job, &mut self.equipment)?;
        preview.findings.extend(preview.outline.filter(|_| self.options.consent.dry_run));
        log.record(preview.findings.iter().chain(&preview.notes).cloned());
        let (out, is_dry_run, mut risks) = (&mut *log.out, self.options.consent.dry_run, preview.risks);
        preview.findings.iter().try_for_each(|line| out.info(line))?;
        match preview.plan {
            Some(plan) => {
                if plan.fences() {
                    risks.push("a node would be fenced".to_owned());
                } else if !preview.collateral.is_empty() {
                    risks.push(format!("this also interrupts {}", listed(&preview.collateral)));
                }
                let prediction = Prediction::new(plan, style(out, self.options.common.is_to_file()));
                match out.is_text() && !is_dry_run {
                    // The actions follow as progress.
                    true => out.print(&output::Message::text(&prediction, true))?,
                    false => out.emit(&prediction)?,
                }
            }
            None if is_dry_run => risks.iter().try_for_each(|risk| out.info(format_args!("note: {risk}")))?,
            None => {}
        }
        preview.notes.iter().try_for_each(|note| out.info(format_args!("note: {note}")))?;
        let Some(operation) = preview.operation else { return Ok(Need::Nothing) };
        preview.refusal.map_or(Ok(()), Err)?;
        if !is_dry_run && !operations::is_live() {
            return Err(Failure::usage(
                "a CIB file has no cluster to act on; use --dry-run, or unset CIB_file and CIB_shadow",
            ));
        }
        self.job.operation = operation;
        Ok(Need::Change(risks))
    }

    fn carry_out(&mut self, log: &mut Log<'_, '_>) -> Result<Option<End>, Failure> {
        let (follow, end) = if self.options.no_wait {
            (Follow::UntilBegun, End::Started)
        } else {
            (Follow::ToEnd, End::Done)
        };
        operations::run(&self.job, &mut self.equipment, follow, &mut |event| match event {
            Event::Proved(proof) => self.proof = Some(proof),
            event => event.line().into_iter().for_each(|line| log.step(line)),
        })?;
        Ok(Some(end))
    }

    fn close(&mut self, end: End, out: &mut Output<'_>) -> Result<(), Failure> {
        if self.is_silent && end != End::DryRun { Ok(()) } else { end.say(out) }
    }
}

/// Reads the cluster, for the reports that accompany the operations.
pub(crate) fn cluster(out: &mut Output<'_>) -> Result<Cluster, Failure> {
    let now = reports::now();
    let (cib, is_filtered) =
        live::query_for_scheduling(now).map_err(|error| Failure::new(error.exit_code(), error))?;
    let cib = if is_filtered { schedulable(cib, now) } else { cib };
    Ok(scheduler::unpack(&reports::usable(&cib, out)?, now).0)
}
