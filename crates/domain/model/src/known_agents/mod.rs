// SPDX-License-Identifier: GPL-2.0-or-later
//! What is known of particular OCF agents. Other code asks for these traits, or for `advice::replicated`, and never compares an
//! agent's name.

mod table;

pub use table::{ALL, CONFIGURATION_FILES, OTHER, PGDATA};

use std::path::{Path, PathBuf};

/// The provider of our own agents.
const OURS: &str = "systole";

/// The default of `HA_RSCTMP`, in which agents keep their state (`ocf-directories`).
pub const STATE_FOLDER: &str = "/run/resource-agents";

/// The meta-attribute of the probe with which a live migration's target checks for [`Agent::definition_file`] (rule L9).
pub const ARRIVAL_META: &str = "systole_arrival";

/// What a resource adds to its node for other resources. Each names the parameter that says where.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provides {
    /// Nothing that is known.
    Service,
    /// An IP address. The parameter `nic` may name its interface.
    Address(&'static str),
    /// A mounted file system, which has the parameters `device` and `fstype` too.
    Mount(&'static str),
    Link(&'static str),
}

/// The way in which an agent's promotion scores follow the promoted role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scoring {
    /// The promoted instance gives itself the best score: `_check_locations()` in pgsqlms, `pgsql_promote()` in pgsql.
    ByRole,
    /// A score stays until its instance stops: `redis_monitor()` sets only a missing one, and `redis_stop()` deletes it.
    AtStart,
    Unknown,
}

/// The way to a resource's main process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Process {
    Unknown,
    /// In the default, `%` is the resource ID. A relative one is in [`STATE_FOLDER`], and an empty one means that there is none.
    PidFile {
        parameter: &'static str,
        default: &'static str,
    },
    PidFileIn(FileIn),
    /// The parameter names nginx's configuration, which names the pid file.
    Nginx {
        config: &'static str,
    },
    /// The same for Apache, with the parameter for the files that define its variables.
    Apache {
        config: &'static str,
        envfiles: &'static str,
    },
    /// A container of the engine that has the agent's name. The first of these parameters that is set names it.
    Container(&'static [&'static str]),
}

/// The default name of the node attribute in which an agent publishes a measurement. The parameter `name` sets another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Publishes {
    Nothing,
    /// The number of hosts that answer, times `multiplier`.
    Pings(&'static str),
    /// A value that is 0 without the network. The value of the parameter, if there is one, follows the prefix.
    Link {
        prefix: &'static str,
        parameter: Option<&'static str>,
    },
    /// Whether the resource runs. Its ID follows the prefix.
    Presence {
        prefix: &'static str,
    },
}

/// A file in a folder that a parameter names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileIn {
    /// The first that is set counts.
    parameters: &'static [&'static str],
    default: &'static str,
    name: &'static str,
    /// The parameter that gives the file another name.
    renamed_by: Option<&'static str>,
}

impl FileIn {
    pub fn folder<'a>(self, parameter: impl Fn(&str) -> Option<&'a str>) -> &'a str {
        self.parameters.iter().find_map(|name| parameter(name)).unwrap_or(self.default)
    }

    pub fn path<'a>(self, parameter: impl Fn(&str) -> Option<&'a str>) -> String {
        format!("{}/{}", self.folder(&parameter), self.renamed_by.and_then(&parameter).unwrap_or(self.name))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Agent {
    pub provider: &'static str,
    pub name: &'static str,
    pub provides: Provides,
    /// The parameters that together identify what a resource manages; none if they are unknown.
    pub identity: &'static [&'static str],
    pub process: Process,
    /// The distributions' units for the same server, unless they have the agent's name.
    pub units: &'static [&'static str],
    pub publishes: Publishes,
    pub scoring: Scoring,
    /// Whether it works only in a promotable clone with `notify=true`.
    pub needs_notifications: bool,
    /// Whether it has the parameter `unique_clone_address`, with which each instance adds its number to the address.
    pub numbers_addresses: bool,
    /// PostgreSQL's rules for the clients and standbys that may connect.
    pub access_file: Option<FileIn>,
    /// The parameter that names the file without which the agent takes a running guest for stopped.
    pub definition_file: Option<&'static str>,
    /// Whether it runs `dlm_controld`, the daemon of the kernel's distributed lock manager.
    pub runs_dlm: bool,
}

/// Returns the folder in which pg_createcluster(1) keeps the configuration for a data folder.
pub fn debian_postgresql_folder(pgdata: &Path) -> Option<PathBuf> {
    Some(Path::new("/etc/postgresql").join(pgdata.strip_prefix("/var/lib/postgresql").ok()?))
}

/// Returns an entry without traits for any other agent. People copy scripts to a provider of their own, so the provider
/// counts only for our agents, whose names are common words.
pub fn named(provider: Option<&str>, name: &str) -> &'static Agent {
    let is_same = |agent: &&Agent| agent.name == name && (agent.provider != OURS || provider == Some(OURS));
    ALL.iter().find(is_same).unwrap_or(&OTHER)
}
