// SPDX-License-Identifier: GPL-2.0-or-later
//! Examples of each kind of conflict, and the laws of the merge on random edits.

use super::*;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use std::collections::BTreeMap;

fn configuration(resources: &str, constraints: &str) -> Element {
    let text = format!(
        "<configuration><resources>{resources}</resources><constraints>{constraints}</constraints></configuration>"
    );
    xml::parse(&text).unwrap()
}

fn conflicts([base, current, proposed]: [Element; 3]) -> String {
    let conflicts = merge(&base, &current, &proposed).unwrap_err();
    conflicts.iter().map(Conflict::to_string).collect::<Vec<_>>().join("\n")
}

fn group(members: &str) -> Element {
    let members: String = members.chars().map(|id| format!("<primitive id='{id}'/>")).collect();
    configuration(&format!("<group id='g'>{members}</group>"), "")
}

fn order_set(members: &str) -> Element {
    let members: String = members.chars().map(|id| format!("<resource_ref id='{id}'/>")).collect();
    configuration("", &format!("<rsc_order id='o'><resource_set id='s'>{members}</resource_set></rsc_order>"))
}

/// The resource `web` with a set of meta-attributes, each written `ID NAME VALUE`.
fn web(pairs: &[&str]) -> Element {
    let pair = |text: &&str| {
        let words: Vec<&str> = text.split(' ').collect();
        format!("<nvpair id='{}' name='{}' value='{}'/>", words[0], words[1], words[2])
    };
    let pairs: String = pairs.iter().map(pair).collect();
    let set =
        if pairs.is_empty() { pairs } else { format!("<meta_attributes id='m'>{pairs}</meta_attributes>") };
    configuration(&format!("<primitive id='web'>{set}</primitive>"), "")
}

#[test]
fn the_order_of_members_is_merged() {
    for [base, current, proposed, expected] in [
        ["abc", "abc", "cab", "cab"],
        ["abc", "abcx", "bac", "bacx"],
        ["ab", "ba", "abx", "bax"],
        ["ab", "abx", "aby", "abxy"],
        ["abc", "ac", "abxc", "axc"],
    ] {
        for list in [group, order_set] {
            assert_eq!(merge(&list(base), &list(current), &list(proposed)), Ok(list(expected)), "{expected}");
        }
    }
}

#[test]
fn contradicting_orders_are_conflicts() {
    for case in [["abc", "bac", "acb"], ["ab", "ba", "axb"], ["ab", "xab", "abx"]] {
        assert!(
            conflicts(case.map(group))
                .starts_with("group g: the cluster and this change disagree on the order of")
        );
        assert!(conflicts(case.map(order_set)).starts_with("resource_set s: "));
    }
}

#[test]
fn sets_come_and_go_with_their_pairs() {
    assert_eq!(merge(&web(&[]), &web(&["a x 1"]), &web(&["b y 2"])), Ok(web(&["a x 1", "b y 2"])));
    assert_eq!(merge(&web(&["a x 1"]), &web(&["a x 1", "b y 2"]), &web(&[])), Ok(web(&["b y 2"])));
    assert_eq!(merge(&web(&["a x 1"]), &web(&[]), &web(&["a x 1", "b y 2"])), Ok(web(&["b y 2"])));
}

#[test]
fn conflicts_name_their_element() {
    let resources = |text: &str| configuration(text, "");
    let grouped = |id: &str| resources(&format!("<group id='{id}'><primitive id='web'/></group>"));
    for (case, expected) in [
        (
            [web(&["a x 1"]), web(&["a x 2"]), web(&["a x 3"])],
            "x (nvpair a) in primitive web: value is now '2' in the cluster, and '3' in this change",
        ),
        (
            [web(&[]), web(&["a x 1"]), web(&["b x 2"])],
            "primitive web: the cluster and this change set x to different values",
        ),
        (
            [web(&[]), web(&["a x 1"]), resources("")],
            "primitive web: it was changed in the cluster, and this change deletes it",
        ),
        (
            [web(&[]), resources(""), web(&["a x 1"])],
            "primitive web: it was deleted in the cluster, and this change modifies it",
        ),
        (
            [resources(""), web(&["a x 1"]), web(&["b y 2"])],
            "primitive web: the cluster and this change add it with different content",
        ),
        (
            [
                web(&[]),
                resources(""),
                configuration("<primitive id='web'/>", "<rsc_location id='l' rsc='web'/>"),
            ],
            "rsc_location l: it refers to web, which the other side deletes",
        ),
        (
            [web(&[]), grouped("g"), grouped("h")],
            "primitive web: the cluster and this change put this ID in different places",
        ),
        (
            [web(&[]), resources(""), grouped("g")],
            "primitive web: one side deletes it, and the other moves it",
        ),
    ] {
        assert_eq!(conflicts(case), expected);
    }
}

