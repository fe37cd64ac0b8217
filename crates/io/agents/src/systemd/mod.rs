// SPDX-License-Identifier: GPL-2.0-or-later
//! Units of systemd, for resources of class `systemd`.
//!
//! Decides: which unit a name means, which there are, what is said of one. Leaves to others: what an action asks of systemd
//! (`acts`), talking with it (`bus`), a unit's settings as long as the cluster has it (`drop_in`).
//!
//! What is assumed of systemd is in org.freedesktop.systemd1(5): a job has ended when `JobRemoved` says so, and what became
//! of the unit is in its properties.

mod acts;
mod bus;
mod drop_in;

use crate::DescribeError;
use crate::made_up::Sheet;
use bus::{Bus, Unit};
use std::future::Future;
use std::path::PathBuf;
use std::time::Duration;

pub use acts::{late, verdict};

/// How long systemd may take to say what it knows.
const SOON: Duration = Duration::from_secs(10);

/// The kinds of units that can be resources.
const KINDS: [(&str, &str); 5] = [
    (".service", "Service"),
    (".socket", "Socket"),
    (".mount", "Mount"),
    (".timer", "Timer"),
    (".path", "Path"),
];

/// The units of a machine. Clones share a connection.
#[derive(Clone, Debug)]
pub struct Units {
    bus: Bus,
    /// Where settings are that last until the machine ends; there only if systemd has started it.
    folder: PathBuf,
}

impl Default for Units {
    fn default() -> Units {
        let root = std::env::var_os("SYSTOLE_ROOT").filter(|root| !root.is_empty());
        let root = PathBuf::from(root.unwrap_or_else(|| "/".into()));
        Units { bus: Bus::default(), folder: root.join("run/systemd/system") }
    }
}

/// Splits a name at its ending, if it has one of a kind that can be a resource.
fn split(name: &str) -> (&str, Option<&'static str>) {
    let ending = KINDS.iter().find_map(|(ending, _)| Some((name.strip_suffix(ending)?, *ending)));
    ending.map_or((name, None), |(stem, ending)| (stem, Some(ending)))
}

/// The whole name of a unit. A template has no state, so an instance of it stands for it where one is looked for.
fn full_name(name: &str, is_search: bool) -> String {
    let (stem, ending) = split(name);
    let instance = if stem.ends_with('@') && (is_search || ending.is_some()) { "pacemaker" } else { "" };
    format!("{stem}{instance}{}", ending.unwrap_or(".service"))
}

/// Names become files, too.
fn is_name(unit: &str) -> bool {
    !unit.starts_with('.') && unit.len() < 256 && !unit.contains(|c: char| c == '/' || c.is_control())
}

/// An answer that systemd has at hand, if it answers at all.
async fn soon<T>(answer: impl Future<Output = zbus::Result<T>>) -> zbus::Result<T> {
    let late = |_| zbus::fdo::Error::TimedOut("systemd does not answer".to_owned());
    tokio::time::timeout(SOON, answer).await.map_err(late)?
}

impl Units {
    /// Of a systemd that is reached at an address of D-Bus, with its runtime settings in a folder.
    pub fn at(address: &str, folder: PathBuf) -> Units {
        Units { bus: Bus::at(address), folder }
    }

    /// Names of all that can be resources, without `.service`. None if there is no systemd.
    pub async fn names(&self) -> Vec<String> {
        let files = soon(self.bus.unit_files()).await.unwrap_or_default();
        let name = |file: &String| {
            let name = file.rsplit('/').next()?;
            let (stem, ending) = split(name);
            Some(if ending? == ".service" { stem } else { name }.to_owned())
        };
        let mut names: Vec<String> = files.iter().filter_map(name).collect();
        names.sort_by_cached_key(|name| (name.to_ascii_lowercase(), name.clone()));
        names
    }

    /// Whether there is a unit, be it masked.
    pub async fn has(&self, name: &str) -> bool {
        self.known(name).await.is_ok_and(|unit| unit.is_some())
    }

    /// Whether there may be one: systemd may be out of reach for a moment, which makes no unit anything else.
    pub async fn may_have(&self, name: &str) -> bool {
        self.known(name).await.map_or_else(|_| self.is_in_charge(), |unit| unit.is_some())
    }

    /// Whether systemd has started this machine (sd_booted(3)).
    fn is_in_charge(&self) -> bool {
        self.folder.is_dir()
    }

    async fn known(&self, name: &str) -> zbus::Result<Option<Unit>> {
        soon(async {
            let unit = self.bus.unit(&full_name(name, true)).await?;
            let state = unit.get("LoadState").await?;
            Ok(Some(unit).filter(|_| matches!(&*state, "loaded" | "masked")))
        })
        .await
    }

    /// What is said of a unit in the form of agents' meta-data.
    pub async fn metadata(&self, name: &str) -> Result<String, DescribeError> {
        let unit = self.known(name).await.map_err(|error| DescribeError::NotRun(bus::explained(&error)))?;
        let unit = unit.ok_or_else(|| DescribeError::NotRun(format!("systemd unit {name} not found")))?;
        let words = unit.get("Description").await.unwrap_or_else(|_| name.to_owned());
        let sheet = Sheet {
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
