// SPDX-License-Identifier: GPL-2.0-or-later
//! A plan as a procedure of the command line.

use crate::decide::plan::{Plan, Step};
use crate::decide::request::Request;
use crate::decide::retime::{self, Retiming};
use crate::fleet::Fleet;
use diagnostics::Failure;
use model::ExitCode;
use output::confirm::Consent;
use output::course::{self, End, Log, Need, Procedure};
use output::{Entry, Output};

struct Execution<'f> {
    plan: Plan,
    fleet: &'f mut Fleet,
    /// The number of steps that have succeeded.
    done: usize,
}

pub fn run(plan: Plan, fleet: &mut Fleet, consent: Consent, out: &mut Output<'_>) -> Result<End, Failure> {
    let mut execution = Execution { plan, fleet, done: 0 };
    let ended = course::run(&mut execution, consent, out);
    out.add_once(report(&execution.plan, execution.done));
    ended
}

/// Brings new timeouts to all nodes of this machine's cluster. Returns whether it has changed anything.
pub fn retime(wish: &Retiming, consent: Consent, out: &mut Output<'_>) -> Result<bool, Failure> {
    let mut fleet = Fleet::default();
    let plan = retime::plan(wish, &fleet.survey_cluster(None, &[])?).unwrap_or_else(Plan::refused);
    run(plan, &mut fleet, consent, out).map(|end| end == End::Done)
}

impl Procedure for Execution<'_> {
    fn plan(&mut self, log: &mut Log<'_, '_>) -> Result<Need, Failure> {
        let plan = &mut self.plan;
        if !plan.steps.is_empty() {
            plan.note_lost(&self.fleet.lost_probes(&plan.probes)?);
        }
        let warnings = plan.warnings.iter().map(|line| format!("warning: {line}"));
        let notes = Vec::from_iter(plan.summary.iter().cloned().chain(warnings));
        notes.iter().try_for_each(|line| log.out.info(line))?;
        log.record(notes);
        if !plan.obstacles.is_empty() {
            let refusal = Failure::new(ExitCode::UNSATISFIED, "nothing was changed");
            return Err(plan.obstacles.iter().fold(refusal, Failure::with_detail));
        }
        if plan.steps.is_empty() {
            return Ok(Need::Nothing);
        }
        log.out.info("Plan:")?;
        for (number, step) in (1..).zip(&plan.steps) {
            log.out.info(format_args!("{number:>3}. {}", step.title))?;
        }
        Ok(Need::Change(Vec::from_iter((!plan.risk.is_empty()).then(|| plan.risk.clone()))))
    }

    fn carry_out(&mut self, log: &mut Log<'_, '_>) -> Result<Option<End>, Failure> {
        let steps = &self.plan.steps;
        for (number, step) in (1..).zip(steps) {
            log.step(format!("Step {number} of {}: {}", steps.len(), step.title));
            let remarks = self.fleet.execute(step).map_err(|failure| {
                let text = match step.has(|it| matches!(it, Request::Drill { .. })) {
                    true => "the fencing tests have passed, but the drill has not".to_owned(),
                    false => {
                        format!("stopped in step {number}; correct that, and run the same command again")
                    }
                };
                Failure::new(failure.code, text).with_detail(failure.text.unwrap_or_default())
            })?;
            remarks.iter().for_each(|line| log.step(format!("  {line}").trim_end().to_owned()));
            self.done += 1;
        }
        let is_detached = steps.iter().any(|step| step.has(|it| matches!(it, Request::Detach(_))));
        Ok(Some(if is_detached { End::Started } else { End::Done }))
    }

    fn close(&mut self, end: End, out: &mut Output<'_>) -> Result<(), Failure> {
        // The plan's own last words say where a detached part goes on.
        if end != End::Started {
            end.say(out)?;
        }
        let has_run = matches!(end, End::Started | End::Done);
        self.plan.afterwards.iter().filter(|_| has_run).try_for_each(|line| out.info(line))
    }
}

fn report(plan: &Plan, done: usize) -> Entry {
    let afterwards = if done > 0 && done == plan.steps.len() { plan.afterwards.clone() } else { Vec::new() };
    let lists = [
        ("note", &plan.summary),
        ("note", &afterwards),
        ("warning", &plan.warnings),
        ("obstacle", &plan.obstacles),
    ];
    let texts =
        lists.into_iter().flat_map(|(name, lines)| lines.iter().map(move |line| Entry::new(name).text(line)));
    let steps = plan.steps.iter().enumerate().filter(|_| plan.obstacles.is_empty());
    let steps =
        steps.map(|(index, step)| Entry::new("step").attr("title", &step.title).attr("done", index < done));
    Entry::new("plan").items(texts).items(steps)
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
