// SPDX-License-Identifier: GPL-2.0-or-later
//! The executor's protocol: requests, replies and notifications of completed operations.

mod alert;
mod lists;
mod proxy;
mod watch;

pub use alert::Alert;
pub use lists::ParameterLists;
pub use proxy::{IS_PROXIED, Proxied, ProxiedBody, WANTS_RESPONSE};
pub use watch::{WatchOverride, WatchPolicy};

use model::printable::quoted;
use model::{ExecStatus, Interval, LegacyRc, OcfCode, WallTime};
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// The protocol version that Systole implements. The peer must have at least "1".
pub const PROTOCOL_VERSION: &str = "1.2";
/// The client name of the attribute manager, which only has alerts run, and reads no notification.
pub const ATTRIBUTE_MANAGER: &str = "attrd";

/// The attribute of the reply to a registration by which an executor says that it knows what its resources run with (rule T16).
pub const KEEPS_INSTANCES: &str = "systole_instances";

/// Registration option: cancel the client's recurring operations on the resource when the client disconnects.
pub const OPT_DROP_RECURRING: u32 = 1;
/// Execution option: notify only the requesting client.
pub const OPT_NOTIFY_ORIGIN_ONLY: u32 = 2;
/// Execution option: report a recurring operation only when its result changes.
pub const OPT_NOTIFY_CHANGES_ONLY: u32 = 4;

const OP_SECOND_COPIES: &str = "systole_second_copies";

/// The parameter by which the DC says that no other resource needs a unit to be ready after its start (rule T9).
pub const UNAWAITED_PARAMETER: &str = "CRM_meta_systole_unawaited";

/// An agent's parameters, sorted by name.
pub type Parameters = BTreeMap<String, String>;

/// Identifies a resource agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Agent {
    /// `ocf`, `stonith`, `systemd`, …
    pub class: String,
    /// `heartbeat`, `pacemaker`, …; only some classes have providers.
    pub provider: Option<String>,
    /// The agent's name.
    pub kind: String,
}

/// The parameter of a result that is of another agent than the registered one: `CLASS:PROVIDER:TYPE`.
const AGENT_PARAMETER: &str = "CRM_meta_systole_agent";

impl Agent {
    /// Makes the parameters of a result say that this agent has run (rule T16).
    pub fn name_in(&self, parameters: &mut Parameters) {
        let provider = self.provider.as_deref().unwrap_or_default();
        parameters.insert(AGENT_PARAMETER.to_owned(), format!("{}:{provider}:{}", self.class, self.kind));
    }

    /// Returns the agent that a result's parameters name; `None` if the registered one has run.
    pub fn named_in(parameters: &Parameters) -> Option<Agent> {
        let (class, rest) = parameters.get(AGENT_PARAMETER)?.split_once(':')?;
        let (provider, kind) = rest.split_once(':')?;
        let provider = Some(provider.to_owned()).filter(|provider| !provider.is_empty());
        Some(Agent { class: class.to_owned(), provider, kind: kind.to_owned() })
    }
}

/// An operation to be run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exec {
    /// The resource's id.
    pub resource: String,
    /// `start`, `stop`, `monitor`, …
    pub action: String,
    /// The delay between the end of one run and the start of the next; zero if not recurring.
    pub interval: Interval,
    pub timeout_ms: u64,
    pub start_delay_ms: u64,
    /// Passed through, untouched (the transition key).
    pub user_data: Option<String>,
    /// The agent's parameters, meta attributes (`CRM_meta_…`) included.
    pub parameters: Parameters,
}

