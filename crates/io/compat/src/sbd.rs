// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the SBD that runs on a host and its settings, and distinguishes Systole's from ClusterLabs'.

use crate::Host;
use model::sbd::disks;
use process_table::Process;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The process name (`comm`) of both implementations.
const NAME: &str = "sbd";

/// The SBD that runs on a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunningSbd {
    /// Systole's, with the state that it has published.
    Systole(String),
    /// ClusterLabs', which publishes no state.
    ClusterLabs,
}

/// The files through which a host's SBD is found.
#[derive(Clone, Debug)]
pub struct SbdFiles {
    /// The directory of `sbd.pid` and `sbd.state`.
    run: PathBuf,
    proc: PathBuf,
    /// Other nodes' processes are in `proc` too, so a name proves nothing.
    is_proc_shared: bool,
}

/// Returns the disks in this machine's `SBD_DEVICE`.
pub fn sbd_disks() -> Vec<String> {
    Host::new(Path::new("/")).sbd_disks()
}

impl Host {
    pub fn sbd_disks(&self) -> Vec<String> {
        self.sbd_settings().get("SBD_DEVICE").map(|line| disks(line)).unwrap_or_default()
    }

    /// Reads the variables of SBD's settings file, whose location differs between distributions.
    pub fn sbd_settings(&self) -> BTreeMap<String, String> {
        let text = self.text("etc/default/sbd").or_else(|| self.text("etc/sysconfig/sbd"));
        model::settings::values(&text.unwrap_or_default())
    }

    /// A root without `proc` is a node in a directory (`SYSTOLE_ROOT`), which shares the machine's process table.
    pub fn sbd_files(&self) -> SbdFiles {
        let proc = self.path("proc");
        if self.root == Path::new("/") || proc.is_dir() {
            SbdFiles { run: self.path("run"), proc, is_proc_shared: false }
        } else {
            SbdFiles { run: self.path("run/crm"), proc: "/proc".into(), is_proc_shared: true }
        }
    }
}

impl SbdFiles {
    /// The file in which Systole's SBD publishes its process ID and its state, separated by a space.
    pub fn state_file(&self) -> PathBuf {
        self.run.join("sbd.state")
    }

    /// Returns the ID of the process that feeds the watchdog: by the PID file, else by name, as
    /// `pcmk__locate_sbd()` does.
    pub fn locate(&self) -> Option<u32> {
        let recorded =
            fs::read_to_string(self.run.join("sbd.pid")).ok().and_then(|pid| pid.trim().parse().ok());
        recorded.filter(|pid| self.is_sbd(*pid)).or_else(|| self.find_by_name())
    }

    /// Returns the running SBD, or `None` if there is none.
    pub fn running(&self) -> Option<RunningSbd> {
        let text = fs::read_to_string(self.state_file()).unwrap_or_default();
        match text.trim().split_once(' ') {
            Some((pid, state)) if pid.parse().is_ok_and(|pid| self.is_sbd(pid)) => {
                Some(RunningSbd::Systole(state.to_owned()))
            }
            _ => self.locate().map(|_| RunningSbd::ClusterLabs),
        }
    }

    fn find_by_name(&self) -> Option<u32> {
        if self.is_proc_shared {
            return None;
        }
        let mut pids =
            process_table::all_below(&self.proc).ok()?.into_iter().map(|it| it.pid.cast_unsigned());
        // The servants have the same name, and are its children.
        pids.find(|pid| self.is_sbd(*pid) && !self.parent(*pid).is_some_and(|parent| self.is_sbd(parent)))
    }

    /// Whether a process with this ID runs, and is one of SBD's. If its name is hidden, root's file that has the ID decides.
    pub fn is_sbd(&self, pid: u32) -> bool {
        let process = self.process(pid);
        pid > 1 && process.name().map_or_else(|_| process.is_hidden(), |name| name == NAME)
    }

    fn parent(&self, pid: u32) -> Option<u32> {
        Some(self.process(pid).stat().ok()?.ppid.cast_unsigned())
    }

    fn process(&self, pid: u32) -> Process {
        Process::below(&self.proc, pid.cast_signed())
    }
}
