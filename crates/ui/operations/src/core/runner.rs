// SPDX-License-Identifier: GPL-2.0-or-later
//! The frame of all operations: changes of the CIB, the holds' renewal and removal, and the report of a failure.

use super::environment::{Environment, Event, Guard};
use super::hold::{self, Hold, Holds};
use super::postgresql::{promote, restore};
use super::request::{Job, Operation};
use super::snapshot::Snapshot;
use super::switch::{self, Direction};
use super::vigil::Vigil;
use super::wait::POLL_INTERVAL;
use super::{
    confirm_off, disarm, drain, drill, forget, maintenance, marks, node_restart, pairs, proof, relocate,
    replication, restart, rolling, settle, standby, witness,
};
use diagnostics::Failure;
use model::{ExitCode, Instant};
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

/// The lease of a constraint, and so the longest outage if the worker is lost. Each renewal aborts a transition.
const CONSTRAINT_LEASE: Duration = Duration::from_secs(60);
/// The lease of a standby. Longer, since it causes no outage.
const STANDBY_LEASE: Duration = Duration::from_secs(240);
/// The shortest lease, which leaves a busy node time for the renewal.
const LEASE_MIN: Duration = Duration::from_secs(5);
/// Limit on the attempts of a change, which concurrent changes or a restart of the CIB manager can fail.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
/// The time that the cluster gets to recover from a failure, before its state is reported.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);

/// The state of an operation's holds in the CIB.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Placement {
    Absent,
    /// A change has failed, perhaps only by the loss of its reply.
    Unknown,
    Placed {
        renew_at: Instant,
    },
}

pub(crate) struct Runner<'a> {
    pub environment: &'a mut dyn Environment,
    pub timeout: Option<Duration>,
    holds: Holds,
    placement: Placement,
    /// The resources whose `target-role` this operation holds, and the time of the next renewal.
    held_roles: Option<(Vec<String>, Instant)>,
    /// `None` until the operation is about to change something, and in a restart like Pacemaker's.
    vigil: Option<Vigil>,
    /// The resources whose servers reported broken replication when the vigil began.
    broken: BTreeSet<String>,
}

/// Carries out a job, and removes its holds whatever the result. `number` tells it from others that begin in this second.
pub fn execute(job: &Job, number: u32, environment: &mut dyn Environment) -> Result<(), Failure> {
    let (cib, now) = (environment.read()?.cib, environment.now().wall);
    // ACLs may forbid this, and expired holds have no effect.
    let _ = environment.write(&cib, &hold::without_expired(&cib, now), Guard::Nothing);
    let runner = &mut Runner::new(job, number, environment);
    let result = match &job.operation {
        Operation::Start { resources } => switch::run(runner, Direction::Start, resources),
        Operation::Stop { resources } => switch::run(runner, Direction::Stop, resources),
        Operation::Settle { resources } => settle::run(runner, resources),
        Operation::Rest => settle::rest(runner),
        Operation::SetOption { name, value } => {
            runner.change(Guard::Configuration, |cib| pairs::with_option(cib, name, Some(value)))
        }
        Operation::SetAttributes { node, values } => {
            runner.change(Guard::Configuration, |cib| standby::with_attributes(cib, node, values))
        }
        Operation::Witness(change) => witness::run(runner, change),
        Operation::Prove { node, by_watchdog } => proof::run(runner, node, *by_watchdog),
        Operation::Maintenance { name, is_on } => maintenance::run(runner, name.as_deref(), *is_on),
        Operation::CleanUp(request) => forget::run(runner, request),
        Operation::ConfirmOff { node } => confirm_off::run(runner, node),
        Operation::Disarm { duration_s } => disarm::disarm(runner, *duration_s),
        Operation::Arm => disarm::arm(runner),
        Operation::Promote(request) => promote::run(runner, request),
        Operation::WithdrawConsent { resource, node } => promote::withdraw(runner, resource, node),
        Operation::Restore { resource, node } => restore::run(runner, resource, node),
        Operation::Restart(request) => restart::run(runner, request),
        Operation::RollingRestart { resource } => rolling::restart_instances(runner, resource),
        Operation::Move { resource, to, from, force } => {
            relocate::run(runner, resource, to.as_deref(), from.as_deref(), *force)
        }
        Operation::Drill { names } => drill::run(runner, names),
        Operation::Drain { node, force } => drain::drain(runner, node, *force),
        Operation::Undrain { node } => drain::undrain(runner, node),
        Operation::RestartNodes { nodes, command, force } => {
            node_restart::run(runner, nodes, command, *force)
        }
    };
    let lease_s = runner.lease(&runner.holds).as_secs();
    // Resources may return to that node, which a user who has asked for a drain does not expect.
    let ended = runner.holds.standby().map(|node| format!("The temporary standby of {node} was removed"));
    let result = match runner.hold(Vec::new()) {
        Ok(()) => result.map_err(|failure| ended.into_iter().fold(failure, Failure::with_detail)),
        Err(failure) => {
            let detail =
                format!("The temporary settings could not be removed; they expire within {lease_s} s");
            Err(result.err().unwrap_or(failure).with_detail(detail))
        }
    };
    result.map_err(|failure| runner.with_state(failure))
}

