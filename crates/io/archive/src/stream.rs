// SPDX-License-Identifier: GPL-2.0-or-later
//! Compression by gzip, bzip2 and xz.

use crate::Budget;
use std::cell::Cell;
use std::fs::File;
use std::io::{self, BufReader, Cursor, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::rc::Rc;

/// The memory of the xz decoder, in KiB. `xz -9` needs 65 MiB.
const XZ_MEMORY_MAX_KIB: u32 = 128 << 10;
/// The xz preset for writing. The default of 6 needs 94 MiB, and gains little on a CIB.
const XZ_PRESET: u32 = 2;
/// The compression ratio that a real document stays below. A run of one byte exceeds 1,000 even with gzip.
pub(crate) const EXPANSION_MAX: u64 = 500;
/// The length of the longest magic number, that of xz.
const MAGIC_BYTES: u64 = 6;
/// The length of [`Stream::start`]: enough for a tar header, or for the first lines of a text.
const START_BYTES: u64 = 4096;
const PIECE_BYTES: usize = 1 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    Gzip,
    Bzip2,
    Xz,
}

impl Compression {
    /// Recognises the magic number at the start of a file.
    pub fn of(start: &[u8]) -> Option<Compression> {
        match start {
            [0x1f, 0x8b, ..] => Some(Compression::Gzip),
            [b'B', b'Z', b'h', ..] => Some(Compression::Bzip2),
            [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Some(Compression::Xz),
            _ => None,
        }
    }

    pub fn compress(self, bytes: &[u8]) -> io::Result<Vec<u8>> {
        match self {
            Compression::Gzip => {
                let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
                encoder.write_all(bytes)?;
                encoder.finish()
            }
            Compression::Bzip2 => {
                let mut encoder = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::best());
                encoder.write_all(bytes)?;
                encoder.finish()
            }
            Compression::Xz => {
                let options = lzma_rust2::XzOptions::with_preset(XZ_PRESET);
                let mut encoder = lzma_rust2::XzWriter::new(Vec::new(), options)?;
                encoder.write_all(bytes)?;
                encoder.finish()
            }
        }
    }
}

/// Decompressed content, whose start can be examined before it is read.
pub struct Stream<'a> {
    compression: Option<Compression>,
    start: Cursor<Vec<u8>>,
    rest: Box<dyn Read + 'a>,
    /// The bytes taken from the source.
    consumed: Rc<Cell<u64>>,
    /// The bytes given to the reader.
    produced: u64,
    budget: Option<&'a Budget>,
}

/// A reader that counts its bytes.
struct Counted<R>(R, Rc<Cell<u64>>);

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).inspect(|count| self.1.set(self.1.get() + *count as u64))
    }
}

/// The xz decoder, with its refusal of a large dictionary in a user's terms.
struct Xz<R>(R);

impl<R: Read> Read for Xz<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| match error.kind() {
            io::ErrorKind::OutOfMemory => io::Error::other(format!(
                "needs more than the limit of {} MiB of memory to unpack; unpack it with 'xz -d'",
                XZ_MEMORY_MAX_KIB >> 10
            )),
            _ => error,
        })
    }
}

impl<'a> Stream<'a> {
    pub(crate) fn charged_to(self, budget: &'a Budget) -> Stream<'a> {
        Stream { budget: self.compression.map(|_| budget), ..self }
    }

    /// Returns `None` if the source is not compressed.
    pub fn compression(&self) -> Option<Compression> {
        self.compression
    }

    /// Returns the first 4 KiB of the content, or all of a shorter one.
    pub fn start(&self) -> &[u8] {
        self.start.get_ref()
    }

    /// Reads to the end, or fails after `limit` bytes. Compressed content that has expanded no more than a real document
    /// by then may go on to `plausible_limit`, so that only bombs are stopped early.
    pub fn read_document(mut self, limit: u64, plausible_limit: u64) -> io::Result<Vec<u8>> {
        let mut pieces = read_pieces(&mut self, limit)?;
        if self.produced < limit {
            return Ok(pieces.concat());
        }
        let is_plausible = self.compression.is_some() && self.consumed.get() >= limit / EXPANSION_MAX;
        let more = if is_plausible { plausible_limit.saturating_sub(limit) } else { 0 };
        pieces.extend(read_pieces(&mut self, more)?);
        ensure_end(self, limit + more).map(|()| pieces.concat())
    }

    /// Recognises a POSIX or GNU tar archive by its first header.
    pub fn is_tar(&self) -> bool {
        matches!(self.start().get(257..265), Some(b"ustar\x0000" | b"ustar  \0"))
    }
}

impl Read for Stream<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = match self.start.read(buffer)? {
            0 => self.rest.read(buffer)?,
            count => count,
        };
        self.produced += count as u64;
        if let Some(budget) = self.budget {
            let excess = self.produced.saturating_sub(self.consumed.get().saturating_mul(EXPANSION_MAX));
            budget.charge(count as u64, excess.min(count as u64))?;
        }
        Ok(count)
    }
}

