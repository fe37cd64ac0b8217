// SPDX-License-Identifier: GPL-2.0-or-later
//! Has systemd refuse the start of a managed unit on a node where the cluster does not run it (rule T21).
//!
//! A guarded unit has a *link* among its drop-ins in `/etc`, to a file of the package. That file asserts that the unit has a *permit*,
//! an empty file in `/run`. So a reboot leaves the guard and ends all permits, and a link does nothing once the package has gone.
//!
//! systemd evaluates an assertion at each start, whoever asks for it, and before any of the unit's commands (`unit_start` in its
//! `src/core/unit.c`). So a permit needs no reload, and a refusal touches nothing. `RefuseManualStart=` would refuse the cluster
//! too, and would not hold at boot.

use nix::time::ClockId;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::watch;

/// Sorts before the drop-in of a running unit, whose description then takes precedence.
const LINK: &str = "40-systole-guard.conf";
const PACKAGED: &str = "usr/lib/systole/guard.conf";
const UNITS: &str = "etc/systemd/system";
const PERMITS: &str = "run/systole-guard";
/// The permit for all units. No unit has this name, which lacks a suffix.
const STARTING: &str = "cluster-is-starting";

#[derive(Debug)]
pub(super) struct Guard {
    root: PathBuf,
    candidates: Mutex<Candidates>,
    openings: watch::Sender<Openings>,
}

#[derive(Debug, Default)]
struct Openings {
    /// The number of [`Opening`]s that exist.
    open: usize,
    /// The monotonic time of the first one after which nobody has looked for strays.
    unchecked_since: Option<Duration>,
}

/// A unit gets its link once it is configured and known, unless it has a part that is not configured.
#[derive(Debug, Default)]
struct Candidates {
    configured: BTreeSet<String>,
    /// The units whose state on this node is known, so that each has its permit if it runs. The cluster leaves a unit alone on a
    /// node where it does not probe it (`resource-discovery`), and there it may serve another purpose. Each has its parts.
    known: BTreeMap<String, Vec<String>>,
}

impl Candidates {
    /// Whether a refusal of the unit could leave something running that no probe would find.
    fn has_loose_part(&self, unit: &str) -> bool {
        self.known.get(unit).into_iter().flatten().any(|part| !self.configured.contains(part))
    }

    fn is_due(&self, unit: &str) -> bool {
        self.configured.contains(unit) && self.known.contains_key(unit) && !self.has_loose_part(unit)
    }
}

