// SPDX-License-Identifier: GPL-2.0-or-later
//! ISO 8601 parse errors. Messages use Pacemaker's wording, which scripts may match.

use model::DurationProblem;

/// An ISO 8601 parse error, with the offending text and the reason.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimeError {
    /// An invalid date and time.
    #[error("{}", explained("'", .text, "'", "date/time specification", .why))]
    Date { text: String, why: TimeErrorKind },
    /// An invalid time of day or UTC offset.
    #[error("{}", explained("", .text, "", "time specification", .why))]
    Time { text: String, why: TimeErrorKind },
    /// An invalid duration.
    #[error("{}", no_duration(.text, .why))]
    Duration { text: String, why: DurationProblem },
    /// An invalid period.
    #[error("{}", explained("'", .text, "'", "time period", .why))]
    Period { text: String, why: TimeErrorKind },
    /// An invalid recurring interval.
    #[error("{}", explained("'", .text, "'", "recurring interval", .why))]
    Recurrence { text: String, why: TimeErrorKind },
}

fn explained(open: &str, text: &str, close: &str, sort: &str, why: &TimeErrorKind) -> String {
    match why {
        TimeErrorKind::Missing => format!("No ISO 8601 {sort} given"),
        TimeErrorKind::Unknown => format!("'{text}' is not a valid ISO 8601 {sort}"),
        why => format!("{open}{text}{close} is not a valid ISO 8601 {sort} because {why}"),
    }
}

fn no_duration(text: &str, why: &DurationProblem) -> String {
    match why {
        DurationProblem::Missing => "No ISO 8601 time duration given".to_owned(),
        why => format!("'{text}' is not a valid ISO 8601 time duration because {why}"),
    }
}

/// The cause of a [`TimeError`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimeErrorKind {
    /// There is no text.
    #[error("it is empty")]
    Missing,
    /// The format is not recognized.
    #[error("its format is not recognized")]
    Unknown,
    /// The year is 0 or too large.
    #[error("'{0}' is not a valid year")]
    Year(u32),
    /// Not 1 to 12.
    #[error("'{0}' is not a valid month")]
    Month(u32),
    /// The day is out of range for the month.
    #[error("'{0}' is not a valid day of the month")]
    DayOfMonth(u32),
    /// The day is out of range for the year.
    #[error("'{day}' is not a valid day of year {year} (1-{days})")]
    DayOfYear {
        day: u32,
        year: u32,
        /// The number of days in the year.
        days: i64,
    },
    /// The week is out of range for the year.
    #[error("'{week}' is not a valid week of year {year} (1-{weeks})")]
    Week {
        week: u32,
        year: u32,
        /// The number of weeks in the year.
        weeks: i64,
    },
    /// Not 1 to 7.
    #[error("'{0}' is not a valid day of the week")]
    DayOfWeek(u32),
    /// Not 0 to 23, nor 24:00:00.
    #[error("{0} is not a valid hour")]
    Hour(u32),
    /// Not 0 to 59.
    #[error("{0} is not a valid minute")]
    Minute(u32),
    /// Not 0 to 59.
    #[error("{0} is not a valid second")]
    Second(u32),
    /// Both parts of a period are durations.
    #[error("it has two durations")]
    TwoDurations,
    /// A period has only a start.
    #[error("it has no duration or ending time")]
    NoEnd,
    /// The computed start or end is not a valid date and time.
    #[error("the {0} is invalid")]
    OffTheCalendar(&'static str),
    /// The text does not have the form `R[count]/period`.
    #[error("it does not have the form R[COUNT]/PERIOD")]
    NotRecurring,
    /// A recurring interval has zero or negative length.
    #[error("its end is not after its start")]
    NotForward,
}
