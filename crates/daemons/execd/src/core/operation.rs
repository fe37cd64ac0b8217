// SPDX-License-Identifier: GPL-2.0-or-later
//! An operation's request, state and result.

use super::milliseconds;
use messages::core::{ClientId, EffectId};
use messages::execd::{
    Exec, OPT_NOTIFY_CHANGES_ONLY, OPT_NOTIFY_ORIGIN_ONLY, OpResult, ParameterLists, Parameters,
};
use model::check::PASSED_REASON;
use model::status::{DOUBT_PARAMETER, FAILING_PARAMETER, shows_active};
use model::{ExecStatus, Instant, Interval, Now, OcfCode, OpKey, TransitionKey, WallTime};

/// An operation's internal ID, in ascending order of requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OpNumber(pub u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// Queued, with a start delay.
    Delayed {
        /// The end of its start delay.
        until: Instant,
    },
    Queued,
    /// Queued behind a stuck agent.
    HeldUp {
        /// The time at which the operation times out without having begun.
        until: Instant,
    },
    /// The agent is running.
    Running {
        effect: EffectId,
    },
    /// Delegated to the fencer.
    AtFencer {
        /// The call ID; 0 while waiting for the connection.
        call: i32,
        /// The deadline for the result.
        until: Instant,
    },
    /// Between two runs of a recurring operation.
    Waiting {
        /// The end of the interval.
        until: Instant,
    },
}

impl State {
    /// Returns the state's deadline, if it has one.
    pub fn timer(self) -> Option<Instant> {
        match self {
            State::Delayed { until }
            | State::HeldUp { until }
            | State::Waiting { until }
            | State::AtFencer { until, .. } => Some(until),
            State::Queued | State::Running { .. } => None,
        }
    }

    /// Whether the operation is being executed.
    pub fn is_active(self) -> bool {
        matches!(self, State::Running { .. } | State::AtFencer { .. })
    }
}

/// The result of one execution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ended {
    pub rc: OcfCode,
    pub status: ExecStatus,
    pub reason: Option<String>,
    pub output: Option<String>,
    pub pid: Option<u32>,
    /// The parameter lists from the agent's metadata, if any.
    pub lists: ParameterLists,
    /// The parameters to report; `None` for the requested ones.
    pub parameters: Option<Parameters>,
    /// The execution time to report, if the result stands for more than the last run.
    pub took: Option<std::time::Duration>,
    pub has_passed_check: bool,
}

impl Ended {
    pub fn new(rc: OcfCode, status: ExecStatus, reason: Option<String>) -> Ended {
        Ended {
            rc,
            status,
            reason,
            output: None,
            pid: None,
            lists: ParameterLists::default(),
            parameters: None,
            took: None,
            has_passed_check: false,
        }
    }

    /// Returns the result of a cancellation while not running. `last` is the code of the previous run.
    pub fn cancelled(last: Option<OcfCode>) -> Ended {
        Ended::new(last.unwrap_or(OcfCode::OK), ExecStatus::Cancelled, None)
    }

    pub fn is_ok(&self) -> bool {
        self.status == ExecStatus::Done && self.rc == OcfCode::OK
    }

    /// Whether this, as the result of a monitor, shows the resource active.
    pub fn is_active(&self) -> bool {
        shows_active(self.rc, self.status)
    }
}

/// The mark of a series of failures in a monitor's results (rule T9).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mark {
    Never,
    Failing,
    /// An update of the CIB removes no attribute, so it has to be overwritten.
    Revoked,
}

/// The parts of the last notification that are needed to repeat it.
#[derive(Clone, Debug, Default)]
struct Details {
    /// The execution time and the queue time.
    spans_ms: (u64, u64),
    lists: ParameterLists,
    /// See [`Ended::parameters`].
    parameters: Option<Parameters>,
}

/// A pending or recurring operation.
#[derive(Debug)]
pub(super) struct Op {
    pub exec: Exec,
    pub client: ClientId,
    pub options: u32,
    pub call_id: i32,
    pub state: State,
    /// Whether the operation was cancelled while running.
    pub cancelled: bool,
    /// The deadline registered in the executor's timers.
    pub timer: Option<Instant>,
    /// The arrival and the age of the event that has advanced a monitor, until a run has begun after it.
    pub trigger: Option<(Instant, std::time::Duration)>,
    /// Whether this is the executor's own monitor after a start, whose result no client gets (rule T9).
    pub is_check: bool,
    mark: Mark,
    notified_mark: Mark,
    /// The value of [`DOUBT_PARAMETER`]. It is empty after a doubt, because an update of the CIB removes no attribute.
    doubt: Option<String>,
    notified_doubt: Option<String>,
    notified_details: Details,
    queued_at: Instant,
    run_at: Option<Instant>,
    run_time: WallTime,
    rc_change_time: WallTime,
    last: Option<(OcfCode, ExecStatus)>,
    /// The execution before the last has found the resource active too.
    was_active_before: bool,
    last_notified: Option<(OcfCode, ExecStatus)>,
}

