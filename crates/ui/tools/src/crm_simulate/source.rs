// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the input CIB, and saves CIBs, transition graphs and DOT files.

use super::options::{Options, Source};
use ::cib::schema;
use cib_client::live;
use cib_client::upgrade::acceptable;
use cib_client::{
    CibLocation, DocumentError, bytes_for, bytes_of, read_file, read_pipe, replace_file, with_status,
};
use diagnostics::{Failure, os_error_text};
use graph::TransitionGraph;
use model::{ExitCode, LegacyRc};
use status::dry_run::reporter::Reporter;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use xml::Element;

/// Reads the input CIB, adds a status section if needed, and upgrades it.
pub(super) fn cib(
    options: &Options,
    input: &mut dyn Read,
    reporter: &mut Reporter<'_, '_>,
) -> Result<Element, Failure> {
    let cib = match options.source() {
        Source::Live => {
            let answer = live::query_for_scheduling(cib_client::now());
            answer.map_err(|error| Failure::new(error.exit_code(), error.to_string()))?.0
        }
        Source::File(path) => read_file(path).map_err(unreadable)?,
        Source::Pipe => read_pipe(input).map_err(unreadable)?,
    };
    let cib = with_status(cib).map_err(unreadable)?;
    if let Some(hint) = cib_client::status::hint(&cib) {
        reporter.log(output::terminal::fit_error(hint.to_owned()));
    }
    usable(&cib, reporter)
}

fn unreadable(error: DocumentError) -> Failure {
    match error {
        DocumentError::NotACib(_) => Failure::new(error.exit_code(), error),
        _ => Failure::new(error.exit_code(), "Could not read input XML: Bad input value provided")
            .with_detail(error.located_message()),
    }
}

/// Upgrades a CIB if needed, and validates it.
pub(super) fn usable(given: &Element, reporter: &mut Reporter<'_, '_>) -> Result<Element, Failure> {
    let refused = |words: String| Failure::new(ExitCode::CONFIG, words);
    let cib = acceptable(given, |line| reporter.log(line)).map_err(|refusal| refused(refusal.to_string()))?;
    if cib.attr("validate-with") != given.attr("validate-with") {
        // The upgrade has already validated the result.
        return Ok(cib);
    }
    match schema::validate(&cib).into_iter().next() {
        Some(issue) => Err(refused(format!("The configuration is not valid: {issue}"))),
        None => Ok(cib),
    }
}

/// Writes a CIB to a file.
pub(super) fn write_cib(path: &Path, cib: &Element) -> Result<(), Failure> {
    write_document(path, cib).map_err(|error| {
        let code =
            error.raw_os_error().map_or(ExitCode::CANTCREAT, |errno| LegacyRc::new(-errno).exit_code());
        Failure::new(code, format_args!("Could not create '{}': {}", path.display(), os_error_text(&error)))
    })
}

/// Writes a graph without building an XML tree, because it can be far larger than the CIB.
pub(super) fn write_graph(path: &Path, graph: &TransitionGraph) -> Result<(), Failure> {
    /// A generous estimate per synapse: untouched capacity is free, but reallocation is not.
    const SYNAPSE_BYTES: usize = 900;
    let mut text = String::with_capacity(graph.synapses.len() * SYNAPSE_BYTES);
    let described = graph.write_indented(&mut text).map_err(io::Error::other);
    let written = described.and_then(|()| bytes_of(path, text)).and_then(|bytes| replace_file(path, &bytes));
    written.map_err(|error| unwritten("graph", path, &error))
}

/// Writes a DOT file.
pub(super) fn write_drawing(path: &Path, dot: &str) -> Result<(), Failure> {
    replace_file(path, dot.as_bytes()).map_err(|error| unwritten("dot", path, &error))
}

fn write_document(path: &Path, document: &Element) -> io::Result<()> {
    bytes_for(path, document).and_then(|bytes| replace_file(path, &bytes))
}

fn unwritten(what: &str, path: &Path, error: &io::Error) -> Failure {
    let why = os_error_text(error);
    Failure::new(ExitCode::IOERR, format_args!("Could not write {what} file '{}': {why}", path.display()))
}

/// Returns the output path of the simulated CIB, if any.
pub(super) fn destination(options: &Options) -> Option<PathBuf> {
    let in_place = match options.source() {
        Source::File(path) => Some(path.clone()),
        Source::Live => match CibLocation::from_environment() {
            Ok(CibLocation::Shadow { path, .. } | CibLocation::File(path)) => Some(path),
            _ => None,
        },
        Source::Pipe => None,
    };
    in_place.filter(|_| options.in_place).or_else(|| options.save_output.clone())
}
