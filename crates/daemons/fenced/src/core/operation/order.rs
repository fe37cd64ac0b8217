// SPDX-License-Identifier: GPL-2.0-or-later
//! A client's fencing request.

use crate::core::evidence::Requester;
use crate::core::io::Io;
use crate::core::nodes::Nodes;
use messages::fencer::{ClientStamp, Command, ConfigVersion, Request, options};
use model::{Instant, NodeName, Now};
use std::fmt;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::core) enum FenceAction {
    Off,
    Reboot,
    /// Unfencing, or the second half of a remapped reboot.
    On,
    /// Refused from our clients, but a Pacemaker peer's operation may have any action.
    Other(String),
}

impl FenceAction {
    pub fn parse(text: &str) -> FenceAction {
        let mut known = [FenceAction::Off, FenceAction::Reboot, FenceAction::On].into_iter();
        known.find(|action| action.as_str() == text).unwrap_or_else(|| FenceAction::Other(text.to_owned()))
    }

    pub fn as_str(&self) -> &str {
        match self {
            FenceAction::Off => "off",
            FenceAction::Reboot => "reboot",
            FenceAction::On => "on",
            FenceAction::Other(text) => text,
        }
    }

    pub fn is_fencing(&self) -> bool {
        messages::fencer::is_fencing_action(self.as_str())
    }
}

impl fmt::Display for FenceAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[derive(Clone, Debug)]
pub(in crate::core) struct Order {
    pub id: String,
    pub action: FenceAction,
    pub target: NodeName,
    /// The node whose fencer drives the operation.
    pub origin: String,
    pub client: ClientStamp,
    pub call_id: i32,
    pub options: u32,
    /// The timeout of each device that has none of its own.
    pub timeout_s: u32,
    /// A negative value also disables the devices' own delays.
    pub delay_s: i32,
    pub relay_of: Option<String>,
    pub planned_with: Option<ConfigVersion>,
    pub reason: Option<String>,
    /// An `on` of another operation may still reach the target (rule F1).
    pub follows_open_on: bool,
    /// The time at which this fencer learned of it.
    pub received: Instant,
}

impl Order {
    /// Creates an order of which only a result or a history entry is known.
    pub fn new(id: String, target: &str, action: &str, origin: &str, now: Now) -> Order {
        Order {
            id,
            action: FenceAction::parse(action),
            target: target.into(),
            origin: origin.to_owned(),
            client: ClientStamp::default(),
            call_id: 0,
            options: 0,
            timeout_s: 0,
            delay_s: 0,
            relay_of: None,
            planned_with: None,
            reason: None,
            follows_open_on: false,
            received: now.instant,
        }
    }

    pub fn requested_by(self, command: &Command) -> Order {
        Order {
            client: command.client.clone(),
            call_id: command.call_id,
            options: command.options & !options::TARGET_IS_NODE_ID,
            timeout_s: command.timeout_s,
            planned_with: command.planned_with,
            reason: command.reason.clone(),
            ..self
        }
    }

    pub fn targets(&self, node: &str) -> bool {
        self.target == node
    }

    pub fn client_name(&self) -> &str {
        self.client.name.as_deref().unwrap_or("unknown")
    }

    pub fn requester(&self) -> Requester {
        Requester::named(self.client_name())
    }

    /// Returns the abbreviated ID for the log.
    pub fn short_id(&self) -> &str {
        self.id.get(..8).unwrap_or(&self.id)
    }

    pub fn age(&self, now: Now) -> Duration {
        now.instant.since(self.received)
    }

    /// Builds a message about this order.
    pub fn command(&self, request: Request, options: u32, timeout_s: u32) -> Command {
        Command {
            client: self.client.clone(),
            remote_op: Some(self.id.clone()),
            ..Command::new(request, self.call_id, options, timeout_s)
        }
    }

    /// Sends the total timeout to an asynchronous client.
    pub fn notify_timeout(&self, io: &mut Io, nodes: &Nodes, timeout_s: u32) {
        if self.options & options::SYNC != 0 {
            return;
        }
        let command = self.command(Request::TimeoutUpdate, 0, timeout_s);
        match &self.client.node {
            Some(node) if !nodes.is_local(node) => io.send(Some(node), command.to_xml()),
            _ => io.pass_on_timeout(&command),
        }
    }
}
