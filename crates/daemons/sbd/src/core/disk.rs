// SPDX-License-Identifier: GPL-2.0-or-later
//! The on-disk format: a header, then for each node a slot sector with its name and a mailbox sector with its message.
//!
//! The layout is that of `sbd-md.c` and `sbd.h` of ClusterLabs' sbd, version 2.1. Numbers are in network byte order.

use std::fmt;

const MAGIC: &[u8; 8] = b"SBD_SBD_";
const VERSION: u8 = 2;
const MINOR: u8 = 1;
/// Number of slots on a new disk, one for each node.
pub const SLOTS: u8 = 255;
/// The longest name of a node, in bytes.
pub const NAME_BYTES_MAX: usize = 63;
/// The largest supported sector size.
pub const SECTOR_BYTES_MAX: usize = 65_536;

/// Timeouts in seconds. All nodes read them from the header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// A node that does not feed its watchdog for this long is reset.
    pub watchdog: u32,
    /// The wait between claiming a slot and checking that no other node has claimed it.
    pub allocate: u32,
    /// The loop timeout: the interval at which a node polls its slot.
    pub every: u32,
    /// The time after which the target has acted on a message, or its watchdog has fired.
    pub msgwait: u32,
}

impl Default for Timeouts {
    fn default() -> Timeouts {
        Timeouts { watchdog: 5, allocate: 2, every: 1, msgwait: 10 }
    }
}

impl Timeouts {
    /// Serializes the timeouts as one line, for another SBD process.
    pub fn write(self) -> String {
        format!("{},{},{},{}", self.watchdog, self.allocate, self.every, self.msgwait)
    }

    /// Parses the output of [`Timeouts::write`]; `None` if it is malformed.
    pub fn read(line: &str) -> Option<Timeouts> {
        let mut numbers = line.split(',').map(|number| number.parse().ok());
        let mut next = || numbers.next().flatten();
        Some(Timeouts { watchdog: next()?, allocate: next()?, every: next()?, msgwait: next()? })
    }
}

/// The first sector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// The minor format version. Version 2.0 has no UUID.
    pub minor: u8,
    /// The number of slots.
    pub slots: u8,
    /// The sector size in bytes when the disk was initialized.
    pub sector: u32,
    pub timeouts: Timeouts,
    pub uuid: [u8; 16],
}

/// The disk's content is not in SBD's format.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// The disk was never initialized, or initialization was interrupted.
    #[error(
        "no SBD header: the device is not initialized, or initialization was interrupted (run: sbd -d \
         DEVICE create)"
    )]
    Blank,
    /// The header has another magic number, given as text.
    #[error(
        "not an SBD device: expected a header that begins with 'SBD_SBD_', found '{0}' (is it the right device?)"
    )]
    Foreign(String),
    /// The major format version is unsupported.
    #[error("header has version {0}, expected 2 (stop sbd on all nodes, then run: sbd -d DEVICE create)")]
    Version(u8),
    /// The content was copied from a device with another sector size.
    #[error(
        "header is for sectors of {written} bytes, but the device's sector size is {found} (stop sbd on \
         all nodes, then run: sbd -d DEVICE create)"
    )]
    Sector {
        /// The sector size in the header.
        written: u32,
        /// The sector size of the device.
        found: usize,
    },
    /// This sector was overwritten, or never initialized.
    #[error(
        "sector {0} is corrupt: the device was overwritten or only partly initialized (stop sbd on all \
         nodes, then run: sbd -d DEVICE create)"
    )]
    Garbage(u64),
}

impl Header {
    /// Creates the header of a new disk.
    pub fn new(sector: u32, timeouts: Timeouts, uuid: [u8; 16]) -> Header {
        Header { minor: MINOR, slots: SLOTS, sector, timeouts, uuid }
    }

    /// Encodes the header as a sector.
    pub fn write(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(self.sector as usize);
        bytes.extend_from_slice(MAGIC);
        bytes.extend([VERSION, self.slots, 0, 0]);
        let Timeouts { watchdog, allocate, every, msgwait } = self.timeouts;
        for number in [self.sector, watchdog, allocate, every, msgwait] {
            bytes.extend(number.to_be_bytes());
        }
        bytes.push(self.minor);
        bytes.extend(self.uuid);
        bytes.resize(self.sector as usize, 0);
        bytes
    }

