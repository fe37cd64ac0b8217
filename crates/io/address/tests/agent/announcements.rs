// SPDX-License-Identifier: GPL-2.0-or-later
//! The packets that the neighbour receives, and the life of the background sender.

use crate::network::{Capture, IPADDR2, MAC, OURS, expect, sh, wait_for};
use std::net::Ipv6Addr;
use std::path::Path;

const PID_FILE: &str = "/run/resource-agents/send_arp-192.0.2.9";
/// A sender that outlasts the test, so an action that waited for it would too.
const SLOW: &str = "ip=192.0.2.9 arp_count=1000 arp_interval=60000";

/// Returns the request and the reply that announce 192.0.2.9.
fn gratuitous() -> [Vec<u8>; 2] {
    let ip = [192, 0, 2, 9];
    [(1, [0; 6]), (2, MAC)].map(|(operation, target)| {
        [&[0xff; 6][..], &MAC, &[8, 6, 0, 1, 8, 0, 6, 4, 0, operation], &MAC, &ip, &target, &ip].concat()
    })
}

fn sender() -> String {
    wait_for("the PID file", || std::fs::read_to_string(PID_FILE).is_ok_and(|text| !text.is_empty()));
    let pid = std::fs::read_to_string(PID_FILE).unwrap().trim().to_owned();
    wait_for("the sender", || is_alive(&pid));
    pid
}

/// An orphan that has exited stays a zombie here, with an empty command line.
fn is_alive(pid: &str) -> bool {
    std::fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| !line.is_empty())
}

network_test!(the_first_announcement_precedes_the_end_of_the_start, || {
    sh("ip -n peer neighbour add 192.0.2.9 dev peer0 lladdr 02:00:00:00:00:77 nud stale");
    let capture = Capture::begin();
    expect(OURS, "start=0", SLOW);
    assert_eq!(capture.take(), gratuitous());
    assert!(sh("ip -n peer neighbour show 192.0.2.9").contains("02:00:00:00:00:01"));
});

network_test!(announcements_are_repeated_as_configured, || {
    let capture = Capture::begin();
    expect(OURS, "start=0", "ip=192.0.2.9 arp_count=4 arp_interval=10");
    wait_for("the sender's end", || !Path::new(PID_FILE).exists());
    assert_eq!(capture.take(), vec![gratuitous(); 4].concat());
    expect(OURS, "monitor=0", "ip=192.0.2.9");
    assert!(capture.take().is_empty());
    expect(OURS, "monitor=0", "ip=192.0.2.9 arp_count_refresh=3 arp_interval=10 arp_bg=false");
    assert_eq!(capture.take(), vec![gratuitous(); 3].concat());
});

network_test!(a_stop_by_either_agent_ends_the_sender, || {
    for stopper in [OURS, IPADDR2] {
        expect(OURS, "start=0", SLOW);
        let pid = sender();
        expect(stopper, "stop=0", SLOW);
        wait_for("the sender's end", || !is_alive(&pid));
    }
});

network_test!(a_stop_ends_the_sender_of_ipaddr2, || {
    // Its background job holds the pipes.
    sh(&format!(
        "OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE=it OCF_RESKEY_ip=192.0.2.9 OCF_RESKEY_arp_count=1000 \
         {IPADDR2} start >/dev/null 2>&1"
    ));
    wait_for("send_arp", || !sh("pgrep -x send_arp || true").is_empty());
    let pid = sh("pgrep -x send_arp").trim().to_owned();
    // Only the variant built with libnet writes the file itself.
    if sh("ldd /usr/lib*/heartbeat/send_arp").contains("libnet") {
        assert_eq!(sender(), pid);
    } else {
        std::fs::write(PID_FILE, &pid).unwrap();
    }
    expect(OURS, "stop=0", "ip=192.0.2.9");
    wait_for("the sender's end", || !is_alive(&pid));
});

network_test!(the_sender_ends_when_the_address_is_removed, || {
    expect(OURS, "start=0", "ip=192.0.2.9 arp_count=10000 arp_interval=20");
    let pid = sender();
    sh("ip address del 192.0.2.9/24 dev eth0");
    wait_for("the sender's end", || !is_alive(&pid));
    expect(OURS, "monitor=7", "ip=192.0.2.9");
});

network_test!(a_stale_pid_file_kills_nothing, || {
    let pid = sh("sleep 600 >/dev/null 2>&1 & echo $!");
    for text in [&pid, "0", "-1", "1", "99999999999", "\u{0}\u{ff}"] {
        std::fs::write(PID_FILE, text).unwrap();
        expect(OURS, "stop=0", "ip=192.0.2.9");
        assert!(!Path::new(PID_FILE).exists());
    }
    assert!(is_alive(pid.trim()));
});

network_test!(ipv6_is_advertised_as_ipaddr2_does_it, || {
    let parameters = "ip=2001:db8::9 arp_count=2 arp_interval=10 arp_bg=false";
    let [ours, theirs] = [(OURS, ""), (IPADDR2, "nodad=true")].map(|(agent, more)| {
        sh("ip -n peer neighbour replace 2001:db8::9 dev peer0 lladdr 02:00:00:00:00:77 nud stale");
        let capture = Capture::begin();
        expect(agent, "start=0", &format!("{parameters} {more}"));
        assert_eq!(sh("ip -6 address show scope global tentative"), "");
        assert!(sh("ip -n peer neighbour show 2001:db8::9").contains("02:00:00:00:00:01"));
        expect(agent, "stop=0", parameters);
        capture.take()
    });
    assert_eq!((ours.len(), &ours), (2, &theirs));
    assert_eq!(ours[0][62..78], "2001:db8::9".parse::<Ipv6Addr>().unwrap().octets());
});

network_test!(a_router_says_so_in_the_background_too, || {
    sh("echo 1 >/proc/sys/net/ipv6/conf/eth0/forwarding");
    let capture = Capture::begin();
    expect(OURS, "start=0", "ip=fe80::9 nic=eth0 arp_count=3 arp_interval=10");
    wait_for("the sender's end", || !Path::new("/run/resource-agents/send_arp-fe80::9").exists());
    assert_eq!(capture.take().iter().map(|frame| frame[58]).collect::<Vec<u8>>(), [0xa0; 3]);
});
