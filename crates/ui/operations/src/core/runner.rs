// SPDX-License-Identifier: GPL-2.0-or-later
//! The steps that all operations share: changing the CIB, keeping holds alive, and waiting.

use crate::connection::{Connection, Guard};
use crate::expectation::Expectation;
use crate::hold::{self, Hold};
use crate::request::{Job, Operation};
use crate::snapshot::{Snapshot, now};
use crate::{drain, listed, relocate, restart, rolling};
use diagnostics::Failure;
use model::{ExitCode, WallTime};
use signal_hook::consts::SIGINT;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use xml::Element;

/// The goals of a restart's two steps.
pub const STOP: &str = "stop";
pub const START: &str = "start again";

/// The shortest time between two queries.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A step has failed if the cluster is idle for this long. Covers the delay of promotion scores.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Added to the resources' timeouts, for scheduling.
const TIMEOUT_MARGIN: Duration = Duration::from_secs(10);
/// The lifetime of a constraint, and so the longest outage if the worker is lost. Each renewal is a new revision.
const CONSTRAINT_LEASE: Duration = Duration::from_secs(60);
/// The lifetime of a standby. Longer, since it causes no outage, and should outlast the reboot of the worker's node.
const STANDBY_LEASE: Duration = Duration::from_secs(300);
/// The shortest lifetime, above the usual difference between the nodes' clocks.
const LEASE_MIN: Duration = Duration::from_secs(5);
/// Limit on the attempts of a change, which concurrent changes or a restart of the CIB manager can fail.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// The progress of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The first change is made.
    Begun,
    /// The `target-role` of a restart's `role_holders` is set to `stopped`.
    Disabled,
    /// Their `target-role` is restored.
    Enabled,
    /// A step has begun, and waits for these resources or nodes to do `goal`.
    Waiting {
        goal: String,
        names: Vec<String>,
    },
    /// The step has failed, and these have not done `goal`.
    GaveUp {
        goal: String,
        names: Vec<String>,
    },
    Note(String),
}

/// The conditions under which a wait ends early.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Until {
    /// The cluster is idle, or the operation is cancelled.
    Idle,
    /// Only a termination of the worker: a node that is being restarted must stay drained after ctrl-C.
    Terminated,
}

pub(crate) struct Runner<'a> {
    pub connection: Connection,
    timeout: Option<Duration>,
    /// Distinguishes this operation's holds from those of others.
    owner: String,
    holds: Vec<Hold>,
    /// The time at which to renew the holds; `None` if none can be in the CIB.
    renewal: Option<Instant>,
    /// The last signal that asked to cancel, or 0.
    signal: &'a AtomicUsize,
    report: &'a mut dyn FnMut(Event),
}

/// Carries out a job, and removes its holds whatever the result.
pub(crate) fn execute(
    job: &Job,
    connection: Connection,
    signal: &AtomicUsize,
    report: &mut dyn FnMut(Event),
) -> Result<(), Failure> {
    // The history takes an incident's cause from the first word.
    let kind = match job.operation {
        Operation::Restart(_) | Operation::RollingRestart { .. } => "restart",
        Operation::Move { .. } => "move",
        Operation::Drain { .. } | Operation::Undrain { .. } | Operation::RestartNodes { .. } => "drain",
    };
    let owner = format!("{kind}-{:x}-{:x}", now().secs, std::process::id());
    let runner = &mut Runner {
        connection,
        timeout: job.timeout,
        owner,
        holds: Vec::new(),
        renewal: None,
        signal,
        report,
    };
    let cib = runner.connection.read()?;
    // ACLs may forbid this, and expired holds have no effect.
    let _ = runner.connection.write(&cib, &hold::without_expired(&cib, now()), Guard::Nothing);
    let result = match &job.operation {
        Operation::Restart(request) => restart::run(runner, request),
        Operation::RollingRestart { resource } => rolling::restart_instances(runner, resource),
        Operation::Move { resource, to, from, force } => {
            relocate::run(runner, resource, to.as_deref(), from.as_deref(), *force)
        }
        Operation::Drain { node, force } => drain::drain(runner, node, *force),
        Operation::Undrain { node } => drain::undrain(runner, node),
        Operation::RestartNodes { nodes, command, force } => {
            rolling::restart_nodes(runner, nodes, command, *force)
        }
    };
    let lease_s = runner.lease(&runner.holds).as_secs();
    match runner.hold(Vec::new()) {
        Ok(()) => result,
        Err(failure) => {
            let detail =
                format!("The temporary settings could not be removed; they expire within {lease_s} s");
            Err(result.err().unwrap_or(failure).with_detail(detail))
        }
    }
}

