// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole config edit`: opens a copy of the configuration in the user's editor, and applies the edits.

use super::change::Change;
use super::commit::{ChangeOptions, commit};
use super::merging;
use super::revisions::{Revisions, revision_of};
use super::statements::{self, Syntax};
use diagnostics::{Failure, os_error_text};
use model::ExitCode;
use output::Output;
use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::process::Command;

pub(super) fn edit(
    revisions: &mut Revisions,
    syntax: Syntax,
    options: &ChangeOptions,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let editor = editor()?;
    let (text, suffix) = match syntax {
        Syntax::Xml => (xml::write_indented(&revisions.current_document().configuration), ".xml"),
        Syntax::Crm => (statements::of(&revisions.current)?, ".crm"),
    };
    let unwritable = |error| {
        Failure::new(ExitCode::CANTCREAT, format_args!("Could not write a copy: {}", os_error_text(&error)))
    };
    // Only its owner may read it, since it has the passwords.
    let mut file =
        tempfile::Builder::new().prefix("systole-").suffix(suffix).tempfile().map_err(unwritable)?;
    file.write_all(text.as_bytes()).map_err(unwritable)?;
    let result = run(&editor, file.path())
        .and_then(|()| Change::edit(revisions, file.path()))
        .and_then(|change| commit(merging::proposal(&change), options, out));
    let is_edited = std::fs::read(file.path()).is_ok_and(|bytes| bytes != text.as_bytes());
    if !is_edited || result.is_ok() && !options.consent.dry_run {
        return result;
    }
    file.disable_cleanup(true);
    let (path, base) = (file.path().display(), revision_of(&revisions.current));
    out.warn(format_args!(
        "note: your edits are in {path}; 'systole config apply --base {base} {path}' applies them"
    ));
    result
}

fn editor() -> Result<String, Failure> {
    let mut chosen = ["VISUAL", "EDITOR"].into_iter().filter_map(|name| std::env::var(name).ok());
    chosen
        .find(|editor| !editor.trim().is_empty())
        .or_else(|| io::stdin().is_terminal().then(|| "vi".to_owned()))
        .ok_or_else(|| Failure::usage("'edit' needs a terminal or EDITOR; a script can use 'apply FILE'"))
}

/// By convention, the variables hold a shell command, which may have options.
fn run(editor: &str, path: &Path) -> Result<(), Failure> {
    let problem =
        match Command::new("/bin/sh").args(["-c", &format!("{editor} \"$1\""), "sh"]).arg(path).status() {
            Ok(status) if status.success() => return Ok(()),
            Ok(status) => format!("has ended with {status}"),
            Err(error) => format!("could not be run ({})", os_error_text(&error)),
        };
    Err(Failure::new(ExitCode::ERROR, format_args!("the editor '{editor}' {problem}; nothing was changed")))
}
