// SPDX-License-Identifier: GPL-2.0-or-later
//! Executes a request: the operation, ACL checks, versioning, the patchset and validation.

use crate::acl::{self, Acl};
use crate::change::{self, Touched};
use crate::upgrade::Event;
use crate::version::{FIELDS, number, raise};
use crate::{CallOptions, Operation, Refusal, Request, Version, depth, patch, schema};
use model::{CompatLevel, FeatureSet};
use std::cmp::Ordering;
use xml::{Element, Escaping, Name};

/// The inputs to an operation besides the CIB and the request. Identical on all nodes except for
/// `last_written`, which no digest covers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Context {
    /// The Pacemaker release whose behaviour to follow.
    pub compat: CompatLevel,
    /// The newest feature set accepted; `None` for CIB files, which have no limit.
    pub feature_set: Option<FeatureSet>,
    /// The time of the change, formatted by [`crate::last_written`].
    pub last_written: String,
    /// The time and group memberships for ACL evaluation.
    pub acl: acl::Facts,
    /// Whether the CIB is known to be valid, so that only changed parts need validation. See
    /// [`Outcome::is_valid`].
    pub cib_is_valid: bool,
    /// Whether the version may decrease, as when changes made with quorum override those made without it.
    pub allows_older_version: bool,
    /// Pacemaker's nodes execute the request too, so the version must come out as theirs does.
    pub has_pacemaker_peers: bool,
    /// ACLs also apply to an order that has a meaning. Pacemaker lets anyone change it, so this is off for its requests.
    pub protects_order: bool,
}

impl Context {
    pub(crate) fn escaping(&self) -> Escaping {
        if self.compat.has_modern_escaping() { Escaping::Modern } else { Escaping::Legacy }
    }
}

/// The result of a successful request.
#[derive(Clone, Debug, PartialEq)]
pub struct Outcome {
    /// The resulting CIB, also with [`CallOptions::DRY_RUN`].
    pub cib: Element,
    /// The patchset; `None` if nothing changed.
    pub patch: Option<Element>,
    /// The configuration counts as changed.
    pub configuration_changed: bool,
    /// Whether the copy on disk is out of date.
    pub must_be_written: bool,
    /// Whether the new CIB is known to be valid; see [`Context::cib_is_valid`]. False means unknown: status
    /// updates skip full validation.
    pub is_valid: bool,
    /// The ACL decisions, for logging.
    pub notes: Vec<acl::Note>,
    /// The events of a schema upgrade.
    pub events: Vec<Event>,
}

/// The signature of [`perform`].
pub type Perform = fn(&Element, &Request, &Context) -> Result<Outcome, Refusal>;

/// Runs a query on the part of the CIB that the requesting user may read.
pub fn query(cib: &Element, request: &Request, context: &Context) -> Result<Element, Refusal> {
    match Acl::enforced(cib, request.origin.user.as_deref(), &context.acl) {
        None => change::query(cib, request, context.compat),
        Some(acl) => {
            let visible = acl::filter(&acl, cib).ok_or_else(|| Refusal::denied(&acl, Vec::new()))?;
            change::query(&visible, request, context.compat)
        }
    }
}

/// Applies a request to a copy of the CIB, checks ACLs, increments the version, creates the patchset and
/// validates the result.
pub fn perform(cib: &Element, request: &Request, context: &Context) -> Result<Outcome, Refusal> {
    if request.input.as_ref().is_some_and(|input| depth::exceeds(input, depth::INPUT)) {
        return Err(Refusal::TooDeep { limit: depth::INPUT });
    }
    let user = request.origin.user.as_deref();
    match Acl::enforced(cib, user, &context.acl) {
        None => change_and_finish(cib, request, context, None),
        Some(acl) => change_and_finish(cib, request, context, Some(&acl)).map_err(|refusal| match refusal {
            // Return only the readable part of the invalid result.
            Refusal::Invalid { issues, cib } => {
                Refusal::Invalid { issues, cib: cib.and_then(|cib| acl::filter(&acl, &cib)).map(Box::new) }
            }
            refusal => refusal,
        }),
    }
}

fn change_and_finish(
    cib: &Element,
    request: &Request,
    context: &Context,
    acl: Option<&Acl>,
) -> Result<Outcome, Refusal> {
    let change::Changed { cib: mut new, touched, mut notes, events } = change::change(cib, request, context)?;
    if depth::change_exceeds(Some(cib), &new, depth::CIB) {
        return Err(Refusal::TooDeep { limit: depth::CIB });
    }
    if let Some(acl) = acl {
        let change = change::seen_by_acl(cib, request, context.compat)?;
        let (allowed, decided) = acl::check(acl, cib, &new, &change, context);
        notes.extend(decided);
        if !allowed {
            return Err(denied(acl, request, notes));
        }
    }
    check_feature_set(&new, context)?;
    // An upgrade stops at the schema that the primary has chosen for all.
    if context.feature_set.is_some() && !request.keeps_version && request.operation != Operation::Upgrade {
        crate::compat::check_schema(cib, &new)?;
    }
    if !context.allows_older_version {
        check_version(cib, &new)?;
    }
    let counted = change::counted(cib, &new, touched, request, context);
    let is_inhibited =
        request.options.has(CallOptions::INHIBIT_BROADCAST) && context.compat.honours_inhibit_broadcast();
    let raises_version = counted.any && !request.keeps_version && !is_inhibited;
    if raises_version {
        keep_version(cib, &mut new, counted, request.operation);
    }
    if !touched.any {
        // Moves do not count as changes, but they take effect and may affect validity.
        let is_valid = context.cib_is_valid && schema::stays_valid(cib, &new);
        let (configuration_changed, must_be_written) = (false, false);
        return Ok(Outcome {
            cib: new,
            patch: None,
            configuration_changed,
            must_be_written,
            is_valid,
            notes,
            events,
        });
    }
    if raises_version {
        raise_version(&mut new, counted);
    }
    let patch = patch::make_always(cib, &new);
    if touched.configuration && !request.options.has(CallOptions::NO_MTIME) {
        stamp(&mut new, request, context)?;
    }
    let mut is_valid = context.cib_is_valid && schema::stays_valid(cib, &new);
    let status_only =
        request.section.as_deref().is_some_and(|section| section.eq_ignore_ascii_case("status"));
    if !is_valid && !status_only {
        let issues = schema::validate(&new);
        if !issues.is_empty() {
            return Err(Refusal::Invalid { issues, cib: Some(Box::new(new)) });
        }
        is_valid = true;
    }
    let must_be_written = request.operation.writes_through() || is_out_of_date(cib, &new, touched);
    Ok(Outcome {
        cib: new,
        patch: Some(patch),
        configuration_changed: touched.configuration,
        must_be_written,
        is_valid,
        notes,
        events,
    })
}

