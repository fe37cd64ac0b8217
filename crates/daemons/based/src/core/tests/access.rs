// SPDX-License-Identifier: GPL-2.0-or-later
//! Privileges, ACLs and group lookups.

use super::*;

/// A CIB in which `olaf` may read, and members of `admins` may do anything.
fn with_acls() -> Element {
    xml::parse(
        "<cib admin_epoch='0' epoch='1' num_updates='0' validate-with='pacemaker-3.9'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='e' name='enable-acl' value='true'/></cluster_property_set></crm_config><nodes/>\
         <resources/><constraints/><acls><acl_role id='see'><acl_permission id='p1' kind='read' xpath='/cib'/></acl_role>\
         <acl_role id='do'><acl_permission id='p2' kind='write' xpath='/cib'/></acl_role><acl_target id='olaf'><role id='see'/>\
         </acl_target></acls></configuration><status/></cib>",
    )
    .unwrap()
}

/// Two nodes with that CIB, and on the first a client of this user.
fn cluster_with_acls(user: &str, privileged: bool) -> Cluster {
    let mut cluster = Cluster::of(vec![config(with_acls()), config(with_acls())]);
    cluster.join(0);
    cluster.join(1);
    let credentials = credentials(user, privileged);
    cluster.feed(0, Input::ClientConnected { client: CLIENT, channel: "cib_rw", credentials });
    cluster.connect(1, "cib_rw");
    cluster
}

fn new_node() -> Command {
    Command::new("cib_create", 0, option::NONE)
        .section("nodes")
        .data(xml::parse("<node id='1' uname='n1'/>").unwrap())
}

#[test]
fn readers_may_not_write() {
    let mut cluster = Cluster::of(vec![config(::cib::empty(CompatLevel::NEWEST))]);
    cluster.join(0);
    cluster.connect(0, "cib_ro");
    assert_eq!(cluster.call(0, create("p")).rc, LegacyRc::EACCES);
    assert_eq!(cluster.call(0, Command::new("cib_master", 2, option::NONE)).rc, LegacyRc::EACCES);
    assert!(cluster.call(0, Command::new("cib_query", 3, option::NONE)).rc.is_ok());
    assert!(cluster.order.is_empty());
}

#[test]
fn an_unprivileged_client_cannot_act_for_others() {
    let mut cluster = Cluster::of(vec![config(::cib::empty(CompatLevel::NEWEST))]);
    cluster.join(0);
    let credentials = credentials("alice", false);
    cluster.feed(0, Input::ClientConnected { client: CLIENT, channel: "cib_rw", credentials });
    let mut command = create("p");
    command.user = Some("root".into());
    assert!(cluster.call(0, command).rc.is_ok());
    assert_eq!(cluster.nodes[0].core.cib().attr("update-user"), Some("alice"));
    // Nor can a client impersonate a CIB manager.
    let forged =
        Command::new("cib_replace", 4, option::SYNC).data(::cib::empty(CompatLevel::NEWEST)).to_xml();
    cluster.send(0, forged.with_attr("cib_update", true), true);
    cluster.deliver();
    let reply = Reply::from_xml(&cluster.nodes[0].received.last().unwrap().2).unwrap();
    assert_eq!(reply.rc, LegacyRc::OLD_DATA);
}

#[test]
fn a_ping_has_the_digest_only_for_a_user_who_may_read_all_that_it_covers() {
    let mut cluster = cluster_with_acls("olaf", false);
    let ping = |cluster: &mut Cluster| {
        let pong = cluster.call(0, Command::new("ping", 0, option::SCOPE_LOCAL)).data.unwrap();
        pong.attr("digest").unwrap().to_owned()
    };
    assert_eq!(ping(&mut cluster), cluster.digests()[0]);
    let secret = "<configuration><crm_config><cluster_property_set id='o'><nvpair id='w' name='witness-secret' value='sesame'/>\
         </cluster_property_set></crm_config><acls><acl_role id='see'>\
         <acl_permission id='p3' kind='deny' xpath=\"//nvpair[@name='password']\"/></acl_role></acls></configuration>";
    let change = Command::new("cib_modify", 0, option::NONE).section("configuration");
    assert!(cluster.call(1, change.data(xml::parse(secret).unwrap())).rc.is_ok());
    assert_eq!(ping(&mut cluster), model::secret::MASK);
}

