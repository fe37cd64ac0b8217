// SPDX-License-Identifier: GPL-2.0-or-later
//! Sessions, which end by expiry or with their accounts, and the login by access key.

use crate::password::PasswordLogins;
use crate::reply::ApiError;
use hyper::StatusCode;
use remote::login::{Accounts, Grant, RECHECK_INTERVAL, RECHECK_TIMEOUT};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Mutex, Semaphore};
use watch::RunAs;

/// The idle timeout of a session.
const IDLE: Duration = Duration::from_secs(2 * 3600);
/// The maximum lifetime of a session.
const LIFE: Duration = Duration::from_secs(12 * 3600);
/// Maximum number of concurrent sessions.
const SESSIONS_MAX: usize = 1000;
/// Maximum number of concurrent checks of accounts.
const RECHECKS_MAX: usize = 4;

/// The authentication method.
pub enum Login {
    /// Local user name and password. Commands run as that user.
    Pam(PasswordLogins),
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

/// The account behind a login by password.
#[derive(Debug)]
pub struct Proof {
    grant: Grant,
    accounts: Arc<dyn Accounts>,
    /// The start of the last successful check. Locked during a check, so that concurrent requests share it.
    checked: Mutex<Instant>,
}

impl Proof {
    pub fn new(grant: Grant, accounts: Arc<dyn Accounts>, checked: Instant) -> Proof {
        Proof { grant, accounts, checked: Mutex::new(checked) }
    }

    pub fn visitor(&self) -> Visitor {
        let name = self.grant.account.name.clone();
        Visitor { acts_as: RunAs::User(name.clone()), name }
    }
}

/// Checks accounts again while their sessions are in use.
#[derive(Debug)]
pub struct Rechecks {
    interval: Duration,
    turns: Arc<Semaphore>,
}

impl Default for Rechecks {
    fn default() -> Rechecks {
        Rechecks::every(RECHECK_INTERVAL)
    }
}

impl Rechecks {
    pub fn every(interval: Duration) -> Rechecks {
        Rechecks { interval, turns: Arc::new(Semaphore::new(RECHECKS_MAX)) }
    }

    pub fn interval(&self) -> Duration {
        self.interval
    }

    /// Returns the reason why the session must end, if it must; 503 if a check is due and has no result in time.
    pub async fn check(&self, proof: &Arc<Proof>) -> Result<Result<(), String>, ApiError> {
        let check = async {
            let mut checked = proof.checked.lock().await;
            let now = Instant::now();
            if now.saturating_duration_since(*checked) < self.interval {
                return Some(Ok(()));
            }
            // The thread holds the turn, because it may outlast the timeout.
            let (proof, turn) = (Arc::clone(proof), Arc::clone(&self.turns).acquire_owned().await.ok()?);
            let result = tokio::task::spawn_blocking(move || (proof.grant.check(&*proof.accounts), turn).0)
                .await
                .ok()?;
            Some(result.map(|()| *checked = now))
        };
        let late = || {
            ApiError::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "the account could not be checked: try again shortly",
            )
        };
        tokio::time::timeout(RECHECK_TIMEOUT, check).await.ok().flatten().ok_or_else(late)
    }
}

/// Open sessions by token.
#[derive(Debug, Default)]
pub struct Sessions {
    open: BTreeMap<String, Session>,
}

#[derive(Debug)]
struct Session {
    visitor: Visitor,
    /// `None` after a login by key.
    proof: Option<Arc<Proof>>,
    since: Instant,
    seen: Instant,
}

impl Sessions {
    /// Opens a session and returns its token; 503 at the session limit.
    pub fn begin(
        &mut self,
        visitor: Visitor,
        proof: Option<Proof>,
        now: Instant,
    ) -> Result<String, ApiError> {
        self.open.retain(|_, session| session.is_open(now));
        if self.open.len() >= SESSIONS_MAX {
            let why = format!("the limit of {SESSIONS_MAX} sessions is reached");
            return Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, why));
        }
        let token = secret();
        self.open
            .insert(token.clone(), Session { visitor, proof: proof.map(Arc::new), since: now, seen: now });
        Ok(token)
    }

    /// Returns the user of an unexpired session, and resets its idle timer.
    pub fn visitor(&mut self, token: &str, now: Instant) -> Option<(Visitor, Option<Arc<Proof>>)> {
        let session = self.open.get_mut(token).filter(|session| session.is_open(now))?;
        session.seen = now;
        Some((session.visitor.clone(), session.proof.clone()))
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
pub fn is_same(one: &str, other: &str) -> bool {
    one.len() == other.len()
        && one.bytes().zip(other.bytes()).fold(0, |differs, (a, b)| differs | (a ^ b)) == 0
}

/// Authenticates with the access key.
pub fn by_key(expected: &str, given: &str) -> Result<Visitor, ApiError> {
    if !is_same(expected, given) {
        let why = "invalid key: use the full URL that the server printed at startup";
        return Err(ApiError::new(StatusCode::UNAUTHORIZED, why));
    }
    Ok(Visitor { name: watch::current_user(), acts_as: RunAs::CurrentUser })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    #[test]
    fn a_session_ends_when_nobody_uses_it_and_in_any_case() {
        let (mut sessions, start) = (Sessions::default(), Instant::now());
        let visitor = by_key("abc", "abc").unwrap();
        let token = sessions.begin(visitor.clone(), None, start).unwrap();
        assert_eq!(token.len(), 64);
        let mut now = start;
        while now < start + LIFE - IDLE {
            now += IDLE - Duration::from_secs(1);
            assert_eq!(sessions.visitor(&token, now).map(|(visitor, _)| visitor), Some(visitor.clone()));
        }
        assert_eq!(sessions.visitor(&token, start + LIFE).map(|(visitor, _)| visitor), None);
        let token = sessions.begin(visitor.clone(), None, start).unwrap();
        assert_eq!(sessions.visitor(&token, start + IDLE).map(|(visitor, _)| visitor), None);
        let token = sessions.begin(visitor, None, start).unwrap();
        sessions.end(&token);
        assert_eq!(sessions.visitor(&token, start).map(|(visitor, _)| visitor), None);
    }

    #[test]
    fn only_the_whole_key_is_the_key() {
        for wrong in ["", "ab", "abd", "abcd"] {
            assert_eq!(by_key("abc", wrong).unwrap_err().status, StatusCode::UNAUTHORIZED);
        }
    }
}
