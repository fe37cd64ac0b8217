// SPDX-License-Identifier: GPL-2.0-or-later
//! Changes that a join sets aside: their report, and the commands that it suggests.

use super::{Site, TIMEOUT, thing};
use anyhow::{Context, Result, ensure};
use demo::cluster::wait_for;

#[test]
fn changes_that_lose_in_a_join_can_be_brought_back() {
    Site::test(
        &thing("db"),
        &[an_outdated_node_sets_nothing_aside, a_minoritys_change_is_applied_and_dismissed],
    );
}

/// Changes the configuration while n3 is down, and then runs a command there while it is cut off.
fn part(site: &Site, of_majority: &str, of_n3: &str) -> Result<()> {
    let cluster = &site.town.cluster;
    cluster.stop("n3")?;
    site.ok(of_majority)?;
    cluster.control("cut n1,n2|n3")?;
    cluster.boot("n3")?;
    wait_for("a command on n3", TIMEOUT, || {
        Ok(site.shell("n3", of_n3).output()?.status.success().then_some(()))
    })?;
    cluster.control("heal")?;
    site.town.whole()
}

fn an_outdated_node_sets_nothing_aside(site: &Site) -> Result<()> {
    part(site, "crm_attribute -n batch-limit -v 20", "cibadmin --query")?;
    site.prints(0, "systole status", "no problems")
}

fn a_minoritys_change_is_applied_and_dismissed(site: &Site) -> Result<()> {
    let create = format!("cibadmin --create -o resources -X \"{}\"", thing("mail"));
    part(site, "crm_attribute -n batch-limit -v 30", &create)?;
    let status = wait_for("the report", TIMEOUT, || {
        Ok(site.exits(1, "systole status --output-as=json").ok().filter(|text| text.contains("set-aside")))
    })?;
    let suggested =
        |word: &str| status.split('\'').find(|text| text.contains(word) && text.starts_with("systole"));
    let [diff, apply, dismiss] =
        ["diff", "apply", "dismiss"].map(|word| suggested(word).context(status.clone()));
    let (diff, apply, dismiss) = (diff?, apply?, dismiss?);
    let name = diff.rsplit(' ').next().unwrap_or_default();
    site.prints(0, "systole history", name)?;
    let differences = site.ok(diff)?;
    ensure!(differences.contains("mail") && !differences.contains("batch-limit"), "{differences}");
    site.prints(0, &format!("systole config diff current {name}"), "batch-limit")?;

    site.prints(0, apply, "Applied as revision")?;
    site.await_call("start mail")?;
    site.prints(0, "crm_attribute -n batch-limit -Gq", "30")?;
    site.prints(0, apply, "Nothing to do")?;

    site.prints(105, "systole config dismiss aside-00000000", name)?;
    site.prints(0, dismiss, "Dismissed")?;
    site.calls()?;
    site.prints(0, "systole status", "no problems")?;
    ensure!(!site.ok("systole history")?.contains(name), "the history still names {name}");
    let is_gone =
        |node: &String| site.shell(node, diff).output().is_ok_and(|it| it.status.code() == Some(105));
    wait_for("the copies' removal", TIMEOUT, || {
        Ok(site.town.cluster.nodes().iter().all(is_gone).then_some(()))
    })
}
