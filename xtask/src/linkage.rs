// SPDX-License-Identifier: GPL-2.0-or-later
//! The shared libraries and the glibc version that a built program needs, as `readelf` reports them.

use anyhow::{Context, Result};
use dev_support::output;
use std::fmt;
use std::path::Path;
use std::process::Command;

/// A glibc release: major and minor number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Glibc(pub u32, pub u32);

impl fmt::Display for Glibc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.0, self.1)
    }
}

/// The run-time requirements of a program.
#[derive(Debug, PartialEq, Eq)]
pub struct Linkage {
    /// The release of the newest glibc symbol version.
    pub glibc: Glibc,
    /// The sonames of the `NEEDED` entries.
    pub libraries: Vec<String>,
}

impl Linkage {
    /// Fails if the file is not a program that is dynamically linked with glibc.
    pub fn read(program: &Path) -> Result<Linkage> {
        let mut readelf = Command::new("readelf");
        let text = output(readelf.env("LC_ALL", "C").args(["--dynamic", "--version-info"]).arg(program))?;
        Linkage::parse(&text)
            .with_context(|| format!("{} is not dynamically linked with glibc", program.display()))
    }

    fn parse(text: &str) -> Option<Linkage> {
        let version = |line: &str| {
            let name = line.split_once("Name: GLIBC_")?.1.split_whitespace().next()?;
            // The marker of packed relocations, which the loader supports since that release.
            if name == "ABI_DT_RELR" {
                return Some(Glibc(2, 36));
            }
            let mut numbers = name.split('.').map(str::parse);
            Some(Glibc(numbers.next()?.ok()?, numbers.next()?.ok()?))
        };
        let library =
            |line: &str| Some(line.split_once("Shared library: [")?.1.strip_suffix(']')?.to_owned());
        let libraries = text.lines().filter_map(library).collect();
        Some(Linkage { glibc: text.lines().filter_map(version).max()?, libraries })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_compare_as_numbers() {
        let text = " 0x01 (NEEDED)  Shared library: [libc.so.6]\n  0x0010:   Name: GLIBC_2.9  Flags: none\n  \
                    0x0020:   Name: GLIBC_2.34  Flags: none\n  0x0030:   Name: GLIBC_2.2.5  Flags: none\n";
        let expected = Linkage { glibc: Glibc(2, 34), libraries: vec!["libc.so.6".to_owned()] };
        assert_eq!(Linkage::parse(text), Some(expected));
        assert_eq!(Linkage::parse("There is no dynamic section in this file.\n"), None);
    }

    #[test]
    fn a_real_program_needs_libc() {
        let linkage = Linkage::read(&std::env::current_exe().unwrap()).unwrap();
        assert!(linkage.libraries.contains(&"libc.so.6".to_owned()) && linkage.glibc >= Glibc(2, 17));
    }
}
