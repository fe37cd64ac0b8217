// SPDX-License-Identifier: GPL-2.0-or-later
//! Replies between fencers: to device queries and to fencing requests.

use super::{ActionResult, CALLDATA, Command, Reply};
use crate::execd::{Parameters, parameters_from_xml, parameters_to_xml};
use xml::Element;

/// A device's capabilities and state, as a bit mask.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SupportFlags(pub u32);

impl SupportFlags {
    /// The agent supports `list`.
    pub const LIST: SupportFlags = SupportFlags(1);
    /// The agent supports `on`.
    pub const ON: SupportFlags = SupportFlags(1 << 1);
    /// The agent supports `reboot`.
    pub const REBOOT: SupportFlags = SupportFlags(1 << 2);
    /// The agent supports `status`.
    pub const STATUS: SupportFlags = SupportFlags(1 << 3);
    /// The device unfences nodes when they join.
    pub const AUTO_UNFENCE: SupportFlags = SupportFlags(1 << 4);
    /// A list, status or monitor has succeeded on this node.
    pub const VERIFIED: SupportFlags = SupportFlags(1 << 5);
    /// Registered by a client.
    pub const API_REGISTERED: SupportFlags = SupportFlags(1 << 6);
    /// Configured in the CIB.
    pub const CIB_REGISTERED: SupportFlags = SupportFlags(1 << 7);

    /// The bit for `on` up to Pacemaker 3.0.0 (`enum st_device_flags`), whose bit 1 stands for `status`. Later
    /// releases use this bit for [`SupportFlags::VERIFIED`], but read that only from `st_monitor_verified`.
    const LEGACY_ON: SupportFlags = SupportFlags(1 << 5);

    /// Encodes the flags for peers of every release, which read only the bit for `on`.
    fn to_wire(mut self) -> u32 {
        self.set(Self::LEGACY_ON, self.has(Self::ON));
        self.0
    }

    /// Decodes either layout. A device of the newer one is always registered, and the older has no such bits.
    fn from_wire(bits: u32) -> SupportFlags {
        let mut flags = SupportFlags(bits);
        if !flags.has(Self::API_REGISTERED) && !flags.has(Self::CIB_REGISTERED) {
            let legacy = flags;
            flags = SupportFlags(bits & (Self::LIST.0 | Self::REBOOT.0));
            flags.set(Self::STATUS, legacy.has(SupportFlags(1 << 1)));
            flags.set(Self::ON, legacy.has(Self::LEGACY_ON));
        }
        flags
    }

    fn set(&mut self, flags: SupportFlags, is_set: bool) {
        if is_set { self.insert(flags) } else { self.remove(flags) }
    }

    /// Whether all of `flags` are set.
    pub const fn has(self, flags: SupportFlags) -> bool {
        self.0 & flags.0 == flags.0
    }

    pub fn insert(&mut self, flags: SupportFlags) {
        self.0 |= flags.0;
    }

    pub fn remove(&mut self, flags: SupportFlags) {
        self.0 &= !flags.0;
    }
}

/// A device's settings for one action.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ActionLimits {
    /// The action-specific timeout, if configured.
    pub timeout_s: Option<u32>,
    /// The upper bound of the random delay.
    pub delay_max_s: u32,
    /// The static delay.
    pub delay_base_s: u32,
    /// Whether the device must execute the action (unfencing).
    pub required: bool,
    /// Whether the replying node is barred from executing the action.
    pub disallowed: bool,
}

/// The settings for `off` and `on`, in case a `reboot` is remapped to them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RemapLimits {
    pub off: ActionLimits,
    pub on: ActionLimits,
}

/// A device available to the replying node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PeerDevice {
    pub id: String,
    pub agent: String,
    /// The agent's namespace.
    pub namespace: Option<String>,
    pub flags: SupportFlags,
    /// The settings for the queried action.
    pub limits: ActionLimits,
    /// Set if the queried action is `reboot`.
    pub remap: Option<RemapLimits>,
    /// The device's parameters, if the query had no target.
    pub parameters: Option<Parameters>,
}

/// The reply to a device query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueryReply {
    /// The operation the query was for.
    pub remote_op: Option<String>,
    pub target: Option<String>,
    /// The devices capable of the action.
    pub devices: Vec<PeerDevice>,
}

impl ActionLimits {
    fn write(&self, element: &mut Element) {
        if self.required {
            element.set_attr("st_required", 1);
        }
        element.set_attr_opt("st_action_timeout", self.timeout_s);
        element.set_attr_opt("st_delay_max", (self.delay_max_s > 0).then_some(self.delay_max_s));
        element.set_attr_opt("st_delay_base", (self.delay_base_s > 0).then_some(self.delay_base_s));
        if self.disallowed {
            element.set_attr("st_action_disallowed", "true");
        }
    }

    fn read(element: &Element) -> ActionLimits {
        let number = |name| element.attr(name).and_then(|text| text.parse::<u32>().ok());
        ActionLimits {
            timeout_s: number("st_action_timeout").filter(|timeout| *timeout > 0),
            delay_max_s: number("st_delay_max").unwrap_or_default(),
            delay_base_s: number("st_delay_base").unwrap_or_default(),
            required: number("st_required").is_some_and(|required| required > 0),
            disallowed: element.attr("st_action_disallowed").and_then(model::parse_bool) == Some(true),
        }
    }
}

