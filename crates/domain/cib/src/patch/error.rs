// SPDX-License-Identifier: GPL-2.0-or-later
//! Errors from applying a patchset.

use crate::Version;
use model::LegacyRc;
use model::printable::quoted;

/// The reason why a patchset was not applied.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PatchError {
    /// Not a patch of format 2.
    #[error("the patch has format {}, expected \"2\"; create it with this release's crm_diff", quoted(.0.as_deref()))]
    Format(Option<String>),
    /// The source or target version is incomplete.
    #[error("the patch's <{0}> lacks admin_epoch, epoch or num_updates (or one is not an integer)")]
    BadVersion(&'static str),
    /// The patchset is for a newer CIB: an update was missed.
    #[error("the patch is from {from} to {to}, but the CIB is still at {current}")]
    Ahead { current: Version, from: Version, to: Version },
    /// The patchset is for an older CIB: it or another change was already applied.
    #[error("the patch is from {from} to {to}, but the CIB is already at {current}")]
    Behind { current: Version, from: Version, to: Version },
    /// The target version is not newer than the source.
    #[error("the patch's target version {1} is not newer than its source version {0}")]
    NoProgress(Version, Version),
    /// A path is malformed.
    #[error("change {index}: '{path}' is not a path such as /cib/status/node_state[@id='1']")]
    BadPath {
        /// The number of the change, from 1.
        index: usize,
        path: String,
    },
    /// A path matches nothing.
    #[error("change {index}: {operation} of '{path}': no matching element")]
    NoMatch {
        /// The number of the change, from 1.
        index: usize,
        operation: String,
        path: String,
    },
    /// A change has an unknown `operation`.
    #[error("change {index}: '{operation}' is not create, modify, move or delete")]
    UnknownOperation {
        /// The number of the change, from 1.
        index: usize,
        operation: String,
    },
    /// A change lacks a required part.
    #[error("change {index}: {operation} lacks its {what}")]
    Incomplete {
        /// The number of the change, from 1.
        index: usize,
        operation: String,
        /// The missing part.
        what: &'static str,
    },
    /// The result does not match the patchset's digest.
    #[error("the patched CIB has digest {found}, expected {expected}")]
    Digest { expected: String, found: String },
}

impl PatchError {
    /// Returns the code to send in a reply.
    pub fn rc(&self) -> LegacyRc {
        match self {
            PatchError::Format(_) | PatchError::BadVersion(_) => LegacyRc::EINVAL,
            PatchError::Behind { .. } | PatchError::NoProgress(..) => LegacyRc::OLD_DATA,
            PatchError::Incomplete { operation, .. } if operation == "modify" => LegacyRc::new(-42),
            PatchError::Ahead { .. }
            | PatchError::BadPath { .. }
            | PatchError::NoMatch { .. }
            | PatchError::UnknownOperation { .. }
            | PatchError::Incomplete { .. }
            | PatchError::Digest { .. } => LegacyRc::DIFF_FAILED,
        }
    }

    /// Whether the patchset is stale, so that a subscriber can ignore it without fetching the whole CIB.
    pub const fn is_stale(&self) -> bool {
        matches!(self, PatchError::Behind { .. } | PatchError::NoProgress(..))
    }
}
