// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests a reader and a writer on a ring laid out as libqb would create it.

use super::*;
use std::os::unix::fs::FileExt;

/// Creates the two files. A zeroed semaphore means an empty ring.
fn ring(folder: &Path, words: u32) -> String {
    let name = folder.join("qb-request-test").to_string_lossy().into_owned();
    let header = File::create(format!("{name}-header")).unwrap();
    header.set_len(8252).unwrap();
    header.write_all_at(&words.to_ne_bytes(), 8).unwrap();
    header.write_all_at(&1i32.to_ne_bytes(), 8204).unwrap();
    // glibc's flag for a process-shared semaphore.
    header.write_all_at(&128i32.to_ne_bytes(), 8216).unwrap();
    File::create(format!("{name}-data")).unwrap().set_len(u64::from(words) * 4).unwrap();
    name
}

#[test]
fn what_is_written_is_read_around_the_end_and_back() {
    let folder = tempfile::tempdir().unwrap();
    let name = ring(folder.path(), 1024);
    let (near, far) = (Ring::open(&name).unwrap(), Ring::open(&name).unwrap());
    assert!(near.is_shared());
    assert_eq!(far.read().unwrap(), None);
    for round in 0..2000usize {
        let message: Vec<u8> = (0..round * 3 % 2999).map(|byte| (byte * round) as u8).collect();
        near.write(&message).unwrap();
        near.write(b"and").unwrap();
        assert_eq!(far.read().unwrap().as_deref(), Some(&*message));
        assert_eq!(far.read().unwrap().as_deref(), Some(&b"and"[..]));
        assert_eq!(far.read().unwrap(), None);
    }
}

#[test]
fn a_full_ring_takes_nothing_until_something_was_read() {
    let folder = tempfile::tempdir().unwrap();
    let name = ring(folder.path(), 1024);
    let (near, far) = (Ring::open(&name).unwrap(), Ring::open(&name).unwrap());
    let mut written = 0;
    while near.write(&[7; 100]).is_ok() {
        written += 1;
    }
    assert_eq!(near.write(&[7; 100]).unwrap_err().kind(), io::ErrorKind::WouldBlock);
    assert!((30..=1024 * 4 / 100).contains(&written), "{written}");
    assert_eq!(far.read().unwrap().unwrap().len(), 100);
    near.write(&[8; 100]).unwrap();
    for _ in 1..written {
        assert_eq!(far.read().unwrap(), Some(vec![7; 100]));
    }
    assert_eq!(far.read().unwrap(), Some(vec![8; 100]));
    assert!(near.write(&[0; 5000]).unwrap_err().to_string().contains("larger than"));
}

#[test]
fn damage_is_an_error() {
    let folder = tempfile::tempdir().unwrap();
    let name = ring(folder.path(), 1024);
    let (near, far) = (Ring::open(&name).unwrap(), Ring::open(&name).unwrap());
    near.write(b"text").unwrap();
    let data = OpenOptions::new().write(true).open(format!("{name}-data")).unwrap();
    data.write_all_at(&u32::MAX.to_ne_bytes(), 0).unwrap();
    assert!(far.read().unwrap_err().to_string().contains("corrupt"));
    let header = OpenOptions::new().write(true).open(format!("{name}-header")).unwrap();
    header.write_all_at(&5000u32.to_ne_bytes(), 0).unwrap();
    assert!(near.write(b"text").is_err());
    header.write_all_at(&5000u32.to_ne_bytes(), 8).unwrap();
    assert!(Ring::open(&name).unwrap_err().to_string().contains("size"));
    drop((near, far));
    header.set_len(100).unwrap();
    assert!(Ring::open(&name).unwrap_err().to_string().contains("too short"));
}

#[test]
fn an_old_chunk_is_not_read_again() {
    let folder = tempfile::tempdir().unwrap();
    let name = ring(folder.path(), 1024);
    let (near, far) = (Ring::open(&name).unwrap(), Ring::open(&name).unwrap());
    // These end where the first one began.
    for _ in 0..4 {
        near.write(&[7; 1024 - CHUNK_HEADER * WORD]).unwrap();
        far.read().unwrap().unwrap();
    }
    near.header.post().unwrap();
    assert!(far.read().unwrap_err().to_string().contains("corrupt"));
}

#[test]
fn a_truncated_file_is_an_error() {
    for ending in ["header", "data"] {
        let folder = tempfile::tempdir().unwrap();
        let name = ring(folder.path(), 1024);
        let (near, far) = (Ring::open(&name).unwrap(), Ring::open(&name).unwrap());
        near.write(b"text").unwrap();
        File::create(format!("{name}-{ending}")).unwrap();
        assert!(far.read().is_err(), "{ending}");
        assert_eq!(near.write(b"text").is_err(), ending == "header");
    }
}

#[test]
fn a_damaged_semaphore_neither_blocks_nor_aborts_the_writer() {
    let folder = tempfile::tempdir().unwrap();
    let name = ring(folder.path(), 1024);
    let near = Ring::open(&name).unwrap();
    near.write(b"text").unwrap();
    // It claims waiters, and has an invalid futex flag.
    open(&RingPaths::of(&name).header).unwrap().write_all_at(&[0x33; 32], 8208).unwrap();
    near.write(b"text").unwrap();
}
