// SPDX-License-Identifier: GPL-2.0-or-later
//! Maps resource actions to systemd jobs, and unit states to OCF results.

use super::bus::{self, JobEnd, Unit};
use super::guard::Spared;
use super::single_run::SingleRun;
use super::{Units, drop_in, full_name, is_name};
use crate::Boxed;
use crate::Verdict;
use crate::standard::{Call, CallResult};
use model::unit::{Activity, END_COPY_ACTION, Presence, SETTLE_PARAMETER, SETTLING_TIME};
use model::{ExecStatus, Interval, OcfCode};
use std::collections::BTreeSet;
use std::future::Future;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

/// The time for which a started service is watched for an early exit. systemd often reports a start as soon as the
/// process exists. The executor finds a later exit without making the start wait (rule T9).
const EARLY_EXIT_WINDOW: Duration = Duration::from_millis(100);

/// The wait for the list of jobs, in the stop of a resource that may not need systemd at all.
const LIST_TIMEOUT: Duration = Duration::from_secs(2);

/// The most of a timeout that is kept back from a wait that may be cut short, so that a busy node still reports in time.
const RESERVE_MAX: Duration = Duration::from_secs(5);

/// Returns the time at which an action that begins now ends such a wait, as for a trigger's jobs; `None` if it has no timeout.
fn end_of_wait(timeout_ms: u64) -> Option<Instant> {
    let timeout = Some(Duration::from_millis(timeout_ms)).filter(|it| !it.is_zero())?;
    Instant::now().checked_add(timeout.saturating_sub(RESERVE_MAX.min(timeout / 4)))
}

/// The time that a start gives its unit to get ready after its job, if the executor asks for that (rule T9). `Type=notify` does not
/// make that needless: OpenVPN notifies before it has made its tunnel.
#[derive(Clone, Copy)]
struct Settling {
    /// The start's timeout leaves no more time than that.
    limit: Option<Instant>,
}

impl Settling {
    fn of(call: &Call<'_>) -> Option<Settling> {
        call.parameters
            .contains_key(SETTLE_PARAMETER)
            .then(|| Settling { limit: end_of_wait(call.timeout_ms) })
    }

    fn end(self) -> Instant {
        self.limit.into_iter().fold(Instant::now() + SETTLING_TIME, Instant::min)
    }
}

/// Whether a unit's state may be reported (rule T4).
fn is_settled(presence: Presence) -> bool {
    matches!(presence, Presence::Running | Presence::Stopped)
}

fn is_up(state: &str) -> bool {
    Activity::parse(state, "") == Activity::Up
}

const fn ok() -> Verdict {
    Verdict { rc: OcfCode::OK, status: ExecStatus::Done, reason: None }
}

fn failed(reason: String) -> Verdict {
    Verdict { rc: OcfCode::UNKNOWN_ERROR, status: ExecStatus::Error, reason: Some(reason) }
}

/// The result of an action in which the unit itself has failed. The executor may repeat a start that is `Done` (rule T9), so that of a
/// oneshot service, whose command has run, is an `Error`.
fn unit_failed(action: &str, kind: &str, reason: String) -> Verdict {
    let status = if action == "start" && kind != "oneshot" { ExecStatus::Done } else { ExecStatus::Error };
    Verdict { status, ..failed(reason) }
}

impl Units {
    /// Executes an action on a unit. Stops waiting when `cancel` completes.
    pub(crate) async fn run(&self, call: &Call<'_>, cancel: impl Future<Output = ()>) -> CallResult {
        let limit = async {
            match call.timeout_ms {
                0 => std::future::pending().await,
                ms => tokio::time::sleep(Duration::from_millis(ms)).await,
            }
        };
        // Only the action's timeout ends the wait for a systemd that is restarting: a failed stop would mean fencing.
        let units =
            if self.is_booted() { Units { bus: self.bus.retrying(), ..self.clone() } } else { self.clone() };
        let verdict = tokio::select! {
            biased;
            verdict = units.act(call) => verdict,
            () = cancel => Verdict { status: ExecStatus::Cancelled, ..ok() },
            // The job continues in systemd. A later probe waits for it, and a stop replaces it.
            () = limit => match units.bus.outage() {
                Some(error) => refused(call.action, &full_name(call.agent, false), &error),
                None => timed_out(call),
            },
        };
        verdict.into()
    }

