// SPDX-License-Identifier: GPL-2.0-or-later
//! An HTTP client in the lab's network. It polls an address, and writes to the trace whenever the serving machine
//! changes or none responds.
//!
//! Requests overlap, each on a new connection, so neither a timeout nor a lost SYN delays the next one. An outage lasts
//! from the start of the first failed request to the end of the next successful one. As with a real client, the ARP
//! entry follows a moved address by the agent's gratuitous ARP.

use crate::trace::{self, Trace};
use anyhow::Result;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, mpsc};
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

/// The time between the starts of two requests, and so the resolution of an outage.
const REQUEST_INTERVAL: Duration = Duration::from_millis(10);
/// A slower response counts as an outage.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(150);
/// The limit of overlapping requests; twice what the timeouts of connecting and reading need.
const REQUESTS_MAX: usize = 60;

/// A finished request, with timestamps of the trace.
struct Attempt {
    start: Duration,
    end: Duration,
    /// The machine that responded; `None` if the request failed.
    server: Option<String>,
}

#[derive(Default)]
struct ServiceState {
    server: Option<String>,
    since: Duration,
}

impl ServiceState {
    /// Takes the next request in the order of their starts, and returns the time of the change that it shows, if any.
    fn observe(&mut self, attempt: Attempt) -> Option<Duration> {
        if attempt.server == self.server {
            return None;
        }
        self.since = self.since.max(if attempt.server.is_some() { attempt.end } else { attempt.start });
        self.server = attempt.server;
        Some(self.since)
    }
}

/// Starts polling, for the lifetime of the lab. Responses must have a `Served-By` header.
pub fn watch(address: SocketAddr, trace: Arc<Trace>) -> Result<()> {
    let (sender, requests) = mpsc::sync_channel::<JoinHandle<Attempt>>(REQUESTS_MAX);
    let record = move || {
        let mut state = ServiceState::default();
        for attempt in requests.into_iter().filter_map(|request| request.join().ok()) {
            if let Some(at) = state.observe(attempt) {
                trace.line_at(at, &["client", "served", state.server.as_deref().unwrap_or_default()]);
            }
        }
    };
    let request = move || {
        let start = trace::now();
        let server = fetch(address);
        Attempt { start, end: trace::now(), server }
    };
    let send = move || {
        loop {
            // A lack of threads on the host is no outage of the site.
            if let Ok(thread) = Builder::new().spawn(request)
                && sender.send(thread).is_err()
            {
                return;
            }
            std::thread::sleep(REQUEST_INTERVAL);
        }
    };
    Builder::new().name("client-trace".into()).spawn(record)?;
    Builder::new().name("client".into()).spawn(send)?;
    Ok(())
}

/// Returns the machine that serves the page; `None` if the request fails.
fn fetch(address: SocketAddr) -> Option<String> {
    let mut stream = TcpStream::connect_timeout(&address, RESPONSE_TIMEOUT).ok()?;
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT)).ok()?;
    stream.write_all(b"GET / HTTP/1.0\r\n\r\n").ok()?;
    let mut answer = String::new();
    stream.take(4096).read_to_string(&mut answer).ok()?;
    served_by(&answer)
}

fn served_by(answer: &str) -> Option<String> {
    let (status, header) = answer.split_once("\r\n")?;
    let name = header
        .lines()
        .take_while(|line| !line.is_empty())
        .find_map(|line| line.strip_prefix("Served-By: "))?;
    status.ends_with(" 200 OK").then(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the changes that requests cause, given as start and end in milliseconds, and the server.
    fn changes(requests: &[(u64, u64, Option<&str>)]) -> Vec<(u128, Option<String>)> {
        let mut state = ServiceState::default();
        let observe = |&(start, end, server): &(u64, u64, Option<&str>)| {
            let (start, end) = (Duration::from_millis(start), Duration::from_millis(end));
            let at = state.observe(Attempt { start, end, server: server.map(str::to_owned) })?;
            Some((at.as_millis(), state.server.clone()))
        };
        requests.iter().filter_map(observe).collect()
    }

    #[test]
    fn the_timeout_of_a_request_does_not_change_the_outage() {
        let requests =
            [(0, 1, Some("a")), (10, 11, Some("a")), (20, 170, None), (30, 180, None), (40, 42, Some("b"))];
        assert_eq!(changes(&requests), [(1, Some("a".into())), (20, None), (42, Some("b".into()))]);
    }

    #[test]
    fn changes_never_go_back_in_time() {
        let requests = [(0, 100, Some("a")), (10, 11, None), (20, 21, Some("a"))];
        assert_eq!(changes(&requests), [(100, Some("a".into())), (100, None), (100, Some("a".into()))]);
    }

    #[test]
    fn only_a_good_answer_names_who_gave_it() {
        let answer = |status: &str| {
            format!("HTTP/1.1 {status}\r\nServer: x\r\nServed-By: node2\r\n\r\nServed-By: y\n")
        };
        assert_eq!(served_by(&answer("200 OK")).as_deref(), Some("node2"));
        assert_eq!(served_by(&answer("404 Not Found")), None);
        assert_eq!(served_by("HTTP/1.1 200 OK\r\n\r\nServed-By: node2\r\n"), None);
        assert_eq!(served_by(""), None);
    }
}
