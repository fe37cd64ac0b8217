// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests to the fencer, from clients and peers.

use super::{Bulletin, FencerMessageError, Level, RemoteReport, Topic};
use crate::execd::{Parameters, parameters_from_xml, parameters_to_xml};
use xml::Element;

/// A request to fence or unfence a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fence {
    pub target: String,
    /// `off`, `reboot` or `on`.
    pub action: String,
    /// The device to use (between fencers only).
    pub device: Option<String>,
    /// A fencing that succeeded within this many seconds satisfies the request.
    pub tolerance_s: u32,
    /// The delay before fencing. A negative value also disables the devices' own delays.
    pub delay_s: i32,
}

/// A fence device to register.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Device {
    pub id: String,
    /// `fence_…`.
    pub agent: String,
    /// The agent's namespace: `redhat`, `stonith-ng` or `any`.
    pub namespace: Option<String>,
    /// `unfencing`, if nodes have to be unfenced by it before they may run anything.
    pub provides: Option<String>,
    /// The agent's parameters, and the fencer's own (`pcmk_…`).
    pub parameters: Parameters,
}

/// A request to the fencer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// A client's first request.
    Register {
        client_name: String,
    },
    /// Enable or disable a notification type.
    Subscribe {
        topic: Topic,
        /// False to unsubscribe.
        activate: bool,
    },
    /// Fence a node.
    Fence(Fence),
    /// Fence a node on behalf of a peer that is itself the target (between fencers only).
    Relay(Fence),
    /// List the devices capable of an action.
    Query {
        /// The target node; `None` lists all devices.
        target: Option<String>,
        /// `off`, `reboot` or `on`.
        action: Option<String>,
    },
    /// Run a non-fencing action (`monitor`, `list`, `status`) on a device.
    Execute {
        device: String,
        action: String,
        target: Option<String>,
    },
    /// Like `Execute`, but on a given node. A Systole extension: only Systole's fencer accepts it from clients, and
    /// translates it for Pacemaker peers.
    Rehearse {
        /// The node that runs the action.
        host: String,
        device: String,
        action: String,
        target: String,
    },
    RegisterDevice(Device),
    RemoveDevice {
        id: String,
    },
    AddLevel(Level),
    RemoveLevel(Level),
    /// Query or synchronize the fencing history.
    History {
        /// The target node; `None` means all nodes.
        target: Option<String>,
        /// The sender's history (between fencers only).
        known: Option<Element>,
    },
    /// A peer's update of a client's timeout (between fencers only).
    TimeoutUpdate,
    /// The sender's knowledge of the nodes' watchdogs (between fencers only).
    Watchdogs(Bulletin),
    /// The controller's knowledge of a remote node's watchdog.
    RemoteWatchdog {
        /// The remote node.
        node: String,
        report: RemoteReport,
    },
    /// The controller's request to make the state of the local SBD known in this ring. The reply follows when it is (rule F4).
    Admit {
        ring: u64,
    },
    /// The controller's request for a reply as soon as another node has made the state of its SBD known (rule F4).
    AwaitAdmission {
        node: String,
    },
    /// An unrecognized request.
    Other {
        op: String,
    },
}

impl Request {
    /// The request's `st_op`.
    pub fn op(&self) -> &str {
        match self {
            Request::Register { .. } => "register",
            Request::Subscribe { .. } => "st_notify",
            Request::Fence(_) => "st_fence",
            Request::Relay(_) => "st_relay",
            Request::Query { .. } => "st_query",
            Request::Execute { .. } => "st_execute",
            Request::Rehearse { .. } => "systole_rehearse",
            Request::RegisterDevice(_) => "st_device_register",
            Request::RemoveDevice { .. } => "st_device_remove",
            Request::AddLevel(_) => "st_level_add",
            Request::RemoveLevel(_) => "st_level_remove",
            Request::History { .. } => "st_fence_history",
            Request::TimeoutUpdate => "st_timeout_update",
            Request::Watchdogs(_) => "poke",
            Request::RemoteWatchdog { .. } => "systole_remote_watchdog",
            Request::Admit { .. } | Request::AwaitAdmission { .. } => "systole_admit",
            Request::Other { op } => op,
        }
    }