    /// Returns the IDs of the start jobs that may have been queued since a monotonic time; none if systemd does not answer.
    pub(crate) async fn starting_since(&self, time: Duration) -> BTreeSet<u32> {
        if !self.is_booted() {
            return BTreeSet::new();
        }
        let jobs = tokio::time::timeout(LIST_TIMEOUT, self.bus.start_jobs_since(time)).await;
        jobs.into_iter().flatten().flatten().collect()
    }

    fn act<'a>(&'a self, call: &'a Call<'a>) -> Boxed<'a, Verdict> {
        Box::pin(async move {
            let name = full_name(call.agent, false);
            if !is_name(&name) {
                return not_installed(format!("'{}' is not a valid systemd unit name", call.agent));
            }
            let done = match call.action {
                "monitor" if call.is_probe() => self.probe(&name).await,
                "monitor" | "status" => async { self.monitor(&self.bus.unit(&name).await?).await }.await,
                "start" => self.start(&name, Settling::of(call)).await,
                "stop" => self.stop(&name, end_of_wait(call.timeout_ms)).await,
                END_COPY_ACTION => self.end_copy(&name, end_of_wait(call.timeout_ms)).await,
                "restart" => self.restart(&name).await,
                action => {
                    let reason = format!("Action {action} not implemented for systemd resources");
                    return Verdict { rc: OcfCode::UNIMPLEMENT_FEATURE, ..failed(reason) };
                }
            };
            match done {
                Ok(verdict) => verdict,
                Err(error) if self.is_booted() => refused(call.action, &name, &error),
                // Without systemd, no unit can be running.
                Err(_) if call.action == "stop" => ok(),
                Err(_) => not_installed("This machine was not started by systemd".to_owned()),
            }
        })
    }

    /// A monitor that also brings the guard up to date, since anyone may have started or stopped the unit.
    async fn probe(&self, name: &str) -> zbus::Result<Verdict> {
        let unit = self.bus.unit(name).await?;
        let mut verdict = self.monitor(&unit).await?;
        let parts = self.parts_of(&unit).await?;
        if verdict.rc != OcfCode::OK && self.runs_despite_refusal(&unit, &parts).await? {
            verdict = ok();
        }
        if verdict.rc == OcfCode::OK {
            if !self.permit(&unit).await? {
                return Ok(verdict);
            }
        } else if let Some(job) = self.job_left_by(&unit).await? {
            return Ok(Verdict { status: ExecStatus::Done, ..failed(outlasted(name, &job)) });
        } else {
            self.revoke(&unit).await?;
        }
        self.adopt(&unit, parts);
        Ok(verdict)
    }

    async fn monitor(&self, unit: &Unit) -> zbus::Result<Verdict> {
        let state = unit.until(is_settled).await?.active_state;
        let verdict = verdict("monitor", unit.name(), &state, "");
        Ok(if state == "failed" { unit.with_result(verdict).await } else { verdict })
    }

    async fn start(&self, name: &str, settling: Option<Settling>) -> zbus::Result<Verdict> {
        // The cluster decides how often a unit is restarted. This fails for a unit that is not loaded, which has no count.
        let _ = self.bus.reset_failed(name).await;
        let (unit, load_state) = self.load(name).await?;
        match &*load_state {
            "not-found" => return Ok(not_installed(format!("systemd unit {name} not found"))),
            "masked" => return Ok(failed(format!("systemd unit {name} is masked"))),
            _ => {}
        }
        if let Err(error) = drop_in::write(&self.folder, name) {
            let reason = format!("Failed to create systemd override file for {name}: {error}");
            return Ok(failed(reason));
        }
        if self.permit(&unit).await? {
            self.adopt(&unit, self.parts_of(&unit).await?);
        }
        self.apply_drop_in(&unit).await;
        self.job("start", &unit, settling).await
    }

    async fn stop(&self, name: &str, end_of_wait: Option<Instant>) -> zbus::Result<Verdict> {
        if drop_in::remove(&self.folder, name) {
            self.release_drop_in(name).await;
        }
        let unit = self.bus.unit(name).await?;
        let verdict = self.stop_with_jobs(&unit, end_of_wait).await?;
        if verdict.rc == OcfCode::OK {
            self.revoke(&unit).await?;
        }
        Ok(verdict)
    }

    /// Stops a unit if it still is a second copy. The cluster may have started it since the DC's request, also for another resource.
    async fn end_copy(&self, name: &str, end_of_wait: Option<Instant>) -> zbus::Result<Verdict> {
        let Some(unit) = self.second_copy(name).await? else {
            return Ok(failed(format!("systemd unit {name} is no second copy any more")));
        };
        if let Some(other) = self.bystander_of(&unit).await? {
            return Ok(failed(format!("the stop of systemd unit {name} would also stop {other}")));
        }
        if let Some(spared) = self.guard.spared(name) {
            let reason = match spared {
                Spared::FromMaintenance => {
                    "was started in maintenance: stop it, or run 'crm_resource --refresh' to keep it"
                }
                Spared::Revived => "was started again by its socket or path, which is no resource",
            };
            return Ok(failed(format!("systemd unit {name} {reason}")));
        }
        self.guard.set_spared(name, self.guard.has_activator(name).then_some(Spared::Revived));
        let verdict = self.stop_with_jobs(&unit, end_of_wait).await?;
        // Its socket would fail at the unit's start limit. The call fails for a unit that is not loaded, which has no count.
        let _ = self.bus.reset_failed(name).await;
        Ok(verdict)
    }

    /// systemd leaves a trigger's services running, and the trigger would start them on the next node too. Only the trigger decides the
    /// result: a failed stop means fencing, and Pacemaker does not stop those services at all (rule T21).
    async fn stop_with_jobs(&self, unit: &Unit, end_of_wait: Option<Instant>) -> zbus::Result<Verdict> {
        let verdict = self.stop_unit(unit).await?;
        if verdict.rc != OcfCode::OK {
            return Ok(verdict);
        }
        let mut left = BTreeSet::from_iter(self.jobs_of(unit).await?);
        // All at once, so that a slow one keeps no other from being stopped.
        let mut stops = JoinSet::from_iter(left.iter().map(|job| self.clone().stop_job(job.clone())));
        let wait = async {
            while let Some(stopped) = stops.join_next().await {
                if let Ok(Some(job)) = stopped {
                    left.remove(&job);
                }
            }
        };
        match end_of_wait {
            Some(end) => timeout_at(end, wait).await.unwrap_or_default(),
            None => wait.await,
        }
        let Some(job) = left.first() else { return Ok(verdict) };
        let reason = outlasted(unit.name(), job);
        tracing::warn!(
            "{reason}, and may now also start on another node; a longer stop timeout would wait for it"
        );
        Ok(Verdict { reason: Some(reason), ..verdict })
    }

    /// Stops a trigger's job, and returns its name once it has ended. One that refuses, as with `RefuseManualStop=`, may end by itself.
    async fn stop_job(self, name: String) -> Option<String> {
        let ended = async {
            let job = self.bus.unit(&name).await?;
            if let Err(error) = self.stop_unit(&job).await {
                tracing::info!(
                    "Waiting for the end of {name}, which cannot be stopped: {}",
                    bus::error_text(&error)
                );
            }
            job.until(|presence| presence == Presence::Stopped).await
        };
        let ended = ended.await.inspect_err(|error| {
            tracing::warn!("Cannot tell whether {name} has ended: {}", bus::error_text(error));
        });
        ended.is_ok().then_some(name)
    }

    async fn stop_unit(&self, unit: &Unit) -> zbus::Result<Verdict> {
        match self.job("stop", unit, None).await {
            // systemd refuses to stop an inactive unit whose file has gone, whether or not it has a job (the error "Unit not
            // loaded" in its `src/core/dbus-unit.c`).
            Err(error) if bus::is_unknown_unit(&error) => self.confirm_stop(unit).await,
            verdict => verdict,
        }
    }

    async fn restart(&self, name: &str) -> zbus::Result<Verdict> {
        let unit = self.bus.unit(name).await?;
        self.job("restart", &unit, None).await
    }

    /// Runs a systemd job, then checks the unit's state.
    async fn job(&self, action: &str, unit: &Unit, settling: Option<Settling>) -> zbus::Result<Verdict> {
        let name = unit.name();
        let kind = if action == "stop" { String::new() } else { unit.service_type().await };
        let end =
            if kind == "oneshot" { run_once(action, unit).await? } else { unit.job(action, None).await? };
        match end {
            // Without a result, the unit's state decides.
            JobEnd::Unsignalled => {}
            JobEnd::Unknown => {
                return Ok(failed(format!(
                    "D-Bus was lost during the {action} of {name}, which may have run"
                )));
            }
            JobEnd::Signalled(result) if result == "done" => {}
            JobEnd::Signalled(result) if result == "timeout" => {
                let reason = format!("systemd {action} job for {name} timed out");
                return Ok(Verdict { status: ExecStatus::Timeout, ..failed(reason) });
            }
            JobEnd::Signalled(result) => {
                let reason = format!("systemd {action} job for {name} failed with result '{result}'");
                let verdict =
                    if result == "failed" { unit_failed(action, &kind, reason) } else { failed(reason) };
                return Ok(unit.with_result(verdict).await);
            }
        }
        if action == "stop" {
            return self.confirm_stop(unit).await;
        }
        let mut state = unit.until(is_settled).await?;
        let early_exit =
            matches!(&*kind, "simple" | "exec" | "idle").then(|| Instant::now() + EARLY_EXIT_WINDOW);
        // Only services have a type. A mount or socket is ready at the end of its job.
        let end = early_exit.max(settling.filter(|_| !kind.is_empty()).map(Settling::end));
        if let Some(end) = end.filter(|_| state.presence() == Presence::Running) {
            let down = unit.until(|presence| presence == Presence::Stopped);
            if let Ok(down) = timeout_at(end, down).await {
                state = down?;
            }
        }
        Ok(unit.with_result(verdict(action, name, &state.active_state, &kind)).await)
    }

    /// Judges a stop. Its job has replaced any start job, but another may have been queued since.
    async fn confirm_stop(&self, unit: &Unit) -> zbus::Result<Verdict> {
        loop {
            let state = unit.until(|presence| presence != Presence::Changing).await?;
            match state.job.filter(|_| state.presence() == Presence::Queued) {
                Some(job) => self.bus.cancel(job).await?,
                None => {
                    return Ok(unit.with_result(verdict("stop", unit.name(), &state.active_state, "")).await);
                }
            }
        }
    }
}

