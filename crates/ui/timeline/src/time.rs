// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads and prints times and spans. Times are in milliseconds since the epoch.

use jiff::tz::TimeZone;
use jiff::{Timestamp, civil};
use model::Interval;
use tools::cli::Failure;

const DAY_MS: i64 = 86_400_000;

/// The value of `--since` or `--until`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Time {
    At(i64),
    Ago(i64),
}

impl Time {
    pub fn resolve(self, now_ms: i64) -> i64 {
        match self {
            Time::At(at_ms) => at_ms,
            Time::Ago(span_ms) => now_ms.saturating_sub(span_ms),
        }
        .max(0)
    }
}

pub fn parse(option: &str, text: &str) -> Result<Time, Failure> {
    let local =
        || text.parse::<civil::DateTime>().ok()?.to_zoned(TimeZone::system()).ok().map(|it| it.timestamp());
    let epoch = || Timestamp::from_second(text.strip_prefix('@')?.parse().ok()?).ok();
    let at = text.parse::<Timestamp>().ok().or_else(local).or_else(epoch);
    let time = at.map(|at| Time::At(at.as_millisecond())).or_else(|| span_ms(text).map(Time::Ago));
    time.ok_or_else(|| {
        Failure::usage(format_args!(
            "Invalid {option} '{text}' (expected a span such as 30m, 12h or 7d, a date such as '2026-01-31 13:05', or @SECONDS)"
        ))
    })
}

fn span_ms(text: &str) -> Option<i64> {
    const UNITS_MS: [(&str, i64); 7] = [
        ("s", 1000),
        ("m", 60_000),
        ("min", 60_000),
        ("h", 3_600_000),
        ("hr", 3_600_000),
        ("d", DAY_MS),
        ("w", 7 * DAY_MS),
    ];
    if text.starts_with('P') {
        return text.parse::<Interval>().ok()?.as_ms().try_into().ok();
    }
    let (count, unit) = text.split_at(text.find(|letter: char| !letter.is_ascii_digit())?);
    count.parse::<i64>().ok()?.checked_mul(UNITS_MS.iter().find(|(name, _)| *name == unit)?.1)
}

fn local(at_ms: i64, format: &str) -> String {
    let at = Timestamp::from_millisecond(at_ms).map(|at| at.to_zoned(TimeZone::system()));
    at.map_or_else(|_| at_ms.to_string(), |at| at.strftime(format).to_string())
}

/// Formats a local date and time.
pub fn date(at_ms: i64) -> String {
    local(at_ms, "%Y-%m-%d %H:%M:%S")
}

/// Formats a local time of day, with milliseconds.
pub fn clock(at_ms: i64) -> String {
    local(at_ms, "%H:%M:%S%.3f")
}

/// Formats a span, to the precision that matters at its length.
pub fn span(ms: i64) -> String {
    let ms = ms.max(0).unsigned_abs();
    match ms {
        0 => "0s".to_owned(),
        1..1000 => format!("{ms}ms"),
        1000..60_000 => format!("{}.{}s", ms / 1000, ms % 1000 / 100).replace(".0s", "s"),
        _ => Interval::from_secs(ms / 1000).readable(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_spans_or_dates() {
        for (text, time) in [
            ("90s", Time::Ago(90_000)),
            ("30m", Time::Ago(1_800_000)),
            ("7d", Time::Ago(7 * DAY_MS)),
            ("PT2H", Time::Ago(7_200_000)),
            ("@86400", Time::At(DAY_MS)),
            ("1970-01-02 01:00+01", Time::At(DAY_MS)),
        ] {
            assert_eq!(parse("--since", text).ok(), Some(time), "{text}");
        }
        assert_eq!(
            parse("", "2026-01-31").ok(),
            parse("", "2026-01-31 00:00").ok().filter(|it| matches!(it, Time::At(_)))
        );
        for bad in ["", "12", "h", "-1h", "1é", "99999999999999999d", "@x", "yesterday"] {
            assert!(parse("--since", bad).is_err(), "{bad}");
        }
    }
}
