// SPDX-License-Identifier: GPL-2.0-or-later
//! What Corosync and its clients say to each other, as bytes: requests made, answers and events read.
//!
//! The layout is that of Corosync's `include/corosync/ipc_{cpg,quorum,cmap,cfg}.h` (3.1): native byte order, each field
//! on a multiple of 8 bytes. A field must be written in its own width: on a big-endian processor a wider one reads as zero.
//! Lengths in received packets are checked.

/// Corosync's word for "done".
pub const OK: i32 = 1;
/// The ring is forming, or queues are full.
pub const TRY_AGAIN: i32 = 6;
/// The request is invalid, or its ID is unknown.
pub const INVALID_PARAMETER: i32 = 7;
/// The last request is not done yet.
pub const BUSY: i32 = 10;
/// An iteration has no more keys.
pub const NO_SECTIONS: i32 = 27;
/// The ring changed in the middle of a message of several parts.
pub const INTERRUPTED: i32 = 16;
/// Bytes before the data of a piece of a message.
pub const PIECE_HEADER: usize = 56;

/// Bytes of a group's name in a message, with its length.
const GROUP_BYTES: usize = 136;
/// Bytes of a key of the configuration map, with its length.
const KEY_BYTES: usize = 264;
/// Bytes of the headers of requests and of answers.
const REQUEST_HEADER: usize = 16;
const ANSWER_HEADER: usize = 24;
/// "All see messages in the same order."
const AGREED: u32 = 2;

/// Which part of a message a piece is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    First,
    Middle,
    Last,
}

/// A request under construction.
struct Request(Vec<u8>);

impl Request {
    fn new(id: i32, header: usize) -> Request {
        let mut bytes = vec![0; header];
        put(&mut bytes, 0, &id.to_ne_bytes());
        Request(bytes)
    }

    /// Appends a field and its padding.
    fn field(mut self, value: &[u8]) -> Request {
        self.0.extend_from_slice(value);
        self.0.resize(self.0.len().next_multiple_of(8), 0);
        self
    }

    fn u32(self, value: u32) -> Request {
        self.field(&value.to_ne_bytes())
    }

    fn u64(self, value: u64) -> Request {
        self.field(&value.to_ne_bytes())
    }

    fn group(self, name: &str) -> Request {
        // As Pacemaker does: the name's length counts the NUL at its end.
        let length = u32::try_from(name.len() + 1).unwrap_or_default();
        self.u32(length).text(name, GROUP_BYTES - 8)
    }

    fn key(self, name: &str) -> Request {
        self.field(&u16::try_from(name.len()).unwrap_or_default().to_ne_bytes()).text(name, KEY_BYTES - 8)
    }

    fn text(mut self, text: &str, size: usize) -> Request {
        let start = self.0.len();
        self.0.resize(start + size, 0);
        put(&mut self.0, start, text.as_bytes().get(..size - 1).unwrap_or(text.as_bytes()));
        self
    }

    fn data(mut self, data: &[u8]) -> Request {
        self.0.extend_from_slice(data);
        self
    }

    fn done(mut self) -> Vec<u8> {
        let size = i32::try_from(self.0.len()).unwrap_or(i32::MAX);
        put(&mut self.0, 8, &size.to_ne_bytes());
        self.0
    }
}

/// Join a group, and be told who is in the ring, too.
pub fn join(group: &str, pid: u32) -> Vec<u8> {
    const TELL_THE_RING: u32 = 1;
    Request::new(0, REQUEST_HEADER).group(group).u32(pid).u32(TELL_THE_RING).done()
}

/// This node's number.
pub fn local_node() -> Vec<u8> {
    Request::new(4, REQUEST_HEADER).done()
}

/// Say something to the group in one piece. There is no answer.
pub fn message(data: &[u8]) -> Vec<u8> {
    let length = u32::try_from(data.len()).unwrap_or(u32::MAX);
    Request::new(2, ANSWER_HEADER).u32(AGREED).u32(length).data(data).done()
}

/// Say a part of something that has `whole` bytes. Each part is answered.
pub fn piece(data: &[u8], whole: usize, part: Part) -> Vec<u8> {
    let [whole, length] = [whole, data.len()].map(|size| u32::try_from(size).unwrap_or(u32::MAX));
    let part = match part {
        Part::First => 1,
        Part::Middle => 2,
        Part::Last => 3,
    };
    Request::new(12, ANSWER_HEADER).u32(AGREED).u32(whole).u32(length).u32(part).data(data).done()
}

/// Whether there is a quorum provider.
pub fn quorum_type() -> Vec<u8> {
    Request::new(3, REQUEST_HEADER).done()
}