#[test]
fn a_user_under_acls_is_held_to_them_on_all_nodes() {
    let mut cluster = cluster_with_acls("olaf", false);
    let seen = cluster.call(0, Command::new("cib_query", 0, option::NONE));
    assert_eq!((seen.rc, seen.data.map(|cib| cib.name().to_owned())), (LegacyRc::OK, Some("cib".to_owned())));
    // An unprivileged client cannot act as another user.
    for user in [None, Some("root".to_owned()), Some("hacluster".to_owned())] {
        let refused = cluster.call(0, Command { user, ..new_node() });
        assert_eq!(refused.rc, LegacyRc::EACCES);
    }
    for node in &cluster.nodes {
        assert_eq!(*node.core.cib(), with_acls());
    }
    let mut cluster = cluster_with_acls("stranger", false);
    assert_eq!(cluster.call(0, Command::new("cib_query", 0, option::NONE)).rc, LegacyRc::EACCES);
}

#[test]
fn a_privileged_client_may_act_as_a_user() {
    let mut cluster = cluster_with_acls("root", true);
    let refused = cluster.call(0, Command { user: Some("olaf".to_owned()), ..new_node() });
    assert_eq!(refused.rc, LegacyRc::EACCES);
    assert_eq!(cluster.call(0, new_node()).rc, LegacyRc::OK);
}

#[test]
fn a_users_groups_are_judged_once_for_all_nodes() {
    let mut cluster = cluster_with_acls("root", true);
    let group = "<acl_group id='admins'><role id='do'/></acl_group>";
    let group = Command::new("cib_create", 0, option::NONE).section("acls").data(xml::parse(group).unwrap());
    assert_eq!(cluster.call(0, group).rc, LegacyRc::OK);
    for node in &cluster.nodes {
        assert_eq!(node.looked_up, [["admins"]]);
    }
    let ada = || Command { user: Some("ada".to_owned()), ..new_node() };
    let olaf = || Command { user: Some("olaf".to_owned()), ..Command::new("cib_query", 0, option::NONE) };
    assert_eq!(cluster.call(0, ada()).rc, LegacyRc::EACCES);
    assert_eq!(cluster.call(0, olaf()).rc, LegacyRc::OK, "he is in no group, and keeps his own rights");
    // She is a member from now on, but only the first node's system knows it yet.
    cluster.nodes[0].members = vec!["ada".to_owned()];
    assert_eq!(cluster.call(0, ada()).rc, LegacyRc::OK);
    assert!(cluster.agree());
    assert_eq!(cluster.call(1, Command { user: Some("ada".to_owned()), ..create("p") }).rc, LegacyRc::EACCES);
    // Access ends with the group membership.
    cluster.nodes[0].members.clear();
    assert_eq!(cluster.call(0, Command { user: Some("ada".to_owned()), ..create("p") }).rc, LegacyRc::EACCES);
    assert!(cluster.agree());
}

/// Pacemaker nodes send no groups.
#[test]
fn a_request_without_groups_uses_a_recent_lookup() {
    let mut cluster = cluster_with_acls("root", true);
    let group = "<acl_group id='admins'><role id='do'/></acl_group>";
    let group = Command::new("cib_create", 0, option::NONE).section("acls").data(xml::parse(group).unwrap());
    assert_eq!(cluster.call(0, group).rc, LegacyRc::OK);
    let from = cluster.node(1);
    let message = Command { user: Some("olaf".to_owned()), ..new_node() }.to_xml();
    cluster.feed(0, Input::ClusterMessage { from: from.clone(), message: message.clone() });
    assert_eq!(cluster.nodes[0].looked_up.len(), 1);
    // Cached lookups expire.
    cluster.pass(Duration::from_secs(61));
    cluster.feed(0, Input::ClusterMessage { from, message });
    assert_eq!(cluster.nodes[0].looked_up.len(), 2);
    assert!(!cluster.nodes[0].core.cib().to_string().contains("uname"), "he may only read");
}

#[test]
fn a_client_cannot_supply_its_own_groups() {
    let cluster = cluster_with_acls("ada", false);
    let group = "<acl_group id='admins'><role id='do'/></acl_group>";
    let mut cib = cluster.nodes[0].core.cib().clone();
    cib.child_mut("configuration").unwrap().child_mut("acls").unwrap().push(xml::parse(group).unwrap());
    let mut cluster = Cluster::of(vec![config(cib)]);
    cluster.join(0);
    let credentials = credentials("ada", false);
    cluster.feed(0, Input::ClientConnected { client: CLIENT, channel: "cib_rw", credentials });
    cluster.send(0, new_node().to_xml().with_attr("acl_groups", "+admins"), true);
    cluster.deliver();
    let answer = cluster.nodes[0].received.last().unwrap();
    assert_eq!(Reply::from_xml(&answer.2).unwrap().rc, LegacyRc::EACCES);
}