impl Op {
    pub fn new(exec: Exec, client: ClientId, options: u32, call_id: i32, now: Now) -> Op {
        let state = match exec.start_delay_ms {
            0 => State::Queued,
            ms => State::Delayed { until: now.instant + std::time::Duration::from_millis(ms) },
        };
        Op {
            exec,
            client,
            options,
            call_id,
            state,
            cancelled: false,
            timer: None,
            trigger: None,
            is_check: false,
            mark: Mark::Never,
            notified_mark: Mark::Never,
            doubt: None,
            notified_doubt: None,
            notified_details: Details::default(),
            queued_at: now.instant,
            run_at: None,
            run_time: WallTime::default(),
            rc_change_time: WallTime::default(),
            last: None,
            was_active_before: false,
            last_notified: None,
        }
    }

    /// Returns the executor's own monitor of what this start has started.
    pub fn own_monitor(&self, now: Now) -> Op {
        let (action, interval) = ("monitor".to_owned(), Interval::default());
        let exec = Exec { action, interval, start_delay_ms: 0, ..self.exec.clone() };
        Op { is_check: true, ..Op::new(exec, self.client, self.options, self.call_id, now) }
    }

    /// Merges a duplicate request, which replaces the old one. Its parameters can differ: the controller that takes over a
    /// remote connection does not know the operations of its predecessor, and so cannot cancel them first.
    pub fn take_over(&mut self, exec: Exec, call_id: i32) {
        self.exec = exec;
        self.call_id = call_id;
        self.last_notified = None;
    }

    /// Returns the operation key, as in the log and the CIB.
    pub fn key(&self) -> String {
        OpKey::new(&self.exec.resource, &self.exec.action, self.exec.interval).to_string()
    }

    /// Returns the code of the last execution.
    pub fn last_rc(&self) -> Option<OcfCode> {
        self.last.map(|(rc, _)| rc)
    }

    /// Whether the last execution, as a monitor, has found the resource active.
    pub fn has_found_active(&self) -> bool {
        self.last.is_some_and(|(rc, status)| shows_active(rc, status))
    }

    /// Whether the last two executions have, so that the resource has lasted for an interval.
    pub fn has_stayed_active(&self) -> bool {
        self.was_active_before && self.has_found_active()
    }

    /// Whether this is a recurring monitor that expects the resource to be active.
    pub fn is_health_monitor(&self) -> bool {
        let role = self.exec.parameters.get("CRM_meta_role");
        let expects_stopped = role.is_some_and(|role| role.eq_ignore_ascii_case("Stopped"));
        self.exec.action == "monitor" && self.recurs() && !expects_stopped
    }

    /// Whether the resource is an instance of a promotable clone. Pacemaker's scheduler sets this attribute too.
    pub fn is_of_promotable(&self) -> bool {
        self.exec.parameters.contains_key("CRM_meta_promoted_max")
    }

    /// Returns the code of a monitor that finds nothing changed: its last one, or else the one that its transition expects.
    pub fn expected_rc(&self) -> OcfCode {
        let planned = || self.exec.user_data.as_deref().and_then(TransitionKey::target_rc_of);
        self.last_rc().or_else(planned).unwrap_or(OcfCode::OK)
    }

    /// Returns the beginning of the current or last run; `None` while the operation is queued.
    pub fn began(&self) -> Option<Instant> {
        self.run_at
    }

    /// Whether an event has suggested a failure since the last run.
    pub fn is_triggered(&self) -> bool {
        self.trigger.is_some()
    }

    /// Sets the withheld failure that the next result names.
    pub fn set_doubt(&mut self, reason: Option<String>) {
        let revoked = self.doubt.as_ref().map(|_| String::new());
        self.doubt = reason.map(|reason| format!("{} {reason}", self.call_id)).or(revoked);
    }

    /// Whether the current request has had a result.
    pub fn has_reported(&self) -> bool {
        self.last_notified.is_some()
    }

    /// Sets whether the next result says that the resource keeps failing.
    pub fn mark(&mut self, is_failing: bool) {
        self.mark = match self.mark {
            _ if is_failing => Mark::Failing,
            Mark::Never => Mark::Never,
            Mark::Failing | Mark::Revoked => Mark::Revoked,
        };
    }

    /// Returns the last result again, if it was a success and a mark has changed. A repeated failure would be counted again.
    pub fn repeat_with_mark(&mut self) -> Option<OpResult> {
        let (rc, status) = self.last_notified.filter(|(rc, status)| shows_active(*rc, *status))?;
        let has_changed = self.notified_mark != self.mark || self.notified_doubt != self.doubt;
        has_changed.then(|| self.notification(&Ended::new(rc, status, None)))
    }

