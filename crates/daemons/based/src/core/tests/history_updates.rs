// SPDX-License-Identifier: GPL-2.0-or-later
//! The recognition of a controller's history updates, and who is notified of routine changes.

use super::*;
use crate::core::HistoryUpdate;
use messages::cib::LOCAL_HISTORY_ONLY;

/// A status update for node 1, with more content in its `<node_state>`.
fn update(status: i32, more: &str) -> Command {
    let text = format!(
        "<status><node_state id='1'><lrm id='1'><lrm_resources><lrm_resource id='db'>\
         <lrm_rsc_op id='db_last_0' op-status='{status}'/></lrm_resource></lrm_resources></lrm>{more}</node_state></status>"
    );
    Command::new("cib_modify", 7, option::NONE).section("status").data(xml::parse(&text).unwrap())
}

#[test]
fn forwarded_requests_are_classified() {
    let forwarded = |client: &str, command: Command| {
        let mut cluster = Cluster::joined(1);
        cluster.send(0, register(client, 1), true);
        cluster.send(0, command.to_xml(), false);
        HistoryUpdate::of(&cluster.order.pop_back().unwrap().2)
    };
    assert_eq!(forwarded("crmd", update(-1, "")), Some(HistoryUpdate::Pending));
    assert_eq!(forwarded("crmd", update(0, "")), Some(HistoryUpdate::Result));
    assert_eq!(forwarded("crmd", update(0, "<transient_attributes id='1'/>")), None);
    assert_eq!(forwarded("crmd", create("p")), None);
    assert_eq!(forwarded("cibadmin", update(0, "")), None);
}

#[test]
fn only_the_attribute_manager_and_the_fencer_are_spared_routine_changes() {
    for (subscriber, is_spared) in
        [("attrd", true), ("pacemaker-fenced", true), ("crmd", false), ("crm_mon", false), ("sbd", false)]
    {
        let mut cluster = Cluster::joined(2);
        cluster.send(1, register(subscriber, 1), true);
        cluster.send(1, subscribe(DIFF_NOTIFY, true), true);
        let mut is_notified = |author: &str, command: Command| {
            cluster.send(0, register(author, 1), true);
            cluster.nodes[1].received.clear();
            assert!(cluster.call(0, command).rc.is_ok());
            !cluster.nodes[1].received.is_empty()
        };
        assert_eq!(is_notified("crmd", update(-1, "")), !is_spared, "{subscriber}");
        assert_eq!(is_notified("crmd", update(0, "")), !is_spared, "{subscriber}");
        // The attribute manager rewrites its values after an untrusted client's change (rule A2).
        assert!(is_notified("cibadmin", update(1, "")), "{subscriber}");
        assert!(is_notified("crmd", create("p")), "{subscriber}");
        let delete = |xpath| Command::new("cib_delete", 7, option::XPATH).section(xpath);
        assert_eq!(is_notified("crmd", delete("//lrm")), !is_spared, "{subscriber}");
        assert_eq!(
            is_notified("attrd", update(0, "<transient_attributes id='1'/>")),
            !is_spared,
            "{subscriber}"
        );
        // The writer restores what a starting attribute manager erases.
        assert!(is_notified("attrd", delete("//transient_attributes")), "{subscriber}");
        assert!(is_notified("crmd", delete("//primitive[@id='p']")), "{subscriber}");
    }
}

#[test]
fn a_subscriber_can_leave_out_the_histories_of_other_nodes_and_nothing_else() {
    let history = |id| format!("<lrm id='{id}'><lrm_resources><lrm_resource id='db'/></lrm_resources></lrm>");
    let state =
        |id, attributes, content: &str| format!("<node_state id='{id}' {attributes}>{content}</node_state>");
    for (author, states, is_left_out) in [
        ("crmd", state(1, "", &history(1)), true),
        ("crmd", state(1, "crm-debug-origin='x'", &history(1)), true),
        ("cibadmin", state(1, "", &history(1)), false),
        ("crmd", state(2, "", &history(2)), false),
        ("crmd", state(1, "", &history(1)) + &state(2, "", &history(2)), false),
        ("crmd", state(1, "systole-park='true'", &history(1)), false),
        ("crmd", state(1, "crm-debug-origin='x'", ""), false),
        ("attrd", state(1, "", "<transient_attributes id='1'/>"), false),
    ] {
        for (is_narrowed, earlier) in [(true, ""), (true, "<lrm id='1'/>"), (false, "")] {
            let mut cluster = Cluster::joined(2);
            let modify = |states: &str| {
                let status = xml::parse(&format!("<status>{states}</status>")).unwrap();
                Command::new("cib_modify", 7, option::NONE).section("status").data(status)
            };
            cluster.send(0, register(author, 1), true);
            assert!(cluster.call(0, modify(&(state(1, "", earlier) + &state(2, "", "")))).rc.is_ok());
            for value in [true, is_narrowed] {
                cluster.send(1, subscribe(DIFF_NOTIFY, true).with_attr(LOCAL_HISTORY_ONLY, value), true);
            }
            cluster.nodes[1].received.clear();
            assert!(cluster.call(0, modify(&states)).rc.is_ok());
            assert_eq!(
                cluster.nodes[1].received.is_empty(),
                is_narrowed && is_left_out,
                "{author}: {states}"
            );
        }
    }
}
