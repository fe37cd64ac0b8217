// SPDX-License-Identifier: GPL-2.0-or-later
//! Notifications to subscribers under ACLs. `olaf` may read all but the resource `vault`.

use super::*;

/// Subscribes as `user` on the first of two nodes, directly or through a privileged proxy.
fn subscribed(user: &str, is_proxied: bool, level: CompatLevel) -> Cluster {
    let cib = xml::parse(
        "<cib admin_epoch='0' epoch='1' num_updates='0' validate-with='pacemaker-3.7'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='e' name='enable-acl' value='true'/></cluster_property_set></crm_config>\
         <nodes/><resources/><constraints/><acls><acl_role id='see'><acl_permission id='p1' kind='read' xpath='/cib'/>\
         <acl_permission id='p2' kind='deny' xpath=\"//primitive[@id='vault']\"/></acl_role>\
         <acl_target id='olaf'><role id='see'/></acl_target></acls></configuration><status/></cib>",
    );
    let cib = cib.unwrap().with_attr("crm_feature_set", level.feature_set());
    let mut cluster =
        Cluster::of([cib.clone(), cib].map(|cib| Config { compat: level.into(), ..config(cib) }).into());
    cluster.join(0);
    cluster.join(1);
    cluster.connect(1, "cib_rw");
    let (actual, claimed) = if is_proxied { ("hacluster", user) } else { (user, "root") };
    let credentials = credentials(actual, is_proxied);
    cluster.feed(0, Input::ClientConnected { client: CLIENT, channel: "cib_ro", credentials });
    cluster.send(0, subscribe(DIFF_NOTIFY, true).with_attr("cib_user", claimed), true);
    cluster
}

/// Makes a change as root, and returns the patchset that the subscriber gets.
fn notified(cluster: &mut Cluster, command: Command) -> Element {
    cluster.nodes[0].received.clear();
    assert_eq!(cluster.call(1, command).rc, LegacyRc::OK);
    let [(_, _, message)] = &cluster.nodes[0].received[..] else { panic!("expected one notification") };
    assert!(!message.to_string().contains("vault"), "{message}");
    Notification::from_xml(message).unwrap().patch
}

fn view(cluster: &mut Cluster) -> Element {
    let query = Command { user: Some("olaf".into()), ..Command::new("cib_query", 0, option::NONE) };
    cluster.call(0, query).data.unwrap()
}

#[test]
fn daemons_get_notifications_without_the_older_formats_parts() {
    for (name, is_legacy) in [("crm_mon", true), ("crmd", false)] {
        let mut cluster = subscribed("root", true, CompatLevel::V2_1_5);
        cluster.send(0, messages::cib::register(name, 1), true);
        notified(&mut cluster, create("shop"));
        assert_eq!(cluster.nodes[0].received[0].2.child("cib_update").is_some(), is_legacy, "{name}");
    }
}

#[test]
fn a_patchset_leads_from_one_view_of_its_user_to_the_next() {
    for (is_proxied, level) in [(false, CompatLevel::NEWEST), (true, CompatLevel::V2_1_5)] {
        let mut cluster = subscribed("olaf", is_proxied, level);
        for id in ["vault", "shop"] {
            let before = view(&mut cluster);
            let patch = notified(&mut cluster, create(id));
            assert_eq!(patch::apply(&before, &patch, Escaping::Modern).unwrap().cib, view(&mut cluster));
        }
    }
}

#[test]
fn a_user_without_a_role_learns_only_of_a_new_version() {
    notified(&mut subscribed("stranger", false, CompatLevel::NEWEST), create("vault"));
}

#[test]
fn with_a_large_cib_the_subscriber_has_to_query_again() {
    let mut cluster = subscribed("olaf", false, CompatLevel::NEWEST);
    let before = view(&mut cluster);
    let mut large = create("vault");
    large.data.as_mut().unwrap().set_attr("description", "x".repeat(9 << 20));
    assert!(patch::apply(&before, &notified(&mut cluster, large), Escaping::Modern).is_err());
}
