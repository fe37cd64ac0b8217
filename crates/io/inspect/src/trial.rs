// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the check of a resource that is active on another node, for `systole drill --for-real`.

use messages::inspection::{Answer, Trial};
use model::status::base_name;
use scheduler::{Cluster, ResourceId};

/// The request names only a resource and a node. What is asked or run comes from the configuration.
pub(crate) fn run(cluster: &Cluster, trial: &Trial) -> Result<Answer, String> {
    let ids = (0..cluster.resources.len()).map(ResourceId::new);
    let mut instances = ids.filter(|&id| base_name(&cluster.resource(id).id) == base_name(&trial.resource));
    let check =
        instances.find_map(|id| cluster.supervision_of(id).check).ok_or("the resource has no check")?;
    let host = cluster.node_named(&trial.host).ok_or("the node is not in the CIB")?;
    let target = check.target.seen_from_outside(&cluster.node(host).name);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| error.to_string())?;
    Ok(runtime.block_on(checks::ask(&target, check.timeout, std::future::pending())))
}