/// Tell how quorum is, now and whenever it changes.
pub fn track_quorum() -> Vec<u8> {
    const CHANGES: u32 = 2;
    Request::new(1, REQUEST_HEADER).u32(CHANGES).done()
}

/// A value of the configuration map.
pub fn value(key: &str) -> Vec<u8> {
    const VALUE_BYTES_MAX: u64 = 1024;
    Request::new(2, REQUEST_HEADER).key(key).u64(VALUE_BYTES_MAX).done()
}

/// Set a value of one byte in the configuration map.
pub fn set_byte(key: &str, value: u8) -> Vec<u8> {
    const UINT8: u8 = 2;
    Request::new(0, REQUEST_HEADER).key(key).u64(1).field(&[UINT8]).data(&[value]).done()
}

/// Go through the keys that start so.
pub fn keys(prefix: &str) -> Vec<u8> {
    Request::new(4, REQUEST_HEADER).key(prefix).done()
}

/// The next key.
pub fn next_key(iteration: u64) -> Vec<u8> {
    Request::new(5, REQUEST_HEADER).u64(iteration).done()
}

/// Enough of them.
pub fn end_of_keys(iteration: u64) -> Vec<u8> {
    Request::new(6, REQUEST_HEADER).u64(iteration).done()
}

/// Requests an event whenever a key with this prefix is added, changed or deleted: `req_lib_cmap_track_add`.
pub fn track_keys(prefix: &str) -> Vec<u8> {
    // `CMAP_TRACK_DELETE`, `_MODIFY`, `_ADD` and `_PREFIX` of Corosync's `cmap.h`.
    const EVERY_CHANGE_BELOW: u32 = 1 | 2 | 4 | 8;
    Request::new(7, REQUEST_HEADER).key(prefix).u32(EVERY_CHANGE_BELOW).u64(0).done()
}

/// Subscribes to shutdown requests: `req_lib_cfg_trackstart`, since Corosync 3.1.1.
pub fn track_shutdown() -> Vec<u8> {
    Request::new(10, REQUEST_HEADER).field(&[0]).done()
}

/// Whether it may be.
pub fn answer_to_shutdown(may: bool) -> Vec<u8> {
    Request::new(4, REQUEST_HEADER).u32(u32::from(may)).done()
}

/// Shut down, and ask nobody: `req_lib_cfg_tryshutdown` with `CFG_SHUTDOWN_FLAG_IMMEDIATE` in Corosync's `ipc_cfg.h`.
pub fn shut_down_now() -> Vec<u8> {
    Request::new(3, REQUEST_HEADER).u32(2).done()
}

/// Bytes that came.
#[derive(Clone, Copy, Debug)]
pub struct Packet<'a>(&'a [u8]);

impl<'a> Packet<'a> {
    pub fn new(bytes: &'a [u8]) -> Packet<'a> {
        Packet(bytes)
    }

    /// What it is.
    pub fn id(self) -> Option<i32> {
        self.u32(0).map(u32::cast_signed)
    }

    /// How a request went. Events have nothing there.
    pub fn error(self) -> Option<i32> {
        self.u32(16).map(u32::cast_signed)
    }

    fn u32(self, at: usize) -> Option<u32> {
        Some(u32::from_ne_bytes(self.0.get(at..at.checked_add(4)?)?.try_into().ok()?))
    }

    fn u64(self, at: usize) -> Option<u64> {
        Some(u64::from_ne_bytes(self.0.get(at..at.checked_add(8)?)?.try_into().ok()?))
    }

    fn size(self, at: usize) -> Option<usize> {
        usize::try_from(self.u32(at)?).ok()
    }

    fn rest(self, at: usize, length: usize) -> Option<&'a [u8]> {
        self.0.get(at..at.checked_add(length)?)
    }

    /// The node ID in the response to [`local_node`].
    pub fn node_id(self) -> Option<u32> {
        self.u32(ANSWER_HEADER)
    }

    /// Whether the response to [`quorum_type`] names a quorum provider.
    pub fn has_quorum_provider(self) -> bool {
        self.u32(ANSWER_HEADER) != Some(0)
    }

    /// The handle in the response to [`keys`].
    pub fn iteration(self) -> Option<u64> {
        self.u64(ANSWER_HEADER)
    }