/// A client's request to the executor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// A client's first request.
    Register {
        client_name: String,
        /// The client's protocol version.
        protocol_version: String,
        /// Whether the client proxies IPC to the other daemons. Only controllers do, for remote executors.
        is_ipc_provider: bool,
    },
    /// Check that the executor responds.
    Poke,
    /// Register a resource.
    RegisterResource { resource: String, agent: Agent },
    /// Query a resource's agent.
    ResourceInfo {
        /// The resource's id.
        resource: String,
    },
    /// Unregister a resource, and cancel its queued and recurring operations.
    UnregisterResource { resource: String },
    /// Forget what a deleted resource runs with. Only for an executor that has announced [`KEEPS_INSTANCES`].
    Release { resource: String },
    /// Run an operation.
    Exec(Exec),
    /// Cancel a recurring or queued operation.
    Cancel {
        /// The resource's id.
        resource: String,
        action: String,
        interval: Interval,
    },
    /// List the recurring operations.
    Recurring {
        /// The resource ID; `None` means all resources.
        resource: Option<String>,
    },
    /// Run an alert agent. The result is only logged.
    Alert(Alert),
    /// Select the resources whose monitors events may trigger, for as long as the client is connected.
    Watch(WatchPolicy),
    /// An unrecognized request.
    Other { op: String },
}

/// A request with its call options.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    pub request: Request,
    /// A bit mask of `OPT_…` values.
    pub options: u32,
    /// The client's timeout for the reply.
    pub timeout_ms: u64,
}

/// An error from parsing an executor message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExecdMessageError {
    #[error("message type is {}, expected \"lrmd\"", quoted(.0.as_deref()))]
    WrongType(Option<String>),
    #[error("'{op}' has no '{attribute}'")]
    Missing {
        /// The request's name.
        op: String,
        attribute: &'static str,
    },
    #[error("'{attribute}' of '{op}' is '{value}', expected a number")]
    NotANumber {
        /// The request's name.
        op: String,
        attribute: &'static str,
        value: String,
    },
}

const OP_REGISTER: &str = "register";
const OP_POKE: &str = "lrmd_rsc_poke";
const OP_RSC_REGISTER: &str = "lrmd_rsc_register";
const OP_RSC_INFO: &str = "lrmd_rsc_info";
const OP_RSC_UNREGISTER: &str = "lrmd_rsc_unregister";
const OP_RELEASE: &str = "systole_release";
const OP_RSC_EXEC: &str = "lrmd_rsc_exec";
const OP_RSC_CANCEL: &str = "lrmd_rsc_cancel";
const OP_RECURRING: &str = "lrmd_get_recurring";
const OP_ALERT: &str = "lrmd_alert_exec";
const OP_NEW_CLIENT: &str = "lrmd_rsc_new_client";

impl Request {
    /// The request's `lrmd_op`.
    pub fn op(&self) -> &str {
        match self {
            Request::Register { .. } => OP_REGISTER,
            Request::Poke => OP_POKE,
            Request::RegisterResource { .. } => OP_RSC_REGISTER,
            Request::ResourceInfo { .. } => OP_RSC_INFO,
            Request::UnregisterResource { .. } => OP_RSC_UNREGISTER,
            Request::Release { .. } => OP_RELEASE,
            Request::Exec(_) => OP_RSC_EXEC,
            Request::Cancel { .. } => OP_RSC_CANCEL,
            Request::Recurring { .. } => OP_RECURRING,
            Request::Alert(_) => OP_ALERT,
            Request::Watch(_) => WatchPolicy::NAME,
            Request::Other { op } => op,
        }
    }

    /// Whether unprivileged clients may send this request.
    pub const fn allows_unprivileged(&self) -> bool {
        matches!(self, Request::Register { .. } | Request::Poke)
    }

    /// The ID of the resource that the request applies to, if any.
    pub fn resource(&self) -> Option<&str> {
        match self {
            Request::RegisterResource { resource, .. }
            | Request::ResourceInfo { resource }
            | Request::UnregisterResource { resource }
            | Request::Release { resource }
            | Request::Cancel { resource, .. } => Some(resource),
            Request::Exec(exec) => Some(&exec.resource),
            Request::Recurring { resource } => resource.as_deref(),
            Request::Register { .. }
            | Request::Poke
            | Request::Alert(_)
            | Request::Watch(_)
            | Request::Other { .. } => None,
        }
    }

