// SPDX-License-Identifier: GPL-2.0-or-later
//! The manifest of an installation. It protects the files of other software from being overwritten, and allows
//! uninstalling.

use anyhow::{Context, Result, ensure};
use md5::{Digest, Md5};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The manifest: a line for each file with its digest, and one for each created directory.
const MANIFEST: &str = "share/systole/installed";
/// The backup directory for files that `--force` replaced.
const REPLACED: &str = "share/systole/replaced";

/// The contents of the manifest.
#[derive(Debug, Default, PartialEq, Eq)]
struct Manifest {
    files: BTreeMap<PathBuf, String>,
    folders: BTreeSet<PathBuf>,
}

/// Moves all files from `from` into the prefix, which must be on the same file system. Without `force`, fails before
/// any change if a foreign or modified file would be replaced.
pub fn place(from: &Path, prefix: &Path, force: bool) -> Result<()> {
    let mut digests = Digests::default();
    let mut fresh = Manifest::default();
    for path in files_in(from)? {
        let digest = digests.of(&from.join(&path))?;
        fresh.files.insert(path, digest);
    }
    let old = Manifest::read(prefix)?.map_or_else(|| unlisted(prefix, &fresh, &mut digests), Ok)?;
    let mut foreign = Vec::new();
    for (path, digest) in &fresh.files {
        let target = prefix.join(path);
        let Ok(there) = target.symlink_metadata() else { continue };
        let now = if there.is_file() { digests.of(&target)? } else { String::new() };
        if now != *digest && old.files.get(path) != Some(&now) {
            foreign.push(path.clone());
        }
    }
    ensure!(
        force || foreign.is_empty(),
        "these files below {} belong to other software, or were modified after installation:\n{}\nNothing was changed. \
         --force replaces them; --undo restores them.",
        prefix.display(),
        foreign.iter().map(|path| format!("  {}", path.display())).collect::<Vec<String>>().join("\n")
    );
    fresh.folders.clone_from(&old.folders);
    for path in foreign {
        fresh.rename(prefix, &prefix.join(&path), &Path::new(REPLACED).join(&path))?;
    }
    let paths: Vec<PathBuf> = fresh.files.keys().cloned().collect();
    for path in paths {
        fresh.rename(prefix, &from.join(&path), &path)?;
    }
    // Remove the files that only the previous version had.
    for (path, digest) in old.files.iter().filter(|(path, _)| !fresh.files.contains_key(*path)) {
        remove_own(&prefix.join(path), digest, &mut digests)?;
    }
    fresh.write(prefix)
}

/// Removes the installed files, and restores those they replaced. Returns the files that were kept because they were
/// modified.
pub fn remove(prefix: &Path) -> Result<Vec<PathBuf>> {
    let no_list =
        || format!("there is no installation below {} to undo (no {MANIFEST} there)", prefix.display());
    let list = Manifest::read(prefix)?.with_context(no_list)?;
    let mut digests = Digests::default();
    let mut changed = Vec::new();
    for (path, digest) in &list.files {
        if !remove_own(&prefix.join(path), digest, &mut digests)? {
            changed.push(path.clone());
        }
    }
    let replaced = prefix.join(REPLACED);
    if replaced.is_dir() {
        for path in files_in(&replaced)? {
            let target = prefix.join(&path);
            if target.symlink_metadata().is_err() {
                let put_back = || format!("cannot restore {}", target.display());
                fs::rename(replaced.join(&path), &target).with_context(put_back)?;
            }
        }
    }
    fs::remove_file(prefix.join(MANIFEST))?;
    // Deepest first. Directories with other files in them stay.
    for folder in list.folders.iter().rev() {
        let _ = fs::remove_dir(prefix.join(folder));
    }
    Ok(changed)
}

