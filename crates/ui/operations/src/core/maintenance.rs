// SPDX-License-Identifier: GPL-2.0-or-later
//! Maintenance of the cluster, a node or a resource: the cluster leaves it alone, and does not monitor it.

use super::runner::Runner;
use super::snapshot::{Selection, Snapshot};
use super::stage::Stage;
use super::{forget, listed, marks, pairs, refusal, settle, standby};
use diagnostics::Failure;
use model::options::{cluster, meta};
use scheduler::Resource;
use std::collections::BTreeSet;
use std::fmt;
use xml::Element;

/// The name of both the node attribute and the meta-attribute.
const NAME: &str = meta::MAINTENANCE.name();

enum Scope {
    Cluster,
    Node(String),
    Resource(Selection),
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Scope::Cluster => "the cluster",
            Scope::Node(name) => name,
            Scope::Resource(selection) => &selection.id,
        })
    }
}

pub(super) struct Maintenance {
    scope: Scope,
    is_on: bool,
}

fn has_setting(resource: &Resource) -> bool {
    resource.meta.get(NAME).and_then(|value| model::parse_bool(value)) == Some(true)
}

impl Maintenance {
    /// A remote node has the name of its connection, so nodes come first.
    pub fn new(snapshot: &Snapshot, name: Option<&str>, is_on: bool) -> Result<Maintenance, Failure> {
        let scope = match name {
            None => Scope::Cluster,
            Some(name) if snapshot.cluster.node_named(name).is_some() => {
                Scope::Node(snapshot.node_name(name)?)
            }
            Some(name) => Scope::Resource(snapshot.select(name)?),
        };
        // The partition that runs the services would not get the setting.
        settle::check_quorum(snapshot)?;
        Ok(Maintenance { scope, is_on })
    }

    fn edit(&self, cib: &Element) -> Element {
        let value = self.is_on.then_some("true");
        match &self.scope {
            Scope::Cluster => pairs::with_option(cib, cluster::MAINTENANCE_MODE.name(), value),
            Scope::Node(node) => standby::with_attribute(cib, node, NAME, value),
            Scope::Resource(selection) => marks::with_inherited(cib, &selection.id, NAME, value),
        }
    }

    /// Whether the scope's own setting is as wanted.
    fn is_set(&self, snapshot: &Snapshot) -> bool {
        let cluster = &snapshot.cluster;
        match &self.scope {
            Scope::Cluster => cluster.options.maintenance_mode == self.is_on,
            Scope::Node(node) => {
                let value = cluster.node_named(node).and_then(|id| cluster.node(id).attributes.get(NAME));
                (value.and_then(|value| model::parse_bool(value)) == Some(true)) == self.is_on
            }
            Scope::Resource(it) => {
                it.parts(snapshot).all(|id| has_setting(cluster.resource(id)) == self.is_on)
            }
        }
    }

    fn roots(&self, snapshot: &Snapshot) -> BTreeSet<String> {
        match &self.scope {
            Scope::Cluster => snapshot.roots(),
            Scope::Node(node) => {
                snapshot.active().into_iter().filter(|it| it.node == *node).map(|it| it.root).collect()
            }
            Scope::Resource(selection) => BTreeSet::from([selection.root.clone()]),
        }
    }

    /// Returns `None` if there is nothing to do.
    pub fn stage(&self, snapshot: &Snapshot) -> Option<Stage> {
        if self.is_set(snapshot) && self.roots(snapshot).is_disjoint(&snapshot.work().busy) {
            return None;
        }
        let (scope, edge) = (&self.scope, if self.is_on { "beginning" } else { "end" });
        let mut stage = Stage::new(snapshot, Vec::new(), format!("the {edge} of the maintenance of {scope}"));
        stage.amend(|cib| self.edit(cib));
        if !self.is_set(&stage.settled()) {
            let text =
                format!("a rule, a parent or a transient attribute decides the maintenance of {scope}");
            stage.refusal = Some(refusal(text));
        }
        Some(stage)
    }

    /// Says what else keeps resources unmanaged.
    pub fn remaining(&self, snapshot: &Snapshot) -> Option<String> {
        let cluster = &snapshot.edited(|cib| self.edit(cib)).cluster;
        let nodes = cluster.nodes.iter().filter(|node| node.state.maintenance).map(|node| &*node.name);
        let resources = cluster.resources.iter().filter(|it| {
            has_setting(it) && !it.parent.is_some_and(|parent| has_setting(cluster.resource(parent)))
        });
        let mut names = Vec::from_iter(cluster.options.maintenance_mode.then_some("the cluster"));
        names.extend(nodes.chain(resources.map(|it| &*it.id)));
        (!self.is_on && !names.is_empty()).then(|| format!("still in maintenance: {}", listed(names)))
    }
}

pub(super) fn run(runner: &mut Runner<'_>, name: Option<&str>, is_on: bool) -> Result<(), Failure> {
    let mut before = runner.snapshot()?;
    let maintenance = Maintenance::new(&before, name, is_on)?;
    if !is_on && !maintenance.is_set(&before) {
        // A user without the right to a clean-up, or a node that does not answer, must not keep the cluster from its work.
        if let Err(failure) = forget::find_again(runner, &maintenance.roots(&before)) {
            runner.check_cancelled()?;
            let why = failure.text.unwrap_or_else(|| failure.code.to_string());
            runner.note(format!("warning: a service that was moved by hand may not be found: {why}"));
        }
        before = runner.snapshot()?;
    }
    let Some(stage) = maintenance.stage(&before) else { return Ok(()) };
    let changed = settle::change(runner, &before, &stage, |cib| maintenance.edit(cib))?;
    runner.watch(&before, maintenance.roots(&before));
    let goal = if is_on { "be left alone" } else { "be monitored again" };
    settle::until(runner, goal, [&before, &changed], |_| BTreeSet::new())?;
    let scope = &maintenance.scope;
    let end = name.map_or_else(
        || "systole maintenance off".to_owned(),
        |name| format!("systole maintenance off {name}"),
    );
    runner.note(match is_on {
        true => format!("Maintenance of {scope} has begun; '{end}' ends it"),
        false => format!("Maintenance of {scope} has ended"),
    });
    Ok(())
}
