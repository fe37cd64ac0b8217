// SPDX-License-Identifier: GPL-2.0-or-later
//! A viewer gets the verdict that root gets, and no secret from any daemon.

use super::{Site, thing};
use anyhow::{Result, ensure};

#[test]
fn a_viewer_sees_true_health_and_no_secret() {
    Site::test(&thing("db"), &[secrets_are_masked, digests_are_masked, changes_are_refused_untried]);
}

fn secrets_are_masked(site: &Site) -> Result<()> {
    site.ok("systole notify --no-test --delay 1h --webhook https://chat.invalid/sesame")?;
    site.ok("crm_resource -r db -p api_key -v sesame && crm_resource -r power -p password -v sesame")?;
    site.ok("attrd_updater -n db-token -U sesame --wait=cluster && systole viewer add --yes carol")?;
    site.calls()?;
    let seen = site.ok(
        "export CIB_user=carol; cibadmin -Q; systole config log --show-secrets; systole history; systole commands",
    )?;
    ensure!(seen.contains("api_key") && !seen.contains("sesame"), "{seen}");
    for change in ["true", "crm_standby -N n3 -v on"] {
        site.ok(change)?;
        site.calls()?;
        let [own, hers] =
            ["", "CIB_user=carol"].map(|user| site.ok(&format!("{user} systole status; echo $?")));
        let (own, hers) = (own?, hers?);
        ensure!(own == hers && !own.contains("UNKNOWN"), "root sees:\n{own}\ncarol sees:\n{hers}");
    }
    Ok(())
}

fn digests_are_masked(site: &Site) -> Result<()> {
    let digests = site.ok("cibadmin -Q | grep -o 'digest=\"[0-9a-f]*' | cut -c9-")?;
    let seen = site.ok("export CIB_user=carol; cibadmin -Q | tee saved.xml; systole history --json")?;
    ensure!(!digests.is_empty() && !digests.lines().any(|digest| seen.contains(digest)), "{digests}{seen}");
    for command in [
        "systole explain",
        "systole explain db --tries 0",
        "crm_mon -1 --include=all --exclude=times,attributes",
        "crm_simulate --live-check --run",
    ] {
        let (own, hers) = (site.ok(command)?, site.ok(&format!("CIB_user=carol {command}"))?);
        ensure!(own == hers, "{command}: root sees:\n{own}\ncarol sees:\n{hers}");
    }
    let [own, saved] =
        ["", "-x saved.xml"].map(|file| site.ok(&format!("systole explain db --tries 0 {file}")));
    let (own, saved) = (own?, saved?);
    ensure!(own == saved, "root sees:\n{own}\nthe saved view has:\n{saved}");
    Ok(())
}

fn changes_are_refused_untried(site: &Site) -> Result<()> {
    for value in ["sesame", "other"] {
        site.exits(4, &format!("CIB_user=carol cibadmin --delete --xpath '//nvpair[@value=\"{value}\"]'"))?;
    }
    Ok(())
}
