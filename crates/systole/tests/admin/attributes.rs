// SPDX-License-Identifier: GPL-2.0-or-later
//! `crm_attribute` reads only parts of a live CIB. Its answers must be those that the whole CIB gives.

use super::Site;
use anyhow::{Result, ensure};

/// A remote node is not in the `nodes` section.
const CONNECTION: &str = "<primitive id='far' class='ocf' provider='pacemaker' type='remote'>\
    <meta_attributes id='far-meta'><nvpair id='far-role' name='target-role' value='Stopped'/></meta_attributes></primitive>";

#[test]
fn parts_of_the_cib_give_the_answers_of_the_whole() {
    Site::test(CONNECTION, &[queries_agree_with_a_copy]);
}

fn queries_agree_with_a_copy(site: &Site) -> Result<()> {
    site.ok(
        "crm_attribute -N n2 -l reboot -n mark -v transient && crm_attribute -N n2 -n mark -v permanent",
    )?;
    site.ok("crm_attribute -N far -n mark -v remote && crm_attribute -n mark -v option")?;
    site.ok("for try in $(seq 600); do cibadmin -Q > copy.xml; grep -q '\"transient\"' copy.xml && exit; sleep 0.1; done; false")?;
    for (code, options, expected) in [
        (0, "-N N2 -l reboot -n mark", "value=transient"),
        (0, "-N n2 -l reboot -P ^ma", "value=transient"),
        (0, "-N n2 -n mark", "value=permanent"),
        (0, "-N far -n mark", "value=remote"),
        (0, "-n mark", "value=option"),
        (0, "-N far -l reboot -P . -d none", "value=none"),
        (0, "-t op_defaults -n mark -d none", "value=none"),
        (105, "-N n3 -l reboot -n mark", "No such device"),
        (105, "-N nowhere -l reboot -n mark", "Could not map"),
    ] {
        let live = site.exits(code, &format!("crm_attribute -G {options}"))?;
        let copy = site.exits(code, &format!("CIB_file=copy.xml crm_attribute -G {options}"))?;
        ensure!(live == copy && live.contains(expected), "{options}: '{live}', but '{copy}' in the copy");
    }
    Ok(())
}
