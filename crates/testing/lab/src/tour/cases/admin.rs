// SPDX-License-Identifier: GPL-2.0-or-later
//! Routine administration of a running cluster.

use super::Case;
use crate::request::Request;
use anyhow::ensure;

pub fn cases() -> Vec<Case> {
    vec![
        Case::new("old-names", "options are set by their legacy stonith-* names", |testbed| {
            let node = testbed.owner()?;
            testbed.set(&node, "stonith-enabled=true stonith-timeout=50s")
        }),
        Case::new(
            "configure-early",
            "an option is set while the cluster starts, and holds on all nodes",
            |testbed| {
                let members = testbed.members().to_vec();
                for node in &members {
                    testbed.ask(&Request::Crash(node.clone()))?;
                }
                for node in &members {
                    testbed.ask(&Request::Boot(node.clone()))?;
                }
                let option = "crm_attribute --name cluster-recheck-interval";
                testbed.until_run(&members[0], &format!("{option} --update 17min"), |_| true)?;
                testbed.settle()?;
                for node in &members {
                    let value = testbed.run(node, &format!("{option} --query --quiet"))?;
                    ensure!(value.trim() == "17min", "{node} has '{}'", value.trim());
                }
                testbed.run(&members[0], &format!("{option} --delete")).map(|_| ())
            },
        ),
        Case::new(
            "web-pam",
            "PAM reads and writes home folders, /etc and /var under the web interface's unit",
            |testbed| testbed.run("node1", include_str!("web-pam.sh")).map(drop),
        )
        .systole_only()
        .short(),
        Case::new(
            "maintenance",
            "Pacemaker is restarted in maintenance mode, and the site keeps running",
            |testbed| {
                let node = testbed.owner()?;
                testbed.set(&node, "maintenance-mode=true")?;
                testbed.run(&node, "systemctl restart pacemaker")?;
                testbed.settle()?;
                testbed.set(&node, "maintenance-mode=false")?;
                testbed.settle()?;
                let outage = testbed.read_trace()?.take_outage();
                ensure!(outage.is_zero(), "the site was not served for {:.1} s", outage.as_secs_f64());
                Ok(())
            },
        ),
        Case::new(
            "rolling-restart",
            "each machine is shut down and booted, one after the other",
            |testbed| {
                for node in testbed.members().to_vec() {
                    testbed.run(&node, "systemctl poweroff")?;
                    testbed.until(&format!("{node} has shut down"), super::FENCING_TIMEOUT, |checker| {
                        !checker.has_power(&node)
                    })?;
                    testbed.ask(&Request::Boot(node))?;
                    testbed.settle()?;
                }
                Ok(())
            },
        ),
    ]
}
