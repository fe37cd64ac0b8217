// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the version sequence and end point of upgrades.

use super::*;

fn version(name: &str) -> SchemaVersion {
    name.parse().unwrap()
}

/// A CIB with this in its configuration, in the order of sections.
fn cib(claim: &str, resources: &str, more: &str) -> Element {
    let text = format!(
        "<cib validate-with='{claim}' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/><nodes/>\
         <resources>{resources}</resources><constraints/>{more}</configuration><status/></cib>"
    );
    xml::parse(&text).unwrap()
}

fn old_resource() -> &'static str {
    "<primitive id='a' class='ocf' provider='p' type='x'><operations>\
     <op id='s' name='start' interval='0' requires='fencing'/></operations></primitive>"
}

fn told(upgraded: &Upgraded) -> Vec<String> {
    upgraded.events.iter().map(ToString::to_string).collect()
}

#[test]
fn what_follows_the_newest_is_only_said_to() {
    let old = cib("pacemaker-1.2", "", "");
    let new = upgrade(&old, None, CompatLevel::NEWEST);
    assert_eq!(
        (new.from, new.to, new.error.clone()),
        (Some(version("pacemaker-1.2")), Some(version("pacemaker-4.0")), None)
    );
    assert_eq!(new.cib.attr("validate-with"), Some("pacemaker-4.0"));
    assert!(new.cib.child("configuration").unwrap().ptr_eq(old.child("configuration").unwrap()));
    let told = told(&new);
    assert_eq!(told[0], "Schema pacemaker-1.2 validates");
    assert_eq!(told.len(), 26, "one version after the other, and the end: {told:?}");
    assert_eq!(told[25], "Transformed the configuration schema to pacemaker-4.0");
}

#[test]
fn what_does_not_follow_the_next_series_is_transformed() {
    let new = upgrade(&cib("pacemaker-2.9", old_resource(), ""), None, CompatLevel::NEWEST);
    assert_eq!(new.to, Some(version("pacemaker-4.0")));
    assert!(new.cib.descendants().any(|element| element.id() == Some("_2TO3_s-meta-requires")));
    let told = told(&new);
    let expected = [
        "Schema pacemaker-2.10 validates",
        "Upgrading schema from pacemaker-2.10 to pacemaker-3.0: applying XSL transform upgrade-2.10-0.xsl",
        "Upgrading schema from pacemaker-2.10 to pacemaker-3.0: applying XSL transform upgrade-2.10-1.xsl",
    ];
    assert_eq!(told[1..4], expected);
    assert!(
        told.contains(&"Schema upgrade from pacemaker-2.10 to pacemaker-3.0 succeeded".to_owned()),
        "{told:?}"
    );
}

#[test]
fn it_goes_no_further_than_is_wanted_or_known() {
    let old = cib("pacemaker-2.3", "", "");
    let to = |wanted, compat| upgrade(&old, wanted, compat).to.unwrap().to_string();
    assert_eq!(to(Some(version("pacemaker-2.7")), CompatLevel::NEWEST), "pacemaker-2.7");
    assert_eq!(to(None, CompatLevel::V2_1_5), "pacemaker-3.9");
    assert_eq!(to(Some(version("pacemaker-4.0")), CompatLevel::V2_1_5), "pacemaker-3.9");
    assert_eq!(to(Some(version("pacemaker-1.0")), CompatLevel::NEWEST), "pacemaker-4.0");
    // A CIB that is already new enough is unchanged.
    let same = upgrade(&old, Some(version("pacemaker-2.3")), CompatLevel::NEWEST);
    assert!(!same.advanced() && same.events.is_empty() && same.cib.ptr_eq(&old));
}

#[test]
fn a_claim_that_is_too_low_is_no_hindrance() {
    // There were no tags before 1.3.
    let new = upgrade(&cib("pacemaker-1.2", "", "<tags/>"), None, CompatLevel::NEWEST);
    assert_eq!((new.to, new.error.clone()), (Some(version("pacemaker-4.0")), None));
    assert_eq!(told(&new)[..2], ["Schema pacemaker-1.2 does not validate", "Schema pacemaker-1.3 validates"]);
}

#[test]
fn what_follows_nothing_stays_and_says_why() {
    let zoo = cib("pacemaker-3.5", "<zoo/>", "");
    let new = upgrade(&zoo, None, CompatLevel::NEWEST);
    assert!(!new.advanced() && new.cib.ptr_eq(&zoo));
    assert!(matches!(new.error, Some(UpgradeError::FollowsNone { .. })));
    assert_eq!(
        upgrade(&cib("pacemaker-1.1", "", ""), None, CompatLevel::NEWEST)
            .error
            .map(|error| matches!(error, UpgradeError::Unknown(_))),
        Some(true)
    );
    let mut silent = cib("", "", "");
    silent.remove_attr("validate-with");
    assert_eq!(upgrade(&silent, None, CompatLevel::NEWEST).error, Some(UpgradeError::NoClaim));
    let unchecked = upgrade(&cib("none", "<zoo/>", ""), None, CompatLevel::NEWEST);
    assert_eq!((unchecked.advanced(), unchecked.error), (false, None));
}

