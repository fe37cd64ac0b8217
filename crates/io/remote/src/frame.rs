// SPDX-License-Identifier: GPL-2.0-or-later
//! Pacemaker's framing for remote connections: a 40-byte header, then NUL-terminated XML.
//!
//! Pacemaker accepts a payload that is compressed with bzip2 (`pcmk__remote_message_xml()`), so a later release may send one.
//!
//! We add one bit to the header's `flags`, a field that Pacemaker sends as zero and never reads: [`ACCEPTS_LARGE`].

use bzip2::read::BzDecoder;
use std::io::Read as _;
use xml::Element;

/// The largest message that we accept, in bytes of text. [`ACCEPTS_LARGE`] promises this much, so a larger value needs a
/// flag of its own.
const MESSAGE_BYTES_MAX: usize = model::limits::UNPRIVILEGED_REQUEST_BYTES_MAX;
/// The largest message that every peer accepts. Pacemaker after 3.0.2 drops the connection at a frame of more than
/// 20 MiB (`PCMK__REMOTE_MSG_MAX_SIZE` in its `remote_internal.h`).
const PACEMAKER_BYTES_MAX: usize = (20 << 20) - HEADER;
/// The sender accepts messages up to [`MESSAGE_BYTES_MAX`]. The highest bit, in case Pacemaker defines flags of its
/// own.
const ACCEPTS_LARGE: u64 = 1 << 63;

/// Identifies the protocol and the sender's byte order.
const MAGIC: u32 = 0xBADA_DBBD;
const VERSION: u32 = 1;
/// The header size in bytes.
pub(crate) const HEADER: usize = 40;

/// An error from encoding or decoding a frame.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    /// The frame has the wrong magic number.
    #[error("not a Pacemaker connection: magic number is {0:#010x}, expected {MAGIC:#010x}")]
    Magic(u32),
    /// The sizes in the header are inconsistent.
    #[error("inconsistent message header: {0}")]
    Sizes(String),
    /// Larger than the receiver accepts.
    #[error("a message of {bytes} bytes is too large (the limit is {max})")]
    TooLarge {
        /// The payload size.
        bytes: usize,
        /// The receiver's limit.
        max: usize,
    },
    /// The payload is damaged, or does not expand to the size in the header.
    #[error("a compressed message does not expand to its stated size of {0} bytes")]
    Compressed(usize),
    /// The payload is not UTF-8 or not well-formed XML.
    #[error("cannot parse message: {0}")]
    Text(String),
}

/// Frames a message for a peer that accepts `max` bytes of text.
pub fn encode(id: u64, message: &Element, max: usize) -> Result<Vec<u8>, FrameError> {
    let text = message.to_string();
    let payload = text.len() + 1;
    let (Ok(total), Ok(size), true) =
        (u32::try_from(HEADER + payload), u32::try_from(payload), payload <= max)
    else {
        return Err(FrameError::TooLarge { bytes: payload, max });
    };
    let mut frame = Vec::with_capacity(HEADER + payload);
    frame.extend(MAGIC.to_ne_bytes());
    frame.extend(VERSION.to_ne_bytes());
    frame.extend(id.to_ne_bytes());
    frame.extend(ACCEPTS_LARGE.to_ne_bytes());
    for number in [total, HEADER as u32, 0, size] {
        frame.extend(number.to_ne_bytes());
    }
    frame.extend(text.as_bytes());
    frame.push(0);
    Ok(frame)
}

/// Splits a byte stream into messages.
#[derive(Debug)]
pub struct Assembler {
    held: Vec<u8>,
    /// The maximum payload size.
    bytes_max: usize,
    /// The peer's last frame had [`ACCEPTS_LARGE`].
    peer_accepts_large: bool,
}

impl Default for Assembler {
    fn default() -> Assembler {
        Assembler { held: Vec::new(), bytes_max: MESSAGE_BYTES_MAX, peer_accepts_large: false }
    }
}

impl Assembler {
    /// Sets the maximum payload size, capped at [`MESSAGE_BYTES_MAX`].
    pub fn limit(&mut self, bytes_max: usize) {
        self.bytes_max = bytes_max.min(MESSAGE_BYTES_MAX);
    }

    /// Returns the largest message that the peer is known to accept, in bytes of text.
    pub fn peer_limit(&self) -> usize {
        if self.peer_accepts_large { MESSAGE_BYTES_MAX } else { PACEMAKER_BYTES_MAX }
    }

    /// Appends received bytes.
    pub fn take(&mut self, bytes: &[u8]) {
        self.held.extend_from_slice(bytes);
    }

