// SPDX-License-Identifier: GPL-2.0-or-later
//! Encodes Corosync's IPC requests, and decodes its responses and events.
//!
//! The layout is that of Corosync's `include/corosync/ipc_{cpg,quorum,cmap,cfg}.h` (3.1): native byte order, each
//! field on a multiple of 8 bytes. A field must be written in its own width: on a big-endian processor a wider one
//! reads as zero. Lengths in received packets are checked.

/// `CS_OK`.
pub const OK: i32 = 1;
/// The ring is forming, or queues are full.
pub const TRY_AGAIN: i32 = 6;
/// The request is invalid, or its ID is unknown.
pub const INVALID_PARAMETER: i32 = 7;
/// The last request is not done yet.
pub const BUSY: i32 = 10;
/// An iteration has no more keys.
pub const NO_SECTIONS: i32 = 27;
/// The ring changed in the middle of a fragmented message.
pub const INTERRUPTED: i32 = 16;
/// The header size of a message fragment, in bytes.
pub const PIECE_HEADER: usize = 56;

/// Bytes of a group's name in a message, with its length.
const GROUP_BYTES: usize = 136;
/// Bytes of a key of the configuration map, with its length.
const KEY_BYTES: usize = 264;
/// The header sizes of requests and responses, in bytes.
const REQUEST_HEADER: usize = 16;
const ANSWER_HEADER: usize = 24;
/// `CPG_TYPE_AGREED`: all members receive messages in the same order.
const AGREED: u32 = 2;

/// The position of a fragment in its message.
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

/// Joins a group, and requests the initial ring membership.
pub fn join(group: &str, pid: u32) -> Vec<u8> {
    const DELIVER_INITIAL_RING: u32 = 1;
    Request::new(0, REQUEST_HEADER).group(group).u32(pid).u32(DELIVER_INITIAL_RING).done()
}

/// Requests the local node ID.
pub fn local_node() -> Vec<u8> {
    Request::new(4, REQUEST_HEADER).done()
}

/// Multicasts an unfragmented message. There is no response.
pub fn message(data: &[u8]) -> Vec<u8> {
    let length = u32::try_from(data.len()).unwrap_or(u32::MAX);
    Request::new(2, ANSWER_HEADER).u32(AGREED).u32(length).data(data).done()
}

/// Multicasts a fragment of a message of `whole` bytes. Each fragment gets a response.
pub fn piece(data: &[u8], whole: usize, part: Part) -> Vec<u8> {
    let [whole, length] = [whole, data.len()].map(|size| u32::try_from(size).unwrap_or(u32::MAX));
    let part = match part {
        Part::First => 1,
        Part::Middle => 2,
        Part::Last => 3,
    };
    Request::new(12, ANSWER_HEADER).u32(AGREED).u32(whole).u32(length).u32(part).data(data).done()
}

/// Queries whether a quorum provider is configured.
pub fn quorum_type() -> Vec<u8> {
    Request::new(3, REQUEST_HEADER).done()
}

/// Subscribes to the current quorum state and its changes.
pub fn track_quorum() -> Vec<u8> {
    const CHANGES: u32 = 2;
    Request::new(1, REQUEST_HEADER).u32(CHANGES).done()
}

/// Queries votequorum about a node; 0 is the local one.
pub fn votes(node: u32) -> Vec<u8> {
    Request::new(0, REQUEST_HEADER).u32(node).done()
}

/// Reads a cmap value.
pub fn value(key: &str) -> Vec<u8> {
    const VALUE_BYTES_MAX: u64 = 1024;
    Request::new(2, REQUEST_HEADER).key(key).u64(VALUE_BYTES_MAX).done()
}

/// Sets a `u8` cmap value.
pub fn set_byte(key: &str, value: u8) -> Vec<u8> {
    const UINT8: u8 = 2;
    Request::new(0, REQUEST_HEADER).key(key).u64(1).field(&[UINT8]).data(&[value]).done()
}

