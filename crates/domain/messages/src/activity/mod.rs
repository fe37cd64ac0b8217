// SPDX-License-Identifier: GPL-2.0-or-later
//! The DC's report of what it is waiting for.
//!
//! The request is Pacemaker's `ping` with an `<activity/>` payload, and the report is a child of the `<ping_response>`. A
//! task of our own would make a Pacemaker DC log an error, whereas it relays the payload of a ping and otherwise ignores
//! it (`relay_message` and `handle_ping` in its `controld_messages.c`).

mod xml_form;

use crate::controller::{Direction, Envelope};
use std::collections::BTreeSet;
use std::time::Duration;
use xml::Element;

/// The name of the request's payload, and of the report.
const ELEMENT: &str = "activity";

/// Limits the waits in a report. A large transition has thousands of actions in flight.
pub const WAITS_MAX: usize = 100;

/// Selects the elements that [`Activity::restrict`] looks for.
pub const ACL_XPATH: &str =
    "/cib/configuration/resources//primitive|/cib/configuration/resources/bundle|/cib/status/node_state";

/// A controller's report. Without a DC, the local controller gives it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Activity {
    /// Most fundamental first; actions by age.
    pub waits: Vec<Wait>,
    /// The number of further waits, which exceed [`WAITS_MAX`] or are hidden by ACLs.
    pub omitted: usize,
    /// `None` unless the DC is in `S_IDLE`.
    pub idle: Option<Idle>,
    /// ACLs apply to the reader.
    pub is_restricted: bool,
}

/// The state of a DC that has no transition in progress, and plans none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Idle {
    /// The [`cib_version`] after the last change that the DC has processed.
    pub cib_version: String,
    /// The time until the next scheduler run without a cause; `None` for never.
    pub recheck_in: Option<Duration>,
}

/// Something that the DC is waiting for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    /// There is no DC.
    Election,
    /// The partition has no quorum.
    Quorum,
    /// The cluster layer has yet to report whether a new membership has quorum.
    QuorumReport,
    /// A daemon of the DC is down: `scheduler` or `fencer`.
    Daemon {
        name: String,
    },
    /// The scheduler has answered no request for this long, and its connection has broken during `lost` of them.
    Unanswered {
        age: Duration,
        lost: u32,
    },
    Fencing(Fencing),
    /// A node has not completed its join.
    Join {
        node: String,
    },
    /// A node or its controller has this much time to appear before it is fenced.
    Grace {
        node: String,
        left: Duration,
    },
    Action(Action),
    /// A scheduler run is in progress, or is delayed by the backoff between failing transitions.
    Scheduler {
        backoff: Option<Duration>,
    },
}

/// An action in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    /// The resource's ID in the history; `None` for an action of the controller itself.
    pub resource: Option<String>,
    /// `start`, `stop`, ...; `probe` for a monitor without an interval.
    pub task: String,
    pub node: String,
    /// The time since the action was initiated; `None` if it is unknown.
    pub age: Option<Duration>,
    /// `None` if the action has no timeout of its own.
    pub timeout: Option<Duration>,
}

/// A fencing that has not succeeded yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fencing {
    pub node: String,
    /// The action is `on`.
    pub is_unfencing: bool,
    /// The number of failed attempts in a row.
    pub failures: u32,
    pub last_error: Option<String>,
    pub attempt: Attempt,
}

/// The current or next attempt to fence a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Attempt {
    /// `age` is `None` if it is unknown.
    InProgress {
        age: Option<Duration>,
    },
    /// The next one begins after this time.
    After(Duration),
    /// The DC tries again only when something else makes it run the scheduler.
    GivenUp,
    Unknown,
}

impl Wait {
    /// Returns the node that the wait is about.
    pub fn node(&self) -> Option<&str> {
        match self {
            Wait::Join { node }
            | Wait::Grace { node, .. }
            | Wait::Fencing(Fencing { node, .. })
            | Wait::Action(Action { node, .. }) => Some(node),
            Wait::Election
            | Wait::Quorum
            | Wait::QuorumReport
            | Wait::Daemon { .. }
            | Wait::Unanswered { .. }
            | Wait::Scheduler { .. } => None,
        }
    }
}

impl Activity {
    /// Omits the waits about resources and nodes that are not in `readable`: a user's view of the CIB, or the matches
    /// of [`ACL_XPATH`] in it.
    pub fn restrict(&mut self, readable: &Element) {
        let values = |element: &str, attribute: &str| -> BTreeSet<&str> {
            let all = readable.descendants();
            all.filter(|found| found.name() == element).filter_map(|found| found.attr(attribute)).collect()
        };
        let (primitives, bundles) = (values("primitive", "id"), values("bundle", "id"));
        let nodes = values(node_state::TAG, "uname");
        let is_readable = |id: &str| {
            primitives.contains(id.split_once(':').map_or(id, |(name, _)| name))
                || bundles.iter().any(|bundle| is_implicit_resource(id, bundle))
        };
        let count = self.waits.len();
        self.waits.retain(|wait| {
            let resource = if let Wait::Action(action) = wait { action.resource.as_deref() } else { None };
            resource.is_none_or(is_readable) && wait.node().is_none_or(|node| nodes.contains(node))
        });
        self.omitted = self.omitted.saturating_add(count - self.waits.len());
        self.is_restricted = true;
    }
}

/// Whether an ID is that of a bundle's connection (`web-0`), container (`web-podman-0`) or address (`web-ip-10.0.0.1`).
fn is_implicit_resource(id: &str, bundle: &str) -> bool {
    let Some(rest) = id.strip_prefix(bundle).and_then(|rest| rest.strip_prefix('-')) else { return false };
    let number = ["docker-", "podman-"].iter().find_map(|runtime| rest.strip_prefix(runtime)).unwrap_or(rest);
    let address = rest.strip_prefix("ip-");
    let is_number = |text: &str| text.parse::<u32>().is_ok();
    is_number(number) || address.is_some_and(|address| address.split('.').all(is_number))
}

/// Builds the request.
pub fn request(reference: String, client: &str) -> Envelope {
    Envelope::request("ping", reference, "dc", client).with_payload(Element::new(ELEMENT))
}

/// Whether a message is that request.
pub fn is_request(message: &Envelope) -> bool {
    message.task == "ping"
        && message.direction == Direction::Request
        && message.sys_to == "dc"
        && message.payload.as_ref().is_some_and(|payload| payload.name() == ELEMENT)
}

/// Formats the version of a CIB, or of a patchset's `<target>`.
pub fn cib_version(root: &Element) -> String {
    ["admin_epoch", "epoch", "num_updates"].map(|name| root.attr(name).unwrap_or("0")).join(".")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acls_hide_unreadable_resources_and_nodes() {
        let start = |resource: &str, node: &str| {
            let (resource, node) = (Some(resource.to_owned()), node.to_owned());
            Wait::Action(Action { resource, task: "start".into(), node, age: None, timeout: None })
        };
        let shown = ["web", "web:1", "db-0", "db-podman-2", "db-ip-10.0.0.1"].map(|id| start(id, "n1"));
        let hidden = [start("db-secret", "n1"), start("web", "n2"), Wait::Join { node: "n2".into() }];
        let mut activity = Activity { waits: [&hidden[..], &shown].concat(), ..Activity::default() };
        let view =
            "<xpath-query><primitive id='web'/><bundle id='db'/><node_state uname='n1'/></xpath-query>";
        activity.restrict(&xml::parse(view).unwrap());
        assert_eq!((activity.waits.as_slice(), activity.omitted), (&shown[..], 3));
    }
}
