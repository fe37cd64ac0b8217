// SPDX-License-Identifier: GPL-2.0-or-later
//! Adds a service with the defaults of the shipped recipes.

use super::edit::{apply, set_operation, with_settings};
use super::find::{Sort, cluster_nodes, part_mut, primitives, refusal};
use super::pairs::{self, META, PARAMETERS};
use super::setting::Setting;
use advice::lint::{self, AgentName, Agents};
use diagnostics::Failure;
use model::options::meta::{
    CHECK, CHECK_START_TIMEOUT, FAILURE_TIMEOUT, MIGRATION_THRESHOLD, PRIORITY, RESOURCE_STICKINESS,
    TOLERATED_FAILURES,
};
use std::net::IpAddr;
use xml::{Element, sanitized_id};

/// Restart a service that keeps failing, move it in place of the third restart, and forget its failures after five minutes.
const RECOVERY: [(&str, &str); 3] =
    [(TOLERATED_FAILURES.name(), "2"), (MIGRATION_THRESHOLD.name(), "3"), (FAILURE_TIMEOUT.name(), "5min")];
/// Outlasts the 90 s after which systemd kills a unit by default.
const UNIT_TIMEOUT_S: i64 = 100;

#[derive(Clone, Debug)]
pub(super) struct Address {
    ip: IpAddr,
    prefix: Option<u8>,
}

impl Address {
    pub fn parse(text: &str) -> Result<Address, String> {
        let invalid = || format!("'{text}' is no address; expected one such as 10.0.0.50/24");
        let (ip, prefix) = text.split_once('/').map_or((text, None), |(ip, prefix)| (ip, Some(prefix)));
        let ip = ip.parse().ok().filter(|ip: &IpAddr| !ip.is_unspecified() && !ip.is_multicast());
        let ip = ip.ok_or_else(invalid)?;
        let lengths = 1..=if ip.is_ipv4() { 32 } else { 128 };
        let length =
            |text: &str| text.parse().ok().filter(|it: &u8| lengths.contains(it)).ok_or_else(invalid);
        Ok(Address { ip, prefix: prefix.map(length).transpose()? })
    }

    pub fn settings(&self) -> [Setting; 2] {
        let prefix = self.prefix.map(|length| length.to_string()).unwrap_or_default();
        [Setting::new("ip", self.ip.to_string()), Setting::new("cidr_netmask", prefix)]
    }
}

fn address_agent() -> AgentName {
    ("ocf".to_owned(), Some("systole".to_owned()), "address".to_owned())
}

pub(super) struct Service<'s> {
    pub name: &'s str,
    pub addresses: &'s [Address],
    /// In the order of their starts, which follow those of the addresses.
    pub agents: &'s [AgentName],
}

impl Service<'_> {
    pub fn all_agents(&self) -> impl Iterator<Item = AgentName> {
        self.addresses.iter().map(|_| address_agent()).chain(self.agents.iter().cloned())
    }

    /// Returns the resource without meta-attributes.
    fn parts(&self, agents: &Agents) -> Element {
        let is_single = self.all_agents().count() == 1;
        let id = |word: &str, index: usize| match index {
            _ if is_single => self.name.to_owned(),
            0 => format!("{}-{word}", self.name),
            _ => format!("{}-{word}{}", self.name, index + 1),
        };
        let mut members = Vec::new();
        for (index, address) in self.addresses.iter().enumerate() {
            let mut member = primitive(&id("address", index), &address_agent());
            address.settings().iter().for_each(|it| pairs::set(&mut member, PARAMETERS, &it.name, &it.value));
            set_operation(&mut member, "monitor", "interval", "10s");
            set_operation(&mut member, "monitor", "timeout", "20s");
            members.push(member);
        }
        for (index, agent) in self.agents.iter().enumerate() {
            members.push(with_operations(primitive(&id("server", index), agent), agent, agents));
        }
        match <[Element; 1]>::try_from(members) {
            Ok([only]) => only,
            Err(members) => Element::new("group").with_attr("id", self.name).with_children(members),
        }
    }
}

pub(super) fn primitive(id: &str, (class, provider, kind): &AgentName) -> Element {
    let mut primitive = Element::new("primitive").with_attr("id", id).with_attr("class", class);
    primitive.set_attr_opt("provider", provider.as_ref());
    primitive.with_attr("type", kind)
}

