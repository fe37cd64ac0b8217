// SPDX-License-Identifier: GPL-2.0-or-later
//! `install`: the binaries under all their names, hard-linked so that a process's `exe` shows the right one.

use crate::site::Site;
use crate::{installed, schema};
use anyhow::{Context, Result, ensure};
use clap::Args;
use dev_support::{Build, output, root};
use std::path::{Path, PathBuf};
use std::process::Command;

#[derive(Args)]
pub struct Options {
    /// The installation prefix, for `sbin/`, `libexec/pacemaker/`, `lib/ocf/` and `share/`
    #[arg(long)]
    prefix: PathBuf,
    /// Also replace files of other software; --undo restores them
    #[arg(long)]
    force: bool,
    /// Uninstall: remove only the files that were installed under the prefix
    #[arg(long, conflicts_with = "force")]
    undo: bool,
}

/// Builds and installs the program, or uninstalls it.
pub fn run(options: &Options) -> Result<()> {
    let prefix = &options.prefix;
    if options.undo {
        let changed = installed::remove(prefix)?;
        println!("removed the installation under {}", prefix.display());
        for path in changed {
            println!("  kept {}, which was modified after installation", prefix.join(path).display());
        }
        return Ok(());
    }
    std::fs::create_dir_all(prefix).with_context(|| format!("cannot create {}", prefix.display()))?;
    let staging = tempfile::Builder::new().prefix(".systole-").tempdir_in(prefix);
    let staging = staging.with_context(|| format!("cannot write in {}", prefix.display()))?;
    Site::build()?.lay(staging.path())?;
    let program = Program::build(Build::Release)?;
    let laid = lay(&program, staging.path(), &staging.path().join("libexec/pacemaker"))?;
    copy_tree(&schema::folder(), &staging.path().join("share/pacemaker"))?;
    installed::place(staging.path(), prefix, options.force)?;
    println!(
        "installed {laid} programs, their man pages and completion, the agents, schemas and manual, below \
         {}\n(--undo removes them)",
        prefix.display()
    );
    Ok(())
}

/// The program to install.
pub struct Program {
    /// The file that is run to get the names, man pages and completions.
    pub built: PathBuf,
    /// The file that is copied: the same one, a stripped copy, or a test's stand-in.
    pub installed: PathBuf,
    pub small_binaries: Vec<SmallBinary>,
}

/// A binary that takes over some of the program's names, because it starts faster.
pub struct SmallBinary {
    /// The file that is copied, like [`Program::installed`].
    pub installed: PathBuf,
    names: Vec<String>,
}

/// The package of the small binaries, and the one of them that has several names.
pub const AGENT_TOOLS: &str = "agent-tools";

impl Program {
    /// A program that is installed as it was built. The other small binaries must be beside `agent_tools`.
    pub fn new(built: PathBuf, agent_tools: Option<PathBuf>) -> Result<Program> {
        let mut small_binaries = Vec::new();
        if let Some(path) = agent_tools {
            for name in ["crm_resource", "pacemakerd"] {
                let installed = path.with_file_name(name);
                ensure!(installed.is_file(), "expected {name} of the same build beside {}", path.display());
                small_binaries.push(SmallBinary { installed, names: vec![name.to_owned()] });
            }
            let names = output(Command::new(&path).arg("names"))?.lines().map(str::to_owned).collect();
            small_binaries.push(SmallBinary { installed: path, names });
        }
        Ok(Program { installed: built.clone(), built, small_binaries })
    }

    /// Builds the binaries for this machine.
    pub fn build(build: Build) -> Result<Program> {
        Program::new(build.program()?, Some(build.binary(AGENT_TOOLS)?))
    }

    /// Returns the paths of all files that are copied.
    pub fn installed_files(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        self.small_binaries.iter_mut().map(|binary| &mut binary.installed).chain([&mut self.installed])
    }
}

