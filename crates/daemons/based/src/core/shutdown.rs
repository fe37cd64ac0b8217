// SPDX-License-Identifier: GPL-2.0-or-later
//! Shutdown: disconnect the clients, notify the peers, wait for one acknowledgment and for pending writes, exit.

use super::outbox::Outbox;
use super::timer::{Timer, Timers};
use messages::core::{ClusterNode, Level, Output};
use model::{ExitCode, Instant};
use xml::Element;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Running,
    /// Waiting for a peer to acknowledge the shutdown request.
    Requested,
    /// Waiting for pending writes.
    Writing(ExitCode),
    Exited,
}

/// The progress of shutdown.
#[derive(Clone, Debug, Default)]
pub(super) struct Shutdown {
    phase: Phase,
    /// The number of CIB managers in the membership, including this one.
    managers: usize,
}

impl Shutdown {
    pub fn has_begun(&self) -> bool {
        self.phase != Phase::Running
    }

    /// Begins a clean shutdown.
    pub fn begin(&mut self, now: Instant, has_joined: bool, timers: &mut Timers, out: &mut Outbox) {
        self.phase = Phase::Requested;
        timers.start(Timer::Shutdown, now);
        if !has_joined || self.managers < 2 {
            out.log(Level::Info, "Exiting without sending shutdown request (no active peers)".to_owned());
            return self.await_writes(ExitCode::OK, timers);
        }
        out.log(Level::Info, format!("Sending shutdown request to {} peers", self.managers));
        let request =
            Element::new("exit-notification").with_attr("t", "cib").with_attr("cib_op", "cib_shutdown_req");
        out.send(None, request);
    }

    pub fn acknowledged(&mut self, from: &ClusterNode, timers: &mut Timers, out: &mut Outbox) {
        match self.phase {
            Phase::Running => {
                out.log(Level::Error, format!("Peer {} mistakenly thinks we wanted to shut down", from.name));
            }
            Phase::Requested => {
                out.log(
                    Level::Info,
                    format!("Exiting after {} acknowledged our shutdown request", from.name),
                );
                self.await_writes(ExitCode::OK, timers);
            }
            Phase::Writing(_) | Phase::Exited => {}
        }
    }

    pub fn membership_changed(&mut self, managers: usize, timers: &mut Timers, out: &mut Outbox) {
        self.managers = managers;
        if self.has_begun() && managers < 2 {
            out.log(Level::Info, "Exiting after no more peers or clients remain".to_owned());
            self.await_writes(ExitCode::OK, timers);
        }
    }

    pub fn cluster_lost(&mut self, now: Instant, timers: &mut Timers, out: &mut Outbox) {
        if self.has_begun() {
            out.log(Level::Info, "Corosync disconnection complete".to_owned());
            return self.await_writes(ExitCode::OK, timers);
        }
        out.log(Level::Critical, "Exiting immediately after losing connection to cluster layer".to_owned());
        self.phase = Phase::Writing(ExitCode::DISCONNECT);
        timers.start(Timer::Shutdown, now);
    }

    pub fn tick(&mut self, now: Instant, timers: &mut Timers, out: &mut Outbox) {
        if !timers.is_due(Timer::Shutdown, now) && !timers.is_due(Timer::ShutdownWrite, now) {
            return;
        }
        if self.phase == Phase::Requested {
            out.log(
                Level::Notice,
                "Exiting immediately after 10s without shutdown acknowledgment".to_owned(),
            );
            self.await_writes(ExitCode::ERROR, timers);
        } else {
            out.log(Level::Error, "Exiting after timing out on the last CIB write".to_owned());
            self.exit(ExitCode::ERROR, timers, out);
        }
    }

    /// Exits if shutdown was waiting for the disk only. To be called whenever no write is pending.
    pub fn all_written(&mut self, timers: &mut Timers, out: &mut Outbox) {
        if let Phase::Writing(code) = self.phase {
            self.exit(code, timers, out);
        }
    }

    pub fn check_invariants(&self, timers: &Timers) -> Result<(), String> {
        let is_waiting = matches!(self.phase, Phase::Requested | Phase::Writing(_));
        if is_waiting != (timers.is_running(Timer::Shutdown) || timers.is_running(Timer::ShutdownWrite)) {
            return Err(format!("the shutdown timers do not match phase {:?}", self.phase));
        }
        Ok(())
    }

    fn await_writes(&mut self, code: ExitCode, timers: &mut Timers) {
        if self.phase == Phase::Requested
            && let Some(deadline) = timers.stop(Timer::Shutdown)
        {
            self.phase = Phase::Writing(code);
            timers.start(Timer::ShutdownWrite, deadline);
        }
    }

    fn exit(&mut self, code: ExitCode, timers: &mut Timers, out: &mut Outbox) {
        self.phase = Phase::Exited;
        timers.stop(Timer::Shutdown);
        timers.stop(Timer::ShutdownWrite);
        out.push(Output::Exit { code });
    }
}
