// SPDX-License-Identifier: GPL-2.0-or-later
//! The time that a ticket's grant lasts, on which `crm_ticket` and the controllers agree (rule G1).
//!
//! With each grant and renewal, booth runs `crm_ticket --grant` and sets `expires` to a date by its machine's clock
//! (`pcmk_write_ticket_atomic()` in its `src/pacemaker.c`). Only that machine can turn the date into a duration.

use crate::WallTime;
use std::fmt;
use std::time::Duration;

/// The attribute of a `<ticket_state>` in which booth gives the end of the grant, in seconds since the epoch.
pub const EXPIRES: &str = "expires";
/// The attribute of a `<ticket_state>` that holds a [`Grant`].
pub const GRANT: &str = "systole-grant";
/// The attribute of a `<ticket_state>` that is `true` between a call that has only set the date, and the grant or revocation after it.
pub const DATE_ONLY: &str = "systole-date-only";
/// booth rounds its date, so that can be this much too late.
pub const ROUNDING_S: i64 = 1;

/// One grant or renewal, such as `7:1800000060:59`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grant {
    /// Tells renewals apart, whose dates can be equal after a step of the clock.
    serial: u32,
    expires_s: i64,
    /// The time that was left when it was written; 0 once a controller has revoked it.
    duration_s: u32,
}

impl Grant {
    /// Returns the grant that follows `last`. `None` if `expires` is not in the future, as for booth's manual tickets, which
    /// have the date of their last revocation and never expire (`manual_selection()` in its `src/manual.c`).
    pub fn new(last: Option<Grant>, expires: &str, now: WallTime) -> Option<Grant> {
        let expires_s: i64 = expires.parse().ok()?;
        let left_s = expires_s.checked_sub(now.secs)?.checked_sub(ROUNDING_S)?;
        let duration_s = u32::try_from(left_s).ok().filter(|&seconds| seconds > 0)?;
        Some(Grant { serial: last.map_or(1, |last| last.serial.wrapping_add(1)), expires_s, duration_s })
    }

    /// Reads it from a ticket's attributes. `None` also if another program has written `expires` since.
    pub fn read<'a>(attribute: impl Fn(&str) -> Option<&'a str>) -> Option<Grant> {
        let text = attribute(GRANT)?;
        let mut fields = text.split(':');
        let grant = Grant {
            serial: fields.next()?.parse().ok()?,
            expires_s: fields.next()?.parse().ok()?,
            duration_s: fields.next()?.parse().ok()?,
        };
        // A controller selects the ticket by these texts.
        (grant.to_string() == text && grant.expires_s.to_string() == attribute(EXPIRES)?).then_some(grant)
    }

    pub const fn expires_s(self) -> i64 {
        self.expires_s
    }

    pub fn duration(self) -> Duration {
        Duration::from_secs(self.duration_s.into())
    }

    /// Returns the record of its revocation by a controller.
    pub const fn expired(self) -> Grant {
        Grant { duration_s: 0, ..self }
    }

    /// Whether this is an older grant than another, as the CIB of a partition without booth has.
    pub const fn precedes(self, other: Grant) -> bool {
        self.serial < other.serial && self.expires_s <= other.expires_s
    }

    /// Returns the record of this grant's rest; `None` if no whole second is left.
    pub fn continued(self, left: Duration) -> Option<Grant> {
        let duration_s = u32::try_from(left.as_secs()).ok().filter(|&seconds| seconds > 0)?;
        Some(Grant { serial: self.serial.wrapping_add(1), duration_s, ..self })
    }

    pub const fn has_expired(self) -> bool {
        self.duration_s == 0
    }
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.serial, self.expires_s, self.duration_s)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: WallTime = WallTime::from_secs(1000);

    #[test]
    fn only_a_date_in_the_future_limits_a_grant() {
        assert_eq!(Grant::new(None, "1060", NOW).unwrap().to_string(), "1:1060:59");
        for expires in ["1001", "1000", "7", "0", "-9223372036854775808", "soon"] {
            assert_eq!(Grant::new(None, expires, NOW), None, "{expires}");
        }
    }

    #[test]
    fn a_renewal_with_the_same_date_is_another_grant() {
        let first = Grant::new(None, "1060", NOW);
        assert_ne!(Grant::new(first, "1060", NOW), first);
    }

    #[test]
    fn a_renewal_by_another_program_ends_the_limit() {
        let read = |expires| Grant::read(|name| Some(if name == GRANT { "1:1060:59" } else { expires }));
        assert_eq!((read("1060"), read("1090")), (Grant::new(None, "1060", NOW), None));
    }
}
