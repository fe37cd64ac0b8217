// SPDX-License-Identifier: GPL-2.0-or-later
//! Process attributes that have no safe wrapper elsewhere: priorities, supplementary groups of a child, fault signals.
//!
//! Linux keeps the scheduling policy, the nice value and the I/O class per thread. New threads and children inherit
//! them from the thread that creates them, see sched(7).

use nix::errno::Errno;
use nix::libc::{self, c_int};
use nix::sys::signal::{SigHandler, Signal, signal};
use nix::unistd::{Gid, Uid, setgid, setgroups, setuid};
use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

/// The nice value with the highest priority.
const NICE_MIN: c_int = -20;
/// `IOPRIO_WHO_PROCESS` of `linux/ioprio.h`.
const IO_OF_THREAD: c_int = 1;
/// `IOPRIO_CLASS_RT` with level 1.
const IO_REALTIME: c_int = (1 << 13) | 1;

/// Gives the calling thread the highest priority it can get: `SCHED_RR`, or else the lowest nice value, and the
/// real-time I/O class. Returns each step that the kernel refused, with the reason.
pub fn maximize_priority() -> Vec<(&'static str, io::Error)> {
    // SAFETY: the call takes no pointers.
    raise_priority(unsafe { libc::sched_get_priority_max(libc::SCHED_RR) })
}

fn raise_priority(realtime_priority: c_int) -> Vec<(&'static str, io::Error)> {
    let mut refused = Vec::new();
    if let Err(error) = set_policy(libc::SCHED_RR, realtime_priority) {
        refused.push(("scheduling policy SCHED_RR", error));
        refused.extend(set_nice(NICE_MIN).err().map(|error| ("nice value -20", error)));
    }
    // SAFETY: the call takes no pointers.
    if unsafe { libc::syscall(libc::SYS_ioprio_set, IO_OF_THREAD, 0, IO_REALTIME) } != 0 {
        refused.push(("the real-time I/O class", io::Error::last_os_error()));
    }
    refused
}

/// Returns whether the calling thread has policy `SCHED_OTHER` and nice value 0.
pub fn has_default_priority() -> bool {
    // SAFETY: the call takes no pointers.
    let policy = unsafe { libc::sched_getscheduler(0) };
    // SAFETY: the call takes no pointers.
    let nice = unsafe { libc::getpriority(libc::PRIO_PROCESS, 0) };
    policy == libc::SCHED_OTHER && nice == 0
}

/// Gives the calling thread policy `SCHED_OTHER` and nice value 0. Only a privileged thread can raise its priority
/// to that.
pub fn reset_priority() -> io::Result<()> {
    let policy = set_policy(libc::SCHED_OTHER, 0);
    set_nice(0).and(policy)
}

/// Keeps the calling thread from preempting another when it wakes (`SCHED_BATCH`); its share of the processor stays the same. A priority that
/// the administrator has set is left alone.
pub fn wake_without_preempting() {
    if has_default_priority() {
        // A refusal only costs time.
        let _ = set_policy(libc::SCHED_BATCH, 0);
    }
}

/// Gives the calling thread the scheduling policy, the real-time priority and the nice value of a process's main thread.
pub fn copy_priority(pid: u32) -> io::Result<()> {
    // SAFETY: the call takes no pointers.
    let policy = unsafe { libc::sched_getscheduler(pid.cast_signed()) };
    // PID 0 would be the caller. The kernel reports it for a peer in another PID namespace.
    if policy < 0 || pid == 0 {
        return Err(Errno::ESRCH.into());
    }
    let mut parameters = libc::sched_param { sched_priority: 0 };
    // SAFETY: the kernel writes one `sched_param` through a valid pointer.
    check(unsafe { libc::sched_getparam(pid.cast_signed(), &raw mut parameters) })?;
    // -1 is also a valid nice value, see getpriority(2).
    Errno::clear();
    // SAFETY: the call takes no pointers.
    let nice = unsafe { libc::getpriority(libc::PRIO_PROCESS, pid) };
    if nice == -1 && Errno::last_raw() != 0 {
        return Err(io::Error::last_os_error());
    }
    set_nice(nice)?;
    set_policy(policy, parameters.sched_priority)
}

