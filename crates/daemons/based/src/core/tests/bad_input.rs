// SPDX-License-Identifier: GPL-2.0-or-later
//! Invalid CIBs and malformed requests.

use super::*;

#[test]
fn an_invalid_cib_is_shown_but_not_touched() {
    let mut broken = ::cib::empty(CompatLevel::NEWEST);
    broken.child_mut("configuration").unwrap().push(Element::new("zoo"));
    let mut cluster = Cluster::of(vec![config(broken)]);
    cluster.join(0);
    cluster.connect(0, "cib_rw");
    let reply = cluster.call(0, create("p"));
    assert_eq!((reply.rc, reply.data.is_some()), (LegacyRc::SCHEMA_VALIDATION, true));
    assert!(
        cluster.nodes[0]
            .logged
            .iter()
            .any(|(_, text)| text.contains("<zoo> is not expected in <configuration>"))
    );
}

#[test]
fn malformed_messages_change_nothing() {
    let mut cluster = Cluster::joined(1);
    let before = cluster.digests();
    for text in [
        "<x/>",
        "<x cib_op='cib_modify'/>",
        "<x cib_op='cib_query' cib_callopt='-5' cib_callid='x'/>",
        "<x cib_op='cib_delete' cib_callopt='2' cib_section='//['/>",
        "<x cib_op='cib_replace' digest='0'><cib_calldata><cib/></cib_calldata></x>",
        "<x cib_op='cib_apply_diff'><cib_calldata><diff format='2'><version><source/></version></diff></cib_calldata></x>",
        "<x cib_op='cib_commit_transact'><cib_calldata><zoo/></cib_calldata></x>",
        "<x cib_op='cib_modify' cib_callopt='1024'/>",
        "<x cib_op='ping' cib_isreplyto='node1'><cib_calldata><p/></cib_calldata></x>",
        "<x cib_op='cib_shutdown_req' cib_isreplyto='node1'/>",
        "<x cib_op='cib_upgrade' cib_upgrade_rc='7' cib_isreplyto='node1'/>",
    ] {
        let message = xml::parse(text).unwrap();
        cluster.send(0, message.clone(), true);
        let from = ClusterNode { id: 9, name: "stranger".into() };
        cluster.feed(0, Input::ClusterMessage { from, message });
        cluster.deliver();
        assert_eq!(cluster.digests(), before, "{text}");
        assert_eq!(cluster.nodes[0].exit, None);
    }
    cluster.feed(
        0,
        Input::ClientMessage {
            client: ClientId(99),
            request: 1,
            wants_response: true,
            message: Element::new("x"),
        },
    );
}

/// Well-formed but invalid requests are refused by all nodes alike.
#[test]
fn requests_that_make_no_sense_change_nothing_on_any_node() {
    let mut cluster = Cluster::joined(2);
    assert!(cluster.call(0, create("a")).rc.is_ok());
    let before = cluster.digests();
    let command = |op: &str, section: &str, data: &str| {
        Command::new(op, 7, option::CAN_CREATE).section(section).data(xml::parse(data).unwrap())
    };
    let diff = |from: &str, to: &str, change: &str| {
        let [source, target] =
            [from, to].map(|epoch| format!("admin_epoch='0' epoch='{epoch}' num_updates='0'"));
        let version = format!("<version><source {source}/><target {target}/></version>");
        command("cib_apply_diff", "all", &format!("<diff format='2'>{version}{change}</diff>"))
    };
    let nowhere = "<change operation='modify' path='/cib/zoo'><change-list/><change-result><zoo/></change-result></change>";
    let dangling = "<rsc_location id='l' rsc='ghost' node='n1' score='1'/>";
    let twice = "<tags><tag id='t'><obj_ref id='a'/></tag><tag id='t'><obj_ref id='a'/></tag></tags>";
    let taken = "<primitive id='b' class='lsb' type='x'><meta_attributes id='a'/></primitive>";
    // Within the depth limit in the request, but beyond it at the destination.
    let deep = "<x>".repeat(245) + &"</x>".repeat(245);
    let steps = (0..300).map(|number| create(&format!("t{number}"))).chain([create("a")]);
    for (command, rc) in [
        (command("cib_create", "constraints", dangling), LegacyRc::SCHEMA_VALIDATION),
        (command("cib_modify", "constraints", dangling), LegacyRc::SCHEMA_VALIDATION),
        (command("cib_create", "configuration", twice), LegacyRc::SCHEMA_VALIDATION),
        (command("cib_create", "resources", taken), LegacyRc::SCHEMA_VALIDATION),
        (command("cib_modify", "cib", "<cib epoch='99999999999999999999'/>"), LegacyRc::OLD_DATA),
        (command("cib_modify", "cib", "<cib epoch='-1'/>"), LegacyRc::OLD_DATA),
        (diff("7", "8", ""), LegacyRc::DIFF_FAILED),
        (diff("0", "1", ""), LegacyRc::OLD_DATA),
        (diff("1", "99999999999999999999", ""), LegacyRc::EINVAL),
        (diff("1", "2", nowhere), LegacyRc::DIFF_FAILED),
        (command("cib_modify", "status", &deep), LegacyRc::EINVAL),
        (Command::new("cib_commit_transact", 7, option::NONE).data(transaction(steps)), LegacyRc::EEXIST),
    ] {
        let shown: String = command.to_xml().to_string().chars().take(300).collect();
        let reply = cluster.call(0, command);
        assert_eq!(reply.rc, rc, "{shown}");
        assert_eq!(cluster.digests(), before, "{shown}");
    }
    // Valid requests still succeed.
    assert!(cluster.call(1, create("b")).rc.is_ok());
    assert!(cluster.agree());
}
