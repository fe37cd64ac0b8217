// SPDX-License-Identifier: GPL-2.0-or-later
//! Login by access key or PAM, and session expiry. The daemons handle authorization, through the CIB's ACLs.

use crate::reply::ApiError;
use hyper::StatusCode;
use nix::unistd::User;
use remote::login::{self, ADMINISTRATORS};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use watch::RunAs;

/// The idle timeout of a session.
const IDLE: Duration = Duration::from_secs(2 * 3600);
/// The maximum lifetime of a session.
const LIFE: Duration = Duration::from_secs(12 * 3600);
/// Maximum number of concurrent sessions.
const SESSIONS_MAX: usize = 1000;

/// The authentication method.
#[derive(Clone, Debug)]
pub enum Login {
    /// Local user name and password. Commands run as that user.
    Pam,
    /// The key printed at startup. Commands run as the server's user.
    Key(String),
}

/// An authenticated user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Visitor {
    /// The local user name.
    pub name: String,
    /// The identity that the user's commands run as.
    pub acts_as: RunAs,
}

/// Open sessions by token.
#[derive(Debug, Default)]
pub struct Sessions {
    open: BTreeMap<String, Session>,
}

#[derive(Debug)]
struct Session {
    visitor: Visitor,
    since: Instant,
    seen: Instant,
}

impl Sessions {
    /// Opens a session and returns its token; 503 at the session limit.
    pub fn begin(&mut self, visitor: Visitor, now: Instant) -> Result<String, ApiError> {
        self.open.retain(|_, session| session.is_open(now));
        if self.open.len() >= SESSIONS_MAX {
            let why = format!("the limit of {SESSIONS_MAX} sessions is reached");
            return Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, why));
        }
        let token = secret();
        self.open.insert(token.clone(), Session { visitor, since: now, seen: now });
        Ok(token)
    }

    /// Returns the user of an unexpired session, and resets its idle timer.
    pub fn visitor(&mut self, token: &str, now: Instant) -> Option<Visitor> {
        let session = self.open.get_mut(token).filter(|session| session.is_open(now))?;
        session.seen = now;
        Some(session.visitor.clone())
    }

    pub fn end(&mut self, token: &str) {
        self.open.remove(token);
    }
}

impl Session {
    fn is_open(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.seen) < IDLE && now.saturating_duration_since(self.since) < LIFE
    }
}

/// Generates a token: 244 random bits from the system (two UUIDs of version 4).
pub fn secret() -> String {
    format!("{}{}", uuid::Uuid::new_v4().simple(), uuid::Uuid::new_v4().simple())
}

/// Compares secrets of equal length in constant time.
fn is_same(one: &str, other: &str) -> bool {
    one.len() == other.len()
        && one.bytes().zip(other.bytes()).fold(0, |differs, (a, b)| differs | (a ^ b)) == 0
}

/// Authenticates with the access key.
pub fn by_key(expected: &str, given: &str) -> Result<Visitor, ApiError> {
    if !is_same(expected, given) {
        let why = "invalid key: use the full URL that the server printed at startup";
        return Err(ApiError::new(StatusCode::UNAUTHORIZED, why));
    }
    let user = User::from_uid(nix::unistd::geteuid()).ok().flatten();
    let name = user.map_or_else(|| nix::unistd::geteuid().to_string(), |user| user.name);
    Ok(Visitor { name, acts_as: RunAs::CurrentUser })
}

/// Authenticates a local user through PAM. May block for seconds.
pub fn by_password(name: &str, password: &str) -> Result<Visitor, ApiError> {
    let refused = |why: String| ApiError::new(StatusCode::UNAUTHORIZED, why);
    // Authenticate first, to avoid revealing which users exist.
    login::authenticate(c"systole", name, password).map_err(|error| refused(error.to_string()))?;
    let (user, administers) = login::user(name).ok_or_else(|| refused("there is no such user".into()))?;
    if !user.uid.is_root() && !administers {
        let why =
            format!("{name} is not in the group {ADMINISTRATORS}, whose members administer the cluster");
        return Err(ApiError::new(StatusCode::FORBIDDEN, why));
    }
    Ok(Visitor { acts_as: RunAs::User(user.name.clone()), name: user.name })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    #[test]
    fn a_session_ends_when_nobody_uses_it_and_in_any_case() {
        let (mut sessions, start) = (Sessions::default(), Instant::now());
        let visitor = by_key("abc", "abc").unwrap();
        let token = sessions.begin(visitor.clone(), start).unwrap();
        assert_eq!(token.len(), 64);
        let mut now = start;
        while now < start + LIFE - IDLE {
            now += IDLE - Duration::from_secs(1);
            assert_eq!(sessions.visitor(&token, now), Some(visitor.clone()));
        }
        assert_eq!(sessions.visitor(&token, start + LIFE), None);
        let token = sessions.begin(visitor.clone(), start).unwrap();
        assert_eq!(sessions.visitor(&token, start + IDLE), None);
        let token = sessions.begin(visitor, start).unwrap();
        sessions.end(&token);
        assert_eq!(sessions.visitor(&token, start), None);
    }

    #[test]
    fn only_the_whole_key_is_the_key() {
        for wrong in ["", "ab", "abd", "abcd"] {
            assert_eq!(by_key("abc", wrong).unwrap_err().status, StatusCode::UNAUTHORIZED);
        }
    }
}
