// SPDX-License-Identifier: GPL-2.0-or-later
//! Proves that a primary's commits wait for its standby (rules D11 and D18).
//!
//! A session waits only while a flag in shared memory is set, which the checkpointer does when it reloads its settings
//! (`SyncRepUpdateSyncStandbysDefined` in `syncrep.c`). That can be long after the other processes. It may begin one more checkpoint
//! before it takes the signal (`CheckpointerMain` in `checkpointer.c`), but not two.

use crate::resource::Resource;
use crate::server::Postmaster;
use crate::server::sql::{PATIENCE, Session};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

const CHECKPOINT_TIME: Duration = Duration::from_secs(3600);
const RETRY_PAUSE: Duration = Duration::from_secs(5);

#[derive(Default)]
pub enum Synchrony {
    #[default]
    Unproved,
    Checkpointing(JoinHandle<bool>),
    Failed(Instant),
    Proved,
}

impl Synchrony {
    /// `postmaster` is `None` unless the server is a primary that has the settings of two members. Returns whether it was proved
    /// before this call, and so before the server's position was read.
    pub fn poll(&mut self, resource: &Resource, postmaster: Option<Postmaster>) -> bool {
        let was_proved = matches!(self, Synchrony::Proved) && postmaster.is_some();
        *self = match (std::mem::take(self), postmaster) {
            (_, None) => Synchrony::Unproved,
            (Synchrony::Unproved, Some(postmaster)) => checkpoint(resource.clone(), postmaster),
            (Synchrony::Checkpointing(thread), _) if thread.is_finished() => match thread.join() {
                Ok(true) => Synchrony::Proved,
                _ => Synchrony::Failed(Instant::now()),
            },
            (Synchrony::Failed(at), _) if at.elapsed() > RETRY_PAUSE => Synchrony::Unproved,
            (state, _) => state,
        };
        was_proved
    }
}

fn checkpoint(resource: Resource, postmaster: Postmaster) -> Synchrony {
    let run = move || {
        Session::open(&resource, &postmaster, Instant::now() + PATIENCE)
            .and_then(|mut session| {
                session.rows_by("CHECKPOINT; CHECKPOINT", Instant::now() + CHECKPOINT_TIME)
            })
            .is_ok()
    };
    std::thread::Builder::new().spawn(run).map_or(Synchrony::Failed(Instant::now()), Synchrony::Checkpointing)
}