impl Runner<'_> {
    pub fn snapshot(&mut self) -> Result<Snapshot, Failure> {
        Snapshot::read(&mut self.connection)
    }

    pub fn report(&mut self, event: Event) {
        (self.report)(event);
    }

    pub fn note(&mut self, text: String) {
        self.report(Event::Note(text));
    }

    pub fn check_cancelled(&self, until: Until) -> Result<(), Failure> {
        match self.signal.load(Ordering::Relaxed) {
            0 => Ok(()),
            signal if until == Until::Terminated && signal == SIGINT.unsigned_abs() as usize => Ok(()),
            _ => Err(Failure::new(ExitCode::ERROR, "cancelled")),
        }
    }

    /// Applies `edit` to the current CIB, again if a concurrent change or a lost connection interferes.
    pub fn change(&mut self, guard: Guard, edit: impl Fn(&Element) -> Element) -> Result<(), Failure> {
        let since = Instant::now();
        loop {
            let connection = &mut self.connection;
            let failure = match connection.read().and_then(|cib| connection.write(&cib, &edit(&cib), guard)) {
                Ok(true) => return Ok(()),
                Ok(false) => Failure::new(ExitCode::TIMEOUT, "Could not change the CIB: it changes too fast"),
                Err(failure) if [ExitCode::DISCONNECT, ExitCode::TIMEOUT].contains(&failure.code) => failure,
                Err(failure) => return Err(failure),
            };
            if since.elapsed() > WRITE_TIMEOUT {
                return Err(failure);
            }
            std::thread::sleep(POLL_INTERVAL / 4);
        }
    }

    /// Replaces this operation's holds.
    pub fn hold(&mut self, holds: Vec<Hold>) -> Result<(), Failure> {
        self.hold_and_change(holds, Guard::Nothing, Element::clone)
    }

    /// Replaces this operation's holds, and applies `edit` in the same change.
    pub fn hold_and_change(
        &mut self,
        holds: Vec<Hold>,
        guard: Guard,
        edit: impl Fn(&Element) -> Element,
    ) -> Result<(), Failure> {
        if holds.is_empty() && self.renewal.is_none() && guard == Guard::Nothing {
            return Ok(());
        }
        let (owner, lease) = (self.owner.clone(), self.lease(&holds));
        // After a lost reply, the change may have been made.
        self.renewal.get_or_insert_with(Instant::now);
        let end = || WallTime::from_secs(now().secs.saturating_add_unsigned(lease.as_secs()));
        self.change(guard, |cib| edit(&hold::with_holds(cib, &owner, &holds, end())))?;
        self.renewal = (!holds.is_empty()).then(|| Instant::now() + lease / 2);
        self.holds = holds;
        Ok(())
    }

    fn lease(&self, holds: &[Hold]) -> Duration {
        if holds.iter().any(|hold| matches!(hold, Hold::Standby { .. })) {
            return STANDBY_LEASE;
        }
        self.timeout.unwrap_or(CONSTRAINT_LEASE).clamp(LEASE_MIN, CONSTRAINT_LEASE)
    }

    /// Waits until an expectation is met, and returns the state that meets it.
    pub fn expect(
        &mut self,
        goal: &str,
        from: &Snapshot,
        expectation: &Expectation,
    ) -> Result<Snapshot, Failure> {
        self.wait(goal, from, Until::Idle, None, |_, snapshot| Ok(snapshot.map(|it| expectation.unmet(it))))
    }

    /// Polls until `unmet` returns no names. It gets `None` while the CIB is unreachable, and returns `None` if it cannot
    /// judge. `from` is the state before the step. The default timeout follows from the resources' timeouts.
    pub fn wait(
        &mut self,
        goal: &str,
        from: &Snapshot,
        until: Until,
        default_timeout: Option<Duration>,
        mut unmet: impl FnMut(&mut Self, Option<&Snapshot>) -> Result<Option<Vec<String>>, Failure>,
    ) -> Result<Snapshot, Failure> {
        let mut names = unmet(self, Some(from))?.unwrap_or_default();
        let timeout =
            self.timeout.or(default_timeout).unwrap_or_else(|| from.longest_timeout() + TIMEOUT_MARGIN);
        self.report(Event::Waiting { goal: goal.to_owned(), names: names.clone() });
        let (mut progressed, mut busy, mut fewest) = (Instant::now(), Instant::now(), names.len());
        let reason = loop {
            let began = Instant::now();
            self.check_cancelled(until)?;
            let snapshot = self.snapshot();
            match unmet(self, snapshot.as_ref().ok())? {
                Some(left) if left.is_empty() => return snapshot,
                Some(left) => names = left,
                None => {}
            }
            if names.len() < fewest {
                (progressed, fewest) = (began, names.len());
            }
            if until != Until::Idle || !snapshot.as_ref().is_ok_and(Snapshot::is_idle) {
                busy = began;
            }
            if began.duration_since(busy) > IDLE_TIMEOUT {
                break "the cluster has nothing left to do; 'systole explain' shows why".to_owned();
            }
            if progressed.elapsed() > timeout {
                let error = snapshot.as_ref().err().and_then(|failure| failure.text.as_ref());
                let error = error.map(|text| format!(" ({text})")).unwrap_or_default();
                break format!("no progress for {} s{error}", timeout.as_secs());
            }
            if snapshot.is_ok() && self.renewal.is_some_and(|renewal| renewal <= began) {
                self.hold(self.holds.clone())?;
            }
            // A large CIB takes long to read, and the cluster needs the CPU.
            std::thread::sleep(POLL_INTERVAL.max(began.elapsed()).min(IDLE_TIMEOUT / 4));
        };
        let text = format!("gave up waiting for {} to {goal}: {reason}", listed(&names));
        self.report(Event::GaveUp { goal: goal.to_owned(), names });
        Err(Failure::new(ExitCode::TIMEOUT, text))
    }
}
