// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the host around a node: the compatibility level to start at, and the programs that read the CIB.
//!
//! ```
//! let host = compat::Host::new(std::path::Path::new("/"));
//! for neighbour in host.neighbours() {
//!     println!("{}: {:?}", neighbour.name, neighbour.problem(host.level()));
//! }
//! ```

mod choices;
mod distribution;
mod library;
mod neighbours;
mod pin;
mod sbd;
mod time_zone;

pub use neighbours::{Neighbour, Problem, Severity};
pub use pin::{PIN_VARIABLE, Pin, parse_pin, pinned_level};
pub use sbd::{RunningSbd, SbdFiles, sbd_disks};
pub use time_zone::{time_zone, utc_offset_secs};

use model::CompatLevel;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Limits the bytes read from a settings file or script.
const TEXT_BYTES_MAX: u64 = 1 << 20;

/// Limits the bytes searched for the CIB's root element.
const CIB_HEAD_BYTES: u64 = 16 << 10;

/// A machine's files below a root directory.
#[derive(Clone, Debug)]
pub struct Host {
    root: PathBuf,
    /// Cached, because finding it reads a whole library.
    distribution_level: OnceLock<CompatLevel>,
}

impl Host {
    /// An empty `root` means `/`.
    pub fn new(root: &Path) -> Host {
        let root = if root.as_os_str().is_empty() { "/".into() } else { root.to_owned() };
        Host { root, distribution_level: OnceLock::new() }
    }

    /// The host below `SYSTOLE_ROOT`.
    pub fn from_environment() -> Host {
        Host::new(Path::new(&std::env::var_os("SYSTOLE_ROOT").unwrap_or_default()))
    }

    /// The level of the CIB on disk. `None` if there is none, it is not readable, or it names no supported level.
    pub fn stored_level(&self) -> Option<CompatLevel> {
        let head = read(&self.path("var/lib/pacemaker/cib/cib.xml"), CIB_HEAD_BYTES)?;
        let head = String::from_utf8_lossy(&head);
        let root = head.split_once("<cib")?.1.split('>').next()?;
        CompatLevel::of_attribute(root.split_once("crm_feature_set=")?.1.split(['"', '\'']).nth(1))
    }

    /// The level of the distribution's Pacemaker: by its installed library, else by `os-release`, else the newest.
    pub fn distribution_level(&self) -> CompatLevel {
        let find =
            || self.library_level().or_else(|| distribution::level(self)).unwrap_or(CompatLevel::NEWEST);
        *self.distribution_level.get_or_init(find)
    }

    /// The level at which an unpinned node starts.
    pub fn level(&self) -> CompatLevel {
        self.stored_level().unwrap_or_else(|| self.distribution_level())
    }

    /// The local node's level; `None` if the host has neither a CIB nor Systole's package.
    pub fn node_level(&self) -> Option<CompatLevel> {
        self.stored_level()
            .or_else(|| self.path("usr/share/systole").is_dir().then(|| self.distribution_level()))
    }

    /// The highest level at which the node may run. Only sbd can make a level unsafe, so nothing else is inspected.
    pub fn highest_safe_level(&self) -> CompatLevel {
        self.sbd().filter(Neighbour::is_safety_critical).map_or(CompatLevel::NEWEST, |sbd| sbd.highest_level)
    }

    /// The highest level at which no neighbour has any problem.
    pub fn highest_readable_level(&self) -> CompatLevel {
        let limits = self.neighbours().into_iter().map(|neighbour| neighbour.highest_level);
        limits.min().unwrap_or(CompatLevel::NEWEST)
    }

    fn path(&self, relative: &str) -> PathBuf {
        self.root.join(relative)
    }

    fn text(&self, relative: &str) -> Option<String> {
        read(&self.path(relative), TEXT_BYTES_MAX).map(|bytes| model::encoding::lossy(&bytes))
    }
}

/// Returns the kernel's host name, as `uname -n` prints it.
pub fn host_name() -> String {
    nix::unistd::gethostname().unwrap_or_default().to_string_lossy().into_owned()
}

/// Returns a digest that tells this machine from its replacement; `None` if it has no ID. Only root can read the firmware's.
pub fn machine_digest() -> Option<u64> {
    let files = ["/etc/machine-id", "/sys/class/dmi/id/product_uuid"];
    let ids = Vec::from_iter(files.into_iter().filter_map(|path| std::fs::read(path).ok()).flatten());
    (!ids.is_empty()).then(|| model::fnv::hash_64(model::fnv::BASIS_64, ids))
}

/// Reads the first `limit` bytes of a regular file.
fn read(path: &Path, limit: u64) -> Option<Vec<u8>> {
    let length = path.metadata().ok().filter(|it| it.is_file())?.len().min(limit);
    // `take` hides the size, so `read_to_end` would grow its buffer from 32 bytes.
    let mut bytes = Vec::with_capacity(usize::try_from(length).ok()?);
    File::open(path).ok()?.take(limit).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

/// Returns the last value of a variable in a file of `NAME=value` lines, without quotes.
fn setting(text: &str, name: &str) -> Option<String> {
    model::settings::values(text).remove(name)
}

#[cfg(test)]
mod tests;