#[test]
fn a_client_without_privilege_changes_nothing() {
    let mut cluster = Cluster::joined(1);
    let other = ClientId(7);
    let credentials = credentials("olaf", false);
    cluster.feed(0, Input::ClientConnected { client: other, channel: "cib_ro", credentials });
    let before = cluster.nodes[0].core.cib().clone();
    let operations = [
        "cib_apply_diff",
        "cib_bump",
        "cib_commit_transact",
        "cib_create",
        "cib_delete",
        "cib_erase",
        "cib_master",
        "cib_modify",
        "cib_replace",
        "cib_slave",
        "cib_shutdown_req",
        "cib_sync",
        "cib_upgrade",
        "cib_ismaster",
        "cib_delete_alt",
    ];
    for operation in operations {
        cluster.nodes[0].received.clear();
        let message = Command::new(operation, 5, option::SYNC).data(with_acls()).to_xml();
        cluster.feed(0, Input::ClientMessage { client: other, request: 9, wants_response: true, message });
        cluster.deliver();
        let answer = cluster.nodes[0].received.iter().find(|(client, ..)| *client == other);
        let reply = Reply::from_xml(&answer.unwrap().2).unwrap();
        assert_eq!(reply.rc, LegacyRc::EACCES, "{operation}");
    }
    assert!(cluster.nodes[0].core.cib().ptr_eq(&before));
}

/// History is part of the status, which ACLs may hide, and may be megabytes.
#[test]
fn only_a_joining_controller_receives_stored_history() {
    let left = xml::parse("<status><node_state id='3' uname='hidden'/></status>").ok();
    let is_told = |name: &str, privileged: bool, op: &str, options: u32| {
        let notes = StoredMetadata { left: left.clone(), ..StoredMetadata::default() };
        let mut cluster = Cluster::of(vec![Config { notes, ..config(::cib::empty(CompatLevel::NEWEST)) }]);
        cluster.join(0);
        let credentials = credentials(if privileged { "hacluster" } else { "guest" }, privileged);
        cluster.feed(0, Input::ClientConnected { client: CLIENT, channel: "cib_rw", credentials });
        cluster.send(0, register(name, 1), true);
        assert!(cluster.call(0, Command::new(op, 2, options)).rc.is_ok());
        cluster.nodes[0].received.iter().any(|(.., answer)| answer.to_string().contains("hidden"))
    };
    assert!(is_told("crmd", true, "cib_query", option::NO_CHILDREN));
    assert!(!is_told("crmd", true, "cib_query", option::NONE));
    assert!(!is_told("crmd", false, "cib_query", option::NO_CHILDREN));
    assert!(!is_told("cibadmin", false, "ping", option::NONE));
}

#[test]
fn a_reader_cannot_reorder_a_group_and_no_peer_hears_of_it() {
    let replace = |members: [&str; 2], user: &str| {
        let members = members.map(|id| create(id).data.unwrap());
        let group = Element::new("group").with_attr("id", "g").with_children(members);
        let command = Command::new("cib_replace", 0, option::NONE).section("resources");
        Command { user: Some(user.to_owned()), ..command.data(Element::new("resources").with_child(group)) }
    };
    let mut cluster = cluster_with_acls("root", true);
    assert_eq!(cluster.call(0, replace(["a", "b"], "root")).rc, LegacyRc::OK);
    let before = cluster.digests();
    for user in ["olaf", "stranger"] {
        cluster.send(0, replace(["b", "a"], user).to_xml(), true);
        assert!(cluster.order.is_empty(), "a Pacemaker node would execute it");
        assert_eq!(cluster.call(0, replace(["b", "a"], user)).rc, LegacyRc::EACCES);
    }
    assert_eq!(cluster.digests(), before);
    // Harmless when it is received, but an administrator's change is ahead of it.
    cluster.send(1, replace(["b", "a"], "root").to_xml(), true);
    assert_eq!(cluster.call(0, replace(["a", "b"], "olaf")).rc, LegacyRc::EACCES);
    assert!(cluster.agree());
}
