// SPDX-License-Identifier: GPL-2.0-or-later
//! What is left of an agent that was killed.
//!
//! Decides: when nothing of it is there any more. Given: its process. A process that waits for a disk or a file server does
//! not end before that answers, whoever kills it, and may then finish what it was about to do: mount a file system, say.

use super::ledger::Entry;
use super::process::{Process, has_living};
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;
use std::time::Duration;
use tokio::process::Child;

/// Between two looks: at first, and at most.
const PAUSES: (Duration, Duration) = (Duration::from_millis(2), Duration::from_secs(1));

/// A killed agent, and what it had started.
#[derive(Debug)]
pub struct Remains {
    leader: Leader,
    /// Its process group; none if it was killed alone.
    group: Option<Pid>,
    entry: Option<Entry>,
}

/// The process that is the agent.
#[derive(Debug)]
enum Leader {
    /// We have begun it.
    Ours(Child),
    /// Somebody before us has, at that time.
    Orphan(Pid, u64),
}

impl Remains {
    /// Kills what we have begun: alone, or with all in its group.
    pub(super) fn killed(child: Child, alone: bool, entry: Option<Entry>) -> Remains {
        // None if its end has been noticed already.
        let pid = child.id().and_then(|pid| i32::try_from(pid).ok()).map(Pid::from_raw);
        if let Some(pid) = pid {
            end(pid, alone);
        }
        Remains { leader: Leader::Ours(child), group: pid.filter(|_| !alone), entry }
    }

    /// Kills what somebody before us has begun.
    pub(super) fn of_orphan(pid: Pid, began: u64, alone: bool, entry: Entry) -> Remains {
        end(pid, alone);
        Remains {
            leader: Leader::Orphan(pid, began),
            group: Some(pid).filter(|_| !alone),
            entry: Some(entry),
        }
    }

    /// Waits until nothing of it is there. Nothing is lost if the future is dropped.
    pub async fn gone(&mut self) {
        match &mut self.leader {
            // An error says that there is nobody to wait for.
            Leader::Ours(child) => drop(child.wait().await),
            Leader::Orphan(pid, began) => {
                let (pid, began) = (*pid, *began);
                until_false(move || Process::find(pid).is_some_and(|p| p.is_alive && p.began == began)).await;
            }
        }
        if let Some(group) = self.group {
            until_false(move || killpg(group, None) != Err(Errno::ESRCH) && has_living(group)).await;
            self.group = None;
        }
        if let Some(entry) = self.entry.take() {
            entry.over();
        }
    }
}

fn end(pid: Pid, alone: bool) {
    let result = if alone { kill(pid, Signal::SIGKILL) } else { killpg(pid, Signal::SIGKILL) };
    // It may have gone by itself meanwhile.
    if let Err(error) = result.or_else(|error| if error == Errno::ESRCH { Ok(()) } else { Err(error) }) {
        tracing::error!("Could not kill process {pid}: {error}");
    }
}

async fn until_false(is_there: impl Fn() -> bool + Clone + Send + 'static) {
    let mut pause = PAUSES.0;
    while tokio::task::spawn_blocking(is_there.clone()).await.unwrap_or(true) {
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(PAUSES.1);
    }
}
