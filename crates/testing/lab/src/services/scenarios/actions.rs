// SPDX-License-Identifier: GPL-2.0-or-later
//! The steps that change something: faults, and an administrator's commands.

use super::stage::Stage;
use super::step::{Action, Fault, Plain, Role, word};
use crate::manual::page::Page;
use crate::request::Request;
use crate::services::cluster::Roles;
use crate::services::command::Command;
use crate::services::database::Database;
use crate::tour::event::Event;
use crate::{trace, wait};
use anyhow::{Result, bail, ensure};
use std::time::Duration;

/// The client's longest pause in a switchover, on a loaded host. A shutdown that waits for a silent peer takes a minute.
const SWITCHOVER_PAUSE_MAX: Duration = Duration::from_secs(15);

impl Stage {
    pub fn inject(&mut self, fault: Fault, node: &str) -> Result<()> {
        if fault == Fault::Kill {
            self.cluster.testbed.note(&[node, "died", "db"]);
        }
        self.cluster.fault(node, &word(&fault))?;
        if fault == Fault::Stall {
            self.cluster.testbed.note(&[node, "stalled"]);
        }
        Ok(())
    }

    pub fn act(&mut self, action: Action, nodes: &[String]) -> Result<()> {
        let node = &nodes[0];
        match action {
            Action::Crash => self.cluster.cut_power(nodes),
            Action::Boot => self.cluster.boot_nodes(nodes, self.patience()),
            Action::Cut => self.cut(node),
            Action::Slow => self.slow_disks(nodes),
            Action::Mend => nodes.iter().try_for_each(|node| self.cluster.mend(node)),
            Action::Standby => nodes.iter().try_for_each(|node| self.standby(node)),
            Action::Online => nodes.iter().try_for_each(|node| self.online(node)),
            Action::Move => self.switch_over(node),
            Action::Dc => self.arrange_dc(node),
            Action::Add => self.add(node),
            Action::Remove => self.remove(node),
            Action::Force => {
                self.scene.forced_at = Some(trace::now());
                self.cluster.testbed.note(&[node, "forced"]);
                self.command(&format!("systole postgresql promote db-clone {node} --accept-loss --yes"))
            }
            Action::Fenced => self.until_fenced(node),
            Action::Awaits => self.expect_no_promotion(nodes),
            Action::RefusesMove => self.expect_refusal(&format!("move db-clone {node}")),
            Action::RefusesDrain => self.expect_refusal(&format!("node drain {node}")),
            Action::Rewound => self.expect_return(node, "rewind"),
            Action::Copied => self.expect_return(node, "copy"),
        }
    }

    pub fn take(&mut self, step: Plain) -> Result<()> {
        match step {
            Plain::Writes => self.until_written(),
            Plain::Failover => self.until_failed_over(),
            Plain::Blocked => self.until_blocked(),
            Plain::Alarm => self.until_alarmed(),
            Plain::Whole => self.open_gates().and_then(|()| self.until_restored()),
            Plain::Reached => self.until_reached(),
            Plain::Open => self.open_gates(),
            Plain::Receiver | Plain::Load => {
                self.cluster.fault(&self.cluster.testbed.remotes()[0], &word(&step)).map(drop)
            }
            Plain::Overload => self.overload(),
            Plain::Overloaded => self.expect_overload(),
            Plain::Backup | Plain::Restore => {
                let witness = self.witness()?;
                self.cluster.fault(&witness, &word(&step)).map(drop)
            }
            Plain::Maintenance => {
                self.command("crm_attribute --name maintenance-mode --update true")?;
                self.cluster.testbed.until_idle(self.patience())
            }
            Plain::Adopt => self.adopt(),
            Plain::Undisturbed => self.expect_undisturbed(),
            Plain::SetAside => self.expect_set_aside(),
        }
    }

    /// Runs a script that must succeed, and keeps its output as evidence.
    fn command(&mut self, script: &str) -> Result<()> {
        let witness = self.witness()?;
        let (code, _) = self.cluster.attempt(&witness, &format!("set -e; {script}"))?;
        ensure!(code == 0, "{script}: exit code {code}; see the file 'output'");
        Ok(())
    }

