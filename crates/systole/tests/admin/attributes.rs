// SPDX-License-Identifier: GPL-2.0-or-later
//! `crm_attribute` and `crm_resource` use only parts of a live CIB. Their answers must be those that the whole CIB gives.

use super::Site;
use anyhow::{Result, ensure};

/// A remote node is not in the `nodes` section.
const CONNECTION: &str = "<primitive id='far' class='ocf' provider='pacemaker' type='remote'>\
    <meta_attributes id='far-meta'><nvpair id='far-role' name='target-role' value='Stopped'/></meta_attributes></primitive>";

#[test]
fn parts_of_the_cib_give_the_answers_of_the_whole() {
    // ACLs may apply to other users, so they always read the whole CIB.
    if dev_support::is_root() {
        Site::test(CONNECTION, &[queries_agree_with_a_copy, parameter_changes_agree_with_a_copy]);
    }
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

/// All are stopped. `copy` and `user` need other parts of the section.
const RESOURCES: &str = "<resources>\
    <template id='kind' class='ocf' provider='pacemaker' type='Dummy'/>\
    <clone id='every'><meta_attributes id='off'><nvpair id='off-role' name='target-role' value='Stopped'/></meta_attributes>\
      <group id='pair'><primitive id='one' class='ocf' provider='pacemaker' type='Dummy'/></group></clone>\
    <primitive id='copy' template='kind'><meta_attributes id-ref='off'/></primitive>\
    <primitive id='user' class='ocf' provider='pacemaker' type='Dummy'><meta_attributes id-ref='off'/></primitive>\
    </resources>";

fn parameter_changes_agree_with_a_copy(site: &Site) -> Result<()> {
    site.ok(&format!("cibadmin -M --allow-create -o resources -X \"{RESOURCES}\""))?;
    site.ok(
        "cibadmin -C -o constraints -X \"<rsc_colocation id='with' rsc='user' with-rsc='every' score='5'/>\"",
    )?;
    site.ok("cibadmin -Q > copy.xml")?;
    for (code, options, expected) in [
        (0, "-r one --meta -p note -v 1", "Set 'one' option"),
        (0, "-r every --meta -p note -v 2", "Set 'every' option"),
        (0, "-r pair --meta -p priority -v 3", "the parent of 'pair'"),
        (0, "-r copy -p fake -v 4", "Set 'copy' option"),
        (0, "-r user -p fake -v 5", "Set 'user' option"),
        (0, "-r every --meta -p note -v 6 --recursive", "Set 'user' option"),
        (0, "-r one --meta -d note", "Deleted 'one' option"),
        (105, "-r off-role --meta -p note -v 7", "not found"),
    ] {
        let live = site.exits(code, &format!("crm_resource {options}"))?;
        let copy = site.exits(code, &format!("CIB_file=copy.xml crm_resource {options}"))?;
        ensure!(live == copy && live.contains(expected), "{options}: '{live}', but '{copy}' in the copy");
    }
    let [live, copy] =
        ["", "CIB_file=copy.xml"].map(|place| site.ok(&format!("{place} cibadmin -Q -o resources")));
    ensure!(live? == copy?, "the resources differ from those in the copy");
    Ok(())
}
