// SPDX-License-Identifier: GPL-2.0-or-later
//! Has systemd refuse the start of a managed unit on a node where the cluster does not run it (rule T21).
//!
//! A guarded unit has a *link* among its drop-ins in `/etc`, to a file of the package. That file asserts that the unit has a *permit*,
//! a file in `/run`. So a reboot leaves the guard and ends all permits, and a link does nothing once the package has gone.
//!
//! systemd evaluates an assertion at each start, whoever asks for it, and before any of the unit's commands (`unit_start` in its
//! `src/core/unit.c`). So a permit needs no reload, and a refusal touches nothing. `RefuseManualStart=` would refuse the cluster
//! too, and would not hold at boot.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// Sorts before the drop-in of a running unit, whose description then takes precedence.
const LINK: &str = "40-systole-guard.conf";
const PACKAGED: &str = "usr/lib/systole/guard.conf";
const UNITS: &str = "etc/systemd/system";
const PERMITS: &str = "run/systole-guard";
/// The permit for all units. No unit has this name, which lacks a suffix.
const STARTING: &str = "cluster-is-starting";
/// The text of a [`Permit::Lent`]. Any other file is a [`Permit::Own`], such as an empty one that an administrator has made.
const LENT: &str = "lent\n";
/// The time after a start in which the DC asks for the next resource.
const QUIET_TIME: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Guard {
    root: PathBuf,
    candidates: Mutex<Candidates>,
    /// The starts of all resources, and (below) of those that are no units.
    starts: Mutex<Starts>,
    agent_starts: Mutex<Starts>,
    /// Has one further reference for each action of those that is running.
    agent_calls: Arc<()>,
    has_returned: Notify,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Permit {
    /// The cluster runs the unit on this node.
    Own,
    /// The cluster runs something here that starts the unit.
    Lent,
}

/// The reason not to stop a second copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Spared {
    /// An administrator may have moved the service here, so that it is the only one.
    FromMaintenance,
    /// The copy has been stopped, and its socket or path has started it again at once.
    Revived,
}

#[derive(Debug, Default)]
struct Starts {
    running: usize,
    last_end: Option<Instant>,
}

impl Starts {
    fn end(&mut self) {
        (self.running, self.last_end) = (self.running - 1, Some(Instant::now()));
    }

    fn is_recent(&self) -> bool {
        self.running > 0 || self.last_end.is_some_and(|end| end.elapsed() < QUIET_TIME)
    }
}

/// A unit's identity and dependencies, as of its last probe or start.
#[derive(Debug)]
pub(super) struct Known {
    /// The D-Bus object, which is the same for all its names.
    pub path: String,
    /// The unit's parts and activators.
    pub ties: Vec<String>,
    pub has_activator: bool,
}

/// A unit gets its link once it is configured and known, unless it is tied to one that is not configured.
#[derive(Debug, Default)]
struct Candidates {
    /// Each has the name that its resource gives it.
    configured: BTreeMap<String, String>,
    /// The known units that have just become configured, as at the end of maintenance.
    returned: BTreeSet<String>,
    /// The units that are only reported as second copies, until they are seen to be none.
    spared: BTreeMap<String, Spared>,
    /// The units whose state on this node is known, so that each has its permit if it runs. The cluster leaves a unit alone on a
    /// node where it does not probe it (`resource-discovery`), and there it may serve another purpose.
    known: BTreeMap<String, Known>,
}

impl Candidates {
    /// Whether a refusal of the unit could break another, or leave one running that no probe would find.
    fn has_loose_tie(&self, unit: &str) -> bool {
        let mut ties = self.known.get(unit).into_iter().flat_map(|known| &known.ties);
        ties.any(|tie| !self.configured.contains_key(tie))
    }

    fn is_due(&self, unit: &str) -> bool {
        self.configured.contains_key(unit) && self.known.contains_key(unit) && !self.has_loose_tie(unit)
    }
}

/// Permits all units for as long as it exists.
#[derive(Debug)]
pub(crate) struct Opening {
    guard: Arc<Guard>,
    is_for_agent: bool,
}

