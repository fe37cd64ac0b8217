// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks the dependencies between the workspace's crates against a table of allowed ones.

use anyhow::{Context, Result, bail, ensure};
use dev_support::{cargo, output};
use std::collections::BTreeSet;

/// Each crate, and the workspace crates that it may depend on besides `workspace-hack`.
const ALLOWED: &[(&str, &str)] = &[
    // domain
    ("model", ""),
    ("shell-quoting", ""),
    ("corosync-conf", ""),
    ("xml", ""),
    ("node-state", "model xml"),
    ("rules", "model xml"),
    ("merge", "xml model"),
    ("cib", "model xml rules merge"),
    ("graph", "model xml"),
    ("messages", "model xml node-state"),
    ("scheduler", "model xml rules graph shell-quoting node-state"),
    ("election", "model messages"),
    ("replication", "model"),
    ("history", "model xml merge messages node-state"),
    ("alerts", "model xml rules messages"),
    ("fencing-topology", "model xml rules messages"),
    (
        "advice",
        "model xml cib rules graph scheduler fencing-topology shell-quoting merge node-state replication corosync-conf",
    ),
    // io
    ("sys", ""),
    ("process-table", ""),
    ("compat", "process-table model"),
    ("archive", ""),
    ("agents", "process-table model xml sys"),
    ("tls", ""),
    ("witness-store", "model tls"),
    ("witness-server", "tls witness-store"),
    ("checks", "model messages agents"),
    ("triggers", "process-table model messages agents sys"),
    ("address", "process-table model sys agents"),
    ("postgresql", "compat process-table model xml merge node-state sys agents messages ipc replication"),
    ("ipc", "process-table model xml messages sys compat"),
    ("remote", "model xml messages sys"),
    ("cluster", "model xml messages ipc"),
    ("runtime", "model xml messages sys compat ipc cluster"),
    ("diagnostics", "model xml scheduler ipc"),
    (
        "cib-client",
        "model rules xml cib messages scheduler compat archive sys ipc remote diagnostics merge node-state",
    ),
    ("probes", "advice cluster ipc model scheduler"),
    (
        "inspect",
        "advice agents checks cib cib-client compat history ipc messages model probes process-table scheduler \
         shell-quoting sys triggers xml",
    ),
    // daemons: none depends on another
    ("arbiter", "model xml messages scheduler ipc cluster runtime cib-client witness-store"),
    ("attrd", "model xml cib rules messages election alerts runtime node-state"),
    ("based", "model xml cib messages history agents ipc remote runtime merge node-state compat"),
    (
        "controld",
        "process-table model xml rules merge graph messages scheduler election alerts agents ipc remote runtime \
         node-state",
    ),
    ("execd", "model xml messages agents checks triggers remote runtime"),
    ("fenced", "model xml rules messages scheduler fencing-topology history agents runtime node-state"),
    ("pacemakerd", "model xml messages sys compat ipc cluster runtime"),
    ("sbd", "process-table model xml cib messages scheduler sys ipc cluster runtime compat"),
    ("schedulerd", "model rules xml cib graph messages scheduler agents runtime sys"),
    // ui: none depends on `tools` or a daemon
    ("output", "model xml rules shell-quoting diagnostics compat"),
    ("status", "model xml messages scheduler cib-client output diagnostics graph node-state"),
    (
        "reports",
        "model xml cib scheduler advice shell-quoting agents diagnostics cib-client output status probes \
         compat corosync-conf ipc merge messages node-state",
    ),
    (
        "operations",
        "model xml cib merge messages scheduler advice diagnostics cib-client output status reports \
         node-state ipc replication",
    ),
    (
        "tools",
        "model xml cib rules graph messages scheduler shell-quoting compat agents ipc diagnostics \
         cib-client output status operations node-state",
    ),
    (
        "advisor",
        "advice agents cib cib-client compat diagnostics history inspect ipc maintenance messages model node-state \
         operations output reports scheduler shell-quoting status timeline xml",
    ),
    (
        "config",
        "advice agents cib cib-client compat diagnostics merge messages model node-state operations \
         output reports scheduler xml",
    ),
    ("maintenance", "cib-client diagnostics model operations output reports scheduler"),
    (
        "migrate",
        "advice agents archive cib cib-client compat corosync-conf diagnostics graph model node-state output \
         rules runtime scheduler sys xml",
    ),
    ("timeline", "archive cib cib-client compat diagnostics history model output reports status xml"),
    ("top", "advice model status watch xml"),
    (
        "lifecycle",
        "advice advisor agents cib-client cluster compat corosync-conf diagnostics ipc merge messages model \
         operations output runtime scheduler witness witness-store xml",
    ),
    (
        "tune",
        "cib-client cluster compat diagnostics lifecycle messages model node-state output runtime sys xml",
    ),
    (
        "watch",
        "model xml cib messages scheduler advice shell-quoting sys ipc cib-client output status reports \
         node-state compat",
    ),
    (
        "web",
        "model xml messages agents remote cib-client status reports watch advice merge compat scheduler tls",
    ),
    (
        "witness",
        "ipc cib-client cluster compat diagnostics maintenance messages model operations output runtime scheduler tls \
         witness-server witness-store",
    ),
    ("demo", "process-table model xml shell-quoting ipc watch web node-state"),
    (
        "systole",
        "model sys agents address postgresql cluster diagnostics arbiter attrd based controld execd fenced pacemakerd sbd \
         schedulerd output tools inspect advisor config lifecycle maintenance migrate timeline top tune web witness demo",
    ),
    ("agent-tools", "model operations pacemakerd tools"),
    // testing and development
    ("workspace-hack", ""),
    ("dev-support", ""),
    ("rng", ""),
    ("fuzz_targets", "model xml cib messages rules rng sys"),
    ("checker", "xml rng"),
    ("lab", "process-table model xml cib node-state checker dev-support rng"),
    ("bench", "process-table model xml cib scheduler dev-support lab witness-server witness-store"),
    ("conformance", "model xml cib scheduler tools dev-support rng migrate"),
    (
        "simulator",
        "model xml cib messages sys agents cluster runtime arbiter attrd based controld execd fenced pacemakerd \
         sbd schedulerd triggers scheduler diagnostics advice operations checker rng replication",
    ),
    ("xtask", "model cib dev-support fuzz_targets"),
];

