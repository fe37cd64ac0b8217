// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs agents and subscribes to events for the executor's core, on cluster nodes and remote nodes.

use crate::core::{Effect, Event, Instances, Orphan, Run, Try, WatchEvent};
use crate::guarded_units::GuardedUnits;
use crate::instance_files::InstanceFiles;
use crate::machine::Machine;
use agents::run::{KilledAgent, Ledger};
use agents::systemd::Units;
use agents::{AgentEnvironment, CallResult, Finder, Verdict};
use checks::Answer;
use messages::core::EffectId;
use messages::execd::ParameterLists;
use model::{ExecStatus, OcfCode};
use runtime::{Environment, off_loop, off_loop_watched};
use std::collections::BTreeMap;
use std::os::unix::fs::DirBuilderExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::AbortHandle;
use triggers::{RESTART_GRACE, Sources, Unavailable};

/// A busy machine may take longer to start an agent than a very short timeout allows.
const STALL_MIN: Duration = Duration::from_secs(5);

pub(crate) struct Agents {
    machine: Machine,
    /// The cancellation channels of running agents.
    running: BTreeMap<EffectId, oneshot::Sender<()>>,
    /// Agents left by an earlier executor, by PID.
    orphans: BTreeMap<u32, KilledAgent>,
    /// `None` if nothing can be kept for the next executor.
    instance_files: Option<InstanceFiles>,
    sources: Arc<Sources>,
    /// The tasks of the subscriptions.
    watches: BTreeMap<EffectId, AbortHandle>,
    guard: GuardedUnits,
}

impl Agents {
    /// Prepares this process for running agents. Kills the agents that an earlier executor has left, and returns them.
    pub fn new(environment: &Environment, program: &str) -> (Agents, Vec<Orphan>) {
        // Many agents keep their state in this directory. If it cannot be created, they report the error.
        let state = environment.paths.run.with_file_name("resource-agents");
        let _ = std::fs::DirBuilder::new().recursive(true).mode(0o755).create(&state);
        // Files that agents create are not world-readable, as with all of Pacemaker's daemons.
        nix::sys::stat::umask(nix::sys::stat::Mode::from_bits_truncate(0o026));
        let finder = Finder {
            ocf_root: environment.ocf_root.clone(),
            fence_path: environment.fence_path.clone(),
            units: Units::default().deferring_reloads(),
            ..Finder::default()
        };
        let log = &environment.log;
        let mut surroundings = AgentEnvironment::of_daemon(program, log.file.as_deref(), log.debug);
        let (mut orphans, mut told) = (BTreeMap::new(), Vec::new());
        // Outside the daemons' runtime directory, which users other than root can write.
        let folder = environment.paths.run.with_file_name("systole-agents");
        let is_real = environment.paths.root.as_os_str().is_empty();
        let mut instance_files = None;
        match Ledger::open(folder.clone()) {
            Ok(ledger) => {
                for one in ledger.kill_orphans() {
                    orphans.insert(one.pid, one.remains);
                    told.push(Orphan { pid: one.pid, action: one.action, resource: one.resource });
                }
                surroundings = surroundings.with_ledger(ledger);
                match InstanceFiles::open(&folder, !is_real) {
                    Ok(files) => instance_files = Some(files),
                    Err(error) => tracing::warn!(
                        "Cannot record what resources run with, so a restarted executor will stop them as they are \
                         configured then: {}: {error}",
                        folder.display()
                    ),
                }
            }
            Err(error) => tracing::warn!(
                "Cannot record running agents, so a respawned executor will not find them: {}: {error}",
                folder.display()
            ),
        }
        let state =
            std::env::var_os("HA_RSCTMP").filter(|folder| !folder.is_empty()).map_or(state, Into::into);
        let sources = Sources::new(finder.units.clone(), state, RESTART_GRACE);
        let guard = GuardedUnits::new(finder.units.clone());
        let machine = Machine::new(finder, surroundings, is_real);
        let (running, watches) = Default::default();
        (Agents { machine, running, orphans, instance_files, sources, watches, guard }, told)
    }

    /// Returns what the resources of earlier executors run with.
    pub fn instances(&self) -> BTreeMap<String, Instances> {
        let loaded = self.instance_files.as_ref().map(InstanceFiles::load).transpose();
        let loaded =
            loaded.inspect_err(|error| tracing::error!("Cannot read what resources run with: {error}"));
        loaded.ok().flatten().unwrap_or_default()
    }

