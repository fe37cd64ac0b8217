// SPDX-License-Identifier: GPL-2.0-or-later
//! The health of small clusters of the nodes n1 to n3.

use super::health;
use model::WallTime;

const PRIMITIVE: &str = "<primitive id='db' class='ocf' provider='pacemaker' type='Stateful'/>";
const UP: &str = "in_ccm='true' crmd='online' join='member' expected='member'";

fn clone(meta: &[(&str, &str)]) -> String {
    let pair = |(name, value): &(&str, &str)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
    let pairs: String = meta.iter().map(pair).collect();
    format!("<clone id='c'><meta_attributes id='m'>{pairs}</meta_attributes>{PRIMITIVE}</clone>")
}

/// Returns the problems. Each node's word is the last operation of `db` there, or `pending`, `offline` or `lost`. After
/// `erased-`, the history is erased and marked instead.
fn problems(resources: &str, constraints: &str, nodes: [&str; 3], absent: &[&str]) -> Vec<String> {
    let state = |(number, word): (usize, &str)| {
        let (membership, task, status) = match word.trim_start_matches("erased-") {
            "offline" => ("in_ccm='false' crmd='offline' join='down' expected='down'", "stop", 0),
            "lost" => ("in_ccm='false' crmd='offline' join='down' expected='member'", "stop", 0),
            "pending" => (UP, "start", -1),
            task => (UP, task, 0),
        };
        let key = "1:1:0:00000000-0000-0000-0000-000000000000";
        let operation = format!(
            "<lrm_rsc_op id='db_last_0' operation_key='db_{task}_0' operation='{task}' transition-key='{key}' \
             transition-magic='{status}:0;{key}' call-id='2' rc-code='0' op-status='{status}' interval='0'/>"
        );
        let (mark, history) =
            if word.starts_with("erased-") { ("systole-unprobed='5'", "") } else { ("", &*operation) };
        format!(
            "<node_state id='{number}' uname='n{number}' {membership}><lrm id='{number}'><lrm_resources>\
             <lrm_resource id='db' class='ocf' provider='pacemaker' type='Stateful' {mark}>{history}</lrm_resource>\
             </lrm_resources></lrm></node_state>"
        )
    };
    let status: String = (1..).zip(nodes).map(state).collect();
    let cib = format!(
        "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config/><nodes><node id='1' uname='n1'/>\
         <node id='2' uname='n2'/><node id='3' uname='n3'/></nodes><resources>{resources}</resources>\
         <constraints>{constraints}</constraints></configuration><status>{status}</status></cib>"
    );
    let (cluster, _) = scheduler::unpack(&xml::parse(&cib).unwrap(), WallTime::from_secs(1_700_000_000));
    health(&cluster, absent).problems.iter().map(ToString::to_string).collect()
}

#[test]
fn a_primitive_runs_on_exactly_one_node() {
    let of = |nodes| problems(PRIMITIVE, "", nodes, &[]);
    assert_eq!(of(["start", "stop", "stop"]), [""; 0]);
    assert_eq!(of(["stop", "stop", "stop"]), ["db does not run"]);
    assert_eq!(of(["start", "start", "stop"]), ["db is active on n1 and n2"]);
    assert_eq!(of(["pending", "stop", "stop"]), ["start of db is in progress on n1"]);
}

#[test]
fn an_erased_history_is_unknown_while_its_node_is_up() {
    let unknown = ["db may be active on n1, which has yet to probe it"];
    for resource in
        [PRIMITIVE, &clone(&[]), &clone(&[("promotable", "true")]), &clone(&[("target-role", "Stopped")])]
    {
        assert_eq!(problems(resource, "", ["erased-start", "stop", "stop"], &[]), unknown, "{resource}");
    }
    assert_eq!(problems(PRIMITIVE, "", ["erased-start", "start", "stop"], &[]), unknown);
    assert_eq!(problems(PRIMITIVE, "", ["erased-offline", "start", "stop"], &["n1"]), [""; 0]);
}

#[test]
fn a_stopped_member_outranks_an_unknown_one() {
    let group = format!("<group id='g'>{PRIMITIVE}{}</group>", PRIMITIVE.replace("'db'", "'web'"));
    assert_eq!(problems(&group, "", ["erased-start", "stop", "stop"], &[]), ["web does not run"]);
}

#[test]
fn an_unclean_node_is_never_healthy_and_an_offline_one_only_on_purpose() {
    assert_eq!(problems(PRIMITIVE, "", ["start", "stop", "lost"], &["n3"]), ["n3 is unclean"]);
    assert_eq!(problems(PRIMITIVE, "", ["start", "stop", "offline"], &[]), ["n3 is offline"]);
    assert_eq!(problems(PRIMITIVE, "", ["start", "stop", "offline"], &["n3"]), [""; 0]);
}

#[test]
fn a_clone_needs_an_instance_on_every_allowed_node_or_its_clone_max() {
    let two = ["start", "start", "stop"];
    let ban = "<rsc_location id='l' rsc='c' node='n3' score='-INFINITY'/>";
    assert_eq!(problems(&clone(&[]), "", two, &[]), ["c has 2 of 3 instances"]);
    assert_eq!(problems(&clone(&[]), ban, two, &[]), [""; 0]);
    assert_eq!(problems(&clone(&[("clone-max", "2")]), "", two, &[]), [""; 0]);
    assert_eq!(problems(&clone(&[("clone-max", "3")]), ban, two, &[]), ["c has 2 of 3 instances"]);
    assert_eq!(problems(&clone(&[("clone-max", "3")]), "", two, &["n3"]), [""; 0]);
    assert_eq!(problems(&clone(&[("target-role", "Stopped")]), "", ["stop"; 3], &[]), [""; 0]);
}

#[test]
fn a_promotable_clone_needs_its_promoted_instances() {
    let promotable = |name, value| clone(&[("promotable", "true"), (name, value)]);
    let (none, one) = (["start"; 3], ["promote", "start", "start"]);
    assert_eq!(problems(&promotable("promoted-max", "1"), "", one, &[]), [""; 0]);
    assert_eq!(problems(&promotable("promoted-max", "1"), "", none, &[]), ["c has no promoted instance"]);
    assert_eq!(problems(&promotable("promoted-max", "2"), "", one, &[]), ["c has 1 of 2 promoted instances"]);
    assert_eq!(
        problems(&promotable("promoted-max", "1"), "", ["promote"; 3], &[]),
        ["c has 3 of 1 promoted instances"]
    );
    assert_eq!(problems(&promotable("target-role", "Unpromoted"), "", none, &[]), [""; 0]);
}
