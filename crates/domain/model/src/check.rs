// SPDX-License-Identifier: GPL-2.0-or-later
//! A resource's check, which asks the service as a client would, and its tolerance of failures (rule T9).

use crate::Interval;
use crate::options::{Key, Source, meta};
use core::net::{IpAddr, Ipv6Addr};
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// Limit on the value of `check`, in bytes.
const TEXT_BYTES_MAX: usize = 4096;
/// A start may outlast its timeout by one try. The DC waits for `cluster-delay` longer, which is 60 s by default.
const TIMEOUT_MAX: Duration = Duration::from_secs(30);
/// Limits the load of a check, and keeps its timeout within reach of a busy machine.
const SPAN_MIN: Duration = Duration::from_millis(100);
const SPAN_MAX: Duration = Duration::from_secs(24 * 3600);
/// The failed checks in a row that are tolerated without a setting. One lost request must not restart a service.
const CHECK_FAILURES_TOLERATED: u32 = 2;
const LOCALHOST: &str = "localhost";

/// The exit reason of a successful start, migration or promotion that has waited for a check.
pub const PASSED_REASON: &str = "Check passed";

/// Begins the reason in [`crate::status::DOUBT`] while a check fails that has never passed on that executor. The check's own words
/// follow. The analyses of all releases recognize the mark by this text.
pub const NEVER_PASSED_REASON: &str = "the check has never passed there, so it causes no recovery: ";

/// The meta-attributes that [`Supervision::read`] reads.
pub const SETTINGS: [&str; 5] = [
    meta::CHECK.name(),
    meta::CHECK_INTERVAL.name(),
    meta::CHECK_TIMEOUT.name(),
    meta::CHECK_START_TIMEOUT.name(),
    meta::TOLERATED_FAILURES.name(),
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// A name or an address, without brackets.
    pub host: String,
    pub port: u16,
}

/// The value of the meta-attribute `check`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// `path` begins with a slash, and includes the query.
    Url {
        is_https: bool,
        server: Endpoint,
        path: String,
    },
    Port(Endpoint),
    /// A line for the shell.
    Command(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseTargetError {
    #[error("expected an http or https URL, a port, HOST:PORT, or a command with an absolute path")]
    Form,
    #[error("expected a port from 1 to 65535")]
    Port,
    #[error("a URL cannot have a user or a password; use a command")]
    Credentials,
    #[error("spaces and other special characters in a URL must be percent-encoded")]
    Encoding,
    #[error("it has more than {TEXT_BYTES_MAX} bytes")]
    Length,
}

impl Endpoint {
    fn parse(text: &str, default_port: Option<u16>) -> Result<Endpoint, ParseTargetError> {
        let (host, port) = match text.rsplit_once(':').filter(|_| !text.ends_with(']')) {
            Some((host, port)) => (host, parse_port(port)?),
            None => (text, default_port.ok_or(ParseTargetError::Form)?),
        };
        let is_name = |name: &&str| {
            !name.is_empty() && name.bytes().all(|it| it.is_ascii_alphanumeric() || b".-_".contains(&it))
        };
        let host = match host.strip_prefix('[') {
            Some(rest) => rest.strip_suffix(']').filter(|address| address.parse::<Ipv6Addr>().is_ok()),
            None => Some(host).filter(is_name),
        };
        Ok(Endpoint { host: host.ok_or(ParseTargetError::Form)?.to_owned(), port })
    }

    /// The host as it is written in a URL.
    pub fn bracketed_host(&self) -> String {
        if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.clone() }
    }
}

fn parse_port(text: &str) -> Result<u16, ParseTargetError> {
    text.parse().ok().filter(|port| *port > 0).ok_or(ParseTargetError::Port)
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.bracketed_host(), self.port)
    }
}

impl FromStr for Target {
    type Err = ParseTargetError;

    fn from_str(text: &str) -> Result<Target, ParseTargetError> {
        let text = text.trim();
        if text.len() > TEXT_BYTES_MAX {
            return Err(ParseTargetError::Length);
        }
        if text.starts_with('/') {
            return Ok(Target::Command(text.to_owned()));
        }
        match text.split_once("://") {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("http") => parse_url(false, rest),
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("https") => parse_url(true, rest),
            Some(_) => Err(ParseTargetError::Form),
            None if !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit()) => {
                Ok(Target::Port(Endpoint { host: LOCALHOST.to_owned(), port: parse_port(text)? }))
            }
            None => Endpoint::parse(text, None).map(Target::Port),
        }
    }
}

fn parse_url(is_https: bool, rest: &str) -> Result<Target, ParseTargetError> {
    // The path goes into the request as it is.
    if !rest.bytes().all(|it| it.is_ascii_graphic()) {
        return Err(ParseTargetError::Encoding);
    }
    let rest = rest.split_once('#').map_or(rest, |(sent, _)| sent);
    let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    if authority.contains('@') {
        return Err(ParseTargetError::Credentials);
    }
    let server = Endpoint::parse(authority, Some(if is_https { 443 } else { 80 }))?;
    Ok(Target::Url { is_https, server, path: format!("/{}", path.strip_prefix('/').unwrap_or(path)) })
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Url { is_https: true, server, path } => write!(f, "https://{server}{path}"),
            Target::Url { is_https: false, server, path } => write!(f, "http://{server}{path}"),
            Target::Port(server) => server.fmt(f),
            Target::Command(line) => f.write_str(line),
        }
    }
}

impl Target {
    /// `None` for a command.
    pub const fn server(&self) -> Option<&Endpoint> {
        match self {
            Target::Url { server, .. } | Target::Port(server) => Some(server),
            Target::Command(_) => None,
        }
    }

