// SPDX-License-Identifier: GPL-2.0-or-later
//! SBD without a disk, beside the daemons of a real node: they start and stop in step, and the node ends itself when they do not
//! answer any more.

use demo::cluster::{Cluster, Options, wait_for};
use demo::layout::Layout;
use demo::{machine, scenario};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::path::PathBuf;
use std::time::Duration;

const SOON: Duration = Duration::from_secs(60);

#[test]
fn pacemaker_and_sbd_live_and_die_together() {
    let folder = tempfile::Builder::new().prefix("lab-").tempdir().unwrap();
    let root = folder.path().to_owned();
    let nodes = scenario::nodes(1);
    let cib = scenario::cib(&Layout::new(&root), &nodes, &[], "");
    let binary = PathBuf::from(env!("CARGO_BIN_EXE_systole"));
    let cluster =
        Cluster::new(Options { binary, root, nodes, cib, autostart: false, remove: false }).unwrap();
    let state = cluster.layout().node("n1");
    let log = || std::fs::read_to_string(cluster.layout().log("n1")).unwrap_or_default();
    let says_again = |text: &str, times: usize| {
        let said = wait_for(text, SOON, || Ok((log().matches(text).count() >= times).then_some(())));
        said.unwrap_or_else(|error| panic!("{error:#}\n{}", log()));
    };
    let says = |text: &str| says_again(text, 1);
    let watchdog = state.join("watchdog");
    std::fs::write(&watchdog, "").unwrap();

    // As systemd has it: first SBD, which watches as soon as it sees the cluster layer, then the others.
    let line = ["sbd", "-R", "-T", "-1", "5", "-w", watchdog.to_str().unwrap(), "watch"];
    let started = cluster.tool("n1", "systole", &line).unwrap();
    assert!(started.status.success(), "{}\n{}", String::from_utf8_lossy(&started.stderr), log());
    cluster.boot("n1").unwrap();
    says("Received startup-trigger from SBD");
    says("Servant pcmk is healthy");
    wait_for("n1 a member", SOON, || cluster.joined("n1"))
        .unwrap_or_else(|error| panic!("{error:#}\n{}", log()));
    assert_eq!(
        cluster.tool_stdout("n1", "crm_attribute", &["-n", "have-watchdog", "-G", "-q"]).unwrap().trim(),
        "true"
    );

    cluster.stop("n1").unwrap();
    says("Shutdown-complete-state passed to SBD");
    says("Pacemaker has shut down cleanly");
    // Longer than its watchdog waits.
    std::thread::sleep(Duration::from_secs(7));
    let end = state.join("sysrq-trigger");
    assert!(!end.exists(), "an orderly stop is no reason to die\n{}", log());

    cluster.boot("n1").unwrap();
    wait_for("n1 a member again", SOON, || cluster.joined("n1"))
        .unwrap_or_else(|error| panic!("{error:#}\n{}", log()));
    says_again("Servant pcmk is healthy", 2);
    for process in machine::processes(&state) {
        kill(Pid::from_raw(process), Signal::SIGSTOP).unwrap();
    }
    wait_for("the node's own end", SOON, || {
        Ok(std::fs::read_to_string(&end).ok().filter(|letter| letter == "b\n"))
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{}", log()));
    assert!(!std::fs::read(&watchdog).unwrap().ends_with(b"V"));
}
