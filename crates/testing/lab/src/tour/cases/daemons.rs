// SPDX-License-Identifier: GPL-2.0-or-later
//! Cases that kill each cluster daemon.

use super::Case;
use crate::tour::stage::Stage;
use anyhow::{Result, ensure};
use std::time::{Duration, Instant};

const DAEMONS: [&str; 7] = ["pacemakerd", "based", "fenced", "execd", "attrd", "schedulerd", "controld"];

/// The role of the node on which the daemon is killed.
#[derive(Clone, Copy, PartialEq)]
enum Role {
    Dc,
    Owner,
    Other,
}

pub fn cases() -> Vec<Case> {
    let roles = [
        (Role::Dc, "dc", "the DC"),
        (Role::Owner, "owner", "the site's machine"),
        (Role::Other, "other", "a third machine"),
    ];
    let case = |daemon: &'static str| {
        roles.map(|(role, name, about)| {
            let case = Case::new(
                &format!("kill-{daemon}-{name}"),
                &format!("{daemon} is killed on {about}"),
                move |stage| kill(stage, daemon, role),
            );
            if (daemon, role) == ("controld", Role::Dc) { case.short() } else { case }
        })
    };
    DAEMONS.into_iter().flat_map(case).collect()
}

fn kill(stage: &mut Stage, daemon: &str, role: Role) -> Result<()> {
    stage.arrange(false)?;
    let (dc, owner) = (stage.dc()?, stage.owner()?);
    let node = match role {
        Role::Dc => dc,
        Role::Owner => owner,
        Role::Other => stage.other(&[&dc, &owner])?,
    };
    let program = if daemon == "pacemakerd" { daemon.to_owned() } else { format!("pacemaker-{daemon}") };
    let process = |stage: &Stage| stage.run(&node, &format!("pidof {program}")).unwrap_or_default();
    let (killed, losses) = (process(stage), stage.look()?.losses(&node));
    ensure!(!killed.is_empty(), "{program} does not run on {node}");
    stage.signal(&node, "KILL", &program)?;
    // Either the daemon is respawned, or the node is fenced and reboots.
    let end = Instant::now() + super::FENCED;
    while stage.look()?.losses(&node) == losses && [String::new(), killed.clone()].contains(&process(stage)) {
        ensure!(Instant::now() < end, "{program} was not respawned on {node}");
        std::thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}
