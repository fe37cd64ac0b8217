// SPDX-License-Identifier: GPL-2.0-or-later
//! The edits, on files in the styles of pcs and crmsh.

use crate::{Conf, Entry};

const PAIR: &str = "totem {| config_version: 4|}|nodelist {| # first| node {|  ring0_addr: a|  nodeid: 1| }|| node {|  \
                    ring0_addr: b|  nodeid: 2| }|}|quorum {| provider: corosync_votequorum| two_node: 1|}|";

fn conf(text: &str) -> Conf {
    Conf::new(text.replace('|', "\n"))
}

fn third() -> Entry {
    Entry { id: 3, name: Some("c".into()), addresses: [(0, "10.0.0.3".into())].into(), votes: None }
}

#[test]
fn a_third_node_ends_two_node_and_its_removal_restores_the_file() {
    let grown = conf(PAIR).with_entry(&third());
    assert_eq!((grown.entries().last(), grown.has_quorum_flag("two_node")), (Some(&third()), false));
    assert_eq!(grown.with_entry(&third()), grown);
    assert_eq!(grown.without_entry(3), conf(PAIR));
    assert_eq!(conf(PAIR).without_entry(3), conf(PAIR));
}

#[test]
fn expected_votes_follow_the_node_list() {
    let grown = conf(&PAIR.replace("two_node", "expected_votes: 2| two_node")).with_entry(&third());
    assert_eq!(grown.value(&["quorum"], "expected_votes"), Some("3"));
    assert_eq!(grown.without_entry(1).value(&["quorum"], "expected_votes"), Some("2"));
}

#[test]
fn a_quorum_device_or_tie_breaker_excludes_two_node() {
    for setting in ["device {| model: net| }", "auto_tie_breaker: 1"] {
        let pair = conf(&PAIR.replace("two_node: 1", setting));
        assert_eq!(pair.with_entry(&third()).without_entry(3), pair);
    }
}

#[test]
fn addresses_are_replaced_added_and_deleted() {
    let edited = conf(PAIR).with_address(2, 0, Some("fd00::2")).with_address(2, 1, Some("d"));
    assert_eq!(
        edited,
        conf(&PAIR.replace("addr: b|  nodeid: 2", "addr: fd00::2|  nodeid: 2|  ring1_addr: d"))
    );
    assert_eq!(Vec::from_iter(edited.without_link(0).entries().iter().map(|it| it.addresses.len())), [0, 1]);
}

#[test]
fn a_link_loses_its_section_while_it_has_no_address() {
    let tuned = conf(
        "totem {| interface {|  mcastport: 7000| }|}|nodelist {| node {|  nodeid: 1|  ring0_addr: a| }|}|",
    );
    let absent = tuned.without_link(0);
    assert_eq!((tuned.port(0), absent.port(0), tuned.without_link(1).port(0)), (7000, 5405, 7000));
    assert_eq!(absent.without_link(0).with_address(1, 0, Some("a")), tuned);
}

#[test]
fn layout_and_version_make_no_difference() {
    let next = conf(&PAIR.replace(" # first|", "")).with_next_version();
    assert!(next.version() == 5 && next.is_like(&conf(PAIR)));
    assert!(!next.with_address(1, 0, Some("z")).is_like(&conf(PAIR)));
}

#[test]
fn the_loaded_list_is_ordered_by_id() {
    let keys = [("0.nodeid", "7"), ("1.nodeid", "3"), ("1.name", "c"), ("1.ring0_addr", "10.0.0.3")];
    let loaded = keys.map(|(key, value)| (format!("nodelist.node.{key}"), value.to_owned())).into();
    assert_eq!(Entry::all_loaded(&loaded), [third(), Entry { id: 7, ..Entry::default() }]);
}

#[test]
fn settings_of_totem_are_replaced_or_added_in_their_own_sections() {
    let old =
        conf("totem {| # token: 1 {| token : 3000| interface {|  ringnumber: 1| }|}|other {| token: 5|}");
    let keys = [(None, "token"), (None, "hold"), (Some(0), "a"), (Some(0), "b"), (Some(1), "a")];
    assert_eq!(
        keys.into_iter().fold(old, |conf, (link, name)| conf.with_totem_setting(link, name, "9")),
        conf(
            "totem {| # token: 1 {| token: 9| interface {|  ringnumber: 1|  a: 9| }| hold: 9| \
             interface {|  linknumber: 0|  a: 9|  b: 9| }|}|other {| token: 5|}|"
        )
    );
}
