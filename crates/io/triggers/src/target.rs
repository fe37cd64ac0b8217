// SPDX-License-Identifier: GPL-2.0-or-later
//! Derives the object to watch from a resource's agent and parameters. No I/O, so a core may call it.

use messages::execd::{Agent, Parameters};
use model::known_agents::{self, Process, Provides};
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
        if model::unit::is_unit_class(&agent.class) {
            return Some(Target::Unit(agent.kind.clone()));
        }
        let value = |name: &str| parameters.get(name).map(String::as_str).filter(|value| !value.is_empty());
        // The value of a CIB secret is not known here.
        let owned =
            |name: &str| value(name).filter(|value| *value != agents::secrets::MAGIC).map(str::to_owned);
        let is_true = |name: &str| value(name).and_then(model::parse_bool) == Some(true);
        let path = |path: String| Some(Target::PidFile(PidFile::Path(path)));
        let known = known_agents::named(agent.provider.as_deref(), &agent.kind);
        // Netlink reports only the executor's own network namespace.
        if !is_class("ocf")
            || agent.provider.as_deref() != Some(known.provider)
            || value("network_namespace").is_some()
        {
            return None;
        }
        match (known.provides, known.process) {
            (Provides::Address(name), _) if known.numbers_addresses && is_true("unique_clone_address") => {
                let [a, b, c, first] = value(name)?.parse::<Ipv4Addr>().ok()?.octets();
                let last = first.checked_add(value("CRM_meta_clone").unwrap_or("0").parse().ok()?)?;
                Some(Target::Address(IpAddr::from([a, b, c, last])))
            }
            (Provides::Address(name), _) => value(name)?.split('/').next()?.parse().ok().map(Target::Address),
            (Provides::Mount(name), _) => owned(name).map(Target::Mount),
            (_, Process::Unknown) => None,
            (_, Process::Container(names)) => {
                let name =
                    names.iter().find_map(|name| owned(name)).unwrap_or_else(|| resource.replace(':', "-"));
                Some(Target::Container { engine: known.name.to_owned(), name })
            }
            (_, Process::Nginx { config }) => Some(Target::PidFile(PidFile::Nginx { config: owned(config) })),
            (_, Process::Apache { config, envfiles }) => Some(Target::PidFile(PidFile::Apache {
                config: owned(config),
                envfiles: owned(envfiles),
                resource: resource.to_owned(),
            })),
            (_, Process::PidFileIn(file)) => path(file.path(value)),
            (_, Process::PidFile { parameter, default }) => {
                match (owned(parameter), default.replace('%', resource)) {
                    (Some(file), _) => path(file),
                    (None, file) if file.starts_with('/') => path(file),
                    (None, name) => {
                        (!name.is_empty()).then_some(Target::PidFile(PidFile::InStateFolder(name)))
                    }
                }
            }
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
        for known in known_agents::ALL.iter().filter(|it| it.provider == "heartbeat") {
            let (kind, Process::PidFile { parameter, default }) = (known.name, known.process) else {
                continue;
            };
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