impl PeerDevice {
    fn to_xml(&self) -> Element {
        let mut device = Element::new("st_device_id").with_attr("id", &self.id);
        device.set_attr_opt("namespace", self.namespace.as_ref());
        device.set_attr("agent", &self.agent);
        device.set_attr("st_monitor_verified", u8::from(self.flags.has(SupportFlags::VERIFIED)));
        device.set_attr("st_device_support_flags", self.flags.to_wire());
        self.limits.write(&mut device);
        if let Some(remap) = &self.remap {
            for (action, limits) in [("off", &remap.off), ("on", &remap.on)] {
                let mut inner = Element::new("st_device_action").with_attr("id", action);
                limits.write(&mut inner);
                device.push(inner);
            }
        }
        if let Some(parameters) = &self.parameters {
            device.push(parameters_to_xml(parameters));
        }
        device
    }

    fn from_xml(device: &Element) -> Option<PeerDevice> {
        let number = |name| device.attr(name).and_then(|text| text.parse::<u32>().ok());
        // Fencers before 2.1.5 send no flags; assume support for `on`.
        let mut flags = number("st_device_support_flags").map_or(SupportFlags::ON, SupportFlags::from_wire);
        flags.set(SupportFlags::VERIFIED, number("st_monitor_verified").is_some_and(|verified| verified > 0));
        let inner = |action| device.child_with_id("st_device_action", action).map(ActionLimits::read);
        let remap = match (inner("off"), inner("on")) {
            (None, None) => None,
            (off, on) => Some(RemapLimits { off: off.unwrap_or_default(), on: on.unwrap_or_default() }),
        };
        Some(PeerDevice {
            id: device.id()?.to_owned(),
            agent: device.attr("agent").unwrap_or_default().to_owned(),
            namespace: device.attr("namespace").map(str::to_owned),
            flags,
            limits: ActionLimits::read(device),
            remap,
            parameters: device.child("attributes").map(|_| parameters_from_xml(device)),
        })
    }
}

impl QueryReply {
    /// Serializes the reply to `command`.
    pub fn to_xml(&self, command: &Command) -> Element {
        let mut list = Element::new("st_query");
        list.set_attr_opt("st_target", self.target.as_ref());
        let mut list = list.with_children(self.devices.iter().map(PeerDevice::to_xml));
        list.set_attr("st-available-devices", self.devices.len());
        Reply::to(command, ActionResult::ok()).with_data(list).to_xml(command)
    }

    /// Parses a query reply; `None` if the message is not one.
    pub fn from_xml(reply: &Element) -> Option<QueryReply> {
        let list = reply.child(CALLDATA)?.first_element()?;
        list.attr("st-available-devices")?;
        Some(QueryReply {
            remote_op: reply.attr("st_remote_op").map(str::to_owned),
            target: list.attr("st_target").map(str::to_owned),
            devices: list.elements_named("st_device_id").filter_map(PeerDevice::from_xml).collect(),
        })
    }
}

/// A peer's reply to a fencing request. The peer broadcasts it if it has fenced the operation's owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FenceReply {
    /// The operation's ID.
    pub remote_op: String,
    /// The device that was used.
    pub device: Option<String>,
    pub target: Option<String>,
    pub result: ActionResult,
    /// Whether the request was merged with an identical one.
    pub merged: bool,
    /// Whether this is the operation's final result, sent to all nodes.
    pub is_broadcast: bool,
}

impl FenceReply {
    /// Serializes the reply to `command`.
    pub fn to_xml(&self, command: &Command) -> Element {
        let mut reply = Element::new("st-reply").with_attr("t", "stonith-ng").with_attr("st_op", "st_fence");
        reply.set_attr_opt("st_device_id", self.device.as_ref());
        reply.set_attr("st_remote_op", &self.remote_op);
        reply.set_attr_opt("st_clientid", command.client.id.as_ref());
        reply.set_attr_opt("st_clientname", command.client.name.as_ref());
        reply.set_attr_opt("st_target", self.target.as_ref());
        reply.set_attr("st_device_action", "st_fence");
        reply.set_attr_opt("st_origin", command.origin.as_ref());
        reply.set_attr("st_callid", command.call_id);
        reply.set_attr("st_callopt", command.options);
        self.result.write(&mut reply);
        if self.merged {
            reply.set_attr("st_op_merged", "true");
        }
        reply
    }

    /// Parses a reply or a broadcast [`FenceNotice`](super::FenceNotice); `None` if the message is neither.
    pub fn from_xml(reply: &Element) -> Option<FenceReply> {
        let named = reply.descendants().find(|element| element.attr("st_remote_op").is_some())?;
        let holder = ActionResult::holder(reply);
        let text = |name| holder.attr(name).or(reply.attr(name)).map(str::to_owned);
        Some(FenceReply {
            remote_op: named.attr("st_remote_op")?.to_owned(),
            device: text("st_device_id"),
            target: text("st_target"),
            result: ActionResult::read(holder),
            merged: reply.attr("st_op_merged").and_then(model::parse_bool) == Some(true),
            is_broadcast: reply.attr("subt") == Some("broadcast"),
        })
    }
}
