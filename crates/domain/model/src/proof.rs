// SPDX-License-Identifier: GPL-2.0-or-later
//! The record of a node's last real fencing test, in its permanent attributes. [`crate::lease::Proof`] is that of its watchdog.

use crate::{OffEvidence, lease};

/// The date of the test in seconds since the epoch; 0 unless it has passed. Release 0.4.0 reads and writes only this.
pub const DATE_ATTRIBUTE: &str = "fencing-proof";
/// The rest of the record. It counts only if it agrees with the date.
pub const RECORD_ATTRIBUTE: &str = "fencing-proof-record";
/// The digest of the machine whose watchdog has last passed its test.
pub const WATCHDOG_MACHINE_ATTRIBUTE: &str = "watchdog-machine";

/// The attributes that only a real test may change.
pub const ATTRIBUTES: [&str; 6] = [
    DATE_ATTRIBUTE,
    RECORD_ATTRIBUTE,
    lease::Proof::DATE_ATTRIBUTE,
    lease::Proof::FIRED_ATTRIBUTE,
    lease::Proof::SETUP_ATTRIBUTE,
    WATCHDOG_MACHINE_ATTRIBUTE,
];

/// Limits a failure's reason, which can quote an agent.
const REASON_CHARS_MAX: usize = 300;
/// Stands for a field that is not known.
const UNKNOWN: &str = "-";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FenceTest {
    /// It is under way, or was interrupted.
    Unfinished,
    Passed(Pass),
    /// Release 0.4.0 has recorded no reason.
    Failed {
        why: Option<String>,
    },
}

/// A test that has passed. Release 0.4.0 has recorded only its date.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Pass {
    pub at_s: i64,
    /// `None` also if the fencer did not say.
    pub by: Option<OffEvidence>,
    /// The digest of the target's machine; `None` also if the target did not say.
    pub machine: Option<u64>,
    /// The digest of the settings of the target's fence devices.
    pub settings: Option<u64>,
}

impl FenceTest {
    /// Reads a node's attributes; `None` if it has never been tested.
    pub fn read<'a>(attribute: impl Fn(&str) -> Option<&'a str>) -> Option<FenceTest> {
        let at_s: i64 = attribute(DATE_ATTRIBUTE)?.parse().ok().filter(|secs| *secs >= 0)?;
        let record = attribute(RECORD_ATTRIBUTE).and_then(FenceTest::parse);
        Some(match record {
            Some(record) if record.date_s() == at_s => record,
            _ if at_s == 0 => FenceTest::Failed { why: None },
            _ => FenceTest::Passed(Pass { at_s, ..Pass::default() }),
        })
    }

    /// Returns the attributes to write, all in one change.
    pub fn to_attributes(&self) -> [(&'static str, String); 2] {
        let digest = |value: Option<u64>| value.map_or_else(|| UNKNOWN.to_owned(), |it| it.to_string());
        let record = match self {
            FenceTest::Unfinished => "unfinished".to_owned(),
            FenceTest::Passed(Pass { at_s, by, machine, settings }) => format!(
                "passed at={at_s} by={} machine={} settings={}",
                by.map_or(UNKNOWN, OffEvidence::word),
                digest(*machine),
                digest(*settings)
            ),
            FenceTest::Failed { why } => {
                let letters = why.iter().flat_map(|why| why.chars()).take(REASON_CHARS_MAX);
                format!(
                    "failed {}",
                    String::from_iter(letters.map(|it| if it.is_control() { ' ' } else { it }))
                )
            }
        };
        [(DATE_ATTRIBUTE, self.date_s().to_string()), (RECORD_ATTRIBUTE, record)]
    }

    fn date_s(&self) -> i64 {
        match self {
            FenceTest::Passed(pass) => pass.at_s,
            FenceTest::Unfinished | FenceTest::Failed { .. } => 0,
        }
    }

    /// Skips the fields of later releases.
    fn parse(record: &str) -> Option<FenceTest> {
        let (result, rest) = record.split_once(' ').unwrap_or((record, ""));
        let field = |name: &str| rest.split(' ').find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
        match result {
            "unfinished" => Some(FenceTest::Unfinished),
            "failed" => Some(FenceTest::Failed { why: (!rest.is_empty()).then(|| rest.to_owned()) }),
            "passed" => Some(FenceTest::Passed(Pass {
                at_s: field("at")?.parse().ok().filter(|secs| *secs > 0)?,
                by: field("by").and_then(OffEvidence::parse),
                machine: field("machine").and_then(|it| it.parse().ok()),
                settings: field("settings").and_then(|it| it.parse().ok()),
            })),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(date: &str, record: Option<&str>) -> Option<FenceTest> {
        FenceTest::read(|name| if name == DATE_ATTRIBUTE { Some(date) } else { record })
    }

    fn failed(why: Option<&str>) -> FenceTest {
        FenceTest::Failed { why: why.map(str::to_owned) }
    }

    #[test]
    fn records_round_trip() {
        let pass =
            Pass { at_s: 9, by: Some(OffEvidence::SbdDisk), machine: Some(u64::MAX), settings: Some(7) };
        let bare = Pass { at_s: 9, ..Pass::default() };
        let failures = [failed(Some("passed at=9")), failed(None), FenceTest::Unfinished];
        for test in [pass, bare].map(FenceTest::Passed).into_iter().chain(failures) {
            let [(_, date), (_, record)] = test.to_attributes();
            assert_eq!(read(&date, Some(&record)), Some(test));
        }
    }

    #[test]
    fn what_release_0_4_0_has_stored_is_read_and_outdates_a_record() {
        let dated = Some(FenceTest::Passed(Pass { at_s: 1_760_000_000, ..Pass::default() }));
        for record in [None, Some("passed at=9 by=device machine=1 settings=2"), Some("failed x"), Some("?")]
        {
            assert_eq!(read("1760000000", record), dated, "{record:?}");
        }
        for record in [None, Some("passed at=9 by=device machine=1 settings=2"), Some("passed at=0")] {
            assert_eq!(read("0", record), Some(failed(None)), "{record:?}");
        }
        assert_eq!([read("soon", None), read("-1", None), FenceTest::read(|_| None)], [None, None, None]);
    }

    #[test]
    fn a_reason_is_one_limited_line() {
        let [_, (_, record)] = failed(Some(&"ä\n".repeat(999))).to_attributes();
        assert!(!record.contains('\n') && record.chars().count() == "failed ".len() + REASON_CHARS_MAX);
    }
}