    /// The next message, if it is complete.
    pub fn next_message(&mut self) -> Result<Option<Element>, FrameError> {
        let Some(Sizes { total, expanded }) = self.sizes()? else { return Ok(None) };
        if self.held.len() < total {
            return Ok(None);
        }
        let frame: Vec<u8> = self.held.drain(..total).collect();
        self.peer_accepts_large = flags(&frame) & ACCEPTS_LARGE != 0;
        let payload = frame.get(HEADER..total).unwrap_or_default();
        let expanded = expanded.map(|bytes| expand(payload, bytes)).transpose()?;
        let text = expanded.as_deref().unwrap_or(payload);
        let text = text.split(|byte| *byte == 0).next().unwrap_or_default();
        let text = std::str::from_utf8(text).map_err(|error| FrameError::Text(error.to_string()))?;
        xml::parse(text).map(Some).map_err(|error| FrameError::Text(error.to_string()))
    }

    /// Validates the header and returns the frame's sizes; `None` until the header is complete.
    fn sizes(&self) -> Result<Option<Sizes>, FrameError> {
        let number = |at: usize| {
            let bytes = self.held.get(at..at + 4)?;
            Some(u32::from_ne_bytes(bytes.try_into().ok()?))
        };
        let Some(magic) = number(0) else { return Ok(None) };
        if magic != MAGIC && magic.swap_bytes() != MAGIC {
            return Err(FrameError::Magic(magic));
        }
        let sizes = [24, 28, 32, 36].map(number);
        let [Some(total), Some(offset), Some(compressed), Some(plain)] = sizes else { return Ok(None) };
        let swap = |number: u32| if magic == MAGIC { number } else { number.swap_bytes() };
        let [total, offset, compressed, plain] =
            [total, offset, compressed, plain].map(|number| swap(number) as usize);
        let bytes = plain.max(compressed);
        if bytes > self.bytes_max {
            return Err(FrameError::TooLarge { bytes, max: self.bytes_max });
        }
        let payload = if compressed > 0 { compressed } else { plain };
        if offset != HEADER || total != offset + payload {
            let text = format!("total size {total}, payload size {payload}, payload offset {offset}");
            return Err(FrameError::Sizes(text));
        }
        Ok(Some(Sizes { total, expanded: (compressed > 0).then_some(plain) }))
    }
}

struct Sizes {
    /// Of the frame, in bytes.
    total: usize,
    /// Of a compressed payload's text, in bytes.
    expanded: Option<usize>,
}

/// Decompresses a payload, and stops one byte after the size that its header states.
fn expand(payload: &[u8], bytes: usize) -> Result<Vec<u8>, FrameError> {
    let mut text = Vec::new();
    match BzDecoder::new(payload).take(bytes as u64 + 1).read_to_end(&mut text) {
        Ok(read) if read == bytes => Ok(text),
        _ => Err(FrameError::Compressed(bytes)),
    }
}

