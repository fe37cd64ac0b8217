// SPDX-License-Identifier: GPL-2.0-or-later
//! The meta-data against the OCF schema and the parameters of `IPaddr2`.

use crate::network::{IPADDR2, OURS, run, sh};
use std::collections::BTreeSet;

fn parameters(agent: &str) -> BTreeSet<String> {
    let text = sh(&format!("OCF_ROOT=/usr/lib/ocf {agent} meta-data | grep -v DOCTYPE"));
    let document = xml::parse(&text).unwrap();
    let parameters = document.child("parameters").unwrap().elements();
    parameters.map(|parameter| parameter.attr("name").unwrap().to_owned()).collect()
}

#[test]
fn the_meta_data_is_valid() {
    if !dev_support::installed("xmllint", "libxml2-utils") {
        return;
    }
    let schema = dev_support::root().join("agents/ocf-agent.rng");
    sh(&format!("{OURS} meta-data | xmllint --noout --relaxng '{}' -", schema.display()));
}

#[test]
fn every_parameter_of_ipaddr2_is_described_or_refused() {
    if !dev_support::installed(IPADDR2, "resource-agents") {
        return;
    }
    let (ours, theirs) = (parameters(OURS), parameters(IPADDR2));
    assert!(ours.intersection(&theirs).count() > 15);
    for name in theirs.difference(&ours) {
        let (code, errors) = run(OURS, "reload-agent", &format!("ip=192.0.2.9 {name}=x"));
        assert!(code == 6 && errors.contains(&format!("{name} is not supported")), "{name}: {code} {errors}");
    }
}