    fn data(&self) -> Option<Element> {
        let resource = |id: &str| {
            Element::new("lrmd_rsc").with_attr("lrmd_origin", "systole").with_attr("lrmd_rsc_id", id)
        };
        match self {
            Request::Register { .. } | Request::Other { .. } => None,
            // Pacemaker's executor expects an `<lrmd_rsc>`, although a poke has no resource.
            Request::Poke => Some(Element::new("lrmd_rsc").with_attr("lrmd_origin", "systole")),
            Request::RegisterResource { resource: id, agent } => {
                let mut element = resource(id).with_attr("lrmd_class", &agent.class);
                element.set_attr_opt("lrmd_provider", agent.provider.as_ref());
                Some(element.with_attr("lrmd_type", &agent.kind))
            }
            Request::ResourceInfo { resource: id }
            | Request::UnregisterResource { resource: id }
            | Request::Release { resource: id } => Some(resource(id)),
            Request::Cancel { resource: id, action, interval } => Some(
                resource(id)
                    .with_attr("lrmd_rsc_action", action)
                    .with_attr("lrmd_rsc_interval", interval.as_ms()),
            ),
            Request::Recurring { resource: id } => id.as_deref().map(resource),
            Request::Alert(alert) => Some(alert.to_xml()),
            Request::Watch(policy) => Some(policy.to_xml()),
            Request::Exec(exec) => {
                let mut element = resource(&exec.resource).with_attr("lrmd_rsc_action", &exec.action);
                element.set_attr_opt("lrmd_rsc_userdata_str", exec.user_data.as_ref());
                element.set_attr("lrmd_rsc_interval", exec.interval.as_ms());
                element.set_attr("lrmd_timeout", exec.timeout_ms);
                element.set_attr("lrmd_rsc_start_delay", exec.start_delay_ms);
                Some(element.with_child(parameters_to_xml(&exec.parameters)))
            }
        }
    }
}

impl Command {
    /// Creates a command with no options and a 30 s timeout.
    pub fn new(request: Request) -> Command {
        Command { request, options: 0, timeout_ms: 30_000 }
    }

    pub fn to_xml(&self) -> Element {
        let mut message = Element::new("lrmd_command").with_attr("t", "lrmd");
        message.set_attr("lrmd_op", self.request.op());
        if let Request::Register { client_name, protocol_version, is_ipc_provider } = &self.request {
            message.set_attr("lrmd_clientname", client_name);
            message.set_attr("lrmd_protocol_version", protocol_version);
            if *is_ipc_provider {
                message.set_attr("lrmd_is_ipc_provider", "true");
            }
            return message;
        }
        message.set_attr("lrmd_timeout", self.timeout_ms);
        message.set_attr("lrmd_callopt", self.options);
        if let Some(data) = self.request.data() {
            message.push(Element::new("lrmd_calldata").with_child(data));
        }
        message
    }

