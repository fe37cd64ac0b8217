// SPDX-License-Identifier: GPL-2.0-or-later
//! A fourth machine that is a remote node: something happens to it, to the connection, or to the machine at the other end.

use super::{Case, FENCED, SOON};
use crate::request::Request;
use crate::tour::stage::Stage;
use anyhow::{Context, Result, ensure};

/// The remote node.
const REMOTE: &str = "node4";
/// What runs there, and nowhere else as long as that is there.
const SERVICE: &str = "far";

/// It loses its power, and has it again when it is fenced.
pub fn lose(stage: &mut Stage) -> Result<()> {
    let before = stage.look()?.losses(REMOTE);
    stage.ask(&Request::Crash(REMOTE.to_owned()))?;
    stage.until_fenced(REMOTE, before)?;
    stage.until("it has power again", FENCED, |judge| judge.has_power(REMOTE))
}

/// It is cut off the network until it is fenced.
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
            stage.until("its service is back on the remote node", FENCED, |judge| {
                judge.runs(SERVICE) == [REMOTE]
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
            ensure!(
                starts == self::starts(stage)?,
                "{SERVICE} was started again, though nothing had happened to it"
            );
            self::host(stage).map(|_| ())
        }),
        case("remote-leave", "the executor of a remote node is stopped, and started again", |stage| {
            stage.run(REMOTE, "systemctl stop pacemaker_remote")?;
            stage.until("its service is elsewhere", SOON, |judge| !judge.runs(SERVICE).contains(&REMOTE))?;
            stage.run(REMOTE, "systemctl start pacemaker_remote")?;
            let dc = stage.dc()?;
            // Until something happens in the cluster, it does not look whether the node is back.
            stage.run(&dc, &format!("crm_resource --refresh --resource {REMOTE}")).map(|_| ())
        }),
    ]
}

/// Makes the fourth machine a remote node, unless it is one.
fn connect(stage: &mut Stage) -> Result<()> {
    let dc = stage.dc()?;
    if stage.run(&dc, "cibadmin -Q -o resources")?.contains(SERVICE) {
        return stage.until("the remote node serves", FENCED, |judge| judge.runs(SERVICE) == [REMOTE]);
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
    stage.until("the remote node serves", FENCED, |judge| judge.runs(SERVICE) == [REMOTE])?;
    stage.come_to_rest()
}

/// How often the service was asked to start.
fn starts(stage: &Stage) -> Result<usize> {
    Ok(stage.history()?.matches(&format!("agent {SERVICE} start")).count())
}

/// The cluster node that is connected to the remote node.
fn host(stage: &Stage) -> Result<String> {
    let dc = stage.dc()?;
    let answer = stage.run(&dc, &format!("crm_resource --locate --resource {REMOTE}"))?;
    let node = stage.members().iter().find(|node| answer.trim_end().ends_with(node.as_str()));
    node.cloned().with_context(|| format!("nobody is connected to {REMOTE}: {answer}"))
}
