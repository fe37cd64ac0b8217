// SPDX-License-Identifier: GPL-2.0-or-later
//! The options and the files that all packages share. `deb` and `rpm` add what their distributions need.

pub mod check;
pub mod version;

use crate::install::{Program, copy_tree, lay};
use crate::notices::notices;
use crate::site::Site;
use anyhow::{Context, Result};
use clap::Args;
use dev_support::{Build, check, root};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The manual's pages outside `docs/`.
const TOP_PAGES: [&str; 5] =
    ["README.md", "ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "packaging/README.md"];

/// Options that select the program to pack.
#[derive(Args)]
pub struct Source {
    /// Pack a development build, with light compression: faster to make, slower to run
    #[arg(long)]
    debug: bool,
    /// Pack this program instead of building one, for example target/portable/systole
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// With --binary: the small binary of the same build, for example target/portable/agent-tools; crm_resource and pacemakerd
    /// must be beside it
    #[arg(long, value_name = "FILE", requires = "binary")]
    agent_tools: Option<PathBuf>,
}

impl Source {
    /// The profile that the options ask for.
    pub fn build(&self) -> Build {
        Build::new(self.debug)
    }

    /// Returns the given program, or else the one that `build` makes.
    pub fn program(&self, build: impl FnOnce(Build) -> Result<Program>) -> Result<Program> {
        let Some(binary) = &self.binary else { return build(self.build()) };
        let find =
            |path: &PathBuf| path.canonicalize().with_context(|| format!("cannot find {}", path.display()));
        Program::new(find(binary)?, self.agent_tools.as_ref().map(find).transpose()?)
    }
}

/// Returns the program with its installed copies stripped into `folder`.
pub fn stripped(mut program: Program, folder: &Path) -> Result<Program> {
    for file in program.installed_files() {
        let copy =
            folder.join(file.file_name().with_context(|| format!("{} is not a file", file.display()))?);
        check(Command::new("strip").args(["--remove-section=.comment", "-o"]).arg(&copy).arg(&file))?;
        *file = copy;
    }
    Ok(program)
}

/// Lays out programs, agents, units, the manual and the settings' templates below `tree`. `daemons` is relative to it.
pub fn lay_shared(program: &Program, site: &Site, tree: &Path, daemons: &str) -> Result<()> {
    lay(program, &tree.join("usr"), &tree.join(daemons))?;
    // The demo's power switch; the lab's machines have another program of that name.
    fs::remove_file(tree.join("usr/sbin/fence_lab"))?;
    copy_tree(&root().join("packaging/root"), tree)?;
    check(Command::new("gzip").args(["-9", "--no-name", "--recursive"]).arg(tree.join("usr/share/man")))?;
    // The repository's layout, so that the links between pages work.
    let manual = tree.join("usr/share/doc/systole");
    copy_tree(&root().join("docs"), &manual.join("docs"))?;
    fs::create_dir(manual.join("packaging"))?;
    for page in TOP_PAGES {
        fs::copy(root().join(page), manual.join(page))?;
    }
    site.lay(&tree.join("usr"))?;
    Ok(fs::write(manual.join("notices"), format!("{}\n\n{}", notices()?, site.notices()?))?)
}

/// Makes all modes 644 or 755, whatever the umask of the checkout and of this process was.
pub fn normalize_modes(tree: &Path) -> Result<()> {
    check(Command::new("chmod").args(["--recursive", "u=rwX,go=rX,a-s"]).arg(tree))
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::CompatLevel;

    #[test]
    fn downgrade_cib_has_a_row_for_each_level() {
        let script = fs::read_to_string(root().join("packaging/root/usr/lib/systole/downgrade-cib")).unwrap();
        for level in CompatLevel::released() {
            let (major, minor) = level.newest_schema();
            let row_end = format!(" {} {major}.{minor}\n", level.feature_set());
            assert!(script.contains(&row_end), "no row ends with{row_end}");
        }
    }
}