/// Whether a drop-in's path is that of a guard.
pub(super) fn is_link(path: &str) -> bool {
    Path::new(path).ends_with(LINK)
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns whether there was such a file.
fn remove(file: &Path) -> bool {
    match fs::remove_file(file) {
        Ok(()) => true,
        Err(error) if error.kind() == io::ErrorKind::NotFound => false,
        Err(error) => {
            tracing::error!("Cannot remove {}: {error}", file.display());
            false
        }
    }
}

impl Guard {
    pub fn under(root: PathBuf) -> Arc<Guard> {
        let (candidates, starts, agent_starts, agent_calls, has_returned) = Default::default();
        Arc::new(Guard { root, candidates, starts, agent_starts, agent_calls, has_returned })
    }

    /// Guards these units and no others. Each has the name that its resource gives it. Returns the units whose drop-ins have changed.
    pub fn configure(&self, mut units: BTreeMap<String, String>) -> Vec<String> {
        // mount(8) bypasses systemd, and a refused entry of fstab would end the boot in emergency mode.
        units.retain(|unit, _| !unit.ends_with(".mount"));
        // An executor that has died during a start has left this permit.
        self.close(&locked(&self.starts));
        let mut candidates = locked(&self.candidates);
        let Candidates { configured, returned, known, spared } = &mut *candidates;
        returned.extend(
            units.keys().filter(|unit| known.contains_key(*unit) && !configured.contains_key(*unit)).cloned(),
        );
        spared.extend(returned.iter().map(|unit| (unit.clone(), Spared::FromMaintenance)));
        *configured = units;
        self.has_returned.notify_one();
        let units = &candidates.configured;
        let mut changed = Vec::from_iter(self.linked());
        changed.retain(|unit| {
            (!units.contains_key(unit) || candidates.has_loose_tie(unit)) && self.unlink(unit)
        });
        changed.extend(units.keys().filter(|unit| candidates.is_due(unit) && self.link(unit)).cloned());
        changed
    }

    /// Notes that a unit has its permit if it runs. Returns whether its drop-ins have changed.
    pub fn adopt(&self, unit: &str, known: Known) -> bool {
        let mut candidates = locked(&self.candidates);
        candidates.known.insert(unit.to_owned(), known);
        if candidates.has_loose_tie(unit) {
            self.unlink(unit)
        } else {
            candidates.is_due(unit) && self.link(unit)
        }
    }

    pub fn is_configured(&self, unit: &str) -> bool {
        locked(&self.candidates).configured.contains_key(unit)
    }

    pub fn given_name(&self, unit: &str) -> Option<String> {
        locked(&self.candidates).configured.get(unit).cloned()
    }

    /// Returns the units with this object path, or all, whose start would be a second copy if it has no permit.
    pub fn watched(&self, path: Option<&str>) -> Vec<String> {
        let candidates = locked(&self.candidates);
        let found = candidates.known.iter().filter(|(_, known)| path.is_none_or(|path| known.path == path));
        found
            .map(|(unit, _)| unit)
            .filter(|unit| candidates.configured.contains_key(*unit))
            .cloned()
            .collect()
    }

    /// Whether that holds for a unit, and it has no permit under this name.
    pub fn is_unwanted(&self, unit: &str) -> bool {
        let candidates = locked(&self.candidates);
        candidates.configured.contains_key(unit)
            && candidates.known.contains_key(unit)
            && !self.is_permitted(unit)
    }

    /// Waits for a new list, and returns the units that anyone may have started before it.
    pub async fn returned(&self) -> BTreeSet<String> {
        self.has_returned.notified().await;
        std::mem::take(&mut locked(&self.candidates).returned)
    }

    pub fn covers(&self, unit: &str) -> bool {
        self.link_of(unit).is_symlink()
    }

    /// Permits a unit, by its primary name. If that fails, it lifts the guard of `name`, which must not outweigh the cluster.
    pub fn permit(&self, id: &str, name: &str, permit: Permit) -> io::Result<()> {
        self.write_permit(id, permit).inspect_err(|error| {
            tracing::warn!("Not guarding systemd unit {name}, since its permit cannot be written: {error}");
            locked(&self.candidates).known.remove(name);
            self.unlink(name);
        })
    }

    pub fn is_permitted(&self, id: &str) -> bool {
        self.root.join(PERMITS).join(id).exists()
    }

    pub fn is_lent(&self, id: &str) -> bool {
        fs::read(self.root.join(PERMITS).join(id)).is_ok_and(|text| text == LENT.as_bytes())
    }

    pub fn revoke(&self, id: &str) {
        remove(&self.root.join(PERMITS).join(id));
    }

    /// Permits all units during a start. A unit or an agent may start any other, even one that is a later resource.
    pub fn open(self: &Arc<Guard>, is_for_agent: bool) -> Opening {
        locked(&self.agent_starts).running += usize::from(is_for_agent);
        let mut starts = locked(&self.starts);
        starts.running += 1;
        if starts.running == 1
            && let Err(error) = self.write_permit(STARTING, Permit::Own)
        {
            tracing::warn!("Cannot let this start use other resources' systemd units: {error}");
        }
        Opening { guard: Arc::clone(self), is_for_agent }
    }

    /// Whether the cluster starts a resource on this node, or has just done so.
    pub fn is_any_starting(&self) -> bool {
        locked(&self.starts).is_recent()
    }

    /// The same for the resources that are no units.
    pub fn is_agent_starting(&self) -> bool {
        locked(&self.agent_starts).is_recent()
    }

    /// Returns a token that an action of such a resource holds while it runs.
    pub fn agent_call(&self) -> Arc<()> {
        Arc::clone(&self.agent_calls)
    }

    /// Whether such a resource may have started a unit just now. Any action can wake a service through its socket, as `docker inspect` does.
    pub fn may_be_for_agent(&self, unit: &str) -> bool {
        self.is_agent_starting() || self.has_activator(unit) && Arc::strong_count(&self.agent_calls) > 1
    }

    pub fn has_activator(&self, unit: &str) -> bool {
        locked(&self.candidates).known.get(unit).is_some_and(|known| known.has_activator)
    }

    pub fn spared(&self, unit: &str) -> Option<Spared> {
        locked(&self.candidates).spared.get(unit).copied()
    }

    pub fn set_spared(&self, unit: &str, reason: Option<Spared>) {
        let spared = &mut locked(&self.candidates).spared;
        spared.remove(unit);
        spared.extend(reason.map(|reason| (unit.to_owned(), reason)));
    }

    /// Whether the package's file is there. An installation under a prefix lacks it, as does a trial cluster.
    pub fn is_installed(&self) -> bool {
        self.root.join(PACKAGED).exists()
    }

    fn close(&self, starts: &Starts) {
        if starts.running == 0 {
            self.revoke(STARTING);
        }
    }

    fn write_permit(&self, name: &str, permit: Permit) -> io::Result<()> {
        let folder = self.root.join(PERMITS);
        fs::create_dir_all(&folder)?;
        fs::write(folder.join(name), if permit == Permit::Lent { LENT } else { "" })
    }

    fn link_of(&self, unit: &str) -> PathBuf {
        self.root.join(UNITS).join(format!("{unit}.d")).join(LINK)
    }

    fn linked(&self) -> impl Iterator<Item = String> {
        let entries = fs::read_dir(self.root.join(UNITS)).into_iter().flatten().flatten();
        let units =
            entries.filter_map(|entry| Some(entry.file_name().to_str()?.strip_suffix(".d")?.to_owned()));
        units.filter(|unit| self.covers(unit))
    }

    /// Returns whether it has made a link.
    fn link(&self, unit: &str) -> bool {
        if self.covers(unit) || !self.is_installed() {
            return false;
        }
        let link = self.link_of(unit);
        let folder = link.with_file_name("");
        let made = match fs::create_dir(&folder) {
            // Override the umask, so that `systemctl cat` works for all.
            Ok(()) => fs::set_permissions(&folder, Permissions::from_mode(0o755)),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
            Err(error) => Err(error),
        };
        let made = made.and_then(|()| symlink(self.root.join(PACKAGED), &link));
        if let Err(error) = &made {
            tracing::warn!("Cannot keep {unit} from being started by hand: {}: {error}", link.display());
        }
        made.is_ok()
    }

    /// Returns whether it has removed a link.
    fn unlink(&self, unit: &str) -> bool {
        let link = self.link_of(unit);
        let was_there = remove(&link);
        if was_there {
            // Fails harmlessly if the directory has other drop-ins.
            let _ = fs::remove_dir(link.with_file_name(""));
        }
        was_there
    }
}

impl Drop for Opening {
    fn drop(&mut self) {
        if self.is_for_agent {
            locked(&self.guard.agent_starts).end();
        }
        let mut starts = locked(&self.guard.starts);
        starts.end();
        self.guard.close(&starts);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_packaged_file_asserts_the_permits() {
        let text = fs::read_to_string(dev_support::root().join("packaging/root").join(PACKAGED)).unwrap();
        for prefix in ["AssertPathExists=|/", "ConditionPathExists=|/"] {
            let paths = Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix(prefix)));
            assert_eq!(paths, [format!("{PERMITS}/%n"), format!("{PERMITS}/{STARTING}")]);
        }
    }

    #[test]
    fn all_units_are_permitted_until_the_last_start_has_ended() {
        let root = tempfile::tempdir().unwrap();
        let guard = Guard::under(root.path().into());
        let (first, second) = (guard.open(true), guard.open(false));
        drop(first);
        guard.configure(BTreeMap::new());
        assert!(guard.is_permitted(STARTING));
        drop(second);
        assert!(!guard.is_permitted(STARTING));

        std::mem::forget(guard.open(false));
        Guard::under(root.path().into()).configure(BTreeMap::new());
        assert!(!guard.is_permitted(STARTING), "the next executor ends what a dead one has left");
    }
}
