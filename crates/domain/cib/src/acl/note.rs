// SPDX-License-Identifier: GPL-2.0-or-later
//! Log messages for ACL decisions, worded as in Pacemaker.

use std::fmt;

/// The kind of an ACL decision, selectable with `PCMK_trace_functions`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoteKind {
    /// An access check.
    Check,
    /// A creation check.
    Creation,
}

impl NoteKind {
    /// The name of Pacemaker's function that logs it.
    pub const fn function(self) -> &'static str {
        match self {
            NoteKind::Check => "pcmk__check_acl",
            NoteKind::Creation => "pcmk__apply_creation_acl",
        }
    }
}

/// The log message for one ACL decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    pub kind: NoteKind,
    pub text: String,
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text)
    }
}
