// SPDX-License-Identifier: GPL-2.0-or-later
//! Cases that kill each cluster daemon.

use super::Case;
use crate::tour::testbed::Testbed;
use anyhow::{Result, ensure};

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
                move |testbed| kill(testbed, daemon, role),
            );
            if (daemon, role) == ("controld", Role::Dc) { case.short() } else { case }
        })
    };
    DAEMONS.into_iter().flat_map(case).collect()
}

fn kill(testbed: &mut Testbed, daemon: &str, role: Role) -> Result<()> {
    testbed.arrange(false)?;
    let (dc, owner) = (testbed.dc()?, testbed.owner()?);
    let node = match role {
        Role::Dc => dc,
        Role::Owner => owner,
        Role::Other => testbed.other(&[&dc, &owner])?,
    };
    let program = if daemon == "pacemakerd" { daemon.to_owned() } else { format!("pacemaker-{daemon}") };
    let process = |testbed: &Testbed| testbed.run(&node, &format!("pidof {program}")).unwrap_or_default();
    let (killed, losses) = (process(testbed), testbed.read_trace()?.losses(&node));
    ensure!(!killed.is_empty(), "{program} does not run on {node}");
    testbed.signal(&node, "KILL", &program)?;
    // Either the daemon is respawned, or the node is fenced and reboots.
    crate::wait::until(&format!("{program} is respawned on {node}"), super::FENCING_TIMEOUT, || {
        Ok(testbed.read_trace()?.losses(&node) != losses
            || ![String::new(), killed.clone()].contains(&process(testbed)))
    })
}
