// SPDX-License-Identifier: GPL-2.0-or-later
//! Who has logged in.
//!
//! Decides: who may log in, how long that holds, how many there may be. Given: names, passwords, keys. Leaves to others: whether
//! the password is right (PAM), and what the user may do (the daemons, by the CIB's ACLs).

use crate::reply::Refusal;
use hyper::StatusCode;
use nix::unistd::User;
use remote::login::{self, ADMINISTRATORS};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use watch::As;

/// Who is not heard of for so long has to log in again,
const IDLE: Duration = Duration::from_secs(2 * 3600);
/// and everybody after so long.
const LIFE: Duration = Duration::from_secs(12 * 3600);
/// There are no more at a time.
const SESSIONS_MAX: usize = 1000;

/// How people log in.
#[derive(Clone, Debug)]
pub enum Login {
    /// With their names and passwords on this machine. What they do is done as them.
    Pam,
    /// With the key that was printed when the page was started. What they do is done as whoever started it.
    Key(String),
}

/// Somebody who has logged in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Visitor {
    /// Their name on this machine.
    pub name: String,
    /// As whom their changes are made.
    pub acts_as: As,
}

/// All who have.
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
    /// Begins one; what it is known by.
    pub fn begin(&mut self, visitor: Visitor, now: Instant) -> Result<String, Refusal> {
        self.open.retain(|_, session| session.is_open(now));
        if self.open.len() >= SESSIONS_MAX {
            let why = format!("{SESSIONS_MAX} people have logged in: that is all there may be");
            return Err(Refusal::new(StatusCode::SERVICE_UNAVAILABLE, why));
        }
        let token = secret();
        self.open.insert(token.clone(), Session { visitor, since: now, seen: now });
        Ok(token)
    }

    /// Whose it is.
    pub fn visitor(&mut self, token: &str, now: Instant) -> Option<Visitor> {
        let session = self.open.get_mut(token).filter(|session| session.is_open(now))?;
        session.seen = now;
        Some(session.visitor.clone())
    }

    /// Ends it.
    pub fn end(&mut self, token: &str) {
        self.open.remove(token);
    }
}

impl Session {
    fn is_open(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.seen) < IDLE && now.saturating_duration_since(self.since) < LIFE
    }
}

/// A word that nobody can guess: 244 random bits from the system (two UUIDs of version 4).
pub fn secret() -> String {
    format!("{}{}", uuid::Uuid::new_v4().simple(), uuid::Uuid::new_v4().simple())
}

/// Whether two secrets are the same, in a time that does not say how far they are.
fn is_same(one: &str, other: &str) -> bool {
    one.len() == other.len()
        && one.bytes().zip(other.bytes()).fold(0, |differs, (a, b)| differs | (a ^ b)) == 0
}

/// Lets somebody in who has the key.
pub fn by_key(expected: &str, given: &str) -> Result<Visitor, Refusal> {
    if !is_same(expected, given) {
        let why = "this is not the key: take the whole address that was printed when the page was started";
        return Err(Refusal::new(StatusCode::UNAUTHORIZED, why));
    }
    let user = User::from_uid(nix::unistd::geteuid()).ok().flatten();
    let name = user.map_or_else(|| nix::unistd::geteuid().to_string(), |user| user.name);
    Ok(Visitor { name, acts_as: As::Ourselves })
}

/// Lets a user of this machine in. It may take seconds.
pub fn by_password(name: &str, password: &str) -> Result<Visitor, Refusal> {
    let refused = |why: String| Refusal::new(StatusCode::UNAUTHORIZED, why);
    // Whether there is such a user is only said to who has the password.
    login::authenticate(c"systole", name, password).map_err(|error| refused(error.to_string()))?;
    let (user, administers) = login::user(name).ok_or_else(|| refused("there is no such user".into()))?;
    if !user.uid.is_root() && !administers {
        let why =
            format!("{name} is not in the group {ADMINISTRATORS}, whose members administer the cluster");
        return Err(Refusal::new(StatusCode::FORBIDDEN, why));
    }
    Ok(Visitor { acts_as: As::User(user.name.clone()), name: user.name })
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
