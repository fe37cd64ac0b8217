// SPDX-License-Identifier: GPL-2.0-or-later
//! HTTP on one connection, which is kept open and replaced when it has gone stale.

use crate::dial::Dialer;
use crate::{Address, Error};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1::{Builder, SendRequest};
use hyper::header::{CONTENT_LENGTH, HOST, HeaderMap, HeaderName, HeaderValue};
use hyper::{Method, StatusCode};
use hyper_util::rt::TokioIo;
use std::fmt::Display;
use tokio::task::JoinSet;
use tokio_rustls::TlsConnector;
use url::Position;

/// The limit for each of an answer's head and body. An error of S3 quotes the request.
const ANSWER_BYTES_MAX: usize = 16 << 10;

type Cause = Box<dyn std::error::Error + Send + Sync>;

pub(crate) struct Request {
    pub(crate) method: Method,
    pub(crate) headers: HeaderMap,
    body: Bytes,
}

impl Request {
    pub(crate) fn new(
        method: Method,
        condition: Option<(HeaderName, &str)>,
        body: &[u8],
    ) -> Result<Request, Error> {
        let mut headers = HeaderMap::new();
        if let Some((name, value)) = condition {
            headers
                .insert(name, HeaderValue::from_str(value).map_err(|why| Error::Invalid(why.to_string()))?);
        }
        Ok(Request { method, headers, body: Bytes::copy_from_slice(body) })
    }
}

pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
    /// An earlier copy of the request may have arrived.
    pub(crate) was_resent: bool,
}

pub(crate) struct Link {
    /// Host and port, as in the URL.
    authority: String,
    dialer: Dialer,
    /// A request takes the connection out, so that dropping the request closes it.
    idle: Option<Connection>,
}

impl Link {
    pub(crate) fn new(address: &Address, connector: TlsConnector) -> Result<Link, Error> {
        let name = address.host().try_into();
        let name = name.map_err(|_| Error::Invalid("the witness's URL has an invalid host name".into()))?;
        let authority = address.url()[Position::BeforeHost..Position::AfterPort].to_owned();
        Ok(Link { authority, dialer: Dialer::new(name, address.port(), connector), idle: None })
    }

    /// Returns a link to the same server, with a connection of its own.
    pub(crate) fn another(&self) -> Link {
        Link { authority: self.authority.clone(), dialer: self.dialer.another(), idle: None }
    }

    pub(crate) fn set_silence(&mut self, silence: std::time::Duration) {
        self.dialer.set_silence(silence);
    }

    pub(crate) fn unreachable(&self, reason: impl Display) -> Error {
        Error::Unreachable { server: self.authority.clone(), reason: reason.to_string() }
    }

    pub(crate) async fn send(&mut self, target: &str, request: &Request) -> Result<Answer, Error> {
        let mut was_resent = false;
        if let Some(mut kept) = self.idle.take()
            && kept.sender.ready().await.is_ok()
        {
            match self.exchange(kept, target, request).await {
                Ok(answer) => return Ok(answer),
                Err(_) => was_resent = true,
            }
        }
        let anew = async {
            let connection = Connection::open(&mut self.dialer).await?;
            self.exchange(connection, target, request).await
        };
        match anew.await {
            Ok(answer) => Ok(Answer { was_resent, ..answer }),
            Err(cause) => Err(self.unreachable(cause.source().unwrap_or(&*cause))),
        }
    }

    async fn exchange(
        &mut self,
        mut connection: Connection,
        target: &str,
        request: &Request,
    ) -> Result<Answer, Cause> {
        let mut head =
            hyper::Request::builder().method(&request.method).uri(target).header(HOST, &self.authority);
        if request.method == Method::PUT {
            // S3 demands it also for an empty body.
            head = head.header(CONTENT_LENGTH, request.body.len());
        }
        let mut message = head.body(Full::new(request.body.clone()))?;
        message.headers_mut().extend(request.headers.clone());
        let (head, body) = connection.sender.send_request(message).await?.into_parts();
        let body = Limited::new(body, ANSWER_BYTES_MAX).collect().await?.to_bytes();
        self.idle = Some(connection);
        Ok(Answer { status: head.status, headers: head.headers, body, was_resent: false })
    }
}

struct Connection {
    sender: SendRequest<Full<Bytes>>,
    /// Does the I/O, and notices when the server closes. Dropping it closes the socket.
    _driver: JoinSet<hyper::Result<()>>,
}

impl Connection {
    async fn open(dialer: &mut Dialer) -> Result<Connection, Cause> {
        let stream = TokioIo::new(dialer.dial().await?);
        let (sender, connection) = Builder::new().max_buf_size(ANSWER_BYTES_MAX).handshake(stream).await?;
        let mut driver = JoinSet::new();
        driver.spawn(connection);
        Ok(Connection { sender, _driver: driver })
    }
}
