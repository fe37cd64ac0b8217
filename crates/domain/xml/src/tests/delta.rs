// SPDX-License-Identifier: GPL-2.0-or-later
//! A delta gives its receiver what the whole tree would.

use crate::{Delta, Element, Node, parse};
use proptest::prelude::*;

/// Few names and IDs, so that two trees have much in common, and siblings are ambiguous.
fn tree() -> impl Strategy<Value = Element> {
    let tags = ["<a/>", "<b/>", "<a id='1'/>", "<a id='1' x='2'/>", "<a x='2' id='1'/>", "<a id='2'/>"];
    let leaf = prop::sample::select(tags.map(|text| parse(text).unwrap()).to_vec());
    leaf.clone().prop_recursive(4, 60, 6, move |inner| {
        let node = prop_oneof![20 => inner.prop_map(Node::from), 2 => Just(Node::Comment("c".into())), 1 => Just(Node::Text("t".into()))];
        (leaf.clone(), prop::collection::vec(node, 0..6)).prop_map(|(root, children)| root.with_children(children))
    })
}

fn received(tree: &Element) -> Element {
    parse(&tree.to_string()).unwrap()
}

proptest! {
    #[test]
    fn any_tree_is_rebuilt_from_any_other(old in tree(), new in tree()) {
        let [old, new] = [old, new].map(|tree| Element::new("root").with_child(tree));
        let Delta { skeleton, script } = Delta::between(&old, &new).unwrap();
        let rebuilt = Delta { skeleton: received(&skeleton), script }.apply(&received(&old)).unwrap();
        prop_assert_eq!(rebuilt.to_string(), received(&new).to_string());
    }

    #[test]
    fn edits_of_a_long_shared_list_are_rebuilt(
        length in 0..300_usize,
        edits in prop::collection::vec((0..4, any::<[prop::sample::Index; 2]>()), 0..8),
    ) {
        let old = Element::new("list").with_children((0..length).map(|id| Element::new("a").with_attr("id", id % 50)));
        let mut new = old.clone();
        for (kind, places) in edits {
            let [at, from] = places.map(|place| place.index(length + 1));
            match (kind, old.children().get(from)) {
                (0, _) => _ = new.remove(at),
                (1, Some(shared)) => new.insert(at, shared.clone()),
                (2, _) => _ = new.replace(at, Element::new("a").with_attr("new", from)),
                _ => new.insert(at, Element::new("a").with_attr("id", from % 50)),
            }
        }
        let base = received(&old);
        let rebuilt = Delta::between(&old, &new).unwrap().apply(&base).unwrap();
        prop_assert_eq!((&rebuilt, &base), (&new, &old));
        // A long list has an index, which must follow the edits.
        for id in (0..50).map(|id| id.to_string()) {
            let position = new.elements().position(|it| it.id() == Some(&id));
            prop_assert_eq!(rebuilt.position("a", crate::Ids::Is(&id)), position);
        }
    }

    #[test]
    fn no_script_multiplies_nodes(old in tree(), skeleton in tree(), script in "([0-3]?[-=+()é]){0,6}1\\)") {
        let most = old.descendants().count() + skeleton.descendants().count();
        let rebuilt = Delta { skeleton, script }.apply(&old);
        prop_assert!(rebuilt.is_none_or(|tree| tree.descendants().count() < most));
    }
}

#[test]
fn a_delta_has_only_the_change_and_fits_only_its_base() {
    let old = Element::new("list").with_children((0..1000).map(|id| Element::new("a").with_attr("id", id)));
    let mut new = old.clone();
    new.remove(10);
    new.element_at_mut(500).unwrap().push(Element::new("b"));
    let delta = Delta::between(&old, &new).unwrap();
    assert_eq!(delta.skeleton.to_string(), r#"<list><a id="501"><b/></a></list>"#);
    assert_eq!(delta.script, "10=1-490=1(1+1)498=1)");
    assert_eq!((delta.apply(&old).as_ref(), delta.apply(&new)), (Some(&new), None));
}
