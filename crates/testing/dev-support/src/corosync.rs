// SPDX-License-Identifier: GPL-2.0-or-later
//! A real Corosync with one node, in network, mount and PID namespaces of its own.
//!
//! For another processor, `SYSTOLE_TEST_RUNNER` names the emulator, and `QEMU_LD_PREFIX` the tree with that
//! processor's Corosync.

use crate::{Namespaces, all_installed};

const CONFIGURATION: &str = "\
totem {\n version: 2\n cluster_name: test\n transport: udpu\n}
quorum {\n provider: corosync_votequorum\n}
system {\n sched_rr: no\n move_to_root_cgroup: no\n state_dir: /run\n}
logging {\n to_syslog: no\n to_stderr: yes\n blackbox: off\n}
nodelist {\n node {\n name: n1\n nodeid: 258\n ring0_addr: 127.0.0.1\n }\n}
";

/// Starts Corosync, then the test. Corosync ends with the PID namespace. Since 3.2 it has only encrypted knet by default.
const SCRIPT: &str = r#"
ip link set lo up && mount -t tmpfs none /run && mount -t tmpfs none /dev/shm || exit
printf %s "$CONFIGURATION" >/run/corosync.conf
if $SYSTOLE_TEST_RUNNER "$COROSYNC" -v | grep -q without_udpu; then
    head -c 256 /dev/urandom >/run/authkey && sed -i 's|transport: udpu|keyfile: /run/authkey|' /run/corosync.conf || exit
fi
$SYSTOLE_TEST_RUNNER "$COROSYNC" -f -c /run/corosync.conf &
SYSTOLE_TEST_COROSYNC_PID=$! $SYSTOLE_TEST_RUNNER "$@"
"#;

/// Runs the current test again beside a Corosync that is starting. Returns its process ID there, and `None` in the first process.
///
/// # Panics
///
/// If the test fails there.
#[expect(clippy::expect_used, reason = "a test fails by panicking")]
pub fn rerun_beside_corosync() -> Option<i32> {
    if let Ok(pid) = std::env::var("SYSTOLE_TEST_COROSYNC_PID") {
        return Some(pid.parse().expect("the script passes a number"));
    }
    let corosync = format!("{}/usr/sbin/corosync", std::env::var("QEMU_LD_PREFIX").unwrap_or_default());
    if all_installed(&[("ip", "iproute2"), (&corosync, "corosync")])
        && let Some(namespaces) =
            Namespaces::as_root(&["--net", "--mount", "--pid", "--fork", "--mount-proc"])
    {
        let settings = [format!("COROSYNC={corosync}"), format!("CONFIGURATION={CONFIGURATION}")];
        namespaces.rerun(&["env", &settings[0], &settings[1], "sh", "-c", SCRIPT, "sh"]);
    }
    None
}
