// SPDX-License-Identifier: GPL-2.0-or-later
//! Asks the cluster layer for its nodes and its ring, by joining a group of our own for a moment.

use crate::{PROGRAM, block_on};
use cluster::corosync::{Map, has_quorum_device};
use cluster::{Address, ClusterEvent};
use diagnostics::Failure;
use model::{ExitCode, NodeName};
use operations::core::witness::Ring;
use std::time::Duration;

/// Corosync does not answer while a ring forms.
const TIMEOUT: Duration = Duration::from_secs(15);

pub fn read() -> Result<Ring, Failure> {
    let ring = block_on(async { tokio::time::timeout(TIMEOUT, ask()).await })?;
    ring.unwrap_or_else(|_| Err("no answer in time".into())).map_err(|why| {
        Failure::new(ExitCode::DISCONNECT, format_args!("cannot read the cluster's membership: {why}"))
    })
}
async fn ask() -> Result<Ring, Box<dyn std::error::Error>> {
    let environment = runtime::Environment::load(PROGRAM);
    let address: Address = environment.cluster.unwrap_or_default().parse()?;
    let has_quorum_device = match address {
        Address::Corosync => has_quorum_device(&mut Map::open().await?).await?,
        Address::Local(_) => false,
    };
    let mut local = NodeName::from(environment.node_name.unwrap_or_else(compat::host_name));
    let (mut group, mut cluster_name) = (cluster::join(&address, &local, PROGRAM).await?, String::new());
    loop {
        match group.next().await {
            ClusterEvent::Joined { local: node } => local = node.name,
            ClusterEvent::Named { name } => cluster_name = name,
            ClusterEvent::Membership(membership) => {
                return Ok(Ring { cluster_name, local, membership, has_quorum_device });
            }
            ClusterEvent::Misconfigured { reason } | ClusterEvent::Lost { reason } => {
                return Err(reason.into());
            }
            ClusterEvent::QuorumUnknown | ClusterEvent::Message { .. } => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_real_corosync_tells_its_name_and_ring() {
        if dev_support::rerun_beside_corosync().is_none() {
            return;
        }
        let starting = |_| read().inspect_err(|_| std::thread::sleep(Duration::from_millis(200))).ok();
        let ring = (0..300).find_map(starting).expect("Corosync answers");
        assert_eq!((&*ring.cluster_name, &*ring.local), ("test", "n1"));
        assert!(ring.membership.ring > 0 && ring.obstacle().unwrap().contains("lists 1"));
    }
}
