// SPDX-License-Identifier: GPL-2.0-or-later
//! Scans WAL that a real PostgreSQL has written.

use super::*;
use crate::server::control::Control;
use dev_support::Postgresql;
use std::os::unix::fs::FileExt as _;
use std::time::{Duration, Instant};

/// Records that cross pages and segments, and a switch. Each is followed by a look at its end.
const STATEMENTS: [&str; 4] = [
    "pg_logical_emit_message(false, 'p', 'short')",
    "pg_logical_emit_message(false, 'p', repeat('x', 2500000))",
    "pg_switch_wal()",
    "pg_logical_emit_message(false, 'p', repeat('y', 20000))",
];

struct Written {
    folder: tempfile::TempDir,
    first: Position,
    /// The end of each of the [`STATEMENTS`].
    ends: Vec<Lsn>,
}

impl Written {
    fn new() -> Option<Written> {
        let (postgresql, folder) = (Postgresql::installed()?, tempfile::tempdir().unwrap());
        postgresql.take(folder.path()).unwrap();
        let run = |name: &str, arguments: &[&str], input: String| {
            let file = tempfile::tempfile().unwrap();
            file.write_all_at(input.as_bytes(), 0).unwrap();
            dev_support::output(
                postgresql.program(name).env("PGDATA", folder.path()).stdin(file).args(arguments),
            )
            .unwrap()
        };
        run("initdb", &["--no-sync", "--wal-segsize=1"], String::new());
        let first = Control::read(folder.path()).unwrap().checkpoint;
        let input = STATEMENTS.map(|call| format!("SELECT {call} AS lsn\n")).concat();
        let output = run("postgres", &["--single", "-F", "-c", "wal_keep_size=1GB", "postgres"], input);
        let ends =
            output.split("lsn = \"").skip(1).map(|rest| rest.split('"').next().unwrap().parse().unwrap());
        Some(Written { first, ends: ends.collect(), folder })
    }

    fn wal(&self) -> Wal {
        Wal::list(self.folder.path()).unwrap()
    }

    fn end(&self, limit: Lsn) -> Position {
        let (wal, deadline) = (self.wal(), Instant::now() + Duration::from_secs(3600));
        let mut scan = Scan::at(&wal, self.first).unwrap();
        assert!(scan.advance(&wal, limit, deadline));
        scan.end()
    }

    fn overwrite(&self, timeline: Timeline, lsn: u64, bytes: &[u8]) {
        let file = std::fs::File::options().write(true).open(self.wal().segment_file((lsn >> 20, timeline)));
        file.unwrap().write_all_at(bytes, lsn % (1 << 20)).unwrap();
    }
}

const ALL: Lsn = Lsn(u64::MAX);

#[test]
fn the_scan_ends_with_the_last_whole_record() {
    let Some(written) = Written::new() else { return };
    let [short, long, _, last] = written.ends[..] else { panic!("{:?}", written.ends) };
    let shutdown = Control::read(written.folder.path()).unwrap();
    assert!(shutdown.is_shut_down && shutdown.checkpoint.lsn >= last);
    assert_eq!(written.end(ALL), Scan::at(&written.wal(), shutdown.checkpoint).unwrap().end());
    assert_eq!([last, long, Lsn(long.0 - 1)].map(|limit| written.end(limit).lsn), [last, long, short]);
    written.overwrite(1, last.0 - 100, b"z");
    assert_eq!(written.end(ALL).lsn, Lsn(long.0.next_multiple_of(1 << 20)));
    written.overwrite(1, short.0, &[0xFF; 24]);
    assert_eq!(written.end(ALL).lsn, short);
}

#[test]
fn a_later_timeline_counts_from_its_first_record_on() {
    let Some(written) = Written::new() else { return };
    let (wal, fork, on_first) = (written.wal(), written.ends[3], written.end(ALL));
    std::fs::write(wal.history_file(2), "# Skipped\n").unwrap();
    std::fs::write(wal.history_file(3), format!("1\t{fork}\tno recovery target specified\n")).unwrap();
    assert_eq!(written.end(ALL), on_first);
    std::fs::copy(wal.segment_file((fork.0 >> 20, 1)), wal.segment_file((fork.0 >> 20, 3))).unwrap();
    assert_eq!(written.end(ALL), Position { timeline: 3, ..on_first });
    assert_eq!(written.wal().forks(3), [Position { timeline: 1, lsn: fork }]);
    // A receiver streams the new timeline's first segment from its start, so it can lack what the old one has.
    written.overwrite(3, fork.0 - 10_000, &[0; 20_000]);
    assert_eq!(written.end(ALL), on_first);
}

/// A rewind or a promotion with archiving can leave only the new timeline's file of the segment with the fork.
#[test]
fn a_record_continues_in_the_next_timelines_first_segment() {
    let Some(written) = Written::new() else { return };
    let (wal, fork, on_first) = (written.wal(), written.ends[1], written.end(ALL));
    std::fs::write(wal.history_file(2), format!("1\t{fork}\tno recovery target specified\n")).unwrap();
    for number in fork.0 >> 20..=on_first.lsn.0 >> 20 {
        std::fs::rename(wal.segment_file((number, 1)), wal.segment_file((number, 2))).unwrap();
    }
    assert_eq!(written.end(ALL), Position { timeline: 2, ..on_first });
}
