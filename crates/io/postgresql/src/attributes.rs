// SPDX-License-Identifier: GPL-2.0-or-later
//! The agent's node attributes, through the attribute manager of Systole or Pacemaker.

use crate::account::as_root;
use crate::resource::Resource;
use agents::native::{Error, Result};
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::attrd::{Body, Message, QueryReply, Update};
use model::{NodeName, witness};
use replication::{Attribute, Report, Reports};
use std::collections::BTreeMap;

pub struct Attributes<'r> {
    resource: &'r Resource,
    client: Option<Client>,
}

impl<'r> Attributes<'r> {
    pub fn new(resource: &'r Resource) -> Attributes<'r> {
        Attributes { resource, client: None }
    }

    /// Returns the value on each node that has one.
    pub fn query(&mut self, attribute: Attribute) -> Result<BTreeMap<NodeName, String>> {
        self.query_named(attribute.name(&self.resource.id))
    }

    /// Whether this node has a witness, and cannot reach it.
    pub fn lacks_witness(&mut self) -> bool {
        let states = self.query_named(witness::REPORT_ATTRIBUTE.to_owned()).unwrap_or_default();
        let own = states.get(&self.resource.node).and_then(|text| witness::Report::parse(text));
        own.is_some_and(|report| report.condition == witness::Condition::Unreachable)
    }

    fn query_named(&mut self, name: String) -> Result<BTreeMap<NodeName, String>> {
        let reply = self.ask(Body::Query { name: Some(name), host: None })?;
        let values = reply.map(|reply| reply.values).unwrap_or_default().into_iter();
        Ok(values
            .filter_map(|(node, value)| Some((node.into(), value.filter(|it| !it.is_empty())?)))
            .collect())
    }

    /// Returns this node's value; `None` also if the attribute manager does not answer.
    pub fn own(&mut self, attribute: Attribute) -> Option<String> {
        self.query_own(attribute).ok()?
    }

    pub fn query_own(&mut self, attribute: Attribute) -> Result<Option<String>> {
        Ok(self.query(attribute)?.remove(&self.resource.node))
    }

    /// Returns the last report of this node's worker, without waiting for that or for its disk.
    pub fn own_report(&mut self) -> Report {
        self.own(Attribute::Report).and_then(|text| Report::parse(&text)).unwrap_or_default()
    }

    /// Returns the other nodes' reports. Without an attribute manager, the member sees no others, and so changes nothing.
    pub fn other_reports(&mut self) -> BTreeMap<NodeName, String> {
        let mut values = self.query(Attribute::Report).unwrap_or_default();
        values.remove(&self.resource.node);
        values
    }

    /// Sets this node's value; `None` deletes it.
    pub fn set(&mut self, attribute: Attribute, value: Option<&str>) -> Result<()> {
        let name = attribute.name(&self.resource.id);
        let update = value.map_or_else(|| Update::unset(&name), |value| Update::set(&name, value));
        let update = Update { is_private: attribute.is_private(), ..update.on(&self.resource.node) };
        self.ask(Body::Update(vec![update])).map(drop)
    }

    /// Deletes all that describes a running member.
    pub fn withdraw(&mut self) -> Result<()> {
        [Attribute::Score, Attribute::Report, Attribute::Summary, Attribute::Readable]
            .into_iter()
            .try_for_each(|it| self.set(it, None))
    }

    fn ask(&mut self, body: Body) -> Result<Option<QueryReply>> {
        let failed = |error: &dyn std::fmt::Display| {
            Error::failed(format!("The attribute manager does not answer: {error}"))
        };
        let connect = || {
            as_root(|| Client::connect("attrd", &ClientOptions::from_environment())).map_err(|it| failed(&it))
        };
        let mut client = self.client.take().map_or_else(connect, Ok)?;
        let request = Message::new(crate::NAME, body).to_xml("create_attrd_op");
        let reply = client.request(&request, None).map_err(|it| failed(&it))?;
        self.client = Some(client);
        Ok(QueryReply::from_xml(&reply).ok())
    }
}

pub fn parsed(values: &BTreeMap<NodeName, String>) -> Reports {
    values.iter().filter_map(|(node, text)| Some((node.clone(), Report::parse(text)?))).collect()
}
