// SPDX-License-Identifier: GPL-2.0-or-later
//! What an agent finds around it whatever it is asked to do: language, log, folder.
//!
//! Decides: the variables that agents of Pacemaker's daemons rely on (Pacemaker Administration, "Environment variables
//! important to resource agents"). Given: the daemon and its log. Leaves to others: what only one agent is told.

use crate::Invocation;
use crate::run::Ledger;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// What belongs to the daemon alone: with these a service that an agent starts would talk to the init system in the daemon's
/// name.
pub(crate) const PRIVATE: [&str; 6] =
    ["NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC", "LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"];

/// The surroundings of all agents of one daemon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Surroundings {
    variables: Vec<(String, String)>,
    folder: PathBuf,
    ledger: Option<Ledger>,
}

impl Surroundings {
    /// The same, with all that runs in them written down.
    pub fn kept_in(self, ledger: Ledger) -> Surroundings {
        Surroundings { ledger: Some(ledger), ..self }
    }

    pub(crate) fn ledger(&self) -> Option<&Ledger> {
        self.ledger.as_ref()
    }

    /// Of a daemon (`pacemaker-execd`) that logs into a file, if anywhere; `debug` if agents should say more.
    pub fn of_daemon(program: &str, log: Option<&Path>, debug: bool) -> Surroundings {
        Surroundings::from_lookup(program, log, debug, |name| std::env::var_os(name))
    }

    /// Of a tool that runs agents for people: its own, and a few variables more.
    pub fn with(variables: Vec<(String, String)>) -> Surroundings {
        Surroundings { variables, folder: PathBuf::from("/"), ledger: None }
    }

    fn from_lookup(
        program: &str,
        log: Option<&Path>,
        debug: bool,
        lookup: impl Fn(&str) -> Option<OsString>,
    ) -> Surroundings {
        let option = |name: &str| {
            let value = lookup(&format!("PCMK_{name}")).or_else(|| lookup(&format!("HA_{name}")))?;
            value.into_string().ok().filter(|value| !value.is_empty())
        };
        let mut variables =
            vec![("LC_ALL".to_owned(), "C".to_owned()), ("PCMK_service".to_owned(), program.to_owned())];
        let mut set = |name: &str, value: &str| {
            for prefix in ["PCMK", "HA"] {
                variables.push((format!("{prefix}_{name}"), value.to_owned()));
            }
        };
        let facility = option("logfacility").unwrap_or_else(|| "daemon".to_owned());
        set("logfacility", &facility);
        // By those in capitals agents know where to log; without them they complain on their standard error.
        if !facility.eq_ignore_ascii_case("none") && facility != "/dev/null" {
            set("LOGFACILITY", &facility);
        }
        if let Some(log) = log.and_then(Path::to_str) {
            set("logfile", log);
            set("LOGFILE", log);
            if debug {
                set("DEBUGLOG", log);
            }
        }
        // Where a daemon of the cluster leaves its core, so does an agent.
        let root = lookup("SYSTOLE_ROOT").filter(|root| !root.is_empty());
        let cores = Path::new(&root.unwrap_or_else(|| "/".into())).join("var/lib/pacemaker/cores");
        let folder = if cores.is_dir() { cores } else { PathBuf::from("/") };
        Surroundings { variables, folder, ledger: None }
    }

    /// Puts an agent into them. What it is told itself counts more.
    pub fn around(&self, mut invocation: Invocation) -> Invocation {
        invocation.environment = self.variables.iter().cloned().chain(invocation.environment).collect();
        invocation.folder.clone_from(&self.folder);
        invocation
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variables(log: Option<&str>, debug: bool, environment: &[(&str, &str)]) -> String {
        let lookup = |name: &str| {
            environment.iter().find(|(known, _)| *known == name).map(|(_, value)| OsString::from(value))
        };
        let all = Surroundings::from_lookup("pacemaker-execd", log.map(Path::new), debug, lookup).variables;
        let of_agents = all.into_iter().filter(|(name, _)| name.starts_with("HA_"));
        of_agents.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn agents_are_told_where_to_log() {
        assert_eq!(
            variables(Some("/l"), true, &[]),
            "HA_logfacility=daemon HA_LOGFACILITY=daemon HA_logfile=/l HA_LOGFILE=/l HA_DEBUGLOG=/l"
        );
        assert_eq!(variables(None, true, &[("PCMK_logfacility", "none")]), "HA_logfacility=none");
        assert_eq!(
            variables(None, false, &[("HA_logfacility", "local3")]),
            "HA_logfacility=local3 HA_LOGFACILITY=local3"
        );
    }
}
