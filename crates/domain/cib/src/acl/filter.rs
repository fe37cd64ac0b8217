// SPDX-License-Identifier: GPL-2.0-or-later
//! Filters a CIB down to the parts that a user may read.

use super::Acl;
use super::marks::{Marks, Rights, Verdict};
use super::secrets::Masker;
use xml::{Element, Node};

/// Returns the readable parts of a tree, or `None` if there are none. Unreadable ancestors of readable
/// elements keep only their `id`. Fully readable subtrees are shared with the original.
pub(crate) fn filter(acl: &Acl, root: &Element) -> Option<Element> {
    filter_knowing(acl, root, &[root])
}

/// Like [`filter`], with the CIBs whose operation history tells which parameters are secret.
pub(super) fn filter_knowing(acl: &Acl, root: &Element, known: &[&Element]) -> Option<Element> {
    let reading = acl.for_reading();
    if reading.is_empty() {
        return None;
    }
    let (marks, masker) = (Marks::of(&reading, root), Masker::of(acl, known));
    Filter { marks, masker, chain: Vec::new(), path: Vec::new() }.element(root, Rights::default())
}

struct Filter<'a> {
    marks: Marks<'a>,
    masker: Option<Masker<'a>>,
    chain: Vec<&'a Element>,
    path: Vec<usize>,
}

impl<'a> Filter<'a> {
    // Recursion is bounded by the depth that the parser accepts.
    fn element(&mut self, element: &'a Element, above: Rights) -> Option<Element> {
        self.chain.push(element);
        let rights = above.below(self.marks.on(&self.chain, &self.path));
        let readable = rights.read == Verdict::Allowed;
        let mut whole = readable || element.attributes().iter().all(|attribute| **attribute.name() == *"id");
        // A mask in what the user may write could be written back.
        let is_masked = self.masker.is_some() && rights.write != Verdict::Allowed;
        let mut readable_below = false;
        let mut children: Vec<Node> = Vec::new();
        for (at, node) in element.children().iter().enumerate() {
            // Comments and text go with the element they are in.
            let Node::Element(child) = node else {
                let masked = is_masked.then(|| Masker::remark(node)).flatten();
                whole &= masked.is_none();
                children.push(masked.unwrap_or_else(|| node.clone()));
                continue;
            };
            self.path.push(at);
            match self.element(child, rights) {
                Some(seen) => {
                    readable_below = true;
                    whole &= seen.ptr_eq(child);
                    children.push(Node::Element(seen));
                }
                None => whole = false,
            }
            self.path.pop();
        }
        self.chain.pop();
        if !readable && !readable_below {
            return None;
        }
        let masker = self.masker.as_ref().filter(|_| is_masked && readable);
        let masks = masker.map(|masker| masker.attributes(element, &self.chain)).unwrap_or_default();
        if whole && masks.is_empty() {
            return Some(element.clone());
        }
        let mut seen = Element::new(element.name_shared().clone());
        seen.replace_attrs(element);
        masks.into_iter().for_each(|(name, value)| seen.set_attr(name, value));
        if !readable {
            seen.retain_attrs(|attribute| **attribute.name() == *"id");
        }
        Some(seen.with_children(children))
    }
}
