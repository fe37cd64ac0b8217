// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps a cluster's CIB at its compatibility level.
//!
//! Only a request for just that changes `crm_feature_set`. A configuration that was saved elsewhere carries
//! another cluster's feature set and schema name. Loading it must neither lock out Pacemaker peers nor blind
//! the local programs that read the CIB with Pacemaker's libraries.

use crate::schema::{DeclaredSchema, SchemaVersion};
use crate::{Operation, Refusal, Request};
use model::{CompatLevel, FeatureSet};
use xml::{Element, Node};

const FEATURE_SET: &str = "crm_feature_set";

/// Elements of transactions and patchsets that may enclose a `<cib>`.
const WRAPPERS: [&str; 7] =
    ["cib_transaction", "cib_command", "cib_calldata", "diff", "diff-added", "change", "change-result"];

/// The deepest `<cib>` is that of a patchset in a transaction.
const WRAPPER_DEPTH_MAX: usize = 6;

/// Returns the level that a CIB records, or `None` if its feature set names no supported one.
pub fn level_of(cib: &Element) -> Option<CompatLevel> {
    CompatLevel::of_attribute(cib.attr(FEATURE_SET))
}

/// Whether a request sets the feature set and nothing else, as a new DC and `systole compat-level` do.
pub fn sets_level(request: &Request) -> bool {
    let is_only_feature_set = |input: &Element| {
        input.name() == "cib"
            && input.first_element().is_none()
            && input.attributes().iter().map(|attribute| &**attribute.name()).eq([FEATURE_SET])
    };
    request.operation == Operation::Modify && request.input.as_ref().is_some_and(is_only_feature_set)
}

/// Returns a client's input with the cluster's feature set and a schema name of its level, or `None` if it has them.
///
/// The manager that receives the request does this before it forwards it, so that every peer executes the same input.
pub fn fitted_input(cib: &Element, request: &Request) -> Option<Element> {
    let adds_content = request.operation.modifies() && request.operation != Operation::Delete;
    if !adds_content || request.keeps_version || sets_level(request) {
        return None;
    }
    let (input, level) = (request.input.as_ref()?, level_of(cib)?);
    fit(input, level, newest_allowed(cib, level), WRAPPER_DEPTH_MAX)
}

fn fit(element: &Element, level: CompatLevel, newest: SchemaVersion, depth: usize) -> Option<Element> {
    if element.name() == "cib" {
        return fit_root(element, level, newest);
    }
    if depth == 0 || !WRAPPERS.contains(&element.name()) {
        return None;
    }
    let mut is_changed = false;
    let children: Vec<Node> = element
        .elements()
        .map(|child| {
            let fitted = fit(child, level, newest, depth - 1);
            is_changed |= fitted.is_some();
            fitted.unwrap_or_else(|| child.clone()).into()
        })
        .collect();
    let mut fitted = element.without_children();
    fitted.extend(children);
    // A patchset's digest is that of the result it was made for.
    fitted.remove_attr("digest");
    is_changed.then_some(fitted)
}

fn fit_root(root: &Element, level: CompatLevel, newest: SchemaVersion) -> Option<Element> {
    let offered = root.attr(FEATURE_SET).and_then(|text| text.parse::<FeatureSet>().ok());
    // A feature set that no supported release has stays, and is refused.
    let is_other =
        offered.is_some_and(|set| set != level.feature_set() && set <= CompatLevel::NEWEST.feature_set());
    let is_too_new = schema_of(root).is_some_and(|schema| schema > newest);
    let mut fitted = root.clone();
    if is_other {
        fitted.set_attr(FEATURE_SET, level.feature_set());
    }
    if is_too_new {
        // Schemas 3.10 and 4.0 only remove syntax; the result is validated all the same.
        fitted.set_attr("validate-with", newest.to_string());
    }
    (is_other || is_too_new).then_some(fitted)
}

/// Refuses a change to a schema that the cluster's level lacks, as a Pacemaker peer does.
pub(crate) fn check_schema(old: &Element, new: &Element) -> Result<(), Refusal> {
    match (level_of(new), schema_of(new)) {
        (Some(level), Some(found)) if found > newest_allowed(old, level) => {
            Err(Refusal::SchemaAboveLevel { found, level })
        }
        _ => Ok(()),
    }
}

/// A CIB that was put on disk by hand may have a schema above its level, and keeps it.
fn newest_allowed(cib: &Element, level: CompatLevel) -> SchemaVersion {
    schema_of(cib).into_iter().fold(SchemaVersion::newest(level), Ord::max)
}

fn schema_of(cib: &Element) -> Option<SchemaVersion> {
    match DeclaredSchema::of(cib) {
        Ok(Some(DeclaredSchema::Version(version))) => Some(version),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Context, empty, patch, perform};

    fn at_2_1_5(request: &Request) -> Result<Element, Refusal> {
        let level = CompatLevel::V2_1_5;
        let context = Context { compat: level, feature_set: Some(level.feature_set()), ..Context::default() };
        perform(&empty(level), request, &context).map(|outcome| outcome.cib)
    }

    fn labels(cib: &Element) -> [Option<&str>; 2] {
        [cib.attr(FEATURE_SET), cib.attr("validate-with")]
    }

    #[test]
    fn a_configuration_of_another_level_loads_and_leaves_the_level() {
        let cluster = empty(CompatLevel::V2_1_5);
        let newer = empty(CompatLevel::NEWEST).with_attr("admin_epoch", 1);
        let older = cluster.clone().with_attr(FEATURE_SET, "3.11.0").with_attr("admin_epoch", 1);
        for saved in [newer, older] {
            let requests = [
                Request::new(Operation::Replace).input(saved.clone()),
                Request::new(Operation::Modify).input(saved.clone()),
                Request::new(Operation::ApplyPatch).input(patch::make_always(&cluster, &saved)),
            ];
            for mut request in requests {
                request.input = fitted_input(&cluster, &request);
                let cib = at_2_1_5(&request).unwrap();
                assert_eq!(labels(&cib), labels(&cluster), "{}", request.operation);
                assert_eq!(cib.attr("admin_epoch"), Some("1"));
            }
        }
    }

    #[test]
    fn a_request_for_the_level_and_a_peers_copy_stay_as_they_are() {
        let cluster = empty(CompatLevel::V2_1_5);
        let raise =
            Request::new(Operation::Modify).input(Element::new("cib").with_attr(FEATURE_SET, "3.20.5"));
        let copy = Request {
            keeps_version: true,
            ..Request::new(Operation::Replace).input(empty(CompatLevel::NEWEST))
        };
        assert!(sets_level(&raise) && !sets_level(&copy));
        assert_eq!([raise, copy].map(|request| fitted_input(&cluster, &request)), [None, None]);
    }

    #[test]
    fn a_schema_above_the_level_is_refused_when_a_pacemaker_peer_forwards_it() {
        let saved = empty(CompatLevel::V2_1_5).with_attr("validate-with", "pacemaker-4.0");
        let refusal = at_2_1_5(&Request::new(Operation::Replace).input(saved)).unwrap_err();
        assert_eq!(refusal.rc(), model::LegacyRc::SCHEMA_VALIDATION);
        assert!(refusal.to_string().contains("systole compat-level"), "{refusal}");
    }
}
