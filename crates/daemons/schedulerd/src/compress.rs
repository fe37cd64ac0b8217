// SPDX-License-Identifier: GPL-2.0-or-later
//! A bzip2 compressor that reuses the unchanged blocks of the previous input.
//!
//! Compressing a large CIB takes several times as long as scheduling it, and successive inputs are nearly equal. The
//! blocks of a bzip2 stream are independent, so each chunk of the text is compressed once and spliced into later files.
//! Concatenating whole streams would be simpler, but `BZ2_bzRead()`, which Pacemaker uses, stops after the first.
//!
//! The format is that of `BZ2_compressBlock()` in bzip2 1.0.8's `compress.c`: a header, the blocks without padding, an
//! end marker, the combined CRC, and padding to a whole byte.

use bzip2::Compression;
use bzip2::write::BzEncoder;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hasher};
use std::io::{self, Write};

/// The stream header for blocks of up to 200,000 bytes.
const HEADER: &[u8] = b"BZh2";
const END_MARKER: u128 = 0x1772_4538_5090;
/// The bits of the end marker and the CRC after it.
const TRAILER_BITS: usize = 48 + 32;

/// Smaller chunks would compress badly.
const CHUNK_BYTES_MIN: usize = 80_000;
/// The mean size of a chunk beyond the minimum.
const CHUNK_BYTES_SPREAD: u64 = 20_000;
/// The largest chunk that is certain to fit one block; see [`Block::of`].
const CHUNK_BYTES_MAX: usize = 159_000;

/// Compresses successive inputs.
#[derive(Default)]
pub(crate) struct Compressor {
    /// The blocks of the previous input, by their text.
    blocks: HashMap<Vec<u8>, Block>,
}

impl Compressor {
    /// Returns the text as one bzip2 stream.
    pub fn compress(&mut self, text: &[u8]) -> io::Result<Vec<u8>> {
        let mut previous = std::mem::take(&mut self.blocks);
        let mut stream = Bits::default();
        stream.append(HEADER, HEADER.len() * 8);
        let mut crc = 0u32;
        for chunk in chunks(text) {
            let (chunk, block) = match previous.remove_entry(chunk) {
                Some(known) => known,
                None => (chunk.to_vec(), Block::of(chunk)?),
            };
            stream.append(&block.bytes, block.bits);
            crc = crc.rotate_left(1) ^ block.crc;
            self.blocks.insert(chunk, block);
        }
        let trailer = (END_MARKER << 32 | u128::from(crc)) << (128 - TRAILER_BITS);
        stream.append(&trailer.to_be_bytes(), TRAILER_BITS);
        Ok(stream.bytes)
    }
}

/// Splits a text after lines that are chosen by their hash, so that an insertion does not move the later boundaries.
fn chunks(mut text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let is_boundary = |line: &[u8]| {
        let mut hasher = DefaultHasher::new();
        hasher.write(line);
        hasher.finish() % CHUNK_BYTES_SPREAD < line.len() as u64
    };
    std::iter::from_fn(move || {
        let longest = text.get(..CHUNK_BYTES_MAX).unwrap_or(text);
        let mut end = 0;
        for line in longest.split_inclusive(|byte| *byte == b'\n') {
            end += line.len();
            if end >= CHUNK_BYTES_MIN && is_boundary(line) {
                break;
            }
        }
        text.split_off(..end).filter(|chunk| !chunk.is_empty())
    })
}

/// A compressed block.
struct Block {
    bytes: Vec<u8>,
    /// The length of the block; the rest of `bytes` is not part of it.
    bits: usize,
    crc: u32,
}