#[test]
fn comments_are_merged_and_the_order_of_attributes_is_no_change() {
    let [base, current, proposed, expected] = [
        "<!--old--><primitive id='a' type='t'/>",
        "<!--old--><primitive id='a' type='t'/><!--theirs-->",
        "<!--mine--><primitive type='t' id='a'/>",
        "<!--mine--><primitive id='a' type='t'/><!--theirs-->",
    ]
    .map(|text| configuration(text, ""));
    assert_eq!(merge(&base, &current, &proposed), Ok(expected));
}

/// Groups by ID, each with its members and their `value`.
type Model = BTreeMap<u8, Vec<(u8, u8)>>;

/// An edit, as (kind, group, position, argument).
type Edit = (u8, u8, usize, u8);

fn base_model() -> Model {
    (0..3).map(|group| (group, (0..4).map(|member| (member, 0)).collect())).collect()
}

fn edited(mut model: Model, edits: &[Edit]) -> Model {
    for &(kind, group, position, argument) in edits {
        let Some(members) = model.get_mut(&group).filter(|members| members.len() > 1) else { continue };
        let position = position % members.len();
        match kind {
            0..=3 => members[position].1 = argument,
            4..=6 if members.iter().all(|member| member.0 != 4 + argument) => {
                members.insert(position, (4 + argument, 0))
            }
            7 | 8 => _ = members.remove(position),
            9 | 10 => {
                let member = members.remove(position);
                members.insert(usize::from(argument) % (members.len() + 1), member);
            }
            11 => drop(model.remove(&group)),
            _ => {}
        }
    }
    model
}

fn rendered(model: &Model) -> Element {
    let groups = model.iter().map(|(group, members)| {
        let members: String = members
            .iter()
            .map(|(id, value)| format!("<primitive id='g{group}-{id}' value='{value}'/>"))
            .collect();
        format!("<group id='g{group}'>{members}</group>")
    });
    configuration(&groups.collect::<String>(), "")
}

/// Returns the `value` of each member.
fn values(configuration: &Element) -> BTreeMap<&str, &str> {
    configuration.descendants().filter_map(|element| element.id().zip(element.attr("value"))).collect()
}

/// Returns whether one member precedes another; `None` if either is missing.
fn precedes(configuration: &Element, first: &str, second: &str) -> Option<bool> {
    let position = |id| configuration.descendants().position(|element| element.id() == Some(id));
    Some(position(first)? < position(second)?)
}

fn edits() -> impl Strategy<Value = Vec<Edit>> {
    prop::collection::vec((0..12u8, 0..3u8, 0..8usize, 0..4u8), 0..4)
}

proptest! {
    #![proptest_config(Config { cases: 1500, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    #[test]
    fn the_changes_of_both_sides_survive_and_a_second_merge_does_nothing(theirs in edits(), mine in edits()) {
        let [base, current, proposed] = [&[][..], &theirs, &mine].map(|edits| rendered(&edited(base_model(), edits)));
        let merged = match merge(&base, &current, &proposed) {
            Ok(merged) => merged,
            Err(conflicts) => {
                // A conflict names a group, or a member of one, that both sides edited.
                for conflict in conflicts {
                    let id = conflict.id.unwrap();
                    let touches = |edits: &[Edit]| edits.iter().any(|edit| id.starts_with(&format!("g{}", edit.1)));
                    prop_assert!(touches(&theirs) && touches(&mine), "{id}");
                }
                return Ok(());
            }
        };
        prop_assert_eq!(merge(&base, &merged, &proposed), Ok(merged.clone()));
        let [was, is, wanted, result] = [&base, &current, &proposed, &merged].map(values);
        for id in was.keys().chain(is.keys()).chain(wanted.keys()).chain(result.keys()) {
            let changed: Vec<_> = [&is, &wanted].iter().map(|side| side.get(id)).filter(|value| *value != was.get(id)).collect();
            prop_assert!(changed.iter().all(|value| *value == result.get(id)), "{id} in {merged}");
            prop_assert!(!changed.is_empty() || result.get(id) == was.get(id), "{id} in {merged}");
        }
        for (first, second) in result.keys().flat_map(|first| result.keys().map(move |second| (first, second))) {
            for side in [&current, &proposed] {
                let chosen = precedes(side, first, second).filter(|&order| Some(order) != precedes(&base, first, second));
                prop_assert!(chosen.is_none() || chosen == precedes(&merged, first, second), "{first} {second} in {merged}");
            }
        }
    }

    #[test]
    fn a_change_of_one_side_is_taken_as_it_is(edits in edits()) {
        let (base, changed) = (rendered(&base_model()), rendered(&edited(base_model(), &edits)));
        prop_assert_eq!(merge(&base, &base, &changed), Ok(changed.clone()));
        prop_assert_eq!(merge(&base, &changed, &base), Ok(changed.clone()));
    }

    #[test]
    fn an_undo_keeps_later_changes_of_other_groups(mut first in edits(), mut later in edits()) {
        first.retain(|edit| edit.1 == 0);
        later.retain(|edit| edit.1 != 0);
        let after = edited(base_model(), &first);
        let undone = merge(&rendered(&after), &rendered(&edited(after, &later)), &rendered(&base_model()));
        prop_assert_eq!(undone, Ok(rendered(&edited(base_model(), &later))));
    }
}