fn set_policy(policy: c_int, priority: c_int) -> io::Result<()> {
    let parameters = libc::sched_param { sched_priority: priority };
    // SAFETY: the kernel reads the parameters, which live until it returns.
    check(unsafe { libc::sched_setscheduler(0, policy, &raw const parameters) })
}

fn set_nice(value: c_int) -> io::Result<()> {
    // SAFETY: the call takes no pointers.
    check(unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, value) })
}

fn check(result: c_int) -> io::Result<()> {
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Makes a command run as a user with supplementary groups, which `CommandExt::uid` would clear.
pub fn run_as(command: &mut Command, uid: Uid, gid: Gid, groups: Vec<Gid>) {
    let switch = move || {
        setgroups(&groups)?;
        setgid(gid)?;
        Ok(setuid(uid)?)
    };
    // SAFETY: between fork and exec the closure makes the same three system calls that the standard library makes
    // there. It neither allocates nor locks.
    unsafe { command.pre_exec(switch) };
}

/// Makes `SIGSEGV` and `SIGBUS` end this process with a core dump. Rust's handler for stack overflows ignores the
/// first such signal if it comes from kill(2).
pub fn dump_core_on_fault_signals() {
    // SAFETY: the default disposition runs no code in this process; a stack overflow still hits the guard page
    // and ends it. Both calls fail only for an invalid signal.
    let _ = unsafe { signal(Signal::SIGSEGV, SigHandler::SigDfl) };
    let _ = crate::mapping::handle_bus_errors();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn io_priority_constants_match_the_kernel_header() {
        let facts = [
            ("IOPRIO_WHO_PROCESS", IO_OF_THREAD.into()),
            ("IOPRIO_CLASS_RT << IOPRIO_CLASS_SHIFT | 1", IO_REALTIME.into()),
        ];
        crate::abi::assert_in_c(&["linux/ioprio.h"], &facts);
    }

    #[test]
    fn a_priority_is_copied_from_another_process() {
        let mut lowly = Command::new("sleep").arg("60").spawn().unwrap();
        let pid = lowly.id();
        let in_own_thread = move || {
            assert!(Command::new("renice").args(["19", "-p", &pid.to_string()]).output()?.status.success());
            copy_priority(pid)?;
            Command::new("nice").output()
        };
        let nice = std::thread::spawn(in_own_thread).join();
        lowly.kill().unwrap();
        lowly.wait().unwrap();
        assert_eq!(nice.unwrap().unwrap().stdout, b"19\n");
        assert!(copy_priority(0).is_err() && copy_priority(pid).is_err());
    }

    #[test]
    fn only_a_thread_with_the_default_priority_stops_preempting() {
        // The tests may run under nice(1).
        let usual = if has_default_priority() { libc::SCHED_BATCH } else { libc::SCHED_OTHER };
        for (before, after) in [(libc::SCHED_OTHER, usual), (libc::SCHED_IDLE, libc::SCHED_IDLE)] {
            let in_own_thread = move || {
                set_policy(before, 0).unwrap();
                wake_without_preempting();
                // SAFETY: the call takes no pointers.
                unsafe { libc::sched_getscheduler(0) }
            };
            assert_eq!(std::thread::spawn(in_own_thread).join().unwrap(), after);
        }
    }

    #[test]
    fn nice_value_and_io_class_are_raised_when_sched_rr_is_refused() {
        let output = |program, arguments: &[&str]| {
            let bytes = Command::new(program).args(arguments).output().unwrap().stdout;
            String::from_utf8(bytes).unwrap().trim().to_owned()
        };
        if output("ionice", &["-c1", "nice", "-n", "-40", "nice"]) != "-20" {
            return dev_support::skip(&dev_support::Need::Root);
        }
        let in_own_thread = move || {
            // The kernel refuses SCHED_RR with priority 0.
            let refused: Vec<_> = raise_priority(0).into_iter().map(|(step, _)| step).collect();
            assert_eq!(refused, ["scheduling policy SCHED_RR"]);
            assert_eq!([output("nice", &[]), output("ionice", &[])], ["-20", "realtime: prio 1"]);
        };
        std::thread::spawn(in_own_thread).join().unwrap();
    }
}