fn holds_ended() -> Failure {
    Failure::new(
        ExitCode::ERROR,
        "the operation's temporary settings have expired, or somebody has changed them",
    )
}

impl<'a> Runner<'a> {
    pub fn new(job: &Job, number: u32, environment: &'a mut dyn Environment) -> Runner<'a> {
        // The history takes an incident's cause from the first word.
        let kind = match job.operation {
            Operation::Restart(_) | Operation::RollingRestart { .. } => "restart",
            Operation::Move { .. } | Operation::Drill { .. } => "move",
            Operation::Drain { .. } | Operation::Undrain { .. } => "drain",
            Operation::RestartNodes { .. } => "update",
            // The others have no holds.
            _ => "other",
        };
        let holds = Holds::none(&format!("{kind}-{:x}-{number:x}", environment.now().wall.secs));
        Runner {
            environment,
            timeout: job.timeout,
            holds,
            placement: Placement::Absent,
            held_roles: None,
            vigil: None,
            broken: BTreeSet::new(),
        }
    }

    pub fn now(&self) -> Instant {
        self.environment.now().instant
    }

    pub fn snapshot(&mut self) -> Result<Snapshot, Failure> {
        Snapshot::read(self.environment)
    }

    pub fn report(&mut self, event: Event) {
        self.environment.report(event);
    }

    pub fn note(&mut self, text: String) {
        self.report(Event::Note(text));
    }

    pub fn check_cancelled(&self) -> Result<(), Failure> {
        self.environment.interruption().map_or(Ok(()), |_| Err(Failure::new(ExitCode::ERROR, "cancelled")))
    }

    /// Makes all further waits end at a failure of these resources or of a node, unless the first `before` shows it.
    pub fn watch(&mut self, before: &Snapshot, roots: BTreeSet<String>) {
        if self.vigil.is_none() {
            self.broken = replication::broken(self.environment, before).into_keys().collect();
        }
        self.vigil.get_or_insert_with(|| Vigil::new(before)).add(roots);
    }

    /// Lets further waits outlast failures. Returns the resources that were watched.
    pub fn end_vigil(&mut self) -> BTreeSet<String> {
        self.vigil.take().map(|vigil| vigil.roots().clone()).unwrap_or_default()
    }

    /// Fails with the first unplanned event that a snapshot shows, once the operation watches for them.
    pub fn check_unplanned(&self, snapshot: &Snapshot) -> Result<(), Failure> {
        self.vigil.as_ref().map_or(Ok(()), |vigil| vigil.check(snapshot))
    }

    pub fn was_broken(&self, root: &str) -> bool {
        self.broken.contains(root)
    }

    pub const fn holds(&self) -> &Holds {
        &self.holds
    }

    /// Returns the top-level resources whose failure ends the operation.
    pub fn watched(&self) -> BTreeSet<String> {
        self.vigil.as_ref().map(|vigil| vigil.roots().clone()).unwrap_or_default()
    }

    pub const fn vigil(&self) -> Option<&Vigil> {
        self.vigil.as_ref()
    }

    /// Applies `edit` to the current CIB, again if a concurrent change or a lost connection interferes.
    pub fn change(&mut self, guard: Guard, edit: impl Fn(&Element) -> Element) -> Result<(), Failure> {
        let since = self.now();
        loop {
            let environment = &mut *self.environment;
            let failure = match environment
                .read()
                .and_then(|it| environment.write(&it.cib, &edit(&it.cib), guard))
            {
                Ok(true) => return Ok(()),
                Ok(false) => Failure::new(ExitCode::TIMEOUT, "Could not change the CIB: it changes too fast"),
                Err(failure) if [ExitCode::DISCONNECT, ExitCode::TIMEOUT].contains(&failure.code) => failure,
                Err(failure) => return Err(failure),
            };
            if self.now().since(since) > WRITE_TIMEOUT {
                return Err(failure);
            }
            self.environment.sleep(POLL_INTERVAL / 4);
        }
    }

    /// Replaces this operation's holds.
    pub fn hold(&mut self, holds: Vec<Hold>) -> Result<(), Failure> {
        if holds.is_empty() && self.placement == Placement::Absent {
            return Ok(());
        }
        // Another tool may be writing into a standby's set.
        let has_standby = self.holds.has_standby() || self.holds.replaced_by(holds.clone()).has_standby();
        self.hold_and_change(
            holds,
            if has_standby { Guard::Configuration } else { Guard::Nothing },
            Element::clone,
        )
    }

    /// Replaces this operation's holds, and applies `edit` in the same change.
    pub fn hold_and_change(
        &mut self,
        holds: Vec<Hold>,
        guard: Guard,
        edit: impl Fn(&Element) -> Element,
    ) -> Result<(), Failure> {
        let (holds, now) = (self.holds.replaced_by(holds), self.environment.now());
        let lease = self.lease(&holds);
        self.placement = Placement::Unknown;
        self.change(guard, |cib| edit(&holds.placed_in(cib, lease, now.wall)))?;
        self.placement = match holds.is_empty() {
            true => Placement::Absent,
            false => Placement::Placed { renew_at: now.instant + lease / 2 },
        };
        self.holds = holds;
        Ok(())
    }

    /// Disables resources by a `target-role` that is renewed like a hold, until [`Runner::release_roles`].
    pub fn hold_roles(&mut self, holders: &[String]) -> Result<(), Failure> {
        let (lease, now) = (self.lease(&self.holds), self.now());
        let lease_s = u32::try_from(lease.as_secs()).unwrap_or(u32::MAX);
        self.change(Guard::Configuration, |cib| marks::disabled_for(cib, holders, lease_s))?;
        self.held_roles = Some((holders.to_vec(), now + lease / 2));
        Ok(())
    }

    /// Ends the renewals.
    pub fn release_roles(&mut self) {
        self.held_roles = None;
    }

    fn keep_roles(&mut self, snapshot: &Snapshot) -> Result<(), Failure> {
        let Some((holders, renew_at)) = self.held_roles.clone() else { return Ok(()) };
        if !marks::is_held(&snapshot.raw, &holders) {
            return Err(holds_ended());
        }
        let now = self.now();
        if renew_at <= now {
            self.change(Guard::Configuration, |cib| marks::renewed(cib, &holders))?;
            self.held_roles = Some((holders, now + self.lease(&self.holds) / 2));
        }
        Ok(())
    }

    /// Renews the holds if that is due. Fails if they have ended: the cluster has moved on, and the plan no longer applies.
    pub fn keep_holds(&mut self, snapshot: &Snapshot) -> Result<(), Failure> {
        self.keep_roles(snapshot)?;
        let Placement::Placed { renew_at } = self.placement else { return Ok(()) };
        if !self.holds.are_intact(&snapshot.raw) {
            return Err(holds_ended());
        }
        let (holds, lease, now) = (self.holds.clone(), self.lease(&self.holds), self.environment.now());
        if renew_at <= now.instant {
            self.change(Guard::Nothing, |cib| holds.renewed_in(cib, now.wall + lease))?;
            self.placement = Placement::Placed { renew_at: now.instant + lease / 2 };
        }
        Ok(())
    }

    fn lease(&self, holds: &Holds) -> Duration {
        match holds.has_standby() {
            true => STANDBY_LEASE,
            false => self.timeout.unwrap_or(CONSTRAINT_LEASE).clamp(LEASE_MIN, CONSTRAINT_LEASE),
        }
    }

    /// Adds the state in which the operation leaves the cluster.
    fn with_state(&mut self, mut failure: Failure) -> Failure {
        let Some(vigil) = self.vigil.take().filter(|_| failure.code != ExitCode::INSUFFICIENT_PRIV) else {
            return failure;
        };
        let deadline = self.now() + self.timeout.unwrap_or(RECOVERY_TIMEOUT).min(RECOVERY_TIMEOUT);
        loop {
            let Ok(snapshot) = self.snapshot() else {
                return failure.with_detail("The present state is unknown: the CIB cannot be read");
            };
            let has_time =
                failure.code == ExitCode::ERROR && self.now() < deadline && self.check_cancelled().is_ok();
            if !has_time || snapshot.work().busy.is_disjoint(vigil.roots()) {
                let view =
                    if snapshot.cluster.quorate { "" } else { ", as far as a node without quorum knows it" };
                failure.details.push(format!("The present state{view}:"));
                failure.details.extend(vigil.describe(&snapshot).iter().map(|line| format!("  {line}")));
                return failure;
            }
            self.environment.sleep(POLL_INTERVAL * 2);
        }
    }
}
