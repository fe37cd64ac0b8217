// SPDX-License-Identifier: GPL-2.0-or-later
//! The system's log, where administrators look first: what is important enough, without the details.
//!
//! Lines go to `/dev/log` as syslog(3) writes them; journald listens there, too. Where nobody does, nothing is said.

use messages::core::Level;
use std::os::unix::net::UnixDatagram;
use std::path::Path;

/// Where the system's log is reached.
const SOCKET: &str = "/dev/log";

/// What goes there (`PCMK_logfacility`, `PCMK_logpriority`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyslogOptions {
    /// The number of the facility, see syslog(3).
    pub facility: u8,
    /// The number of the least important severity.
    pub severity: u8,
}

impl Default for SyslogOptions {
    /// What daemons say that is worth a notice.
    fn default() -> SyslogOptions {
        SyslogOptions { facility: 3, severity: severity(Level::Notice) }
    }
}

impl SyslogOptions {
    /// From the environment's words. `None` if nothing is to go there; words without a meaning are as if they were not there.
    pub fn read(facility: Option<&str>, priority: Option<&str>) -> Option<SyslogOptions> {
        const FACILITIES: [&str; 24] = [
            "kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv",
            "ftp", "", "", "", "", "local0", "local1", "local2", "local3", "local4", "local5", "local6",
            "local7",
        ];
        const SEVERITIES: [&str; 8] =
            ["emerg", "alert", "crit", "error", "warning", "notice", "info", "debug"];
        let place = |names: &[&str], word: &str| {
            let place = names.iter().position(|name| !name.is_empty() && name.eq_ignore_ascii_case(word))?;
            u8::try_from(place).ok()
        };
        if facility.is_some_and(|word| ["none", "/dev/null"].contains(&word)) {
            return None;
        }
        let usual = SyslogOptions::default();
        Some(SyslogOptions {
            facility: facility.and_then(|word| place(&FACILITIES, word)).unwrap_or(usual.facility),
            severity: priority.and_then(|word| place(&SEVERITIES, word)).unwrap_or(usual.severity),
        })
    }
}

/// A daemon's way there.
#[derive(Debug)]
pub struct Syslog {
    options: SyslogOptions,
    socket: UnixDatagram,
}

impl Syslog {
    /// `None` if no socket can be had.
    pub fn open(options: SyslogOptions) -> Option<Syslog> {
        let socket = UnixDatagram::unbound().ok()?;
        // A log that is busy must not hold up a cluster.
        socket.set_nonblocking(true).ok()?;
        Some(Syslog { options, socket })
    }

    /// Says a line, if it is important enough.
    pub fn write(&self, program: &str, level: Level, word: &str, line: &str) {
        if severity(level) > self.options.severity {
            return;
        }
        let text = self.line(program, level, word, line);
        let _ = self.socket.send_to(text.as_bytes(), Path::new(SOCKET));
    }

    fn line(&self, program: &str, level: Level, word: &str, line: &str) -> String {
        let priority = u16::from(self.options.facility) * 8 + u16::from(severity(level));
        // What comes behind is for finding faults.
        let text = line.split(" | ").next().unwrap_or(line);
        format!("<{priority}>{program}[{}]:  {word}: {text}", std::process::id())
    }
}

/// Its number, see syslog(3).
pub(crate) const fn severity(level: Level) -> u8 {
    match level {
        Level::Critical => 2,
        Level::Error => 3,
        Level::Warning => 4,
        Level::Notice => 5,
        Level::Info => 6,
        Level::Debug => 7,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_those_of_syslog() {
        let read = |facility, priority| SyslogOptions::read(facility, priority);
        assert_eq!(read(None, None), Some(SyslogOptions { facility: 3, severity: 5 }));
        assert_eq!(read(Some("local7"), Some("WARNING")), Some(SyslogOptions { facility: 23, severity: 4 }));
        assert_eq!(read(Some("garden"), Some("")), Some(SyslogOptions::default()));
        assert_eq!(read(Some("none"), None), None);
    }

    #[test]
    fn lines_are_as_syslog_writes_them() {
        let syslog = Syslog::open(SyslogOptions::default()).unwrap();
        let line = syslog.line("pacemaker-based", Level::Notice, "notice", "It happened | id=7");
        assert_eq!(line, format!("<29>pacemaker-based[{}]:  notice: It happened", std::process::id()));
    }
}
