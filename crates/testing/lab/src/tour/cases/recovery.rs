// SPDX-License-Identifier: GPL-2.0-or-later
//! Recovery that waits neither for the next monitor nor for unrelated actions. Pacemaker waits for both.

use super::services::{clean_up, restart_after};
use super::{Case, REACTION_TIMEOUT, power};
use crate::tour::testbed::Testbed;
use crate::web_cluster::{KILL_NGINX, REMOVE_ADDRESS};
use anyhow::{Result, ensure};

pub fn cases() -> Vec<Case> {
    let cases = [
        Case::new("event-process", "the web server dies, an hour before its next monitor", |testbed| {
            between_monitors(testbed, "web", "3s", KILL_NGINX)
        }),
        Case::new("event-address", "the IP address is removed, an hour before its next monitor", |testbed| {
            between_monitors(testbed, "address", "5s", REMOVE_ADDRESS)
        }),
        Case::new("unrelated-restart", "the web server dies while an unrelated service starts", |testbed| {
            during_slow_start(testbed, |testbed, owner| restart_after(testbed, owner, "web", KILL_NGINX))
        }),
        Case::new(
            "unrelated-fencing",
            "the site's machine loses its power while an unrelated service starts",
            |testbed| during_slow_start(testbed, power::lose),
        ),
    ];
    cases.into_iter().map(Case::systole_only).collect()
}

/// Breaks a resource whose next monitor is an hour away, and waits for its restart. `interval` is the one in site.crm.
fn between_monitors(testbed: &mut Testbed, resource: &str, interval: &str, script: &str) -> Result<()> {
    let owner = testbed.owner()?;
    // crmsh derives an operation's ID from the interval that it was created with.
    let set_interval = |to: &str| {
        format!(r#"cibadmin --modify --xml-text '<op id="{resource}-monitor-{interval}" interval="{to}"/>'"#)
    };
    testbed.run(&owner, &set_interval("1h"))?;
    testbed.settle()?;
    restart_after(testbed, &owner, resource, script)?;
    testbed.settle()?;
    testbed.run(&owner, &set_interval(interval))?;
    clean_up(testbed)
}

/// Calls `fault` with the site's node, while the DC runs a start that does not end before `fault` has returned.
fn during_slow_start(testbed: &mut Testbed, fault: fn(&mut Testbed, &str) -> Result<()>) -> Result<()> {
    testbed.arrange(false)?;
    let (dc, owner) = (testbed.dc()?, testbed.owner()?);
    testbed.before("slow", "start", "while [ -e \"$before\" ]; do sleep 0.2; done\n")?;
    let configuration = format!(
        "primitive slow ocf:pacemaker:Stateful op start timeout=300s\nlocation slow-there slow inf: {dc}\n"
    );
    std::fs::write(testbed.shared.join("slow.crm"), configuration)?;
    testbed.run(&dc, "crm --force configure load update /lab/slow.crm")?;
    testbed.until("the slow start has begun", REACTION_TIMEOUT, |checker| {
        checker.may_run("slow") == [dc.as_str()]
    })?;
    let starts = testbed.read_trace()?.starts("slow");
    fault(testbed, &owner)?;
    let checker = testbed.read_trace()?;
    ensure!(
        checker.may_run("slow") == [dc.as_str()] && checker.starts("slow") == starts,
        "the slow start on {dc} was not left in progress"
    );
    testbed.remove_hooks()?;
    testbed
        .until("the slow start ends", REACTION_TIMEOUT, |checker| checker.runs("slow") == [dc.as_str()])?;
    testbed.settle()?;
    ensure!(testbed.read_trace()?.starts("slow") == starts + 1, "the slow service was started again");
    testbed.run(&dc, "crm resource stop slow")?;
    testbed
        .until("the slow service stops", REACTION_TIMEOUT, |checker| checker.may_run("slow").is_empty())?;
    testbed.settle()?;
    testbed.run(&dc, "crm --force configure delete slow")?;
    clean_up(testbed)
}
