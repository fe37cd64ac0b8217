// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of a remote node, of its connection, and of the cluster node that hosts the connection.

use super::{Case, FENCING_TIMEOUT, REACTION_TIMEOUT};
use crate::request::Request;
use crate::tour::testbed::Testbed;
use anyhow::{Context, Result, ensure};

const REMOTE: &str = "node4";
/// A resource that runs on the remote node whenever that is available.
const SERVICE: &str = "far";

/// Cuts the remote node's power, and waits until fencing has rebooted it.
pub fn lose(testbed: &mut Testbed) -> Result<()> {
    let before = testbed.read_trace()?.losses(REMOTE);
    testbed.ask(&Request::Crash(REMOTE.to_owned()))?;
    testbed.until_fenced(REMOTE, before)?;
    testbed.until("the remote node is powered on", FENCING_TIMEOUT, |checker| checker.has_power(REMOTE))
}

/// Cuts the remote node off the network until it is fenced.
pub fn cut_off(testbed: &mut Testbed) -> Result<()> {
    let before = testbed.read_trace()?.losses(REMOTE);
    testbed.ask(&Request::Cut(REMOTE.to_owned()))?;
    testbed.until_fenced(REMOTE, before)?;
    testbed.ask(&Request::Heal).map(|_| ())
}

pub fn cases() -> Vec<Case> {
    let case = |name: &str, about: &str, run: fn(&mut Testbed) -> Result<()>| {
        let run = move |testbed: &mut Testbed| {
            connect(testbed)?;
            run(testbed)?;
            testbed.until("its service is back on the remote node", FENCING_TIMEOUT, |checker| {
                checker.runs(SERVICE) == [REMOTE]
            })
        };
        Case::new(name, about, run).with_remotes(1)
    };
    vec![
        case("remote-power", "a remote node loses its power", lose),
        case("remote-cut", "a remote node is cut off the network, and goes on serving", cut_off),
        case("remote-kill", "the executor of a remote node is killed", |testbed| {
            let before = testbed.read_trace()?.losses(REMOTE);
            testbed.signal(REMOTE, "KILL", "pacemaker-remoted")?;
            testbed.until_fenced(REMOTE, before)
        }),
        case("remote-freeze", "the executor of a remote node is frozen", |testbed| {
            let before = testbed.read_trace()?.losses(REMOTE);
            testbed.signal(REMOTE, "STOP", "pacemaker-remoted")?;
            testbed.until_fenced(REMOTE, before)
        }),
        case("remote-host", "the machine that is connected to a remote node loses its power", |testbed| {
            let starts = starts(testbed)?;
            let host = host(testbed)?;
            super::power::lose(testbed, &host)?;
            testbed.settle()?;
            ensure!(starts == self::starts(testbed)?, "{SERVICE} was restarted although it had not failed");
            self::host(testbed).map(|_| ())
        }),
        case("remote-leave", "the executor of a remote node is stopped, and started again", |testbed| {
            testbed.run(REMOTE, "systemctl stop pacemaker_remote")?;
            testbed.until("the service leaves the remote node", REACTION_TIMEOUT, |checker| {
                !checker.runs(SERVICE).contains(&REMOTE)
            })?;
            testbed.run(REMOTE, "systemctl start pacemaker_remote")?;
            let dc = testbed.dc()?;
            // The cluster does not try to reconnect until the next transition.
            testbed.run(&dc, &format!("crm_resource --refresh --resource {REMOTE}")).map(|_| ())
        }),
    ]
}

/// Makes the fourth machine a remote node, unless it is one.
fn connect(testbed: &mut Testbed) -> Result<()> {
    let dc = testbed.dc()?;
    if testbed.run(&dc, "cibadmin -Q -o resources")?.contains(SERVICE) {
        return testbed
            .until("the remote node serves", FENCING_TIMEOUT, |checker| checker.runs(SERVICE) == [REMOTE]);
    }
    let key = "mkdir -p /etc/pacemaker; yes secret | head -c 4096 > /etc/pacemaker/authkey; \
               chgrp haclient /etc/pacemaker/authkey; chmod 640 /etc/pacemaker/authkey";
    for node in testbed.members().to_vec() {
        testbed.run(&node, key)?;
    }
    testbed.run(REMOTE, key)?;
    testbed.run(REMOTE, "systemctl disable --now pacemaker; systemctl enable --now pacemaker_remote")?;
    let nodes = testbed.members().join(" ");
    let configuration = format!(
        "primitive power stonith:fence_lab params pcmk_host_list=\"{nodes} {REMOTE}\" op monitor interval=60s\n\
         location site-near site -inf: {REMOTE}\n\
         location stores-near stores -inf: {REMOTE}\n\
         primitive {REMOTE} ocf:pacemaker:remote params server=10.99.0.4 op monitor interval=5s timeout=10s op start timeout=60s\n\
         primitive {SERVICE} ocf:pacemaker:Stateful op monitor interval=5s\n\
         location {SERVICE}-there {SERVICE} 1000: {REMOTE}\n"
    );
    std::fs::write(testbed.shared.join("remote.crm"), configuration)?;
    testbed.run(&dc, "crm --force configure load update /lab/remote.crm")?;
    testbed.until("the remote node serves", FENCING_TIMEOUT, |checker| checker.runs(SERVICE) == [REMOTE])?;
    testbed.settle()
}

/// Counts the trace lines of the service's start operations.
fn starts(testbed: &Testbed) -> Result<usize> {
    Ok(testbed.history()?.matches(&format!("agent {SERVICE} start")).count())
}

/// The cluster node that is connected to the remote node.
fn host(testbed: &Testbed) -> Result<String> {
    let dc = testbed.dc()?;
    let answer = testbed.run(&dc, &format!("crm_resource --locate --resource {REMOTE}"))?;
    let node = testbed.members().iter().find(|node| answer.trim_end().ends_with(node.as_str()));
    node.cloned().with_context(|| format!("no node is connected to {REMOTE}: {answer}"))
}
