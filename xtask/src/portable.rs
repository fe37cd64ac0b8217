// SPDX-License-Identifier: GPL-2.0-or-later
//! `portable`: one `systole` program for every distribution with glibc 2.28 or later.
//!
//! cargo-zigbuild links against the symbol versions of that glibc. The program stays dynamically linked, because it
//! loads GnuTLS and PAM at run time and looks users up through NSS.

use crate::install::{AGENT_TOOLS, Program};
use crate::linkage::{Glibc, Linkage};
use crate::notices::notices;
use crate::package;
use anyhow::{Result, ensure};
use clap::Args;
use dev_support::{Build, cargo, check, target_dir};
use std::fs;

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
    let program = package::stripped(built, &folder)?.installed;
    fs::write(folder.join("notices"), notices()?)?;
    println!("made {}, which needs glibc {}", program.display(), Linkage::read(&program)?.glibc);
    Ok(())
}

/// Whether cargo-zigbuild is installed.
pub fn is_available() -> bool {
    cargo().args(["zigbuild", "--help"]).output().is_ok_and(|output| output.status.success())
}

/// Builds the binaries, and checks what they need.
pub fn build(build: Build) -> Result<Program> {
    ensure!(is_available(), "cargo-zigbuild is not installed: pip install cargo-zigbuild ziglang");
    let target = format!("{}-unknown-linux-gnu", std::env::consts::ARCH);
    let mut command = cargo();
    command.args(["zigbuild", "--locked", "--package", "systole", "--package", AGENT_TOOLS, "--target"]);
    check(command.arg(format!("{target}.{OLDEST_GLIBC}")).args(build.option()))?;
    let folder = target_dir().join(target).join(build.folder());
    let mut program = Program::new(folder.join("systole"), Some(folder.join(AGENT_TOOLS)))?;
    for file in program.installed_files() {
        verify(&Linkage::read(file)?)?;
    }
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
