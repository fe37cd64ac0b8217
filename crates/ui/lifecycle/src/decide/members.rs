// SPDX-License-Identifier: GPL-2.0-or-later
//! A running cluster, the checks before any change of it, and the step that changes its corosync.conf.

use super::facts::{Machine, Survey};
use super::plan::{Goal, Obstacles, Step};
use super::request::Request;
use super::view::View;
use corosync_conf::{Conf, Entry, FILE, pending_keys, sections};
use model::NodeName;
use std::collections::BTreeSet;

/// These keys differ from Corosync's map after an interrupted run. The node list is compared by its entries.
const OWN_KEYS: [&str; 4] = ["nodelist.", "quorum.two_node", "quorum.expected_votes", "totem.config_version"];

/// Returns the node list with the nodes' names. crmsh 4 writes entries that have only an address.
pub fn listed(conf: &Conf, view: Option<&View>) -> Vec<(NodeName, Entry)> {
    let named = |entry: Entry| {
        let known = view.into_iter().flat_map(|view| &view.nodes).find(|(_, node)| node.id == entry.id);
        let name = entry.name.as_deref().or(known.map(|(name, _)| name.as_str()));
        (name.or(entry.addresses.values().next().map(String::as_str)).unwrap_or_default().into(), entry)
    };
    conf.entries().into_iter().map(named).collect()
}

/// The nodes that are online.
pub struct Members<'s> {
    pub survey: &'s Survey,
    /// Never empty. The local machine comes first.
    machines: Vec<&'s Machine>,
    pub view: &'s View,
    /// The file with the highest `config_version`.
    pub conf: Conf,
}

impl<'s> Members<'s> {
    /// Finds the cluster with quorum, without the nodes that a command is about.
    pub fn find(survey: &'s Survey, subjects: &[NodeName]) -> Result<Members<'s>, Obstacles> {
        let is_online = |it: &&Machine| {
            it.facts.live.view.as_ref().is_some_and(|view| view.is_quorate && view.is_online(&it.name))
        };
        let mut machines = Vec::from_iter(
            survey.machines.iter().filter(|it| !subjects.contains(&it.name)).filter(is_online),
        );
        machines.sort_by_key(|it| survey.local.as_ref() != Some(&it.name));
        let view = machines.first().and_then(|it| it.facts.live.view.as_ref());
        let conf = machines.iter().rev().filter_map(|it| it.conf()).max_by_key(Conf::version);
        let Some((view, conf)) = view.zip(conf) else {
            let silent = survey.unreachable.keys().filter_map(|name| survey.reached(name).err());
            return Err(silent
                .chain(["no other node is online in a cluster with quorum; see crm_mon".to_owned()])
                .collect());
        };
        if conf.entries().is_empty() || conf.entries().iter().any(|entry| entry.id == 0) {
            return Err(vec![format!("{FILE} needs a nodelist in which each node has a nodeid")]);
        }
        Ok(Members { survey, machines, view, conf })
    }

    /// The node that is asked to change the cluster.
    pub fn first(&self) -> &'s Machine {
        self.machines[0]
    }

    pub fn machines(&self) -> &[&'s Machine] {
        &self.machines
    }

    pub fn names(&self) -> Vec<NodeName> {
        self.machines.iter().map(|it| it.name.clone()).collect()
    }

    pub fn listed(&self) -> Vec<(NodeName, Entry)> {
        listed(&self.conf, Some(self.view))
    }

    pub fn entry(&self, name: &NodeName) -> Option<Entry> {
        self.listed().into_iter().find(|(known, _)| known == name).map(|(_, entry)| entry)
    }

    /// The node list that Corosync works with.
    pub fn loaded(&self) -> Vec<Entry> {
        self.first().facts.live.ring.as_ref().map(|ring| ring.entries()).unwrap_or_default()
    }

    pub fn is_in_ring(&self, id: u32) -> bool {
        self.first().facts.live.ring.as_ref().is_some_and(|ring| ring.members.contains(&id))
    }

    /// Demands that all other nodes are online.
    pub fn check_complete(&self, subjects: &[NodeName]) -> Obstacles {
        let names = self.names();
        let absent = self
            .listed()
            .into_iter()
            .map(|(name, _)| name)
            .filter(|it| !subjects.contains(it) && !names.contains(it));
        absent
            .map(|name| {
                self.survey
                    .reached(&name)
                    .err()
                    .unwrap_or_else(|| format!("{name} is not online: start it first"))
            })
            .collect()
    }