    pub fn from_xml(message: &Element) -> Result<Command, ExecdMessageError> {
        if message.attr("t") != Some("lrmd") {
            return Err(ExecdMessageError::WrongType(message.attr("t").map(str::to_owned)));
        }
        let op = message
            .attr("lrmd_op")
            .ok_or_else(|| ExecdMessageError::Missing { op: message.name().into(), attribute: "lrmd_op" })?;
        let subject = match op {
            OP_ALERT => Alert::ELEMENT,
            WatchPolicy::NAME => WatchPolicy::NAME,
            _ => "lrmd_rsc",
        };
        let empty = Element::new(subject);
        let data = message
            .child("lrmd_calldata")
            .and_then(|wrapper| wrapper.child(subject))
            .or_else(|| message.descendants().find(|element| element.name() == subject))
            .unwrap_or(&empty);
        let fields = Fields { op, element: data };
        let header = Fields { op, element: message };
        let request = match op {
            OP_REGISTER => Request::Register {
                client_name: message.attr("lrmd_clientname").unwrap_or("unknown").to_owned(),
                protocol_version: message.attr("lrmd_protocol_version").unwrap_or("0").to_owned(),
                is_ipc_provider: message.attr("lrmd_is_ipc_provider").and_then(model::parse_bool)
                    == Some(true),
            },
            OP_POKE => Request::Poke,
            OP_RSC_REGISTER => Request::RegisterResource {
                resource: fields.text("lrmd_rsc_id")?,
                agent: Agent {
                    class: fields.text("lrmd_class")?,
                    provider: data.attr("lrmd_provider").map(str::to_owned),
                    kind: fields.text("lrmd_type")?,
                },
            },
            OP_RSC_INFO => Request::ResourceInfo { resource: fields.text("lrmd_rsc_id")? },
            OP_RSC_UNREGISTER => Request::UnregisterResource { resource: fields.text("lrmd_rsc_id")? },
            OP_RELEASE => Request::Release { resource: fields.text("lrmd_rsc_id")? },
            OP_RSC_CANCEL => Request::Cancel {
                resource: fields.text("lrmd_rsc_id")?,
                action: fields.text("lrmd_rsc_action")?,
                interval: Interval::from_ms(fields.number("lrmd_rsc_interval")?),
            },
            OP_RECURRING => Request::Recurring { resource: data.attr("lrmd_rsc_id").map(str::to_owned) },
            OP_ALERT => Request::Alert(Alert::from_xml(&fields)?),
            WatchPolicy::NAME => Request::Watch(WatchPolicy::from_xml(&fields)?),
            OP_RSC_EXEC => Request::Exec(Exec {
                resource: fields.text("lrmd_rsc_id")?,
                action: fields.text("lrmd_rsc_action")?,
                interval: Interval::from_ms(fields.number("lrmd_rsc_interval")?),
                timeout_ms: fields.number("lrmd_timeout")?,
                start_delay_ms: fields.number("lrmd_rsc_start_delay")?,
                user_data: data.attr("lrmd_rsc_userdata_str").map(str::to_owned),
                parameters: parameters_from_xml(data),
            }),
            other => Request::Other { op: other.to_owned() },
        };
        let options = u32::try_from(header.number("lrmd_callopt")?).unwrap_or(0);
        Ok(Command { request, options, timeout_ms: header.number("lrmd_timeout")? })
    }
}

struct Fields<'a> {
    op: &'a str,
    element: &'a Element,
}

impl Fields<'_> {
    fn text(&self, attribute: &'static str) -> Result<String, ExecdMessageError> {
        let missing = || ExecdMessageError::Missing { op: self.op.to_owned(), attribute };
        self.element.attr(attribute).filter(|text| !text.is_empty()).map(str::to_owned).ok_or_else(missing)
    }

    /// Parses a number. Missing and negative values, which C clients use for "no timeout", become zero.
    fn number(&self, attribute: &'static str) -> Result<u64, ExecdMessageError> {
        let Some(value) = self.element.attr(attribute) else { return Ok(0) };
        let number = value.parse::<i64>().map_err(|_| ExecdMessageError::NotANumber {
            op: self.op.to_owned(),
            attribute,
            value: value.to_owned(),
        })?;
        Ok(u64::try_from(number).unwrap_or(0))
    }
}

/// Names that are XML attribute names become attributes, the others children.
pub fn parameters_to_xml(parameters: &Parameters) -> Element {
    let mut element = Element::new("attributes");
    for (name, value) in parameters {
        if name.starts_with(|first: char| first.is_ascii_digit()) {
            element.push(Element::new("param").with_attr("name", name).with_attr("value", value));
        } else {
            element.set_attr(name.clone(), value);
        }
    }
    element
}

/// The parameters in the first `<attributes>` of an element.
pub fn parameters_from_xml(element: &Element) -> Parameters {
    let Some(list) = element.descendants().find(|inner| inner.name() == "attributes") else {
        return Parameters::new();
    };
    let plain = list.attributes().iter().map(|one| (one.name().to_string(), one.value().to_owned()));
    let odd = list.elements_named("param").filter_map(|param| {
        Some((param.attr("name")?.to_owned(), param.attr("value").unwrap_or_default().to_owned()))
    });
    plain.chain(odd).collect()
}

/// The reply to a [`Command`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// Zero on success, or the call ID for [`Request::Exec`]; a negative legacy code on failure.
    pub rc: i32,
    /// The ID that the executor assigned to the request.
    pub call_id: i32,
    pub body: ReplyBody,
}