/// Removes a file if its digest matches. Returns whether it is gone.
fn remove_own(path: &Path, digest: &str, digests: &mut Digests) -> Result<bool> {
    match path.symlink_metadata() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(true),
        Ok(there) if there.is_file() && digests.of(path)? == digest => {
            fs::remove_file(path).with_context(|| format!("cannot remove {}", path.display()))?;
            Ok(true)
        }
        _ => Ok(false),
    }
}

/// Reconstructs the manifest of an older installation without one, recognized by a daemon that is a hard link to
/// `systole`.
fn unlisted(prefix: &Path, fresh: &Manifest, digests: &mut Digests) -> Result<Manifest> {
    let number = |path: &str| prefix.join(path).metadata().map(|file| (file.dev(), file.ino())).ok();
    let mut list = Manifest::default();
    let program = number("sbin/systole");
    if program.is_none() || program != number("libexec/pacemaker/pacemaker-based") {
        return Ok(list);
    }
    for path in fresh.files.keys().filter(|path| prefix.join(path).is_file()) {
        list.files.insert(path.clone(), digests.of(&prefix.join(path))?);
    }
    Ok(list)
}

impl Manifest {
    fn read(prefix: &Path) -> Result<Option<Manifest>> {
        let path = prefix.join(MANIFEST);
        let text = match fs::read_to_string(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            text => text.with_context(|| format!("cannot read {}", path.display()))?,
        };
        let mut list = Manifest::default();
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let broken = || format!("{}: expected DIGEST PATH, found '{line}'", path.display());
            let (digest, path) = line.split_once(' ').with_context(broken)?;
            // Reject paths that escape the prefix.
            let path = PathBuf::from(path);
            ensure!(path.components().all(|part| matches!(part, std::path::Component::Normal(_))), broken());
            match digest {
                "folder" => drop(list.folders.insert(path)),
                digest => drop(list.files.insert(path, digest.to_owned())),
            }
        }
        Ok(Some(list))
    }

    fn write(&mut self, prefix: &Path) -> Result<()> {
        self.make_folders(prefix, Path::new(MANIFEST))?;
        let mut text = "# What was installed here, for 'cargo xtask install --undo'\n".to_owned();
        for folder in &self.folders {
            text.push_str(&format!("folder {}\n", folder.display()));
        }
        for (path, digest) in &self.files {
            text.push_str(&format!("{digest} {}\n", path.display()));
        }
        fs::write(prefix.join(MANIFEST), text).context("cannot write the installation manifest")
    }

    /// Moves a file to a path below the prefix.
    fn rename(&mut self, prefix: &Path, from: &Path, to: &Path) -> Result<()> {
        self.make_folders(prefix, to)?;
        fs::rename(from, prefix.join(to))
            .with_context(|| format!("cannot create {}", prefix.join(to).display()))
    }

    /// Creates the parent directories of a path, and records the new ones.
    fn make_folders(&mut self, prefix: &Path, path: &Path) -> Result<()> {
        let folders: Vec<&Path> =
            path.ancestors().skip(1).filter(|path| !path.as_os_str().is_empty()).collect();
        for folder in folders.into_iter().rev() {
            match fs::create_dir(prefix.join(folder)) {
                Ok(()) => drop(self.folders.insert(folder.to_owned())),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => {
                    return Err(error)
                        .with_context(|| format!("cannot create {}", prefix.join(folder).display()));
                }
            }
        }
        Ok(())
    }
}

/// Lists the files under a directory recursively, as sorted relative paths.
fn files_in(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    let mut open = vec![PathBuf::new()];
    while let Some(inner) = open.pop() {
        let path = folder.join(&inner);
        for entry in fs::read_dir(&path).with_context(|| format!("cannot read {}", path.display()))? {
            let entry = entry?;
            let path = inner.join(entry.file_name());
            if entry.file_type()?.is_dir() { open.push(path) } else { files.push(path) }
        }
    }
    files.sort_unstable();
    Ok(files)
}

/// A cache of file digests by inode, so that hard links are read once.
#[derive(Default)]
struct Digests(BTreeMap<(u64, u64), String>);

