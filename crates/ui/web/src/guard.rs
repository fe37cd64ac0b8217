// SPDX-License-Identifier: GPL-2.0-or-later
//! Cross-site request checks and per-address rate limits.

use crate::proxy::{PublicUrl, host_name};
use crate::reply::ApiError;
use hyper::header::{HOST, HeaderMap, ORIGIN};
use hyper::{Method, StatusCode};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

/// On loopback, rejects a `Host` that is neither a loopback name nor that of a proxy's `public` URL, to prevent DNS
/// rebinding.
pub fn check_host(
    headers: &HeaderMap,
    only_loopback: bool,
    public: Option<&PublicUrl>,
) -> Result<(), ApiError> {
    let host = host(headers);
    if only_loopback && !is_loopback(host) && !public.is_some_and(|url| url.is_host(host)) {
        let why = "this server accepts only loopback host names: use http://127.0.0.1 or http://localhost, \
                   or name a proxy with --public-url";
        return Err(ApiError::new(StatusCode::FORBIDDEN, why));
    }
    Ok(())
}

/// Rejects cross-site requests, and those that [`check_host`] rejects.
///
/// Browsers identify the requesting page (`Sec-Fetch-Site`, `Origin`: <https://www.w3.org/TR/fetch-metadata/>,
/// <https://fetch.spec.whatwg.org/#origin-header>). The origin of a proxy's `public` URL is accepted too.
pub fn check_origin(
    method: &Method,
    headers: &HeaderMap,
    only_loopback: bool,
    public: Option<&PublicUrl>,
) -> Result<(), ApiError> {
    check_host(headers, only_loopback, public)?;
    let value = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let host = host(headers);
    let elsewhere = ApiError::new(StatusCode::FORBIDDEN, "cross-site requests are not allowed");
    let site = value("sec-fetch-site");
    let opens_page = *method == Method::GET && value("sec-fetch-mode") == Some("navigate");
    if !matches!(site, None | Some("same-origin" | "none")) && !opens_page {
        return Err(elsewhere);
    }
    match headers.get(ORIGIN) {
        None => Ok(()),
        Some(origin) => {
            let origin = origin.to_str().unwrap_or_default();
            let of_us = origin.split_once("://").is_some_and(|(_, named)| named.eq_ignore_ascii_case(host));
            if of_us || public.is_some_and(|url| url.is_origin(origin)) { Ok(()) } else { Err(elsewhere) }
        }
    }
}

fn host(headers: &HeaderMap) -> &str {
    headers.get(HOST).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// Returns whether `Host` is `localhost` or a loopback address.
fn is_loopback(host: &str) -> bool {
    let name = host_name(host);
    name.eq_ignore_ascii_case("localhost")
        || name.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// A token bucket's burst size and refill rate per second.
#[derive(Clone, Copy, Debug)]
pub struct Rate {
    pub burst: f64,
    pub per_second: f64,
}

/// The limit for all requests.
pub const REQUESTS: Rate = Rate { burst: 600.0, per_second: 60.0 };
/// The limit for logins, low enough to prevent password guessing.
pub const LOGINS: Rate = Rate { burst: 8.0, per_second: 0.1 };
/// Maximum number of tracked addresses.
const KNOWN_MAX: usize = 10_000;

/// Token buckets by client address.
#[derive(Debug, Default)]
pub struct Rates {
    left: BTreeMap<IpAddr, (f64, Instant)>,
}

impl Rates {
    /// Takes one token; 429 if there is none.
    pub fn take(&mut self, address: IpAddr, rate: Rate, now: Instant) -> Result<(), ApiError> {
        if self.left.len() >= KNOWN_MAX && !self.left.contains_key(&address) {
            // Full buckets can be dropped.
            let refill = Duration::from_secs_f64(rate.burst / rate.per_second);
            self.left.retain(|_, (_, since)| now.saturating_duration_since(*since) < refill);
            if self.left.len() >= KNOWN_MAX {
                return Err(too_often(1.0));
            }
        }
        let (left, since) = self.left.entry(address).or_insert((rate.burst, now));
        *left =
            (*left + now.saturating_duration_since(*since).as_secs_f64() * rate.per_second).min(rate.burst);
        *since = now;
        if *left < 1.0 {
            return Err(too_often((1.0 - *left) / rate.per_second));
        }
        *left -= 1.0;
        Ok(())
    }
}

fn too_often(wait: f64) -> ApiError {
    let why = format!("too many requests: try again in {} s", wait.ceil());
    ApiError::new(StatusCode::TOO_MANY_REQUESTS, why)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    fn headers(all: &[(&'static str, &str)]) -> HeaderMap {
        all.iter()
            .map(|(name, value)| (hyper::header::HeaderName::from_static(name), value.parse().unwrap()))
            .collect()
    }

    #[test]
    fn other_sites_pages_are_refused() {
        let post =
            |all: &[(&'static str, &str)]| check_origin(&Method::POST, &headers(all), true, None).is_ok();
        assert!(post(&[("host", "127.0.0.1:8080"), ("origin", "http://127.0.0.1:8080")]));
        assert!(post(&[("host", "localhost"), ("sec-fetch-site", "same-origin")]));
        assert!(post(&[("host", "[::1]:80")]), "programs do not say where they come from");
        assert!(!post(&[("host", "127.0.0.1:8080"), ("origin", "http://127.0.0.1:9090")]));
        assert!(!post(&[("host", "127.0.0.1:8080"), ("origin", "null")]));
        assert!(!post(&[("host", "127.0.0.1:8080"), ("sec-fetch-site", "cross-site")]));
        assert!(!post(&[("host", "evil.example:8080"), ("origin", "http://evil.example:8080")]));
        assert!(!post(&[("host", "127.0.0.1.evil.example")]));
        assert!(!post(&[]));
        let is_external = headers(&[("host", "node1.example"), ("origin", "https://node1.example")]);
        assert!(check_origin(&Method::POST, &is_external, false, None).is_ok());
        // A link on another site may open the page, and no more than that.
        let link = headers(&[
            ("host", "localhost"),
            ("sec-fetch-site", "cross-site"),
            ("sec-fetch-mode", "navigate"),
        ]);
        assert!(check_origin(&Method::GET, &link, true, None).is_ok());
        assert!(check_origin(&Method::POST, &link, true, None).is_err());
    }

    #[test]
    fn a_share_is_used_up_and_grows_again() {
        let (mut rates, now) = (Rates::default(), Instant::now());
        let one: IpAddr = "10.0.0.1".parse().unwrap();
        for _ in 0..8 {
            rates.take(one, LOGINS, now).unwrap();
        }
        assert!(rates.take(one, LOGINS, now).unwrap_err().why.ends_with("try again in 10 s"));
        assert!(rates.take("10.0.0.2".parse().unwrap(), LOGINS, now).is_ok());
        assert!(rates.take(one, LOGINS, now + Duration::from_secs(10)).is_ok());
    }

    #[test]
    fn no_crowd_makes_us_remember_more_than_we_can() {
        let (mut rates, now) = (Rates::default(), Instant::now());
        for number in 0..=u32::try_from(KNOWN_MAX).unwrap() {
            let _ = rates.take(IpAddr::V4(number.into()), LOGINS, now);
        }
        assert_eq!(rates.left.len(), KNOWN_MAX);
        assert!(rates.take("::1".parse().unwrap(), LOGINS, now + Duration::from_secs(100)).is_ok());
        assert_eq!(rates.left.len(), 1);
    }
}
