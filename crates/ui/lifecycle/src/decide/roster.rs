// SPDX-License-Identifier: GPL-2.0-or-later
//! The listed nodes of a cluster that need not run.

use super::facts::{Machine, Survey};
use super::plan::Obstacles;
use super::view::View;
use corosync_conf::{Conf, FILE};
use model::NodeName;

pub struct Roster<'s> {
    /// The file with the highest `config_version`.
    pub conf: Conf,
    /// The nodes that answer, with their IDs. Never empty.
    nodes: Vec<(u32, &'s Machine)>,
    /// The others, with their IDs and the reason.
    pub silent: Vec<(u32, NodeName, String)>,
    /// A node that is online in a partition with quorum, and its view.
    pub quorate: Option<(&'s NodeName, &'s View)>,
}

impl<'s> Roster<'s> {
    /// Refuses releases that lack the requests for a whole cluster.
    pub fn find(survey: &'s Survey) -> Result<Roster<'s>, Obstacles> {
        let files = survey.machines.iter().rev().filter_map(Machine::conf).filter(Conf::is_of_cluster);
        let unlisted = || vec![format!("no node that {FILE} lists answers")];
        let conf = files.max_by_key(Conf::version).ok_or_else(unlisted)?;
        let any_view = survey.machines.iter().find_map(|it| it.facts.live.view.as_ref());
        let (mut nodes, mut silent) = (Vec::new(), Vec::new());
        for (name, entry) in super::listed(&conf, any_view) {
            // An entry without a name was surveyed by its address if the local node is stopped.
            let by_address = entry.addresses.values().find_map(|it| survey.machine(&it.as_str().into()));
            match survey.reached(&name).or_else(|why| by_address.ok_or(why)) {
                Ok(machine) => nodes.push((entry.id, machine)),
                Err(why) => silent.push((entry.id, name, why)),
            }
        }
        let old = Vec::from_iter(nodes.iter().filter_map(|(_, machine)| machine.check_release()));
        if nodes.is_empty() || !old.is_empty() {
            return Err(if old.is_empty() { unlisted() } else { old });
        }
        let quorate = nodes.iter().find_map(|(id, machine)| {
            let view =
                machine.facts.live.view.as_ref().filter(|view| view.is_quorate && view.has_joined(*id))?;
            Some((&machine.name, view))
        });
        Ok(Roster { conf, nodes, silent, quorate })
    }

    pub fn machines(&self) -> impl Iterator<Item = &'s Machine> {
        self.nodes.iter().map(|(_, machine)| *machine)
    }

    /// Returns their names. It leaves out none if that would be all.
    pub fn leave_out(&mut self, is_chosen: impl Fn(u32, &Machine) -> bool) -> Vec<NodeName> {
        let names =
            Some(self.names(is_chosen)).filter(|names| names.len() < self.nodes.len()).unwrap_or_default();
        self.nodes.retain(|(_, it)| !names.contains(&it.name));
        names
    }

    pub fn first(&self) -> &'s Machine {
        self.nodes[0].1
    }

    pub fn names(&self, is_chosen: impl Fn(u32, &Machine) -> bool) -> Vec<NodeName> {
        self.nodes.iter().filter(|(id, it)| is_chosen(*id, it)).map(|(_, it)| it.name.clone()).collect()
    }

    pub fn ids(&self, is_chosen: impl Fn(&Machine) -> bool) -> Vec<u32> {
        self.nodes.iter().filter(|(_, it)| is_chosen(it)).map(|(id, _)| *id).collect()
    }
}
