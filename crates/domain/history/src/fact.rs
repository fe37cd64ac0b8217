// SPDX-License-Identifier: GPL-2.0-or-later
//! The facts that a journal records. An empty text stands for a missing value.

use model::{ExecStatus, OcfCode, OffEvidence};

/// The content of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fact<'a> {
    Operation(Operation<'a>),
    Active(Active<'a>),
    Resource(Resource<'a>),
    Node {
        name: &'a str,
        change: NodeChange,
    },
    Loss(Loss<'a>),
    Attribute(Attribute<'a>),
    Fencing(Fencing<'a>),
    /// A fence device has reported that it has switched a node off, or reset it.
    Switched {
        device: &'a str,
        target: &'a str,
    },
    Change(Change<'a>),
    /// A node has dropped events since this time, in milliseconds since the epoch.
    Gap {
        since_ms: i64,
    },
}

/// The result of a resource operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Operation<'a> {
    pub node: &'a str,
    pub resource: &'a str,
    pub action: &'a str,
    pub interval_ms: i64,
    pub rc: OcfCode,
    pub expected_rc: OcfCode,
    pub status: ExecStatus,
    /// `last-rc-change`, in seconds since the epoch.
    pub began_s: i64,
    pub exec_ms: i64,
    /// The time of the event that triggered a monitor, in milliseconds since the epoch; `None` for a regular run.
    pub triggered_ms: Option<i64>,
    /// The container of a guest node, if the resource is that node's connection.
    pub container: &'a str,
    pub exit_reason: &'a str,
}

impl Operation<'_> {
    pub fn is_probe(&self) -> bool {
        self.action == "monitor" && self.interval_ms == 0
    }

    /// The exit code, with the degraded ones mapped to those of a running resource.
    pub fn effective_rc(&self) -> OcfCode {
        match self.rc {
            OcfCode::DEGRADED => OcfCode::OK,
            OcfCode::DEGRADED_PROMOTED => OcfCode::RUNNING_PROMOTED,
            rc => rc,
        }
    }

    /// Whether the operation has failed. A probe has not if it finds any state, or that the resource cannot run there.
    pub fn has_failed(&self) -> bool {
        const PROBED: [OcfCode; 5] = [
            OcfCode::OK,
            OcfCode::RUNNING_PROMOTED,
            OcfCode::NOT_RUNNING,
            OcfCode::NOT_INSTALLED,
            OcfCode::INVALID_PARAM,
        ];
        match self.status {
            ExecStatus::Done if self.is_probe() => !PROBED.contains(&self.effective_rc()),
            ExecStatus::Done => self.effective_rc() != self.expected_rc,
            ExecStatus::NotInstalled => !self.is_probe(),
            _ => true,
        }
    }
}

/// A resource that was already running when it was observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Active<'a> {
    pub node: &'a str,
    pub resource: &'a str,
    pub is_promoted: bool,
    /// See [`Operation::container`].
    pub container: &'a str,
}

/// A primitive's place in the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Resource<'a> {
    pub id: &'a str,
    pub intent: Intent,
    /// The IDs of its group, clone or bundle, separated by spaces.
    pub parents: &'a str,
    /// Whether its monitors are suspended; `None` in the journals of earlier releases.
    pub is_in_maintenance: Option<bool>,
}

/// The state that the configuration requests for a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intent {
    Stopped,
    Started,
    Promoted,
    /// The resource is no longer configured.
    Removed,
}

/// A change of a node's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeChange {
    /// The node's cluster services have started. Recorded by the node itself.
    Starting,
    /// The node has joined a partition that has quorum and further members.
    Online,
    /// The node has joined any other partition, which proves nothing about a node that the others have lost.
    OnlineAlone,
    Dc,
    Standby,
    Maintenance,
    /// The node is in neither standby nor maintenance.
    Available,
    ShutdownRequested,
    /// The node's CIB manager is exiting. Recorded by the node itself.
    Stopping,
    /// The DC has recorded the node as shut down or fenced.
    Offline,
    /// The node is a member without a controller.
    ControllerDown,
    /// The node has lost its connection to Corosync. Recorded by the node itself.
    CorosyncDown,
    /// The connection to a remote node has ended.
    Disconnected,
}

