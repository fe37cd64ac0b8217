// SPDX-License-Identifier: GPL-2.0-or-later
//! `override`: an administrator lets a lone node go on, although the witness does not. The consent holds for one ring.

use crate::ring::Ring;
use crate::standing::Standing;
use crate::{PROGRAM, refusal};
use cib_client::attributes;
use diagnostics::Failure;
use messages::attrd::{Body, Update};
use model::witness::{Condition, OVERRIDE_ATTRIBUTE};
use model::{ExitCode, Interval};
use output::Output;
use output::confirm::confirm;

pub fn run(is_confirmed: bool, timeout: Interval, out: &mut Output<'_>) -> Result<(), Failure> {
    let (before, Ring { local, membership, .. }) = (Standing::read()?, Ring::read()?);
    let condition = |standing: &Standing| standing.node(&local)?.condition();
    if before.place.is_none() && condition(&before).is_none() {
        return Err(refusal("the cluster has no witness"));
    }
    let others = Vec::from_iter(membership.nodes.iter().filter(|member| member.node.name != local));
    if let Some(present) = others.iter().find(|member| member.is_member()) {
        return Err(refusal(format_args!("{local} is not alone: {} is a member too", present.node.name)));
    }
    let [peer] = others[..] else { return Err(refusal("Corosync does not list exactly two nodes")) };
    let is_holding = |standing: &Standing| condition(standing) == Some(Condition::Holding);
    if is_holding(&before) {
        return out.emit(&before);
    }
    if condition(&before).is_none() {
        return Err(refusal(format_args!("systole-arbiter.service does not run on {local}; start it first")));
    }
    if !is_confirmed {
        let peer = &peer.node.name;
        let verb = if condition(&before) == Some(Condition::Outrun) { "has" } else { "may have" };
        let risk = format!(
            "{peer} {verb} gone on without {local}, and what it has stored since then can be lost. \
             Unless {peer} is switched off, services can run on both nodes and destroy shared data"
        );
        confirm(&risk, out)?;
    }
    // The cluster would otherwise reboot the peer, and so switch it on.
    operations::confirm_off(&peer.node.name)?;
    let send = |update| attributes::ask(PROGRAM, Body::Update(vec![update])).map(drop);
    // This is the ring from before the question, so the answer means nothing if the peer has come and gone since.
    send(Update::set(OVERRIDE_ATTRIBUTE, &membership.ring.to_string()))?;
    let outcome = Standing::wait(timeout, is_holding);
    if !matches!(outcome, Ok(Ok(_))) {
        send(Update::unset(OVERRIDE_ATTRIBUTE))?;
    }
    out.emit(&outcome?.map_err(|last| {
        let text =
            format_args!("{local} has not gone on, and the override is withdrawn.\n{}", last.conditions());
        Failure::new(ExitCode::TIMEOUT, text)
    })?)
}
