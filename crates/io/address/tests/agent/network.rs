// SPDX-License-Identifier: GPL-2.0-or-later
//! A node and its neighbour, joined by a veth pair, and the means to run agents and capture packets there.

use dev_support::Namespaces;
use nix::sys::socket::{AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, recv, socket};
use std::fs::File;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::process::Command;
use std::time::{Duration, Instant};

pub const OURS: &str = env!("CARGO_BIN_EXE_address");
pub const IPADDR2: &str = "/usr/lib/ocf/resource.d/heartbeat/IPaddr2";
/// The MAC address of the node's `eth0`.
pub const MAC: [u8; 6] = [2, 0, 0, 0, 0, 1];

const SETUP: &str = "
mount -t tmpfs none /run
mkdir /run/resource-agents
ip netns add peer
ip link add eth0 address 02:00:00:00:00:01 type veth peer name peer0 address 02:00:00:00:00:02 netns peer
echo 0 >/proc/sys/net/ipv6/conf/eth0/router_solicitation_delay
echo 50 >/proc/sys/net/ipv6/neigh/eth0/retrans_time_ms
ip link set lo up
ip link set eth0 up
ip -n peer link set peer0 up
ip address add 192.0.2.1/24 broadcast + dev eth0
ip address add 2001:db8::1/64 dev eth0 nodad
ip -n peer address add 192.0.2.2/24 dev peer0
ip -n peer address add 2001:db8::2/64 dev peer0 nodad
";

/// Runs the test again in new network, mount and PID namespaces. Its processes end with them.
pub fn isolated(body: fn()) {
    if dev_support::is_rerun() {
        sh(SETUP);
        // The kernel activates a link, and IPv6 on it, some time after the carrier appears.
        wait_for("the link", || {
            ["ip", "ip -n peer"]
                .iter()
                .all(|ip| sh(&format!("{ip} -6 address show scope link")).contains("fe80:"))
        });
        return body();
    }
    if dev_support::all_installed(&[("ip", "iproute2"), (IPADDR2, "resource-agents")])
        && let Some(namespaces) =
            Namespaces::as_root(&["--net", "--mount", "--pid", "--kill-child", "--mount-proc"])
    {
        namespaces.rerun(&[]);
    }
}

/// Runs a script that must succeed, and returns its output.
#[track_caller]
pub fn sh(script: &str) -> String {
    let ended = Command::new("sh").args(["-ec", script]).output().unwrap();
    assert!(ended.status.success(), "{script}: {}", String::from_utf8_lossy(&ended.stderr));
    String::from_utf8(ended.stdout).unwrap()
}

#[track_caller]
pub fn wait_for(what: &str, mut is_done: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(30);
    while !is_done() {
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Runs an action until its pipes are closed, and returns its exit code and stderr. `parameters` is a list of
/// `NAME=VALUE`; the action `probe` is a monitor with interval 0.
pub fn run(agent: &str, action: &str, parameters: &str) -> (i32, String) {
    let mut command = Command::new(agent);
    command
        .arg(action.replace("probe", "monitor"))
        .env("OCF_ROOT", "/usr/lib/ocf")
        .env("OCF_RESOURCE_INSTANCE", "it");
    command.env("OCF_RESKEY_CRM_meta_interval", if action == "monitor" { "10000" } else { "0" });
    let pairs = parameters.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    let ended =
        command.envs(pairs.map(|(name, value)| (format!("OCF_RESKEY_{name}"), value))).output().unwrap();
    (ended.status.code().unwrap(), String::from_utf8_lossy(&ended.stderr).into_owned())
}

/// Runs `steps`, a list of `ACTION=CODE`, and asserts the codes.
#[track_caller]
pub fn expect(agent: &str, steps: &str, parameters: &str) {
    for (action, expected) in steps.split(' ').map(|step| step.split_once('=').unwrap()) {
        let (code, errors) = run(agent, action, parameters);
        assert_eq!(code.to_string(), expected, "{agent} {action} {parameters}: {errors}");
    }
}

/// Describes the node's addresses, routes and address labels, except link-local addresses, whose flags change.
pub fn state() -> String {
    sh("ip -o address | grep -v 'scope link'; ip route; ip -6 route; ip addrlabel")
}

/// The frames that arrive at the neighbour from the node.
pub struct Capture(OwnedFd);

impl Capture {
    pub fn begin() -> Capture {
        let in_own_thread = || {
            sys::network::enter_namespace(&File::open("/run/netns/peer").unwrap()).unwrap();
            let flags = SockFlag::SOCK_NONBLOCK | SockFlag::SOCK_CLOEXEC;
            socket(AddressFamily::Packet, SockType::Raw, flags, SockProtocol::EthAll).unwrap()
        };
        Capture(std::thread::spawn(in_own_thread).join().unwrap())
    }

    /// Returns the ARP packets and neighbour advertisements since the last call.
    pub fn take(&self) -> Vec<Vec<u8>> {
        let mut frames = Vec::new();
        let mut buffer = [0; 2048];
        while let Ok(length) = recv(self.0.as_raw_fd(), &mut buffer, MsgFlags::empty()) {
            let frame = &buffer[..length];
            let is_advertisement = frame[12..14] == [0x86, 0xdd] && frame[20] == 58 && frame[54] == 136;
            if frame[6..12] == MAC && (frame[12..14] == [8, 6] || is_advertisement) {
                frames.push(frame.to_vec());
            }
        }
        frames
    }
}
