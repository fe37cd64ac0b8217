// SPDX-License-Identifier: GPL-2.0-or-later
//! Command lines of `systole explain`, `plan`, `lint`, `commands` and `rehearse`, and their shared input handling.

pub mod commands;
pub mod explain;
pub mod lint;
pub mod plan;
pub mod rehearse;

use cib_client::live;
use cib_client::{DocumentError, read_bytes_or_stdin, read_file_or_stdin, with_status};
use diagnostics::Failure;
use output::Output;
use reports::{Document, now, usable};
use std::io::Read;
use std::path::Path;
use xml::Element;

/// Reads a CIB as [`document`] does, then upgrades and validates it.
fn read_cib(file: Option<&Path>, stdin: &mut dyn Read, out: &mut Output<'_>) -> Result<Element, Failure> {
    let document = document(file, stdin)?;
    usable(&document.tree, out)
}

/// Reads a CIB from a file (`-`: stdin), or else from the location that the environment selects.
fn document(file: Option<&Path>, stdin: &mut dyn Read) -> Result<Document, Failure> {
    let Some(path) = file else {
        let tree =
            live::query_for_scheduling(now()).map_err(|error| Failure::new(error.exit_code(), error))?;
        return Ok(Document { tree, text: None });
    };
    let read = read_bytes_or_stdin(path, stdin).and_then(|bytes| {
        let tree = xml::parse_bytes(&bytes);
        let tree = tree.map_err(|source| DocumentError::Parse { path: path.to_owned(), source })?;
        let text = xml::text_of(&bytes).ok().map(str::to_owned);
        Ok(Document { tree: with_status(tree)?, text })
    });
    read.map_err(|error| Failure::new(error.exit_code(), error))
}

/// Reads any XML document from a file (`-`: stdin).
fn tree(file: &Path, stdin: &mut dyn Read) -> Result<Element, Failure> {
    read_file_or_stdin(file, stdin).map_err(|error| Failure::new(error.exit_code(), error))
}
