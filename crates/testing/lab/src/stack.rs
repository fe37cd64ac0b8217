// SPDX-License-Identifier: GPL-2.0-or-later
//! The cluster software under test, and its images.

use crate::image;
use crate::paths::LabPaths;
use crate::release::Release;
use anyhow::{Context, Result, ensure};
use std::path::Path;

/// The value of `--stack` that selects Debian's Pacemaker.
pub const DEBIAN: &str = "debian";

#[derive(Clone)]
pub struct Stack {
    paths: LabPaths,
    /// A package file or [`DEBIAN`]; `None` for the newest package.
    choice: Option<String>,
}

impl Stack {
    pub fn new(paths: LabPaths, choice: Option<&str>) -> Stack {
        Stack { paths, choice: choice.map(str::to_owned) }
    }

    /// Debian's Pacemaker in the same lab.
    pub fn debian(&self) -> Stack {
        Stack::new(self.paths.clone(), Some(DEBIAN))
    }

    /// The same software on another release of Debian.
    pub fn on(&self, release: Release) -> Stack {
        Stack { paths: self.paths.with_release(release), choice: self.choice.clone() }
    }

    pub fn is_debian(&self) -> bool {
        self.choice.as_deref() == Some(DEBIAN)
    }

    pub fn paths(&self) -> &LabPaths {
        &self.paths
    }

    /// Returns the file of Systole's package, or the name of Debian's.
    pub fn package(&self) -> Result<String> {
        match self.choice.as_deref() {
            Some(DEBIAN) => Ok("pacemaker".to_owned()),
            Some(file) => {
                let is_package = file.ends_with(".deb") && Path::new(file).is_file();
                ensure!(
                    is_package,
                    "'{file}' is not a package: expected an existing FILE.deb, or '{DEBIAN}'"
                );
                Ok(file.to_owned())
            }
            None => newest_package(),
        }
    }

    /// Returns the file of Systole's package, also for Debian's Pacemaker, which then takes agents from the newest.
    pub fn systole_package(&self) -> Result<String> {
        if self.is_debian() { newest_package() } else { self.package() }
    }

    /// Returns the files of the empty packages beside Systole's. Only images that name them have them, because they hide
    /// Debian's packages from `apt-get download`.
    pub fn empty_packages(&self) -> Result<Vec<String>> {
        if self.is_debian() {
            return Ok(Vec::new());
        }
        let folder = Path::new(&self.package()?).with_file_name(".");
        let files = std::fs::read_dir(folder)?.flatten().map(|entry| entry.path());
        let empty = files.filter(|path| is_package(path, "pacemaker", "_all.deb"));
        let mut all = Vec::from_iter(empty.map(|path| path.display().to_string()));
        all.sort();
        Ok(all)
    }

    /// Labs that run side by side may have different packages, so each has its own images of Systole.
    pub fn image_name(&self, kind: &str) -> String {
        if self.is_debian() { format!("{kind}-debian") } else { format!("{kind}-of-{}", self.paths.name()) }
    }

    /// Builds an image of the stack and further items unless it is up to date, and returns its name.
    pub fn image(&self, kind: &str, items: &[&str], script: &str) -> Result<String> {
        self.image_on(None, kind, items, script)
    }

    /// Like [`Stack::image`], on top of another image. That one need not be built again for a new package.
    pub fn image_on(&self, parent: Option<&str>, kind: &str, items: &[&str], script: &str) -> Result<String> {
        let (name, package) = (self.image_name(kind), self.package()?);
        let tools = self.is_debian().then_some("pacemaker-cli-utils");
        let items = [&[package.as_str()], tools.as_slice(), items].concat();
        image::ensure_made(&self.paths, &image::Options::new(&name, &items, script).on(parent)).map(|()| name)
    }
}

fn is_package(path: &Path, start: &str, end: &str) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with(start) && name.ends_with(end)
}

fn newest_package() -> Result<String> {
    let folder = dev_support::root().join("target/deb");
    let files = std::fs::read_dir(&folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let packages = files.filter(|path| is_package(path, "systole_", ".deb"));
    let newest = packages.max_by_key(|path| path.metadata().and_then(|about| about.modified()).ok());
    let newest =
        newest.with_context(|| format!("there is no package in {}: cargo xtask deb", folder.display()))?;
    Ok(newest.display().to_string())
}