impl Block {
    /// Compresses a chunk as a stream of one block, and strips the header and the trailer.
    fn of(chunk: &[u8]) -> io::Result<Block> {
        // Run-length encoding can add a quarter, and a block holds 19 bytes less than its nominal size (`bzlib.c`).
        // The smaller size saves memory: bzip2 allocates eight bytes for each byte of a block, used or not.
        let level = if chunk.len() * 5 / 4 + 19 < 100_000 { 1 } else { 2 };
        let mut encoder = BzEncoder::new(Vec::new(), Compression::new(level));
        encoder.write_all(chunk)?;
        let stream = encoder.finish()?;
        let block = stream.get(HEADER.len()..).and_then(|bytes| {
            // The CRC follows the block's own marker of six bytes. It is also the combined CRC of a single block.
            let crc = u32::from_be_bytes(*bytes.get(6..)?.first_chunk()?);
            let tail = u128::from_be_bytes(*bytes.last_chunk()?);
            let trailer = END_MARKER << 32 | u128::from(crc);
            let padding = (0..8).find(|padding| (tail >> padding) % (1 << TRAILER_BITS) == trailer)?;
            Some(Block { bytes: bytes.to_vec(), bits: bytes.len() * 8 - TRAILER_BITS - padding, crc })
        });
        block.ok_or_else(|| io::Error::other("bzip2 did not produce a single block (this is a bug)"))
    }
}

/// A string of bits, the most significant first.
#[derive(Default)]
struct Bits {
    bytes: Vec<u8>,
    /// The unused bits of the last byte, which are zero.
    free: usize,
}

impl Bits {
    /// Appends the first `bits` bits of `bytes`.
    fn append(&mut self, bytes: &[u8], bits: usize) {
        for (byte, at) in bytes.iter().zip((0..bits).step_by(8)) {
            let count = (bits - at).min(8);
            let byte = byte >> (8 - count) << (8 - count);
            let [first, second] = (u16::from(byte) << self.free).to_be_bytes();
            if let Some(last) = self.bytes.last_mut() {
                *last |= first;
            }
            if count > self.free {
                self.bytes.push(second);
                self.free += 8;
            }
            self.free -= count;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Read;

    /// Reads only the first stream, as Pacemaker does, and checks all CRCs.
    fn decompressed(stream: &[u8]) -> Vec<u8> {
        let mut text = Vec::new();
        bzip2::read::BzDecoder::new(stream).read_to_end(&mut text).unwrap();
        text
    }

    fn lines(count: usize) -> Vec<String> {
        (0..count).map(|n| format!("<lrm_rsc_op id=\"r{n}_last_0\" call-id=\"{}\"/>\n", n * n)).collect()
    }

    #[test]
    fn blocks_with_any_padding_are_spliced() {
        let mut paddings = [false; 8];
        for count in 0..60 {
            let text = lines(count).concat().into_bytes();
            let mut compressor = Compressor::default();
            assert_eq!(decompressed(&compressor.compress(&text).unwrap()), text);
            compressor.blocks.values().for_each(|block| paddings[block.bits % 8] = true);
        }
        assert_eq!(paddings, [true; 8]);
    }

    #[test]
    fn an_insertion_leaves_the_other_blocks_unchanged() {
        let mut lines = lines(20_000);
        let mut compressor = Compressor::default();
        let old = lines.concat().into_bytes();
        assert_eq!(decompressed(&compressor.compress(&old).unwrap()), old);
        lines.insert(3, "<nvpair name=\"target-role\" value=\"Stopped\"/>\n".to_owned());
        let new = lines.concat().into_bytes();
        assert!(chunks(&new).count() > 5);
        assert_eq!(chunks(&new).filter(|chunk| !compressor.blocks.contains_key(*chunk)).count(), 1);
        assert_eq!(decompressed(&compressor.compress(&new).unwrap()), new);
        assert_eq!(compressor.blocks.len(), chunks(&new).count(), "outdated blocks are dropped");
    }

    #[test]
    fn a_long_line_that_run_length_encoding_expands_still_fits() {
        // Each run of four bytes becomes five.
        let runs = |count: u32| (0..count).flat_map(|n| [b'a' + (n * n % 1009 % 13 * 2 + n % 2) as u8; 4]);
        for count in [19_995, 19_996, 19_997, 50_000] {
            let text: Vec<u8> = runs(count).collect();
            assert_eq!(decompressed(&Compressor::default().compress(&text).unwrap()), text);
        }
    }
}
