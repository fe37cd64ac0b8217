// SPDX-License-Identifier: GPL-2.0-or-later
//! Sends a GET request without TLS, and judges the status of a response.

use crate::Answer;
use crate::server::Server;
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{timeout, timeout_at};

pub(crate) const USER_AGENT: &str = "systole-check";
/// Limit on what is read of a response.
const RESPONSE_BYTES_MAX: u64 = 64 << 10;
const HEADERS_MAX: usize = 200;
/// The time for which the body is read and discarded. Many servers log an error if a client leaves before its end.
const BODY_WAIT: Duration = Duration::from_millis(50);

pub(crate) struct Request<'a> {
    pub is_https: bool,
    pub server: Server<'a>,
    pub path: &'a str,
}

impl Request<'_> {
    /// Continues if the server has accepted the connection, and has sent no status that we can read. curl reads more.
    pub async fn send_plain(&self) -> ControlFlow<Answer> {
        let stream = self.server.connect().await?;
        match timeout_at(self.server.deadline, self.exchange(stream)).await {
            Ok(Some((status, rest))) => {
                // The status alone decides.
                let mut rest = rest.take(RESPONSE_BYTES_MAX);
                let _ = timeout(BODY_WAIT, rest.read_to_end(&mut Vec::new())).await;
                Break(self.judge(status))
            }
            Ok(None) => Continue(()),
            Err(_) => Break(self.server.silence()),
        }
    }

    /// Returns the status of the final response, and the connection with its body.
    async fn exchange(&self, mut stream: TcpStream) -> Option<(u16, TcpStream)> {
        let endpoint = self.server.endpoint;
        let host = if endpoint.port == 80 { endpoint.bracketed_host() } else { endpoint.to_string() };
        let request = format!(
            "GET {} HTTP/1.1\r\nHost: {host}\r\nUser-Agent: {USER_AGENT}\r\nAccept: */*\r\nConnection: close\r\n\r\n",
            self.path
        );
        stream.write_all(request.as_bytes()).await.ok()?;
        let (mut response, mut received) = (stream.take(RESPONSE_BYTES_MAX), Vec::with_capacity(1024));
        while response.read_buf(&mut received).await.ok()? > 0 {
            if let Some(status) = final_status(&received).ok()? {
                return Some((status, response.into_inner()));
            }
        }
        None
    }

    pub fn judge(&self, status: u16) -> Answer {
        match status {
            200..400 => Answer::Passed,
            _ => self.server.failure(format_args!("HTTP status {status}")),
        }
    }
}

/// Returns `None` until the head has arrived. Interim responses may precede it (RFC 9110, section 15.2).
fn final_status(mut received: &[u8]) -> Result<Option<u16>, httparse::Error> {
    loop {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        let parsed = httparse::ParserConfig::default()
            .ignore_invalid_headers_in_responses(true)
            .parse_response(&mut head, received)?;
        match (parsed, head.code) {
            (httparse::Status::Partial, _) => return Ok(None),
            (httparse::Status::Complete(length), Some(100..200)) => received = &received[length..],
            (httparse::Status::Complete(_), status) => return Ok(status),
        }
    }
}