/// Switches a cmap connection to the statistics map: `req_lib_cmap_set_current_map` with `CMAP_SETMAP_STATS`, since
/// Corosync 3.0.
pub fn select_statistics() -> Vec<u8> {
    Request::new(9, REQUEST_HEADER).u32(1).done()
}

/// Starts an iteration over the keys with this prefix.
pub fn keys(prefix: &str) -> Vec<u8> {
    Request::new(4, REQUEST_HEADER).key(prefix).done()
}

/// Advances a key iteration.
pub fn next_key(iteration: u64) -> Vec<u8> {
    Request::new(5, REQUEST_HEADER).u64(iteration).done()
}

/// Ends a key iteration.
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

/// Approves or vetoes a shutdown request.
pub fn answer_to_shutdown(may: bool) -> Vec<u8> {
    Request::new(4, REQUEST_HEADER).u32(u32::from(may)).done()
}

/// Shuts Corosync down without consulting its clients: `req_lib_cfg_tryshutdown` with `CFG_SHUTDOWN_FLAG_IMMEDIATE`
/// in Corosync's `ipc_cfg.h`.
pub fn shut_down_now() -> Vec<u8> {
    Request::new(3, REQUEST_HEADER).u32(2).done()
}

/// A received response or event.
#[derive(Clone, Copy, Debug)]
pub struct Packet<'a>(&'a [u8]);

impl<'a> Packet<'a> {
    pub fn new(bytes: &'a [u8]) -> Packet<'a> {
        Packet(bytes)
    }

    /// The message type.
    pub fn id(self) -> Option<i32> {
        self.u32(0).map(u32::cast_signed)
    }

    /// The result code of a response. Meaningless for events.
    pub fn error(self) -> Option<i32> {
        self.u32(16).map(u32::cast_signed)
    }

    /// Returns the first fields of `res_lib_votequorum_getinfo` (`ipc_votequorum.h`), which are not padded.
    pub fn votes(self) -> Option<[u32; 8]> {
        let fields: Option<Vec<u32>> = (0..8).map(|index| self.u32(ANSWER_HEADER + 4 * index)).collect();
        fields.filter(|_| self.error() == Some(OK))?.try_into().ok()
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

    /// The key in the response to [`next_key`].
    pub fn key(self) -> Option<&'a str> {
        let length = usize::from(u16::from_ne_bytes(self.0.get(24..26)?.try_into().ok()?));
        std::str::from_utf8(self.rest(32, length.min(KEY_BYTES - 8))?)
            .ok()
            .map(|key| key.trim_end_matches('\0'))
    }

    /// The value in the response to [`value`], as text.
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
            9 => f32::from_ne_bytes(value.try_into().ok()?).to_string(),
            10 => f64::from_ne_bytes(value.try_into().ok()?).to_string(),
            11 => std::str::from_utf8(value).ok()?.trim_end_matches('\0').to_owned(),
            _ => return None,
        })
    }

    /// Parses a CPG event; `None` if it is unknown or malformed.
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
                // The lists are in a different order than their counts.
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

    /// Parses a quorum notification into the ring number and whether it is quorate.
    pub fn quorum_event(self) -> Option<(u64, bool)> {
        (self.id()? == 3).then_some(())?;
        Some((self.u64(32)?, self.u32(24)? != 0))
    }

    /// Whether this is Corosync's request for permission to shut down.
    pub fn asks_for_shutdown(self) -> bool {
        self.id() == Some(10)
    }
}

/// A process in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Process {
    pub node: u32,
    pub pid: u32,
    /// The `cpg_reason_t` for joining or leaving.
    pub reason: u32,
}

/// A CPG event. All members receive these in the same order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupEvent<'a> {
    /// The group's membership has changed.
    Processes { members: Vec<Process>, left: Vec<Process>, joined: Vec<Process> },
    /// The ring's nodes, reported on joining and after each change.
    Ring { ring: u64, nodes: Vec<u32> },
    /// An unfragmented message.
    Message { node: u32, pid: u32, data: &'a [u8] },
    /// A fragment of a message of `whole` bytes.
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
