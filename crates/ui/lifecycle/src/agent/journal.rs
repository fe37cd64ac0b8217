// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads a service's lines from this node's journal.

use super::Fault;
use super::programs::run;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;

/// The journal takes lines of 48 KiB.
const MESSAGE_CHARS_MAX: usize = 2000;
/// The number of the daemons' last lines that are searched for the service's names.
const DAEMON_LINES: &str = "--lines=20000";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Query {
    /// Matches of journalctl, any of which selects a line.
    pub matches: BTreeSet<String>,
    /// The resources' IDs, which select the lines of the cluster's daemons.
    pub names: BTreeSet<String>,
    pub count: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Line {
    /// Microseconds since the epoch.
    pub time_us: i64,
    pub source: String,
    pub message: String,
}

/// Returns the last lines, oldest first.
pub fn read(query: &Query) -> Result<Vec<Line>, Fault> {
    let matches = Vec::from_iter(query.matches.iter().flat_map(|it| ["+", it]).skip(1));
    let mut lines = BTreeSet::from_iter(journal(&format!("--lines={}", query.count), &matches)?);
    let daemons = journal(DAEMON_LINES, &["_SYSTEMD_UNIT=pacemaker.service"])?;
    lines.extend(daemons.into_iter().filter(|line| names_any(&line.message, &query.names)));
    let surplus = lines.len().saturating_sub(query.count);
    Ok(lines.into_iter().skip(surplus).collect())
}

fn journal(limit: &str, matches: &[&str]) -> Result<Vec<Line>, Fault> {
    // Without --all, a field of more than 4,096 bytes is null (journalctl(1), --output).
    let options = ["--all", "--output=json", "--output-fields=MESSAGE,SYSLOG_IDENTIFIER", limit, "--"];
    Ok(run(&[&["journalctl", "--quiet"], &options[..], matches].concat())?
        .lines()
        .filter_map(parse)
        .collect())
}

fn parse(json: &str) -> Option<Line> {
    let entry: Value = serde_json::from_str(json).ok()?;
    // A field with control characters, or that is not UTF-8, is an array of bytes.
    let text = |name| match &entry[name] {
        Value::String(text) => Some(text.clone()),
        bytes => Some(String::from_utf8_lossy(&Vec::<u8>::deserialize(bytes).ok()?).into_owned()),
    };
    Some(Line {
        time_us: text("__REALTIME_TIMESTAMP")?.parse().ok()?,
        source: text("SYSLOG_IDENTIFIER").unwrap_or_default(),
        message: text("MESSAGE")?.trim_end().chars().take(MESSAGE_CHARS_MAX).collect(),
    })
}

/// Whether a message has one of these IDs as a word, or the key of one's operation.
fn names_any(message: &str, names: &BTreeSet<String>) -> bool {
    let words = message.split(|it: char| !it.is_alphanumeric() && !"-_.".contains(it));
    words.map(|word| word.trim_end_matches('.')).any(|word| {
        names.contains(word) || word.rsplitn(3, '_').nth(2).is_some_and(|resource| names.contains(resource))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_may_be_bytes() {
        let line = parse(r#"{"__REALTIME_TIMESTAMP":"7","MESSAGE":[104,255,10]}"#).unwrap();
        assert_eq!(line, Line { time_us: 7, source: String::new(), message: "h\u{fffd}".to_owned() });
    }

    #[test]
    fn a_name_is_not_found_in_a_longer_one() {
        let names = BTreeSet::from(["web".to_owned()]);
        for (message, is_found) in [
            ("Result of start operation for web on n1: ok", true),
            ("Initiating monitor operation web_monitor_10000 on n1", true),
            ("Start web:0 (n1)", true),
            ("Result of start operation for web-ip on n1: ok", false),
            ("Initiating stop operation old_web_stop_0", false),
        ] {
            assert_eq!(names_any(message, &names), is_found, "{message}");
        }
    }
}