    pub fn recurs(&self) -> bool {
        !self.exec.interval.is_zero()
    }

    pub fn queued(&mut self, now: Now) {
        self.state = State::Queued;
        self.queued_at = now.instant;
        self.run_at = None;
    }

    pub fn begins(&mut self, now: Now) {
        self.run_at = Some(now.instant);
        self.run_time = now.wall;
    }

    /// Returns the execution time and the queue time, in milliseconds.
    pub fn spans_ms(&self, now: Now) -> (u64, u64) {
        let ms = milliseconds;
        match self.run_at {
            Some(run_at) => (ms(now.instant.since(run_at)), ms(run_at.since(self.queued_at))),
            None => (0, ms(now.instant.since(self.queued_at))),
        }
    }

    /// Records a result, and returns its notification; `None` if it is unchanged and the client wants only changes.
    pub fn ended(&mut self, ended: &Ended, resource_deleted: bool, now: Now) -> Option<OpResult> {
        let result = (ended.rc, ended.status);
        if self.last.is_none_or(|(rc, _)| rc != ended.rc) {
            // The results of a recurring operation share a call ID, so the scheduler orders them by this time, in whole
            // seconds. A monitor that an event has triggered can fail within the second of its first success.
            // After the clock was set back, any failure would precede it.
            let is_misordered = self.last.is_some() && now.wall.secs <= self.rc_change_time.secs;
            self.rc_change_time =
                if is_misordered { WallTime::from_secs(self.rc_change_time.secs + 1) } else { now.wall };
        }
        self.was_active_before = self.has_found_active();
        self.last = Some(result);
        let trigger = self.trigger;
        self.trigger.take_if(|(at, _)| self.run_at.is_none_or(|run_at| run_at >= *at));
        if self.options & OPT_NOTIFY_CHANGES_ONLY != 0 && self.last_notified == Some(result) {
            return None;
        }
        self.last_notified = Some(result);
        self.notified_details = Details {
            spans_ms: ended.took.map_or_else(|| self.spans_ms(now), |took| (milliseconds(took), 0)),
            lists: ended.lists.clone(),
            parameters: ended.parameters.clone(),
        };
        // An operation that has never begun needs a time too: without one, its failure expires at once.
        if self.run_time == WallTime::default() {
            self.run_time = now.wall;
        }
        let mut result = OpResult { resource_deleted, ..self.notification(ended) };
        // The controller records it, for `systole history`. No digest covers a meta-attribute.
        if let Some((at, age)) = trigger.filter(|_| !self.has_found_active()) {
            let age_ms = i64::try_from((now.instant.since(at) + age).as_millis()).unwrap_or(0);
            let now_ms = now.wall.secs.saturating_mul(1000) + i64::from(now.wall.nanos / 1_000_000);
            let triggered_ms = (now_ms - age_ms).to_string();
            result.parameters.insert("CRM_meta_systole_triggered_ms".to_owned(), triggered_ms);
        }
        Some(result)
    }

    fn notification(&mut self, ended: &Ended) -> OpResult {
        self.notified_mark = self.mark;
        let mark = match self.mark {
            Mark::Never => None,
            Mark::Failing => Some(self.call_id),
            Mark::Revoked => Some(0),
        };
        let Details { spans_ms: (exec_time_ms, queue_time_ms), lists, parameters } =
            self.notified_details.clone();
        let mut parameters = parameters.unwrap_or_else(|| self.exec.parameters.clone());
        parameters.extend(mark.map(|call_id| (FAILING_PARAMETER.to_owned(), call_id.to_string())));
        self.notified_doubt.clone_from(&self.doubt);
        parameters.extend(self.doubt.clone().map(|doubt| (DOUBT_PARAMETER.to_owned(), doubt)));
        OpResult {
            call_id: self.call_id,
            resource: self.exec.resource.clone(),
            action: self.exec.action.clone(),
            interval: self.exec.interval,
            timeout_ms: self.exec.timeout_ms,
            start_delay_ms: self.exec.start_delay_ms,
            user_data: self.exec.user_data.clone(),
            rc: ended.rc,
            status: ended.status,
            exit_reason: ended
                .has_passed_check
                .then(|| PASSED_REASON.to_owned())
                .or_else(|| ended.reason.clone()),
            output: ended.output.clone(),
            resource_deleted: false,
            run_time: self.run_time,
            rc_change_time: self.rc_change_time,
            exec_time_ms,
            queue_time_ms,
            parameters,
            lists,
        }
    }

    /// Returns the only client that is notified; `None` if all are.
    pub fn audience(&self) -> Option<ClientId> {
        (self.options & OPT_NOTIFY_ORIGIN_ONLY != 0).then_some(self.client)
    }
}
