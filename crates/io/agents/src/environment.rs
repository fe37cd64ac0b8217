// SPDX-License-Identifier: GPL-2.0-or-later
//! The environment common to all agents: locale, logging variables and working directory.
//!
//! See Pacemaker Administration, "Environment variables important to resource agents".

use crate::Invocation;
use crate::run::Ledger;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// Variables removed from an agent's environment. A service that inherited them would talk to systemd in the
/// daemon's name.
pub(crate) const PRIVATE: [&str; 6] =
    ["NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC", "LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"];

/// The execution environment shared by all agents of one daemon or tool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentEnvironment {
    variables: Vec<(String, String)>,
    folder: PathBuf,
    ledger: Option<Ledger>,
}

impl AgentEnvironment {
    /// Records running agents in `ledger`.
    pub fn with_ledger(self, ledger: Ledger) -> AgentEnvironment {
        AgentEnvironment { ledger: Some(ledger), ..self }
    }

    pub(crate) fn ledger(&self) -> Option<&Ledger> {
        self.ledger.as_ref()
    }

    /// The environment for a daemon such as `pacemaker-execd`. `log` is its log file, if any; `debug` enables the
    /// agents' debug log.
    pub fn of_daemon(program: &str, log: Option<&Path>, debug: bool) -> AgentEnvironment {
        AgentEnvironment::from_lookup(program, log, debug, |name| std::env::var_os(name))
    }

    /// The environment for a command-line tool: its own, plus `variables`.
    pub fn with(variables: Vec<(String, String)>) -> AgentEnvironment {
        AgentEnvironment { variables, folder: PathBuf::from("/"), ledger: None }
    }

    fn from_lookup(
        program: &str,
        log: Option<&Path>,
        debug: bool,
        lookup: impl Fn(&str) -> Option<OsString>,
    ) -> AgentEnvironment {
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
        // Agents read the upper-case names, and log to stderr without them.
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
        // Agents dump core in the same directory as the daemons.
        let root = lookup("SYSTOLE_ROOT").filter(|root| !root.is_empty());
        let cores = Path::new(&root.unwrap_or_else(|| "/".into())).join("var/lib/pacemaker/cores");
        let folder = if cores.is_dir() { cores } else { PathBuf::from("/") };
        AgentEnvironment { variables, folder, ledger: None }
    }

    /// Applies this environment to a command. The command's own variables take precedence.
    pub fn apply(&self, mut invocation: Invocation) -> Invocation {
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
        let all =
            AgentEnvironment::from_lookup("pacemaker-execd", log.map(Path::new), debug, lookup).variables;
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
