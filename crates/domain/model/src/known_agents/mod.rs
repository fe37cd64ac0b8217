// SPDX-License-Identifier: GPL-2.0-or-later
//! What is known of particular OCF agents, from the sources of resource-agents 4.12 and PAF 2.3.

use std::path::{Path, PathBuf};

/// The default of `HA_RSCTMP`, in which agents keep their state (`ocf-directories`).
pub const STATE_FOLDER: &str = "/run/resource-agents";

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

/// A file in a folder that a parameter names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileIn {
    parameter: &'static str,
    default: &'static str,
    name: &'static str,
}

impl FileIn {
    pub fn path<'a>(self, parameter: impl Fn(&str) -> Option<&'a str>) -> String {
        format!("{}/{}", parameter(self.parameter).unwrap_or(self.default), self.name)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Agent {
    pub name: &'static str,
    pub provides: Provides,
    /// The parameter for the pid file, and its default. `%` is the resource ID, and an empty default means that there is none.
    pub pid_file: Option<(&'static str, &'static str)>,
    /// The distributions' units for the same server, unless they have the agent's name.
    pub units: &'static [&'static str],
    pub scoring: Scoring,
    /// The file that keeps a promoted instance from starting again.
    pub lock_file: Option<FileIn>,
    /// PostgreSQL's rules for the clients and standbys that may connect.
    pub access_file: Option<FileIn>,
}

const fn agent(name: &'static str) -> Agent {
    Agent {
        name,
        provides: Provides::Service,
        pid_file: None,
        units: &[],
        scoring: Scoring::Unknown,
        lock_file: None,
        access_file: None,
    }
}

const fn providing(name: &'static str, provides: Provides) -> Agent {
    Agent { provides, ..agent(name) }
}

const fn daemon(name: &'static str, parameter: &'static str, default: &'static str) -> Agent {
    Agent { pid_file: Some((parameter, default)), ..agent(name) }
}

/// The default is that of `mysql-common.sh`.
const fn mysql(name: &'static str) -> Agent {
    Agent { units: &["mariadb", "mysql", "mysqld"], ..daemon(name, "pid", "/var/run/mysqld/mysqld.pid") }
}

const fn postgres(name: &'static str) -> Agent {
    let access_file =
        Some(FileIn { parameter: "pgdata", default: "/var/lib/pgsql/data", name: "pg_hba.conf" });
    Agent { units: &["postgresql"], scoring: Scoring::ByRole, access_file, ..agent(name) }
}

pub const ALL: &[Agent] = &[
    providing("Filesystem", Provides::Mount("directory")),
    providing("IPaddr", Provides::Address("ip")),
    providing("IPaddr2", Provides::Address("ip")),
    providing("IPv6addr", Provides::Address("ipv6addr")),
    providing("address", Provides::Address("ip")),
    providing("symlink", Provides::Link("link")),
    daemon("Pure-FTPd", "pidfile", "/run/resource-agents/pure-ftpd-%.pid"),
    daemon("Squid", "squid_pidfile", ""),
    daemon("anything", "pidfile", "/var/run/anything_%.pid"),
    daemon("dovecot", "pid_file", "/var/run/dovecot/master.pid"),
    daemon("garbd", "pid", "/var/run/garbd.pid"),
    daemon("lvmlockd", "pidfile", "/run/lvmlockd.pid"),
    daemon("minio", "pidfile", "/var/run/minio.pid"),
    daemon("mysql-proxy", "pidfile", "/run/resource-agents/mysql-proxy-%.pid"),
    daemon("nagios", "pid", "/var/run/nagios.pid"),
    daemon("named", "named_pidfile", "/var/run/named/named.pid"),
    daemon("proftpd", "pidfile", "/var/run/proftpd.pid"),
    daemon("slapd", "pidfile", ""),
    daemon("vsftpd", "pidfile", "/var/run/vsftpd.pid"),
    daemon("zabbixserver", "pid", "/var/run/zabbix-server/zabbix_server.pid"),
    mysql("galera"),
    mysql("mariadb"),
    mysql("mysql"),
    postgres("pgsqlms"),
    postgres("postgresql"),
    // `pgsql_demote()` stops the server, `pgsql_real_stop()` removes the file only if no standby is active, and
    // `pgsql_replication_start()` fails on it.
    Agent {
        lock_file: Some(FileIn { parameter: "tmpdir", default: "/var/lib/pgsql/tmp", name: "PGSQL.lock" }),
        ..postgres("pgsql")
    },
    Agent { units: &["redis-server"], scoring: Scoring::AtStart, ..agent("redis") },
    Agent { scoring: Scoring::ByRole, ..agent("Stateful") },
    Agent { units: &["apache2", "httpd"], ..agent("apache") },
    Agent { units: &["nfs-server"], ..agent("nfsserver") },
];

/// The configuration files of programs, agents and units that are not named after them.
pub const CONFIGURATION_FILES: [(&str, &str); 13] = [
    ("httpd", "/etc/httpd/conf/httpd.conf"),
    ("mariadbd", "/etc/my.cnf"),
    ("mariadbd", "/etc/mysql/my.cnf"),
    ("mysqld", "/etc/my.cnf"),
    ("mysqld", "/etc/mysql/my.cnf"),
    ("named", "/etc/bind/named.conf"),
    ("nfs-kernel-server", "/etc/exports"),
    ("nfs-server", "/etc/exports"),
    ("nfsserver", "/etc/exports"),
    ("postfix", "/etc/postfix/main.cf"),
    ("redis-server", "/etc/redis/redis.conf"),
    ("smbd", "/etc/samba/smb.conf"),
    ("sshd", "/etc/ssh/sshd_config"),
];

/// Returns the folder in which pg_createcluster(1) keeps the configuration for a data folder.
pub fn debian_postgresql_folder(pgdata: &Path) -> Option<PathBuf> {
    Some(Path::new("/etc/postgresql").join(pgdata.strip_prefix("/var/lib/postgresql").ok()?))
}

/// Returns an entry without traits for any other agent.
pub fn named(name: &str) -> &'static Agent {
    const OTHER: Agent = agent("");
    ALL.iter().find(|agent| agent.name == name).unwrap_or(&OTHER)
}
