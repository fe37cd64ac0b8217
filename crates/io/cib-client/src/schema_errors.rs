// SPDX-License-Identifier: GPL-2.0-or-later
//! Traces the schema errors of a CIB back to the text that a user wrote, which may be only a part of that CIB.

use ::cib::schema::{self, Issue};
use std::path::Path;
use xml::Element;

/// Returns the schema errors of `result`, the CIB that an edit would produce. An error has a position if its element
/// is in `text`: a whole CIB, a section or a single element.
pub fn schema_errors(result: &Element, text: &str) -> Vec<Issue> {
    let mut issues = schema::validate(result);
    let Some(Ok(input)) = (!issues.is_empty()).then(|| xml::parse(text)) else { return issues };
    let mut places: Vec<(Vec<usize>, usize)> = issues
        .iter()
        .enumerate()
        .filter_map(|(index, issue)| Some((counterpart(result, &issue.path, &input)?, index)))
        .collect();
    // A merge may change the order, and the text is scanned once.
    places.sort();
    let wanted: Vec<_> =
        places.iter().map(|(path, index)| (path.as_slice(), issues[*index].problem.attribute())).collect();
    let positions = xml::locate_all(text, &wanted);
    for ((_, index), position) in places.iter().zip(positions) {
        issues[*index].at = position;
    }
    issues
}

/// Formats an error as `FILE:LINE:COLUMN: MESSAGE` if all of these are known.
pub fn issue_line(file: Option<&Path>, issue: &Issue) -> String {
    match (file, issue.at) {
        (Some(file), Some(at)) => {
            format!("{}:{}:{}: {}", file.display(), at.line, at.column, issue.message())
        }
        _ => issue.to_string(),
    }
}

/// Returns the path in `input` of the element that is at `path` in `result`.
fn counterpart(result: &Element, path: &[usize], input: &Element) -> Option<Vec<usize>> {
    // If the input arrived unchanged, its paths hold even among duplicates.
    if let Some(depth) = (0..=path.len()).find(|&depth| result.at(&path[..depth]) == Some(input)) {
        return Some(path[depth..].to_vec());
    }
    let element = result.at(path)?;
    let is_alike = |other: &Element| other.name() == element.name() && other.id() == element.id();
    let in_parent = path.split_last().and_then(|(&index, parent_path)| {
        let twins = result.at(parent_path)?.children().range(0..index).filter_map(xml::Node::element);
        let ordinal = twins.filter(|twin| is_alike(twin)).count();
        let mut found = counterpart(result, parent_path, input)?;
        let children = input.at(&found)?.children().iter().enumerate();
        let alike = children.filter(|(_, child)| child.element().is_some_and(is_alike));
        found.push(alike.take(ordinal + 1).last()?.0);
        Some(found)
    });
    in_parent.or_else(|| is_alike(input).then(Vec::new))
}

#[cfg(test)]
mod tests {
    use super::*;

    const BAD_OP: &str = "<primitive id='a' class='lsb' type='x'><operations>\n  <op id='m' name='monitor' intervall='5s'/>\n</operations></primitive>";

    fn places(resources: &str, text: &str) -> Vec<Option<(usize, usize)>> {
        let cib = format!(
            "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/>\
             <nodes/><resources>{resources}</resources><constraints/></configuration><status/></cib>"
        );
        let issues = schema_errors(&xml::parse(&cib).unwrap(), text);
        issues.iter().map(|issue| issue.at.map(|at| (at.line, at.column))).collect()
    }

    #[test]
    fn an_error_is_found_in_an_element_a_section_or_a_merged_part() {
        let other = "<primitive id='b' class='lsb' type='x'/>";
        let resources = format!("{other}{BAD_OP}");
        assert_eq!(places(&resources, BAD_OP)[0], Some((2, 29)));
        assert_eq!(
            places(&resources, &format!("<resources>\n<!-- new -->{BAD_OP}</resources>"))[0],
            Some((3, 29))
        );
        assert_eq!(places(&resources, "<op id='m' intervall='5s'/>")[0], Some((1, 12)));
        assert_eq!(places(&resources, other)[0], None);
    }
}