#[test]
fn a_transform_that_comes_to_nothing_valid_ends_it_there() {
    let old = cib("pacemaker-3.10", "", "");
    let limit = version("pacemaker-4.0");
    let new = upgrade_if(&old, limit, |_, version| version < limit);
    assert_eq!((new.to, &new.error), (new.from, &Some(UpgradeError::Transform(version("pacemaker-3.10")))));
    assert!(told(&new).iter().any(|text| text.contains("produced an invalid configuration")));
    assert_eq!(new.cib, old);
    // From an older version it comes as far as it can.
    let new = upgrade_if(&cib("pacemaker-3.8", "", ""), limit, |_, version| version < limit);
    assert_eq!((new.to, new.error.is_some()), (Some(version("pacemaker-3.10")), true));
    assert_eq!(new.cib.attr("validate-with"), Some("pacemaker-3.10"));
}

#[test]
fn a_step_that_cannot_be_done_ends_it_there() {
    let mut deep = Element::new("rule");
    for _ in 0..1000 {
        deep = Element::new("rule").with_child(deep);
    }
    let mut old = cib("pacemaker-3.10", "", "");
    old.child_mut("configuration").unwrap().push(deep);
    let new = upgrade_if(&old, version("pacemaker-4.0"), |_, version| version.major() == 3);
    assert!(
        new.events.iter().any(|event| matches!(event, Event::StepFailed { error: StepError::TooDeep, .. }))
    );
    assert!(new.error.is_some());
}

#[test]
fn programs_get_the_newest_series_or_nothing() {
    let from = |claim: &str, resources: &str| acceptable(&cib(claim, resources, ""), CompatLevel::NEWEST);
    let old = from("pacemaker-2.4", old_resource()).unwrap();
    assert_eq!(old.upgraded, Some((version("pacemaker-2.4"), version("pacemaker-4.0"))));
    // A recent enough schema is not validated, nor is `none`.
    let new = from("pacemaker-4.0", "<zoo/>").unwrap();
    assert_eq!((new.upgraded, new.unchecked), (None, false));
    assert!(from("none", "<zoo/>").unwrap().unchecked);
    assert_eq!(
        from("pacemaker-2.4", "<zoo/>").unwrap_err().to_string(),
        "Cannot upgrade configuration (claiming pacemaker-2.4 schema) to at least pacemaker-4.0 because it does not \
         validate with any schema from pacemaker-2.4 to the latest"
    );
    assert_eq!(from("pacemaker-9.9", "").unwrap_err().claimed, None);
    // Pacemaker 2 accepts schema 3.x.
    assert_eq!(acceptable(&cib("pacemaker-3.0", "", ""), CompatLevel::V2_1_5).unwrap().upgraded, None);
}

#[test]
fn shortcuts_give_the_result_of_the_whole_upgrade() {
    let plain = "<primitive id='a' class='lsb' type='t'/>";
    let inputs = [
        plain.to_owned(),
        format!("{plain}<primitive id='b' class='lsb' type='t'/>"),
        format!("{plain}{plain}"),
        format!("<master id='m'>{plain}</master>"),
        "<zoo/>".to_owned(),
    ];
    let claims = ["pacemaker-2.10", "pacemaker-3.0", "pacemaker-3.9", "pacemaker-4.0"];
    let cibs = Vec::from_iter(claims.iter().flat_map(|claim| inputs.iter().map(|it| cib(claim, it, ""))));
    for earlier in cibs.iter().map(|cib| acceptable(cib, CompatLevel::NEWEST).ok()) {
        for cib in &cibs {
            let whole = upgrade(cib, None, CompatLevel::NEWEST);
            let short = acceptable_after(earlier.as_ref(), cib, CompatLevel::NEWEST);
            assert_eq!(short.ok().map(|it| it.cib), whole.error.is_none().then_some(whole.cib));
        }
    }
}

#[test]
fn what_was_accepted_without_validation_spares_none() {
    let unchecked = cib("pacemaker-4.0", "<zoo/>", "");
    let earlier = acceptable(&unchecked, CompatLevel::NEWEST).unwrap();
    let older = unchecked.with_attr("validate-with", "pacemaker-3.9");
    assert!(acceptable_after(Some(&earlier), &older, CompatLevel::NEWEST).is_err());
}

#[test]
fn programs_do_not_get_what_is_stuck_on_the_way() {
    let stuck = Unacceptable {
        why: UpgradeError::FollowsNone { from: version("pacemaker-2.0"), to: version("pacemaker-4.0") },
        claimed: Some(version("pacemaker-2.0")),
        reached: Some(version("pacemaker-2.5")),
        needed: version("pacemaker-4.0"),
        events: Vec::new(),
    };
    assert!(stuck.to_string().ends_with("because it would not upgrade past pacemaker-2.5"));
}

/// The agents of Redis and Galera run `crm_mon` on such a copy of the CIB.
#[test]
fn a_master_becomes_a_promotable_clone_although_validation_is_off() {
    let master = "<master id='m'><primitive id='p' class='lsb' type='t'/></master>";
    let accepted = |claim| acceptable(&cib(claim, master, ""), CompatLevel::NEWEST).unwrap();
    let (unchecked, checked) = (accepted("none"), accepted("pacemaker-3.9"));
    assert!(unchecked.unchecked);
    assert_eq!(unchecked.cib, checked.cib.with_attr("validate-with", "none"));
}