    pub(super) fn data(&self) -> Option<Element> {
        match self {
            Request::Register { .. }
            | Request::Subscribe { .. }
            | Request::TimeoutUpdate
            | Request::Other { .. } => None,
            Request::Fence(fence) | Request::Relay(fence) => {
                let mut data = Element::new("st_fence");
                fence.write(&mut data);
                data.set_attr("st_tolerance", fence.tolerance_s);
                Some(data)
            }
            Request::Query { target, action } => {
                let mut data = Element::new("st_device_id");
                data.set_attr_opt("st_target", target.as_ref());
                data.set_attr_opt("st_device_action", action.as_ref());
                Some(data)
            }
            Request::Execute { device, action, target } => {
                let mut data = Element::new("st_device_id")
                    .with_attr("st_device_id", device)
                    .with_attr("st_device_action", action);
                data.set_attr_opt("st_target", target.as_ref());
                Some(data)
            }
            Request::Rehearse { host, device, action, target } => Some(
                Element::new("st_device_id")
                    .with_attr("st_device_id", device)
                    .with_attr("st_device_action", action)
                    .with_attr("st_target", target)
                    .with_attr("st_delegate", host),
            ),
            Request::RegisterDevice(device) => {
                let mut data = Element::new("st_device_id")
                    .with_attr("id", &device.id)
                    .with_attr("agent", &device.agent);
                data.set_attr_opt("namespace", device.namespace.as_ref());
                data.set_attr_opt("rsc_provides", device.provides.as_ref());
                Some(data.with_child(parameters_to_xml(&device.parameters)))
            }
            Request::Watchdogs(bulletin) => Some(bulletin.to_xml()),
            Request::RemoteWatchdog { node, report } => Some(report.to_xml(node)),
            Request::Admit { ring } => Some(Element::new("admit").with_attr("ring", ring)),
            Request::AwaitAdmission { node } => Some(Element::new("admit").with_attr("node", node)),
            Request::RemoveDevice { id } => Some(Element::new("st_device_id").with_attr("id", id)),
            Request::AddLevel(level) | Request::RemoveLevel(level) => Some(level.to_xml()),
            Request::History { target, known } => {
                if target.is_none() && known.is_none() {
                    return None;
                }
                let mut data = Element::new("st_fence_history");
                data.set_attr_opt("st_target", target.as_ref());
                if let Some(known) = known {
                    data.push(known.clone());
                }
                Some(data)
            }
        }
    }
}

impl Fence {
    pub(super) fn write(&self, element: &mut Element) {
        element.set_attr("st_target", &self.target);
        element.set_attr("st_device_action", &self.action);
        element.set_attr_opt("st_device_id", self.device.as_ref());
        element.set_attr("st_delay", self.delay_s);
    }
}

