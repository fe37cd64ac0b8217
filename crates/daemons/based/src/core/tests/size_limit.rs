// SPDX-License-Identifier: GPL-2.0-or-later
//! The limit on the CIB's size, scaled down to 1 MiB.

use super::super::size_limit::SizeLimit;
use super::*;

fn limited() -> Cluster {
    let mut cluster = Cluster::joined(2);
    for node in &mut cluster.nodes {
        node.core.size_limit = SizeLimit::new(node.core.cib(), 1 << 20);
    }
    cluster
}

fn large(id: &str) -> Command {
    let mut command = create(id);
    command.data.as_mut().unwrap().set_attr("description", "x".repeat(600 << 10));
    command
}

/// Writes `kibibytes` to the status as the client `name`.
fn write_status(cluster: &mut Cluster, name: &str, kibibytes: usize) -> LegacyRc {
    cluster.send(0, register(name, 1), true);
    let state = Element::new("node_state").with_attr("id", name).with_attr("x", "x".repeat(kibibytes << 10));
    cluster.call(0, Command::new("cib_create", 2, option::NONE).section("status").data(state)).rc
}

#[test]
fn concurrent_changes_cannot_pass_the_limit_and_the_refusal_has_the_numbers() {
    let mut cluster = limited();
    cluster.send(1, large("first").to_xml(), true);
    let reply = cluster.call(0, large("second"));
    assert_eq!(reply.rc, LegacyRc::EFBIG);
    let reason = ::cib::Refusal::reason_in(reply.data.as_ref().unwrap()).unwrap();
    assert!(reason.contains("from 0.6 MiB to 1.2 MiB") && reason.contains("limit of 1.0 MiB"), "{reason}");
    assert!(cluster.agree() && cluster.has(0, "first") && !cluster.has(0, "second"));
    assert_eq!(cluster.call(0, create("small")).rc, LegacyRc::OK);
}

#[test]
fn a_full_cib_takes_results_and_can_be_synced_and_reduced() {
    let mut cluster = limited();
    assert_eq!(cluster.call(0, large("first")).rc, LegacyRc::OK);
    assert_eq!(write_status(&mut cluster, "cibadmin", 450), LegacyRc::EFBIG);
    assert_eq!(write_status(&mut cluster, "attrd", 450), LegacyRc::OK);
    assert_eq!(write_status(&mut cluster, "pacemaker-attrd", 450), LegacyRc::EFBIG);
    assert_eq!(write_status(&mut cluster, "crmd", 900), LegacyRc::OK);
    cluster.nodes[1].core.cib = ::cib::empty(CompatLevel::NEWEST);
    cluster.sync(0);
    assert!(cluster.agree());
    let delete = Command::new("cib_delete", 3, option::NONE).section("resources");
    assert_eq!(cluster.call(1, delete.data(create("first").data.unwrap())).rc, LegacyRc::OK);
    assert!(cluster.agree() && !cluster.has(0, "first"));
}
