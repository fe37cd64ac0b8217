// SPDX-License-Identifier: GPL-2.0-or-later
//! Answers one request: checks its key, its rate and its size, and applies it to the cluster's records.

use crate::gate::Pass;
use crate::rate::{self, Rate};
use crate::records::{Operation, Outcome, RECORDS_MAX, Records};
use crate::{Folder, lock};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::{Body, Bytes, Incoming};
use hyper::header::{AUTHORIZATION, CONNECTION, ETAG, HeaderValue, IF_MATCH, IF_NONE_MATCH};
use hyper::{Method, Request, Response, StatusCode};
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::task::spawn_blocking;
use witness_store::wire::{KEY_BYTES_MIN, KEYS, MARK, PREFIX, RECORD_BYTES_MAX, is_name};

/// A failed disk fails every request.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

struct Cluster {
    rate: Rate,
    records: Arc<tokio::sync::Mutex<Records>>,
}

pub(crate) struct Service {
    folder: Folder,
    /// Those that have shown their key.
    clusters: Mutex<BTreeMap<String, Cluster>>,
    last_logged: Mutex<Option<Instant>>,
}

enum Refusal {
    Malformed,
    WrongKey,
    WeakKey,
    TooOften,
    TooLarge,
    Disk(io::Error),
}

impl From<io::Error> for Refusal {
    fn from(error: io::Error) -> Refusal {
        Refusal::Disk(error)
    }
}

impl Service {
    pub(crate) fn new(folder: Folder) -> Service {
        Service { folder, clusters: Mutex::default(), last_logged: Mutex::default() }
    }

    pub(crate) async fn answer(&self, request: Request<Incoming>, pass: &Pass) -> Response<Full<Bytes>> {
        match self.handle(request, pass).await {
            Ok(Outcome::Found { version, bytes }) => tagged(&version, bytes),
            Ok(Outcome::Written { version }) => tagged(&version, Vec::new()),
            Ok(Outcome::Deleted | Outcome::KeysSet) => response(StatusCode::NO_CONTENT, ""),
            Ok(Outcome::Absent) => response(StatusCode::NOT_FOUND, "no such record"),
            Ok(Outcome::Conflict) => {
                response(StatusCode::PRECONDITION_FAILED, "the record is not as expected")
            }
            Ok(Outcome::TooMany) => response(
                StatusCode::INSUFFICIENT_STORAGE,
                format!("a cluster has at most {RECORDS_MAX} records"),
            ),
            // The connection stays, since a new one would cost us more.
            Err(Refusal::TooOften) => response(
                StatusCode::TOO_MANY_REQUESTS,
                format!("a cluster may send {} requests per second", rate::PER_SECOND),
            ),
            Err(Refusal::Malformed) => {
                last(StatusCode::BAD_REQUEST, "expected GET, DELETE or a conditional PUT of /v1/NAME/RECORD")
            }
            // The same for an unknown name, so that strangers learn none.
            Err(Refusal::WrongKey) => last(StatusCode::FORBIDDEN, "the key is wrong, or has been revoked"),
            Err(Refusal::WeakKey) => last(
                StatusCode::UNPROCESSABLE_ENTITY,
                format!("a key has at least {KEY_BYTES_MIN} letters and digits"),
            ),
            Err(Refusal::TooLarge) => {
                last(StatusCode::PAYLOAD_TOO_LARGE, format!("a record has at most {RECORD_BYTES_MAX} bytes"))
            }
            Err(Refusal::Disk(error)) => {
                self.log(&error);
                last(StatusCode::INTERNAL_SERVER_ERROR, format!("cannot use its files: {}", error.kind()))
            }
        }
    }

