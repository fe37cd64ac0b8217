// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds a recovery from a backup that has not ended (rule D14).

use super::launch::configured;
use crate::account::Account;
use crate::resource::Resource;
use crate::server::control::{Control, backup_checkpoint};
use crate::server::{self, RECOVERY_SIGNAL, settings};
use replication::Recovery;
use std::time::{Duration, Instant};

/// The time for which an answer of `postgres -C` stands.
const ANSWER_TIME: Duration = Duration::from_secs(2);

#[derive(Default)]
pub struct Inspector {
    /// Whether the configuration had a target, and when.
    answer: Option<(bool, Instant)>,
}

impl Inspector {
    pub fn find(&mut self, resource: &Resource, account: &Account) -> Option<Recovery> {
        let pgdata = &resource.pgdata;
        let (is_standby, is_backup) = (server::is_standby(resource), backup_checkpoint(pgdata).is_some());
        // To remove the signal does not end a recovery: the next start replays all of `pg_wal`.
        let was_interrupted = !is_backup && Control::read(pgdata).is_ok_and(|control| control.is_in_recovery);
        let is_open = !is_standby && (was_interrupted || pgdata.join(RECOVERY_SIGNAL).exists());
        // A recovery that has ended leaves its target in the configuration.
        if (is_open || is_standby || is_backup) && self.has_target(resource, account) {
            return Some(Recovery::Targeted);
        }
        is_open.then_some(Recovery::Open)
    }

    fn has_target(&mut self, resource: &Resource, account: &Account) -> bool {
        if settings::has_cleared_targets(&resource.pgdata) {
            return false;
        }
        // Two targets are among the reasons why PostgreSQL refuses a configuration.
        let is_set =
            |(name, unset): (&str, &str)| configured(resource, account, name).is_none_or(|it| it != unset);
        self.answer.take_if(|(_, at)| at.elapsed() > ANSWER_TIME);
        self.answer.get_or_insert_with(|| (settings::targets().any(is_set), Instant::now())).0
    }
}
