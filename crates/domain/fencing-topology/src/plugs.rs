// SPDX-License-Identifier: GPL-2.0-or-later
//! The plugs by which a fence device knows its targets.

use std::collections::BTreeMap;

/// Splits a `pcmk_host_map` such as `n1:1;n2=2` into pairs at semicolons and whitespace. A backslash escapes a
/// separator.
pub fn host_pairs(text: &str) -> Vec<String> {
    let (mut pairs, mut pair) = (Vec::new(), String::new());
    let is_separator = |c: char| matches!(c, ';' | ' ' | '\t' | '\n');
    let mut rest = text.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '\\' if rest.peek().is_some_and(|next| is_separator(*next)) => pair.extend(rest.next()),
            c if is_separator(c) => pairs.push(std::mem::take(&mut pair)),
            c => pair.push(c),
        }
    }
    pairs.push(pair);
    pairs.retain(|pair| !pair.is_empty());
    pairs
}

pub fn host_and_plug(pair: &str) -> Option<(&str, &str)> {
    pair.split_once([':', '=']).filter(|(node, plug)| !node.is_empty() && !plug.is_empty())
}

/// Parses a `pcmk_host_map` into plugs by node name.
pub fn host_map(text: &str) -> BTreeMap<String, String> {
    let pairs = host_pairs(text);
    let named = pairs.iter().filter_map(|pair| host_and_plug(pair));
    named.map(|(node, plug)| (node.to_owned(), plug.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plugs_may_have_blanks_in_their_names() {
        let map = host_map("n1:7; n2=8,9\tn3:old\\ rack\\;1 n4:DOMAIN\\vm n5: :6");
        let expected = [("n1", "7"), ("n2", "8,9"), ("n3", "old rack;1"), ("n4", "DOMAIN\\vm")];
        assert_eq!(map, expected.map(|(node, plug)| (node.to_owned(), plug.to_owned())).into());
    }
}
