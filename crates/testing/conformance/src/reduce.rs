// SPDX-License-Identifier: GPL-2.0-or-later
//! Minimizes a CIB that reproduces a difference.

use xml::{Element, Node};

/// Removes elements, outermost first, as long as `shows` stays true.
pub fn reduce(cib: &Element, shows: &mut dyn FnMut(&Element) -> bool) -> Element {
    let mut smallest = cib.clone();
    loop {
        let before = size(&smallest);
        let mut at = vec![Vec::new()];
        // Breadth first: try a whole node state before its operations.
        while !at.is_empty() {
            let mut below = Vec::new();
            for path in at {
                children(&mut smallest, &path, shows);
                let count = find(&mut smallest, &path).map_or(0, |element| element.children().len());
                below.extend((0..count).map(|index| [path.as_slice(), &[index]].concat()));
            }
            at = below;
        }
        if size(&smallest) == before {
            return smallest;
        }
    }
}

fn size(cib: &Element) -> usize {
    cib.descendants().count()
}

fn find<'a>(cib: &'a mut Element, path: &[usize]) -> Option<&'a mut Element> {
    path.iter().try_fold(cib, |element, &index| element.element_at_mut(index))
}

/// Tries to remove an element's children in shrinking chunks: all, halves, quarters, down to single ones.
fn children(smallest: &mut Element, path: &[usize], shows: &mut dyn FnMut(&Element) -> bool) {
    let mut many = find(smallest, path).map_or(0, |element| element.children().len());
    while many > 0 {
        let mut begin = 0;
        loop {
            let mut fewer = smallest.clone();
            let Some(element) = find(&mut fewer, path) else { return };
            let all: Vec<Node> = element.children().to_vec();
            if begin >= all.len() {
                break;
            }
            let end = (begin + many).min(all.len());
            element.set_children(all[..begin].iter().chain(&all[end..]).cloned());
            if shows(&fewer) {
                *smallest = fewer;
            } else {
                begin = end;
            }
        }
        many /= 2;
    }
}