fn outlasted(trigger: &str, job: &str) -> String {
    format!("systemd unit {trigger} has stopped, but {job} still runs")
}

async fn run_once(action: &str, unit: &Unit) -> zbus::Result<JobEnd> {
    let single = SingleRun::before_request(unit).await?;
    let end = unit.job(action, Some(&single)).await;
    // The reference has ended already if the bus was restarted.
    if let Err(error) = unit.release().await {
        tracing::debug!("Could not release {}: {error}", unit.name());
    }
    end
}

/// Maps a unit's state after an action to a result. `state` is its `ActiveState`, and `kind` a service's `Type`.
pub fn verdict(action: &str, name: &str, state: &str, kind: &str) -> Verdict {
    match (action, is_up(state)) {
        ("stop", true) => failed(format!("systemd unit {name} was started again while it was being stopped")),
        (_, true) | ("stop", false) => ok(),
        ("monitor" | "status", false) => {
            Verdict { rc: OcfCode::NOT_RUNNING, status: ExecStatus::Done, reason: Some(state.to_owned()) }
        }
        // A oneshot service is inactive after it has succeeded. The reason keeps the executor from checking it (rule T9).
        _ if state == "inactive" && kind == "oneshot" => {
            Verdict { reason: Some(format!("systemd unit {name} has run to its end")), ..ok() }
        }
        _ => unit_failed(action, kind, format!("systemd unit {name} is {state} after its {action}")),
    }
}

/// The result of an action that timed out.
pub fn timed_out(call: &Call<'_>) -> Verdict {
    let (action, name, limit) =
        (call.action, full_name(call.agent, false), Interval::from_ms(call.timeout_ms).readable());
    Verdict {
        status: ExecStatus::Timeout,
        ..failed(format!("systemd did not complete {action} of {name} within {limit}"))
    }
}

fn not_installed(reason: String) -> Verdict {
    Verdict { rc: OcfCode::NOT_INSTALLED, status: ExecStatus::NotInstalled, reason: Some(reason) }
}

/// The result of a failed D-Bus call.
fn refused(action: &str, name: &str, error: &zbus::Error) -> Verdict {
    if bus::is_unknown_unit(error) {
        return not_installed(format!("systemd unit {name} not found"));
    }
    let verdict = failed(format!("Unable to {action} systemd unit {name}: {}", bus::error_text(error)));
    let rc = if bus::is_denied(error) { OcfCode::INSUFFICIENT_PRIV } else { verdict.rc };
    Verdict { rc, ..verdict }
}