/// The request-specific part of a [`Reply`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplyBody {
    None,
    /// To [`Request::Register`].
    Registered {
        client_id: String,
        /// Seconds the executor has been up.
        uptime_s: u64,
    },
    /// To [`Request::ResourceInfo`].
    Resource {
        resource: String,
        agent: Agent,
    },
    /// To [`Request::Recurring`].
    Recurring(Vec<RecurringOp>),
}

/// An operation that recurs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecurringOp {
    pub resource: String,
    pub action: String,
    pub interval: Interval,
    pub timeout_ms: u64,
}

impl Reply {
    pub fn to_xml(&self) -> Element {
        let mut reply = Element::new("lrmd_reply")
            .with_attr("lrmd_origin", "systole")
            .with_attr("lrmd_rc", self.rc)
            .with_attr("lrmd_callid", self.call_id);
        match &self.body {
            ReplyBody::None => {}
            ReplyBody::Registered { client_id, uptime_s } => {
                reply.set_attr("lrmd_op", OP_REGISTER);
                reply.set_attr("lrmd_clientid", client_id);
                reply.set_attr("lrmd_protocol_version", PROTOCOL_VERSION);
                reply.set_attr("uptime", uptime_s);
            }
            ReplyBody::Resource { resource, agent } => {
                reply.set_attr("lrmd_rsc_id", resource);
                reply.set_attr("lrmd_class", &agent.class);
                reply.set_attr_opt("lrmd_provider", agent.provider.as_ref());
                reply.set_attr("lrmd_type", &agent.kind);
            }
            ReplyBody::Recurring(operations) => {
                let mut known: Vec<Element> = Vec::new();
                for operation in operations {
                    if known.last().and_then(|last| last.attr("lrmd_rsc_id")) != Some(&operation.resource) {
                        known.push(Element::new("lrmd_rsc").with_attr("lrmd_rsc_id", &operation.resource));
                    }
                    let element = Element::new("lrmd_rsc_op")
                        .with_attr("lrmd_rsc_action", &operation.action)
                        .with_attr("lrmd_rsc_interval", operation.interval.as_ms())
                        .with_attr("lrmd_timeout", operation.timeout_ms);
                    if let Some(last) = known.last_mut() {
                        last.push(element);
                    }
                }
                reply = reply.with_children(known);
            }
        }
        reply
    }

    pub fn from_xml(reply: &Element) -> Result<Reply, ExecdMessageError> {
        let op = reply.attr("lrmd_op").unwrap_or(reply.name());
        let rc = reply
            .attr("lrmd_rc")
            .and_then(|text| text.parse().ok())
            .ok_or_else(|| ExecdMessageError::Missing { op: op.to_owned(), attribute: "lrmd_rc" })?;
        let number = |element: &Element, name| {
            element.attr(name).and_then(|text| text.parse::<u64>().ok()).unwrap_or_default()
        };
        let text = |name| reply.attr(name).map(str::to_owned);
        let body = if let Some(client_id) = text("lrmd_clientid") {
            ReplyBody::Registered { client_id, uptime_s: number(reply, "uptime") }
        } else if let (Some(resource), Some(class), Some(kind)) =
            (text("lrmd_rsc_id"), text("lrmd_class"), text("lrmd_type"))
        {
            ReplyBody::Resource { resource, agent: Agent { class, provider: text("lrmd_provider"), kind } }
        } else if reply.child("lrmd_rsc").is_some() {
            let operations = reply.elements_named("lrmd_rsc").flat_map(|resource| {
                resource.elements_named("lrmd_rsc_op").map(|operation| RecurringOp {
                    resource: resource.attr("lrmd_rsc_id").unwrap_or_default().to_owned(),
                    action: operation.attr("lrmd_rsc_action").unwrap_or_default().to_owned(),
                    interval: Interval::from_ms(number(operation, "lrmd_rsc_interval")),
                    timeout_ms: number(operation, "lrmd_timeout"),
                })
            });
            ReplyBody::Recurring(operations.collect())
        } else {
            ReplyBody::None
        };
        let call_id = reply.attr("lrmd_callid").and_then(|text| text.parse().ok()).unwrap_or(0);
        Ok(Reply { rc, call_id, body })
    }
}

