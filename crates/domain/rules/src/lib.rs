// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule evaluation, nvpair set precedence, and ISO 8601 dates and times. See Pacemaker Explained, "Rules".
//!
//! The caller supplies the time, node attributes, resource and operation as an [`Input`]; the crate does no
//! I/O and reads no clock. An evaluation also reports when its result may next change. An invalid rule is
//! reported and treated as unsatisfied.
//!
//! ```
//! use rules::{DateTime, Input};
//!
//! let rule = xml::parse("<rule id='r'><date_expression id='d' operation='lt' end='2030-01-01'/></rule>")?;
//! let now = DateTime::from_epoch(1_700_000_000, 0); // November 2023
//! let end = DateTime::parse("2030-01-01", &now)?;
//!
//! let evaluation = rules::evaluate(&rule, &Input::at(now));
//! assert!(evaluation.is_satisfied());
//! assert_eq!(evaluation.next_change, Some(end));
//! assert!(!rules::evaluate(&rule, &Input::at(end)).is_satisfied());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod blocks;
mod check;
mod condition;
mod error;
mod input;
mod local_time;
mod number;
mod pattern;
#[cfg(test)]
mod tests;
mod time;
mod values;

pub use blocks::{Unpacked, unpack_blocks};
pub use check::{CheckRefusal, Checked, Checker};
pub use condition::{Evaluation, RuleScore, Verdict, evaluate, role_of, score_of};
pub use error::{RuleError, RuleProblem};
pub use input::{Input, Values, resolve};
pub use local_time::{LocalTime, utc_offset_s, with_utc_offset};
pub use pattern::{Pattern, PatternError, Submatches};
pub use time::{
    DateForm, DateTime, MAX_YEAR, Period, Recurrence, TimeError, TimeErrorKind, WeekDate, days_in_month,
    days_in_year, is_leap_year, weeks_in_year,
};
pub use values::{ValueType, compare_versions};
