// SPDX-License-Identifier: GPL-2.0-or-later
//! Each agent starts an address that the other then monitors and stops. Both must leave the same state.

use crate::network::{IPADDR2, OURS, expect, sh, state, wait_for};

#[track_caller]
fn interchangeable(parameters: &str, shown: &str) {
    let parameters = &format!("{parameters} arp_count=1 arp_interval=2");
    let before = state();
    let [ours, theirs] = [(OURS, IPADDR2), (IPADDR2, OURS)].map(|(starter, stopper)| {
        expect(OURS, "probe=7", parameters);
        expect(starter, "start=0", parameters);
        let started = state();
        expect(stopper, "monitor=0", parameters);
        expect(OURS, "start=0", parameters);
        assert_eq!(state(), started, "a second start with {parameters}");
        expect(stopper, "stop=0", parameters);
        expect(OURS, "monitor=7 stop=0", parameters);
        assert_eq!(state(), before, "{stopper} stop {parameters}");
        started
    });
    assert_eq!(ours, theirs, "{parameters}");
    assert!(ours.contains(shown), "{parameters}: no '{shown}' in\n{ours}");
}

network_test!(ipv4_is_placed_by_the_routing_table, || {
    sh("ip link add eth1 type veth peer name other1; ip link set eth1 up; ip link set other1 up
        ip address add 192.0.0.1/16 dev eth1; ip route add default via 192.0.2.2");
    wait_for("the routes of the new links", || {
        ["dev eth1", "dev other1"].iter().all(|link| sh("ip -6 route").contains(link))
    });
    interchangeable("ip=192.0.2.9", "eth0    inet 192.0.2.9/24 brd 192.0.2.255");
    interchangeable("ip=192.0.2.9 cidr_netmask=20", "eth1    inet 192.0.2.9/20 scope");
    interchangeable("ip=192.0.2.9 nic=eth1", "eth1    inet 192.0.2.9/16");
    interchangeable("ip=127.0.0.9", "lo    inet 127.0.0.9/8 scope host");
});

network_test!(ipv4_options_have_the_same_effect, || {
    interchangeable("ip=192.0.2.9 netmask=255.255.255.255 iflabel=web flush_routes=true", "eth0:web");
    interchangeable("ip=198.51.100.9 nic=eth0:db cidr_netmask=28 broadcast=+ noprefixroute=true", "100.15");
    let clone = "CRM_meta_clone=2 CRM_meta_clone_max=3 CRM_meta_globally_unique=true";
    interchangeable(&format!("ip=192.0.2.9 unique_clone_address=true broadcast=- {clone}"), "192.0.2.11/24");
});

network_test!(ipv6_options_have_the_same_effect, || {
    let both = "nodad=true lvs_ipv6_addrlabel=true lvs_ipv6_addrlabel_value=77";
    interchangeable(
        &format!("ip=2001:DB8:0::9 preferred_lft=0 {both}"),
        "2001:db8::9/64 scope global nodad deprecated",
    );
    interchangeable(
        &format!("ip=2001:db8:1::9 nic=eth0 cidr_netmask=80 {both}"),
        "2001:db8:1::9/128 label 77",
    );
});

network_test!(lvs_moves_the_address_from_loopback_and_back, || {
    sh("ip address add 192.0.2.9/32 broadcast 255.255.255.255 dev lo");
    interchangeable("ip=192.0.2.9 lvs_support=true", "eth0    inet 192.0.2.9/24");
    // Without lvs_support, the address on lo belongs to somebody else.
    interchangeable("ip=192.0.2.9 cidr_netmask=32", "lo    inet 192.0.2.9/32");
});

network_test!(another_namespace_is_entered, || {
    let parameters = "ip=192.0.2.9 network_namespace=peer arp_count=1 arp_interval=2";
    for (starter, stopper) in [(OURS, IPADDR2), (IPADDR2, OURS)] {
        expect(starter, "start=0", parameters);
        assert!(
            sh("ip -n peer address show peer0").contains("192.0.2.9/24") && !state().contains("192.0.2.9")
        );
        expect(stopper, "monitor=0 stop=0", parameters);
        assert!(!sh("ip -n peer address").contains("192.0.2.9"));
    }
});

network_test!(a_probe_finds_nothing_where_ipaddr2_finds_nothing, || {
    for parameters in [
        "ip=203.0.113.9",
        "ip=192.0.2.9 nic=none0",
        "ip=192.0.2.1 nic=none0 cidr_netmask=24",
        "ip=192.0.2.1 cidr_netmask=25",
        "ip=192.0.2.9 cidr_netmask=99",
        "ip=2001:db9::9",
        "ip=nonsense",
    ] {
        for agent in [OURS, IPADDR2] {
            expect(agent, "probe=7 stop=0", parameters);
        }
    }
    assert!(state().contains("192.0.2.1/24"));
});