    /// The key in the answer to [`next_key`].
    pub fn key(self) -> Option<&'a str> {
        let length = usize::from(u16::from_ne_bytes(self.0.get(24..26)?.try_into().ok()?));
        std::str::from_utf8(self.rest(32, length.min(KEY_BYTES - 8))?)
            .ok()
            .map(|key| key.trim_end_matches('\0'))
    }

    /// The value in the answer to [`value`], as text.
    pub fn value(self) -> Option<String> {
        let length = usize::try_from(self.u64(24)?).ok()?;
        let value = self.rest(40, length)?;
        // `cmap_value_types_t` of Corosync's `cmap.h`.
        Some(match self.0.get(32)? {
            1 => i8::from_ne_bytes(value.try_into().ok()?).to_string(),
            2 => u8::from_ne_bytes(value.try_into().ok()?).to_string(),
            3 => i16::from_ne_bytes(value.try_into().ok()?).to_string(),
            4 => u16::from_ne_bytes(value.try_into().ok()?).to_string(),
            5 => i32::from_ne_bytes(value.try_into().ok()?).to_string(),
            6 => u32::from_ne_bytes(value.try_into().ok()?).to_string(),
            7 => i64::from_ne_bytes(value.try_into().ok()?).to_string(),
            8 => u64::from_ne_bytes(value.try_into().ok()?).to_string(),
            11 => std::str::from_utf8(value).ok()?.trim_end_matches('\0').to_owned(),
            _ => return None,
        })
    }

    /// An event of a group; `None` for what is not understood.
    pub fn group_event(self) -> Option<GroupEvent<'a>> {
        const PROCESS_BYTES: usize = 24;
        let after_name = ANSWER_HEADER + GROUP_BYTES;
        Some(match self.id()? {
            4 => {
                let [members, joined, left] =
                    [0, 8, 16].map(|offset| self.size(after_name + offset).unwrap_or(usize::MAX));
                let list = |from: usize, count: usize| -> Option<Vec<Process>> {
                    let start = after_name + 24 + from.checked_mul(PROCESS_BYTES)?;
                    self.rest(start, count.checked_mul(PROCESS_BYTES)?)?;
                    let process = |index| {
                        let at = start + index * PROCESS_BYTES;
                        Some(Process {
                            node: self.u32(at)?,
                            pid: self.u32(at + 8)?,
                            reason: self.u32(at + 16)?,
                        })
                    };
                    (0..count).map(process).collect()
                };
                // In this order, though the counts are in another.
                GroupEvent::Processes {
                    members: list(0, members)?,
                    left: list(members, left)?,
                    joined: list(members.checked_add(left)?, joined)?,
                }
            }
            5 => GroupEvent::Message {
                node: self.u32(after_name + 8)?,
                pid: self.u32(after_name + 16)?,
                data: self.rest(after_name + 24, self.size(after_name)?)?,
            },
            13 => {
                let count = self.size(40)?;
                self.rest(44, count.checked_mul(4)?)?;
                let nodes = (0..count).map(|index| self.u32(44 + index * 4)).collect::<Option<_>>()?;
                GroupEvent::Ring { ring: self.u64(32)?, nodes }
            }
            17 => GroupEvent::Piece {
                whole: self.size(after_name)?,
                node: self.u32(after_name + 16)?,
                pid: self.u32(after_name + 24)?,
                part: match self.u32(after_name + 32)? {
                    1 => Part::First,
                    2 => Part::Middle,
                    3 => Part::Last,
                    _ => return None,
                },
                data: self.rest(after_name + 40, self.size(after_name + 8)?)?,
            },
            _ => return None,
        })
    }

    /// Whether there is quorum, and in which ring.
    pub fn quorum_event(self) -> Option<(u64, bool)> {
        (self.id()? == 3).then_some(())?;
        Some((self.u64(32)?, self.u32(24)? != 0))
    }

    /// Corosync asks whether it may be shut down.
    pub fn asks_for_shutdown(self) -> bool {
        self.id() == Some(10)
    }
}

/// A process in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Process {
    /// The ID of its node.
    pub node: u32,
    /// The member's process ID.
    pub pid: u32,
    /// Why it came or went.
    pub reason: u32,
}

/// What happens in a group, in the same order everywhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupEvent<'a> {
    /// Who is in it, after some came or went.
    Processes { members: Vec<Process>, left: Vec<Process>, joined: Vec<Process> },
    /// Which nodes there are: after each change, and once at the beginning.
    Ring { ring: u64, nodes: Vec<u32> },
    /// Somebody says something.
    Message { node: u32, pid: u32, data: &'a [u8] },
    /// Somebody says a part of something.
    Piece { node: u32, pid: u32, whole: usize, part: Part, data: &'a [u8] },
}

fn put(bytes: &mut [u8], at: usize, value: &[u8]) {
    if let Some(slot) = bytes.get_mut(at..at + value.len()) {
        slot.copy_from_slice(value);
    }
}

#[cfg(test)]
#[path = "packet_tests.rs"]
mod tests;
