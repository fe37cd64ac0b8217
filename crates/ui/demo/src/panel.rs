// SPDX-License-Identifier: GPL-2.0-or-later
//! Connects a local cluster to the web UI, with controls for each node's power and network.

use crate::cluster::{Cluster, Machines};
use crate::scenario::Shop;
use crate::switch::Outlets;
use anyhow::Result;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use watch::{Source, Sources};
use web::{Bench, Machine};

/// The web UI's fault injection controls.
struct Panel {
    machines: Arc<Machines>,
    /// The demo service's address.
    service: SocketAddr,
    /// Nodes that are disconnected from the network.
    pulled: Mutex<BTreeSet<String>>,
}

/// Starts the web UI, and returns its URL including the access key.
pub fn serve(cluster: &Cluster, shop: &Shop) -> Result<String> {
    let machines = Arc::clone(cluster.machines());
    let place = |node: &String| Source {
        node: Some(node.clone()),
        file: None,
        ipc: ipc::ClientOptions { name_prefix: machines.ipc_prefix(node), ..ipc::ClientOptions::default() },
        environment: machines
            .environment(node)
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value))
            .collect(),
        root: cluster.layout().node(node),
    };
    let program = cluster.layout().bin().join("systole");
    let site = Sources { places: cluster.nodes().iter().map(place).collect(), program };
    let panel = Panel { machines: Arc::clone(&machines), service: shop.address(), pulled: Mutex::default() };
    Ok(web::demonstrate(site, Arc::new(panel))?)
}

impl Bench for Panel {
    fn machines(&self) -> Vec<Machine> {
        let pulled = self.pulled.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let machine = |node: String| Machine {
            power: self.machines.is_on(&node),
            cable: !pulled.contains(&node),
            node,
        };
        self.machines.nodes().into_iter().map(machine).collect()
    }

    fn served_by(&self) -> Option<String> {
        crate::service::ask(self.service, Duration::from_millis(200))
    }

    fn set_power(&self, node: &str, on: bool) -> Result<(), String> {
        if on { self.machines.boot(node) } else { self.machines.off(node) }
    }

    fn set_cable(&self, node: &str, plugged: bool) -> Result<(), String> {
        let mut pulled = self.pulled.lock().unwrap_or_else(PoisonError::into_inner);
        let mut after = pulled.clone();
        if plugged {
            after.remove(node)
        } else {
            after.insert(node.to_owned())
        };
        // Each disconnected node forms its own partition.
        let rest: Vec<String> =
            self.machines.nodes().into_iter().filter(|node| !after.contains(node)).collect();
        let sides = after.iter().cloned().chain((!rest.is_empty()).then(|| rest.join(",")));
        let sides = sides.collect::<Vec<String>>().join("|");
        let line = if after.is_empty() { "heal".to_owned() } else { format!("cut {sides}") };
        let answer = self.machines.control(&line).map_err(|error| format!("{error:#}"))?;
        match answer.lines().last() {
            Some("ok") => {
                *pulled = after;
                Ok(())
            }
            _ => Err(answer.trim().to_owned()),
        }
    }
}
