// SPDX-License-Identifier: GPL-2.0-or-later
//! Accepted and refused parameters.

use super::*;
use agents::native::Result;
use model::OcfCode;

fn given(text: &str) -> Parameters {
    let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
    Parameters::new(pairs.map(|(name, value)| (format!("OCF_RESKEY_{name}"), value.to_owned())))
}

fn parsed(text: &str) -> Result<(Identity, Options)> {
    let identity = Identity::new(&given(text))?;
    Options::strict(&given(text), &identity).map(|options| (identity, options))
}

#[test]
fn older_spellings_are_accepted() {
    let (identity, options) = parsed("ip=10.0.0.5 nic=eth0:web iflabel=other netmask=255.255.240.0").unwrap();
    assert_eq!((identity.nic.as_deref(), identity.prefix), (Some("eth0"), Some(20)));
    assert_eq!(options.label.as_deref(), Some("web"));
    assert_eq!(parsed("ip=10.0.0.5 netmask=8 cidr_netmask=24").unwrap().0.prefix, Some(24));
    assert_eq!(parsed("ip=10.0.0.5 nic= mac= arp_sender=send_arp"), parsed("ip=10.0.0.5"));
}

#[test]
fn each_instance_of_a_unique_clone_has_its_own_address() {
    let clone = "ip=10.0.0.250 unique_clone_address=true CRM_meta_globally_unique=true CRM_meta_clone_max=9";
    assert_eq!(parsed(&format!("{clone} CRM_meta_clone=3")).unwrap().0.ip.to_string(), "10.0.0.253");
    assert!(parsed(&format!("{clone} CRM_meta_clone=6")).unwrap_err().reason.contains("last octet"));
}

#[test]
fn a_refusal_names_its_parameter() {
    for (text, name) in [
        ("nic=eth0", "ip"),
        ("ip=10.0.0.5/24", "ip"),
        ("ip=224.0.0.1", "ip"),
        ("ip=::", "ip"),
        ("ip=fe80::5", "nic"),
        ("ip=10.0.0.5 nic=:web", "nic"),
        ("ip=10.0.0.5 cidr_netmask=33", "cidr_netmask"),
        ("ip=10.0.0.5 cidr_netmask=0", "cidr_netmask"),
        ("ip=10.0.0.5 cidr_netmask=255.0.255.0", "cidr_netmask"),
        ("ip=fd00::5 cidr_netmask=255.255.255.0", "cidr_netmask"),
        ("ip=10.0.0.5 network_namespace=../x", "network_namespace"),
        ("ip=10.0.0.5 arp_count=0", "arp_count"),
        ("ip=10.0.0.5 arp_interval=soon", "arp_interval"),
        ("ip=10.0.0.5 flush_routes=Yes", "flush_routes"),
        ("ip=10.0.0.5 proto=pigeon", "proto"),
        ("ip=10.0.0.5 broadcast=all", "broadcast"),
        ("ip=fd00::5 broadcast=+", "broadcast"),
        ("ip=fd00::5 lvs_support=true", "lvs_support"),
        ("ip=fd00::5 preferred_lft=-1", "preferred_lft"),
        ("ip=10.0.0.5 unique_clone_address=true", "globally-unique"),
        ("ip=10.0.0.5 CRM_meta_clone_max=2", "CLUSTERIP"),
        ("ip=10.0.0.5 clusterip_hash=sourceip", "clusterip_hash"),
        ("ip=10.0.0.5 arp_sender=ipoibarping", "arp_sender"),
        ("ip=10.0.0.5 send_arp_opts=-A", "send_arp_opts"),
    ] {
        let error = parsed(text).unwrap_err();
        assert!(error.code == OcfCode::NOT_CONFIGURED && error.reason.contains(name), "{text}: {error:?}");
    }
}

#[test]
fn an_invalid_option_does_not_hide_the_others_from_a_stop() {
    let parameters = given("ip=10.0.0.5 arp_count=many lvs_support=true");
    let options = Options::lenient(&parameters, &Identity::new(&parameters).unwrap());
    assert_eq!((options.arp_count, options.lvs_support), (5, true));
}

#[test]
fn an_exit_reason_is_one_short_line() {
    let reason = parsed(&format!("ip=a\n{}", "b".repeat(100_000))).unwrap_err().reason;
    assert!(reason.len() < 200 && !reason.contains('\n'), "{reason}");
}
