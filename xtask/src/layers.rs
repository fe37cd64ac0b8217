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
    ("xml", "model"),
    ("rules", "model xml"),
    ("merge", "xml model"),
    ("cib", "model xml rules merge"),
    ("graph", "model xml"),
    ("messages", "model xml"),
    ("scheduler", "model xml rules graph shell-quoting"),
    ("election", "model messages"),
    ("history", "model xml merge messages"),
    ("alerts", "model xml rules messages"),
    ("fencing-topology", "model xml rules messages"),
    ("advice", "model xml cib rules graph scheduler fencing-topology shell-quoting merge"),
    // io
    ("sys", ""),
    ("compat", "model"),
    ("archive", ""),
    ("agents", "model xml sys"),
    ("triggers", "model messages agents"),
    ("address", "model sys agents"),
    ("ipc", "model xml messages sys compat"),
    ("remote", "model xml messages sys"),
    ("cluster", "model xml messages ipc"),
    ("runtime", "model xml messages sys compat ipc cluster"),
    ("diagnostics", "model xml scheduler ipc"),
    ("cib-client", "model rules xml cib messages scheduler compat archive ipc remote diagnostics merge"),
    // daemons: none depends on another
    ("attrd", "model xml cib rules messages election alerts runtime"),
    ("based", "model xml cib messages history agents ipc remote runtime merge"),
    ("controld", "model xml rules merge graph messages scheduler election alerts agents ipc remote runtime"),
    ("execd", "model xml messages agents triggers remote runtime"),
    ("fenced", "model xml rules messages scheduler fencing-topology history agents runtime"),
    ("pacemakerd", "model xml messages sys compat ipc cluster runtime"),
    ("sbd", "model xml cib messages scheduler sys ipc cluster runtime"),
    ("schedulerd", "model rules xml cib graph messages scheduler agents runtime"),
    // ui: `watch`, `web` and `top` must not depend on `tools`
    ("output", "model xml rules shell-quoting diagnostics"),
    ("status", "model xml messages scheduler cib-client output"),
    ("progress", "model xml messages scheduler advice ipc cib-client output"),
    ("dry-run", "model xml graph scheduler diagnostics output status"),
    (
        "reports",
        "model xml cib scheduler advice shell-quoting agents diagnostics cib-client output status progress dry-run cluster ipc merge",
    ),
    (
        "operations",
        "model xml cib merge messages scheduler advice diagnostics cib-client output status dry-run reports",
    ),
    (
        "tools",
        "model xml cib rules graph messages scheduler advice shell-quoting compat agents ipc diagnostics \
         cib-client output status progress dry-run reports operations",
    ),
    (
        "migrate",
        "model rules advice xml cib graph scheduler compat archive agents runtime cib-client output tools",
    ),
    ("admin", "model xml cib merge messages advice diagnostics cib-client output reports operations tools"),
    ("tune", "model xml messages sys compat ipc cluster runtime diagnostics cib-client output tools"),
    ("timeline", "model xml cib history archive cib-client tools"),
    (
        "watch",
        "model xml cib messages scheduler advice shell-quoting sys ipc cib-client output status progress reports",
    ),
    ("web", "model xml messages agents remote cib-client sbd status reports watch advice merge"),
    ("top", "model watch"),
    ("demo", "model xml shell-quoting ipc watch web"),
    (
        "systole",
        "model sys agents address cluster diagnostics attrd based controld execd fenced pacemakerd sbd schedulerd \
         output tools admin migrate timeline tune web top demo",
    ),
    // testing and development
    ("workspace-hack", ""),
    ("dev-support", ""),
    ("rng", ""),
    ("fuzz_targets", "model xml cib rules rng sys"),
    ("checker", "xml rng"),
    ("lab", "xml checker dev-support rng"),
    ("bench", "model xml cib scheduler tools dev-support lab"),
    ("conformance", "model xml cib scheduler tools migrate dev-support rng"),
    (
        "simulator",
        "model xml cib messages sys agents cluster runtime attrd based controld execd fenced pacemakerd \
         sbd schedulerd triggers scheduler diagnostics operations checker rng",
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
