// SPDX-License-Identifier: GPL-2.0-or-later
//! Examines the machine: whether its disk takes writes, whether memory has run out, and which watchdog and timeouts its SBD has.

use crate::core::{Checkup, SbdTimeouts};
use messages::fencer::SbdState;
use model::platform::Cloud;
use runtime::{Environment, Paths, Pauses};
use std::io::{self, Write as _};
use std::path::Path;
use std::time::Duration;
use tokio::task::JoinHandle;

/// Longer than a file system is usually frozen for a snapshot, and shorter than the interval of the checkups.
const WRITE_TIMEOUT: Duration = Duration::from_secs(25);

pub struct Examiner {
    paths: Paths,
    cluster: Option<String>,
    has_sbd: bool,
    has_virtual_watchdog: bool,
    cloud: Option<Cloud>,
    pauses: Pauses,
    /// A write that has timed out. No other begins until it has ended.
    hung_write: Option<JoinHandle<io::Result<()>>>,
}

impl Examiner {
    pub fn new(environment: &Environment, has_sbd: bool) -> Examiner {
        Examiner {
            paths: environment.paths.clone(),
            cluster: environment.cluster.clone(),
            has_sbd,
            has_virtual_watchdog: has_sbd && runtime::watchdog::is_virtual_configured(),
            cloud: runtime::platform::of(&environment.paths.root).cloud,
            pauses: Pauses::default(),
            hung_write: None,
        }
    }

    pub async fn examine(&mut self) -> Checkup {
        let sbd = if self.has_sbd { self.sbd_timeouts().await } else { None };
        Checkup {
            sbd_settings_problem: sbd.and_then(driver_problem),
            is_diskless_pair: self.is_diskless_pair(sbd).await,
            has_foreign_sbd: self.has_sbd && runtime::sbd::is_foreign(&self.paths),
            foreign_sbd_name: self.foreign_sbd_name(),
            cloud_problem: self.cloud_problem(sbd).await,
            disk_problem: self.disk_problem().await,
            oom_kills: oom_kills(),
            last_pause: self.pauses.last(self.cluster.as_deref()).await,
            lacks_device_vote: runtime::lacks_device_vote(self.cluster.as_deref()).await,
            sbd,
            has_softdog: self.has_sbd && runtime::watchdog::is_softdog_configured(),
            has_virtual_watchdog: self.has_virtual_watchdog,
            lease: runtime::lease::report(&self.paths).map(|report| report.standing).unwrap_or_default(),
        }
    }

    async fn cloud_problem(&self, sbd: Option<SbdTimeouts>) -> Option<String> {
        self.cloud?
            .problem(runtime::token_timeout_ms(self.cluster.as_deref()).await?, sbd.map(|sbd| sbd.watchdog_s))
    }

    async fn is_diskless_pair(&self, sbd: Option<SbdTimeouts>) -> Option<bool> {
        Some(
            self.has_sbd
                && sbd?.msgwait_s.is_none()
                && runtime::has_two_node(self.cluster.as_deref()).await?,
        )
    }

    fn foreign_sbd_name(&self) -> Option<String> {
        self.has_sbd.then(|| runtime::sbd::foreign_name(&self.paths)).flatten()
    }

    async fn disk_problem(&mut self) -> Option<String> {
        let folder = self.paths.cib.clone();
        let mut write =
            self.hung_write.take().unwrap_or_else(|| tokio::task::spawn_blocking(move || write_in(&folder)));
        let problem = match tokio::time::timeout(WRITE_TIMEOUT, &mut write).await {
            Ok(result) => format!("fail: {}", result.ok()?.err()?.kind()),
            Err(_) => {
                self.hung_write = Some(write);
                "hang".to_owned()
            }
        };
        Some(format!("writes to {} {problem}", self.paths.cib.display()))
    }

    async fn sbd_timeouts(&self) -> Option<SbdTimeouts> {
        let (watchdog_s, msgwait_s) = match (
            runtime::sbd::header_timeouts_s(&runtime::sbd::files(&self.paths)),
            runtime::sbd::state(&self.paths),
        ) {
            (Some((watchdog_s, msgwait_s)), _) => (watchdog_s, Some(msgwait_s)),
            (None, SbdState::Armed { timeout_s }) => (timeout_s, None),
            (None, _) => return None,
        };
        let uncertainty = runtime::quorum_uncertainty(&self.paths, self.cluster.as_deref()).await?;
        Some(SbdTimeouts {
            watchdog_s,
            msgwait_s,
            uncertainty_s: u32::try_from(uncertainty.as_millis().div_ceil(1000)).ok()?,
        })
    }
}

/// A healthy node goes unfed until it knows the quorum of a new ring, and for one more loop of SBD.
fn driver_problem(sbd: SbdTimeouts) -> Option<String> {
    runtime::watchdog::configured_driver()?.problem(sbd.watchdog_s, sbd.uncertainty_s.saturating_add(1))
}

/// Each lockspace is a folder there, which exists only with the module (`dlm_lockspace_init` in Linux's `fs/dlm/lockspace.c`).
pub fn has_lockspaces() -> bool {
    match std::fs::read_dir("/sys/kernel/dlm") {
        Ok(mut lockspaces) => lockspaces.next().is_some(),
        Err(error) => error.kind() != io::ErrorKind::NotFound,
    }
}

/// Linux counts them since 4.13, including those for a cgroup's limit (`mm/oom_kill.c`).
fn oom_kills() -> Option<u64> {
    let process_table::VmStat(counters) = process_table::parse("/proc/vmstat").ok()?;
    u64::try_from(*counters.get("oom_kill")?).ok()
}

/// Writes one block to a file without a name.
fn write_in(folder: &Path) -> io::Result<()> {
    let mut file = tempfile::tempfile_in(folder)?;
    file.write_all(&[b' '; 4096])?;
    file.sync_data()
}