    fn cut(&mut self, node: &str) -> Result<()> {
        let (limit, testbed) = (self.patience(), &mut self.cluster.testbed);
        let losses = testbed.read_trace()?.losses(node);
        for other in testbed.members().iter().filter(|other| *other != node) {
            testbed.ask(&Request::CutLink(node.to_owned(), other.clone()))?;
        }
        testbed.note(&[node, "contact", "lost"]);
        testbed.until(&format!("{node} is fenced"), limit, |checker| checker.losses(node) > losses)?;
        testbed.ask(&Request::Heal).map(drop)
    }

    fn until_fenced(&mut self, victim: &str) -> Result<()> {
        let is_fencing = |event: &Event| matches!(event, Event::Switched { node, .. } if node == victim);
        wait::until(&format!("{victim} is fenced"), self.patience(), || {
            Ok(self.events()?.iter().any(is_fencing))
        })
    }

    fn standby(&mut self, node: &str) -> Result<()> {
        self.command(&format!("crm_standby --node {node} --update on"))?;
        let (limit, testbed) = (self.patience(), &mut self.cluster.testbed);
        testbed.until(&format!("the database stops on {node}"), limit, |it| !it.may_run("db").contains(&node))
    }

    fn online(&mut self, node: &str) -> Result<()> {
        self.command(&format!("crm_standby --node {node} --update off"))
    }

    fn switch_over(&mut self, target: &str) -> Result<()> {
        let (began_at, target) = (trace::now(), target.to_owned());
        let roles =
            Roles { primary: self.primary()?, successor: target.clone(), spare: String::new(), target };
        self.command(&match self.has_systole {
            true => Command::Move.line(self.cluster.database, &roles),
            false => Command::Move.by_hand(self.cluster.database, &roles),
        })?;
        self.until_written()?;
        ensure!(self.primary()? == roles.target, "{} is not the primary", roles.target);
        let pause = self.longest_pause(began_at);
        let is_slow = pause > SWITCHOVER_PAUSE_MAX * self.slowness;
        self.scene.problems.extend(is_slow.then(|| format!("the switchover has cost {pause:.1?}")));
        Ok(())
    }

    fn arrange_dc(&mut self, node: &str) -> Result<()> {
        let dc = self.cluster.testbed.dc()?;
        if dc == node {
            return Ok(());
        }
        // The DC is `P` or `A`, which change places.
        self.switch_over(&self.node(Role::A)?)?;
        self.cluster.until_whole(self.patience())?;
        self.read_roles()
    }

    fn set_members(&mut self) -> Result<()> {
        let members = self.cluster.members.join(" ");
        self.command(&format!(
            "crm_resource --resource db --set-parameter members --parameter-value '{members}'"
        ))
    }

    fn add(&mut self, node: &str) -> Result<()> {
        self.cluster.members.push(node.to_owned());
        self.set_members()?;
        self.command(&format!("crm_resource --resource db-clone --clear --node {node}"))
    }

    fn remove(&mut self, node: &str) -> Result<()> {
        self.cluster.members.retain(|member| member != node);
        self.set_members()?;
        self.command(&format!("crm_resource --resource db-clone --ban --node {node}"))
    }

    /// Types the commands of the manual.
    fn adopt(&mut self) -> Result<()> {
        let page = Page::read("recipe-paf")?.section("Take over the database")?;
        let [change, release] = &page.setup[..] else {
            bail!("the page must have two blocks for the change")
        };
        // PAF's recipe stores the password there; the image trusts its network instead.
        self.cluster.testbed.run("node1", "cd ~postgres; echo '*:*:*:replicator:secret' > .pgpass")?;
        change.run(&self.cluster.testbed)?;
        self.cluster.database = Database::Native;
        if self.has_systole {
            self.until_status(self.patience(), |_, text| text.matches(" synchronous").count() >= 2)?;
        }
        wait::until("each member has a score", self.patience(), || Ok(self.cluster.check_scores().is_ok()))?;
        release.run(&self.cluster.testbed)
    }

    fn open_gates(&self) -> Result<()> {
        let mut gates = std::fs::read_dir(self.cluster.testbed.shared.join("gates"))?;
        Ok(gates.try_for_each(|gate| std::fs::remove_file(gate?.path()))?)
    }
}
