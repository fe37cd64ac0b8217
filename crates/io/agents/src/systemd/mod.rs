// SPDX-License-Identifier: GPL-2.0-or-later
//! The `systemd` resource class: unit names, listing and metadata.
//!
//! As specified in org.freedesktop.systemd1(5), `JobRemoved` signals the end of a job, and the unit's properties
//! give its resulting state.

mod bus;
mod copies;
mod definition;
mod drop_in;
mod guard;
mod operations;
mod parts;
mod permits;
mod reload;
mod signals;
mod single_run;

use crate::Boxed;
use crate::DescribeError;
use crate::service_metadata::ServiceMetadata;
use bus::{Bus, Unit};
use guard::Guard;
use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;

pub use definition::{Definition, Preparation};
pub use operations::{timed_out, verdict};
pub use signals::{Condition, UnitSignal, UnitSignals, UnitStatus};

/// The timeout of read-only queries.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// The unit types that can be resources: name suffix and D-Bus interface.
const KINDS: [(&str, &str); 5] = [
    (".service", "Service"),
    (".socket", "Socket"),
    (".mount", "Mount"),
    (".timer", "Timer"),
    (".path", "Path"),
];

/// Access to the host's systemd units. Clones share a connection.
#[derive(Clone, Debug)]
pub struct Units {
    bus: Bus,
    /// systemd's runtime unit directory, which exists only if systemd booted the host.
    folder: PathBuf,
    guard: Arc<Guard>,
    defers_reloads: bool,
    /// Held from the check for a reload until its end, so that one reload serves concurrent actions.
    reloading: Arc<Mutex<()>>,
}

impl Default for Units {
    fn default() -> Units {
        let root = std::env::var_os("SYSTOLE_ROOT").filter(|root| !root.is_empty());
        let root = PathBuf::from(root.unwrap_or_else(|| "/".into()));
        let folder = root.join("run/systemd/system");
        let guard = Guard::under(root);
        Units { bus: Bus::default(), folder, guard, defers_reloads: false, reloading: Arc::default() }
    }
}

/// Splits off the suffix of a supported unit type, if there is one.
fn split(name: &str) -> (&str, Option<&'static str>) {
    let ending = KINDS.iter().find_map(|(ending, _)| Some((name.strip_suffix(ending)?, *ending)));
    ending.map_or((name, None), |(stem, ending)| (stem, Some(ending)))
}

/// The unit name with its suffix. A template has no state, so lookups use the instance `pacemaker`.
pub fn full_name(name: &str, is_search: bool) -> String {
    let (stem, ending) = split(name);
    let instance = if stem.ends_with('@') && (is_search || ending.is_some()) { "pacemaker" } else { "" };
    format!("{stem}{instance}{}", ending.unwrap_or(".service"))
}

/// Whether a unit name is safe to use as a file name.
fn is_name(unit: &str) -> bool {
    !unit.starts_with('.') && unit.len() < 256 && !unit.contains(|c: char| c == '/' || c.is_control())
}

/// Applies [`QUERY_TIMEOUT`] to a query.
async fn with_timeout<T>(answer: impl Future<Output = zbus::Result<T>>) -> zbus::Result<T> {
    let timed_out = |_| zbus::fdo::Error::TimedOut("systemd did not respond".to_owned());
    tokio::time::timeout(QUERY_TIMEOUT, answer).await.map_err(timed_out)?
}

impl Units {
    /// Uses the given D-Bus address and runtime unit directory, and keeps the guard's files below `root`.
    pub fn at(address: &str, folder: PathBuf, root: PathBuf) -> Units {
        Units { bus: Bus::at(address), folder, guard: Guard::under(root), ..Units::default() }
    }

    /// Lists the units that can be resources, without `.service`. Empty if systemd is unavailable.
    pub fn names(&self) -> Boxed<'_, Vec<String>> {
        Box::pin(async move {
            let files = with_timeout(self.bus.unit_files()).await.unwrap_or_default();
            let name = |file: &String| {
                let name = file.rsplit('/').next()?;
                let (stem, ending) = split(name);
                Some(if ending? == ".service" { stem } else { name }.to_owned())
            };
            let mut names: Vec<String> = files.iter().filter_map(name).collect();
            names.sort_by_cached_key(|name| (name.to_ascii_lowercase(), name.clone()));
            names
        })
    }

    /// Whether a unit exists, even if it is masked.
    pub async fn has(&self, name: &str) -> bool {
        self.known(name).await.is_ok_and(|unit| unit.is_some())
    }

    /// Like [`Units::has`], but true while systemd is temporarily unreachable, so that an outage cannot change a
    /// resource's class.
    pub async fn may_have(&self, name: &str) -> bool {
        self.known(name).await.map_or_else(|_| self.is_booted(), |unit| unit.is_some())
    }

    /// Returns what a unit's files say; `None` if the unit does not exist.
    pub fn definition<'a>(&'a self, name: &'a str) -> Boxed<'a, Result<Option<Definition>, String>> {
        Box::pin(async move {
            let read = async {
                let Some(unit) = self.known(name).await? else { return Ok(None) };
                with_timeout(Definition::of(&unit)).await.map(Some)
            };
            read.await.map_err(|error| bus::error_text(&error))
        })
    }

    /// Whether systemd booted this host (sd_booted(3)).
    fn is_booted(&self) -> bool {
        self.folder.is_dir()
    }

    fn known<'a>(&'a self, name: &'a str) -> Boxed<'a, zbus::Result<Option<Unit>>> {
        Box::pin(async move {
            with_timeout(async {
                let unit = self.bus.unit(&full_name(name, true)).await?;
                let state = unit.get("LoadState").await?;
                Ok(matches!(&*state, "loaded" | "masked").then_some(unit))
            })
            .await
        })
    }

    /// Generates agent metadata for a unit.
    pub fn metadata<'a>(&'a self, name: &'a str) -> Boxed<'a, Result<String, DescribeError>> {
        Box::pin(async move {
            let unit =
                self.known(name).await.map_err(|error| DescribeError::NotRun(bus::error_text(&error)))?;
            let unit = unit.ok_or_else(|| DescribeError::NotRun(format!("systemd unit {name} not found")))?;
            let words = unit.get("Description").await.unwrap_or_else(|_| name.to_owned());
            let sheet = ServiceMetadata {
                quote: '"',
                name,
                long: &format!("    {words}\n"),
                short: &format!("systemd unit file for {name}"),
                actions: &[
                    ("start", "100s", None),
                    ("stop", "100s", None),
                    ("status", "100s", None),
                    ("monitor", "100s", Some("60s")),
                    ("meta-data", "5s", None),
                ],
                special: "systemd",
                details: &[],
            };
            Ok(sheet.text())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_may_be_short() {
        for (name, full) in [
            ("nginx", "nginx.service"),
            ("nginx.service", "nginx.service"),
            ("srv-data.mount", "srv-data.mount"),
            ("a.b", "a.b.service"),
            ("getty@tty1", "getty@tty1.service"),
            ("getty@", "getty@.service"),
            ("getty@.timer", "getty@pacemaker.timer"),
        ] {
            assert_eq!(full_name(name, false), full);
        }
        assert_eq!(full_name("getty@", true), "getty@pacemaker.service");
        assert!(is_name("a@b:c.service") && !is_name("../x.service") && !is_name("a/b.service"));
    }
}
