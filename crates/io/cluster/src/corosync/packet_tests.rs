// SPDX-License-Identifier: GPL-2.0-or-later
//! Every packet, compared with the structure that C would fill in on this processor.

use super::*;
use crate::abi::{self, CStruct};

fn packet(name: &'static str, id: u64) -> CStruct {
    CStruct::new(name).int("header.id", id)
}

fn keyed(name: &'static str, id: u64) -> CStruct {
    packet(name, id).int("key_name.length", 3).bytes("key_name.value", b"a.b")
}

#[track_caller]
fn assert_request(ours: Vec<u8>, expected: CStruct) {
    assert_eq!(ours, expected.total_size("header.size").build());
}

/// Asserts that an event is parsed, and that no truncation of it is.
#[track_caller]
fn assert_event(event: CStruct, expected: GroupEvent<'_>) {
    let bytes = event.build();
    assert_eq!(Packet(&bytes).group_event(), Some(expected));
    for cut in 0..bytes.len() {
        assert_eq!(Packet(&bytes[..cut]).group_event(), None);
    }
}

#[test]
fn constants_match_the_installed_corosync() {
    let facts = [
        ("CS_OK", OK.into()),
        ("CS_ERR_TRY_AGAIN", TRY_AGAIN.into()),
        ("CS_ERR_INVALID_PARAM", INVALID_PARAMETER.into()),
        ("CS_ERR_BUSY", BUSY.into()),
        ("CS_ERR_INTERRUPT", INTERRUPTED.into()),
        ("CS_ERR_NO_SECTIONS", NO_SECTIONS.into()),
        ("CS_TRACK_CHANGES", 2),
        ("CS_MAX_NAME_LENGTH + 8", KEY_BYTES as i64),
        ("CPG_MAX_NAME_LENGTH + 8", GROUP_BYTES as i64),
        ("CPG_TYPE_AGREED", AGREED.into()),
        ("CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF", 1),
        ("CMAP_TRACK_ADD | CMAP_TRACK_DELETE | CMAP_TRACK_MODIFY | CMAP_TRACK_PREFIX", 15),
        ("CMAP_VALUETYPE_INT8", 1),
        ("CMAP_VALUETYPE_UINT8", 2),
        ("CMAP_VALUETYPE_UINT32", 6),
        ("CMAP_VALUETYPE_UINT64", 8),
        ("CMAP_VALUETYPE_FLOAT", 9),
        ("CMAP_VALUETYPE_DOUBLE", 10),
        ("CMAP_VALUETYPE_STRING", 11),
        ("sizeof(struct qb_ipc_request_header)", REQUEST_HEADER as i64),
        ("sizeof(struct qb_ipc_response_header)", ANSWER_HEADER as i64),
    ];
    abi::assert_in_c(&["qb/qbipc_common.h", "corosync/cpg.h", "corosync/cmap.h"], &facts);
}

#[test]
fn cpg_requests_match_corosync() {
    let named = packet("req_lib_cpg_join", 0).int("group_name.length", 5).bytes("group_name.value", b"crmd");
    assert_request(join("crmd", 7), named.int("pid", 7).int("flags", 1));
    assert_request(local_node(), packet("req_lib_cpg_local_get", 4));
    let text = |name, id| packet(name, id).int("guarantee", 2).bytes("message", b"text");
    assert_request(message(b"text"), text("req_lib_cpg_mcast", 2).int("msglen", 4));
    let last = text("req_lib_cpg_partial_mcast", 12).int("msglen", 9).int("fraglen", 4).int("type", 3);
    assert_request(piece(b"text", 9, Part::Last), last);
    assert_eq!(PIECE_HEADER, abi::size("req_lib_cpg_partial_mcast"));
}

#[test]
fn cmap_requests_match_corosync() {
    assert_request(value("a.b"), keyed("req_lib_cmap_get", 2).int("value_len", 1024));
    let byte = keyed("req_lib_cmap_set", 0).int("value_len", 1).int("type", 2).bytes("value", &[9]);
    assert_request(set_byte("a.b", 9), byte);
    let prefix = packet("req_lib_cmap_iter_init", 4).int("prefix.length", 2).bytes("prefix.value", b"a.");
    assert_request(keys("a."), prefix);
    assert_request(next_key(1 << 40), packet("req_lib_cmap_iter_next", 5).int("iter_handle", 1 << 40));
    assert_request(end_of_keys(1 << 40), packet("req_lib_cmap_iter_finalize", 6).int("iter_handle", 1 << 40));
    assert_request(select_statistics(), packet("req_lib_cmap_set_current_map", 9).int("map", 1));
    assert_request(track_keys("a.b"), keyed("req_lib_cmap_track_add", 7).int("track_type", 15));
}