    /// Demands that a node is known to run nothing, or can be emptied.
    pub fn check_accounted(&self, name: &NodeName) -> Option<String> {
        self.view.check_fenced(name).or_else(|| self.view.check_stoppable(name))
    }

    /// Demands that the nodes' files are alike and in effect, since a reload activates all of a file. An interrupted run leaves
    /// differences, which `without_change` has to remove.
    pub fn check_files(&self, without_change: impl Fn(&Conf) -> Conf) -> Obstacles {
        self.check_files_apart_from(&BTreeSet::new(), without_change)
    }

    /// The same for a change that overwrites these keys of Corosync's map, whatever the files have.
    pub fn check_files_apart_from(
        &self,
        keys: &BTreeSet<String>,
        without_change: impl Fn(&Conf) -> Conf,
    ) -> Obstacles {
        let mut obstacles = self.check_confs(keys, without_change);
        let (first, mut all) = (self.first(), self.machines.iter());
        // A reload also reads the key.
        if all.clone().any(|it| it.facts.next_key_digest.is_some()) {
            obstacles.push(
                "a change of Corosync's key was interrupted: first run: systole cluster rotate-key corosync"
                    .to_owned(),
            );
        } else if let Some(other) = all.find(|it| it.facts.key_digest != first.facts.key_digest) {
            obstacles.push(format!(
                "{} and {} have different keys: on the node with the right one, run: systole cluster copy {}",
                first.name,
                other.name,
                self.conf.key_file()
            ));
        }
        obstacles
    }

    /// Demands that a reload changes nothing but the key.
    pub fn check_reloadable(&self) -> Obstacles {
        self.check_confs(&BTreeSet::new(), Conf::clone)
    }

    fn check_confs(&self, keys: &BTreeSet<String>, without_change: impl Fn(&Conf) -> Conf) -> Obstacles {
        let (mut obstacles, common) = (Vec::new(), without_change(&self.conf));
        for Machine { name, facts, .. } in self.machines.iter().copied() {
            let (Some(text), Some(ring)) = (&facts.conf, &facts.live.ring) else {
                obstacles.push(format!("cannot read {FILE} and Corosync's state on {name}"));
                continue;
            };
            let pending = pending_keys(&sections(text), &ring.loaded);
            let key = pending
                .iter()
                .find(|key| !keys.contains(*key) && !OWN_KEYS.iter().any(|own| key.starts_with(own)));
            let is_list_pending =
                without_change(&Conf::of_entries(&ring.entries())).entries() != common.entries();
            if !without_change(&Conf::new(text)).is_like(&common) {
                obstacles.push(format!("{FILE} on {name} differs from another node's: on the node with the right one, run: systole cluster copy {FILE}"));
            } else if let Some(what) = key.map(String::as_str).or(is_list_pending.then_some("the node list"))
            {
                obstacles.push(format!("{FILE} on {name} has a change of {what} that is not in effect: take it back, or run: corosync-cfgtool -R"));
            }
        }
        obstacles
    }

    /// Returns the step that brings `target` into effect, and the file that the nodes then have. `others` get the file too.
    pub fn configure(&self, title: String, target: &Conf, others: &[&Machine]) -> (Step, Conf) {
        let holders = Vec::from_iter(self.machines.iter().chain(others).copied());
        let has_target = |it: &&Machine| {
            it.conf().is_some_and(|conf| conf.is_like(target) && conf.version() == target.version())
        };
        let goal = Goal::Loaded(target.text().to_owned());
        if holders.iter().all(has_target) && self.machines.iter().all(|it| goal.is_reached(&it.facts.live)) {
            return (Step::new(title), target.clone());
        }
        let conf = target.with_next_version();
        (self.reload(Step::new(title), &conf, others), conf)
    }

    /// Writes a file on all nodes, and only then has Corosync read it.
    pub fn reload(&self, step: Step, conf: &Conf, others: &[&Machine]) -> Step {
        let (holders, text) = (self.machines.iter().chain(others).map(|it| &it.name), conf.text().to_owned());
        step.ask(holders, Request::Configure(text.clone()))
            .ask([&self.first().name], Request::Reload)
            .until(&self.names(), Goal::Loaded(text))
    }
}
