// SPDX-License-Identifier: GPL-2.0-or-later
//! How busy this machine is, as the kernel says. Decides nothing: what that means is the core's to say.

use crate::core::Load;
use messages::core::Service;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The unit of processor times in `/proc`, the same on all machines that matter.
const TICKS_PER_SECOND: u64 = 100;

/// Measures the load. Clones share their state.
#[derive(Clone, Default)]
pub struct Meter {
    /// The CIB manager's folder at the last measurement. A search reads every process, and a database server has thousands.
    cib_manager: Arc<Mutex<Option<PathBuf>>>,
}

impl Meter {
    /// Values that cannot be read are `None`.
    pub fn read(&self) -> Load {
        read_below(Path::new("/proc"), &mut self.cib_manager.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

fn read_below(proc: &Path, cib_manager: &mut Option<PathBuf>) -> Load {
    let text = |file: &str| fs::read_to_string(proc.join(file)).unwrap_or_default();
    let is_core = |line: &str| {
        line.strip_prefix("cpu").is_some_and(|rest| rest.starts_with(|digit: char| digit.is_ascii_digit()))
    };
    let cores = text("stat").lines().filter(|line| is_core(line)).count();
    Load {
        cores: u32::try_from(cores).unwrap_or(u32::MAX).max(1),
        average: text("loadavg").split_whitespace().next().and_then(hundredths),
        cib_time: cib_time(proc, cib_manager),
    }
}

/// `1.25` as 125.
fn hundredths(text: &str) -> Option<u32> {
    let (whole, rest) = text.split_once('.').unwrap_or((text, "0"));
    let rest = format!("{rest:0<2}");
    whole.parse::<u32>().ok()?.checked_mul(100)?.checked_add(rest.get(..2)?.parse().ok()?)
}

/// Returns the CPU time of this node's CIB manager, which has the same parent as this process. Looks in the folder `known` first, and
/// updates that.
fn cib_time(proc: &Path, known: &mut Option<PathBuf>) -> Option<Duration> {
    let own = Process::read(&proc.join("self"))?;
    let read = |folder: PathBuf| {
        let process = Process::read(&folder)?;
        (process.parent == own.parent && process.name == Service::Based.program())
            .then_some((folder, process.used))
    };
    let (folder, used) = known.take().and_then(read).or_else(|| {
        let processes = fs::read_dir(proc).ok()?.flatten();
        let numbered = processes.filter(|entry| entry.file_name().to_string_lossy().parse::<u32>().is_ok());
        numbered.map(|entry| entry.path()).find_map(read)
    })?;
    *known = Some(folder);
    Some(used)
}

struct Process {
    name: String,
    parent: u32,
    used: Duration,
}

impl Process {
    fn read(folder: &Path) -> Option<Process> {
        let stat = fs::read_to_string(folder.join("stat")).ok()?;
        // The name may hold anything, parentheses too.
        let (name, rest) = stat.split_once('(')?.1.rsplit_once(')')?;
        let fields: Vec<&str> = rest.split_whitespace().collect();
        let number = |index: usize| fields.get(index)?.parse::<u64>().ok();
        let ticks = number(11)?.checked_add(number(12)?)?;
        Some(Process {
            name: name.to_owned(),
            parent: u32::try_from(number(1)?).ok()?,
            used: Duration::from_millis(ticks.saturating_mul(1000 / TICKS_PER_SECOND)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_what_the_kernel_writes() {
        let proc = tempfile::tempdir().unwrap();
        let write = |file: &str, text: &str| {
            let file = proc.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        };
        let mut known = None;
        assert_eq!(read_below(proc.path(), &mut known), Load { cores: 1, average: None, cib_time: None });
        let stat = |name: &str, parent: u32, user: u32, system: u32| {
            format!("7 ({name}) S {parent} 7 7 0 -1 4194560 100 0 0 0 {user} {system} 0 0 20 0 1 0 99 1 1")
        };
        write("stat", "cpu  1 2 3\ncpu0 1 2 3\ncpu1 1 2 3\nintr 5\n");
        write("loadavg", "3.07 1.00 0.50 1/234 5678\n");
        write("self/stat", &stat("pacemaker-contr", 50, 1, 1));
        // Another node's, on the same machine.
        write("60/stat", &stat("pacemaker-based", 49, 900, 900));
        write("61/stat", &stat("odd) name (", 50, 900, 900));
        write("62/stat", &stat("pacemaker-based", 50, 120, 30));
        let cib_time = Some(Duration::from_millis(1500));
        assert_eq!(read_below(proc.path(), &mut known), Load { cores: 2, average: Some(307), cib_time });
        assert_eq!(known, Some(proc.path().join("62")));
        // It is respawned, and another process gets its ID.
        write("62/stat", &stat("postgres", 50, 900, 900));
        write("63/stat", &stat("pacemaker-based", 50, 1, 1));
        assert_eq!(read_below(proc.path(), &mut known).cib_time, Some(Duration::from_millis(20)));
    }
}