/// Returns a frame's flags in native byte order.
fn flags(frame: &[u8]) -> u64 {
    let flags = frame.get(16..24).and_then(|bytes| bytes.try_into().ok()).map_or(0, u64::from_ne_bytes);
    if frame.starts_with(&MAGIC.to_ne_bytes()) { flags } else { flags.swap_bytes() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::abi::CStruct;

    fn encode(id: u64, message: &Element) -> Result<Vec<u8>, FrameError> {
        super::encode(id, message, MESSAGE_BYTES_MAX)
    }

    /// Returns the frame of `<a/>` as C builds it.
    fn frame_of_c(flags: u64) -> Vec<u8> {
        let header = CStruct::new("remote_header_v0")
            .int("endian", 0xBADA_DBBD)
            .int("version", 1)
            .int("id", 7)
            .int("flags", flags)
            .int("size_total", 45)
            .int("payload_offset", 40)
            .int("payload_uncompressed", 5);
        [&header.build()[..], b"<a/>\0"].concat()
    }

    #[test]
    fn the_header_matches_pacemaker() {
        assert_eq!(encode(7, &Element::new("a")).unwrap(), frame_of_c(ACCEPTS_LARGE));
    }

    #[test]
    fn only_a_peer_that_announces_it_gets_more_than_20_mib() {
        let mut assembler = Assembler::default();
        assert_eq!(HEADER + assembler.peer_limit(), 20 << 20);
        for (flags, limit) in [(0, (20 << 20) - HEADER), (ACCEPTS_LARGE, 64 << 20)] {
            assembler.take(&frame_of_c(flags));
            assert!(assembler.next_message().unwrap().is_some());
            assert_eq!(assembler.peer_limit(), limit);
        }
        assert!(super::encode(7, &Element::new("a"), 5).is_ok());
        assert_eq!(super::encode(7, &Element::new("a"), 4), Err(FrameError::TooLarge { bytes: 5, max: 4 }));
    }

    #[test]
    fn messages_come_in_pieces_and_together() {
        let messages = ["<a b=\"é\"/>", "<lrmd_command t=\"lrmd\"><x/></lrmd_command>"];
        let mut wire = Vec::new();
        for (id, text) in messages.iter().enumerate() {
            wire.extend(encode(id as u64, &xml::parse(text).unwrap()).unwrap());
        }
        let mut assembler = Assembler::default();
        let mut heard = Vec::new();
        for piece in wire.chunks(7) {
            assembler.take(piece);
            while let Some(message) = assembler.next_message().unwrap() {
                heard.push(message.to_string());
            }
        }
        assert_eq!(heard, messages);
    }

    #[test]
    fn machines_with_another_order_of_bytes_are_understood() {
        let mut frame = encode(7, &Element::new("a")).unwrap();
        for (from, to) in [(0, 4), (4, 8), (8, 16), (16, 24), (24, 28), (28, 32), (32, 36), (36, 40)] {
            frame[from..to].reverse();
        }
        let mut assembler = Assembler::default();
        assembler.take(&frame);
        assert_eq!(assembler.next_message().unwrap(), Some(Element::new("a")));
        assert_eq!(assembler.peer_limit(), MESSAGE_BYTES_MAX);
    }

    #[test]
    fn a_compressed_message_expands_to_its_stated_size_and_no_further() {
        let text = format!("<a b='{}'/>\0", "x".repeat(5000));
        let mut payload = Vec::new();
        bzip2::read::BzEncoder::new(text.as_bytes(), bzip2::Compression::best())
            .read_to_end(&mut payload)
            .unwrap();
        let read = |stated: usize, limit| {
            let header = CStruct::new("remote_header_v0")
                .int("endian", 0xBADA_DBBD)
                .int("version", 1)
                .int("size_total", (HEADER + payload.len()) as u64)
                .int("payload_offset", 40)
                .int("payload_compressed", payload.len() as u64)
                .int("payload_uncompressed", stated as u64);
            let mut assembler = Assembler::default();
            assembler.limit(limit);
            assembler.take(&[&header.build()[..], &payload].concat());
            assembler.next_message()
        };
        assert_eq!(read(text.len(), 6000).unwrap().unwrap().attr("b").unwrap().len(), 5000);
        assert_eq!(read(text.len(), 1000), Err(FrameError::TooLarge { bytes: text.len(), max: 1000 }));
        assert_eq!(read(900, 1000), Err(FrameError::Compressed(900)));
        assert_eq!(read(5900, 6000), Err(FrameError::Compressed(5900)));
    }

    #[test]
    fn a_stranger_may_be_held_short() {
        let frame = encode(7, &Element::new("a").with_attr("b", "x".repeat(2000))).unwrap();
        let mut assembler = Assembler::default();
        assembler.limit(1000);
        assembler.take(&frame[..40]);
        assert!(matches!(assembler.next_message(), Err(FrameError::TooLarge { .. })), "before it has come");
        assembler.limit(usize::MAX);
        assembler.take(&frame[40..]);
        assert!(assembler.next_message().unwrap().is_some());
    }

    #[test]
    fn nonsense_is_refused_at_once() {
        let refusal = |change: &dyn Fn(&mut Vec<u8>)| {
            let mut frame = encode(7, &Element::new("a")).unwrap();
            change(&mut frame);
            let mut assembler = Assembler::default();
            assembler.take(&frame);
            assembler.next_message().unwrap_err()
        };
        assert!(matches!(refusal(&|frame| frame[0] = 1), FrameError::Magic(_)));
        assert!(matches!(refusal(&|frame| frame[24] += 1), FrameError::Sizes(_)));
        assert!(matches!(refusal(&|frame| frame[36..40].fill(0x7f)), FrameError::TooLarge { .. }));
        assert_eq!(refusal(&|frame| frame.copy_within(36..40, 32)), FrameError::Compressed(5));
        assert!(matches!(refusal(&|frame| frame[40] = b'x'), FrameError::Text(_)));
        assert!(matches!(refusal(&|frame| frame[41] = 0xff), FrameError::Text(_)));
    }
}
