// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests the recipe of docs/cluster.md and docs/pcs.md with crmsh. The test's machine lacks a systemd that knows nginx, so that is replaced.

use crate::manual::desk::Desk;
use demo::layout::write_executable;
use dev_support::{all_installed, root};

const RECIPE: &str = "packaging/root/usr/share/systole/recipes/web.crm";
const CRM: &str = "/usr/sbin/crm";
const AGENTS: [(&str, &str); 2] = [
    ("/usr/sbin/fence_ipmilan", "fence-agents"),
    ("/usr/lib/ocf/resource.d/heartbeat/IPaddr2", "resource-agents"),
];

/// Stands in for a systemd unit, with the recommendations that `agents::systemd` gives for every unit.
const SYSTEMD_UNIT: &str = r#"#!/bin/sh
echo '<resource-agent name="nginx"><version>1.1</version><parameters/><actions>
<action name="start" timeout="100s"/><action name="stop" timeout="100s"/>
<action name="monitor" timeout="100s" interval="60s"/></actions></resource-agent>'
"#;

#[test]
fn files_of_the_first_cluster_are_taken() {
    let mut desk = Desk::new();
    if !all_installed(&[AGENTS[0], AGENTS[1], (CRM, "crmsh")]) {
        return;
    }
    let text =
        std::fs::read_to_string(root().join(RECIPE)).unwrap().replace("systemd:nginx", "ocf:systemd:nginx");
    std::fs::write(desk.folder().join("first.crm"), text).unwrap();
    write_executable(&desk.folder().join("resource.d/systemd/nginx"), SYSTEMD_UNIT).unwrap();
    let schemas = root().join("schemas");
    let said = desk.run(&format!(
        "mkdir -p .config/crm
         printf '[path]\\ncrm_dtd_dir = {}\\nocf_root = %s\\n' $PWD > .config/crm/crm.conf
         ln -s /usr/lib/ocf/lib . && ln -s /usr/lib/ocf/resource.d/heartbeat resource.d/
         unset SYSTOLE_FENCE_PATH
         export CIB_file=$PWD/cib.xml PYTHONWARNINGS=ignore SYSTOLE_PROFILE=2.1.5
         cibadmin --empty > cib.xml
         cibadmin --modify --xml-text '<cib have-quorum=\"1\"/>'
         crm_attribute --name have-watchdog --update true
         for id in 1 2 3; do
             cibadmin --create --scope nodes --xml-text \"<node id='$id' uname='node$id'/>\"
         done
         {CRM} configure load update first.crm && systole lint",
        schemas.display(),
    ));
    // crmsh knows only the options that Pacemaker lists.
    let lines = said.lines().map(|line| line.split_once("unknown attribute ").map_or(line, |(_, name)| name));
    assert_eq!(
        Vec::from_iter(lines).join(" "),
        "'fencing-watchdog-lease' 'check' 'check-start-timeout' 'tolerated-failures' no problems found",
        "{RECIPE}"
    );

    // The service starts while one node is up, and stays there as the others join.
    let said = desk.run(
        "for id in 3 2 1; do crm_simulate -x cib.xml --node-up node$id --simulate --save-output cib.xml; done 2>&1 |
         grep -E '^ *\\* (Start|Stop|Move) +web' | tr -s ' '",
    );
    assert_eq!(said, " * Start web ( node3 )\n", "{RECIPE}");
}
