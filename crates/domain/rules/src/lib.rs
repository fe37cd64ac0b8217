// SPDX-License-Identifier: GPL-2.0-or-later
//! Rule evaluation, nvpair set precedence, and ISO 8601 dates and times. See Pacemaker Explained, "Rules".
//!
//! The caller supplies the time, node attributes, resource and operation as an [`Input`]; the crate does no
//! I/O and reads no clock. An evaluation also reports when its result may next change. An invalid rule is
//! reported and treated as unsatisfied.

mod blocks;
mod check;
mod condition;
mod error;
mod input;
mod number;
mod pattern;
mod time;
mod values;

pub use blocks::{Unpacked, unpack_blocks};
pub use check::{CheckRefusal, Checked, Checker};
pub use condition::{Evaluation, RuleScore, Verdict, evaluate, role_of, score_of};
pub use error::{RuleError, RuleProblem};
pub use input::{Input, Values, resolve};
pub use pattern::{Pattern, PatternError, Submatches};
pub use time::{
    DateForm, DateTime, MAX_YEAR, Period, Recurrence, TimeError, TimeErrorKind, WeekDate, days_in_month,
    days_in_year, is_leap_year, weeks_in_year,
};
pub use values::{ValueType, compare_versions};
