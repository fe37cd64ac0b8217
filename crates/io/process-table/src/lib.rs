// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads `/proc` with the parsers of `procfs-core`, and tells a process that is gone from one that cannot be read; see proc(5).
//!
//! Names, arguments and paths may hold any bytes, on which most of those parsers fail. So they get the text with such bytes replaced.

use nix::errno::Errno;
use nix::libc::{ENOENT, ESRCH};
use nix::sys::signal::kill;
use nix::unistd::Pid;
pub use procfs_core::process::{MMapPath, MemoryMaps, Stat, Status};
use procfs_core::{ExplicitSystemInfo, FromRead, FromReadSI};
pub use procfs_core::{KernelStats, LoadAverage, ProcessCGroups, Uptime, VmStat, net};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

pub const ROOT: &str = "/proc";

/// `USER_HZ`, which is the same on all supported processors.
const TICKS_PER_SECOND: u64 = 100;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The kernel has no such process, or the process no such file.
    #[error("no such process")]
    Gone,
    /// Nothing is known: the process may well run.
    #[error(transparent)]
    Unreadable(io::Error),
}

impl Error {
    /// Whether the process is gone or closed to this user, as some always are in a search of the whole table.
    pub fn is_gone_or_foreign(&self) -> bool {
        match self {
            Error::Gone => true,
            Error::Unreadable(error) => error.kind() == io::ErrorKind::PermissionDenied,
        }
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Error {
        match error.raw_os_error() {
            Some(ENOENT | ESRCH) => Error::Gone,
            _ => Error::Unreadable(error),
        }
    }
}

/// The folder of a process, which may not exist. Each method reads it anew.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Process {
    pub pid: i32,
    folder: PathBuf,
}

impl Process {
    pub fn new(pid: i32) -> Process {
        Process::below(ROOT, pid)
    }

    /// `root` stands for `/proc`.
    pub fn below(root: impl AsRef<Path>, pid: i32) -> Process {
        Process { pid, folder: root.as_ref().join(pid.to_string()) }
    }

    pub fn own() -> Process {
        Process { pid: std::process::id().cast_signed(), folder: Path::new(ROOT).join("self") }
    }

    pub fn path(&self, file: &str) -> PathBuf {
        self.folder.join(file)
    }

    pub fn stat(&self) -> Result<Stat, Error> {
        parse(self.path("stat"))
    }

    /// Returns the first 15 bytes of the program's file name. Unlike [`Process::stat`], this never waits for an execve(2).
    pub fn name(&self) -> Result<String, Error> {
        Ok(text(&self.path("comm"))?.trim_end_matches('\n').to_owned())
    }

    /// Empty for a zombie.
    pub fn arguments(&self) -> Result<Vec<String>, Error> {
        Ok(text(&self.path("cmdline"))?.split_terminator('\0').map(str::to_owned).collect())
    }

    /// Returns the environment with which the program was started.
    pub fn environment(&self) -> Result<Environment, Error> {
        Ok(Environment(fs::read(self.path("environ"))?))
    }

    /// Returns the target of a link such as `exe`, `cwd` or `ns/net`.
    pub fn link(&self, name: &str) -> Result<PathBuf, Error> {
        Ok(fs::read_link(self.path(name))?)
    }

    /// `kind` is a name in the folder `ns`.
    pub fn is_in_own_namespace(&self, kind: &str) -> bool {
        let link = format!("ns/{kind}");
        self.link(&link).ok() == Process::own().link(&link).ok()
    }

    pub fn descriptors(&self) -> Result<Vec<i32>, Error> {
        Ok(numbers_in(&self.path("fd"))?)
    }

    /// Whether the process has certainly ended.
    pub fn has_ended(&self) -> bool {
        self.stat()
            .map_or_else(|error| matches!(error, Error::Gone) && !self.is_hidden(), |stat| is_dead(&stat))
    }

    /// Whether the process exists, but the mount option `hidepid` keeps this user from reading it.
    pub fn is_hidden(&self) -> bool {
        self.folder.starts_with(ROOT)
            && self.name().is_err()
            && kill(Pid::from_raw(self.pid), None) == Err(Errno::EPERM)
    }
}

/// The variables of a process, each of which ends with a zero byte.
#[derive(Debug, Default)]
pub struct Environment(Vec<u8>);

impl Environment {
    pub fn get(&self, name: &str) -> Option<&[u8]> {
        self.0.split(|&byte| byte == 0).find_map(|it| it.strip_prefix(name.as_bytes())?.strip_prefix(b"="))
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        str::from_utf8(self.get(name)?).ok()
    }