    /// Returns the check as another machine has to run it, if the service runs on `node`.
    #[must_use]
    pub fn seen_from_outside(mut self, node: &str) -> Target {
        if let Target::Url { server, .. } | Target::Port(server) = &mut self
            && (server.host.eq_ignore_ascii_case(LOCALHOST)
                || server.host.parse().is_ok_and(|it: IpAddr| it.is_loopback()))
        {
            node.clone_into(&mut server.host);
        }
        self
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    pub target: Target,
    /// The time from the beginning of one try to that of the next.
    pub interval: Duration,
    /// The limit of one try.
    pub timeout: Duration,
    /// The time that a start waits for it; `None` for all that is left of the start's timeout.
    pub start_timeout: Option<Duration>,
}

/// The settings by which the executor judges a primitive, besides its agent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Supervision {
    pub check: Option<Check>,
    tolerated_failures: Option<u32>,
}

impl Supervision {
    /// An invalid value counts as unset.
    pub fn read(meta: &impl Source) -> Supervision {
        let span = |key: Key<Interval>| {
            let value = key.parsed(meta).filter(|it| !it.is_zero()).unwrap_or_else(|| key.default_value());
            (!value.is_zero()).then(|| Duration::from(value).clamp(SPAN_MIN, SPAN_MAX))
        };
        let check = || {
            Some(Check {
                target: meta::CHECK.configured(meta)?.parse().ok()?,
                interval: span(meta::CHECK_INTERVAL)?,
                timeout: span(meta::CHECK_TIMEOUT)?.min(TIMEOUT_MAX),
                start_timeout: span(meta::CHECK_START_TIMEOUT),
            })
        };
        let tolerated_failures = meta::TOLERATED_FAILURES.parsed(meta).and_then(|it| it.try_into().ok());
        Supervision { check: check(), tolerated_failures }
    }

    /// Returns the meta-attributes from which [`Supervision::read`] gets this value.
    pub fn settings(&self) -> Vec<(&'static str, String)> {
        let ms = |span: Duration| format!("{}ms", span.as_millis());
        let check = self.check.as_ref();
        let values = [
            check.map(|it| it.target.to_string()),
            check.map(|it| ms(it.interval)),
            check.map(|it| ms(it.timeout)),
            check.and_then(|it| it.start_timeout).map(ms),
            self.tolerated_failures.map(|count| count.to_string()),
        ];
        SETTINGS.into_iter().zip(values).filter_map(|(name, value)| Some((name, value?))).collect()
    }

    pub fn tolerated_monitors(&self) -> u32 {
        self.tolerated_failures.unwrap_or(0)
    }

    pub fn tolerated_checks(&self) -> u32 {
        self.tolerated_failures.unwrap_or(CHECK_FAILURES_TOLERATED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn a_check_is_a_url_a_port_or_a_command() {
        for (text, expected) in [
            ("http://10.0.0.10", Ok("http://10.0.0.10:80/")),
            (" HTTPS://shop.example?a=b#top ", Ok("https://shop.example:443/?a=b")),
            ("http://[::1]:8080//health@1", Ok("http://[::1]:8080//health@1")),
            ("http://[::1]", Ok("http://[::1]:80/")),
            ("8080", Ok("localhost:8080")),
            ("db:5432", Ok("db:5432")),
            ("/usr/bin/curl http://a/ | grep ok", Ok("/usr/bin/curl http://a/ | grep ok")),
            ("", Err(ParseTargetError::Form)),
            ("true", Err(ParseTargetError::Form)),
            ("curl http://a/", Err(ParseTargetError::Form)),
            ("::1:80", Err(ParseTargetError::Form)),
            ("http:///", Err(ParseTargetError::Form)),
            ("0", Err(ParseTargetError::Port)),
            ("http://a:65536/", Err(ParseTargetError::Port)),
            ("http://me:secret@a/", Err(ParseTargetError::Credentials)),
            ("http://a/ HTTP/1.1\r\nX: y", Err(ParseTargetError::Encoding)),
            (&"/".repeat(5000), Err(ParseTargetError::Length)),
        ] {
            assert_eq!(text.parse::<Target>().map(|it| it.to_string()), expected.map(str::to_owned));
        }
    }

    #[test]
    fn another_machine_asks_the_node_instead_of_itself() {
        let outside = |text: &str| text.parse::<Target>().unwrap().seen_from_outside("n2").to_string();
        assert_eq!(outside("80"), "n2:80");
        assert_eq!(outside("http://127.0.0.1:81/a"), "http://n2:81/a");
        assert_eq!(outside("10.0.0.10:80"), "10.0.0.10:80");
    }

    #[test]
    fn settings_are_limited_and_survive_a_round_trip() {
        let read = |pairs: &[(&str, &str)]| Supervision::read(&BTreeMap::from_iter(pairs.iter().copied()));
        assert_eq!(read(&[("check", "nonsense"), ("tolerated-failures", "-1")]), Supervision::default());
        let plain = read(&[("check", "80"), ("check-interval", "0"), ("check-timeout", "1h")]);
        let check = plain.check.clone().unwrap();
        assert_eq!((check.interval.as_secs(), check.timeout.as_secs(), check.start_timeout), (5, 30, None));
        assert_eq!((plain.tolerated_monitors(), plain.tolerated_checks()), (0, 2));
        let full = read(&[("check", "80"), ("check-start-timeout", "1min"), ("tolerated-failures", "0")]);
        assert_eq!(full.tolerated_checks(), 0);
        assert_eq!(Supervision::read(&BTreeMap::from_iter(full.settings())), full);
    }
}
