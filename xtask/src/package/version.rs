// SPDX-License-Identifier: GPL-2.0-or-later
//! The part of a package's version that puts it after the packages of all earlier commits.

use anyhow::{Context, Result};
use dev_support::output;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::UNIX_EPOCH;

/// Returns `TIME.COUNT` for a source tree: the latest commit's time in UTC, and the number of commits.
///
/// The time comes first, since a shallow clone has too few commits. The count orders those of one second, and those with a wrong date.
/// Without a repository, the time is that of the newest file, which `git archive` sets to the commit's (git-archive(1)).
pub fn revision(tree: &Path) -> Result<String> {
    let (time_s, count) = if tree.join(".git").exists() {
        let log = output(Command::new("git").arg("-C").arg(tree).args(["rev-list", "--timestamp", "HEAD"]))?;
        let times_s = log.lines().filter_map(|line| line.split(' ').next()?.parse::<u64>().ok());
        (times_s.max().context("git lists no commit")?, log.lines().count())
    } else {
        (newest_file_s(tree)?, 0)
    };
    let time = output(Command::new("date").args(["--utc", &format!("--date=@{time_s}"), "+%Y%m%d%H%M%S"]))?;
    Ok(format!("{time}.{count}"))
}

fn newest_file_s(folder: &Path) -> Result<u64> {
    let mut newest_s = 0;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let metadata = entry.metadata()?;
        if !metadata.is_dir() {
            newest_s = newest_s.max(metadata.modified()?.duration_since(UNIX_EPOCH)?.as_secs());
        } else if entry.file_name() != "target" && entry.file_name() != "node_modules" {
            newest_s = newest_s.max(newest_file_s(&entry.path())?);
        }
    }
    Ok(newest_s)
}

/// Deletes the packages of earlier builds, which the manual's `*.deb` and `*.rpm` would match too.
pub fn remove_earlier(folder: &Path, is_package: impl Fn(&str) -> bool) -> Result<()> {
    fs::create_dir_all(folder)?;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_name().to_str().is_some_and(&is_package) {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::deb::Versions;
    use std::time::Duration;

    fn git(tree: &Path, time_s: u64, arguments: &[&str]) {
        let mut git = Command::new("git");
        git.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).current_dir(tree);
        git.env("GIT_COMMITTER_DATE", format!("@{time_s} +0900"));
        output(git.args(["-c", "user.name=a", "-c", "user.email=a@example.org"]).args(arguments)).unwrap();
    }

    fn is_before(earlier: &str, later: &str) -> bool {
        Command::new("dpkg").args(["--compare-versions", earlier, "lt", later]).status().unwrap().success()
    }

    #[test]
    fn versions_sort_after_those_of_earlier_commits() {
        if !dev_support::all_installed(&[("git", "git"), ("dpkg", "dpkg")]) {
            return;
        }
        let [full, shallow] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        git(full.path(), 0, &["init"]);
        let mut all = vec![Versions { own: "0.3.0".into(), empty: "3.0.2+systole0.3.0".into() }];
        // Ten commits in one second, one from a clock that is behind, and a later one.
        for time_s in [1_800_000_000; 10].into_iter().chain([1_700_000_000, 1_800_000_001]) {
            git(full.path(), time_s, &["commit", "--allow-empty", "-m", "a"]);
            all.push(Versions::of(&revision(full.path()).unwrap()));
        }
        git(full.path(), 1_800_000_002, &["commit", "--allow-empty", "-m", "a"]);
        git(shallow.path(), 0, &["clone", "--depth=1", &format!("file://{}", full.path().display()), "."]);
        assert_eq!(revision(shallow.path()).unwrap(), "20270115080002.1");
        all.push(Versions::of(&revision(shallow.path()).unwrap()));
        for (earlier, later) in all.iter().zip(&all[1..]) {
            assert!(is_before(&earlier.own, &later.own), "{} {}", earlier.own, later.own);
            assert!(is_before(&earlier.empty, &later.empty), "{} {}", earlier.empty, later.empty);
        }
    }

    #[test]
    fn a_tree_without_history_is_dated_by_its_newest_source() {
        let tree = tempfile::tempdir().unwrap();
        for (folder, time_s) in
            [("docs", 1_700_000_000), ("crates", 1_800_000_000), ("target", 1_900_000_000)]
        {
            fs::create_dir(tree.path().join(folder)).unwrap();
            let file = fs::File::create(tree.path().join(folder).join("file")).unwrap();
            file.set_modified(UNIX_EPOCH + Duration::from_secs(time_s)).unwrap();
        }
        assert_eq!(revision(tree.path()).unwrap(), "20270115080000.0");
    }
}
