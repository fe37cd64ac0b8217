// SPDX-License-Identifier: GPL-2.0-or-later
//! Settings that the Pacemaker of the cluster's level reads differently than our scheduler, which follows 3.0.2. The
//! releases are from upstream's ChangeLog.md, and for `score-attribute` from `pcmk_sched_location.c`.

use crate::lint::facts::{Facts, at, ms, name};
use crate::lint::{Found, Rule, Severity};
use model::options::cluster::NODE_PENDING_TIMEOUT;
use model::options::{CLUSTER_OPTIONS, Kind, OptionInfo, cluster_option, meta};
use model::{CompatLevel, lenient};
use scheduler::{Cluster, Variant};
use xml::Element;

pub(super) const RULES: &[Rule] = &[
    Rule {
        id: "SL085",
        name: "read-differently",
        severity: Severity::Warning,
        consequence: "the cluster behaves differently under Systole and under the Pacemaker of its compatibility level",
        remedy: "use the form that both read alike, as the finding says",
        check: read_differently,
    },
    Rule {
        id: "SL086",
        name: "option-under-both-names",
        severity: Severity::Warning,
        consequence: "one of the values has no effect: the old name counts below compatibility level 3.0.2, and the new one from there on",
        remedy: "delete one of the two, or give both the same value",
        check: under_both_names,
    },
];

/// The way in which releases differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    /// The older release ignores the setting.
    NewOption,
    Default,
    Meaning,
}

/// A setting whose effect has changed since a release.
#[derive(Clone, Debug)]
pub struct ReleaseChange<'a> {
    pub kind: ChangeKind,
    pub fact: String,
    /// The configuration that has the older effect in all releases.
    pub remedy: String,
    element: &'a Element,
    /// The first level that reads the setting as we do.
    since: CompatLevel,
}

fn read_differently(facts: &Facts<'_>, found: &mut Vec<Found>) {
    let mut changes = changes_since(cib::compat::level_of(facts.cib).unwrap_or_default(), &facts.cluster);
    // `systole cluster create` sets it at every level. A Pacemaker that ignores it only waits as it always has.
    changes.retain(|change| change.element.attr("name") != Some(NODE_PENDING_TIMEOUT.name()));
    found.extend(
        changes.iter().map(|change| at(change.element, format!("{}. {}", change.fact, change.remedy))),
    );
}

fn under_both_names(facts: &Facts<'_>, found: &mut Vec<Found>) {
    for [used, ignored] in contradicting_names(facts.cib) {
        let [used_name, ignored_name] = [used, ignored].map(|pair| pair.attr("name").unwrap_or_default());
        let [used_value, value] = [used, ignored].map(|pair| pair.attr("value").unwrap_or_default());
        found.push(at(ignored, format!("{ignored_name}={value} is ignored for {used_name}={used_value}")));
    }
}

/// Lists the cluster options that have different values under their two names: the `nvpair` that counts, and the other.
pub fn contradicting_names(cib: &Element) -> Vec<[&Element; 2]> {
    let Some(options) = cib.descend(&["configuration", "crm_config"]) else { return Vec::new() };
    let differing = |option: &OptionInfo| {
        let [used, ignored] = option.names(cib.attr("crm_feature_set")).map(|name| pair_named(options, name));
        let [one, other] = [used?.attr("value")?, ignored?.attr("value")?];
        let is_same = match option.kind {
            Kind::Boolean => model::parse_bool(one) == model::parse_bool(other),
            Kind::Duration | Kind::Timeout if ms(Some(one)).is_some() => ms(Some(one)) == ms(Some(other)),
            _ => one == other,
        };
        (!is_same).then_some([used?, ignored?])
    };
    CLUSTER_OPTIONS.iter().filter(|option| option.alias.is_some()).filter_map(differing).collect()
}

/// Finds an option's `nvpair` in `<crm_config>`. The scheduler skips one whose value is `#default`.
fn pair_named<'a>(options: &'a Element, name: &str) -> Option<&'a Element> {
    let mut pairs = options.elements().flat_map(|set| set.elements_named("nvpair"));
    pairs.find(|pair| pair.attr("name") == Some(name) && pair.attr("value") != Some("#default"))
}

/// Lists the settings that the Pacemaker of `level` reads differently.
pub fn changes_since(level: CompatLevel, cluster: &Cluster) -> Vec<ReleaseChange<'_>> {
    let Some(config) = cluster.cib.child("configuration") else { return Vec::new() };
    let mut changes = unique_clones(cluster, config);
    for parent in config.descendants() {
        changes.extend(changed_meaning(parent, cluster));
        for set in parent.elements() {
            changes.extend(set.elements_named("nvpair").filter_map(|pair| changed_pair(parent, set, pair)));
        }
    }
    changes.retain(|change| level < change.since);
    changes
}

