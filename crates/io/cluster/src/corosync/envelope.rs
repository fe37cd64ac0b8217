// SPDX-License-Identifier: GPL-2.0-or-later
//! Pacemaker's header for CPG messages: destination, sender, length and compression. It has 592 bytes in every
//! release since 1.1.
//!
//! The sender's identity comes from Corosync; only the node name may be taken from the header.

use bzip2::read::{BzDecoder, BzEncoder};
use model::NodeName;
use std::io::Read;

/// The header size in bytes.
const HEADER: usize = 592;
/// Pacemaker compresses payloads of at least this many bytes, but accepts larger uncompressed ones (tried with 2.1.5).
const COMPRESS_FROM: usize = 131_072;
/// Larger ones stay uncompressed while a copy for each node of the ring adds up to less than this. Sending them is faster than bzip2.
const UNCOMPRESSED_TOTAL_MAX: usize = 1 << 20;
/// The largest payload that is sent or accepted, far above any known CIB.
pub const TEXT_BYTES_MAX: usize = model::limits::DOCUMENT_BYTES_MAX;

// Field offsets in the header.
const SIZE: usize = 8;
const ERROR: usize = 16;
const NUMBER: usize = 24;
const IS_COMPRESSED: usize = 28;
const HOST: usize = 32;
const SENDER: usize = 308;
const TEXT_BYTES: usize = 584;
const COMPRESSED_BYTES: usize = 588;
// Field offsets within `HOST` and `SENDER`.
const PID: usize = 4;
const NAME_LENGTH: usize = 16;
const NAME: usize = 20;
const NAME_MAX: usize = 256;

/// Longer node names are truncated in an envelope.
pub const NAME_BYTES_MAX: usize = NAME_MAX - 1;

/// The sender or destination in an envelope.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Party<'a> {
    /// Zero if unspecified.
    pub id: u32,
    /// Empty if unspecified.
    pub name: &'a str,
}

/// Encodes a message; an empty `to` means all nodes. Returns `None` if the text is too large.
pub fn encode(number: u32, to: Party<'_>, own_name: &str, text: &str, ring_size: usize) -> Option<Vec<u8>> {
    let text_bytes = text.len() + 1;
    if text_bytes > TEXT_BYTES_MAX {
        return None;
    }
    let mut bytes = vec![0; HEADER];
    if text_bytes >= COMPRESS_FROM.max(UNCOMPRESSED_TOTAL_MAX / ring_size.max(2)) {
        let whole = text.as_bytes().chain(&[0][..]);
        // In-memory compression does not fail.
        BzEncoder::new(whole, bzip2::Compression::new(4)).read_to_end(&mut bytes).ok()?;
        let compressed = u32::try_from(bytes.len() - HEADER).ok()?;
        put(&mut bytes, IS_COMPRESSED, &1u32.to_ne_bytes());
        put(&mut bytes, COMPRESSED_BYTES, &compressed.to_ne_bytes());
    } else {
        bytes.extend_from_slice(text.as_bytes());
        bytes.push(0);
    }
    let size = u32::try_from(bytes.len()).ok()?;
    put(&mut bytes, SIZE, &size.to_ne_bytes());
    put(&mut bytes, ERROR, &1u32.to_ne_bytes());
    put(&mut bytes, NUMBER, &number.to_ne_bytes());
    put(&mut bytes, TEXT_BYTES, &u32::try_from(text_bytes).ok()?.to_ne_bytes());
    put(&mut bytes, SENDER + PID, &std::process::id().to_ne_bytes());
    for (at, party) in [(HOST, to), (SENDER, Party { id: 0, name: own_name })] {
        put(&mut bytes, at, &party.id.to_ne_bytes());
        let name = party.name.as_bytes();
        let name = name.get(..NAME_BYTES_MAX).unwrap_or(name);
        put(&mut bytes, at + NAME_LENGTH, &u32::try_from(name.len()).ok()?.to_ne_bytes());
        put(&mut bytes, at + NAME, name);
    }
    Some(bytes)
}

/// A received message, whose payload may still be compressed.
#[derive(Clone, Copy, Debug)]
pub struct Envelope<'a> {
    /// The sender's sequence number.
    pub number: u32,
    pub to: Party<'a>,
    /// The claimed sender.
    pub from: Party<'a>,
    is_compressed: bool,
    text_bytes: usize,
    body: &'a [u8],
}

impl<'a> Envelope<'a> {
    /// Parses and validates the header.
    pub fn read(bytes: &'a [u8]) -> Result<Envelope<'a>, &'static str> {
        let body = bytes.get(HEADER..).ok_or("header is truncated")?;
        let number = |at| u32_at(bytes, at).ok_or("header is truncated");
        if usize::try_from(number(SIZE)?).ok() != Some(bytes.len()) {
            return Err("message size does not match the header");
        }
        let is_compressed = number(IS_COMPRESSED)? != 0;
        let text_bytes = number(TEXT_BYTES)? as usize;
        let announced = if is_compressed { number(COMPRESSED_BYTES)? as usize } else { text_bytes };
        if announced != body.len() || text_bytes == 0 {
            return Err("payload size does not match the header");
        }
        if text_bytes > TEXT_BYTES_MAX {
            return Err("payload is too large");
        }
        let party = |at| Ok(Party { id: number(at)?, name: name_at(bytes, at + NAME)? });
        Ok(Envelope {
            number: number(NUMBER)?,
            to: party(HOST)?,
            from: party(SENDER)?,
            is_compressed,
            text_bytes,
            body,
        })
    }

