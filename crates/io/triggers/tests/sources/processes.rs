// SPDX-License-Identifier: GPL-2.0-or-later
//! Pid files and containers.

use crate::{ENDLESS, assert_quiet, event, sources};
use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, SystemTime};
use triggers::{PidFile, Subscription, Target, Unavailable};

/// A process that exits with code 0 when its standard input is closed.
struct Daemon(Child);

impl Daemon {
    fn start(pid_file: &Path) -> Daemon {
        let child = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
        fs::write(pid_file, format!("{} 0\nfurther lines\n", child.id())).unwrap();
        Daemon(child)
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn target(path: &Path) -> Target {
    Target::PidFile(PidFile::Path(path.to_str().unwrap().to_owned()))
}

async fn watch(path: &Path, grace: Duration) -> Result<Subscription, Unavailable> {
    sources(grace).subscribe(target(path)).await
}

#[tokio::test]
async fn successors_are_followed_and_a_crash_has_no_grace_period() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("pid");
    let first = Daemon::start(&path);
    let mut subscription = watch(&path, ENDLESS).await.unwrap();
    // A binary upgrade: the successor comes first.
    let second = Daemon::start(&path);
    drop(first);
    assert_quiet(&mut subscription).await;
    // A restart that removes the file.
    fs::remove_file(&path).unwrap();
    drop(second);
    assert_quiet(&mut subscription).await;
    let mut third = Daemon::start(&path);
    assert_quiet(&mut subscription).await;
    // A clean exit that leaves the file, seen in the zombie.
    drop(third.0.stdin.take());
    assert_quiet(&mut subscription).await;
    let fourth = Daemon::start(&path);
    assert_quiet(&mut subscription).await;
    let expected = format!("process {} of pid file {} has exited", fourth.0.id(), path.display());
    drop(fourth);
    assert_eq!(event(subscription).await, expected);
    assert!(event(watch(&path, ENDLESS).await.unwrap()).await.ends_with("names no running process"));
}

#[tokio::test]
async fn a_stop_is_no_event_and_an_unreaped_crash_is_one() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("pid");
    let stopped = Daemon::start(&path);
    let mut subscription = watch(&path, Duration::ZERO).await.unwrap();
    fs::remove_file(&path).unwrap();
    drop(stopped);
    assert_quiet(&mut subscription).await;
    let mut zombie = Daemon::start(&path);
    let subscription = watch(&path, ENDLESS).await.unwrap();
    zombie.0.kill().unwrap();
    assert!(event(subscription).await.ends_with("has exited"));
}

#[tokio::test]
async fn invalid_pid_files_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    let assert_refused = async |path: &Path, expected: &str| {
        let Unavailable(reason) = watch(path, ENDLESS).await.err().unwrap();
        assert!(reason.contains(expected) && !reason.contains("secret"), "{reason}");
    };
    for content in ["1", "0", "-5", "99999999999", "secret", &"7".repeat(1 << 20)] {
        fs::write(at("text"), content).unwrap();
        assert_refused(&at("text"), "expected a process ID above 1").await;
    }
    let _daemon = Daemon::start(&at("reused"));
    nix::unistd::mkfifo(&at("fifo"), nix::sys::stat::Mode::S_IRWXU).unwrap();
    std::os::unix::fs::symlink(at("reused"), at("link")).unwrap();
    for path in [&at("fifo"), &at("link"), folder.path()] {
        assert_refused(path, "not a regular file").await;
    }
    assert_refused(&at("none"), "missing or empty").await;
    assert_refused(Path::new("relative.pid"), "not an absolute path").await;
    fs::File::open(at("reused")).unwrap().set_modified(SystemTime::now() - ENDLESS).unwrap();
    assert_refused(&at("reused"), "stale").await;
}

#[tokio::test]
async fn pidfds_are_limited_and_not_inherited() {
    if !dev_support::is_rerun() {
        return dev_support::rerun(&[]);
    }
    nix::sys::resource::setrlimit(nix::sys::resource::Resource::RLIMIT_NOFILE, 2000, 2000).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let (path, sources) = (folder.path().join("pid"), sources(ENDLESS));
    let _daemon = Daemon::start(&path);
    let mut subscriptions = Vec::new();
    for _ in 0..1000 {
        subscriptions.push(sources.clone().subscribe(target(&path)).await.unwrap());
    }
    assert!(sources.clone().subscribe(target(&path)).await.err().unwrap().0.contains("2000 open files"));
    let inherited =
        String::from_utf8(Command::new("ls").args(["-l", "/proc/self/fd"]).output().unwrap().stdout).unwrap();
    assert!(inherited.contains("pipe") && !inherited.contains("pidfd"), "{inherited}");
    subscriptions.pop();
    assert!(sources.subscribe(target(&path)).await.is_ok());
}

#[tokio::test]
async fn a_container_is_followed_through_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let (state, engine) = (folder.path().join("web"), folder.path().join("engine"));
    // A mock engine, whose `inspect` prints the file that is named after the container.
    fs::write(&engine, "#!/bin/sh\ncat \"${0%/*}/$6\"\n").unwrap();
    fs::set_permissions(&engine, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    let container =
        |name: &str| Target::Container { engine: engine.to_str().unwrap().into(), name: name.into() };
    assert!(sources(ENDLESS).subscribe(container("none")).await.is_err());
    let first = Daemon::start(&state);
    let mut subscription = sources(Duration::ZERO).subscribe(container("web")).await.unwrap();
    fs::write(&state, "0 143").unwrap();
    drop(first);
    assert_quiet(&mut subscription).await;
    let second = Daemon::start(&folder.path().join("next"));
    fs::rename(folder.path().join("next"), &state).unwrap();
    assert_quiet(&mut subscription).await;
    fs::write(&state, "0 137").unwrap();
    drop(second);
    assert!(event(subscription).await.ends_with("of container web has exited"));
}