/// Permits all units for as long as it exists.
#[derive(Debug)]
pub(crate) struct Opening(Arc<Guard>);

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
        Arc::new(Guard { root, candidates: Mutex::default(), openings: watch::Sender::default() })
    }

    /// Guards these units and no others. Returns the units whose drop-ins have changed.
    pub fn configure(&self, mut units: BTreeSet<String>) -> Vec<String> {
        // mount(8) bypasses systemd, and a refused entry of fstab would end the boot in emergency mode.
        units.retain(|unit| !unit.ends_with(".mount"));
        // An executor that has died during a start has left this permit.
        self.close(&self.openings.borrow());
        let mut candidates = locked(&self.candidates);
        candidates.configured = units;
        let units = &candidates.configured;
        let mut changed = Vec::from_iter(self.linked());
        changed
            .retain(|unit| (!units.contains(unit) || candidates.has_loose_part(unit)) && self.unlink(unit));
        changed.extend(units.iter().filter(|unit| candidates.is_due(unit) && self.link(unit)).cloned());
        changed
    }

    /// Notes a unit's parts, and that it has its permit if it runs. Returns whether its drop-ins have changed.
    pub fn adopt(&self, unit: &str, parts: Vec<String>) -> bool {
        let mut candidates = locked(&self.candidates);
        candidates.known.insert(unit.to_owned(), parts);
        if candidates.has_loose_part(unit) {
            self.unlink(unit)
        } else {
            candidates.is_due(unit) && self.link(unit)
        }
    }

    pub fn is_configured(&self, unit: &str) -> bool {
        locked(&self.candidates).configured.contains(unit)
    }

    pub fn covers(&self, unit: &str) -> bool {
        self.link_of(unit).is_symlink()
    }

    /// Permits a unit, by its primary name. If that fails, it lifts the guard of `name`, which must not outweigh the cluster.
    pub fn permit(&self, id: &str, name: &str) -> io::Result<()> {
        self.write_permit(id).inspect_err(|error| {
            tracing::warn!("Not guarding systemd unit {name}, since its permit cannot be written: {error}");
            locked(&self.candidates).known.remove(name);
            self.unlink(name);
        })
    }

    pub fn is_permitted(&self, id: &str) -> bool {
        self.root.join(PERMITS).join(id).exists()
    }

    pub fn revoke(&self, id: &str) {
        remove(&self.root.join(PERMITS).join(id));
    }

    /// Permits all units during a start. A unit or an agent may start any other, even one that is a later resource.
    pub fn open(self: &Arc<Guard>) -> Opening {
        self.openings.send_modify(|openings| {
            openings.open += 1;
            openings.unchecked_since =
                openings.unchecked_since.or(ClockId::CLOCK_MONOTONIC.now().ok().map(Into::into));
            if openings.open == 1
                && let Err(error) = self.write_permit(STARTING)
            {
                tracing::warn!("Cannot let this start use other resources' systemd units: {error}");
            }
        });
        Opening(Arc::clone(self))
    }

    pub fn is_open(&self) -> bool {
        self.openings.borrow().open > 0
    }

    /// Waits until the guard has been open, and then closed for some time. Returns the monotonic time at which it was opened.
    pub async fn closed_for(&self, time: Duration) -> Duration {
        let mut changes = self.openings.subscribe();
        loop {
            let mut since = None;
            if tokio::time::timeout(time, changes.changed()).await.is_err() {
                self.openings.send_if_modified(|openings| {
                    since = openings.unchecked_since.take_if(|_| openings.open == 0);
                    false
                });
                if let Some(since) = since {
                    return since;
                }
                // The sender is a field of `self`, so this ends only with a change.
                let _ = changes.changed().await;
            }
        }
    }

    /// Has the next [`Guard::closed_for`] return this earlier time again.
    pub fn look_again(&self, since: Duration) {
        self.openings.send_modify(|openings| openings.unchecked_since = Some(since));
    }

    /// The guarded units that have no permit under their configured name.
    pub fn without_permit(&self) -> Vec<String> {
        let mut units = Vec::from_iter(locked(&self.candidates).configured.iter().cloned());
        units.retain(|unit| self.covers(unit) && !self.is_permitted(unit));
        units
    }

    /// Whether the package's file is there. An installation under a prefix lacks it, as does a trial cluster.
    pub fn is_installed(&self) -> bool {
        self.root.join(PACKAGED).exists()
    }

    fn close(&self, openings: &Openings) {
        if openings.open == 0 {
            self.revoke(STARTING);
        }
    }

    fn write_permit(&self, name: &str) -> io::Result<()> {
        let folder = self.root.join(PERMITS);
        fs::create_dir_all(&folder)?;
        fs::write(folder.join(name), "")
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
        self.0.openings.send_modify(|openings| {
            openings.open -= 1;
            self.0.close(openings);
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_packaged_file_asserts_the_permits() {
        let text = fs::read_to_string(dev_support::root().join("packaging/root").join(PACKAGED)).unwrap();
        let asserted =
            Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix("AssertPathExists=|/")));
        assert_eq!(asserted, [format!("{PERMITS}/%n"), format!("{PERMITS}/{STARTING}")]);
    }

    #[test]
    fn all_units_are_permitted_until_the_last_start_has_ended() {
        let root = tempfile::tempdir().unwrap();
        let guard = Guard::under(root.path().into());
        let (first, second) = (guard.open(), guard.open());
        drop(first);
        guard.configure(BTreeSet::new());
        assert!(guard.is_permitted(STARTING));
        drop(second);
        assert!(!guard.is_permitted(STARTING));

        std::mem::forget(guard.open());
        Guard::under(root.path().into()).configure(BTreeSet::new());
        assert!(!guard.is_permitted(STARTING), "the next executor ends what a dead one has left");
    }
}
