// SPDX-License-Identifier: GPL-2.0-or-later
//! Holds the two files of docs/install.md, which people copy, to the programs that read them: Corosync, and crmsh.
//!
//! What the machine of a test does not have is put in its place: the nodes' key and addresses, their power switches, and
//! a systemd that knows nginx.

use crate::desk::Desk;
use dev_support::{not_run, root};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

const PAGE: &str = "docs/install.md";
const CRM: &str = "/usr/sbin/crm";
const COROSYNC: &str = "/usr/sbin/corosync";

/// Says of itself what the real one says of the parameters on the page.
const FENCE_IPMILAN: &str = r#"#!/bin/sh
echo '<resource-agent name="fence_ipmilan"><longdesc/><parameters>'
for name in ip username password lanplus; do
    echo "<parameter name=\"$name\"><shortdesc lang=\"en\"/><content type=\"string\"/></parameter>"
done
echo '</parameters><actions><action name="off"/><action name="reboot"/><action name="monitor"/></actions></resource-agent>'
"#;

#[test]
fn files_of_the_first_cluster_are_taken() {
    let page = std::fs::read_to_string(root().join(PAGE)).unwrap();
    let file = |kind: &str| {
        let (_, rest) = page.split_once(&format!("```{kind}\n")).unwrap();
        rest.split("```").next().unwrap().to_owned()
    };
    let mut desk = Desk::new();
    if Path::new(COROSYNC).exists() {
        let text = file("text").replace("10.0.0.1\n", "127.0.0.1\n").replace("crypto_", "#crypto_");
        std::fs::write(desk.folder().join("corosync.conf"), text).unwrap();
        let said = desk.run(&format!("{COROSYNC} -t -c $PWD/corosync.conf; echo $?"));
        assert!(said.ends_with("0\n"), "{PAGE}: Corosync does not take corosync.conf:\n{said}");
    } else {
        not_run(PAGE, &format!("there is no {COROSYNC}"));
    }
    if !Path::new(CRM).exists() {
        return not_run(PAGE, &format!("there is no {CRM}"));
    }
    let text = file("crm").replace("systemd:nginx", "ocf:heartbeat:nginx");
    std::fs::write(desk.folder().join("first.crm"), text).unwrap();
    let agent = desk.names().join("fence_ipmilan");
    std::fs::write(&agent, FENCE_IPMILAN).unwrap();
    std::fs::set_permissions(&agent, PermissionsExt::from_mode(0o755)).unwrap();
    let schemas = root().join("schemas");
    let said = desk.run(&format!(
        "mkdir -p .config/crm
         printf '[path]\\ncrm_dtd_dir = {}\\n' > .config/crm/crm.conf
         export OCF_ROOT=/usr/lib/ocf SYSTOLE_FENCE_PATH={} CIB_file=$PWD/cib.xml
         cibadmin --empty > cib.xml
         cibadmin --modify --xml-text '<cib have-quorum=\"1\"/>'
         for id in 1 2 3; do
             cibadmin --create --scope nodes --xml-text \"<node id='$id' uname='node$id'/>\"
         done
         {CRM} configure load update first.crm && systole lint",
        schemas.display(),
        desk.names().display()
    ));
    assert_eq!(said, "no problems found\n", "{PAGE}: first.crm");
}
