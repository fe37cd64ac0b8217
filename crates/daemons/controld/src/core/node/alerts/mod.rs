// SPDX-License-Identifier: GPL-2.0-or-later
//! Alerts. Every controller reports all node and fencing events, and its own node's operations. The crate `alerts` decides which
//! agents get an event, and with which variables; the local executor runs them.

mod delivery;

use crate::core::Io;
use crate::core::daemons::CibReply;
use alerts::LocalTime;
use messages::core::Level;

/// The CIB's `<alerts>`, and the time zone of their timestamps.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct Alerts {
    configured: alerts::Alerts,
    local_time: LocalTime,
}

impl Alerts {
    pub fn set_local_time(&mut self, local_time: LocalTime) {
        self.local_time = local_time;
    }

    /// Applies the reply to a query of `<alerts>`.
    pub fn read(&mut self, io: &mut Io, reply: &CibReply) {
        for issue in self.configured.reload(reply.rc, reply.data.as_ref(), io.now.wall, &self.local_time) {
            io.log(Level::Warning, issue);
        }
    }
}
