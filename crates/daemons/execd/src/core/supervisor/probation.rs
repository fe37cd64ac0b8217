// SPDX-License-Identifier: GPL-2.0-or-later
//! Fails the start of a systemd unit that dies right afterwards, without making a healthy start wait.
//!
//! systemd calls most services started as soon as their process exists. Pacemaker up to 2.1.9 and 3.0.0 withholds the start's
//! result until a monitor has confirmed it, up to 2 s later (`action_complete` in its `daemons/execd/execd_commands.c`). That also gives a
//! unit time to get ready for the resources after it, so we wait too if there are any. Otherwise we report the success at once, run the
//! same monitor, and report a second result if the unit is down by then.

use super::{Decision, Scene};
use crate::core::operation::{Ended, Op, OpNumber};
use messages::core::Level;
use messages::execd::{Agent, Exec, UNAWAITED_PARAMETER};
use model::check::Supervision;
use model::unit::{SETTLING_TIME, is_unit_class};
use model::{ExecStatus, Instant, OcfCode};
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Look {
    Due(Instant),
    /// A monitor that no client knows of is queued or running.
    Begun(OpNumber),
}

#[derive(Debug)]
pub(super) struct Probation {
    start: Op,
    look: Look,
}

pub(super) enum Sentence {
    Open,
    Passed,
    Failed,
}

/// Whether a start has to give its unit time to get ready. A DC that does not say otherwise may be Pacemaker's. A check tells when it is ready.
pub(in crate::core) fn must_settle(exec: &Exec, agent: &Agent, settings: Option<&Supervision>) -> bool {
    exec.action == "start"
        && is_unit_class(&agent.class)
        && !exec.parameters.contains_key(UNAWAITED_PARAMETER)
        && settings.is_none_or(|settings| settings.check.is_none())
}

/// Whether an operation changes the resource's state, so that nothing found later says anything about the last start.
pub(in crate::core) fn supersedes_start(exec: &Exec) -> bool {
    !matches!(exec.action.as_str(), "monitor" | "status" | "notify" | "meta-data")
}

impl Probation {
    pub fn begin(start: Op, ended: &Ended, scene: &Scene<'_>) -> Option<Box<Probation>> {
        let resource = scene.resource?;
        // A `service` that is an init script has a process, and is as reliable as under Pacemaker.
        let is_unit = is_unit_class(&resource.agent.class)
            && (ended.pid.is_none() || resource.agent.class.eq_ignore_ascii_case("systemd"));
        // A success has a reason only if the unit is meant to exit.
        let is_running = ended.is_ok() && ended.reason.is_none();
        // A DC cannot tell from the second result that it is to be ignored, and would count it.
        let is_ignored =
            start.exec.parameters.get("CRM_meta_on_fail").is_some_and(|it| it.eq_ignore_ascii_case("ignore"));
        let mut queued = resource.queue.iter().filter_map(|number| scene.ops.get(number));
        let is_superseded = queued.any(|next| supersedes_start(&next.exec));
        let has_settled = must_settle(&start.exec, &resource.agent, scene.settings())
            && start.began().is_some_and(|at| at + SETTLING_TIME <= scene.now);
        (is_unit && is_running && !is_ignored && !is_superseded && !has_settled)
            .then(|| Box::new(Probation { start, look: Look::Due(scene.now + SETTLING_TIME) }))
    }

    pub fn start(&self) -> &Op {
        &self.start
    }

    pub fn due(&self) -> Option<Instant> {
        if let Look::Due(at) = self.look { Some(at) } else { None }
    }

    pub fn look_if_due(&mut self, scene: &mut Scene<'_>) {
        if self.due().is_some_and(|at| at <= scene.now) {
            *scene.last_op += 1;
            let number = OpNumber(*scene.last_op);
            scene.decide(Decision::Look(number));
            self.look = Look::Begun(number);
        }
    }

    /// Takes an operation's result as the verdict on the start, if it is one.
    pub fn judge(&self, number: OpNumber, ended: &Ended, scene: &Scene<'_>) -> Sentence {
        let is_own = self.look == Look::Begun(number);
        let monitor = scene.ops.get(&number).filter(|op| !op.cancelled && (is_own || op.is_health_monitor()));
        // An error, such as a timeout of D-Bus, does not show that the unit is down.
        if monitor.is_some() && (ended.status, ended.rc) == (ExecStatus::Done, OcfCode::NOT_RUNNING) {
            Sentence::Failed
        } else if is_own {
            Sentence::Passed
        } else {
            Sentence::Open
        }
    }

    pub fn fail(self, finder: OpNumber, found: &Ended, scene: &mut Scene<'_>) {
        if self.look != Look::Begun(finder) {
            self.end(scene);
        }
        let state = found.reason.as_deref().map(|state| format!(": {state}")).unwrap_or_default();
        let reason = format!("The unit has ended right after its start{state}");
        scene.log(Level::Notice, format!("The start of {} has failed after all. {reason}", scene.id));
        let failure = Ended::new(OcfCode::UNKNOWN_ERROR, ExecStatus::Done, Some(reason));
        scene.decide(Decision::FailStart { start: Box::new(self.start), finder, failure });
    }

    /// Withdraws the monitor of its own.
    pub fn end(&self, scene: &mut Scene<'_>) {
        if let Look::Begun(number) = self.look {
            scene.decide(Decision::Cancel(number));
        }
    }

    pub fn check_invariants(&self, ops: &BTreeMap<OpNumber, Op>) -> Result<(), &'static str> {
        let is_lost = matches!(self.look, Look::Begun(number) if !ops.contains_key(&number));
        if is_lost { Err("waits for a monitor after its start that has ended") } else { Ok(()) }
    }
}
