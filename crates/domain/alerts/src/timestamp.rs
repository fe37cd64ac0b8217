// SPDX-License-Identifier: GPL-2.0-or-later
//! Implements `timestamp-format`: `strftime` patterns, and `%6N` for fractional seconds.

use rules::DateTime;

const DAYS: [&str; 7] = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];
const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

/// Formats a timestamp; `None` if the result is empty.
pub(super) fn format(pattern: &str, time: &DateTime, micros: u32) -> Option<String> {
    let mut text = String::with_capacity(pattern.len() * 2);
    let mut rest = pattern;
    while let Some(place) = rest.find('%') {
        text.push_str(&rest[..place]);
        let after = &rest[place + 1..];
        let flags = after.len() - after.trim_start_matches(['_', '-', '0', '^', '#', 'E', 'O', ':']).len();
        let digits =
            after[flags..].len() - after[flags..].trim_start_matches(|c: char| c.is_ascii_digit()).len();
        let (modifiers, specifier) = (&after[..flags + digits], after[flags + digits..].chars().next());
        let Some(specifier) = specifier else {
            text.push_str(&rest[place..]);
            rest = "";
            break;
        };
        rest = &after[flags + digits + specifier.len_utf8()..];
        if specifier == 'N' {
            // Without a width, `%N` prints nothing, as in Pacemaker.
            let width = modifiers.trim_start_matches('0').parse::<usize>().unwrap_or(0).min(6);
            text.push_str(&format!("{micros:06}")[..width]);
            continue;
        }
        match part(specifier, time) {
            Some(part) => text.push_str(&with_flags(part, &modifiers[..flags])),
            None => {
                text.push('%');
                text.push_str(modifiers);
                text.push(specifier);
            }
        }
    }
    text.push_str(rest);
    Some(text).filter(|text| !text.is_empty())
}

/// The value of one conversion specifier, before flags apply.
struct Part {
    text: String,
    /// The value, width and default padding of a numeric field.
    number: Option<(i64, usize, char)>,
}

fn with_flags(part: Part, flags: &str) -> String {
    let text = match part.number {
        Some((number, width, usual)) => match flags.chars().rev().find(|flag| "_-0".contains(*flag)) {
            Some('-') => number.to_string(),
            Some('_') => format!("{number:width$}"),
            Some(_) => format!("{number:0width$}"),
            None if usual == '0' => format!("{number:0width$}"),
            None => format!("{number:width$}"),
        },
        None => part.text,
    };
    if flags.contains('^') { text.to_uppercase() } else { text }
}

fn part(specifier: char, time: &DateTime) -> Option<Part> {
    let (year, month, day) = time.calendar();
    let (hour, minute, second) = time.time_of_day();
    let (week, (_, ordinal)) = (time.week_date(), time.ordinal());
    let name = |names: &[&'static str], number: i64| {
        let place = usize::try_from(number - 1).unwrap_or(0);
        names.get(place).copied().unwrap_or_default()
    };
    let text = |text: &str| Some(Part { text: text.to_owned(), number: None });
    let filled = |number: i64, width: usize, with: char| {
        Some(Part { text: String::new(), number: Some((number, width, with)) })
    };
    let whole = |pattern: &str| text(&format(pattern, time, 0).unwrap_or_default());
    let hour12 = (hour + 11) % 12 + 1;
    let sunday_first = week.weekday % 7;
    match specifier {
        'a' => text(&name(&DAYS, week.weekday)[..3]),
        'A' => text(name(&DAYS, week.weekday)),
        'b' | 'h' => text(&name(&MONTHS, month)[..3]),
        'B' => text(name(&MONTHS, month)),
        'c' => whole("%a %b %e %H:%M:%S %Y"),
        'C' => filled(year / 100, 2, '0'),
        'd' => filled(day, 2, '0'),
        'D' | 'x' => whole("%m/%d/%y"),
        'e' => filled(day, 2, ' '),
        'F' => whole("%Y-%m-%d"),
        'g' => filled(week.year % 100, 2, '0'),
        'G' => filled(week.year, 1, '0'),
        'H' => filled(hour, 2, '0'),
        'I' => filled(hour12, 2, '0'),
        'j' => filled(ordinal, 3, '0'),
        'k' => filled(hour, 2, ' '),
        'l' => filled(hour12, 2, ' '),
        'm' => filled(month, 2, '0'),
        'M' => filled(minute, 2, '0'),
        'n' => text("\n"),
        'p' => text(if hour < 12 { "AM" } else { "PM" }),
        'P' => text(if hour < 12 { "am" } else { "pm" }),
        'r' => whole("%I:%M:%S %p"),
        'R' => whole("%H:%M"),
        's' => filled(time.epoch_s(), 1, '0'),
        'S' => filled(second, 2, '0'),
        't' => text("\t"),
        'T' | 'X' => whole("%H:%M:%S"),
        'u' => filled(week.weekday, 1, '0'),
        'U' => filled((ordinal + 6 - sunday_first) / 7, 2, '0'),
        'V' => filled(week.week, 2, '0'),
        'w' => filled(sunday_first, 1, '0'),
        'W' => filled((ordinal + 7 - week.weekday) / 7, 2, '0'),
        'y' => filled(year % 100, 2, '0'),
        'Y' => filled(year, 1, '0'),
        'z' => text(&offset(time, "")),
        'Z' if time.offset_s() == 0 => text("UTC"),
        'Z' => text(&offset(time, ":")),
        '%' => text("%"),
        _ => None,
    }
}

fn offset(time: &DateTime, between: &str) -> String {
    let offset_s = time.offset_s();
    let (sign, minutes) = (if offset_s < 0 { '-' } else { '+' }, offset_s.abs() / 60);
    format!("{sign}{:02}{between}{:02}", minutes / 60, minutes % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(pattern: &str, secs: i64) -> String {
        format(pattern, &DateTime::from_epoch(secs, 3600), 12_345).unwrap_or_default()
    }

    #[test]
    fn patterns_are_those_of_strftime() {
        // Saturday, 2026-01-03 00:04:05 +01:00.
        const MOMENT: i64 = 1_767_395_045;
        for (pattern, text) in [
            ("%H:%M:%S.%06N", "00:04:05.012345"),
            ("%3N|%N|%9N", "012||012345"),
            ("%a %A %b %B %h", "Sat Saturday Jan January Jan"),
            ("%c", "Sat Jan  3 00:04:05 2026"),
            ("%F %T %z %Z", "2026-01-03 00:04:05 +0100 +01:00"),
            ("%e|%-d|%_d|%d|%j|%I|%l|%p", " 3|3| 3|03|003|12|12|AM"),
            ("%G-W%V-%u %g %U %W %w %C%y", "2026-W01-6 26 00 00 6 2026"),
            ("%s %^a 100%% %Q %", "1767395045 SAT 100% %Q %"),
            ("é%Hé", "é00é"),
        ] {
            assert_eq!(at(pattern, MOMENT), text, "{pattern}");
        }
        assert_eq!(format("%N", &DateTime::from_epoch(0, 0), 5), None);
    }
}
