// SPDX-License-Identifier: GPL-2.0-or-later
//! Reassembles messages that were too large for Corosync to carry unfragmented.

use super::envelope::TEXT_BYTES_MAX;
use super::packet::Part;
use std::collections::BTreeMap;

/// The largest reassembled message in bytes, including its envelope.
const WHOLE_MAX: usize = TEXT_BYTES_MAX + 4096;

/// The incomplete message of each sender, by node ID and PID.
#[derive(Debug, Default)]
pub struct Assembly {
    senders: BTreeMap<(u32, u32), (usize, Vec<u8>)>,
}

impl Assembly {
    /// Adds a fragment, and returns the message once it is complete. Fails if the size is excessive or
    /// inconsistent.
    pub fn take(
        &mut self,
        sender: (u32, u32),
        whole: usize,
        part: Part,
        data: &[u8],
    ) -> Result<Option<Vec<u8>>, &'static str> {
        if part == Part::First {
            if whole > WHOLE_MAX {
                return Err("message is too large");
            }
            // An interrupted sender restarts from the first fragment.
            self.senders.insert(sender, (whole, Vec::new()));
        }
        let Some((announced, text)) = self.senders.get_mut(&sender) else {
            // The message began before this daemon joined.
            return Ok(None);
        };
        if *announced != whole || text.len() + data.len() > whole {
            self.senders.remove(&sender);
            return Err("fragments exceed the declared size");
        }
        text.extend_from_slice(data);
        if part != Part::Last {
            return Ok(None);
        }
        match self.senders.remove(&sender) {
            Some((whole, text)) if text.len() == whole => Ok(Some(text)),
            _ => Err("fragments fall short of the declared size"),
        }
    }

    /// Discards the incomplete message of a process that has left.
    pub fn forget(&mut self, sender: (u32, u32)) {
        self.senders.remove(&sender);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_of_several_senders_do_not_mix() {
        let mut assembly = Assembly::default();
        assert_eq!(assembly.take((1, 1), 4, Part::First, b"ab"), Ok(None));
        assert_eq!(assembly.take((2, 1), 6, Part::First, b"xy"), Ok(None));
        assert_eq!(assembly.take((2, 1), 6, Part::Middle, b"zx"), Ok(None));
        assert_eq!(assembly.take((1, 1), 4, Part::Last, b"cd"), Ok(Some(b"abcd".to_vec())));
        assert_eq!(assembly.take((2, 1), 6, Part::Last, b"yz"), Ok(Some(b"xyzxyz".to_vec())));
        assert_eq!(assembly.take((3, 1), 6, Part::Last, b"yz"), Ok(None));
    }

    #[test]
    fn lies_about_size_are_refused() {
        let mut assembly = Assembly::default();
        assert!(assembly.take((1, 1), usize::MAX, Part::First, b"ab").is_err());
        assert_eq!(assembly.take((1, 1), 3, Part::First, b"ab"), Ok(None));
        assert!(assembly.take((1, 1), 3, Part::Last, b"cd").is_err());
        assert_eq!(assembly.take((1, 1), 9, Part::First, b"ab"), Ok(None));
        assert!(assembly.take((1, 1), 9, Part::Last, b"cd").is_err());
    }
}
