// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole logs`: a service's lines from the journals of all nodes.

use crate::agent::journal::{Line, Query};
use crate::decide::request::Request;
use crate::decide::spec;
use crate::fleet::Fleet;
use advice::health::primitives;
use advice::replicated::postgresql::Database;
use cib_client::live;
use clap::Parser;
use diagnostics::{Failure, names};
use model::status::base_name;
use model::{ExitCode, NodeName, WallTime};
use output::command_line::{CommonOptions, Tool};
use output::{Entry, Output, printable};
use scheduler::{Cluster, NodeKind, ResourceId};

/// Show the last lines that a service, its agents and the cluster have logged of it
///
/// Reads the journals of all online cluster nodes, and merges them by time. The other nodes are reached by ssh, as for
/// 'systole cluster'. One that is not reached is named, and left out.
///
/// Exit codes: 0 on success; 1 if a node was not reached; 102 if the cluster is not running on this node; 105 for an unknown name.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Why has the web server failed on node2?

\tsystole logs shop --node node2")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Read only this node's journal, also if it is offline
    #[arg(short = 'N', long, value_name = "NODE", value_parser = spec::node_name)]
    node: Option<NodeName>,
    /// Show this many lines, up to 1000
    #[arg(short = 'n', long, value_name = "COUNT", default_value_t = 40, value_parser = clap::value_parser!(u16).range(1..=1000))]
    lines: u16,
    /// The resource's ID
    #[arg(value_name = "RESOURCE")]
    resource: Option<String>,
}

impl Tool for Options {
    const NAME: &'static str = "logs";
    const CALL: &'static str = "systole logs";
    const USAGE: &'static str = "[OPTION...] RESOURCE";
    output::shared_options!(common);
}

output::entry_points!(work);

fn query(cluster: &Cluster, name: &str, count: usize) -> Result<Query, Failure> {
    let ids = (0..cluster.resources.len()).map(ResourceId::new);
    let named = ids.filter(|&id| base_name(&cluster.resource(id).id) == name);
    let mut query = Query { count, ..Query::default() };
    for part in named.flat_map(|id| primitives(cluster, id)) {
        let resource = cluster.resource(part);
        let Some(agent) = &resource.agent else { continue };
        let id = base_name(&resource.id);
        query.names.extend([id, name].map(str::to_owned));
        // The tag of ocf-shellfuncs' HA_LOGTAG, which our own agents use too.
        query.matches.extend([id, &*resource.id].map(|id| format!("SYSLOG_IDENTIFIER={}({id})", agent.name)));
        if model::unit::is_unit_class(&agent.class) {
            let unit = agents::systemd::full_name(&agent.name, false);
            // What the unit has written, and what systemd says of it (systemd.journal-fields(7)).
            query.matches.extend(["_SYSTEMD_UNIT", "UNIT"].map(|field| format!("{field}={unit}")));
        } else if Database::of(cluster, cluster.root_of(part)).is_some() {
            query.matches.insert("SYSLOG_IDENTIFIER=postgres".to_owned());
        }
    }
    if query.names.is_empty() {
        let known = Vec::from_iter(cluster.resources.iter().map(|resource| base_name(&resource.id)));
        let hint = names::suggestion(name, &known).map(|hint| format!(": {hint}")).unwrap_or_default();
        return Err(Failure::new(ExitCode::NOSUCH, format_args!("there is no resource '{name}'{hint}")));
    }
    Ok(query)
}

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let name = options.resource.as_deref().ok_or_else(|| Failure::usage("a resource is needed"))?;
    let cib = live::query_cib().map_err(|error| Failure::new(error.exit_code(), error))?;
    let now = WallTime::from_secs(crate::fleet::now_ms() / 1000);
    let (cluster, count) = (scheduler::unpack(&cib, now).0, usize::from(options.lines));
    let request = Request::Journal(query(&cluster, name, count)?);
    let online = cluster.nodes.iter().filter(|node| node.kind == NodeKind::Cluster && node.state.online);
    let nodes = options
        .node
        .clone()
        .map_or_else(|| online.map(|node| node.name.clone()).collect(), |node| vec![node]);
    let fleet = Fleet::on(live::query_daemons(now).node_name.unwrap_or_default().as_str().into());
    let (mut lines, mut missed) = (Vec::new(), Vec::new());
    for (node, answer) in nodes.iter().zip(fleet.read_all::<Vec<Line>>(&nodes, &request)) {
        match answer {
            Ok(found) => lines.extend(found.into_iter().map(|line| (line, node))),
            Err(why) => missed.push(format!("{node}: {why}")),
        }
    }
    lines.sort();
    for (Line { time_us, source, message }, node) in &lines[lines.len().saturating_sub(count)..] {
        let time = output::date::local(time_us / 1_000_000);
        out.info(printable(&format!("{time}  {node}  {source}: {message}")))?;
        let entry = Entry::new("line").attr("time_us", *time_us).attr("node", node.as_str());
        out.add([entry.attr("source", source).attr("message", message)]);
    }
    if !missed.is_empty() {
        return Err(missed
            .iter()
            .fold(Failure::new(ExitCode::ERROR, "not all journals were read"), Failure::with_detail));
    }
    if lines.is_empty() {
        out.info(format_args!("The journals have no line of {name}"))?;
    }
    Ok(ExitCode::OK)
}