    /// Decodes and validates the first sector of a device.
    pub fn read(sector: &[u8]) -> Result<Header, FormatError> {
        if sector.iter().all(|byte| *byte == 0) {
            return Err(FormatError::Blank);
        }
        let at = |place: usize| sector.get(place).copied().unwrap_or(0);
        let number = |place: usize| u32::from_be_bytes([0, 1, 2, 3].map(|byte| at(place + byte)));
        if !sector.starts_with(MAGIC) {
            return Err(FormatError::Foreign(printable(sector.get(..8).unwrap_or(sector))));
        }
        if at(8) != VERSION {
            return Err(FormatError::Version(at(8)));
        }
        if usize::try_from(number(12)) != Ok(sector.len()) {
            return Err(FormatError::Sector { written: number(12), found: sector.len() });
        }
        let timeouts =
            Timeouts { watchdog: number(16), allocate: number(20), every: number(24), msgwait: number(28) };
        let uuid = std::array::from_fn(|byte| at(33 + byte));
        Ok(Header { minor: at(32), slots: at(9), sector: number(12), timeouts, uuid })
    }
}

impl fmt::Display for Header {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Header version     : {VERSION}.{}", self.minor)?;
        if self.minor > 0 {
            writeln!(f, "UUID               : {}", dashed(&self.uuid))?;
        }
        writeln!(f, "Number of slots    : {}", self.slots)?;
        writeln!(f, "Sector size        : {}", self.sector)?;
        writeln!(f, "Timeout (watchdog) : {}", self.timeouts.watchdog)?;
        writeln!(f, "Timeout (allocate) : {}", self.timeouts.allocate)?;
        writeln!(f, "Timeout (loop)     : {}", self.timeouts.every)?;
        writeln!(f, "Timeout (msgwait)  : {}", self.timeouts.msgwait)
    }
}

/// Formats a UUID in hyphenated form.
pub fn dashed(uuid: &[u8; 16]) -> String {
    let mut text = String::with_capacity(36);
    for (place, byte) in uuid.iter().enumerate() {
        if [4, 6, 8, 10].contains(&place) {
            text.push('-');
        }
        text.push_str(&format!("{byte:02x}"));
    }
    text
}

/// The sector with a slot's name.
pub const fn slot_sector(slot: u8) -> u64 {
    1 + slot as u64 * 2
}

/// The sector with the message for a slot's node.
pub const fn mailbox_sector(slot: u8) -> u64 {
    2 + slot as u64 * 2
}

/// A message in a node's mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageType {
    /// No message.
    Clear,
    /// A ping, which the node answers by clearing its mailbox.
    Test,
    /// Restart at once.
    Reset,
    /// Power off at once.
    Off,
    /// Stop the SBD daemon.
    Exit,
    /// Crash the kernel, so that it dumps its memory and restarts.
    Crashdump,
    /// An unknown value, possibly from a partial write.
    Undefined(u8),
}

impl MessageType {
    const ALL: [MessageType; 6] = [
        MessageType::Clear,
        MessageType::Test,
        MessageType::Reset,
        MessageType::Off,
        MessageType::Exit,
        MessageType::Crashdump,
    ];

    /// Returns the name used on the command line.
    pub const fn as_str(self) -> &'static str {
        match self {
            MessageType::Clear => "clear",
            MessageType::Test => "test",
            MessageType::Reset => "reset",
            MessageType::Off => "off",
            MessageType::Exit => "exit",
            MessageType::Crashdump => "crashdump",
            MessageType::Undefined(_) => "undefined",
        }
    }

    /// Parses a command-line name; `None` if it is unknown.
    pub fn parse(text: &str) -> Option<MessageType> {
        MessageType::ALL.into_iter().find(|word| word.as_str() == text)
    }

    fn byte(self) -> u8 {
        if let MessageType::Undefined(byte) = self {
            return byte;
        }
        MessageType::ALL
            .iter()
            .position(|word| *word == self)
            .and_then(|place| u8::try_from(place).ok())
            .unwrap_or(0)
    }

    fn of(byte: u8) -> MessageType {
        MessageType::ALL.get(usize::from(byte)).copied().unwrap_or(MessageType::Undefined(byte))
    }
}

/// Encodes a slot or a mailbox: one byte, then a name.
fn record(byte: u8, name: &str, sector: usize) -> Vec<u8> {
    let mut bytes = vec![byte];
    bytes.extend(name.bytes().take(NAME_BYTES_MAX));
    bytes.resize(sector, 0);
    bytes
}

fn name_in(sector: &[u8]) -> String {
    let name = sector.get(1..=NAME_BYTES_MAX).unwrap_or_default();
    printable(name.split(|byte| *byte == 0).next().unwrap_or_default())
}

/// Makes untrusted bytes safe to print on a terminal.
fn printable(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).chars().map(|c| if c.is_control() { '?' } else { c }).collect()
}