/// The result of a resource operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpResult {
    /// The call ID that was returned in [`Reply::rc`].
    pub call_id: i32,
    /// The resource's id.
    pub resource: String,
    pub action: String,
    pub interval: Interval,
    pub timeout_ms: u64,
    pub start_delay_ms: u64,
    /// A copy of [`Exec::user_data`].
    pub user_data: Option<String>,
    /// The agent's exit code.
    pub rc: OcfCode,
    pub status: ExecStatus,
    /// The reason for a failure, from the agent or the executor.
    pub exit_reason: Option<String>,
    /// The agent's output.
    pub output: Option<String>,
    /// Whether the resource was unregistered before the operation completed.
    pub resource_deleted: bool,
    /// The time of the last run.
    pub run_time: WallTime,
    /// The time at which the exit code last changed.
    pub rc_change_time: WallTime,
    pub exec_time_ms: u64,
    pub queue_time_ms: u64,
    pub parameters: Parameters,
    /// Parameter properties from the agent's metadata.
    pub lists: ParameterLists,
}

/// A notification from the executor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notify {
    /// An operation has completed.
    Executed(Box<OpResult>),
    /// A resource was registered (`lrmd_rsc_register`) or unregistered, or a client sent a poke.
    Handled {
        /// The request's name.
        op: String,
        rc: LegacyRc,
        call_id: i32,
        /// The ID of the request's resource, if any.
        resource: Option<String>,
    },
    /// Another client has registered.
    NewClient,
    /// These of the units in [`WatchPolicy::guarded`] run although the cluster does not run them there (rule T21).
    SecondCopies(BTreeSet<String>),
}

impl Notify {
    pub fn to_xml(&self) -> Element {
        let mut notify = Element::new("lrmd_notify").with_attr("lrmd_origin", "systole");
        match self {
            Notify::NewClient => notify.set_attr("lrmd_op", OP_NEW_CLIENT),
            Notify::SecondCopies(units) => {
                notify.set_attr("lrmd_op", OP_SECOND_COPIES);
                units.iter().for_each(|name| notify.push(Element::new("unit").with_attr("id", name)));
            }
            Notify::Handled { op, rc, call_id, resource } => {
                notify.set_attr("lrmd_rc", rc.value());
                notify.set_attr("lrmd_callid", call_id);
                notify.set_attr("lrmd_op", op);
                notify.set_attr_opt("lrmd_rsc_id", resource.as_ref());
            }
            Notify::Executed(result) => {
                notify.set_attr("lrmd_timeout", result.timeout_ms);
                notify.set_attr("lrmd_rsc_interval", result.interval.as_ms());
                notify.set_attr("lrmd_rsc_start_delay", result.start_delay_ms);
                notify.set_attr("lrmd_exec_rc", result.rc.value());
                notify.set_attr("lrmd_exec_op_status", result.status.value());
                notify.set_attr("lrmd_callid", result.call_id);
                notify.set_attr("lrmd_rsc_deleted", u8::from(result.resource_deleted));
                notify.set_attr("lrmd_run_time", result.run_time);
                notify.set_attr("lrmd_rcchange_time", result.rc_change_time);
                notify.set_attr("lrmd_exec_time", result.exec_time_ms);
                notify.set_attr("lrmd_queue_time", result.queue_time_ms);
                notify.set_attr("lrmd_op", OP_RSC_EXEC);
                notify.set_attr("lrmd_rsc_id", &result.resource);
                notify.set_attr("lrmd_rsc_action", &result.action);
                notify.set_attr_opt("lrmd_rsc_userdata_str", result.user_data.as_ref());
                notify.set_attr_opt("lrmd_rsc_exit_reason", result.exit_reason.as_ref());
                notify.set_attr_opt("lrmd_rsc_output", result.output.as_ref());
                result.lists.write(&mut notify);
                notify.push(parameters_to_xml(&result.parameters));
            }
        }
        notify
    }