impl Digests {
    fn of(&mut self, path: &Path) -> Result<String> {
        let read = |error| anyhow::Error::new(error).context(format!("cannot read {}", path.display()));
        let file = path.metadata().map_err(read)?;
        let key = (file.dev(), file.ino());
        if let Some(known) = self.0.get(&key) {
            return Ok(known.clone());
        }
        let digest = Md5::digest(fs::read(path).map_err(read)?);
        let digest: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
        self.0.insert(key, digest.clone());
        Ok(digest)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "test code")]
mod tests {
    use super::*;

    /// A folder with these files in it.
    fn folder(files: &[(&str, &str)]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        lay(folder.path(), files);
        folder
    }

    fn lay(folder: &Path, files: &[(&str, &str)]) {
        for (path, content) in files {
            let path = folder.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
    }

    /// Returns the paths and contents of all files except the manifest.
    fn there(folder: &Path) -> Vec<(String, String)> {
        let files = files_in(folder).unwrap().into_iter().filter(|path| path != Path::new(MANIFEST));
        files
            .map(|path| (path.display().to_string(), fs::read_to_string(folder.join(&path)).unwrap()))
            .collect()
    }

    #[test]
    fn nothing_of_others_is_replaced_unasked() {
        let prefix = folder(&[("sbin/crm_mon", "theirs"), ("sbin/other", "x")]);
        let before = there(prefix.path());
        let ours =
            || folder(&[("sbin/crm_mon", "ours"), ("sbin/cibadmin", "ours"), ("share/man/a.8", "page")]);
        let refused = place(ours().path(), prefix.path(), false).unwrap_err().to_string();
        assert!(refused.contains("\n  sbin/crm_mon\n") && !refused.contains("cibadmin"), "{refused}");
        assert_eq!(there(prefix.path()), before);
        place(ours().path(), prefix.path(), true).unwrap();
        assert_eq!(fs::read_to_string(prefix.path().join("sbin/crm_mon")).unwrap(), "ours");
        assert_eq!(remove(prefix.path()).unwrap(), Vec::<PathBuf>::new());
        assert_eq!(there(prefix.path()), before);
        assert!(!prefix.path().join("share").exists() && prefix.path().join("sbin").exists());
    }

    #[test]
    fn a_newer_version_replaces_the_older_one() {
        let prefix = folder(&[]);
        place(folder(&[("sbin/a", "1"), ("sbin/gone", "1")]).path(), prefix.path(), false).unwrap();
        place(folder(&[("sbin/a", "2"), ("sbin/new", "2")]).path(), prefix.path(), false).unwrap();
        let expected =
            [("sbin/a", "2"), ("sbin/new", "2")].map(|(path, text)| (path.to_owned(), text.to_owned()));
        assert_eq!(there(prefix.path()), expected);
        // A modified file counts as foreign.
        lay(prefix.path(), &[("sbin/a", "mine")]);
        assert!(place(folder(&[("sbin/a", "3")]).path(), prefix.path(), false).is_err());
        assert_eq!(remove(prefix.path()).unwrap(), [PathBuf::from("sbin/a")]);
        assert_eq!(there(prefix.path()), [("sbin/a".to_owned(), "mine".to_owned())]);
        assert!(remove(prefix.path()).unwrap_err().to_string().contains("no installation below"));
    }

    #[test]
    fn installations_of_before_the_list_are_known() {
        let prefix = folder(&[("sbin/systole", "1"), ("share/man/a.8", "1")]);
        fs::create_dir_all(prefix.path().join("libexec/pacemaker")).unwrap();
        let daemon = prefix.path().join("libexec/pacemaker/pacemaker-based");
        fs::hard_link(prefix.path().join("sbin/systole"), daemon).unwrap();
        place(folder(&[("sbin/systole", "2"), ("share/man/a.8", "2")]).path(), prefix.path(), false).unwrap();
        assert_eq!(fs::read_to_string(prefix.path().join("share/man/a.8")).unwrap(), "2");
    }
}
