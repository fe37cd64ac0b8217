// SPDX-License-Identifier: GPL-2.0-or-later
//! The course of every subcommand: findings, plan, question, progress and result.

use crate::decide::plan::{Plan, Step};
use crate::decide::request::Request;
use crate::decide::retime::{self, Retiming};
use crate::fleet::Fleet;
use diagnostics::Failure;
use model::ExitCode;
use output::confirm::{Consent, confirm};
use output::{Entry, Output};

pub fn run(
    mut plan: Plan,
    fleet: &mut Fleet,
    consent: Consent,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    if !plan.steps.is_empty() {
        plan.note_lost(&fleet.lost_probes(&plan.probes)?);
    }
    let mut done = 0;
    let ended = show(&plan, out).and_then(|()| {
        if plan.steps.is_empty() || consent.dry_run {
            return Ok(ExitCode::OK);
        }
        if !consent.yes && !plan.risk.is_empty() {
            confirm(&plan.risk, out)?;
        }
        carry_out(&plan, fleet, &mut done, out)
    });
    out.add_once(report(&plan, done));
    ended
}

/// Brings new timeouts to all nodes of this machine's cluster. Returns whether it has changed anything.
pub fn retime(wish: &Retiming, consent: Consent, out: &mut Output<'_>) -> Result<bool, Failure> {
    let mut fleet = Fleet::default();
    let plan = retime::plan(wish, &fleet.survey_cluster(None, &[])?).unwrap_or_else(Plan::refused);
    let changes = !plan.steps.is_empty() && !consent.dry_run;
    run(plan, &mut fleet, consent, out).map(|_| changes)
}

/// Fails if there is an obstacle.
fn show(plan: &Plan, out: &mut Output<'_>) -> Result<(), Failure> {
    plan.summary.iter().try_for_each(|line| out.info(line))?;
    plan.warnings.iter().try_for_each(|line| out.info(format_args!("warning: {line}")))?;
    if !plan.obstacles.is_empty() {
        return Err(plan
            .obstacles
            .iter()
            .fold(Failure::new(ExitCode::UNSATISFIED, "nothing was changed"), Failure::with_detail));
    }
    if plan.steps.is_empty() {
        return out.info("Nothing to do");
    }
    out.info("Plan:")?;
    (1..)
        .zip(&plan.steps)
        .try_for_each(|(number, step)| out.info(format_args!("{number:>3}. {}", step.title)))
}

fn carry_out(
    plan: &Plan,
    fleet: &mut Fleet,
    done: &mut usize,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    for (number, step) in (1..).zip(&plan.steps) {
        out.info(format_args!("Step {number} of {}: {}", plan.steps.len(), step.title))?;
        out.flush()?;
        let remarks = fleet.execute(step).map_err(|failure| {
            let text = match step.has(|it| matches!(it, Request::Drill { .. })) {
                true => "the fencing tests have passed, but the drill has not".to_owned(),
                false => format!("stopped in step {number}; correct that, and run the same command again"),
            };
            Failure::new(failure.code, text).with_detail(failure.text.unwrap_or_default())
        })?;
        remarks.iter().try_for_each(|line| out.info(format_args!("{}", format!("  {line}").trim_end())))?;
        out.add(remarks.iter().map(|line| Entry::new("remark").attr("step", number).text(line)));
        *done += 1;
    }
    let is_detached = plan.steps.iter().any(|step| step.has(|it| matches!(it, Request::Detach(_))));
    if !is_detached {
        out.info("Done")?;
    }
    plan.afterwards.iter().try_for_each(|line| out.info(line))?;
    Ok(if is_detached { ExitCode::NOT_YET_IN_EFFECT } else { ExitCode::OK })
}

fn report(plan: &Plan, done: usize) -> Entry {
    let lists = [
        ("note", &plan.summary),
        ("note", &plan.afterwards),
        ("warning", &plan.warnings),
        ("obstacle", &plan.obstacles),
    ];
    let texts =
        lists.into_iter().flat_map(|(name, lines)| lines.iter().map(move |line| Entry::new(name).text(line)));
    let steps = plan.steps.iter().enumerate().filter(|_| plan.obstacles.is_empty());
    let steps =
        steps.map(|(index, step)| Entry::new("step").attr("title", &step.title).attr("done", index < done));
    Entry::new("plan").attr("changed", done > 0).items(texts).items(steps)
}

/// Carries out the steps that another node has handed to this one. They all ask this node, and print to its journal.
pub fn detached(json: &str) -> Result<(), Failure> {
    let steps: Vec<Step> = serde_json::from_str(json).map_err(Failure::usage)?;
    let own_name = steps.iter().flat_map(|step| &step.parts).flat_map(|(nodes, _)| nodes).next();
    let mut fleet = Fleet::on(own_name.cloned().unwrap_or_default());
    for step in &steps {
        println!("{}", step.title);
        fleet.execute(step)?.iter().for_each(|line| println!("  {line}"));
    }
    println!("Done");
    Ok(())
}
