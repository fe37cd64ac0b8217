// SPDX-License-Identifier: GPL-2.0-or-later
//! Schema upgrades from any version to any later one.
//!
//! Usually a configuration is also valid under the next version, and only `validate-with` changes. Otherwise,
//! at a new major version, it is transformed: see [`steps()`]. Each node upgrades its own copy and all must
//! get identical bytes, so the output matches that of Pacemaker's XSL transforms, including generated IDs.

mod acceptable;
mod first;
mod note;
mod retired;
mod second;
mod shortcut;
mod steps;
#[cfg(test)]
mod test_support;
#[cfg(test)]
mod tests;
mod third;
mod walk;

pub use acceptable::{Acceptable, Unacceptable, acceptable, acceptable_after};
pub use note::{AclScope, Holder, Note, Severity};
pub use second::table::{Entry, Place, Table, When};
pub use shortcut::relabel_valid;
pub use steps::{Step, StepError, steps};

use crate::schema::{self, DeclaredSchema, SchemaVersion, UnknownSchema};
use model::{CompatLevel, Level};
use std::fmt;
use xml::Element;

/// The maximum number of elements copied when expanding references.
const COPIES_MAX: usize = 1_000_000;

/// An event during an upgrade, for logging.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The configuration is valid under this version.
    Follows(SchemaVersion),
    /// The configuration is invalid under this version.
    FollowsNot(SchemaVersion),
    /// A step begins.
    StepBegins {
        from: SchemaVersion,
        to: SchemaVersion,
        /// The name of Pacemaker's corresponding stylesheet.
        step: &'static str,
    },
    /// A message from a transform.
    Note(Note),
    /// A transform failed.
    StepFailed {
        /// The name of Pacemaker's corresponding stylesheet.
        step: &'static str,
        error: StepError,
    },
    /// The transformed CIB is invalid under the new version.
    Invalid { from: SchemaVersion, to: SchemaVersion },
    /// All steps to the next version were done.
    Transformed { from: SchemaVersion, to: SchemaVersion },
    /// `validate-with` was set to this version.
    Claims(SchemaVersion),
}

impl Event {
    /// Returns the Pacemaker function that logs this event, for `PCMK_trace_functions`; `None` for transform
    /// messages.
    pub const fn function(&self) -> Option<&'static str> {
        match self {
            Event::Follows(_) | Event::FollowsNot(_) | Event::Claims(_) => Some("pcmk__update_schema"),
            Event::StepBegins { .. }
            | Event::StepFailed { .. }
            | Event::Invalid { .. }
            | Event::Transformed { .. } => Some("apply_upgrade"),
            Event::Note(_) => None,
        }
    }

    /// Returns the log level.
    pub fn level(&self) -> Level {
        match self {
            Event::StepFailed { .. } | Event::Invalid { .. } => Level::Error,
            Event::Transformed { .. } | Event::Claims(_) => Level::Info,
            Event::Follows(_) | Event::FollowsNot(_) | Event::StepBegins { .. } => Level::Debug,
            Event::Note(note) => match note.severity() {
                Severity::Warning => Level::Warning,
                Severity::Info => Level::Info,
                Severity::Debug => Level::Debug,
            },
        }
    }
}

impl fmt::Display for Event {
    /// Uses the wording of Pacemaker's logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::Follows(version) => write!(f, "Schema {version} validates"),
            Event::FollowsNot(version) => write!(f, "Schema {version} does not validate"),
            Event::StepBegins { from, to, step } => {
                write!(f, "Upgrading schema from {from} to {to}: applying XSL transform {step}")
            }
            Event::Note(note) => write!(f, "CIB upgrade: {note}"),
            Event::StepFailed { step, error } => {
                write!(f, "XSL transform {step} failed, aborting upgrade: {error}")
            }
            Event::Invalid { from, to } => write!(
                f,
                "Schema upgrade from {from} to {to} failed: XSL transform pipeline produced an invalid configuration"
            ),
            Event::Transformed { from, to } => write!(f, "Schema upgrade from {from} to {to} succeeded"),
            Event::Claims(version) => write!(f, "Transformed the configuration schema to {version}"),
        }
    }
}

/// The reason why an upgrade stopped.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UpgradeError {
    /// `validate-with` is missing.
    #[error("the CIB has no 'validate-with'")]
    NoClaim,
    /// `validate-with` names an unknown schema.
    #[error("{0}")]
    Unknown(#[from] UnknownSchema),
    /// The CIB is invalid under every version tried.
    #[error("the configuration is not valid under any schema from {from} to {to}")]
    FollowsNone {
        /// The declared version.
        from: SchemaVersion,
        /// The newest version tried.
        to: SchemaVersion,
    },
    /// The transform from this version failed or produced an invalid CIB.
    #[error("the configuration could not be transformed to the schema after {0}")]
    Transform(SchemaVersion),
}