    /// Parses a notification; `None` if the message is not one, or lacks required attributes.
    pub fn from_xml(notify: &Element) -> Option<Notify> {
        if notify.name() != "lrmd_notify" {
            return None;
        }
        let text = |name| notify.attr(name).map(str::to_owned);
        let signed = |name| notify.attr(name).and_then(|value| value.parse::<i64>().ok());
        let number = |name| signed(name).and_then(|value| u64::try_from(value).ok()).unwrap_or_default();
        let small = |name| signed(name).and_then(|value| i32::try_from(value).ok());
        match notify.attr("lrmd_op")? {
            OP_NEW_CLIENT => Some(Notify::NewClient),
            OP_SECOND_COPIES => Some(Notify::SecondCopies(
                notify.elements().filter_map(Element::id).map(str::to_owned).collect(),
            )),
            OP_RSC_EXEC => Some(Notify::Executed(Box::new(OpResult {
                call_id: small("lrmd_callid")?,
                resource: text("lrmd_rsc_id")?,
                action: text("lrmd_rsc_action")?,
                interval: Interval::from_ms(number("lrmd_rsc_interval")),
                timeout_ms: number("lrmd_timeout"),
                start_delay_ms: number("lrmd_rsc_start_delay"),
                user_data: text("lrmd_rsc_userdata_str"),
                rc: OcfCode::new(small("lrmd_exec_rc")?),
                status: ExecStatus::from_value(small("lrmd_exec_op_status")?),
                exit_reason: text("lrmd_rsc_exit_reason"),
                output: text("lrmd_rsc_output"),
                resource_deleted: number("lrmd_rsc_deleted") != 0,
                run_time: WallTime::from_secs(signed("lrmd_run_time").unwrap_or_default()),
                rc_change_time: WallTime::from_secs(signed("lrmd_rcchange_time").unwrap_or_default()),
                exec_time_ms: number("lrmd_exec_time"),
                queue_time_ms: number("lrmd_queue_time"),
                parameters: parameters_from_xml(notify),
                lists: ParameterLists::read(notify),
            }))),
            op => Some(Notify::Handled {
                op: op.to_owned(),
                rc: LegacyRc::new(small("lrmd_rc").unwrap_or_default()),
                call_id: small("lrmd_callid").unwrap_or_default(),
                resource: text("lrmd_rsc_id"),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exec() -> Exec {
        Exec {
            resource: "web".into(),
            action: "monitor".into(),
            interval: Interval::from_ms(10_000),
            timeout_ms: 20_000,
            start_delay_ms: 0,
            user_data: Some("1:2:0:uuid".into()),
            parameters: Parameters::from([
                ("state".into(), "/run/a \"b\"".into()),
                ("9lives".into(), "yes".into()),
            ]),
        }
    }

    #[test]
    fn requests_survive_the_wire() {
        let agent = Agent { class: "ocf".into(), provider: Some("pacemaker".into()), kind: "Dummy".into() };
        for request in [
            Request::Poke,
            Request::RegisterResource { resource: "web".into(), agent },
            Request::ResourceInfo { resource: "web".into() },
            Request::UnregisterResource { resource: "web".into() },
            Request::Release { resource: "web".into() },
            Request::Exec(exec()),
            Request::Cancel {
                resource: "a".into(),
                action: "monitor".into(),
                interval: Interval::from_ms(5),
            },
            Request::Recurring { resource: None },
            Request::Watch(WatchPolicy::default()),
            Request::Watch(WatchPolicy {
                enabled: true,
                overrides: BTreeMap::from([
                    ("db".into(), WatchOverride::Off),
                    ("web".into(), WatchOverride::PidFile("/run/web.pid".into())),
                ]),
                supervised: BTreeMap::from([(
                    "web".into(),
                    model::check::Supervision::read(&BTreeMap::from([("check", "http://[::1]/a?b")])),
                )]),
                guarded: ["shop".into(), "billing.timer".into()].into(),
            }),
            Request::Alert(Alert {
                id: "mail".into(),
                path: "/usr/share/pacemaker/alerts/alert_smtp.sh".into(),
                timeout_ms: 30_000,
                variables: Parameters::from([("CRM_alert_kind".into(), "node".into())]),
            }),
        ] {
            let command = Command { request, options: 4, timeout_ms: 7 };
            let text = command.to_xml().to_string();
            assert_eq!(Command::from_xml(&xml::parse(&text).unwrap()).unwrap(), command, "{text}");
        }
    }

    #[test]
    fn what_c_clients_write_is_understood() {
        let text = r#"<lrmd_command t="lrmd" lrmd_op="lrmd_rsc_exec" lrmd_timeout="30000" lrmd_callopt="4">
            <lrmd_calldata><lrmd_rsc lrmd_origin="lrmd_api_exec" lrmd_rsc_id="d" lrmd_rsc_action="start"
            lrmd_rsc_userdata_str="x" lrmd_rsc_interval="0" lrmd_timeout="-1" lrmd_rsc_start_delay="0">
            <attributes CRM_meta_timeout="20000" fake="a"/></lrmd_rsc></lrmd_calldata></lrmd_command>"#;
        let command = Command::from_xml(&xml::parse(text).unwrap()).unwrap();
        let Request::Exec(exec) = command.request else { panic!() };
        assert_eq!((exec.timeout_ms, exec.parameters["fake"].as_str()), (0, "a"));
        let refused = |text: &str| Command::from_xml(&xml::parse(text).unwrap()).unwrap_err().to_string();
        assert_eq!(refused("<x t='cib'/>"), r#"message type is "cib", expected "lrmd""#);
        assert_eq!(refused("<x t='lrmd' lrmd_op='lrmd_rsc_info'/>"), "'lrmd_rsc_info' has no 'lrmd_rsc_id'");
        assert_eq!(
            refused("<x t='lrmd' lrmd_op='lrmd_rsc_poke' lrmd_timeout='soon'/>"),
            "'lrmd_timeout' of 'lrmd_rsc_poke' is 'soon', expected a number"
        );
    }

    #[test]
    fn replies_and_news_survive_the_wire() {
        let agent = Agent { class: "stonith".into(), provider: None, kind: "fence_lab".into() };
        let op = |resource: &str| RecurringOp {
            resource: resource.into(),
            action: "monitor".into(),
            interval: Interval::from_ms(9),
            timeout_ms: 3,
        };
        for body in [
            ReplyBody::None,
            ReplyBody::Registered { client_id: "c1".into(), uptime_s: 5 },
            ReplyBody::Resource { resource: "f".into(), agent },
            ReplyBody::Recurring(vec![op("a"), op("b"), op("b")]),
        ] {
            let reply = Reply { rc: 3, call_id: 3, body };
            assert_eq!(Reply::from_xml(&reply.to_xml()).unwrap(), reply);
        }
        let result = OpResult {
            call_id: 12,
            resource: "web".into(),
            action: "monitor".into(),
            interval: Interval::from_ms(10_000),
            timeout_ms: 20_000,
            start_delay_ms: 0,
            user_data: Some("1:2:0:uuid".into()),
            rc: OcfCode::NOT_RUNNING,
            status: ExecStatus::Done,
            exit_reason: Some("gone".into()),
            output: None,
            resource_deleted: true,
            run_time: WallTime::from_secs(100),
            rc_change_time: WallTime::from_secs(99),
            exec_time_ms: 8,
            queue_time_ms: 1,
            parameters: exec().parameters,
            lists: ParameterLists::new(Some(vec!["state", "envfile"]), &["passwd"]),
        };
        let handled = Notify::Handled {
            op: OP_RSC_REGISTER.into(),
            rc: LegacyRc::OK,
            call_id: 2,
            resource: Some("web".into()),
        };
        for notify in [Notify::Executed(Box::new(result)), handled, Notify::NewClient] {
            assert_eq!(Notify::from_xml(&notify.to_xml()).unwrap(), notify);
        }
    }
}