/// Decodes a slot into its node's name; `None` if the slot is free.
pub fn read_slot(slot: u8, sector: &[u8]) -> Result<Option<String>, FormatError> {
    let is_rest_clean = || sector.iter().skip(NAME_BYTES_MAX + 2).all(|byte| *byte == 0);
    match sector.first() {
        Some(0) if is_rest_clean() => Ok(None),
        Some(1) if is_rest_clean() => Ok(Some(name_in(sector))),
        _ => Err(FormatError::Garbage(slot_sector(slot))),
    }
}

/// Encodes a slot that the named node owns.
pub fn write_slot(name: &str, sector: usize) -> Vec<u8> {
    record(1, name, sector)
}

/// Decodes a mailbox into the message and its sender.
pub fn read_mailbox(sector: &[u8]) -> (MessageType, String) {
    (MessageType::of(sector.first().copied().unwrap_or(0)), name_in(sector))
}

/// Encodes a message and its sender as a mailbox.
pub fn write_mailbox(word: MessageType, from: &str, sector: usize) -> Vec<u8> {
    record(word.byte(), from, sector)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_header_is_laid_out_as_sbd_has_it() {
        let uuid = std::array::from_fn(|byte| u8::try_from(byte).unwrap());
        let header = Header::new(512, Timeouts::default(), uuid);
        let bytes = header.write();
        let expected =
            [&b"SBD_SBD_\x02\xff\0\0\0\0\x02\0\0\0\0\x05\0\0\0\x02\0\0\0\x01\0\0\0\x0a\x01"[..], &uuid]
                .concat();
        assert!(bytes.starts_with(&expected) && bytes.len() == 512);
        assert_eq!(Header::read(&bytes), Ok(header));
        assert_eq!(dashed(&uuid), "00010203-0405-0607-0809-0a0b0c0d0e0f");
    }

    #[test]
    fn other_disks_are_named() {
        let header = Header::new(512, Timeouts::default(), [7; 16]).write();
        assert_eq!(Header::read(&[0; 512]), Err(FormatError::Blank));
        let mut other = header.clone();
        other[0..8].copy_from_slice(b"LABEL\x1bNE");
        assert_eq!(Header::read(&other), Err(FormatError::Foreign("LABEL?NE".into())));
        other = header.clone();
        other[8] = 3;
        assert_eq!(Header::read(&other), Err(FormatError::Version(3)));
        let wide = [header.as_slice(), &[0; 3584]].concat();
        assert_eq!(Header::read(&wide), Err(FormatError::Sector { written: 512, found: 4096 }));
        assert!(Header::read(&header[..20]).is_err() && Header::read(b"").is_err());
    }

    #[test]
    fn slots_and_mailboxes_hold_names() {
        let long = "n".repeat(80);
        assert_eq!(read_slot(0, &write_slot("n1", 512)), Ok(Some("n1".into())));
        assert_eq!(read_slot(0, &write_slot(&long, 512)).unwrap().unwrap().len(), NAME_BYTES_MAX);
        assert_eq!(read_slot(0, &[0; 512]), Ok(None));
        assert_eq!(read_slot(3, &[9; 512]), Err(FormatError::Garbage(7)));
        for word in MessageType::ALL.into_iter().chain([MessageType::Undefined(77)]) {
            assert_eq!(read_mailbox(&write_mailbox(word, "n2", 512)), (word, "n2".into()));
        }
        assert_eq!(read_mailbox(b""), (MessageType::Clear, String::new()));
        assert_eq!(
            (MessageType::parse("off"), MessageType::parse("undefined")),
            (Some(MessageType::Off), None)
        );
    }

    #[test]
    fn sectors_match_the_structures_of_sbd() {
        use crate::abi::CStruct;
        let sector = |fields: CStruct| {
            let mut bytes = fields.build();
            bytes.resize(512, 0);
            bytes
        };
        let header = CStruct::new("sector_header_s")
            .bytes("magic", b"SBD_SBD_")
            .int("version", 2)
            .int("slots", 255)
            .int("sector_size", 512u32.to_be().into())
            .int("timeout_watchdog", 300u32.to_be().into())
            .int("timeout_allocate", 3u32.to_be().into())
            .int("timeout_loop", 4u32.to_be().into())
            .int("timeout_msgwait", 600u32.to_be().into())
            .int("minor_version", 1)
            .bytes("uuid", &[7; 16]);
        let timeouts = Timeouts { watchdog: 300, allocate: 3, every: 4, msgwait: 600 };
        assert_eq!(Header::new(512, timeouts, [7; 16]).write(), sector(header));
        assert_eq!(
            write_slot("n1", 512),
            sector(CStruct::new("sector_node_s").int("in_use", 1).bytes("name", b"n1"))
        );
        let mailbox = CStruct::new("sector_mbox_s").int("cmd", 3).bytes("from", b"n2");
        assert_eq!(write_mailbox(MessageType::Off, "n2", 512), sector(mailbox));
    }
}
