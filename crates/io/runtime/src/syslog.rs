// SPDX-License-Identifier: GPL-2.0-or-later
//! Sends messages of sufficient severity to syslog, without their debugging details.
//!
//! Lines go to `/dev/log` in the format of syslog(3), which journald also accepts. They are dropped if nothing
//! listens there.

use messages::core::Level;
use std::os::unix::net::UnixDatagram;
use std::path::Path;

const SOCKET: &str = "/dev/log";

/// The syslog settings (`PCMK_logfacility`, `PCMK_logpriority`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyslogOptions {
    /// The number of the facility, see syslog(3).
    pub facility: u8,
    /// The number of the least severe level that is logged.
    pub severity: u8,
}

impl Default for SyslogOptions {
    /// Facility `daemon` and priority `notice`.
    fn default() -> SyslogOptions {
        SyslogOptions { facility: 3, severity: severity(Level::Notice) }
    }
}

impl SyslogOptions {
    /// Parses facility and priority names, using the defaults for unknown ones. Returns `None` if syslog is
    /// disabled.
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

/// A socket for sending to syslog.
#[derive(Debug)]
pub struct Syslog {
    options: SyslogOptions,
    socket: UnixDatagram,
    pid: u32,
}

impl Syslog {
    /// Returns `None` if the socket cannot be created.
    pub fn open(options: SyslogOptions) -> Option<Syslog> {
        let socket = UnixDatagram::unbound().ok()?;
        // A slow syslog daemon must not block the cluster.
        socket.set_nonblocking(true).ok()?;
        Some(Syslog { options, socket, pid: std::process::id() })
    }

    /// Sends a line, unless its level is filtered out.
    pub fn write(&self, program: &str, level: Level, word: &str, line: &str) {
        if severity(level) > self.options.severity {
            return;
        }
        let text = self.line(program, level, word, line);
        let _ = self.socket.send_to(text.as_bytes(), Path::new(SOCKET));
    }

    fn line(&self, program: &str, level: Level, word: &str, line: &str) -> String {
        let priority = u16::from(self.options.facility) * 8 + u16::from(severity(level));
        // Omit the debugging details.
        let text = line.split(" | ").next().unwrap_or(line);
        format!("<{priority}>{program}[{}]:  {word}: {text}", self.pid)
    }
}

/// A level's number in syslog(3).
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
