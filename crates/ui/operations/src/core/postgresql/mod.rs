// SPDX-License-Identifier: GPL-2.0-or-later
//! The administrator's decisions for `ocf:systole:postgresql`. Each reaches the agent as an attribute of one node.

pub(super) mod promote;
pub(super) mod restore;

use super::refusal;
use super::runner::Runner;
use super::snapshot::Snapshot;
use advice::replicated::postgresql::{Database, Placement};
use diagnostics::Failure;
use messages::attrd::{Body, Update};
use model::NodeName;
use replication::{Attribute, Report};

/// A member of a database, at one time.
struct Member {
    node: NodeName,
    database: Database,
    placement: Placement,
}

impl Member {
    fn of(snapshot: &Snapshot, resource: &str, node: &str) -> Result<Member, Failure> {
        let cluster = &snapshot.cluster;
        let database = Database::of(cluster, cluster.root_of(snapshot.resource(resource)?))
            .ok_or_else(|| refusal(format_args!("{resource} does not use ocf:systole:postgresql")))?;
        let placement = Placement::of(cluster, &database.root);
        Ok(Member { node: snapshot.node_name(node)?.as_str().into(), database, placement })
    }

    fn at(&self, snapshot: &Snapshot) -> Result<Member, Failure> {
        Member::of(snapshot, &self.database.root, &self.node)
    }

    fn report(&self) -> Option<&Report> {
        self.database.reports.get(&self.node)
    }

    fn is_promoted(&self) -> bool {
        self.placement.promoted.as_ref() == Some(&self.node) && self.database.primary().is_some()
    }

    /// Sets an attribute or, for `None`, deletes it.
    fn tell(
        &self,
        runner: &mut Runner<'_>,
        attribute: Attribute,
        value: Option<&str>,
    ) -> Result<(), Failure> {
        let name = attribute.name(&self.database.primitive);
        let update = value.map_or_else(|| Update::unset(&name), |value| Update::set(&name, value));
        runner.environment.change_attributes(Body::Update(vec![update.on(&self.node)]))
    }

    /// Says what becomes of the commits of a primary that is the only member.
    const fn until_joined(&self) -> &'static str {
        match self.database.needs_second_copy {
            true => "Its commits wait until another member streams, because require_second_copy is set.",
            false => "Its commits have no second copy until another member has joined.",
        }
    }
}