/// Returns the error for an ACL denial. A partly denied patchset with a digest fails as a digest mismatch.
fn denied(acl: &Acl, request: &Request, notes: Vec<acl::Note>) -> Refusal {
    let expected = request.input.as_ref().filter(|_| request.operation == Operation::ApplyPatch);
    match expected.and_then(|patch| patch.attr("digest")) {
        Some(digest) => {
            Refusal::DeniedPatch { user: acl.user().to_owned(), digest: digest.to_owned(), notes }
        }
        None => Refusal::denied(acl, notes),
    }
}

/// Rejects a feature set newer than ours. An unparsable one is accepted.
fn check_feature_set(new: &Element, context: &Context) -> Result<(), Refusal> {
    let (Some(ours), Some(text)) = (context.feature_set, new.attr("crm_feature_set")) else { return Ok(()) };
    match rules::compare_versions(text, &ours.to_string()) {
        Ordering::Greater => Err(Refusal::FeatureSet { found: text.to_owned(), ours }),
        Ordering::Less | Ordering::Equal => Ok(()),
    }
}

/// Rejects a decrease of (`admin_epoch`, `epoch`); `num_updates` is ignored. A removed field keeps its old
/// value.
fn check_version(old: &Element, new: &Element) -> Result<(), Refusal> {
    let current = Version::of(old);
    let field = |name| match new.attr(name) {
        Some(_) => number(new, name).unwrap_or(0),
        None => number(old, name).unwrap_or(0),
    };
    let [admin_epoch, epoch, num_updates] = FIELDS.map(field);
    let offered = Version::new(admin_epoch, epoch, num_updates);
    if (offered.admin_epoch, offered.epoch) < (current.admin_epoch, current.epoch) {
        return Err(Refusal::Old { current, offered });
    }
    Ok(())
}

/// Restores removed version fields that are about to be incremented: at their old position after a patchset,
/// otherwise as the last attributes.
fn keep_version(old: &Element, new: &mut Element, touched: Touched, operation: Operation) {
    let raised: &[&'static str] =
        if touched.configuration { &["num_updates", "epoch"] } else { &["num_updates"] };
    for field in raised {
        let (None, Some(value)) = (new.attr(field), old.attr(field)) else { continue };
        if operation != Operation::ApplyPatch {
            new.set_attr(*field, value);
            continue;
        }
        let before = old.attributes().iter().take_while(|attribute| attribute.name().as_str() != *field);
        let mut place = before.filter(|attribute| new.attr(attribute.name()).is_some()).count();
        let mut attributes: Vec<(Name, String)> =
            new.attributes().iter().map(|a| (a.name().clone(), a.value().to_owned())).collect();
        place = place.min(attributes.len());
        attributes.insert(place, (Name::from(*field), value.to_owned()));
        new.set_attrs(attributes);
    }
}

fn raise_version(new: &mut Element, touched: Touched) {
    if touched.configuration {
        new.set_attr("num_updates", 0);
        raise(new, "epoch");
    } else {
        raise(new, "num_updates");
    }
}

/// Records the time and origin of a configuration change.
fn stamp(new: &mut Element, request: &Request, context: &Context) -> Result<(), Refusal> {
    let schema = new.attr("validate-with").ok_or(Refusal::NoSchema)?;
    // Older schemas have no place for the origin.
    let has_origin = !matches!(
        schema,
        "pacemaker-0.6" | "transitional-0.6" | "pacemaker-0.7" | "pacemaker-1.0" | "pacemaker-1.1"
    );
    new.set_attr("cib-last-written", &context.last_written);
    if has_origin {
        let origin = &request.origin;
        let values = [
            ("update-origin", &origin.node),
            ("update-client", &origin.client),
            ("update-user", &origin.user),
        ];
        for (name, value) in values {
            match value {
                Some(value) => new.set_attr(name, value),
                None => {
                    new.remove_attr(name);
                }
            }
        }
    }
    Ok(())
}

/// Whether the configuration or its version, which are stored on disk, have changed.
fn is_out_of_date(old: &Element, new: &Element, touched: Touched) -> bool {
    let version = |cib: &Element| (Version::of(cib).admin_epoch, Version::of(cib).epoch);
    touched.configuration
        || version(old) != version(new)
        || Touched::by_copies(old, new).configuration && Touched::by_content(old, new).configuration
}
