// SPDX-License-Identifier: GPL-2.0-or-later
//! `portable`: one `systole` program for every distribution with glibc 2.28 or later.
//!
//! cargo-zigbuild links against the symbol versions of that glibc. The program stays dynamically linked, because it
//! loads GnuTLS and PAM at run time and looks users up through NSS.

use crate::linkage::{Glibc, Linkage};
use crate::notices::notices;
use anyhow::{Result, ensure};
use clap::Args;
use dev_support::{Build, cargo, check, target_dir};
use std::fs;
use std::path::PathBuf;
use std::process::Command;

/// The glibc of RHEL 8 and Debian 10.
const OLDEST_GLIBC: Glibc = Glibc(2, 28);

#[derive(Args)]
pub struct Options {
    /// Build with the development profile
    #[arg(long)]
    debug: bool,
}

/// Builds the program, and puts it into `target/portable` with the licences of its libraries.
pub fn run(options: &Options) -> Result<()> {
    let built = build(Build::new(options.debug))?;
    let folder = target_dir().join("portable");
    fs::create_dir_all(&folder)?;
    let program = folder.join("systole");
    check(Command::new("strip").arg("-o").arg(&program).arg(built))?;
    fs::write(folder.join("notices"), notices()?)?;
    println!("made {}, which needs glibc {}", program.display(), Linkage::read(&program)?.glibc);
    Ok(())
}

/// Whether cargo-zigbuild is installed.
pub fn is_available() -> bool {
    cargo().args(["zigbuild", "--help"]).output().is_ok_and(|output| output.status.success())
}

/// Builds the program, checks what it needs, and returns its path.
pub fn build(build: Build) -> Result<PathBuf> {
    ensure!(is_available(), "cargo-zigbuild is not installed: pip install cargo-zigbuild ziglang");
    let target = format!("{}-unknown-linux-gnu", std::env::consts::ARCH);
    let mut command = cargo();
    command.args(["zigbuild", "--locked", "--package", "systole", "--target"]);
    check(command.arg(format!("{target}.{OLDEST_GLIBC}")).args(build.option()))?;
    let program = target_dir().join(target).join(build.folder()).join("systole");
    verify(&Linkage::read(&program)?)?;
    Ok(program)
}

fn verify(linkage: &Linkage) -> Result<()> {
    const GLIBC_LIBRARIES: [&str; 7] =
        ["ld-linux", "libc.", "libdl.", "libm.", "libpthread.", "librt.", "libutil."];
    let glibc = linkage.glibc;
    ensure!(glibc <= OLDEST_GLIBC, "the program needs glibc {glibc}, expected {OLDEST_GLIBC} at most");
    for library in &linkage.libraries {
        ensure!(
            GLIBC_LIBRARIES.iter().any(|name| library.starts_with(name)),
            "the program is linked with {library}, expected only glibc: load that library at run time"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_newer_glibc_or_another_library_is_refused() {
        let verdict = |glibc, library: &str| verify(&Linkage { glibc, libraries: vec![library.to_owned()] });
        assert!(verdict(Glibc(2, 28), "libc.so.6").is_ok());
        assert!(verdict(Glibc(2, 29), "libc.so.6").is_err());
        assert!(verdict(Glibc(2, 28), "libcrypto.so.3").is_err());
    }
}
