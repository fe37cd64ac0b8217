// SPDX-License-Identifier: GPL-2.0-or-later
//! Ten thousand changes of the configuration, by users on all machines at once, while one machine after the other is lost. Decides
//! what happens meanwhile, and that all nodes must have the same configuration afterwards. Leaves to others: how users write
//! (`writers.sh`), what must have been kept (`ledger`).

mod ledger;

use super::Case;
use crate::request::Request;
use crate::tour::stage::Stage;
use crate::trace;
use anyhow::{Result, ensure};
use ledger::{Alone, Ledger};
use std::path::PathBuf;
use std::time::{Duration, Instant};
use xml::Element;

/// How many changes have to be acknowledged.
const CHANGES: usize = 10_000;
/// They take a few minutes; a cluster that refuses them would never come to an end.
const LIMIT: Duration = Duration::from_secs(1800);
/// For all nodes to write, before the next one is lost.
const PAUSE: Duration = Duration::from_secs(5);
/// Nodes compare what they have five seconds after the last change.
const COMPARED: Duration = Duration::from_secs(20);
/// For nodes to get into the cluster while users write.
const PATIENCE: Duration = Duration::from_secs(30);
/// Within this, users have an answer.
const ANSWERED: Duration = Duration::from_secs(10);
/// What a node's CIB comes to.
const DIGESTS: &str = "
cibadmin --query > /run/fire.xml
cibadmin --md5-sum --xml-file /run/fire.xml
cibadmin --md5-sum-versioned --xml-file /run/fire.xml
rm /run/fire.xml
";

/// What happens to a machine.
#[derive(Clone, Copy)]
enum Blow {
    /// Its power is gone.
    Power,
    /// It is cut off the network, and healed when it has been fenced.
    Cut,
    /// A program is killed, and started again.
    Program(&'static str),
    /// Corosync is killed, for which the node is fenced.
    Corosync,
}

/// What happens, one after the other and again from the beginning: to the DC, or to another node.
const BLOWS: [(Blow, bool); 8] = [
    (Blow::Program("pacemaker-based"), false),
    (Blow::Power, true),
    (Blow::Cut, false),
    (Blow::Program("pacemaker-based"), true),
    (Blow::Corosync, false),
    (Blow::Cut, true),
    (Blow::Power, false),
    (Blow::Corosync, true),
];

pub fn cases() -> Vec<Case> {
    let about = "10,000 changes of the configuration from three machines, which are lost one after the other";
    vec![Case::new("cib-fire", about, fire)]
}

/// Users at work, and what is known of it.
struct Fire {
    /// What tells them to pause, or to end.
    folder: PathBuf,
    begin: Duration,
    alone: Vec<Alone>,
    /// What was acknowledged in sets before this one has been looked at, and is cleared away: a small CIB is a fast one.
    judged: u64,
    mistakes: Vec<String>,
}

fn fire(stage: &mut Stage) -> Result<()> {
    let members = stage.members().to_vec();
    let folder = stage.shared.join("fire");
    std::fs::create_dir_all(&folder)?;
    std::fs::write(folder.join("writers"), include_str!("fire/writers.sh"))?;
    let begin = trace::now();
    let mut fire = Fire { folder, begin, alone: Vec::new(), judged: 0, mistakes: Vec::new() };
    for node in &members {
        stage.run(node, include_str!("fire/service.sh"))?;
    }
    fire.burn(stage)?;
    std::fs::write(fire.folder.join("out"), "")?;
    for node in &members {
        let ended = "while systemctl --quiet is-active fire; do sleep 0.1; done";
        stage.run(node, &format!("{ended}; systemctl disable fire; rm /etc/systemd/system/fire.service"))?;
    }
    stage.come_to_rest()?;
    fire.mistakes.extend(same_everywhere(stage)?);
    fire.judge(stage, u64::MAX)?;
    ensure!(fire.mistakes.is_empty(), "{}", fire.mistakes.join("\n    "));
    Ok(std::fs::remove_dir_all(fire.folder)?)
}

impl Fire {
    /// Loses one machine after the other until there are enough changes.
    fn burn(&mut self, stage: &mut Stage) -> Result<()> {
        let end = Instant::now() + LIMIT;
        for (count, (blow, dc)) in BLOWS.into_iter().cycle().enumerate() {
            std::thread::sleep(PAUSE);
            self.gather(stage)?;
            // Who asked before that has his answer.
            self.judge(stage, ledger::set_at(trace::now().saturating_sub(ANSWERED)))?;
            let acknowledged = Ledger::read(&stage.history()?, self.begin).len();
            if acknowledged >= CHANGES && count >= BLOWS.len() {
                break;
            }
            ensure!(Instant::now() < end, "{acknowledged} changes within {} s", LIMIT.as_secs());
            let controller = stage.dc()?;
            let node = if dc { controller } else { stage.other(&[&controller])? };
            self.alone.extend(strike(stage, blow, node)?);
        }
        Ok(())
    }

