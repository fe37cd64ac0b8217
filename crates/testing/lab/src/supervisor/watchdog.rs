// SPDX-License-Identifier: GPL-2.0-or-later
//! Emulates a machine's /dev/watchdog with a FIFO. Opening arms it and writing feeds it. The machine is reset on a
//! timeout, or on a close without the magic 'V'. There is no ioctl support.

use super::machine::Machine;
use anyhow::{Context, Result};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use std::fs::File;
use std::io::Read as _;
use std::os::fd::AsFd as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The resolution with which the time of a pause is left out.
const TICK: Duration = Duration::from_millis(250);

/// Creates the FIFO.
pub fn make(path: &Path) -> Result<PathBuf> {
    let mode = nix::sys::stat::Mode::S_IRUSR | nix::sys::stat::Mode::S_IWUSR;
    nix::unistd::mkfifo(path, mode).with_context(|| format!("cannot create {}", path.display()))?;
    Ok(path.to_owned())
}

/// Starts the machine's watchdog thread, for the lifetime of the lab.
pub fn watch(machine: &Arc<Machine>, timeout: Duration) -> Result<()> {
    let machine = Arc::clone(machine);
    let watch = move || {
        // Opening blocks until the machine opens the other end.
        while let Ok(pipe) = File::open(machine.watchdog()) {
            let armed_in = machine.boots();
            if let Some(boots) = armed_in
                && !was_disarmed(pipe, timeout, || machine.is_paused())
                && let Err(error) = machine.reset("watchdog", boots)
            {
                eprintln!("{}: {error:#}", machine.name());
            }
        }
    };
    std::thread::Builder::new().name("watchdog".into()).spawn(watch)?;
    Ok(())
}

/// Waits until the watchdog is closed or times out. Returns whether it was closed with the magic 'V'.
fn was_disarmed(mut pipe: File, timeout: Duration, is_paused: impl Fn() -> bool) -> bool {
    let (mut last, mut left) = (None, timeout);
    let mut fed = [0; 4096];
    loop {
        let (began, tick) =
            (Instant::now(), PollTimeout::try_from(left.min(TICK)).unwrap_or(PollTimeout::MAX));
        match poll(&mut [PollFd::new(pipe.as_fd(), PollFlags::POLLIN)], tick) {
            Ok(0) | Err(nix::errno::Errno::EINTR) if is_paused() => continue,
            Ok(0) if left.is_zero() => return false,
            Ok(0) | Err(nix::errno::Errno::EINTR) => {
                left = left.saturating_sub(began.elapsed());
                continue;
            }
            Err(_) => return false,
            Ok(_) => left = timeout,
        }
        match pipe.read(&mut fed) {
            Ok(0) => return last == Some(b'V'),
            Ok(count) => last = fed.get(count - 1).copied(),
            Err(_) => return false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write as _;

    fn fed(feed: impl FnOnce(&mut File) + Send + 'static) -> bool {
        fed_while(false, feed)
    }

    fn fed_while(is_paused: bool, feed: impl FnOnce(&mut File) + Send + 'static) -> bool {
        let folder = tempfile::tempdir().unwrap();
        let path = make(&folder.path().join("watchdog")).unwrap();
        let to = path.clone();
        let feeder = std::thread::spawn(move || feed(&mut File::options().write(true).open(to).unwrap()));
        let good = was_disarmed(File::open(path).unwrap(), Duration::from_millis(300), || is_paused);
        feeder.join().unwrap();
        good
    }

    #[test]
    fn only_a_magic_close_disarms() {
        assert!(fed(|dog| dog.write_all(b"1").and_then(|()| dog.write_all(b"V")).unwrap()));
        assert!(!fed(|dog| dog.write_all(b"V").and_then(|()| dog.write_all(b"1")).unwrap()));
        assert!(!fed(|_| {}));
    }

    #[test]
    fn a_paused_watchdog_does_not_expire() {
        assert!(fed_while(true, |dog| {
            std::thread::sleep(Duration::from_millis(900));
            dog.write_all(b"V").unwrap();
        }));
    }

    #[test]
    fn an_unfed_watchdog_expires() {
        assert!(!fed(|dog| {
            dog.write_all(b"1").unwrap();
            std::thread::sleep(Duration::from_millis(900));
        }));
    }
}
