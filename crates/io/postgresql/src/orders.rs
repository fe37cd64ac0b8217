// SPDX-License-Identifier: GPL-2.0-or-later
//! The role that the cluster manager asks for, and the parameters that change without a restart.

use agents::native::{Error, Parameters, Result};
use model::NodeName;
use replication::tuning::{Tuning, access_rules, parse_bytes};
use replication::{Goal, Hosts, Replicas};
use serde::{Deserialize, Serialize};
use std::net::{Ipv4Addr, SocketAddr};

/// The worker of an earlier release may read this, so fields are only added.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Orders {
    pub goal: Goal,
    /// `None` if the parameter is invalid. That must not stop a database which has its members in its records.
    pub hosts: Option<Hosts>,
    pub password: Option<String>,
    #[serde(default)]
    pub options: Options,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    pub replicas: Replicas,
    /// As given. The worker leaves PostgreSQL's files alone while one is invalid.
    pub settings: String,
    pub access: String,
    pub restore_command: Option<String>,
    pub copy_command: Option<String>,
    pub tls_authority: Option<String>,
    pub role_checks: Option<SocketAddr>,
    /// `None` for the size of the data.
    pub kept_limit_bytes: Option<u64>,
    pub needs_second_copy: bool,
    /// The first mistake in these parameters, which does not stop the database either.
    pub mistake: Option<String>,
}

impl Orders {
    pub fn new(goal: Goal, parameters: &Parameters) -> Orders {
        let hosts = parameters.get("members").and_then(Hosts::parse);
        let options = Options::new(parameters, hosts.as_ref());
        Orders { goal, hosts, password: parameters.get("password").map(str::to_owned), options }
    }

    pub fn host<'a>(&'a self, node: &'a NodeName) -> &'a str {
        let of_member = || self.hosts.as_ref().map_or(node.as_str(), |hosts| hosts.of(node));
        self.options.replicas.host(node).unwrap_or_else(of_member)
    }
}

impl Options {
    fn new(parameters: &Parameters, hosts: Option<&Hosts>) -> Options {
        let (members, mut mistakes) = (hosts.map(Hosts::names).unwrap_or_default(), Vec::new());
        let text = |name| parameters.get(name).map(str::to_owned);
        let replicas = parameters.parse("replicas", Replicas::EXPECTED, |it| Replicas::parse(it, &members));
        let role_checks = parameters.parse("role_checks", "PORT or ADDRESS:PORT, from port 1024 on", address);
        let kept_limit = parameters.parse("kept_limit", "a size such as 20GB", parse_bytes);
        let authority =
            parameters.parse("tls_authority", "an absolute path", |it| it.starts_with('/').then_some(()));
        let second_copy = parameters.flag("require_second_copy");
        let options = Options {
            // A mistake in this one must not allow what the administrator has tried to forbid.
            needs_second_copy: noted(second_copy, &mut mistakes)
                .unwrap_or(text("require_second_copy").is_some()),
            replicas: noted(replicas, &mut mistakes).unwrap_or_default(),
            role_checks: noted(role_checks, &mut mistakes),
            kept_limit_bytes: noted(kept_limit, &mut mistakes).or(text("kept_limit").map(|_| u64::MAX)),
            // A mistake in this one must not turn the verification off.
            tls_authority: text("tls_authority"),
            settings: text("settings").unwrap_or_default(),
            access: text("access").unwrap_or_default(),
            restore_command: text("restore_command"),
            copy_command: text("copy_command"),
            mistake: None,
        };
        mistakes.extend(
            [authority.err(), options.tuning().err(), options.access_rules().err()].into_iter().flatten(),
        );
        if options.copy_command.is_some() && options.restore_command.is_none() {
            mistakes.push(Error::configuration("Parameter copy_command needs restore_command"));
        }
        Options { mistake: mistakes.into_iter().next().map(|error| error.reason), ..options }
    }

    pub fn tuning(&self) -> Result<Tuning> {
        Tuning::parse(&self.settings).map_err(|why| Error::configuration(format!("Parameter settings {why}")))
    }

    pub fn access_rules(&self) -> Result<Vec<&str>> {
        access_rules(&self.access).map_err(|why| Error::configuration(format!("Parameter access {why}")))
    }
}

fn noted<T>(value: Result<Option<T>>, mistakes: &mut Vec<Error>) -> Option<T> {
    value.map_err(|error| mistakes.push(error)).ok().flatten()
}

/// The checks are served without privileges.
fn address(text: &str) -> Option<SocketAddr> {
    let of_port = || Some(SocketAddr::from((Ipv4Addr::UNSPECIFIED, text.parse().ok()?)));
    text.parse().ok().or_else(of_port).filter(|address: &SocketAddr| address.port() >= 1024)
}