    /// Waits until all nodes are in the cluster again. That must be possible while users write; if it is not, they pause.
    fn gather(&mut self, stage: &Stage) -> Result<()> {
        let begin = Instant::now();
        while !stage.is_online() {
            if begin.elapsed() > PATIENCE {
                let at = trace::now().as_secs_f64();
                let text = format!("at {at:.2}: nodes do not get into a cluster whose configuration changes");
                self.mistakes.push(text);
                std::fs::write(self.folder.join("pause"), "")?;
                stage.until_online()?;
                return Ok(std::fs::remove_file(self.folder.join("pause"))?);
            }
            std::thread::sleep(Duration::from_millis(500));
        }
        Ok(())
    }

    /// Looks whether the DC has all that was acknowledged, up to a set, and clears it away.
    fn judge(&mut self, stage: &Stage, end: u64) -> Result<()> {
        let dc = stage.dc()?;
        let history = stage.history()?;
        let kept = xml::parse(&stage.run(&dc, "cibadmin --query --scope crm_config")?)?;
        let ledger = Ledger::read(&history, self.begin);
        let missing = ledger.missing(self.judged..end, &self.alone, &kept);
        if !missing.is_empty() {
            self.mistakes.push(ledger::shown(&missing));
        }
        self.judged = end;
        let old = kept
            .elements()
            .filter_map(Element::id)
            .filter(|id| ledger::set_of(id).is_some_and(|set| set < end));
        let old: Vec<String> = old.map(|id| format!("@id='{id}'")).collect();
        for some in old.chunks(100) {
            let path = format!("//cluster_property_set[{}]", some.join(" or "));
            stage.run(&dc, &format!("cibadmin --force --delete-all --xpath \"{path}\""))?;
        }
        Ok(())
    }
}

/// Does it, and waits until the machine is back; says if and when it was alone, and what it accepted then is lost.
fn strike(stage: &mut Stage, blow: Blow, node: String) -> Result<Option<Alone>> {
    let losses = stage.look()?.losses(&node);
    let from = trace::now();
    match blow {
        Blow::Power => {
            super::power::lose(stage, &node)?;
            return Ok(None);
        }
        Blow::Program(program) => {
            stage.signal(&node, "KILL", program)?;
            return Ok(None);
        }
        Blow::Cut => stage.ask(&Request::Cut(node.clone())).map(|_| ())?,
        Blow::Corosync => stage.signal(&node, "KILL", "corosync")?,
    }
    stage.until_fenced(&node, losses)?;
    stage.ask(&Request::Heal)?;
    Ok(Some(Alone { node, from, to: trace::now() }))
}

/// Whether all nodes have the same configuration and status, to the byte; what they have if not.
fn same_everywhere(stage: &Stage) -> Result<Option<String>> {
    let end = Instant::now() + COMPARED;
    loop {
        let mut digests = Vec::new();
        for node in stage.members() {
            let text = stage.run(node, DIGESTS)?;
            digests.push(text.split_whitespace().collect::<Vec<_>>().join(" "));
        }
        if digests.iter().all(|digest| *digest == digests[0]) {
            return Ok(None);
        }
        if Instant::now() > end {
            return Ok(Some(format!("the nodes' CIBs differ: {}", digests.join(", "))));
        }
        std::thread::sleep(Duration::from_secs(1));
    }
}
