// SPDX-License-Identifier: GPL-2.0-or-later
//! The reports for a CIB in memory, exactly as the commands print them with `--output-as=json`.
//! Errors are part of the report, under `status`.

use crate::explain::{Knowledge, Query, Watched};
use crate::plan::Status;
use crate::{Document, usable};
use diagnostics::Failure;
use model::ExitCode;
use output::{Format, Output, Style, request};

use std::ffi::OsString;
use xml::Element;

/// Returns the report of `systole explain`; without a resource, the overview.
pub fn explain(cib: &Element, resource: Option<&str>, node: Option<&str>, tries: usize) -> String {
    explain_with(cib, resource, node, tries, &Watched::default())
}

/// Like [`explain`], for a running cluster. The caller shows what the DC is waiting for.
pub fn explain_with(
    cib: &Element,
    resource: Option<&str>,
    node: Option<&str>,
    tries: usize,
    watched: &Watched,
) -> String {
    let mut arguments = vec![format!("--tries={tries}")];
    arguments.extend(node.map(|node| format!("--on={node}")));
    arguments.extend(resource.into_iter().flat_map(|name| ["--".to_owned(), name.to_owned()]));
    let query = Query { resource, node, action: None, tries };
    render("explain", &arguments, |out| {
        crate::explain::report(
            &usable(cib, out)?,
            watched.sight,
            &query,
            Knowledge::Watched(watched),
            Style::default(),
            out,
        )
    })
}

/// Returns the report of `systole plan`. `new` is a configuration section, or a copy of `old` that a command has
/// changed, possibly in its status.
pub fn plan(old: &Element, new: Element, is_filtered: bool) -> String {
    render("plan", &[], |out| {
        crate::plan::predict(old, new, Status::OfNew, is_filtered, Style::default(), out)?.emit(out)
    })
}

/// Returns the report of `systole lint`.
pub fn lint(cib: &Element, is_filtered: bool) -> String {
    let document = Document { tree: cib.clone(), text: None, is_filtered };
    render("lint", &[], |out| crate::lint::report(&document, None, &[], Style::default(), out))
}

/// Captures a report. `arguments` only fill its `request` field, which holds the equivalent command line.
fn render(
    program: &str,
    arguments: &[String],
    report: impl FnOnce(&mut Output<'_>) -> Result<ExitCode, Failure>,
) -> String {
    let mut command = vec![OsString::from(program), "--output-as=json".into()];
    command.extend(arguments.iter().map(OsString::from));
    let (mut json, mut log) = (Vec::new(), std::io::sink());
    let mut out = Output::new(program, &request::quoted(&command), Format::Json, false, &mut json, &mut log);
    let result = report(&mut out);
    out.finish(result);
    String::from_utf8_lossy(&json).into_owned()
}
