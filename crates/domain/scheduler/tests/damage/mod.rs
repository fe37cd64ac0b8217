// SPDX-License-Identifier: GPL-2.0-or-later
//! Deterministic mutations that produce malformed CIBs.

use rng::Rng;
use xml::{Element, Node};

const ODD_VALUES: [&str; 14] = [
    "",
    "-1",
    "99999999999999999999",
    "INFINITY",
    "-INFINITY",
    "true",
    "false",
    "n1",
    "web",
    "g",
    "stop",
    "P1Y",
    "ä:0",
    "web_start_0",
];

/// Applies one random mutation: changes or removes an attribute, or removes or duplicates an element.
pub fn damage(element: &mut Element, rng: &mut Rng) {
    let children = element.children().len();
    if children > 0 && rng.below(4) > 0 {
        let index = rng.below(children);
        match rng.below(12) {
            0 => {
                element.remove(index);
            }
            1 => {
                let copy: Node = element.children().get(index).unwrap().clone();
                element.push(copy);
            }
            _ => {
                if let Some(child) = element.element_at_mut(index) {
                    damage(child, rng);
                }
            }
        }
        return;
    }
    let attributes = element.attributes().len();
    if attributes > 0 {
        let name = element.attributes().get(rng.below(attributes)).unwrap().name().clone();
        if rng.below(3) == 0 {
            element.remove_attr(&name);
        } else {
            element.set_attr(name, ODD_VALUES[rng.below(ODD_VALUES.len())]);
        }
    }
}
