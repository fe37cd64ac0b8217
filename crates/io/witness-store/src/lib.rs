// SPDX-License-Identifier: GPL-2.0-or-later
//! The client of a witness: one small record with compare-and-swap, on `systole witness serve` or in an S3 bucket.
//!
//! Every future may be dropped. A write that was dropped, or has failed with anything but [`Error::Conflict`], may still take effect.

mod address;
mod bucket;
mod dial;
mod link;
mod proof;
#[cfg(test)]
mod tests;
pub mod wire;

pub use address::{Address, Kind};
use bucket::Bucket;
use hyper::header::{AUTHORIZATION, ETAG, HeaderName, HeaderValue, IF_MATCH, IF_NONE_MATCH};
use hyper::{Method, StatusCode};
// Only selects a back end of `url`.
use idna_adapter as _;
use link::{Answer, Link, Request};
use model::witness::Place;
use std::time::Duration;
use tls::Trust;
use wire::RECORD_BYTES_MAX;

/// The limit for one call, connecting included. Callers in a hurry set their own.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How much of a server's explanation is shown.
const REASON_CHARS_MAX: usize = 200;

/// Names a record's content. A bucket derives it from the bytes, so it comes back if they do.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Version(pub String);

/// No text contains the secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Nothing was written, because the record is not as expected, or another write was under way.
    #[error("the record has changed meanwhile")]
    Conflict,
    /// The settings or the record cannot work; nothing was sent.
    #[error("{0}")]
    Invalid(String),
    #[error("no answer from {server}: {reason}")]
    Unreachable { server: String, reason: String },
    #[error("the witness has refused the request with status {status}: {reason}")]
    Refused { status: u16, reason: String },
    #[error("unexpected answer from the witness: {0}")]
    Unexpected(&'static str),
    /// A write was sent again and refused, perhaps because of its own first copy. A read tells.
    #[error("the connection broke during a write, which may have taken effect")]
    Uncertain,
    #[error("this store cannot be a witness: {0}")]
    Unsound(&'static str),
}

#[derive(Clone)]
enum Backend {
    Systole { authorization: HeaderValue },
    Bucket(Bucket),
}

/// One record, and a connection to it that is kept between calls.
pub struct Store {
    address: Address,
    backend: Backend,
    secret: String,
    link: Link,
}

impl Store {
    /// Checks the settings. It may read the system's authorities, and does not connect.
    pub fn new(place: &Place) -> Result<Store, Error> {
        let address = Address::of_record(&place.url)?;
        let backend = match address.kind() {
            Kind::Systole => Backend::Systole { authorization: wire::authorization(&place.secret)? },
            Kind::Bucket => Backend::Bucket(Bucket::new(&address, &place.secret)?),
        };
        let connector = place.certificate.parse().and_then(|trust: Trust| trust.connector());
        let connector = connector
            .map_err(|why| Error::Invalid(format!("cannot check the witness's certificate: {why}")))?;
        let link = Link::new(&address, connector)?;
        Ok(Store { address, backend, secret: place.secret.clone(), link })
    }

    /// Sets the time without an acknowledgement after which a later connection counts as broken. It must exceed a round trip.
    pub fn set_silence(&mut self, silence: Duration) {
        self.link.set_silence(silence);
    }

    /// Returns `None` if the store says that there is no record.
    pub async fn read(&mut self) -> Result<Option<(Vec<u8>, Version)>, Error> {
        let answer = self.call(Method::GET, None, &[]).await?;
        match answer.status {
            StatusCode::OK if answer.body.len() > RECORD_BYTES_MAX => {
                Err(Error::Unexpected("the record is too large"))
            }
            StatusCode::OK => Ok(Some((answer.body.to_vec(), version(&answer)?))),
            _ if self.is_absent(&answer) => Ok(None),
            _ => Err(self.refusal(&answer)),
        }
    }

    /// Replaces the record if it has the `expected` version, or with `None` creates it if there is none.
    pub async fn write(&mut self, bytes: &[u8], expected: Option<&Version>) -> Result<Version, Error> {
        if bytes.len() > RECORD_BYTES_MAX {
            return Err(Error::Invalid(format!("a record has at most {RECORD_BYTES_MAX} bytes")));
        }
        let condition = match expected {
            None => (IF_NONE_MATCH, "*"),
            Some(Version(tag)) if wire::is_tag(tag) => (IF_MATCH, tag.as_str()),
            // No record has such a version, and a store might take it for "any".
            Some(_) => return Err(Error::Conflict),
        };
        let answer = self.call(Method::PUT, Some(condition), bytes).await?;
        // S3's API reference, PutObject: 412 for a failed condition, and 409 if another operation overlaps.
        let is_conflict = match answer.status {
            StatusCode::OK => return version(&answer),
            StatusCode::PRECONDITION_FAILED => true,
            StatusCode::CONFLICT => bucket::is_race(&answer),
            _ => expected.is_some() && self.is_absent(&answer),
        };
        Err(match is_conflict {
            true if answer.was_resent => Error::Uncertain,
            true => Error::Conflict,
            false => self.refusal(&answer),
        })
    }

    /// Succeeds also if there is no record.
    pub async fn delete(&mut self) -> Result<(), Error> {
        let answer = self.call(Method::DELETE, None, &[]).await?;
        if answer.status.is_success() || self.is_absent(&answer) {
            Ok(())
        } else {
            Err(self.refusal(&answer))
        }
    }

    /// Has our own server accept only this store's key, and `next` beside it. Repeating that changes nothing.
    ///
    /// # Errors
    /// If it is a bucket, cannot be reached or refuses.
    pub async fn set_keys(&mut self, next: Option<&str>) -> Result<(), Error> {
        if self.address.kind() == Kind::Bucket {
            return Err(Error::Invalid("a bucket's keys are made by its provider".into()));
        }
        let answer = self.call(Method::POST, None, next.unwrap_or_default().as_bytes()).await?;
        match answer.status {
            StatusCode::NO_CONTENT => Ok(()),
            StatusCode::BAD_REQUEST => {
                Err(Error::Unexpected("it cannot change a key, which needs Systole 0.5 there"))
            }
            _ => Err(self.refusal(&answer)),
        }
    }

    /// Shows on a scratch record that the store refuses a stale write and a second creation, and that one of racing writes wins.
    pub async fn prove(&mut self) -> Result<(), Error> {
        let scratch = self.address.scratch();
        proof::run(|| Store {
            address: scratch.clone(),
            backend: self.backend.clone(),
            secret: self.secret.clone(),
            link: self.link.another(),
        })
        .await
    }

    async fn call(
        &mut self,
        method: Method,
        condition: Option<(HeaderName, &str)>,
        body: &[u8],
    ) -> Result<Answer, Error> {
        let mut request = Request::new(method, condition, body)?;
        let exchange = async {
            match &mut self.backend {
                Backend::Systole { authorization } => {
                    request.headers.insert(AUTHORIZATION, authorization.clone());
                    let target =
                        if request.method == Method::POST { wire::keys_target } else { wire::target };
                    let answer = self.link.send(&target(&self.address), &request).await?;
                    match answer.headers.contains_key(wire::MARK) {
                        true => Ok(answer),
                        false => Err(Error::Unexpected("the server is not that of Systole")),
                    }
                }
                Backend::Bucket(bucket) => bucket.send(&mut self.link, &self.address, &request).await,
            }
        };
        let answer = tokio::time::timeout(TIMEOUT, exchange).await;
        answer.unwrap_or_else(|_| Err(self.link.unreachable(format_args!("timed out after {TIMEOUT:?}"))))
    }

    fn is_absent(&self, answer: &Answer) -> bool {
        answer.status == StatusCode::NOT_FOUND
            && (self.address.kind() == Kind::Systole || bucket::is_missing_key(answer))
    }

    fn refusal(&self, answer: &Answer) -> Error {
        let reason = match self.address.kind() {
            Kind::Systole => String::from_utf8_lossy(&answer.body).into_owned(),
            Kind::Bucket => bucket::reason(answer),
        };
        // The text goes into a node attribute, and a server might quote the request.
        let secret = self.secret.split_once(':').map_or(&*self.secret, |(_, secret)| secret);
        let reason = reason.replace(secret, model::secret::MASK);
        let reason = reason.trim().chars().filter(|letter| !letter.is_control()).take(REASON_CHARS_MAX);
        Error::Refused { status: answer.status.as_u16(), reason: reason.collect() }
    }
}

fn version(answer: &Answer) -> Result<Version, Error> {
    let tag = answer.headers.get(ETAG).and_then(|tag| tag.to_str().ok()).filter(|tag| wire::is_tag(tag));
    tag.map(|tag| Version(tag.to_owned())).ok_or(Error::Unexpected("it has no strong ETag"))
}