#[test]
fn quorum_and_cfg_requests_match_corosync() {
    assert_eq!(quorum_type(), CStruct::new("qb_ipc_request_header").int("id", 3).total_size("size").build());
    assert_request(track_quorum(), packet("req_lib_quorum_trackstart", 1).int("track_flags", 2));
    assert_request(track_shutdown(), packet("req_lib_cfg_trackstart", 10));
    assert_request(answer_to_shutdown(true), packet("req_lib_cfg_replytoshutdown", 4).int("response", 1));
    assert_request(shut_down_now(), packet("req_lib_cfg_tryshutdown", 3).int("flags", 2));
}

#[test]
fn responses_are_parsed() {
    let local = packet("res_lib_cpg_local_get", 7).int("header.error", 6).int("local_nodeid", 258).build();
    assert_eq!((Packet(&local).error(), Packet(&local).node_id()), (Some(TRY_AGAIN), Some(258)));
    for provider in [0, 1] {
        let response = packet("res_lib_quorum_gettype", 4).int("quorum_type", provider).build();
        assert_eq!(Packet(&response).has_quorum_provider(), provider == 1);
    }
    let iteration = packet("res_lib_cmap_iter_init", 4).int("iter_handle", 1 << 40).build();
    assert_eq!(Packet(&iteration).iteration(), Some(1 << 40));
    assert_eq!(Packet(&keyed("res_lib_cmap_iter_next", 5).build()).key(), Some("a.b"));
}

#[test]
fn cmap_values_are_parsed_in_their_own_width() {
    let parse = |kind, value: &[u8]| {
        let response = packet("res_lib_cmap_get", 2).int("type", kind).int("value_len", value.len() as u64);
        Packet(&response.bytes("value", value).build()).value()
    };
    for (kind, value, expected) in [
        (1, &(-2i8).to_ne_bytes()[..], "-2"),
        (2, &[200], "200"),
        (3, &(-300i16).to_ne_bytes(), "-300"),
        (4, &65_000u16.to_ne_bytes(), "65000"),
        (5, &(-70_000i32).to_ne_bytes(), "-70000"),
        (6, &1u32.to_ne_bytes(), "1"),
        (7, &(-5i64).to_ne_bytes(), "-5"),
        (8, &(1u64 << 63).to_ne_bytes(), "9223372036854775808"),
        (9, &2.5f32.to_ne_bytes(), "2.5"),
        (10, &0.25f64.to_ne_bytes(), "0.25"),
        (11, b"n1\0", "n1"),
    ] {
        assert_eq!(parse(kind, value).as_deref(), Some(expected));
    }
    assert_eq!((parse(6, &[1, 0]), parse(12, b"binary")), (None, None));
}

#[test]
fn membership_events_are_parsed() {
    let process = |node, pid, reason| Process { node, pid, reason };
    let all = [process(1, 70, 0), process(2, 80, 0), process(3, 90, 5), process(2, 80, 1)];
    let address = |process: &Process| {
        let address = CStruct::new("mar_cpg_address_t").int("nodeid", process.node.into());
        address.int("pid", process.pid.into()).int("reason", process.reason.into()).build()
    };
    let change = |members| {
        packet("res_lib_cpg_confchg_callback", 4)
            .int("member_list_entries", members)
            .int("left_list_entries", 1)
            .int("joined_list_entries", 1)
            .bytes("member_list", &all.iter().flat_map(address).collect::<Vec<_>>())
    };
    let expected =
        GroupEvent::Processes { members: all[..2].to_vec(), left: vec![all[2]], joined: vec![all[3]] };
    assert_event(change(2), expected);
    assert_eq!(Packet(&change(u32::MAX.into()).build()).group_event(), None);

    let ring = packet("res_lib_cpg_totem_confchg_callback", 13)
        .int("ring_id.nodeid", 1)
        .int("ring_id.seq", 12)
        .int("member_list_entries", 2)
        .bytes("member_list", &[1u32, 3].map(u32::to_ne_bytes).concat());
    assert_event(ring, GroupEvent::Ring { ring: 12, nodes: vec![1, 3] });

    let quorum = packet("res_lib_quorum_notification", 3).int("quorate", 1).int("ring_seq", 12).build();
    assert_eq!(Packet(&quorum).quorum_event(), Some((12, true)));
}

#[test]
fn message_events_are_parsed() {
    let text = |name, id| packet(name, id).int("nodeid", 3).int("pid", 70).bytes("message", b"text");
    let whole = text("res_lib_cpg_deliver_callback", 5).int("msglen", 4);
    assert_event(whole, GroupEvent::Message { node: 3, pid: 70, data: b"text" });
    let piece =
        text("res_lib_cpg_partial_deliver_callback", 17).int("msglen", 9).int("fraglen", 4).int("type", 2);
    assert_event(piece, GroupEvent::Piece { node: 3, pid: 70, whole: 9, part: Part::Middle, data: b"text" });
}
