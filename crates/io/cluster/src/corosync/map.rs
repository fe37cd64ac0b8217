// SPDX-License-Identifier: GPL-2.0-or-later
//! A client for Corosync's configuration map (cmap): the contents of corosync.conf, runtime keys, and statistics.

use super::names::Listed;
use super::packet::{self, Packet};
use super::{CONNECT_TIMEOUT, call, error_of, is_deferred};
use crate::JoinError;
use ipc::Link;

/// Limits the keys that one iteration reads.
const KEYS_MAX: usize = 100_000;
/// The requests that are sent before their responses are read. A response has to be polled for, so one at a time would cost a node
/// list hundreds of waits. Each has at most 1.1 KiB, and all fit into the connection's ring.
const BATCH: usize = 32;

/// The prefix of the node list's keys.
const LIST: &str = "nodelist.node.";

/// A connection to the map.
pub struct Map(Link);

impl Map {
    pub async fn open() -> Result<Map, JoinError> {
        super::connect("cmap", CONNECT_TIMEOUT).await.map(Map)
    }

    /// Opens the statistics map, whose keys begin with `stats.`; see cmap_keys(7).
    pub async fn open_statistics() -> Result<Map, JoinError> {
        let mut map = Map::open().await?;
        if !map.is_corosync_3().await? {
            return Err(JoinError::Corosync { reason: "its statistics need Corosync 3".to_owned() });
        }
        let answer = map.ask(&packet::select_statistics()).await?;
        expect(Packet::new(&answer), packet::OK, "its statistics")?;
        Ok(map)
    }

    /// Whether this is Corosync 3. Ask before any request that 2.4 lacks (cmap's from 9, cfg's from 8): it would use the ID
    /// as an index unchecked, and crash. It has no knet, and keeps its members below `runtime.totem.pg.mrp.srp.`.
    pub(super) async fn is_corosync_3(&mut self) -> Result<bool, JoinError> {
        // Listing keys takes dozens of requests.
        Ok(self.get("runtime.config.totem.knet_pmtud_interval").await?.is_some()
            || !self.keys("runtime.config.totem.knet_").await?.is_empty()
            || !self.keys("runtime.members.").await?.is_empty())
    }

    /// Returns Corosync's process ID; 0 if it is outside this PID namespace.
    pub fn server_pid(&self) -> u32 {
        self.0.server().pid
    }

    async fn ask(&mut self, request: &[u8]) -> Result<Vec<u8>, JoinError> {
        call(&mut self.0, request).await
    }

    /// Returns the responses in the order of the requests. Corosync may have handled them in another, if it has deferred some.
    async fn ask_all(&mut self, requests: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, JoinError> {
        let mut answers = Vec::with_capacity(requests.len());
        for batch in requests.chunks(BATCH) {
            for (request, answer) in batch.iter().zip(self.0.call_all(batch).await.map_err(error_of)?) {
                answers.push(if is_deferred(&answer) { self.ask(request).await? } else { answer });
            }
        }
        Ok(answers)
    }

    /// Reads a value as text; `None` if the key is missing or unreadable.
    pub async fn get(&mut self, key: &str) -> Result<Option<String>, JoinError> {
        Ok(value_in(&self.ask(&packet::value(key)).await?))
    }

    /// Sets a `u8` value. The inner error is Corosync's error code.
    pub async fn set_byte(&mut self, key: &str, value: u8) -> Result<Result<(), i32>, JoinError> {
        let answer = self.ask(&packet::set_byte(key, value)).await?;
        Ok(match Packet::new(&answer).error() {
            Some(packet::OK) => Ok(()),
            error => Err(error.unwrap_or_default()),
        })
    }

    /// Subscribes to changes of the node list; see [`Map::nodes_changed`].
    pub(super) async fn track_nodes(&mut self) -> Result<(), JoinError> {
        let answer = self.ask(&packet::track_keys(LIST)).await?;
        expect(Packet::new(&answer), packet::OK, "its node list")
    }

    /// Waits until the node list changes. Cancel-safe.
    pub(super) async fn nodes_changed(&mut self) -> Result<(), JoinError> {
        self.0.receive().await.map(drop).map_err(error_of)
    }

    /// Consumes the notifications that have arrived, one per changed key, and returns whether there were any.
    pub(super) fn take_changes(&mut self) -> Result<bool, JoinError> {
        let mut is_changed = false;
        while self.0.try_receive().map_err(error_of)?.is_some() {
            is_changed = true;
        }
        Ok(is_changed)
    }

    /// Reads corosync.conf's `nodelist`. With [`Map::track_nodes`], the result is never a mix of the lists before
    /// and after a reload: Corosync reloads between two requests, and has queued the notifications before the next
    /// response.
    pub(super) async fn nodes(&mut self) -> Result<Vec<Listed>, JoinError> {
        self.take_changes()?;
        loop {
            let nodes = self.read_nodes().await?;
            if !self.take_changes()? {
                return Ok(nodes);
            }
        }
    }

    /// Lists the keys that begin with `prefix`, sorted.
    pub async fn keys(&mut self, prefix: &str) -> Result<Vec<String>, JoinError> {
        let subject = format!("the keys {prefix}*");
        let answer = self.ask(&packet::keys(prefix)).await?;
        // An error must not be treated as a shorter list: nodes would be dropped.
        expect(Packet::new(&answer), packet::OK, &subject)?;
        let iteration = Packet::new(&answer).iteration().unwrap_or_default();
        let (mut keys, requests) = (Vec::new(), vec![packet::next_key(iteration); BATCH]);
        for _ in 0..KEYS_MAX / BATCH {
            // An iteration that has ended stays so (`trie_iter_next` in libqb's `lib/trie.c`).
            let mut has_ended = false;
            for answer in self.ask_all(&requests).await? {
                let packet = Packet::new(&answer);
                if packet.error() == Some(packet::OK) {
                    keys.extend(packet.key().map(str::to_owned));
                } else {
                    expect(packet, packet::NO_SECTIONS, &subject)?;
                    has_ended = true;
                }
            }
            if has_ended {
                break;
            }
        }
        self.ask(&packet::end_of_keys(iteration)).await?;
        keys.sort_unstable();
        Ok(keys)
    }

    pub(super) async fn read_nodes(&mut self) -> Result<Vec<Listed>, JoinError> {
        let keys = self.keys(LIST).await?;
        let places = keys.iter().filter_map(|key| key.strip_prefix(LIST)?.split_once('.'));
        let requests = places.filter(|(_, name)| *name == "nodeid").flat_map(|(place, _)| {
            ["nodeid", "name", "ring0_addr", "quorum_votes"]
                .map(|name| packet::value(&format!("{LIST}{place}.{name}")))
        });
        let answers = self.ask_all(&Vec::from_iter(requests)).await?;
        let node = |[id, name, address, votes]: &[Vec<u8>; 4]| {
            let votes = value_in(votes).and_then(|votes| votes.parse().ok());
            Some(Listed {
                id: value_in(id)?.parse().ok()?,
                name: value_in(name),
                address: value_in(address),
                votes,
            })
        };
        Ok(answers.as_chunks().0.iter().filter_map(node).collect())
    }
}

fn value_in(answer: &[u8]) -> Option<String> {
    let packet = Packet::new(answer);
    if packet.error() == Some(packet::OK) { packet.value() } else { None }
}

fn expect(answer: Packet<'_>, code: i32, subject: &str) -> Result<(), JoinError> {
    match answer.error().unwrap_or_default() {
        error if error == code => Ok(()),
        error => Err(JoinError::Corosync { reason: format!("cannot read {subject} (error {error})") }),
    }
}