/// Nodes that have left the membership, as one node has observed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loss<'a> {
    /// Empty if it is unknown.
    pub observer: &'a str,
    /// Whether the observer's partition has quorum.
    pub is_quorate: bool,
    /// The time that the cluster layer needs to detect a loss.
    pub detection_ms: i64,
    /// The names, separated by spaces.
    pub nodes: &'a str,
}

/// A new value of a transient node attribute, or with an empty `node`, what was done to a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attribute<'a> {
    pub node: &'a str,
    pub name: &'a str,
    pub value: &'a str,
}

/// The request or the result of a fencing operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fencing<'a> {
    pub target: &'a str,
    pub action: &'a str,
    pub stage: FencingStage,
    /// The requesting client's name, without its process ID.
    pub client: &'a str,
    /// The requesting client's node.
    pub origin: &'a str,
    /// The node that has run the fence agent.
    pub delegate: &'a str,
    pub reason: &'a str,
    /// The description of a failure.
    pub error: &'a str,
    /// Why the target counts as off. Pacemaker's fencer and that of release 0.4.0 do not say.
    pub evidence: Option<OffEvidence>,
}

impl Fencing<'_> {
    /// Whether the DC has requested the operation.
    pub fn is_scheduled(&self) -> bool {
        matches!(self.client, "pacemaker-controld" | "crmd")
    }

    /// Whether a DC has asked a peer to fence it. The peer's fencer replaces the client's name with its own, but keeps the reason,
    /// which for any other client names the user.
    pub fn is_relayed_by_dc(&self) -> bool {
        self.client == "pacemaker-fenced" && !self.reason.starts_with("user ")
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FencingStage {
    Requested,
    Succeeded,
    Failed,
}

/// One difference between two configurations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change<'a> {
    pub user: &'a str,
    pub client: &'a str,
    /// The client's node.
    pub origin: &'a str,
    /// Whether the client has said that it runs for a resource agent or a fence handler.
    pub is_by_agent: bool,
    /// The resulting `admin_epoch.epoch`.
    pub version: &'a str,
    pub kind: ChangeKind,
    /// The element, below `<configuration>`: `resources/group[g]/primitive[web]`. A node has its name in place of its ID.
    pub path: &'a str,
    /// The name of an `<nvpair>` or of an XML attribute. If it is empty, a value lists the element's attributes.
    pub name: &'a str,
    pub old: &'a str,
    pub new: &'a str,
}

impl<'a> Change<'a> {
    /// Iterates over the path's elements, as name and ID.
    pub fn steps(&self) -> impl DoubleEndedIterator<Item = (&'a str, Option<&'a str>)> + use<'a> {
        self.path.split('/').filter(|step| !step.is_empty()).map(|step| match step.split_once('[') {
            Some((name, id)) => (name, Some(id.trim_end_matches(']'))),
            None => (step, None),
        })
    }

    /// The resource of a constraint that `crm_resource --move` or `--ban` has named, if the change is to one.
    pub fn moved_resource(&self) -> Option<&'a str> {
        let id = self.steps().find(|(name, _)| *name == "rsc_location")?.1?;
        id.strip_prefix("cli-prefer-").or_else(|| Some(id.strip_prefix("cli-ban-")?.rsplit_once("-on-")?.0))
    }

    /// The restart, move or drain that has made the change, if it is to a hold: the hold's ID without its number.
    pub fn hold_owner(&self) -> Option<&'a str> {
        let id = self.steps().find_map(|(_, id)| id?.strip_prefix(merge::HOLD_PREFIX))?;
        Some(id.rsplit_once('-')?.0)
    }

    /// The resource that a new location constraint names.
    pub fn constrained_resource(&self) -> Option<&'a str> {
        self.steps().next_back().filter(|(name, _)| *name == "rsc_location")?;
        self.new.split(' ').find_map(|attribute| attribute.strip_prefix("rsc="))
    }

    /// The node whose entry has changed, if any.
    pub fn node(&self) -> Option<&'a str> {
        self.steps().find(|(name, _)| *name == "node")?.1
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    Create,
    Modify,
    Delete,
    /// The element's children have a new order.
    Move,
    /// Further differences exceed the limit; `new` is their number.
    Omitted,
    /// A difference that came to the node `origin` with a peer's CIB.
    Sync,
}
