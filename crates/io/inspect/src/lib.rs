// SPDX-License-Identifier: GPL-2.0-or-later
//! `ocf:systole:inspect`, which an executor runs for a drill. It lists what the resources need that its node may have to start
//! (`resource`), or looks for the things that any node has listed (`facts`).
//!
//! The inspection only reads. An agent's `validate-all` does more: that of `nginx` creates the server's cache folders, even where another
//! resource is to put a link, and that of `pgsql` edits `postgresql.conf` (resource-agents 4.12). So agents run in a `sandbox`.

mod boot;
mod certificates;
mod configuration;
mod extensions;
mod facts;
mod firewall;
mod images;
mod needs;
mod network;
mod packages;
mod parameters;
mod paths;
mod preparations;
mod processes;
mod resource;
mod sandbox;
mod trial;
mod workers;

use advice::drill::Finding;
use advice::drill::inspection::{Checked, Inspection, Thing, candidates, provided_paths};
use advice::verdict::Links;
use cib_client::filtered::view_for_user;
use messages::inspection::ACTION;
pub use messages::inspection::AGENT as NAME;
use model::{ExitCode, OcfCode};
use paths::Paths;
use scheduler::{Cluster, NodeId, NodeKind};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Write};
use std::time::{Duration, Instant};

/// The refusal for a user who may not read the whole CIB.
pub const HIDDEN: &str = "ACLs hide a part of the CIB, and a drill needs all of it";

const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="inspect" version="1.0">
<version>1.1</version>
<longdesc lang="en">The controller runs this agent for 'systole drill'. It cannot be configured as a resource.</longdesc>
<shortdesc lang="en">Checks a node for a drill (internal)</shortdesc>
<parameters/>
<actions><action name="meta-data" timeout="5s"/></actions>
</resource-agent>"#;

/// Runs the agent; the first argument is its name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    let result = match args.get(1).and_then(|action| action.to_str()) {
        Some("meta-data") => Ok(METADATA.to_owned()),
        Some(ACTION) => inspect().map(|report| xml::write_compact(&report)),
        Some(sandbox::OUTER) => return sandbox::outer(&args[2..]),
        Some(sandbox::INNER) => return sandbox::inner(&args[2..]),
        // If it is configured by mistake, a failed stop would get the node fenced.
        Some("stop") => return ExitCode::OK,
        Some("monitor") => return ExitCode::new(OcfCode::NOT_RUNNING.value()),
        _ => Err("This agent is only for 'systole drill'".to_owned()),
    };
    match result.and_then(|text| writeln!(io::stdout(), "{text}").map_err(|error| error.to_string())) {
        Ok(()) => ExitCode::OK,
        Err(why) => {
            let _ = writeln!(io::stderr(), "ocf-exit-reason:{why}");
            ExitCode::ERROR
        }
    }
}

fn inspect() -> Result<xml::Element, String> {
    let parameter = |name: &str| {
        std::env::var(format!("OCF_RESKEY_drill_{name}"))
            .map_err(|_| format!("the parameter drill_{name} is missing"))
    };
    let timeout_s: u16 =
        parameter("timeout")?.parse().map_err(|_| "drill_timeout is not a number of seconds")?;
    let (user, deadline) = (parameter("user")?, Instant::now() + Duration::from_secs(timeout_s.into()));
    let cib = cib_client::live::query_cib().map_err(|error| error.to_string())?;
    if user.is_empty() || view_for_user(&cib, &user).as_ref() != Ok(&cib) {
        return Err(HIDDEN.to_owned());
    }
    let is_for_reader = !cib::acl::may_write(&cib, &user, &cib_client::acl_facts(&cib));
    let cib = cib_client::upgrade::acceptable(&cib, drop).map_err(|refusal| refusal.to_string())?;
    let cluster = scheduler::unpack(&cib, cib_client::now()).0;
    let node = cluster.node_named(&parameter("node")?).ok_or("the node is not in the CIB")?;
    let things = Vec::from_iter((0..).map_while(|index| parameter(&format!("things_{index}")).ok()));
    if let Some(trial) = messages::inspection::Trial::from_things(&things.concat()).filter(|_| !is_for_reader)
    {
        return trial::run(&cluster, &trial).map(|answer| answer.to_xml());
    }
    if things.concat() == messages::inspection::IDENTITY {
        return Ok(Inspection { machine: compat::machine_digest(), ..Inspection::default() }.to_xml());
    }
    let mut report = if things.is_empty() { links(&cluster, node) } else { Inspection::default() };
    if is_for_reader {
        return Ok(Inspection { is_for_reader, ..report }.to_xml());
    }
    let paths = Paths::new(provided_paths(&cluster, node)).map_err(|error| error.to_string())?;
    if things.is_empty() {
        report.later = paths.later().map(str::to_owned).collect();
        report.resources = resources(&cluster, node, paths, deadline);
    } else {
        let (things, host) = (things.concat(), facts::Host::new(paths));
        let things = things.lines().filter_map(Thing::from_line).collect();
        let look = move |thing: Thing| {
            let fact = host.look_for(&thing);
            (thing, fact)
        };
        report.facts = workers::until(deadline, things, look).into_iter().collect();
    }
    Ok(Inspection {
        at_s: Some(cluster.now.secs),
        machine: compat::machine_digest(),
        version: Some(cib::Version::of(&cluster.cib).revision().to_string()),
        ..report
    }
    .to_xml())
}

/// Asks Corosync, which admits only root and the members of a primary group.
fn links(cluster: &Cluster, node: NodeId) -> Inspection {
    if cluster.node(node).kind != NodeKind::Cluster {
        return Inspection { dead_links: Some([].into()), ..Inspection::default() };
    }
    let dead_links = match probes::probe_local(Vec::new()).links {
        Links::Known(dead) => Some(dead.iter().map(|link| link.number).collect()),
        _ => None,
    };
    // The nodes of the engine `local` are only processes.
    let is_machine = ipc::ClientOptions::from_environment().name_prefix.is_empty();
    let booted_s = processes::uptime_s().filter(|_| is_machine).map(|up_s| cluster.now.secs - up_s);
    Inspection { dead_links, booted_s, ring: probes::local_ring(cluster).ok(), ..Inspection::default() }
}

fn resources(cluster: &Cluster, node: NodeId, paths: Paths, deadline: Instant) -> BTreeMap<String, Checked> {
    let candidates = candidates(cluster, node);
    let obstacle = Some(Finding::unknown("its check did not end within the drill's --timeout"));
    let unfinished = |is_active| Checked { is_active, obstacle: obstacle.clone(), ..Checked::default() };
    let mut all =
        BTreeMap::from_iter(candidates.iter().map(|it| (it.name.clone(), unfinished(it.is_active))));
    let inspector = resource::Inspector::new(cluster, node, paths, deadline);
    all.extend(workers::until(deadline, candidates, move |it| (it.name.clone(), inspector.check(&it))));
    all
}
