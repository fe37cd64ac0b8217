// SPDX-License-Identifier: GPL-2.0-or-later
//! Sends a GET request, and judges the status of the response.

use crate::{invalid, tls};
use model::check::Endpoint;
use std::io;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

/// Limit on what is read of a response.
const RESPONSE_BYTES_MAX: u64 = 64 << 10;
const HEADERS_MAX: usize = 200;
/// The time for which the body is read and discarded. Many servers log an error if a client leaves before its end.
const BODY_WAIT: Duration = Duration::from_millis(50);

pub(crate) struct Request<'a> {
    pub is_https: bool,
    pub server: &'a Endpoint,
    pub path: &'a str,
}

impl Request<'_> {
    /// Returns the status of the final response.
    pub async fn send(&self, stream: TcpStream) -> io::Result<u16> {
        match self.is_https {
            // The state of TLS is large, and would be part of each check's future.
            true => {
                Box::pin(async { self.exchange(tls::connect(&self.server.host, stream).await?).await }).await
            }
            false => self.exchange(stream).await,
        }
    }

    async fn exchange(&self, mut stream: impl AsyncRead + AsyncWrite + Unpin) -> io::Result<u16> {
        let has_default_port = self.server.port == if self.is_https { 443 } else { 80 };
        let host = if has_default_port { self.server.bracketed_host() } else { self.server.to_string() };
        let request = format!(
            "GET {} HTTP/1.1\r\nHost: {host}\r\nUser-Agent: systole-check\r\nAccept: */*\r\nConnection: close\r\n\r\n",
            self.path
        );
        stream.write_all(request.as_bytes()).await?;
        stream.flush().await?;
        let (mut response, mut received) = (stream.take(RESPONSE_BYTES_MAX), Vec::with_capacity(1024));
        let status = loop {
            if let Some(status) = final_status(&received)? {
                break status;
            }
            if response.read_buf(&mut received).await? == 0 {
                return Err(invalid("no complete HTTP response"));
            }
        };
        // The status alone decides.
        let _ = tokio::time::timeout(BODY_WAIT, response.read_to_end(&mut received)).await;
        Ok(status)
    }
}

pub(crate) fn judge(status: u16) -> io::Result<()> {
    if (200..400).contains(&status) { Ok(()) } else { Err(invalid(format_args!("HTTP status {status}"))) }
}

/// Returns `None` until the head has arrived. Interim responses may precede it (RFC 9110, section 15.2).
fn final_status(mut received: &[u8]) -> io::Result<Option<u16>> {
    loop {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        let parsed = httparse::ParserConfig::default()
            .ignore_invalid_headers_in_responses(true)
            .parse_response(&mut head, received)
            .map_err(|error| invalid(format_args!("no HTTP response ({error})")))?;
        match (parsed, head.code) {
            (httparse::Status::Partial, _) => return Ok(None),
            (httparse::Status::Complete(length), Some(100..200)) => received = &received[length..],
            (httparse::Status::Complete(_), status) => return Ok(status),
        }
    }
}
