// SPDX-License-Identifier: GPL-2.0-or-later
//! The nature of settings by author and place.

use super::*;

/// Each argument is empty or `NAME=VALUE`: an attribute of the node n1, and a meta-attribute of the resource `db`.
fn configuration(attribute: &str, meta: &str) -> Element {
    let set = |tag: &str, pair: &str| {
        let set = |(name, value)| {
            format!("<{tag} id='{tag}'><nvpair id='{name}' name='{name}' value='{value}'/></{tag}>")
        };
        pair.split_once('=').map(set).unwrap_or_default()
    };
    let (attribute, meta) = (set("instance_attributes", attribute), set("meta_attributes", meta));
    let text = format!(
        "<configuration><nodes><node id='1' uname='n1'>{attribute}</node></nodes>\
         <resources><primitive id='db'>{meta}</primitive></resources></configuration>"
    );
    xml::parse(&text).unwrap()
}

#[test]
fn the_author_decides_and_else_the_place() {
    let (old, new) = (configuration("", ""), configuration("site=a", "mark=1"));
    let mut authors = Authors::default();
    for (author, expected) in [
        (Some(Author::Person), &[][..]),
        (None, &[Nature::PresumedState]),
        (Some(Author::Agent), &[Nature::State; 2]),
        (Some(Author::Person), &[Nature::State; 2]),
    ] {
        authors.record(&old, &new, author);
        assert!(changed(&old, &new, &authors).iter().map(|it| &it.nature).eq(expected), "{author:?}");
        assert_eq!(is_same_intent(&old, &new, &authors), expected.len() == 2);
    }
    assert_eq!(Authors::from_xml(&authors.to_xml().unwrap()), authors);
}

#[test]
fn settings_that_are_set_aside_survive_a_merge_but_not_their_resource() {
    let current = configuration("data=stale", "maintenance=true");
    let restored = |mut goal: Element| {
        let mut base = current.clone();
        set_aside(&mut base, &mut goal, &Authors::default(), |it| it.nature.is_state() || it.ends_mode);
        crate::merge(&base, &current, &goal).unwrap()
    };
    assert_eq!(restored(configuration("", "")), current);
    assert_eq!(restored(configuration("data=sync", "maintenance=false")), current);
    let mut emptied = current.clone();
    emptied.child_or_insert("resources").clear();
    assert_eq!(restored(emptied.clone()), emptied);
}

#[test]
fn a_person_does_not_take_over_what_may_be_state() {
    let (old, new, mut authors) =
        (configuration("data=sync", ""), configuration("data=stale", ""), Authors::default());
    authors.record(&old, &new, Some(Author::Person));
    assert_eq!(changed(&new, &old, &authors)[0].nature, Nature::PresumedState);
}
