// SPDX-License-Identifier: GPL-2.0-or-later
//! Fuzzes a shared-memory ring whose peer changes and truncates its files. An intact ring must be a queue; a damaged one
//! may fail, but must not crash or yield more than it holds.

use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use sys::{Ring, RingPaths};

const MESSAGE_SIZE: u32 = 4000;

pub fn run(data: &[u8]) {
    let result = play(data);
    assert!(result.is_ok(), "{result:?}");
}

/// Each step of the input is an operation, a position or length, and a word.
fn play(input: &[u8]) -> io::Result<()> {
    let paths = RingPaths::of("fuzz");
    let (header, data) = (tempfile::tempfile()?, tempfile::tempfile()?);
    let ring = Ring::create(&paths, MESSAGE_SIZE, |path| {
        if path == paths.header { &header } else { &data }.try_clone()
    })?;
    let (header_bytes, capacity) = (header.metadata()?.len(), data.metadata()?.len());
    // `None` after any damage.
    let mut expected = Some(VecDeque::new());
    for [operation, low, high, word @ ..] in input.as_chunks::<7>().0 {
        let number = u16::from_le_bytes([*low, *high]);
        let put = |file: &File, offset: u64| file.write_all_at(word, offset & !3);
        match operation % 8 {
            0 | 1 => {
                let mut message = word.repeat(usize::from(number).div_ceil(word.len()));
                message.truncate(number.into());
                match (ring.write(&message), &mut expected) {
                    (Ok(()), Some(queue)) => queue.push_back(message),
                    (Err(_), Some(queue)) => assert!(!queue.is_empty() || u32::from(number) > MESSAGE_SIZE),
                    (_, None) => {}
                }
            }
            2 | 3 => match &mut expected {
                Some(queue) => assert_eq!(ring.read()?, queue.pop_front()),
                None => assert!(
                    ring.read().ok().flatten().is_none_or(|message| (message.len() as u64) < capacity)
                ),
            },
            damage => {
                expected = None;
                match damage {
                    // The numbers are at both ends of the header, and paths between them.
                    4 => put(&header, (header_bytes - 48 + u64::from(number % 64)) % header_bytes)?,
                    5 => put(&data, u64::from(number) % capacity)?,
                    6 => header.set_len(number.into())?,
                    _ => data.set_len(number.into())?,
                }
            }
        }
    }
    Ok(())
}
