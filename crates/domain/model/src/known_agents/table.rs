// SPDX-License-Identifier: GPL-2.0-or-later
//! The known agents, from the sources of resource-agents 4.12, PAF 2.3 and our own.

use super::{Agent, FileIn, OURS, Process, Provides, Publishes, Scoring};

/// An agent of which nothing is known.
pub const OTHER: Agent = Agent {
    provider: "",
    name: "",
    provides: Provides::Service,
    identity: &[],
    process: Process::Unknown,
    units: &[],
    publishes: Publishes::Nothing,
    scoring: Scoring::Unknown,
    needs_notifications: false,
    numbers_addresses: false,
    access_file: None,
    definition_file: None,
    runs_dlm: false,
};

/// The default of the PostgreSQL agents' parameter `pgdata`.
pub const PGDATA: &str = "/var/lib/pgsql/data";

const fn agent(name: &'static str) -> Agent {
    Agent { provider: "heartbeat", name, ..OTHER }
}

const fn file_in(parameters: &'static [&'static str], default: &'static str, name: &'static str) -> FileIn {
    FileIn { parameters, default, name, renamed_by: None }
}

const fn address(name: &'static str) -> Agent {
    Agent { identity: &["ip", "nic", "network_namespace"], ..providing(name, Provides::Address("ip")) }
}

const fn publishing(name: &'static str, publishes: Publishes) -> Agent {
    Agent { publishes, ..agent(name) }
}

const fn providing(name: &'static str, provides: Provides) -> Agent {
    Agent { provides, ..agent(name) }
}

const fn daemon(name: &'static str, parameter: &'static str, default: &'static str) -> Agent {
    Agent { process: Process::PidFile { parameter, default }, ..agent(name) }
}

/// The default is that of `mysql-common.sh`.
const fn mysql(name: &'static str) -> Agent {
    Agent { units: &["mariadb", "mysql", "mysqld"], ..daemon(name, "pid", "/var/run/mysqld/mysqld.pid") }
}

/// With `datadir`, PAF's `pgdata` has only the configuration (ocf_heartbeat_pgsqlms(7)).
const fn postgres(name: &'static str) -> Agent {
    Agent {
        process: Process::PidFileIn(file_in(&["datadir", "pgdata"], PGDATA, "postmaster.pid")),
        units: &["postgresql"],
        scoring: Scoring::ByRole,
        access_file: Some(file_in(&["pgdata"], PGDATA, "pg_hba.conf")),
        ..agent(name)
    }
}

pub const ALL: &[Agent] = &[
    Agent { identity: &["device", "directory"], ..providing("Filesystem", Provides::Mount("directory")) },
    address("IPaddr"),
    Agent { numbers_addresses: true, ..address("IPaddr2") },
    providing("IPv6addr", Provides::Address("ipv6addr")),
    Agent { provider: OURS, numbers_addresses: true, ..address("address") },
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
    Agent { provider: OURS, ..daemon("process", "pidfile", "process-%.pid") },
    mysql("galera"),
    mysql("mariadb"),
    mysql("mysql"),
    Agent { needs_notifications: true, ..postgres("pgsqlms") },
    Agent { provider: OURS, ..postgres("postgresql") },
    postgres("pgsql"),
    Agent {
        process: Process::PidFileIn(FileIn {
            renamed_by: Some("pidfile_name"),
            ..file_in(&["rundir"], "/var/run/redis", "redis-server.pid")
        }),
        units: &["redis-server"],
        scoring: Scoring::AtStart,
        ..agent("redis")
    },
    Agent { provider: "linbit", needs_notifications: true, ..agent("drbd") },
    Agent { provider: "pacemaker", scoring: Scoring::ByRole, ..agent("Stateful") },
    Agent { process: Process::Container(&["name"]), ..agent("podman") },
    // `container` is the deprecated name for `name`.
    Agent { process: Process::Container(&["container", "name"]), ..agent("docker") },
    Agent { definition_file: Some("config"), ..agent("VirtualDomain") },
    Agent { definition_file: Some("xmfile"), ..agent("Xen") },
    Agent { process: Process::Nginx { config: "configfile" }, ..agent("nginx") },
    Agent {
        process: Process::Apache { config: "configfile", envfiles: "envfiles" },
        units: &["apache2", "httpd"],
        ..agent("apache")
    },
    Agent { units: &["nfs-server"], ..agent("nfsserver") },
    publishing("ethmonitor", Publishes::Link { prefix: "ethmonitor-", parameter: Some("interface") }),
    publishing("ovsmonitor", Publishes::Link { prefix: "ovsmonitor-", parameter: Some("bond") }),
    publishing("pingd", Publishes::Pings("pingd")),
    Agent { provider: "pacemaker", ..publishing("ping", Publishes::Pings("pingd")) },
    Agent {
        provider: "pacemaker",
        ..publishing("ifspeed", Publishes::Link { prefix: "ifspeed", parameter: None })
    },
    Agent { provider: "pacemaker", ..publishing("attribute", Publishes::Presence { prefix: "opa-" }) },
    Agent { provider: "pacemaker", runs_dlm: true, ..agent("controld") },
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
