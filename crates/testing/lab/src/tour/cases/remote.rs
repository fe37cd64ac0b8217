// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of a remote node, of its connection, and of the cluster node that hosts the connection.

use super::{Case, FENCED, SOON};
use crate::request::Request;
use crate::tour::stage::Stage;
use anyhow::{Context, Result, ensure};

const REMOTE: &str = "node4";
/// A resource that runs on the remote node whenever that is available.
const SERVICE: &str = "far";

/// Cuts the remote node's power, and waits until fencing has rebooted it.
pub fn lose(stage: &mut Stage) -> Result<()> {
    let before = stage.look()?.losses(REMOTE);
    stage.ask(&Request::Crash(REMOTE.to_owned()))?;
    stage.until_fenced(REMOTE, before)?;
    stage.until("the remote node is powered on", FENCED, |checker| checker.has_power(REMOTE))
}

/// Cuts the remote node off the network until it is fenced.
pub fn cut_off(stage: &mut Stage) -> Result<()> {
    let before = stage.look()?.losses(REMOTE);
    stage.ask(&Request::Cut(REMOTE.to_owned()))?;
    stage.until_fenced(REMOTE, before)?;
    stage.ask(&Request::Heal).map(|_| ())
}

pub fn cases() -> Vec<Case> {
    let case = |name: &str, about: &str, run: fn(&mut Stage) -> Result<()>| {
        let run = move |stage: &mut Stage| {
            connect(stage)?;
            run(stage)?;
            stage.until("its service is back on the remote node", FENCED, |checker| {
                checker.runs(SERVICE) == [REMOTE]
            })
        };
        Case::new(name, about, run).with_remotes(1)
    };
    vec![
        case("remote-power", "a remote node loses its power", lose),
        case("remote-cut", "a remote node is cut off the network, and goes on serving", cut_off),
        case("remote-kill", "the executor of a remote node is killed", |stage| {
            let before = stage.look()?.losses(REMOTE);
            stage.signal(REMOTE, "KILL", "pacemaker-remoted")?;
            stage.until_fenced(REMOTE, before)
        }),
        case("remote-freeze", "the executor of a remote node is frozen", |stage| {
            let before = stage.look()?.losses(REMOTE);
            stage.signal(REMOTE, "STOP", "pacemaker-remoted")?;
            stage.until_fenced(REMOTE, before)
        }),
        case("remote-host", "the machine that is connected to a remote node loses its power", |stage| {
            let starts = starts(stage)?;
            let host = host(stage)?;
            super::power::lose(stage, &host)?;
            stage.come_to_rest()?;
            ensure!(starts == self::starts(stage)?, "{SERVICE} was restarted although it had not failed");
            self::host(stage).map(|_| ())
        }),
        case("remote-leave", "the executor of a remote node is stopped, and started again", |stage| {
            stage.run(REMOTE, "systemctl stop pacemaker_remote")?;
            stage.until("the service leaves the remote node", SOON, |checker| {
                !checker.runs(SERVICE).contains(&REMOTE)
            })?;
            stage.run(REMOTE, "systemctl start pacemaker_remote")?;
            let dc = stage.dc()?;
            // The cluster does not try to reconnect until the next transition.
            stage.run(&dc, &format!("crm_resource --refresh --resource {REMOTE}")).map(|_| ())
        }),
    ]
}

/// Makes the fourth machine a remote node, unless it is one.
fn connect(stage: &mut Stage) -> Result<()> {
    let dc = stage.dc()?;
    if stage.run(&dc, "cibadmin -Q -o resources")?.contains(SERVICE) {
        return stage.until("the remote node serves", FENCED, |checker| checker.runs(SERVICE) == [REMOTE]);
    }
    let key = "mkdir -p /etc/pacemaker; yes secret | head -c 4096 > /etc/pacemaker/authkey; \
               chgrp haclient /etc/pacemaker/authkey; chmod 640 /etc/pacemaker/authkey";
    for node in stage.members().to_vec() {
        stage.run(&node, key)?;
    }
    stage.run(REMOTE, key)?;
    stage.run(REMOTE, "systemctl disable --now pacemaker; systemctl enable --now pacemaker_remote")?;
    let nodes = stage.members().join(" ");
    let configuration = format!(
        "primitive power stonith:fence_lab params pcmk_host_list=\"{nodes} {REMOTE}\" op monitor interval=60s\n\
         location site-near site -inf: {REMOTE}\n\
         location stores-near stores -inf: {REMOTE}\n\
         primitive {REMOTE} ocf:pacemaker:remote params server=10.99.0.4 op monitor interval=5s timeout=10s op start timeout=60s\n\
         primitive {SERVICE} ocf:pacemaker:Stateful op monitor interval=5s\n\
         location {SERVICE}-there {SERVICE} 1000: {REMOTE}\n"
    );
    std::fs::write(stage.shared.join("remote.crm"), configuration)?;
    stage.run(&dc, "crm --force configure load update /lab/remote.crm")?;
    stage.until("the remote node serves", FENCED, |checker| checker.runs(SERVICE) == [REMOTE])?;
    stage.come_to_rest()
}

/// Counts the trace lines of the service's start operations.
fn starts(stage: &Stage) -> Result<usize> {
    Ok(stage.history()?.matches(&format!("agent {SERVICE} start")).count())
}

/// The cluster node that is connected to the remote node.
fn host(stage: &Stage) -> Result<String> {
    let dc = stage.dc()?;
    let answer = stage.run(&dc, &format!("crm_resource --locate --resource {REMOTE}"))?;
    let node = stage.members().iter().find(|node| answer.trim_end().ends_with(node.as_str()));
    node.cloned().with_context(|| format!("no node is connected to {REMOTE}: {answer}"))
}
