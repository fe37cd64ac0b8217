// SPDX-License-Identifier: GPL-2.0-or-later
//! What is asked of a fencer, by clients and by other fencers.

use super::{Bulletin, FencerMessageError, Level, RemoteReport, Topic};
use crate::execd::{Parameters, parameters_from_xml, parameters_to_xml};
use xml::Element;

/// A node is to be fenced (or brought back).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fence {
    /// Which node.
    pub target: String,
    /// `off`, `reboot` or `on`.
    pub action: String,
    /// With this device (between fencers only).
    pub device: Option<String>,
    /// One that succeeded at most so many seconds ago will do.
    pub tolerance_s: u32,
    /// Wait so many seconds before; below zero: and ignore the devices' own delays.
    pub delay_s: i32,
}

/// A device to be known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Device {
    /// Its id.
    pub id: String,
    /// `fence_…`.
    pub agent: String,
    /// The kind of agent: nothing, `redhat`, `stonith-ng`, `any`.
    pub namespace: Option<String>,
    /// `unfencing`, if nodes have to be unfenced by it before they may run anything.
    pub provides: Option<String>,
    /// What the agent is told, and what only the fencer reads (`pcmk_…`).
    pub parameters: Parameters,
}

/// What is asked of a fencer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// The first thing a client says.
    Register {
        /// Its name.
        client_name: String,
    },
    /// Begin or end to tell me of this.
    Subscribe {
        /// Of what.
        topic: Topic,
        /// Begin.
        activate: bool,
    },
    /// Fence a node.
    Fence(Fence),
    /// Fence a node for another node, which would be the target (between fencers only).
    Relay(Fence),
    /// Which devices can do this?
    Query {
        /// To which node; none: tell of all devices.
        target: Option<String>,
        /// `off`, `reboot` or `on`.
        action: Option<String>,
    },
    /// Let a device do something that is not fencing (`monitor`, `list`, `status`).
    Execute {
        /// Which device.
        device: String,
        /// What.
        action: String,
        /// To which node.
        target: Option<String>,
    },
    /// Let the fencer of some node do that. C's fencers are never asked so by clients, only by ours, in their own words.
    Rehearse {
        /// Whose fencer.
        host: String,
        /// Which device.
        device: String,
        /// What.
        action: String,
        /// To which node.
        target: String,
    },
    /// Know a device.
    RegisterDevice(Device),
    /// Forget a device.
    RemoveDevice {
        /// Its id.
        id: String,
    },
    /// Know a level.
    AddLevel(Level),
    /// Forget a level.
    RemoveLevel(Level),
    /// What was fenced.
    History {
        /// Only this node.
        target: Option<String>,
        /// Between fencers: what the sender knows.
        known: Option<Element>,
    },
    /// Another node says how long a client should wait (between fencers only).
    TimeoutUpdate,
    /// The sender's knowledge of the nodes' watchdogs (between fencers only).
    Watchdogs(Bulletin),
    /// The controller's knowledge of a remote node's watchdog.
    RemoteWatchdog {
        /// The remote node.
        node: String,
        /// What has changed.
        report: RemoteReport,
    },
    /// Anything else; `op` is its name.
    Other {
        /// The name.
        op: String,
    },
}

impl Request {
    /// The name it has on the wire.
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
    /// From the message that carries it.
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
            other => Request::Other { op: other.to_owned() },
        })
    }
}