    async fn handle(&self, request: Request<Incoming>, pass: &Pass) -> Result<Outcome, Refusal> {
        let path = request.uri().path().strip_prefix(PREFIX).and_then(|path| path.strip_prefix('/'));
        let names = path.and_then(|path| path.split_once('/'));
        let names = names.filter(|(cluster, record)| is_name(cluster) && is_name(record));
        let (cluster, record) = names.map(|(a, b)| (a.to_owned(), b.to_owned())).ok_or(Refusal::Malformed)?;
        let key = request.headers().get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        let key = key.and_then(|value| value.strip_prefix("Bearer ")).ok_or(Refusal::WrongKey)?.to_owned();
        let (folder, name, shown) = (self.folder.clone(), cluster.clone(), key.clone());
        if !on_disk(move || folder.has_key(&name, &shown)).await? {
            return Err(Refusal::WrongKey);
        }
        pass.renew(&cluster);
        // Only now, or a stranger could use up the cluster's rate.
        let records = self.charge(cluster.clone())?;
        if request.method() == Method::POST && record == KEYS {
            let (next, folder) = (next_key(request.into_body()).await?, self.folder.clone());
            // Under the lock, no request can bring back a key that another has just dropped.
            let turn = records.lock_owned().await;
            let is_set =
                on_disk(move || folder.set_keys(&cluster, &key, next.as_deref()).inspect(|_| drop(turn)));
            return if is_set.await? { Ok(Outcome::KeysSet) } else { Err(Refusal::WrongKey) };
        }
        let operation = operation(request).await?;
        // The thread holds the lock, so it lasts even if the client hangs up.
        let mut records = records.lock_owned().await;
        Ok(on_disk(move || records.apply(&record, operation)).await?)
    }

    fn charge(&self, name: String) -> Result<Arc<tokio::sync::Mutex<Records>>, Refusal> {
        let (records, mut clusters) = (self.folder.records(&name)?, lock(&self.clusters));
        let cluster = clusters
            .entry(name)
            .or_insert_with(|| Cluster { rate: Rate::default(), records: Arc::new(records.into()) });
        cluster.rate.admits(Instant::now()).then(|| Arc::clone(&cluster.records)).ok_or(Refusal::TooOften)
    }

    fn log(&self, error: &io::Error) {
        let mut last = lock(&self.last_logged);
        if last.is_none_or(|last| last.elapsed() > LOG_INTERVAL) && writeln!(io::stderr(), "{error}").is_ok()
        {
            *last = Some(Instant::now());
        }
    }
}

async fn on_disk<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    spawn_blocking(work).await?
}

async fn operation(request: Request<Incoming>) -> Result<Operation, Refusal> {
    let (head, body) = request.into_parts();
    let header = |name| head.headers.get(name).map(|value| value.to_str().unwrap_or_default());
    let expected = match (&head.method, header(IF_MATCH), header(IF_NONE_MATCH)) {
        (&Method::GET, None, None) => return Ok(Operation::Read),
        (&Method::DELETE, None, None) => return Ok(Operation::Delete),
        (&Method::PUT, Some(tag), None) => Some(tag.trim_matches('"').to_owned()),
        (&Method::PUT, None, Some("*")) => None,
        _ => return Err(Refusal::Malformed),
    };
    Ok(Operation::Write { expected, bytes: content(body).await? })
}

async fn next_key(body: Incoming) -> Result<Option<String>, Refusal> {
    match String::from_utf8(content(body).await?) {
        Ok(key) if key.is_empty() => Ok(None),
        Ok(key) if is_name(&key) && key.len() >= KEY_BYTES_MIN => Ok(Some(key)),
        _ => Err(Refusal::WeakKey),
    }
}

async fn content(body: Incoming) -> Result<Vec<u8>, Refusal> {
    if body.size_hint().lower() > RECORD_BYTES_MAX as u64 {
        return Err(Refusal::TooLarge);
    }
    // If the connection has broken instead, nobody reads the answer.
    let body = Limited::new(body, RECORD_BYTES_MAX).collect().await.map_err(|_| Refusal::TooLarge)?;
    Ok(body.to_bytes().to_vec())
}

fn response(status: StatusCode, body: impl Into<Bytes>) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    response.headers_mut().insert(MARK, HeaderValue::from_static("1"));
    response
}

fn tagged(version: &str, bytes: Vec<u8>) -> Response<Full<Bytes>> {
    let mut response = response(StatusCode::OK, bytes);
    response.headers_mut().extend(HeaderValue::from_str(&format!("\"{version}\"")).map(|tag| (ETAG, tag)));
    response
}

/// An answer after which the connection is closed.
fn last(status: StatusCode, body: impl Into<Bytes>) -> Response<Full<Bytes>> {
    let mut response = response(status, body);
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    response
}
