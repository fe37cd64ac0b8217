// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs cells in one lab, and reuses its cluster for as long as that returns to its initial state.

use super::catalog::{Cell, Needs};
use super::cluster::{Cluster, Extra};
use super::outcome::Outcome;
use super::topology::HOST;
use crate::paths::LabPaths;
use anyhow::{Context, Result};
use std::path::Path;

/// The packages whose versions decide an outcome under Pacemaker.
const PACKAGES: &str = "pacemaker corosync corosync-qdevice sbd resource-agents fence-agents podman";

/// Splits cells into batches for one lab each: the cells of a topology that can share a cluster, then each other cell
/// alone.
pub fn batches(cells: &[Cell]) -> Vec<Vec<Cell>> {
    let (shared, own): (Vec<Cell>, Vec<Cell>) =
        cells.iter().partition(|cell| cell.procedure.needs == Needs::Shared);
    let shared = shared.chunk_by(|a, b| a.topology == b.topology).map(<[Cell]>::to_vec);
    shared.chain(own.into_iter().map(|cell| vec![cell])).collect()
}

pub struct Runner<'a> {
    paths: LabPaths,
    image: &'a str,
    /// The cluster of the last cell.
    cluster: Option<Cluster>,
}

impl<'a> Runner<'a> {
    pub fn new(paths: LabPaths, image: &'a str) -> Runner<'a> {
        Runner { paths, image, cluster: None }
    }

    /// Runs a cell. An error means that no cluster could be set up; a procedure that fails is an outcome.
    pub fn run(&mut self, cell: &Cell) -> Result<Outcome> {
        let cluster = self.prepare(cell)?;
        let begin = cluster.testbed.history()?.len();
        let ran = (cell.procedure.run)(cluster).and_then(|()| cluster.finish());
        let outcome = Outcome::of_trace(&cluster.testbed.history()?, begin, cell.procedure.is_simultaneous);
        let one_line = |error| format!("{error:#}").split_whitespace().collect::<Vec<_>>().join(" ");
        Ok(Outcome { incomplete: ran.err().map(one_line), ..outcome })
    }

    fn prepare(&mut self, cell: &Cell) -> Result<&mut Cluster> {
        // Dropping a cluster ends its lab, which has to be gone before the next one boots.
        if let Some(mut cluster) = self.cluster.take()
            && cell.procedure.needs == Needs::Shared
            && !cluster.has_neighbours()
            && cluster.topology == cell.topology
            && cluster.reset().is_ok()
        {
            return Ok(self.cluster.insert(cluster));
        }
        let extra = match cell.procedure.needs {
            Needs::Shared => Extra::Absent,
            Needs::Own(extra) => extra,
        };
        let cluster = self.cluster.insert(Cluster::boot(&self.paths, self.image, cell.topology, extra)?);
        if cell.procedure.has_neighbours {
            cluster.install_neighbours()?;
        }
        cluster.set_up().and_then(|()| cluster.reset()).context("the cluster could not be set up")?;
        Ok(cluster)
    }

    /// Ends the lab, so that the next cell gets a new cluster.
    pub fn discard(&mut self) {
        self.cluster = None;
    }

    /// Keeps the evidence of the last cell, and returns a message with its location; `None` if no machine has booted.
    pub fn cite_evidence(&self, folder: &Path) -> Option<String> {
        Some(self.cluster.as_ref()?.testbed.cite_evidence(folder))
    }

    /// Returns `NAME VERSION` of the packages in the machines of the last cell.
    pub fn packages(&self) -> Result<Vec<String>> {
        let cluster = self.cluster.as_ref().context("no machine has booted")?;
        let query = format!("dpkg-query --show --showformat='${{Package}} ${{Version}}\\n' {PACKAGES}");
        let versions = cluster.run(HOST, &query).or_else(|_| cluster.run(HOST + 1, &query))?;
        Ok(versions.lines().map(str::to_owned).collect())
    }
}