/// Installs programs, agents, man pages and completions under `prefix`, and the daemons in `daemons`. Returns the
/// number of hard links.
pub fn lay(program: &Program, prefix: &Path, daemons: &Path) -> Result<usize> {
    let sbin = prefix.join("sbin");
    let providers = prefix.join("lib/ocf/resource.d");
    let agents = providers.join("systole");
    for folder in [&sbin, daemons, &agents] {
        std::fs::create_dir_all(folder)?;
    }
    let binary = sbin.join("systole");
    replace(&binary, |to| std::fs::copy(&program.installed, to).map(|_| ()))?;
    let names = output(Command::new(&program.built).arg("names"))?;
    let mut laid = 0;
    for line in names.lines() {
        let (place, name) = line.split_once(' ').context("systole names: expected PLACE NAME")?;
        let folder = match place {
            "libexec" => daemons,
            "ocf" => &agents,
            _ => &sbin,
        };
        replace(&folder.join(name), |to| std::fs::hard_link(&binary, to))?;
        laid += 1;
    }
    for small in &program.small_binaries {
        lay_small_binary(small, &sbin)?;
    }
    copy_tree(&root().join("agents/ocf"), &providers)?;
    lay_documents(&program.built, &prefix.join("share"))?;
    Ok(laid)
}

/// Replaces the binary's tools by hard links to one copy of it.
fn lay_small_binary(small: &SmallBinary, sbin: &Path) -> Result<()> {
    let binary = &small.installed;
    let mut paths = small.names.iter().map(|name| sbin.join(name));
    let first = paths.next().with_context(|| format!("{} names: expected a tool", binary.display()))?;
    replace(&first, |to| std::fs::copy(binary, to).map(|_| ()))?;
    paths.try_for_each(|path| replace(&path, |to| std::fs::hard_link(&first, to)))
}

/// Installs the man pages and shell completions that the binary generates.
fn lay_documents(binary: &Path, share: &Path) -> Result<()> {
    let printed = |arguments: &[&str]| -> Result<Vec<u8>> {
        let output = Command::new(binary).args(arguments).output().context("cannot run the program")?;
        ensure!(output.status.success(), "systole {} failed", arguments.join(" "));
        Ok(output.stdout)
    };
    let lay = |folder: &str, name: &str, content: &[u8]| -> Result<()> {
        let folder = share.join(folder);
        std::fs::create_dir_all(&folder)?;
        replace(&folder.join(name), |to| std::fs::write(to, content))
    };
    for name in String::from_utf8(printed(&["man"])?)?.lines() {
        lay("man/man8", &format!("{name}.8"), &printed(&["man", name])?)?;
        // Subcommands need no completion file of their own.
        if name.starts_with("systole-") {
            continue;
        }
        lay("bash-completion/completions", name, &printed(&["completion", "bash", name])?)?;
        lay("zsh/site-functions", &format!("_{name}"), &printed(&["completion", "zsh", name])?)?;
        lay("fish/vendor_completions.d", &format!("{name}.fish"), &printed(&["completion", "fish", name])?)?;
    }
    Ok(())
}

/// Creates a file under a temporary name and renames it, so that a running program keeps the old inode.
fn replace(path: &Path, make: impl FnOnce(&Path) -> std::io::Result<()>) -> Result<()> {
    let fresh = path.with_extension("new");
    match std::fs::remove_file(&fresh) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error.into()),
        _ => {}
    }
    make(&fresh).with_context(|| format!("cannot create {}", fresh.display()))?;
    // Renaming one hard link of a file onto another does nothing and leaves both, so the old one goes first.
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error.into()),
        _ => {}
    }
    std::fs::rename(&fresh, path).with_context(|| format!("cannot create {}", path.display()))
}

/// Copies the contents of a directory recursively, with file modes.
pub fn copy_tree(from: &Path, to: &Path) -> Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from).with_context(|| format!("cannot read {}", from.display()))? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_tree(&entry.path(), &target)?;
        } else {
            // Copies the mode as well: agents must be executable.
            std::fs::copy(entry.path(), &target)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::MetadataExt;

    #[test]
    fn an_agent_tool_is_not_written_through_its_link_to_the_large_binary() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        std::fs::write(at("small"), "small").unwrap();
        std::fs::write(at("systole"), "large").unwrap();
        for name in ["one", "two"] {
            std::fs::hard_link(at("systole"), at(name)).unwrap();
        }
        let small = SmallBinary { installed: at("small"), names: vec!["one".into(), "two".into()] };
        lay_small_binary(&small, folder.path()).unwrap();
        assert_eq!(std::fs::read_to_string(at("two")).unwrap(), "small");
        assert_eq!(at("one").metadata().unwrap().ino(), at("two").metadata().unwrap().ino());
        assert_eq!(std::fs::read_to_string(at("systole")).unwrap(), "large");
        assert_eq!(at("systole").metadata().unwrap().nlink(), 1);
    }
}
