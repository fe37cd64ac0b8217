// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps all services stopped, and lets them run again.

use super::Fault;
use crate::decide::pause::{self, FIRST_SET, Pause};
use crate::decide::view::{Purpose, STANDBY_MARK};
use cib_client::{CibSession, attributes};
use messages::attrd::{Body, Update};
use model::NodeName;
use xml::Element;

pub const PROGRAM: &str = "systole-cluster";
const OPTIONS: &str = "crm_config";
const STANDBY: &str = "standby";

/// A setting of the option that is there already has the default, and would take precedence.
pub fn pause() -> Result<(), Fault> {
    let (mut session, own) = (CibSession::open(PROGRAM)?, Pause::Stop.pair());
    delete_pairs(&mut session, |pair| pair.id() != own.id())?;
    let set = Element::new("cluster_property_set").with_attr("id", FIRST_SET).with_child(own);
    Ok(session.modify(OPTIONS, Element::new(OPTIONS).with_child(set))?)
}

pub fn unpause() -> Result<(), Fault> {
    delete_pairs(&mut CibSession::open(PROGRAM)?, merge::is_pause)
}

fn delete_pairs(session: &mut CibSession, is_chosen: impl Fn(&Element) -> bool) -> Result<(), Fault> {
    let cib = session.query()?;
    let mut chosen = pause::pairs(&cib).filter(|pair| is_chosen(pair));
    Ok(chosen.try_for_each(|pair| session.delete(OPTIONS, pair.clone()))?)
}

/// The mark comes before the standby and goes after it, so no standby of ours is ever taken for an administrator's.
pub fn begin_standby(nodes: &[NodeName]) -> Result<(), Fault> {
    update(nodes, &Update::set(STANDBY_MARK, Purpose::Stop.word()))?;
    update(nodes, &Update::set(STANDBY, "on"))
}

pub fn end_standby(nodes: &[NodeName]) -> Result<(), Fault> {
    update(nodes, &Update::unset(STANDBY))?;
    update(nodes, &Update::unset(STANDBY_MARK))
}

fn update(nodes: &[NodeName], change: &Update) -> Result<(), Fault> {
    if !nodes.is_empty() {
        attributes::ask(PROGRAM, Body::Update(nodes.iter().map(|node| change.clone().on(node)).collect()))?;
    }
    Ok(())
}
