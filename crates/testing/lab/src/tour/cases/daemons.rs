// SPDX-License-Identifier: GPL-2.0-or-later
//! Cases that kill each cluster daemon on the DC. The storm kills them on other nodes.

use super::Case;
use crate::tour::testbed::Testbed;
use anyhow::{Result, ensure};

const DAEMONS: [&str; 7] = ["pacemakerd", "based", "fenced", "execd", "attrd", "schedulerd", "controld"];

pub fn cases() -> Vec<Case> {
    let case = |daemon: &'static str| {
        let case = Case::new(
            &format!("kill-{daemon}-dc"),
            &format!("{daemon} is killed on the DC"),
            move |testbed| kill(testbed, daemon),
        );
        if daemon == "controld" { case.short() } else { case }
    };
    DAEMONS.into_iter().map(case).collect()
}

fn kill(testbed: &mut Testbed, daemon: &str) -> Result<()> {
    testbed.arrange(false)?;
    let node = testbed.dc()?;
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
