// SPDX-License-Identifier: GPL-2.0-or-later
//! Makes a trial commit as a client would, in a thread of its own (rule D15).

use crate::journal::log;
use crate::resource::Resource;
use crate::server::Postmaster;
use crate::server::sql::{Failure, Session};
use replication::Trial;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// A session that waits for standbys or for a disk would stay behind, so the trial is not given up while its server runs.
const PATIENCE: Duration = Duration::from_secs(24 * 3600);
/// A trial that has failed is not repeated sooner.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// A transaction that writes no WAL commits without a flush (`RecordTransactionCommit` in `xact.c`). A large object needs no table of
/// ours, and logical decoding ignores it. A lock on a catalog of the agent's database says nothing of the clients' commits.
const COMMIT: &str = "SET lock_timeout = '1s';
    SELECT set_config('synchronous_commit', 'local', true) WHERE current_setting('synchronous_commit') = 'off';
    SELECT lo_unlink(lo_create(0))";

#[derive(Clone, Copy)]
enum Phase {
    LoggingIn,
    Committing(Instant),
    Committed(Instant),
    Failed(Instant),
}

/// The last trial, and its server.
#[derive(Default)]
pub struct Trials(Option<(Postmaster, Arc<Mutex<Phase>>)>);

impl Trials {
    fn phase(&self) -> Option<Phase> {
        Some(*self.0.as_ref()?.1.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub fn last(&mut self, postmaster: Option<&Postmaster>) -> Trial {
        self.0.take_if(|(own, _)| postmaster.is_none_or(|it| it.pid != own.pid));
        match self.phase() {
            None | Some(Phase::Failed(_)) => Trial::Inconclusive,
            Some(Phase::LoggingIn) => Trial::LoggingIn,
            Some(Phase::Committing(since)) => Trial::Committing(since.elapsed()),
            Some(Phase::Committed(at)) => Trial::Committed(at.elapsed()),
        }
    }

    pub fn begin(&mut self, resource: &Resource, postmaster: &Postmaster) {
        if matches!(self.phase(), Some(Phase::Failed(at)) if at.elapsed() < RETRY_PAUSE) {
            return;
        }
        let phase = Arc::new(Mutex::new(Phase::LoggingIn));
        let (resource, server, shared) = (resource.clone(), postmaster.clone(), Arc::clone(&phase));
        let run = move || {
            let enter = |phase| *shared.lock().unwrap_or_else(PoisonError::into_inner) = phase;
            match commit(&resource, &server, || enter(Phase::Committing(Instant::now()))) {
                Ok(()) => enter(Phase::Committed(Instant::now())),
                Err(_) => enter(Phase::Failed(Instant::now())),
            }
        };
        match std::thread::Builder::new().spawn(run) {
            Ok(_) => self.0 = Some((postmaster.clone(), phase)),
            Err(error) => log(format_args!("Could not make a trial commit: {error}")),
        }
    }
}

fn commit(resource: &Resource, postmaster: &Postmaster, after_login: impl FnOnce()) -> Result<(), Failure> {
    let deadline = Instant::now() + PATIENCE;
    let mut session = Session::open_as_client(resource, postmaster, deadline)?;
    after_login();
    session.rows_by(COMMIT, deadline).map(drop)
}
