// SPDX-License-Identifier: GPL-2.0-or-later
//! A machine's root file system: overlay mounts, and running programs in it with chroot.

use anyhow::{Context, Result, bail};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The script that keeps packages from starting services during installation.
const POLICY: &str = "usr/sbin/policy-rc.d";
/// The number of log lines shown after a failure.
const TAIL: usize = 15;

/// Mounts an overlay at `root`. `lower` lists the uppermost layer first; writes go to `upper`.
pub fn overlay(lower: &[PathBuf], upper: &Path, work: &Path, root: &Path) -> Result<()> {
    let lower: Vec<String> = lower.iter().map(|path| path.display().to_string()).collect();
    let options =
        format!("lowerdir={},upperdir={},workdir={}", lower.join(":"), upper.display(), work.display());
    dev_support::check(Command::new("mount").args(["-t", "overlay", "overlay", "-o", &options]).arg(root))
}

pub fn unmount(root: &Path) -> Result<()> {
    dev_support::check(Command::new("umount").arg("--recursive").arg(root))
}

/// Removes a file or directory tree if it exists.
pub fn remove(path: &Path) -> Result<()> {
    let removed = if path.is_dir() { std::fs::remove_dir_all(path) } else { std::fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).with_context(|| format!("cannot remove {}", path.display()))
        }
        _ => Ok(()),
    }
}

/// A root file system that is being modified. Files needed from the host are mounted, so they do not end up in the
/// image.
pub struct Root {
    path: PathBuf,
    log: PathBuf,
    mounted: Vec<PathBuf>,
}

impl Root {
    pub fn open(path: &Path, log: &Path) -> Result<Root> {
        let mut root = Root { path: path.to_owned(), log: log.to_owned(), mounted: Vec::new() };
        root.mount(&["-t", "proc", "proc"], "proc")?;
        root.mount(&["-t", "tmpfs", "tmpfs"], "tmp")?;
        if Path::new("/etc/resolv.conf").exists() {
            root.mount(&["--bind", "/etc/resolv.conf"], "etc/resolv.conf")?;
        }
        Ok(root)
    }

    fn mount(&mut self, options: &[&str], to: &str) -> Result<()> {
        let to = self.path.join(to);
        dev_support::check(Command::new("mount").args(options).arg(&to))?;
        self.mounted.push(to);
        Ok(())
    }

    /// Undoes the mounts of [`Root::open`].
    pub fn close(self) -> Result<()> {
        self.mounted.iter().try_for_each(|path| unmount(path))
    }

    /// Returns a chroot command whose output goes to the log.
    fn command(&self, words: &[&str]) -> Result<Command> {
        let log = File::options().create(true).append(true).open(&self.log)?;
        let mut command = Command::new("chroot");
        command.arg(&self.path).args(words).stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        command.env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin").env("LC_ALL", "C.UTF-8").env("HOME", "/root");
        command.env("DEBIAN_FRONTEND", "noninteractive").envs(proxy());
        Ok(command)
    }

    pub fn run(&self, words: &[&str]) -> Result<()> {
        logged(&mut self.command(words)?, &self.log)
    }

    /// Installs packages. After a failure, updates the package lists, which may be stale, and retries once.
    pub fn install(&self, packages: &[String], recommended: bool) -> Result<()> {
        let policy = self.path.join(POLICY);
        std::fs::write(&policy, "#!/bin/sh\nexit 101\n")?;
        std::fs::set_permissions(&policy, std::os::unix::fs::PermissionsExt::from_mode(0o755))?;
        let mut words =
            vec!["apt-get", "install", "--quiet", "--yes", "--option=DPkg::Options::=--force-unsafe-io"];
        words.extend((!recommended).then_some("--no-install-recommends"));
        words.extend(packages.iter().map(String::as_str));
        if !self.command(&words)?.status()?.success() {
            self.run(&["apt-get", "update", "--quiet"])?;
            self.run(&words)?;
        }
        std::fs::remove_file(policy)?;
        self.run(&["apt-get", "clean"])
    }

    /// Copies a file to the root's temporary /tmp, and returns its path there.
    pub fn copy_to_tmp(&self, file: &Path) -> Result<String> {
        let name = file
            .file_name()
            .and_then(|name| name.to_str())
            .context("the file name is missing or not valid UTF-8")?;
        std::fs::copy(file, self.path.join("tmp").join(name))
            .with_context(|| format!("cannot copy {}", file.display()))?;
        Ok(format!("/tmp/{name}"))
    }

    /// Copies a file, or the contents of a directory, into the root. Symbolic links in `to` are resolved inside the
    /// root.
    pub fn copy_in(&self, from: &Path, to: &str) -> Result<()> {
        if from.is_file() {
            let lent = self.copy_to_tmp(from)?;
            return self.run(&[
                "sh",
                "-ec",
                r#"mkdir -p "$(dirname "$2")"; cp -p "$1" "$2""#,
                "-",
                &lent,
                to,
            ]);
        }
        let mut pack = Command::new("tar");
        pack.arg("-C").arg(from).args(["--numeric-owner", "-c", "."]).stdout(Stdio::piped());
        let mut packing = pack.spawn().context("cannot run tar")?;
        let script =
            r#"mkdir -p "$1"; tar -C "$1" --numeric-owner --keep-directory-symlink --no-overwrite-dir -x"#;
        let mut unpack = self.command(&["sh", "-ec", script, "-", to])?;
        unpack.stdin(packing.stdout.take().context("tar has no stdout")?);
        logged(&mut unpack, &self.log)?;
        anyhow::ensure!(packing.wait()?.success(), "cannot read {}", from.display());
        Ok(())
    }
}

/// Runs a command. If it fails, the error includes the end of its log.
pub fn logged(command: &mut Command, log: &Path) -> Result<()> {
    let status = command.status().with_context(|| format!("cannot run {command:?}"))?;
    if status.success() {
        return Ok(());
    }
    let text = std::fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<&str> = text.lines().collect();
    let tail = &lines[lines.len().saturating_sub(TAIL)..];
    bail!("{command:?} ended with {status} (full log: {})\n{}", log.display(), tail.join("\n"))
}

/// Returns the proxy of the host's apt as an environment variable; `None` if there is no proxy or the variable is
/// already set.
pub fn proxy() -> Option<(&'static str, String)> {
    const NAME: &str = "http_proxy";
    if std::env::var_os(NAME).is_some() {
        return None;
    }
    let asked = Command::new("apt-config").args(["shell", NAME, "Acquire::http::Proxy"]).output().ok()?;
    let text = String::from_utf8(asked.stdout).ok()?;
    let value = text.trim().strip_prefix(NAME)?.strip_prefix('=')?.trim_matches('\'');
    (!value.is_empty()).then(|| (NAME, value.to_owned()))
}
