// SPDX-License-Identifier: GPL-2.0-or-later
//! The roles of SBD's processes. All run the same program and command line; an environment variable selects the role.

use crate::core::disk::Timeouts;
use std::ffi::OsString;
use std::process::Command;

const VARIABLE: &str = "SYSTOLE_SBD_ROLE";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// Runs the user's command.
    Command,
    /// Does a command's work on one disk.
    Worker(String),
    /// Feeds the watchdog.
    Inquisitor,
    /// Monitors one component for the inquisitor.
    Servant {
        /// The inquisitor's PID.
        parent: i32,
        /// A disk, `pcmk` or `cluster`.
        subject: String,
        /// The timeouts from the first readable disk.
        times: Timeouts,
        /// No predecessor has sent a healthy report.
        is_first: bool,
        /// One of its predecessors has seen the cluster formed.
        was_formed: bool,
    },
}

impl Role {
    /// Returns the role of this process.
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

    /// Returns the title in `ps`, as in ClusterLabs' sbd. No title may be a program's name, because the binary
    /// dispatches on `argv[0]`.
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

    /// Builds a command that runs this role with the current arguments.
    pub fn command(&self) -> Command {
        use std::os::unix::process::CommandExt as _;
        // This path works even after the binary has been replaced.
        let mut command = Command::new("/proc/self/exe");
        let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
        // In `systole sbd ...`, the arguments include the program name.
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
