// SPDX-License-Identifier: GPL-2.0-or-later
//! The followers' check that the DC is responsive (rule L4).
//!
//! A DC whose controller is stalled while its node stays a member would keep the cluster from reacting to anything. Followers ping
//! it after a period of silence, and elect another DC if it does not answer. The new DC has it fenced.

use crate::core::liveness::Event;
use crate::core::signal::Signal;
use crate::core::timer::{DC_HEARTBEAT_INTERVAL, DC_PING_TIMEOUT, STALL_THRESHOLD};
use crate::core::{Io, View};
use messages::core::Level;
use model::Instant;

#[derive(Clone, Copy, Debug)]
pub(in crate::core) enum Heartbeat {
    /// The DC's last message arrived, or the DC changed, at this time.
    Received(Instant),
    /// A ping was sent at this time.
    Pinged(Instant),
}

impl Default for Heartbeat {
    fn default() -> Heartbeat {
        Heartbeat::Received(Instant::default())
    }
}

impl Heartbeat {
    pub fn reset(&mut self, now: Instant) {
        *self = Heartbeat::Received(now);
    }

    pub fn deadline(self) -> Instant {
        match self {
            Heartbeat::Received(at) => at + DC_HEARTBEAT_INTERVAL,
            Heartbeat::Pinged(at) => at + DC_PING_TIMEOUT,
        }
    }

    /// Pings the DC, or starts an election if it has not answered the last ping.
    pub fn expire(&mut self, io: &mut Io, view: &mut View) {
        let (now, Some(dc)) = (io.now.instant, view.dc_name()) else { return };
        if matches!(self, Heartbeat::Received(_)) || now.since(self.deadline()) > STALL_THRESHOLD {
            *self = Heartbeat::Pinged(now);
            let request = io.request("node-info", "crmd", "crmd").to_host(&dc);
            return io.send(&request, "watch_over_dc");
        }
        let timeout_s = DC_PING_TIMEOUT.as_secs();
        io.log(Level::Error, format!("The DC {dc} has not answered for {timeout_s}s: electing another one"));
        self.reset(now);
        view.peers.apply(&dc, Event::Unresponsive);
        io.raise(Signal::Election);
    }
}