/// Adds the times that the agent advises. The cluster's default of 20 s for a stop could get a node fenced.
fn with_operations(mut primitive: Element, name: &AgentName, agents: &Agents) -> Element {
    let is_unit = model::unit::is_unit_class(&name.0);
    let advised = |action: &str| {
        let all = agents.described.get(name).filter(|_| !is_unit)?;
        all.recommendations.iter().find(|it| it.action == action)
    };
    let seconds = |ms: Option<i64>, default_s: i64| {
        let advised_s = ms.filter(|&ms| ms > 0).map(|ms| ms.saturating_add(999) / 1000);
        format!("{}s", advised_s.unwrap_or(default_s))
    };
    let (timeout_s, interval_s) = if is_unit { (UNIT_TIMEOUT_S, 60) } else { (20, 10) };
    for action in ["start", "stop", "monitor"] {
        let timeout = seconds(advised(action).and_then(|it| it.timeout_ms), timeout_s);
        set_operation(&mut primitive, action, "timeout", &timeout);
    }
    let interval = seconds(advised("monitor").and_then(|it| it.interval_ms), interval_s);
    set_operation(&mut primitive, "monitor", "interval", &interval);
    primitive
}

pub(super) fn with_service(
    cib: &Element,
    service: &Service<'_>,
    settings: &[Setting],
    agents: &Agents,
) -> Result<Element, Failure> {
    let mut resource = service.parts(agents);
    if is_added(cib, Sort::Service, &resource, settings, agents)? {
        return Ok(cib.clone());
    }
    RECOVERY.iter().for_each(|(name, value)| pairs::set(&mut resource, META, name, value));
    let defaults = cib.descend(&["configuration", "rsc_defaults"]);
    if defaults.and_then(|it| pairs::get(it, META, RESOURCE_STICKINESS.name())).is_none() {
        pairs::set(&mut resource, META, RESOURCE_STICKINESS.name(), "100");
    }
    // When two nodes lose contact, the one with the higher priority survives.
    if cluster_nodes(cib) == 2 {
        pairs::set(&mut resource, META, PRIORITY.name(), "10");
    }
    if let Some(check) = settings.iter().find(|it| it.name == CHECK.name() && !it.value.is_empty()) {
        // A group's check is that of its last member, which may be a timer.
        let first_unit =
            primitives(&resource).find(|it| it.attr("class") == Some("systemd")).and_then(Element::id);
        let owner = first_unit.filter(|_| service.agents.len() > 1).unwrap_or(service.name).to_owned();
        if let Some(owner) = part_mut(&mut resource, &owner) {
            pairs::set(owner, META, CHECK.name(), &check.value);
            pairs::set(owner, META, CHECK_START_TIMEOUT.name(), "20s");
        }
    }
    settings.iter().try_for_each(|setting| apply(&mut resource, setting, agents))?;
    with_resource(cib, resource)
}

/// Whether the CIB has a resource with these parts and settings. Fails if it has a different one of that name.
pub(super) fn is_added(
    cib: &Element,
    sort: Sort,
    wanted: &Element,
    settings: &[Setting],
    agents: &Agents,
) -> Result<bool, Failure> {
    let name = wanted.id().unwrap_or_default();
    let Some(present) = sort.find(cib, name)? else { return Ok(false) };
    let is_alike = |(own, other): (&Element, &Element)| {
        let mut parameters = other.elements_named(PARAMETERS).flat_map(Element::elements);
        let is_set = |pair: &Element| {
            pair.attr("name").and_then(|it| pairs::get(own, PARAMETERS, it)) == pair.attr("value")
        };
        own.id() == other.id() && lint::agent(own) == lint::agent(other) && parameters.all(is_set)
    };
    let has_parts = primitives(present).count() == primitives(wanted).count()
        && primitives(present).zip(primitives(wanted)).all(is_alike);
    if has_parts && with_settings(cib, name, settings, agents)? == *cib {
        return Ok(true);
    }
    Err(refusal(format!("the {} {name} exists with other settings; use 'set' to change them", sort.noun())))
}

pub(super) fn with_resource(cib: &Element, resource: Element) -> Result<Element, Failure> {
    let name = resource.id().unwrap_or_default();
    let is_name_char = |letter: char| letter.is_ascii_alphanumeric() || "_-.".contains(letter);
    if name.is_empty() || !name.chars().all(is_name_char) || sanitized_id(name) != name {
        return Err(Failure::usage(format_args!(
            "{name:?} is no name; expected a letter, and then letters, digits, '-', '_' or '.'"
        )));
    }
    let mut cib = cib.clone();
    let configuration = cib.child_or_insert("configuration");
    let own = Vec::from_iter(resource.descendants().filter_map(Element::id));
    // The IDs of nodes and users have namespaces of their own.
    let defining =
        configuration.descendants().filter(|it| !matches!(it.name(), "node" | "acl_target" | "acl_group"));
    if let Some((tag, id)) =
        defining.filter_map(|it| Some((it.name(), it.id()?))).find(|(_, id)| own.contains(id))
    {
        return Err(refusal(format!("the ID {id} belongs to a <{tag}>; choose another name")));
    }
    configuration.child_or_insert("resources").push(resource);
    Ok(cib)
}
