// SPDX-License-Identifier: GPL-2.0-or-later
//! What the client and `systole witness serve` agree on.
//!
//! It is HTTP/1.1 over TLS: `GET`, `PUT` and `DELETE` of `/v1/NAME/RECORD`, with the cluster's key as a bearer token. A `PUT` needs
//! `If-Match` or `If-None-Match: *` (RFC 9110, section 13). A refusal has its reason as plain text.
//!
//! A `POST` of `/v1/NAME/keys` leaves the cluster two keys: the one that it has shown, and the one in the body, if there is any.

use crate::{Address, Error};
use hyper::header::{HeaderName, HeaderValue};

pub const DEFAULT_PORT: u16 = 5414;
pub const RECORD_BYTES_MAX: usize = 1024;
pub const NAME_BYTES_MAX: usize = 100;
const TAG_BYTES_MAX: usize = 200;
pub const PREFIX: &str = "/v1";
pub const KEYS: &str = "keys";
/// 128 bits in hexadecimal.
pub const KEY_BYTES_MIN: usize = 32;
/// Every answer has this header, so that another server's 404 is not taken for a missing record.
pub const MARK: HeaderName = HeaderName::from_static("systole-witness");
/// Part of the name of each scratch record.
pub const SCRATCH: &str = ".proof-";

/// Whether a cluster or a record may have this name, which is then safe in a path, a URL and a shell.
pub fn is_name(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.chars().all(is_name_letter)
}

pub(crate) fn is_name_letter(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_' | '.')
}

/// Whether an ETag names one version: it is neither weak, nor a list, nor `*`. Some stores omit the quotes.
pub(crate) fn is_tag(tag: &str) -> bool {
    (1..=TAG_BYTES_MAX).contains(&tag.len())
        && !tag.starts_with("W/")
        && tag.bytes().all(|byte| byte.is_ascii_graphic() && !matches!(byte, b'*' | b','))
}

pub(crate) fn target(address: &Address) -> String {
    format!("{PREFIX}{}", address.url().path())
}

pub(crate) fn keys_target(address: &Address) -> String {
    let (cluster, _record) = address.url().path().rsplit_once('/').unwrap_or_default();
    format!("{PREFIX}{cluster}/{KEYS}")
}

pub(crate) fn authorization(key: &str) -> Result<HeaderValue, Error> {
    let value = HeaderValue::from_str(&format!("Bearer {key}")).ok().filter(|_| is_name(key));
    let mut value =
        value.ok_or_else(|| Error::Invalid("the key is not one that a witness has given out".into()))?;
    value.set_sensitive(true);
    Ok(value)
}
