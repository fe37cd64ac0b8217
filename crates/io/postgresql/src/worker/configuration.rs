// SPDX-License-Identifier: GPL-2.0-or-later
//! Puts the parameters `settings` and `access` into PostgreSQL's files. Both are checked first: they reach all members at
//! once, and a file with a mistake can be neither reloaded for an election nor started with.

use super::inspection::HBA_ERRORS;
use super::launch::validate;
use super::remote::Remote;
use crate::journal::log;
use crate::server::settings::{self, last_line};
use crate::server::sql::Session;
use crate::server::{Postmaster, read_bytes};
use agents::native::{Error, Result};
use nix::sys::signal::Signal;
use replication::slots::Outside;
use replication::tuning::Tuning;
use replication::{Names, Report};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Lists the names that the agent has written. As a setting, it survives `ALTER SYSTEM` and goes along with a copy.
const LIST: &str = "systole.settings";
/// With these, standbys keep copies of the primary's failover slots ("Replication Slot Synchronization" in the manual).
const FOR_FAILOVER_SLOTS: [&str; 2] = ["sync_replication_slots", "hot_standby_feedback"];
/// Keeps the subscribers of those slots from getting what the next primary may lack.
const AWAITED_SLOTS: &str = "synchronized_standby_slots";
/// The time for which an overridden change is reported.
const WARNING_TIME: Duration = Duration::from_secs(600);

const BEGIN: &str = "# Begin of the rules from the cluster's parameter access";
const END: &str = "# End of the rules from the cluster's parameter access";

#[derive(Default)]
pub struct Configuration {
    written: Tuning,
    overridden: Option<(String, Instant)>,
    /// Rules that PostgreSQL has refused, and its reason.
    refused: Option<(Vec<u8>, String)>,
}

impl Configuration {
    /// Returns the names of the settings that the agent has written.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.written.0.keys()
    }

    pub fn warning(&self) -> Option<String> {
        let (names, _) = self.overridden.as_ref().filter(|(_, at)| at.elapsed() < WARNING_TIME)?;
        Some(format!("it has undone a change of {names}, which the parameter settings gives"))
    }

    /// Also has a running server reload them. `awaited` are the standbys that subscribers have to wait for; `None` leaves that to the administrator.
    pub fn write_settings(
        &mut self,
        remote: &Remote<'_>,
        own: &Outside,
        awaited: Option<&Names>,
    ) -> Result<()> {
        let pgdata = &remote.resource.pgdata;
        let old = settings::read(pgdata).map_err(Error::during("read postgresql.auto.conf"))?;
        let listed = String::from_utf8_lossy(last_line(&old, LIST).unwrap_or_default()).into_owned();
        let listed: Vec<&str> = listed.split('\'').nth(1).unwrap_or_default().split_whitespace().collect();
        let mut wanted = remote.orders.options.tuning()?;
        let known = remote.primary().filter(|it| it.physical_slots.is_some());
        // A replica never takes over, and its feedback would hold the primary's vacuum back by its whole delay.
        let is_replica = remote.orders.options.replicas.host(&remote.resource.node).is_some();
        let is_needed = |primary: &Report| primary.has_failover_slots && !is_replica || own.has_obsolete_copy;
        if known.map_or(listed.contains(&FOR_FAILOVER_SLOTS[0]), is_needed) {
            for name in FOR_FAILOVER_SLOTS {
                wanted.0.entry(name.to_owned()).or_insert_with(|| "on".to_owned());
            }
        }
        let is_listed = listed.contains(&AWAITED_SLOTS);
        // Until a primary has read its slots, the list stays.
        let has_subscribers = own.has_failover_slots || known.map_or(is_listed, is_needed);
        if let (Some(awaited), true) =
            (awaited, has_subscribers && (is_listed || last_line(&old, AWAITED_SLOTS).is_none()))
        {
            let slots = Vec::from_iter(awaited.iter().map(settings::slot_name));
            wanted.0.entry(AWAITED_SLOTS.to_owned()).or_insert_with(|| slots.join(","));
        }
        let is_missing =
            |(name, value): &(&String, &String)| last_line(&old, name) != Some(line(name, value).as_bytes());
        let missing: Vec<&str> = wanted.0.iter().filter(is_missing).map(|(name, _)| name.as_str()).collect();
        if !missing.is_empty() || !listed.iter().eq(wanted.0.keys()) {
            let refused = |error: Error| {
                Error::failed(format!("PostgreSQL refuses the parameter settings: {}", error.reason))
            };
            let new = with_settings(&old, &listed, &wanted);
            validate(remote.resource, remote.account, &wanted, &new).map_err(refused)?;
            sys::files::replace(&pgdata.join(settings::FILE), &new)
                .map_err(Error::during("write postgresql.auto.conf"))?;
            let is_running = reload(remote);
            log(format_args!(
                "The parameter settings now gives: {}",
                Vec::from_iter(wanted.0.keys().cloned()).join(" ")
            ));
            self.overridden =
                (is_running && wanted == self.written).then(|| (missing.join(", "), Instant::now()));
        }
        self.written = wanted;
        Ok(())
    }

    pub fn write_access(&mut self, session: &mut Session, remote: &Remote<'_>) -> Result<()> {
        let rules = remote.orders.options.access_rules()?;
        let file = PathBuf::from(
            session.rows("SHOW hba_file")?.first().map(|it| it.text("hba_file")).unwrap_or_default(),
        );
        let file = file.canonicalize().unwrap_or(file);
        let failed = || Error::during(format!("write the parameter access into {}", file.display()));
        let old = read_bytes(&file).map_err(failed())?;
        let new = with_rules(&old, &rules, &remote.resource.system_user);
        if new == old {
            return Ok(());
        }
        if self.refused.as_ref().is_none_or(|(refused, _)| *refused != new) {
            // PostgreSQL checks only the file that it uses.
            let trial = remote.resource.state_folder().join(TRIAL);
            std::os::unix::fs::symlink(&file, &trial).map_err(failed())?;
            sys::files::replace(&trial.with_extension("old"), &old)
                .and_then(|()| replace(&file, &new))
                .map_err(failed())?;
            let error = session.rows(HBA_ERRORS)?.first().map(|row| row.text("error"));
            self.refused = error.map(|error| (new, error));
            if self.refused.is_none() {
                super::kept::remove(&trial.with_extension("old")).map_err(failed())?;
            }
            undo_trial(&remote.resource.state_folder()).map_err(failed())?;
            reload(remote);
        }
        let refusal = |(_, error): &(_, String)| {
            Error::failed(format!("PostgreSQL refuses the parameter access: {error}"))
        };
        self.refused.as_ref().map(refusal).map_or(Ok(()), Err)
    }
}