impl Request {
    /// Parses the arguments of `op` from a message.
    pub(super) fn read(message: &Element, op: &str) -> Result<Request, FencerMessageError> {
        let with =
            |attribute: &'static str| message.descendants().find(|inner| inner.attr(attribute).is_some());
        let missing = |attribute| FencerMessageError::Missing { op: op.to_owned(), attribute };
        let text = |element: &Element, name| element.attr(name).map(str::to_owned);
        let device_element = || {
            message.descendants().find(|inner| inner.name() == "st_device_id" && inner.attr("id").is_some())
        };
        Ok(match op {
            "register" => Request::Register {
                client_name: text(message, "st_clientname").unwrap_or_else(|| "unknown".into()),
            },
            "st_notify" => {
                let (name, activate) =
                    match (text(message, "st_notify_activate"), text(message, "st_notify_deactivate")) {
                        (Some(name), _) => (name, true),
                        (None, Some(name)) => (name, false),
                        (None, None) => return Err(missing("st_notify_activate")),
                    };
                let topic = name.parse().map_err(|()| FencerMessageError::UnknownTopic(name))?;
                Request::Subscribe { topic, activate }
            }
            "st_fence" | "st_relay" => {
                let data = with("st_target").ok_or_else(|| missing("st_target"))?;
                let signed =
                    |name| data.attr(name).or(message.attr(name)).and_then(|text| text.parse::<i32>().ok());
                let fence = Fence {
                    target: text(data, "st_target").ok_or_else(|| missing("st_target"))?,
                    action: text(data, "st_device_action").ok_or_else(|| missing("st_device_action"))?,
                    device: text(data, "st_device_id"),
                    tolerance_s: signed("st_tolerance")
                        .and_then(|s| u32::try_from(s).ok())
                        .unwrap_or_default(),
                    delay_s: signed("st_delay").unwrap_or_default(),
                };
                if op == "st_relay" { Request::Relay(fence) } else { Request::Fence(fence) }
            }
            "st_query" => {
                let data = with("st_device_action").or_else(|| with("st_target")).unwrap_or(message);
                Request::Query { target: text(data, "st_target"), action: text(data, "st_device_action") }
            }
            "st_execute" => {
                let data = with("st_device_action").ok_or_else(|| missing("st_device_action"))?;
                Request::Execute {
                    device: text(data, "st_device_id").ok_or_else(|| missing("st_device_id"))?,
                    action: text(data, "st_device_action").ok_or_else(|| missing("st_device_action"))?,
                    target: text(data, "st_target"),
                }
            }
            "systole_rehearse" => {
                let data = with("st_delegate").ok_or_else(|| missing("st_delegate"))?;
                let required = |name| text(data, name).ok_or_else(|| missing(name));
                Request::Rehearse {
                    host: required("st_delegate")?,
                    device: required("st_device_id")?,
                    action: required("st_device_action")?,
                    target: required("st_target")?,
                }
            }
            "st_device_register" => {
                let data = device_element().ok_or_else(|| missing("id"))?;
                Request::RegisterDevice(Device {
                    id: text(data, "id").ok_or_else(|| missing("id"))?,
                    agent: text(data, "agent").ok_or_else(|| missing("agent"))?,
                    namespace: text(data, "namespace"),
                    provides: text(data, "rsc_provides"),
                    parameters: parameters_from_xml(data),
                })
            }
            "st_device_remove" => {
                let id = device_element().and_then(|data| text(data, "id"));
                Request::RemoveDevice { id: id.ok_or_else(|| missing("id"))? }
            }
            "st_level_add" | "st_level_remove" => {
                let level = message.descendants().find(|inner| inner.name() == "fencing-level");
                let level = level.ok_or_else(|| missing("fencing-level"))?;
                if op == "st_level_add" {
                    Request::AddLevel(Level::from_xml(level)?)
                } else {
                    Request::RemoveLevel(Level::with_index_from(0, level)?)
                }
            }
            "st_fence_history" => Request::History {
                target: with("st_target")
                    .filter(|data| data.attr("st_state").is_none())
                    .and_then(|d| text(d, "st_target")),
                known: message.descendants().find(|inner| inner.name() == "st_history").cloned(),
            },
            "st_timeout_update" => Request::TimeoutUpdate,
            "poke" => match message.descend(&[super::CALLDATA, "watchdogs"]) {
                Some(list) => Request::Watchdogs(Bulletin::from_xml(list)),
                None => Request::Other { op: op.to_owned() },
            },
            "systole_remote_watchdog" => {
                let data = with("node").ok_or_else(|| missing("node"))?;
                let node = text(data, "node").unwrap_or_default();
                Request::RemoteWatchdog { node, report: RemoteReport::from_xml(data) }
            }
            "systole_admit" if let Some(node) = with("node").and_then(|data| text(data, "node")) => {
                Request::AwaitAdmission { node }
            }
            "systole_admit" => {
                let ring = with("ring").and_then(|data| data.attr("ring")?.parse().ok());
                Request::Admit { ring: ring.ok_or_else(|| missing("ring"))? }
            }
            other => Request::Other { op: other.to_owned() },
        })
    }
}