/// Fails on a dependency that [`ALLOWED`] does not list. Dev-dependencies are exempt.
pub fn verify() -> Result<()> {
    let metadata = output(cargo().args(["metadata", "--format-version", "1", "--no-deps", "--locked"]))?;
    let metadata: serde_json::Value = serde_json::from_str(&metadata)?;
    let packages = metadata["packages"].as_array().context("cargo metadata lists no packages")?;
    let members: BTreeSet<&str> = packages.iter().filter_map(|package| package["name"].as_str()).collect();
    let mut violations = Vec::new();
    for package in packages {
        let name = package["name"].as_str().context("a package has no name")?;
        let Some((_, allowed)) = ALLOWED.iter().find(|(listed, _)| *listed == name) else {
            bail!("{name} is not listed in {}: add it with its allowed dependencies", file!());
        };
        for dependency in package["dependencies"].as_array().into_iter().flatten() {
            let target = dependency["name"].as_str().unwrap_or_default();
            let is_allowed =
                target == "workspace-hack" || allowed.split_whitespace().any(|name| name == target);
            if members.contains(target) && dependency["kind"] != "dev" && !is_allowed {
                violations.push(format!("{name} -> {target}"));
            }
        }
    }
    ensure!(violations.is_empty(), "dependencies not allowed by {}: {}", file!(), violations.join(", "));
    println!("layers: {} crates have only allowed dependencies", packages.len());
    Ok(())
}
