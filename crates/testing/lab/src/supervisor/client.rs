// SPDX-License-Identifier: GPL-2.0-or-later
//! An HTTP client in the lab's network. It polls an address, and writes to the trace whenever the serving machine
//! changes or none responds.

use crate::trace::Trace;
use anyhow::Result;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

/// The pause between a response and the next request.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// A slower response counts as an outage.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(150);

/// Starts polling in a thread, for the lifetime of the lab. Responses must have a `Served-By` header.
pub fn watch(address: SocketAddr, trace: Arc<Trace>) -> Result<()> {
    let watch = move || {
        let mut known = None;
        loop {
            let served_by = fetch(address);
            if served_by != known {
                trace.line(&["client", "served", served_by.as_deref().unwrap_or_default()]);
                known = served_by;
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    };
    std::thread::Builder::new().name("client".into()).spawn(watch)?;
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
    use super::served_by;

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