fn changed_meaning<'a>(element: &'a Element, cluster: &Cluster) -> Option<ReleaseChange<'a>> {
    let id = name(element);
    let (since, fact, remedy) = match element.name() {
        "rsc_location" => {
            let rule = rules::resolve(element.child("rule")?, &cluster.cib)?;
            let attribute = rule.attr("score-attribute").filter(|attribute| !requires(rule, attribute))?;
            (
                CompatLevel::V3_0_0,
                format!(
                    "Pacemaker 2 bans a node that matches rule {} but lacks its score-attribute {attribute}, and Systole does not",
                    name(rule)
                ),
                format!(
                    "Add 'and defined {attribute}' to the rule, and a constraint with score -INFINITY for its old condition 'and not_defined {attribute}'"
                ),
            )
        }
        "meta_attributes" if element.descendants().any(|it| it.name() == "expression") => (
            CompatLevel::V3_0_0,
            format!(
                "The meta-attributes {id} depend on a node attribute, which Pacemaker 3 no longer supports"
            ),
            "Remove the expression, and set one value for all nodes".to_owned(),
        ),
        "expression" if element.attr("attribute") == Some("#role") => (
            CompatLevel::V2_1_8,
            format!(
                "Expression {id} never matches before Pacemaker 2.1.8, and Systole reads #role as a node attribute"
            ),
            "Remove it; a location rule takes the attribute 'role'".to_owned(),
        ),
        "date_expression" => {
            let rule = Element::new("rule").with_attr("id", id).with_child(element.clone());
            let input = rules::Input::at(rules::DateTime::from_wall(cluster.now, 0));
            let issue = rules::evaluate(&rule, &input).issues.into_iter().next()?;
            (
                CompatLevel::V3_0_0,
                format!("Pacemaker 2 skips the invalid part of {id}, and Systole fails all of it ({issue})"),
                "Remove or correct that part".to_owned(),
            )
        }
        "op" if ms(element.attr("timeout")) == Some(0) => return Some(zero_timeout(element)),
        _ => return None,
    };
    Some(ReleaseChange { kind: ChangeKind::Meaning, fact, remedy, element, since })
}

/// Whether a rule matches only nodes that have the attribute.
fn requires(rule: &Element, attribute: &str) -> bool {
    let is_guard = |condition: &Element| {
        condition.attr("attribute") == Some(attribute) && condition.attr("operation") == Some("defined")
    };
    match rule.attr("boolean-op") {
        Some("or") => rule.elements().all(is_guard),
        _ => rule.elements().any(is_guard),
    }
}

fn zero_timeout(element: &Element) -> ReleaseChange<'_> {
    ReleaseChange {
        kind: ChangeKind::Meaning,
        fact: format!("The timeout of {} is 0, which means 20s only since Pacemaker 2.1.8", name(element)),
        remedy: "Set the time that the operation needs".to_owned(),
        element,
        since: CompatLevel::V2_1_8,
    }
}

fn changed_pair<'a>(owner: &Element, set: &Element, element: &'a Element) -> Option<ReleaseChange<'a>> {
    let (option, value) = (element.attr("name")?, element.attr("value")?);
    let delete = || "Delete it".to_owned();
    let (since, remedy) = match (set.name(), option) {
        ("cluster_property_set", "node-pending-timeout") if ms(Some(value)) != Some(0) => {
            (CompatLevel::V2_1_7, delete())
        }
        ("cluster_property_set", "no-quorum-policy") if value == "fence" => {
            (CompatLevel::V2_1_10, "Use stop, or suicide if it is to apply".to_owned())
        }
        ("cluster_property_set", _) => {
            let older = cluster_option(option)?.alias.filter(|alias| *alias != option)?;
            // The older name counts then, as it does for that Pacemaker.
            if pair_named(owner, older).is_some() {
                return None;
            }
            (CompatLevel::V3_0_2, format!("Delete it, and set {older} if it is to apply"))
        }
        ("meta_attributes", "allow-unhealthy-nodes") => (CompatLevel::V2_1_4, delete()),
        ("meta_attributes", "multiple-active") if value == "stop_unexpected" => {
            (CompatLevel::V2_1_4, delete())
        }
        ("meta_attributes", "enabled") if matches!(owner.name(), "alert" | "recipient") => {
            (CompatLevel::V2_1_6, delete())
        }
        ("meta_attributes", "timeout")
            if matches!(owner.name(), "op" | "op_defaults") && ms(Some(value)) == Some(0) =>
        {
            return Some(zero_timeout(element));
        }
        ("meta_attributes", "migration-threshold") if lenient::parse_score(value)?.value() < 0 => {
            return Some(ReleaseChange {
                kind: ChangeKind::Default,
                fact: format!(
                    "{option} in {} is negative; Pacemaker 2 uses 1, and Systole INFINITY",
                    name(set)
                ),
                remedy: "Set it to 1".to_owned(),
                element,
                since: CompatLevel::V3_0_0,
            });
        }
        _ => return None,
    };
    let fact = format!("The Pacemaker of this level ignores {option}={value}, and Systole applies it");
    Some(ReleaseChange { kind: ChangeKind::NewOption, fact, remedy, element, since })
}

fn unique_clones<'a>(cluster: &'a Cluster, config: &Element) -> Vec<ReleaseChange<'a>> {
    let sets_unique = |element: &Element| {
        element.descendants().any(|pair| pair.attr("name") == Some(meta::GLOBALLY_UNIQUE.name()))
    };
    let has_default = config.child("rsc_defaults").is_some_and(sets_unique);
    let clones = cluster.resources.iter().filter(|it| it.variant == Variant::Clone && it.parent.is_none());
    clones
        .filter(|clone| clone.state.unique && !has_default && !sets_unique(&clone.xml))
        .map(|clone| ReleaseChange {
            kind: ChangeKind::Default,
            fact: format!("Clone {} has clone-node-max above 1, so Systole makes it globally unique, and Pacemaker 2 does not", clone.id),
            remedy: "Set its globally-unique meta-attribute to false".to_owned(),
            element: &clone.xml,
            since: CompatLevel::V3_0_0,
        })
        .collect()
}
