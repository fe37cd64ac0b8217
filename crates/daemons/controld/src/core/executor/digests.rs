// SPDX-License-Identifier: GPL-2.0-or-later
//! The parameter digests in a history entry. The scheduler compares them with the configuration to decide on a restart or reload.

use messages::execd::{OpResult, Parameters};
use model::{CompatLevel, FeatureSet};
use xml::{Element, Escaping};

/// Adds the digests to a history entry.
pub(super) fn write(entry: &mut Element, result: &OpResult, version: FeatureSet) {
    let (parameters, lists) = (&result.parameters, &result.lists);
    let has = |list: &str, name: &str| list.split(' ').any(|listed| listed == name);
    entry.set_attr("op-digest", digest(parameters, version, |_| true));
    // Recurring operations are never reloaded.
    let restart = lists.restart.as_ref().filter(|_| result.interval.is_zero());
    entry.set_attr_opt("op-force-restart", restart);
    entry.set_attr_opt(
        "op-restart-digest",
        restart.map(|list| digest(parameters, version, |name| has(list, name))),
    );
    let secret = lists.secret.as_ref();
    entry.set_attr_opt("op-secure-params", secret);
    entry.set_attr_opt(
        "op-secure-digest",
        secret.map(|list| digest(parameters, version, |name| !has(list, name))),
    );
}

/// Returns the digest of the selected instance parameters, and for a recurring operation of its timeout.
fn digest(parameters: &Parameters, version: FeatureSet, is_wanted: impl Fn(&str) -> bool) -> String {
    let interval = parameters.get("CRM_meta_interval").and_then(|text| text.parse::<u64>().ok());
    let recurs = interval.is_some_and(|ms| ms != 0);
    let is_covered = |name: &str| model::is_digested(name) || recurs && name == "CRM_meta_timeout";
    let pairs = parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let pairs = pairs.filter(|(name, _)| is_covered(name) && is_wanted(name));
    let modern = CompatLevel::of_feature_set(version).is_none_or(CompatLevel::has_modern_escaping);
    xml::digest_of_parameters(pairs, if modern { Escaping::Modern } else { Escaping::Legacy })
}

#[cfg(test)]
mod tests {
    use super::*;

    const VERSION: FeatureSet = FeatureSet::new(3, 20, 5);

    fn of(parameters: &[(&str, &str)]) -> String {
        let all = parameters.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        digest(&all.collect(), VERSION, |_| true)
    }

    #[test]
    fn recurring_digests_have_the_timeout() {
        let once = [("state", "/x"), ("CRM_meta_timeout", "20000")];
        assert_eq!(of(&once), of(&[("state", "/x")]));
        let recurring = |timeout| of(&[("CRM_meta_interval", "10000"), ("CRM_meta_timeout", timeout)]);
        assert_ne!(recurring("20000"), recurring("9"));
    }
}