/// Names the file whose new rules are being tried, while the old ones are beside it.
const TRIAL: &str = "access-trial";

/// Puts the old rules back unless the new ones have been accepted, also after an interruption.
pub fn undo_trial(state_folder: &Path) -> std::io::Result<()> {
    let (trial, old) = (state_folder.join(TRIAL), state_folder.join(TRIAL).with_extension("old"));
    let Ok(file) = trial.read_link() else { return Ok(()) };
    if old.exists() {
        replace(&file, &read_bytes(&old)?).and_then(|()| std::fs::remove_file(old))?;
    }
    std::fs::remove_file(trial)
}

/// Keeps the file's mode.
fn replace(file: &Path, content: &[u8]) -> std::io::Result<()> {
    let permissions = file.metadata()?.permissions();
    sys::files::replace(file, content).and_then(|()| std::fs::set_permissions(file, permissions))
}

/// Returns whether a server runs.
fn reload(remote: &Remote<'_>) -> bool {
    let postmaster = Postmaster::find(remote.resource).filter(Postmaster::takes_orders);
    postmaster.inspect(|it| it.signal(Signal::SIGHUP)).is_some()
}

/// As `ALTER SYSTEM` writes it (`write_auto_conf_file` in `guc.c`).
fn line(name: &str, value: &str) -> String {
    format!("{name} = '{}'", value.replace('\\', "\\\\").replace('\'', "''"))
}

fn with_settings(old: &[u8], listed: &[&str], wanted: &Tuning) -> Vec<u8> {
    let names: Vec<&str> = wanted.0.keys().map(String::as_str).collect();
    let mut new = settings::without(old, &[listed, &names, &[LIST]].concat());
    let list = (!names.is_empty()).then(|| line(LIST, &names.join(" ")));
    let lines = wanted.0.iter().map(|(name, value)| line(name, value)).chain(list);
    new.extend(lines.flat_map(|line| (line + "\n").into_bytes()));
    new
}

/// The first rule that matches a connection counts, so the agent's own comes first.
fn with_rules(old: &[u8], rules: &[&str], user: &str) -> Vec<u8> {
    let lines: Vec<&[u8]> = old.split_inclusive(|&byte| byte == b'\n').collect();
    let find = |mark: &str| lines.iter().position(|line| line.trim_ascii() == mark.as_bytes());
    let (before, after) = match (find(BEGIN), find(END)) {
        (Some(begin), Some(end)) if begin < end => (&lines[..begin], &lines[end + 1..]),
        _ => (&lines[..0], &lines[..]),
    };
    let block = (!rules.is_empty())
        .then(|| format!("{BEGIN}\nlocal postgres \"{user}\" peer\n{}\n{END}\n", rules.join("\n")));
    [block.unwrap_or_default().into_bytes(), before.concat(), after.concat()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_agents_parts_of_the_files_change() {
        let old = b"a = '1'\nA.b = '2'\nb = '3'\nsystole.settings = 'b'\n";
        let new = with_settings(old, &["b"], &Tuning::parse(r"a='x''\'").unwrap());
        assert_eq!(String::from_utf8(new).unwrap(), "A.b = '2'\na = 'x''\\\\'\nsystole.settings = 'a'\n");

        let own = b"# \xE4\r\nlocal all all peer";
        let once = with_rules(own, &["host a b c trust"], "postgres");
        assert!(once.starts_with(BEGIN.as_bytes()) && once.ends_with(own));
        assert_eq!(with_rules(&once, &["host a b c trust"], "postgres"), once);
        assert_eq!(with_rules(&once, &[], "postgres"), own);
    }
}
