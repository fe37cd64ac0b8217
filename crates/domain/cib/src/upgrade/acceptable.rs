// SPDX-License-Identifier: GPL-2.0-or-later
//! In-memory upgrade to the newest major schema version.
//!
//! The scheduler and status tools understand only that version. If the upgrade fails they must stop, because
//! they would misread older syntax.

use super::retired::Retired;
use super::{Event, UpgradeError, steps, upgrade, walk};
use crate::schema::{self, SchemaVersion};
use model::CompatLevel;
use std::fmt;
use xml::Element;

/// A CIB that the scheduler and status tools can use.
#[derive(Clone, Debug)]
pub struct Acceptable {
    pub cib: Element,
    /// The old and new schema versions; `None` if no upgrade was needed.
    pub upgraded: Option<(SchemaVersion, SchemaVersion)>,
    /// Whether validation is disabled (`validate-with="none"`).
    pub unchecked: bool,
    /// The upgrade's events in order, for logging.
    pub events: Vec<Event>,
}

/// A failure to upgrade a CIB to the newest major schema version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unacceptable {
    pub why: UpgradeError,
    /// The declared schema; `None` if missing or unknown.
    pub claimed: Option<SchemaVersion>,
    /// The version at which the upgrade stopped; `None` if it ended with an error.
    pub reached: Option<SchemaVersion>,
    /// The minimum version required.
    pub needed: SchemaVersion,
    /// The upgrade's events in order, for logging.
    pub events: Vec<Event>,
}

impl std::error::Error for Unacceptable {}

impl fmt::Display for Unacceptable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(claimed) = self.claimed else { return self.why.fmt(f) };
        write!(
            f,
            "Cannot upgrade configuration (claiming {claimed} schema) to at least {} because it ",
            self.needed
        )?;
        match self.reached {
            Some(reached) => write!(f, "would not upgrade past {reached}"),
            None => write!(f, "does not validate with any schema from {claimed} to the latest"),
        }
    }
}

/// Upgrades a CIB to the level's newest major schema version. A CIB that already declares it is not
/// validated. What only Pacemaker 2 schedules stays if that is the CIB's own level; it then declares the last schema with it.
pub fn acceptable(cib: &Element, compat: CompatLevel) -> Result<Acceptable, Unacceptable> {
    acceptable_after(None, cib, compat)
}

/// Like [`acceptable`], given its result for an earlier version of the CIB. Only what has changed since is validated.
pub fn acceptable_after(
    earlier: Option<&Acceptable>,
    cib: &Element,
    compat: CompatLevel,
) -> Result<Acceptable, Unacceptable> {
    // Only an upgrade validates.
    let valid = earlier.filter(|earlier| earlier.upgraded.is_some()).map(|earlier| &earlier.cib);
    let Some(retired) = Retired::of(cib) else { return transformed(cib, valid, compat) };
    let accepted = transformed(&retired.hide(cib.clone()), valid, compat)?;
    let mut cib = retired.restore(accepted.cib);
    if accepted.upgraded.is_some() {
        // The result must be valid for those who check or save it.
        cib.set_attr("validate-with", SchemaVersion::newest(CompatLevel::V2_1_10).to_string());
    }
    Ok(Acceptable { cib, ..accepted })
}

fn transformed(
    cib: &Element,
    valid: Option<&Element>,
    compat: CompatLevel,
) -> Result<Acceptable, Unacceptable> {
    let newest = SchemaVersion::newest(compat);
    let needed = SchemaVersion::new(newest.major(), 0).unwrap_or(newest);
    let new = relabeled(cib, valid, compat).unwrap_or_else(|| upgrade_if_older(cib, needed, compat));
    match (new.from, new.to) {
        (None, _) if new.error.is_none() => {
            let cib = without_legacy_syntax(cib, needed).unwrap_or(new.cib);
            Ok(Acceptable { cib, upgraded: None, unchecked: true, events: new.events })
        }
        (Some(from), Some(to)) if to >= needed && new.error.is_none() => {
            let upgraded = (to > from).then_some((from, to));
            Ok(Acceptable { cib: new.cib, upgraded, unchecked: false, events: new.events })
        }
        (claimed, reached) => {
            let failed = new.error.is_some();
            let why = new.error.or(claimed.map(|from| UpgradeError::FollowsNone { from, to: newest }));
            Err(Unacceptable {
                why: why.unwrap_or(UpgradeError::NoClaim),
                claimed,
                reached: reached.filter(|_| !failed),
                needed,
                events: new.events,
            })
        }
    }
}

/// Transforms a CIB without validation that has syntax that would otherwise be misread; `None` for any other.
/// Pacemaker 2.1 reads it, and agents turn validation off in their copies of the CIB.
fn without_legacy_syntax(cib: &Element, needed: SchemaVersion) -> Option<Element> {
    cib.child("configuration")?
        .descendants()
        .find(|element| is_legacy(element))
        .filter(|_| !walk::deeper_than(cib, walk::MAX_DEPTH))?;
    let last_with_masters = SchemaVersion::new(3, 10).filter(|version| *version < needed)?;
    let new = steps(last_with_masters)
        .iter()
        .try_fold(cib.clone(), |cib, step| step.run(&cib, &mut Vec::new()).ok())?;
    // The steps declare their schema, which nothing has checked.
    Some(new.with_attr("validate-with", "none"))
}

pub(super) fn is_legacy(element: &Element) -> bool {
    match element.name() {
        "master" | "lifetime" => true,
        "node" => element.attr("type") == Some("ping"),
        "rsc_location" => element.elements_named("rule").nth(1).is_some(),
        "nvpair" => element.attr("name").is_some_and(|name| {
            element.attr("id-ref").is_some()
                || (name, element.attr("value")) == ("stonith-action", Some("poweroff"))
        }),
        _ => element.attr("masters").is_some(),
    }
}

/// Upgrades a CIB of the previous major version that is valid under the newest schema as it is; `None` for any other. No transform
/// would run on it, so the schemas in between need neither be compiled nor tried.
fn relabeled(cib: &Element, valid: Option<&Element>, compat: CompatLevel) -> Option<super::Upgraded> {
    let to = SchemaVersion::newest(compat);
    let from = cib
        .attr("validate-with")?
        .parse()
        .ok()
        .filter(|from: &SchemaVersion| from.major() + 1 == to.major())?;
    let cib = cib.clone().with_attr("validate-with", to);
    let is_valid =
        valid.is_some_and(|valid| schema::stays_valid(valid, &cib)) || schema::is_valid_for(&cib, to, compat);
    let events = vec![Event::Follows(to), Event::Claims(to)];
    is_valid.then_some(super::Upgraded { cib, from: Some(from), to: Some(to), error: None, events })
}

fn upgrade_if_older(cib: &Element, needed: SchemaVersion, compat: CompatLevel) -> super::Upgraded {
    let claimed = cib.attr("validate-with").and_then(|name| name.parse::<SchemaVersion>().ok());
    match claimed {
        Some(claimed) if claimed >= needed => super::Upgraded {
            cib: cib.clone(),
            from: Some(claimed),
            to: Some(claimed),
            error: None,
            events: Vec::new(),
        },
        _ => upgrade(cib, None, compat),
    }
}
