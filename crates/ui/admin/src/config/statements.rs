// SPDX-License-Identifier: GPL-2.0-or-later
//! Writes configurations and their differences in crmsh's syntax.

use super::document::Document;
use cib_client::crmsh::{self, CrmshError};
use diagnostics::Failure;
use merge::secrets::SecretNames;
use model::ExitCode;
use operations::listed;
use std::collections::BTreeSet;
use xml::Element;

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Syntax {
    Xml,
    Crm,
}

fn failure(error: CrmshError) -> Failure {
    Failure::new(error.exit_code(), error)
}

/// Fails if the text would not restore all elements: crmsh leaves out the kinds that it does not know.
pub(super) fn of(cib: &Element) -> Result<String, Failure> {
    let configuration = Document::new(cib, cib).configuration;
    let text = crmsh::show(&configuration).map_err(failure)?;
    let restored = crmsh::read(&text, None).map_err(failure)?;
    let present: BTreeSet<&str> = restored.descendants().filter_map(Element::id).collect();
    // crmsh gives fencing levels new IDs, and drops empty sets.
    let counts = |it: &&Element| {
        it.name() != "fencing-level"
            && (it.attributes().into_iter().count() > 1 || it.first_element().is_some())
    };
    let objects = configuration.elements().flat_map(Element::elements).filter(counts);
    let lost: Vec<&str> = objects.filter_map(Element::id).filter(|id| !present.contains(id)).collect();
    if lost.is_empty() {
        return Ok(text);
    }
    Err(Failure::new(
        ExitCode::DATAERR,
        format_args!("this crmsh cannot write {}; use --syntax xml", listed(lost)),
    ))
}

/// Returns the lines of the statements that only one side has, after `-` or `+`.
pub(super) fn difference(
    from: &Document,
    to: &Document,
    secrets: &SecretNames,
) -> Result<Vec<String>, Failure> {
    let (old, new) = (split(&from.configuration)?, split(&to.configuration)?);
    let mut lines = Vec::new();
    for (sign, document, own, other) in [('-', from, &old, &new), ('+', to, &new, &old)] {
        let mut masked = document.configuration.clone();
        secrets.mask(&mut masked);
        let other = BTreeSet::from_iter(other);
        // The real statements are compared, so that a changed password shows.
        for (_, shown) in own.iter().zip(split(&masked)?).filter(|(real, _)| !other.contains(real)) {
            lines.extend(shown.lines().map(|line| format!("{sign} {}", line.replace('\t', "    "))));
        }
    }
    Ok(lines)
}

fn split(configuration: &Element) -> Result<Vec<String>, Failure> {
    let text = crmsh::show(configuration).map_err(failure)?;
    Ok(Vec::from_iter(text.lines())
        .split_inclusive(|line| !line.ends_with('\\'))
        .map(|lines| lines.join("\n"))
        .collect())
}
