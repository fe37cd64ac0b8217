// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests an agent whose child survives SIGKILL because it writes to a frozen file system.
//!
//! Needs root, a loop device, `mkfs.ext4` and `fsfreeze`.

use agents::run::{End, Invocation, watch};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use tempfile::TempDir;

/// A small file system that can be frozen; thawed and gone at the end.
struct Disk {
    folder: TempDir,
    mounted: bool,
}

fn done(program: &str, arguments: &[&Path]) -> bool {
    Command::new(program).args(arguments).output().is_ok_and(|output| output.status.success())
}

impl Disk {
    fn new() -> Disk {
        let mut disk = Disk { folder: tempfile::tempdir().unwrap(), mounted: false };
        let (image, here) = (disk.folder.path().join("image"), disk.path());
        std::fs::create_dir(&here).unwrap();
        std::fs::File::create(&image).unwrap().set_len(8 << 20).unwrap();
        let quietly = Path::new("-q");
        disk.mounted = done("mkfs.ext4", &[quietly, &image])
            && done("mount", &[Path::new("-o"), Path::new("loop"), &image, &here]);
        disk
    }

    fn path(&self) -> PathBuf {
        self.folder.path().join("disk")
    }

    fn freeze(&self) -> bool {
        self.mounted && done("fsfreeze", &[Path::new("--freeze"), &self.path()])
    }

    fn thaw(&self) {
        done("fsfreeze", &[Path::new("--unfreeze"), &self.path()]);
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        if self.mounted {
            self.thaw();
            done("umount", &[&self.path()]);
        }
    }
}

#[tokio::test]
async fn what_no_signal_ends_is_waited_for_after_it_is_told() {
    if !(dev_support::is_root()
        && dev_support::all_installed(&[("mkfs.ext4", "e2fsprogs"), ("mount", "mount")]))
    {
        return;
    }
    let disk = Disk::new();
    let file = disk.path().join("written");
    if !disk.freeze() {
        return dev_support::skip(&dev_support::Need::Root);
    }
    let invocation = Invocation {
        program: "/bin/sh".into(),
        // The agent itself can be killed; what it waits for cannot.
        arguments: vec!["-c".to_owned(), "touch \"$0\"; sleep 60".to_owned(), file.display().to_string()],
        environment: Vec::new(),
        folder: "/".into(),
        stdin: String::new(),
        timeout_ms: 300,
        spares_process_group: false,
        user: None,
    };
    let (outcome, remains) = watch(&invocation, None, std::future::pending()).await;
    assert_eq!(outcome.end, End::TimedOut);
    let mut remains = remains.expect("something of it is still there");
    assert!(tokio::time::timeout(Duration::from_millis(1_500), remains.wait()).await.is_err());
    assert!(!file.exists());
    disk.thaw();
    tokio::time::timeout(Duration::from_secs(60), remains.wait()).await.expect("it has gone");
}
