// SPDX-License-Identifier: GPL-2.0-or-later
//! What a process of ours is there for. All are the same program with the same command line; the environment says which is
//! which.

use crate::core::disk::Timeouts;
use std::ffi::OsString;
use std::process::Command;

const VARIABLE: &str = "SYSTOLE_SBD_ROLE";

/// What this process is there for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// Somebody has typed a command.
    Command,
    /// Does a command's work on one disk.
    Worker(String),
    /// Feeds the watchdog.
    Inquisitor,
    /// Watches something for the inquisitor.
    Servant {
        /// The inquisitor's process.
        parent: i32,
        /// A disk, `pcmk` or `cluster`.
        subject: String,
        /// What holds for all nodes, as the first disk has it.
        times: Timeouts,
        /// None of its like has said yet that all is well.
        is_first: bool,
        /// One of its predecessors has seen the cluster formed.
        was_formed: bool,
    },
}

impl Role {
    /// As the environment says.
    pub fn from_environment() -> Role {
        Role::read(&std::env::var(VARIABLE).unwrap_or_default())
    }

    fn read(text: &str) -> Role {
        match text.split(' ').collect::<Vec<_>>().as_slice() {
            ["inquisitor"] => Role::Inquisitor,
            ["worker", ..] => Role::Worker(text.get(7..).unwrap_or_default().to_owned()),
            ["servant", parent, times, first, ..] => {
                let start = "servant".len() + parent.len() + times.len() + first.len() + 4;
                Role::Servant {
                    parent: parent.parse().unwrap_or(0),
                    times: Timeouts::read(times).unwrap_or_default(),
                    subject: text.get(start..).unwrap_or_default().to_owned(),
                    is_first: first.starts_with("first"),
                    was_formed: first.ends_with(",formed"),
                }
            }
            _ => Role::Command,
        }
    }

    fn write(&self) -> String {
        match self {
            Role::Command => String::new(),
            Role::Worker(disk) => format!("worker {disk}"),
            Role::Inquisitor => "inquisitor".to_owned(),
            Role::Servant { parent, times, subject, is_first, was_formed } => {
                let first = if *is_first { "first" } else { "again" };
                let formed = if *was_formed { ",formed" } else { "" };
                format!("servant {parent} {} {first}{formed} {subject}", times.write())
            }
        }
    }

    /// What `ps` shows; C's sbd is known by these names. None may be that of a program: then it would be taken for that.
    fn title(&self) -> String {
        match self {
            Role::Command | Role::Worker(_) => "sbd: worker".to_owned(),
            Role::Inquisitor => "sbd: inquisitor".to_owned(),
            Role::Servant { subject, .. } => match subject.as_str() {
                "pcmk" => "sbd: watcher: Pacemaker".to_owned(),
                "cluster" => "sbd: watcher: Cluster".to_owned(),
                disk => format!("sbd: watcher: {disk} "),
            },
        }
    }

    /// A process with this role, and our own command line.
    pub fn command(&self) -> Command {
        use std::os::unix::process::CommandExt as _;
        // Also there when the file has been replaced since.
        let mut command = Command::new("/proc/self/exe");
        let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
        // As `systole sbd ...`, the name is among them.
        let has_name = arguments.first().is_some_and(|first| first == "sbd");
        let name = (!has_name).then_some("sbd");
        command.arg0(self.title()).args(name).args(arguments).env(VARIABLE, self.write());
        command
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn roles_survive_the_environment() {
        let times = Timeouts { watchdog: 7, ..Timeouts::default() };
        let servant = Role::Servant {
            parent: 77,
            times,
            subject: "/dev/my disk".into(),
            is_first: true,
            was_formed: true,
        };
        for role in [Role::Command, Role::Worker("/dev/a b".into()), Role::Inquisitor, servant] {
            assert_eq!(Role::read(&role.write()), role);
        }
    }
}