    /// Whether the message is addressed to this node or to all.
    pub fn is_for(&self, id: u32, name: &str) -> bool {
        // The ID decides where there is one: the name may be truncated, or from before a rename.
        if self.to.id != 0 {
            return self.to.id == id;
        }
        self.to.name.is_empty() || NodeName::same(self.to.name, name)
    }

    /// Returns the decompressed payload, without its terminating NUL.
    pub fn text(&self) -> Result<Vec<u8>, &'static str> {
        let mut text = Vec::new();
        if self.is_compressed {
            let limit = self.text_bytes as u64 + 1;
            let read = BzDecoder::new(self.body).take(limit).read_to_end(&mut text);
            if read.ok() != Some(self.text_bytes) {
                return Err("payload does not decompress to the declared size");
            }
        } else {
            text.extend_from_slice(self.body);
        }
        if text.pop() != Some(0) {
            return Err("payload is not NUL-terminated");
        }
        Ok(text)
    }
}

fn name_at(bytes: &[u8], at: usize) -> Result<&str, &'static str> {
    let field = bytes.get(at..at + NAME_MAX).ok_or("header is truncated")?;
    let end = field.iter().position(|byte| *byte == 0).ok_or("node name is not NUL-terminated")?;
    std::str::from_utf8(field.get(..end).unwrap_or_default()).map_err(|_| "node name is not UTF-8")
}

fn u32_at(bytes: &[u8], at: usize) -> Option<u32> {
    Some(u32::from_ne_bytes(bytes.get(at..at + 4)?.try_into().ok()?))
}

fn put(bytes: &mut [u8], at: usize, value: &[u8]) {
    if let Some(slot) = bytes.get_mut(at..at + value.len()) {
        slot.copy_from_slice(value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: Party<'_> = Party { id: 0, name: "" };

    #[test]
    fn small_and_large_texts_survive() {
        for length in [0, 10, COMPRESS_FROM - 2, COMPRESS_FROM - 1, COMPRESS_FROM, 300_000] {
            let text = "<a/>".repeat(length / 4 + 1);
            let bytes = encode(7, Party { id: 2, name: "n2" }, "n1", &text, 8).unwrap();
            let envelope = Envelope::read(&bytes).unwrap();
            assert_eq!((envelope.number, envelope.from), (7, Party { id: 0, name: "n1" }));
            assert!(envelope.is_for(2, "N2") && !envelope.is_for(3, "n3") && envelope.is_for(2, "renamed"));
            assert_eq!(envelope.text().unwrap(), text.as_bytes());
        }
    }

    #[test]
    fn small_rings_compress_later() {
        for (ring_size, limit) in [(0, 512 << 10), (2, 512 << 10), (4, 256 << 10), (32, COMPRESS_FROM)] {
            let is_compressed = |text_bytes: usize| {
                let bytes = encode(1, ALL, "n1", &"a".repeat(text_bytes - 1), ring_size).unwrap();
                Envelope::read(&bytes).unwrap().is_compressed
            };
            assert_eq!([limit - 1, limit].map(is_compressed), [false, true]);
        }
    }

    #[test]
    fn lies_are_refused() {
        let good = encode(1, ALL, "n1", "<a/>", 2).unwrap();
        let lie = |at: usize, value: &[u8]| {
            let mut bytes = good.clone();
            put(&mut bytes, at, value);
            Envelope::read(&bytes).and_then(|envelope| envelope.text()).unwrap_err()
        };
        assert!(lie(SIZE, &9u32.to_ne_bytes()).contains("message size does not match"));
        assert!(lie(TEXT_BYTES, &9u32.to_ne_bytes()).contains("payload size does not match"));
        assert!(lie(good.len() - 1, b"x").contains("payload is not NUL-terminated"));
        assert!(lie(SENDER + NAME, &[b'a'; 256]).contains("name is not NUL-terminated"));
        assert!(lie(SENDER + NAME, &[0xff]).contains("UTF-8"));
        let compressed = |text_bytes: u32| {
            let mut bytes = good.clone();
            put(&mut bytes, IS_COMPRESSED, &1u32.to_ne_bytes());
            put(&mut bytes, COMPRESSED_BYTES, &5u32.to_ne_bytes());
            put(&mut bytes, TEXT_BYTES, &text_bytes.to_ne_bytes());
            Envelope::read(&bytes).and_then(|envelope| envelope.text()).unwrap_err()
        };
        assert!(compressed(1000).contains("does not decompress"));
        assert!(compressed(u32::MAX).contains("too large"));
        for cut in 0..good.len() {
            assert!(Envelope::read(&good[..cut]).is_err());
        }
    }

    #[test]
    fn the_envelope_matches_pacemaker() {
        let expected = crate::abi::CStruct::new("pcmk__cpg_msg_s")
            .int("header.error", 1)
            .int("id", 7)
            .int("host.id", 2)
            .int("host.size", 5)
            .bytes("host.uname", b"other")
            .int("sender.pid", std::process::id().into())
            .int("sender.size", 2)
            .bytes("sender.uname", b"n1")
            .int("size", 5)
            .bytes("data", b"<a/>\0")
            .total_size("header.size");
        assert_eq!(encode(7, Party { id: 2, name: "other" }, "n1", "<a/>", 2).unwrap(), expected.build());
        let field = |name| crate::abi::field("pcmk__cpg_msg_s", name);
        assert_eq!(
            ["is_compressed", "compressed_size", "sender.id"].map(field),
            [(IS_COMPRESSED, 4), (COMPRESSED_BYTES, 4), (SENDER, 4)]
        );
    }
}
