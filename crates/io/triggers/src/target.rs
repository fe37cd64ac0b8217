// SPDX-License-Identifier: GPL-2.0-or-later
//! Derives the object to watch from a resource's agent and parameters. No I/O, so a core may call it.
//!
//! Parameter names and defaults are those of Debian 12's `resource-agents` 4.12.

use messages::execd::{Agent, Parameters};
use model::known_agents::{self, Provides};
use std::net::{IpAddr, Ipv4Addr};

/// An object whose disappearance suggests that a resource has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// A systemd unit, named as in the resource's `type`.
    Unit(String),
    PidFile(PidFile),
    Container {
        /// The program that manages the container.
        engine: String,
        name: String,
    },
    Address(IpAddr),
    /// A mount point.
    Mount(String),
}

/// The location of a pid file. `None` stands for the agent's default.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PidFile {
    Path(String),
    /// A file name in the agents' `HA_RSCTMP`.
    InStateFolder(String),
    /// The `pid` directive of a configuration file.
    Nginx {
        config: Option<String>,
    },
    /// The `PidFile` directive of a configuration file, with the variables of `envfiles`.
    Apache {
        config: Option<String>,
        envfiles: Option<String>,
        resource: String,
    },
}

impl Target {
    /// Returns the target for a resource; `None` if its agent is unknown, or its parameters identify nothing.
    pub fn of(agent: &Agent, resource: &str, parameters: &Parameters) -> Option<Target> {
        let is_class = |class: &str| agent.class.eq_ignore_ascii_case(class);
        // Under systemd, a `service` that resolves to an init script usually runs as the unit of the same name.
        if is_class("systemd") || is_class("service") {
            return Some(Target::Unit(agent.kind.clone()));
        }
        let value = |name: &str| parameters.get(name).map(String::as_str).filter(|value| !value.is_empty());
        // The value of a CIB secret is not known here.
        let owned =
            |name: &str| value(name).filter(|value| *value != agents::secrets::MAGIC).map(str::to_owned);
        let is_true = |name: &str| value(name).and_then(model::parse_bool) == Some(true);
        let path = |path: String| Some(Target::PidFile(PidFile::Path(path)));
        let provides = known_agents::named(&agent.kind).provides;
        match (agent.provider.as_deref().filter(|_| is_class("ocf"))?, agent.kind.as_str()) {
            // Netlink reports only the executor's own network namespace.
            _ if value("network_namespace").is_some() => None,
            ("heartbeat", "IPaddr2") | ("systole", "address") if is_true("unique_clone_address") => {
                let [a, b, c, first] = value("ip")?.parse::<Ipv4Addr>().ok()?.octets();
                let last = first.checked_add(value("CRM_meta_clone").unwrap_or("0").parse().ok()?)?;
                Some(Target::Address(IpAddr::from([a, b, c, last])))
            }
            ("heartbeat" | "systole", _) if provides != Provides::Service => match provides {
                Provides::Address(name) => value(name)?.split('/').next()?.parse().ok().map(Target::Address),
                Provides::Mount(name) => owned(name).map(Target::Mount),
                _ => None,
            },
            ("heartbeat", engine @ ("podman" | "docker")) => {
                // `container` is the Docker agent's deprecated name for `name`.
                let name = owned("container").filter(|_| engine == "docker").or_else(|| owned("name"));
                let name = name.unwrap_or_else(|| resource.replace(':', "-"));
                Some(Target::Container { engine: engine.to_owned(), name })
            }
            ("heartbeat", "nginx") => Some(Target::PidFile(PidFile::Nginx { config: owned("configfile") })),
            ("heartbeat", "apache") => Some(Target::PidFile(PidFile::Apache {
                config: owned("configfile"),
                envfiles: owned("envfiles"),
                resource: resource.to_owned(),
            })),
            ("heartbeat", "pgsql" | "pgsqlms") => {
                // With `datadir`, PAF's `pgdata` has only the configuration (ocf_heartbeat_pgsqlms(7)).
                let folder = value("datadir").or(value("pgdata")).unwrap_or("/var/lib/pgsql/data");
                path(format!("{folder}/postmaster.pid"))
            }
            ("systole", "postgresql") => path(format!("{}/postmaster.pid", value("pgdata")?)),
            ("heartbeat", "redis") => {
                let folder = value("rundir").unwrap_or("/var/run/redis");
                path(format!("{folder}/{}", value("pidfile_name").unwrap_or("redis-server.pid")))
            }
            ("heartbeat", kind) => {
                let (parameter, default) = known_agents::named(kind).pid_file?;
                let default = || (!default.is_empty()).then(|| default.replace('%', resource));
                path(owned(parameter).or_else(default)?)
            }
            ("systole", "process") => {
                let default = || PidFile::InStateFolder(format!("process-{resource}.pid"));
                Some(Target::PidFile(owned("pidfile").map_or_else(default, PidFile::Path)))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(agent: &str, parameters: &[(&str, &str)]) -> Option<Target> {
        let parts: Vec<&str> = agent.split(':').collect();
        let provider = (parts.len() == 3).then(|| parts[1].to_owned());
        let agent = Agent { class: parts[0].into(), provider, kind: parts[parts.len() - 1].into() };
        Target::of(
            &agent,
            "r:1",
            &parameters.iter().map(|&(name, value)| (name.into(), value.into())).collect(),
        )
    }

    #[test]
    fn parameters_and_defaults_select_the_target() {
        let path = |path: &str| Some(Target::PidFile(PidFile::Path(path.into())));
        let address = |address: &str| Some(Target::Address(address.parse().unwrap()));
        let folders = [("pgdata", "/etc/pg"), ("datadir", "/srv/pg")];
        assert_eq!(target("ocf:heartbeat:pgsqlms", &folders), path("/srv/pg/postmaster.pid"));
        assert_eq!(target("service:nginx", &[]), Some(Target::Unit("nginx".into())));
        assert_eq!(target("ocf:heartbeat:anything", &[("pidfile", "")]), path("/var/run/anything_r:1.pid"));
        assert_eq!(target("ocf:heartbeat:galera", &[("pid", "/p")]), path("/p"));
        assert_eq!(target("ocf:heartbeat:pgsql", &[("pgdata", "/d")]), path("/d/postmaster.pid"));
        assert_eq!(target("ocf:systole:postgresql", &[("pgdata", "/d")]), path("/d/postmaster.pid"));
        assert_eq!(target("ocf:heartbeat:redis", &[("rundir", "/r")]), path("/r/redis-server.pid"));
        assert_eq!(target("ocf:systole:address", &[("ip", "fd00:0::1")]), address("fd00::1"));
        let unique = [("ip", "192.0.2.10"), ("unique_clone_address", "true"), ("CRM_meta_clone", "2")];
        assert_eq!(target("ocf:heartbeat:IPaddr2", &unique), address("192.0.2.12"));
        let container = Target::Container { engine: "podman".into(), name: "r-1".into() };
        assert_eq!(target("ocf:heartbeat:podman", &[]), Some(container));
        assert_eq!(target("ocf:heartbeat:IPaddr2", &[("ip", "192.0.2.1"), ("network_namespace", "n")]), None);
        for unknown in ["lsb:nginx", "ocf:other:nginx", "ocf:heartbeat:Squid", "ocf:heartbeat:IPaddr2"] {
            assert_eq!(target(unknown, &[]), None, "{unknown}");
        }
    }

    #[test]
    fn table_agrees_with_the_installed_agents() {
        let finder = agents::Finder::default();
        if !dev_support::installed(finder.ocf_agent("heartbeat", "anything").unwrap(), "resource-agents") {
            return;
        }
        for (kind, (parameter, default)) in
            known_agents::ALL.iter().filter_map(|it| Some((it.name, it.pid_file?)))
        {
            let mut command = std::process::Command::new(finder.ocf_agent("heartbeat", kind).unwrap());
            command.arg("meta-data").env("OCF_ROOT", &finder.ocf_root).env("OCF_RESOURCE_INSTANCE", "%");
            let metadata = String::from_utf8(command.output().unwrap().stdout).unwrap();
            let (_, rest) = metadata.split_once(&format!("<parameter name=\"{parameter}\"")).expect(kind);
            let (definition, _) = rest.split_once("</parameter>").unwrap();
            let actual = definition.split_once("default=\"").and_then(|(_, rest)| rest.split('"').next());
            // `galera` loads the defaults of `mysql-common.sh` for every action but `meta-data`.
            let expected = if kind == "galera" { "" } else { default };
            assert_eq!(actual.unwrap_or_default(), expected, "{kind}");
        }
    }
}
