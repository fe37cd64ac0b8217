// SPDX-License-Identifier: GPL-2.0-or-later
//! The limits on what the compressed files in one report may unpack to, all together.

use crate::stream::{EXPANSION_MAX, Stream, decompressed};
use std::cell::Cell;
use std::io::{self, Read};

/// The bytes by which the files may expand more than real documents do. This stops bombs long before the total.
const EXCESS_BYTES_MAX: u64 = 256 << 20;

pub struct Budget {
    bytes_max: u64,
    bytes: Cell<u64>,
    excess_bytes: Cell<u64>,
}

impl Budget {
    pub const fn new(bytes_max: u64) -> Budget {
        Budget { bytes_max, bytes: Cell::new(0), excess_bytes: Cell::new(0) }
    }

    /// Like [`decompressed`], but reading fails once the budget is spent. A plain file costs nothing.
    pub fn decompressed<'a>(&'a self, source: impl Read + 'a) -> io::Result<Stream<'a>> {
        self.check()?;
        Ok(decompressed(source)?.charged_to(self))
    }

    /// Fails if the budget is spent. That refuses the report, whereas one bad file is only skipped.
    pub fn check(&self) -> io::Result<()> {
        let limit = if self.bytes.get() > self.bytes_max {
            format!("the limit of {} MiB", self.bytes_max >> 20)
        } else if self.excess_bytes.get() > EXCESS_BYTES_MAX {
            format!("{} MiB at over {EXPANSION_MAX} times their size", EXCESS_BYTES_MAX >> 20)
        } else {
            return Ok(());
        };
        Err(io::Error::other(format!(
            "its compressed files unpack to more than {limit}; unpack it, and name a part"
        )))
    }

    pub(crate) fn charge(&self, bytes: u64, excess_bytes: u64) -> io::Result<()> {
        self.bytes.set(self.bytes.get() + bytes);
        self.excess_bytes.set(self.excess_bytes.get() + excess_bytes);
        self.check()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Compression, read_bounded};

    #[test]
    fn only_compressed_files_count_towards_the_total() {
        let (budget, plain) = (Budget::new(25_000), [b'x'; 10_000]);
        let packed = Compression::Gzip.compress(&plain).unwrap();
        let read =
            |file: &[u8]| budget.decompressed(file).and_then(|text| read_bounded(text, 1 << 20)).is_ok();
        assert_eq!(
            [&plain[..], &packed, &packed, &plain, &packed].map(read),
            [true, true, true, true, false]
        );
        assert!(budget.check().is_err());
    }
}