/// Decompresses gzip, bzip2 or xz, and passes anything else through. Fails if the start cannot be read.
pub fn decompressed<'a>(mut source: impl Read + 'a) -> io::Result<Stream<'a>> {
    // A pipe may deliver the magic number in pieces.
    let magic = read_start(&mut source, MAGIC_BYTES)?;
    let compression = Compression::of(&magic);
    let consumed = Rc::new(Cell::new(0));
    let source = BufReader::new(Counted(Cursor::new(magic).chain(source), Rc::clone(&consumed)));
    let mut rest: Box<dyn Read + 'a> = match compression {
        Some(Compression::Gzip) => Box::new(flate2::bufread::MultiGzDecoder::new(source)),
        Some(Compression::Bzip2) => Box::new(bzip2::bufread::MultiBzDecoder::new(source)),
        Some(Compression::Xz) => {
            Box::new(Xz(lzma_rust2::XzReader::new_mem_limit(source, true, XZ_MEMORY_MAX_KIB)))
        }
        None => Box::new(source),
    };
    let start = read_start(&mut rest, START_BYTES)?;
    if (start.len() as u64) < START_BYTES {
        // A terminal would wait for a second end of file.
        rest = Box::new(io::empty());
    }
    Ok(Stream { compression, start: Cursor::new(start), rest, consumed, produced: 0, budget: None })
}

fn read_start(source: impl Read, length: u64) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    source.take(length).read_to_end(&mut start)?;
    Ok(start)
}

/// Reads up to `length` bytes. A single growing buffer would need twice as much memory before its content is refused.
fn read_pieces(source: impl Read, length: u64) -> io::Result<Vec<Vec<u8>>> {
    let (mut source, mut pieces) = (source.take(length), Vec::new());
    loop {
        let mut piece = Vec::with_capacity(PIECE_BYTES);
        let count = source.by_ref().take(PIECE_BYTES as u64).read_to_end(&mut piece)?;
        pieces.push(piece);
        if count < PIECE_BYTES {
            return Ok(pieces);
        }
    }
}

/// Opens a regular file. A FIFO or device is refused, since reading one could block or never end.
pub fn open(path: &Path) -> io::Result<File> {
    let file = File::options().read(true).custom_flags(nix::libc::O_NONBLOCK).open(path)?;
    if file.metadata()?.is_file() { Ok(file) } else { Err(io::Error::other("not a regular file")) }
}

/// Reads to the end, or fails after `limit` bytes.
pub fn read_bounded(mut source: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let bytes = read_start(&mut source, limit)?;
    if bytes.len() as u64 == limit {
        ensure_end(source, limit)?;
    }
    Ok(bytes)
}

/// Reads the byte beyond the limit apart, because it could double the buffer.
fn ensure_end(source: impl Read, limit: u64) -> io::Result<()> {
    if read_start(source, 1)?.is_empty() {
        return Ok(());
    }
    Err(io::Error::other(format!("unpacks to more than the limit of {} MiB", limit >> 20)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_real_document_may_be_larger_than_a_bomb() {
        let read = |text: &[u8], plausible_limit| {
            let packed = Compression::Bzip2.compress(text).unwrap();
            decompressed(packed.as_slice()).unwrap().read_document(1 << 16, plausible_limit).is_ok()
        };
        let real: String = (0..10_000).map(|number| format!("<a id='{number}'/>")).collect();
        assert!(read(real.as_bytes(), 1 << 20) && !read(real.as_bytes(), 1 << 17));
        assert!(read(&[b' '; 1 << 16], 1 << 20) && !read(&[b' '; 1 << 17], 1 << 20));
    }
}
