// SPDX-License-Identifier: GPL-2.0-or-later
//! Commands tried on a copy of a CIB, just as they are told to people: by the very programs that will be called.
//!
//! Decides: how a line is taken apart (as a shell does, without anything that a shell would replace). Given: a command, a CIB.
//! Leaves to others: what the command does (the program of its name), and whether that was meant.

use crate::cib_access::{read_file, replace_file};
use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use tempfile::TempDir;
use xml::Element;

/// The programs that are told of.
pub(super) const PROGRAMS: [&str; 6] =
    ["cibadmin", "crm_attribute", "crm_resource", "crm_standby", "crm_ticket", "crm_failcount"];

/// A place to try commands at, made when the first is tried.
#[derive(Default)]
pub(super) struct Rehearsal {
    stage: Option<(TempDir, PathBuf)>,
}

impl Rehearsal {
    /// The CIB after a command; none if it was refused, or could not be tried.
    pub fn perform(&mut self, command: &str, cib: &Element) -> Option<Element> {
        let words = words(command)?;
        let (name, arguments) = words.split_first()?;
        if !PROGRAMS.contains(&name.as_str()) {
            return None;
        }
        if self.stage.is_none() {
            self.stage = Some((tempfile::tempdir().ok()?, std::env::current_exe().ok()?));
        }
        let (folder, program) = self.stage.as_ref()?;
        let file = folder.path().join("cib.xml");
        replace_file(&file, cib.to_string().as_bytes()).ok()?;
        let mut call = Command::new(program);
        call.arg0(OsStr::new(name)).args(arguments).env("CIB_file", &file);
        for variable in ["CIB_shadow", "CIB_port", "PCMK_stderr", "HA_stderr"] {
            call.env_remove(variable);
        }
        call.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        call.status().ok()?.success().then(|| read_file(&file).ok())?
    }
}

/// The words of a command line; none if a quote is not ended.
pub(crate) fn words(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut rest = line.chars();
    while let Some(c) = rest.next() {
        match (quote, c) {
            (Some(open), c) if c == open => quote = None,
            (None, '\'' | '"') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, ' ') => words.extend(word.take()),
            (None | Some('"'), '\\') => word.get_or_insert_default().extend(rest.next()),
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::words;

    #[test]
    fn lines_are_taken_apart_as_by_a_shell() {
        assert_eq!(words("a  'b c' \"d 'e'\" f'g'h").unwrap(), ["a", "b c", "d 'e'", "fgh"]);
        assert_eq!(words(r"'it'\''s' ''").unwrap(), ["it's", ""]);
        assert_eq!(words("a 'b"), None);
    }
}