    /// Starts an effect, and passes its results to `report`.
    pub fn start(&mut self, id: EffectId, effect: Effect, report: impl Fn(EffectId, Event) + Send + 'static) {
        self.running.retain(|_, killer| !killer.is_closed());
        match effect {
            Effect::Kill { run } => {
                if let Some(killer) = self.running.remove(&run) {
                    // The process may have exited already.
                    let _ = killer.send(());
                }
            }
            Effect::Keep { resource, instances } => {
                if let Some(Err(error)) =
                    self.instance_files.as_ref().map(|files| files.save(&resource, &instances))
                {
                    tracing::error!("Cannot record what {resource} runs with for the next executor: {error}");
                }
            }
            Effect::AwaitOrphan { pid } => {
                let remains = self.orphans.remove(&pid);
                tokio::spawn(async move {
                    if let Some(mut remains) = remains {
                        remains.wait().await;
                    }
                    let nobody_asked =
                        Verdict { rc: OcfCode::OK, status: ExecStatus::Cancelled, reason: None };
                    report(id, exited(nobody_asked.into(), ParameterLists::default()));
                });
            }
            Effect::Watch(target) => {
                let subscription = Arc::clone(&self.sources).subscribe(target);
                let task = tokio::spawn(async move {
                    let event = match async { subscription.await?.await }.await {
                        Ok(event) => WatchEvent::Triggered(event),
                        Err(Unavailable(reason)) => WatchEvent::Unavailable(reason),
                    };
                    report(id, Event::Watch(event));
                });
                self.watches.retain(|_, task| !task.is_finished());
                self.watches.insert(id, task.abort_handle());
            }
            Effect::Unwatch { watch } => {
                if let Some(task) = self.watches.remove(&watch) {
                    task.abort();
                }
            }
            Effect::Guard(names) => {
                self.guard.set(names, move |units| report(id, Event::SecondCopies(units)))
            }
            Effect::Alert(alert) => {
                let machine = self.machine.clone();
                tokio::spawn(async move {
                    let ended = off_loop(async move { machine.send(&alert).await }).await;
                    report(id, exited(ended, ParameterLists::default()));
                });
            }
            Effect::Check(attempt) => {
                let (killer, killed) = oneshot::channel::<()>();
                self.running.insert(id, killer);
                tokio::spawn(async move {
                    let answer = check(attempt, killed).await;
                    report(id, Event::Checked(answer));
                });
            }
            Effect::Run(wanted) => {
                let (killer, killed) = oneshot::channel::<()>();
                self.running.insert(id, killer);
                tokio::spawn(run(self.machine.clone(), wanted, killed, move |event| report(id, event)));
            }
        }
    }
}

/// Runs one try of a check. Only a command can block, and one that a hung disk keeps from starting says nothing of the service.
async fn check(Try { target, timeout, delay }: Try, killed: oneshot::Receiver<()>) -> Answer {
    tokio::time::sleep(delay).await;
    let is_command = target.server().is_none();
    let asked = async move { checks::ask(&target, timeout, async { _ = killed.await }).await };
    if !is_command {
        return asked.await;
    }
    let answer = tokio::time::timeout(timeout + STALL_MIN * 2, off_loop(Box::pin(asked))).await;
    answer.unwrap_or_else(|_| {
        Answer::Unknown("its command cannot be started (check the node's disks)".to_owned())
    })
}

/// Runs an action. If a hung disk keeps its agent from starting, it times out as one whose agent cannot be killed.
pub(crate) async fn run(
    machine: Machine,
    wanted: Run,
    killed: oneshot::Receiver<()>,
    mut report: impl FnMut(Event),
) {
    let limit = (wanted.timeout_ms > 0).then(|| Duration::from_millis(wanted.timeout_ms).max(STALL_MIN));
    let (stall, stalled) = oneshot::channel();
    let cancel = async {
        tokio::select! {
            Ok(()) = killed => {}
            Ok(()) = stalled => {}
            // A dropped sender is not a cancellation.
            else => std::future::pending().await,
        }
    };
    let mut stall = Some(stall);
    let on_stall = || {
        if let Some(stall) = stall.take() {
            let _ = stall.send(());
            let reason =
                Some("Agent could not be started within timeout (check the node's disks)".to_owned());
            report(Event::Stuck { pid: None, status: ExecStatus::Timeout, reason });
        }
    };
    let (mut ended, lists) =
        off_loop_watched(async move { machine.run(&wanted, cancel).await }, limit, on_stall).await;
    if let Some(mut survivors) = ended.survivors.take() {
        if stall.is_some() {
            let Verdict { status, reason, .. } = ended.verdict.clone();
            report(Event::Stuck { pid: ended.pid, status, reason });
        }
        survivors.wait().await;
    }
    report(exited(ended, lists));
}

fn exited(ended: CallResult, lists: ParameterLists) -> Event {
    let CallResult { verdict: Verdict { rc, status, reason }, pid, stdout, stderr, .. } = ended;
    Event::Exited { pid, rc, status, reason, stdout, stderr, lists }
}
