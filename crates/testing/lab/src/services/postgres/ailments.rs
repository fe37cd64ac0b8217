// SPDX-License-Identifier: GPL-2.0-or-later
//! Faults after which the primary still runs, but cannot commit.

use super::Postgres;
use crate::handle::Lab;
use crate::{names, trace, wait};
use anyhow::{Result, ensure};
use std::time::Duration;

/// The folder that is a volume of its own.
pub(super) const VOLUME: &str = "/srv";
/// A manager that has not recovered the database by then is taken never to.
pub const AILMENT_TIME: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ailment {
    DiskHangs,
    DiskFull,
    ReplicationCut,
    /// The card for the clients and the replication fails. Corosync goes on, as if it had a second link.
    CardFails,
}

impl Postgres {
    /// Returns the longest time without acknowledged writes, up to [`AILMENT_TIME`]. The cluster is not repaired.
    pub fn measure_ailment(&mut self, ailment: Ailment) -> Result<Duration> {
        let (roles, paths) = (self.roles()?, &self.paths);
        let outside = |script: &str| {
            let functions =
                concat!(include_str!("../../storm/network.sh"), include_str!("../../supervisor/volume.sh"));
            let variables = format!(
                "fault=cut node={} client={} ports=5432 data={VOLUME}",
                roles.primary,
                names::address(4)
            );
            let mut command = Lab::new(paths.clone()).outside()?;
            command.args(["sh", "-ec", &format!("{variables}\n{functions}{script}")]);
            dev_support::check(command.env("files", paths.machine(&roles.primary)))
        };
        let begin = trace::now();
        match ailment {
            Ailment::DiskHangs => outside("hang_volume")?,
            Ailment::ReplicationCut => outside("drop_replication")?,
            Ailment::CardFails => outside("drop_both 'meta l4proto tcp'")?,
            Ailment::DiskFull => self.cluster.fault(&roles.primary, "fill-volume").map(drop)?,
        }
        let successor = || {
            [&roles.successor, &roles.spare]
                .into_iter()
                .find(|it| self.cluster.fault(it, "is-primary").is_ok())
        };
        let is_back = || {
            std::thread::sleep(Duration::from_secs(2));
            Ok(successor().is_some()
                && self.cluster.client.has_written_since(trace::now() - Duration::from_millis(300)))
        };
        let is_back =
            wait::until("another primary serves", AILMENT_TIME + Duration::from_secs(5), is_back).is_ok();
        let acknowledged =
            self.cluster.client.acknowledged().into_iter().map(|it| it.at).filter(|at| *at > begin);
        let times = Vec::from_iter([begin].into_iter().chain(acknowledged).chain([trace::now()]));
        if let Some(node) = successor().filter(|_| is_back) {
            ensure!(self.cluster.missing_rows_on(node)? == 0, "the {ailment:?} has lost acknowledged rows");
        }
        outside("release_writers")?;
        Ok(times.array_windows().map(|[one, next]| *next - *one).max().unwrap_or_default().min(AILMENT_TIME))
    }
}