/// The result of an upgrade.
#[derive(Clone, Debug)]
pub struct Upgraded {
    /// The resulting CIB; unchanged if `to` equals `from`.
    pub cib: Element,
    /// The original schema; `None` if `validate-with` is missing, unknown or `none`.
    pub from: Option<SchemaVersion>,
    /// The resulting schema; `None` if `from` is.
    pub to: Option<SchemaVersion>,
    /// The error that stopped the upgrade, if any.
    pub error: Option<UpgradeError>,
    /// The upgrade's events in order, for logging.
    pub events: Vec<Event>,
}

impl Upgraded {
    /// Whether the schema version increased.
    pub fn advanced(&self) -> bool {
        self.to > self.from
    }
}

/// Upgrades a CIB as far as possible, up to `wanted` or the level's newest schema. As in Pacemaker,
/// requesting the oldest version means no limit.
pub fn upgrade(cib: &Element, wanted: Option<SchemaVersion>, compat: CompatLevel) -> Upgraded {
    let newest = SchemaVersion::newest(compat);
    let limit = wanted.filter(|wanted| *wanted != SchemaVersion::OLDEST && *wanted <= newest);
    upgrade_if(cib, limit.unwrap_or(newest), |cib, version| schema::is_valid_for(cib, version, compat))
}

/// Like [`upgrade`], with `follows` as the validator.
fn upgrade_if(
    cib: &Element,
    limit: SchemaVersion,
    mut follows: impl FnMut(&Element, SchemaVersion) -> bool,
) -> Upgraded {
    let unchanged = |from, error| Upgraded { cib: cib.clone(), from, to: from, error, events: Vec::new() };
    let from = match DeclaredSchema::of(cib) {
        Ok(Some(DeclaredSchema::Version(version))) => version,
        Ok(Some(DeclaredSchema::Nothing)) => return unchanged(None, None),
        Ok(None) => return unchanged(None, Some(UpgradeError::NoClaim)),
        Err(unknown) => return unchanged(None, Some(UpgradeError::Unknown(unknown))),
    };
    if from >= limit {
        return unchanged(Some(from), None);
    }
    let mut upgrader =
        Upgrader { cib: cib.clone(), follows: None, best: None, error: None, events: Vec::new() };
    let mut version = Some(from);
    while let Some(current) = version.filter(|version| *version <= limit) {
        if !upgrader.pass(current, limit, from, &mut follows) {
            break;
        }
        version = current.next();
    }
    upgrader.finish(from)
}

/// The state of an upgrade in progress.
struct Upgrader {
    cib: Element,
    /// A version under which the CIB is known to be valid, to avoid validating twice.
    follows: Option<SchemaVersion>,
    /// The newest version that validated.
    best: Option<SchemaVersion>,
    error: Option<UpgradeError>,
    events: Vec<Event>,
}

impl Upgrader {
    /// Validates against `current`, and transforms the CIB if the next version needs it. Returns whether to
    /// continue.
    fn pass(
        &mut self,
        current: SchemaVersion,
        limit: SchemaVersion,
        from: SchemaVersion,
        follows: &mut impl FnMut(&Element, SchemaVersion) -> bool,
    ) -> bool {
        if self.follows != Some(current) && !follows(&self.cib, current) {
            self.events.push(Event::FollowsNot(current));
            if self.best.is_some() {
                return false;
            }
            self.error = Some(UpgradeError::FollowsNone { from, to: limit });
            return true;
        }
        self.events.push(Event::Follows(current));
        self.error = None;
        self.best = Some(current);
        let Some(next) = current.next().filter(|_| current < limit) else { return false };
        if steps(current).is_empty() {
            return true;
        }
        if !follows(&self.cib, next) {
            let Some(new) = self.transform(current, next, follows) else {
                self.error = Some(UpgradeError::Transform(current));
                return true;
            };
            self.cib = new;
        }
        self.follows = Some(next);
        true
    }

    fn transform(
        &mut self,
        from: SchemaVersion,
        to: SchemaVersion,
        follows: &mut impl FnMut(&Element, SchemaVersion) -> bool,
    ) -> Option<Element> {
        let mut cib = self.cib.clone();
        let too_deep = walk::deeper_than(&cib, walk::MAX_DEPTH);
        for step in steps(from) {
            self.events.push(Event::StepBegins { from, to, step: step.name });
            let mut notes = Vec::new();
            let done = if too_deep { Err(StepError::TooDeep) } else { step.run(&cib, &mut notes) };
            self.events.extend(notes.into_iter().map(Event::Note));
            match done {
                Ok(new) => cib = new,
                Err(error) => {
                    self.events.push(Event::StepFailed { step: step.name, error });
                    return None;
                }
            }
        }
        if !follows(&cib, to) {
            self.events.push(Event::Invalid { from, to });
            return None;
        }
        self.events.push(Event::Transformed { from, to });
        Some(cib)
    }

    fn finish(mut self, from: SchemaVersion) -> Upgraded {
        let to = self.best.filter(|best| *best > from).unwrap_or(from);
        if to > from {
            self.events.push(Event::Claims(to));
            self.cib.set_attr("validate-with", to);
        }
        Upgraded { cib: self.cib, from: Some(from), to: Some(to), error: self.error, events: self.events }
    }
}
