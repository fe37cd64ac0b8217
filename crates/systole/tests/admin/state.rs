// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole config` beside agents that write into the configuration, and with a file that is applied repeatedly.

use super::{Site, thing};
use anyhow::{Result, ensure};

const AS_AGENT: &str = "OCF_RESOURCE_INSTANCE=db";

#[test]
fn state_stays_and_every_edit_of_a_file_counts() {
    Site::test(
        &thing("db"),
        &[
            what_an_agent_wrote_stays_wherever_it_is,
            maintenance_does_not_end_unasked,
            a_file_can_be_edited_back,
            state_does_not_use_up_revisions,
            a_change_that_cannot_be_stored_succeeds_with_a_warning,
        ],
    );
}

fn expect_limit(site: &Site, expected: &str) -> Result<()> {
    let limit = site.ok("crm_attribute -n batch-limit -G -q -d unset")?;
    ensure!(limit.trim() == expected, "batch-limit is {limit}, expected {expected}");
    Ok(())
}

fn what_an_agent_wrote_stays_wherever_it_is(site: &Site) -> Result<()> {
    // On another node, so that the author has to travel.
    let mark = |value: &str| {
        let line = format!(
            "export {AS_AGENT}; crm_attribute -N n2 -n data -v {value} && crm_resource -r db --meta -p mark -v {value}"
        );
        ensure!(site.shell("n2", &line).output()?.status.success());
        site.calls().map(drop)
    };
    mark("SYNC")?;
    site.ok("systole config backup good.xml; cibadmin -Q -o configuration > bare.xml")?;
    for command in
        ["undo", "restore good.xml", "apply --base current good.xml", "apply --base current bare.xml"]
    {
        mark("SYNC")?;
        site.ok("crm_attribute -n batch-limit -v 30")?;
        mark("STALE")?;
        site.prints(0, &format!("systole config {command}"), "data of n2, mark of db (written by an agent)")?;
        ensure!(site.configuration()?.matches("STALE").count() == 2, "{command}");
        expect_limit(site, "unset")?;
    }
    ensure!(!site.ok("systole config log")?.contains("STALE"));
    site.prints(0, "systole config log --limit 0", "an agent's state")?;
    site.prints(
        107,
        "cibadmin -Q | sed s/STALE/SYNC/ | systole config apply -",
        "overwrites an agent's state",
    )?;
    site.ok("systole config restore --include data good.xml")?;
    ensure!(site.configuration()?.matches("STALE").count() == 1);
    Ok(())
}

fn maintenance_does_not_end_unasked(site: &Site) -> Result<()> {
    site.ok("crm_resource -r db --meta -p maintenance -v true")?;
    site.prints(0, "systole config restore --yes good.xml", "maintenance of db (standby or maintenance)")?;
    site.prints(0, "systole config apply --yes --base current good.xml", "Nothing to do")?;
    site.prints(107, "systole config undo", "this ends maintenance of db")?;
    site.ok("systole config undo --yes").map(drop)
}

fn a_file_can_be_edited_back(site: &Site) -> Result<()> {
    site.ok("systole config backup site.xml; mkdir checkout; cp site.xml checkout")?;
    site.ok("crm_resource -r db --meta -p colleague -v 1")?;
    for (edit, expected) in [("-v 1", "1"), ("-v 2", "2"), ("-D", "unset"), ("-v 1", "1")] {
        site.ok(&format!(
            "CIB_file=site.xml crm_attribute -n batch-limit {edit}; systole config apply site.xml"
        ))?;
        expect_limit(site, expected)?;
    }
    site.ok("systole config undo; systole config apply site.xml")?;
    expect_limit(site, "1")?;
    site.prints(103, "systole config apply checkout/site.xml", "batch-limit=1")?;
    site.prints(
        0,
        "cp checkout/site.xml .; systole config apply site.xml",
        "the file lacks stay: colleague=1",
    )?;
    expect_limit(site, "unset")
}

fn state_does_not_use_up_revisions(site: &Site) -> Result<()> {
    let scores = |count: u32| {
        format!("for score in $(seq {count}); do {AS_AGENT} crm_attribute -N n1 -n score -v $score; done")
    };
    site.ok(&format!(
        "crm_attribute -n batch-limit -v 5; {}; cibadmin -Q > old.xml; {}",
        scores(3),
        scores(130)
    ))?;
    site.ok("CIB_file=old.xml crm_attribute -n batch-limit -v 6; systole config apply old.xml")?;
    expect_limit(site, "6")?;
    site.ok("systole config undo && systole config undo")?;
    expect_limit(site, "unset")?;
    site.prints(0, "crm_attribute -N n1 -n score -G", "value=130")
}

fn a_change_that_cannot_be_stored_succeeds_with_a_warning(site: &Site) -> Result<()> {
    site.ok("mkdir $SYSTOLE_ROOT/var/lib/pacemaker/cib/cib.new")?;
    site.prints(0, "crm_standby -N n3 -v on", "the change is in effect, but this node could not store it")?;
    site.prints(1, "systole status --ignore stopped,unpromoted", "n3 is in standby")
}
