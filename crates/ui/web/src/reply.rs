// SPDX-License-Identifier: GPL-2.0-or-later
//! HTTP responses: complete bodies, streams and errors.

use crate::bodies::Refusal;
use hyper::body::{Body, Bytes, Frame, SizeHint};
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderName, HeaderValue, SET_COOKIE};
use hyper::{Response, StatusCode};
use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::sync::mpsc::Receiver;

/// A response body.
#[derive(Debug)]
pub enum Content {
    /// A complete body; `None` once sent.
    Whole(Option<Bytes>),
    /// A stream that ends when its sender is dropped.
    Stream(Receiver<Bytes>),
}

impl Body for Content {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        match self.get_mut() {
            Content::Whole(bytes) => Poll::Ready(bytes.take().map(|bytes| Ok(Frame::data(bytes)))),
            Content::Stream(pieces) => {
                pieces.poll_recv(context).map(|piece| piece.map(|piece| Ok(Frame::data(piece))))
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        matches!(self, Content::Whole(None))
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Content::Whole(bytes) => {
                SizeHint::with_exact(bytes.as_ref().map_or(0, |bytes| bytes.len() as u64))
            }
            Content::Stream(_) => SizeHint::default(),
        }
    }
}

/// A handler's response.
#[derive(Debug)]
pub struct Reply {
    pub status: StatusCode,
    pub kind: &'static str,
    pub content: Content,
    pub cookie: Option<String>,
}

pub const JSON: &str = "application/json";

impl Reply {
    /// Creates a 200 response with content type `kind`.
    pub fn whole(kind: &'static str, text: impl Into<Bytes>) -> Reply {
        Reply { status: StatusCode::OK, kind, content: Content::Whole(Some(text.into())), cookie: None }
    }

    pub fn json(text: impl Into<Bytes>) -> Reply {
        Reply::whole(JSON, text)
    }

    pub fn of(body: &impl serde::Serialize) -> Reply {
        Reply::json(serde_json::to_string(body).unwrap_or_default())
    }

    pub fn into_response(self) -> Response<Content> {
        let is_stream = matches!(self.content, Content::Stream(_));
        let mut response = Response::new(self.content);
        *response.status_mut() = self.status;
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(self.kind));
        headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
        if is_stream {
            // nginx would hold events back; see `proxy_buffering` in its `ngx_http_proxy_module`.
            headers.insert("x-accel-buffering", HeaderValue::from_static("no"));
        }
        for (name, value) in SAFE {
            headers.insert(HeaderName::from_static(name), HeaderValue::from_static(value));
        }
        // We generate the cookie's name and token, so it is always a valid header value.
        if let Some(cookie) = self.cookie.and_then(|cookie| HeaderValue::from_str(&cookie).ok()) {
            headers.insert(SET_COOKIE, cookie);
        }
        response
    }
}

/// Security headers for every response.
const SAFE: [(&str, &str); 4] = [
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    ("referrer-policy", "no-referrer"),
    ("cross-origin-resource-policy", "same-origin"),
];

/// An error response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    pub status: StatusCode,
    pub why: String,
}

impl ApiError {
    pub fn new(status: StatusCode, why: impl Into<String>) -> ApiError {
        ApiError { status, why: why.into() }
    }

    /// Creates a 400 response.
    pub fn bad_request(why: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::BAD_REQUEST, why)
    }

    pub fn no_session() -> ApiError {
        ApiError::new(StatusCode::UNAUTHORIZED, "log in first")
    }

    pub fn busy() -> ApiError {
        ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "the server is busy: try again shortly")
    }
}

impl From<ApiError> for Reply {
    fn from(refusal: ApiError) -> Reply {
        Reply { status: refusal.status, ..Reply::of(&Refusal { error: refusal.why, question: None }) }
    }
}
