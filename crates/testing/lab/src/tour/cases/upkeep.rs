// SPDX-License-Identifier: GPL-2.0-or-later
//! Routine administration of a running cluster.

use super::Case;
use crate::request::Request;
use anyhow::ensure;

pub fn cases() -> Vec<Case> {
    vec![
        Case::new("old-names", "options are set by their legacy stonith-* names", |stage| {
            let node = stage.owner()?;
            stage.set(&node, "stonith-enabled=true stonith-timeout=50s")
        }),
        Case::new(
            "configure-early",
            "an option is set while the cluster starts, and holds on all nodes",
            |stage| {
                let members = stage.members().to_vec();
                for node in &members {
                    stage.ask(&Request::Crash(node.clone()))?;
                }
                for node in &members {
                    stage.ask(&Request::Boot(node.clone()))?;
                }
                let option = "crm_attribute --name cluster-recheck-interval";
                stage.until_run(&members[0], &format!("{option} --update 17min"), |_| true)?;
                stage.come_to_rest()?;
                for node in &members {
                    let value = stage.run(node, &format!("{option} --query --quiet"))?;
                    ensure!(value.trim() == "17min", "{node} has '{}'", value.trim());
                }
                stage.run(&members[0], &format!("{option} --delete")).map(|_| ())
            },
        ),
        Case::new("standby", "the site's machine is put into standby, and back", |stage| {
            let node = stage.owner()?;
            stage.run(&node, &format!("crm node standby {node}"))?;
            stage.until("all resources leave the node", super::SOON, |checker| {
                !checker.may_run("web").contains(&node.as_str())
                    && !checker.may_run("store").contains(&node.as_str())
            })?;
            stage.run(&node, &format!("crm node online {node}")).map(|_| ())
        })
        .short(),
        Case::new(
            "maintenance",
            "Pacemaker is restarted in maintenance mode, and the site keeps running",
            |stage| {
                let node = stage.owner()?;
                stage.set(&node, "maintenance-mode=true")?;
                stage.run(&node, "systemctl restart pacemaker")?;
                stage.come_to_rest()?;
                stage.set(&node, "maintenance-mode=false")?;
                stage.come_to_rest()?;
                let outage = stage.look()?.take_outage();
                ensure!(outage.is_zero(), "the site was not served for {:.1} s", outage.as_secs_f64());
                Ok(())
            },
        ),
        Case::new("rolling-restart", "each machine is shut down and booted, one after the other", |stage| {
            for node in stage.members().to_vec() {
                stage.run(&node, "systemctl poweroff")?;
                stage.until(&format!("{node} has shut down"), super::FENCED, |checker| {
                    !checker.has_power(&node)
                })?;
                stage.ask(&Request::Boot(node))?;
                stage.come_to_rest()?;
            }
            Ok(())
        }),
    ]
}
