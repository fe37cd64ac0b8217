// SPDX-License-Identifier: GPL-2.0-or-later
//! Configurations in crmsh's syntax.
//!
//! The installed crmsh parses and prints single statements, and nothing more: its editor drops and redirects parts of a
//! configuration without a word. We split the file, build the configuration from one element for each statement, and
//! read back whatever we write.

mod align;
mod assemble;
mod identifiers;
mod object;
mod parse;
mod python;
mod text;
mod write;

pub(crate) use text::{Likeness, likeness};
pub use write::{show, statements};

use crate::as_cib;
use ::cib::schema::SchemaVersion;
use merge::without_managed;
use model::{CompatLevel, ExitCode};
use std::io;
use xml::Element;

/// The size of a file in this syntax, in bytes: some 20,000 resources.
pub(crate) const BYTES_MAX: u64 = 4 << 20;

#[derive(Debug, thiserror::Error)]
pub enum CrmshError {
    #[error("crmsh's syntax needs crmsh, which is not installed; install it, or use XML")]
    NotInstalled,
    #[error("crmsh's syntax needs crmsh 4.4 or later; upgrade it, or use XML")]
    Unsupported,
    #[error("cannot run crmsh: {}", diagnostics::os_error_text(.0))]
    Run(#[from] io::Error),
    #[error("crmsh has not converted the configuration within {0} s; use XML")]
    TimedOut(u64),
    /// Python's own message is left out, because it may quote a secret.
    #[error("crmsh has failed to convert the configuration; use XML")]
    Crashed,
    #[error("line {line}: {problem}")]
    Statement { line: usize, problem: String },
    #[error("crmsh's syntax cannot hold this configuration ({0}); use --syntax xml")]
    Unwritable(String),
}

impl CrmshError {
    fn at(line: usize, problem: impl ToString) -> CrmshError {
        CrmshError::Statement { line, problem: problem.to_string() }
    }

    pub fn exit_code(&self) -> ExitCode {
        match self {
            CrmshError::NotInstalled | CrmshError::Unsupported | CrmshError::Run(_) => {
                ExitCode::NOT_INSTALLED
            }
            CrmshError::TimedOut(_) => ExitCode::TIMEOUT,
            CrmshError::Crashed | CrmshError::Statement { .. } | CrmshError::Unwritable(_) => {
                ExitCode::DATAERR
            }
        }
    }
}

/// Returns the `<configuration>` that `text` describes. What the syntax does not state is taken from the CIB `current`:
/// the IDs and the order of elements, masked secrets, the settings that the cluster maintains, and the nodes that the
/// text leaves out.
pub fn read(text: &str, current: Option<&Element>) -> Result<Element, CrmshError> {
    let empty = Element::new("configuration")
        .with_children(["crm_config", "nodes", "resources", "constraints"].map(Element::new));
    let whole = current.and_then(|cib| cib.child("configuration"));
    let own = whole.map_or(empty, without_managed);
    let objects = parse::objects(&text::split(text)?, &own)?;
    let stated = assemble::configuration(objects, &own)?;
    let stated = in_schema(stated, current.and_then(|cib| cib.attr("validate-with")?.parse().ok()));
    let Some(whole) = whole else { return Ok(stated) };
    let stated = without_managed(&stated);
    Ok(merge::merge(&own, whole, &stated).unwrap_or(stated))
}

/// Upgrades what an old crmsh writes, such as `<master>`, if the schema does not allow it.
fn in_schema(configuration: Element, schema: Option<SchemaVersion>) -> Element {
    let cib = as_cib(configuration.clone());
    let fits: Option<SchemaVersion> = cib.attr("validate-with").and_then(|name| name.parse().ok());
    if fits >= schema {
        return configuration;
    }
    ::cib::upgrade::upgrade(&cib, schema, CompatLevel::NEWEST)
        .cib
        .child("configuration")
        .cloned()
        .unwrap_or(configuration)
}