    pub fn size_bytes(&self) -> usize {
        self.0.len()
    }
}

/// Lists the processes, with the zombies.
pub fn all() -> io::Result<Vec<Process>> {
    all_below(ROOT)
}

/// `root` stands for `/proc`.
pub fn all_below(root: impl AsRef<Path>) -> io::Result<Vec<Process>> {
    Ok(numbers_in(root.as_ref())?.into_iter().map(|pid| Process::below(&root, pid)).collect())
}

/// Whether all threads have exited. The first one shows as a zombie while another may still complete a write.
pub fn is_dead(stat: &Stat) -> bool {
    matches!(stat.state, 'Z' | 'X') && stat.num_threads <= 1
}

/// Converts one of the times in a [`Stat`].
pub fn duration(ticks: u64) -> Duration {
    Duration::from_millis(ticks.saturating_mul(1000 / TICKS_PER_SECOND))
}

pub fn parse<T: FromRead>(file: impl AsRef<Path>) -> Result<T, Error> {
    T::from_read(text(file.as_ref())?.as_bytes()).map_err(malformed)
}

/// Like [`parse`], for a file with ticks or with numbers in the processor's byte order, but without sizes in pages.
pub fn parse_native<T: FromReadSI>(file: impl AsRef<Path>) -> Result<T, Error> {
    const SYSTEM: ExplicitSystemInfo = ExplicitSystemInfo {
        ticks_per_second: TICKS_PER_SECOND,
        is_little_endian: cfg!(target_endian = "little"),
        boot_time_secs: 0,
        page_size: 0,
    };
    T::from_read(text(file.as_ref())?.as_bytes(), &SYSTEM).map_err(malformed)
}

fn malformed(error: procfs_core::ProcError) -> Error {
    Error::Unreadable(io::Error::other(error))
}

fn text(file: &Path) -> io::Result<String> {
    Ok(String::from_utf8_lossy(&fs::read(file)?).into_owned())
}

fn numbers_in(folder: &Path) -> io::Result<Vec<i32>> {
    let number = |entry: fs::DirEntry| entry.file_name().to_str()?.parse().ok();
    fs::read_dir(folder)?.filter_map(|entry| entry.map(number).transpose()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::ffi::OsStr;
    use std::io::Read as _;
    use std::os::unix::ffi::OsStrExt as _;
    use std::process::{Command, Stdio};

    #[test]
    fn names_and_arguments_may_hold_any_bytes() {
        for name in [&b"caf\xe9"[..], b"a b", b") Z 1 1 (", b"a\n)b:"] {
            let (lossy, name) = (String::from_utf8_lossy(name), OsStr::from_bytes(name));
            let mut command = Command::new("sh");
            command.args(["-c", r#"printf %s "$0" >/proc/self/comm; echo; read _"#]).arg(name).env("A", name);
            let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
            child.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
            let process = Process::new(child.id().cast_signed());
            let (stat, status) = (process.stat().unwrap(), parse::<Status>(process.path("status")).unwrap());
            assert_eq!([stat.ppid, status.ppid], [Process::own().pid; 2]);
            assert_eq!(
                [stat.comm, process.name().unwrap(), process.arguments().unwrap().remove(3)],
                [&*lossy; 3]
            );
            assert_eq!(process.environment().unwrap().get("A"), Some(name.as_bytes()));
            assert!(!process.has_ended() && all().unwrap().contains(&process));
            child.wait().unwrap();
            assert!(matches!(process.stat(), Err(Error::Gone)) && process.has_ended());
        }
    }

    #[test]
    fn only_a_missing_process_is_gone() {
        let is_gone = |code| matches!(Error::from(io::Error::from_raw_os_error(code)), Error::Gone);
        assert!([ENOENT, ESRCH].into_iter().all(is_gone));
        assert!(![nix::libc::EMFILE, nix::libc::ENOMEM, nix::libc::EACCES].into_iter().any(is_gone));
        assert!(matches!(parse::<Stat>("/dev/null"), Err(Error::Unreadable(_))));
    }

    #[test]
    fn a_zombie_with_another_thread_lives() {
        let mut stat = Process::own().stat().unwrap();
        (stat.state, stat.num_threads) = ('Z', 2);
        assert!(!is_dead(&stat));
        stat.num_threads = 1;
        assert!(is_dead(&stat));
    }
}
