// SPDX-License-Identifier: GPL-2.0-or-later
//! `override`: an administrator lets a lone node go on, although the witness does not. The consent holds for one ring.

use super::{Change, Ring, Standing, patience, read, refusal, wait};
use crate::core::runner::Runner;
use crate::core::{Event, Preview};
use diagnostics::Failure;
use messages::attrd::{Body, Update};
use model::witness::{Condition, OVERRIDE_ATTRIBUTE};
use model::{ExitCode, NodeName};

fn condition(standing: &Standing, node: &NodeName) -> Option<Condition> {
    standing.node(node)?.condition()
}

/// Returns the other node, unless the local one has company.
fn absent_peer(Ring { local, membership, .. }: &Ring) -> Result<&NodeName, Failure> {
    let others = Vec::from_iter(membership.nodes.iter().filter(|member| member.node.name != *local));
    if let Some(present) = others.iter().find(|member| member.is_member()) {
        return Err(refusal(format_args!("{local} is not alone: {} is a member too", present.node.name)));
    }
    let [peer] = others[..] else { return Err(refusal("Corosync does not list exactly two nodes")) };
    Ok(&peer.node.name)
}

pub(super) fn preview(runner: &mut Runner<'_>) -> Result<Preview, Failure> {
    let (standing, ring) = (read(runner)?, runner.environment.witness()?.ring()?);
    let (local, condition) = (&ring.local, condition(&standing, &ring.local));
    if standing.place.is_none() && condition.is_none() {
        return Err(refusal("the cluster has no witness"));
    }
    let peer = absent_peer(&ring)?;
    let verb = match condition {
        None => {
            return Err(refusal(format_args!(
                "systole-arbiter.service does not run on {local}; start it first"
            )));
        }
        Some(Condition::Holding) => return Ok(Preview::default()),
        Some(Condition::Outrun) => "has",
        Some(_) => "may have",
    };
    let risk = format!(
        "{peer} {verb} gone on without {local}, and what it has stored since then can be lost. \
         Unless {peer} is switched off, services can run on both nodes and destroy shared data"
    );
    Ok(Change::OverrideIn { ring: ring.membership.ring }.previewed(Some(risk)))
}

pub(super) fn run(runner: &mut Runner<'_>, agreed_ring: u64) -> Result<(), Failure> {
    let ring = runner.environment.witness()?.ring()?;
    let (local, peer) = (&ring.local, absent_peer(&ring)?);
    if ring.membership.ring != agreed_ring {
        return Err(refusal(format_args!(
            "the membership has changed since the question, so {peer} may be on"
        )));
    }
    runner.check_cancelled()?;
    // The cluster would otherwise reboot the peer, and so switch it on.
    runner.environment.confirm_off(peer)?;
    runner.report(Event::Begun);
    send(runner, Update::set(OVERRIDE_ATTRIBUTE, &agreed_ring.to_string()))?;
    let outcome = wait(runner, patience(runner), |now| condition(now, local) == Some(Condition::Holding));
    if !matches!(outcome, Ok(Ok(_))) {
        send(runner, Update::unset(OVERRIDE_ATTRIBUTE))?;
    }
    outcome?.map(drop).map_err(|last| {
        let text =
            format_args!("{local} has not gone on, and the override is withdrawn.\n{}", last.conditions());
        Failure::new(ExitCode::TIMEOUT, text)
    })
}

fn send(runner: &mut Runner<'_>, update: Update) -> Result<(), Failure> {
    runner.environment.change_attributes(Body::Update(vec![update]))
}
