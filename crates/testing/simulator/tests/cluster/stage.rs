// SPDX-License-Identifier: GPL-2.0-or-later
//! What every small cluster has: nodes, a power switch for all of them, and somebody who asks questions.

use messages::cib::{Command, Reply, option, register};
use messages::core::Service;
use model::WallTime;
use simulator::World;
use simulator::machines::{Machines, boot};
use std::time::Duration;
use xml::Element;

/// The CIB of a cluster of so many nodes, with these options and resources.
pub fn cib(nodes: &[&str], options: &[(&str, &str)], resources: &str) -> Element {
    let pair =
        |(name, value): &(&str, &str)| format!("<nvpair id='o-{name}' name='{name}' value='{value}'/>");
    let options: String = [("dc-deadtime", "2s")].iter().chain(options).map(pair).collect();
    let list: String =
        (1..).zip(nodes).map(|(id, name): (u32, _)| format!("<node id='{id}' uname='{name}'/>")).collect();
    let text = format!(
        "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0'><configuration>\
         <crm_config><cluster_property_set id='options'>{options}</cluster_property_set></crm_config>\
         <nodes>{list}</nodes><resources><primitive id='power' class='stonith' type='fence_lab'>\
         <instance_attributes id='p'><nvpair id='ph' name='pcmk_host_list' value='{}'/></instance_attributes></primitive>\
         {resources}</resources><constraints/><rsc_defaults><meta_attributes id='d'>\
         <nvpair id='d-s' name='resource-stickiness' value='10'/></meta_attributes></rsc_defaults>\
         </configuration><status/></cib>",
        nodes.join(" ")
    );
    xml::parse(&text).unwrap()
}

/// A resource that does nothing but run, with these operations.
pub fn dummy(id: &str, operations: &str) -> String {
    format!(
        "<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'>\
         <operations>{operations}</operations></primitive>"
    )
}

/// The same, with a look at it every ten seconds.
pub fn watched(id: &str) -> String {
    dummy(id, &format!("<op id='{id}-monitor' name='monitor' interval='10s'/>"))
}

/// All nodes get power at the same time.
pub fn started(nodes: &[&str], cib: &Element) -> World {
    let mut world = World::new(nodes, WallTime::from_secs(1_800_000_000), Machines::default());
    nodes.iter().for_each(|node| boot(&mut world, node, cib));
    world
}

/// What a node's CIB manager answers, if it does.
pub fn ask(world: &mut World, node: &str, command: &Command) -> Option<Reply> {
    let patience = Duration::from_secs(1);
    world.ask(node, Service::Based, register("test", 0), patience)?;
    Reply::from_xml(&world.ask(node, Service::Based, command.to_xml(), patience)?).ok()
}

/// The DC, by what the CIB of a node says.
pub fn dc(world: &mut World, asked: &str) -> Option<String> {
    let query = Command::new("cib_query", 1, option::SYNC | option::SCOPE_LOCAL);
    let cib = ask(world, asked, &query)?.data?;
    let id = cib.attr("dc-uuid")?;
    Some(cib.descend(&["configuration", "nodes"])?.child_with_id("node", id)?.attr("uname")?.to_owned())
}

/// Counts the lines of the record that contain a text.
pub fn logged(world: &World, text: &str) -> usize {
    world.record().iter().filter(|line| line.contains(text)).count()
}

/// The end of the record, for whoever reads why a test failed.
pub fn tail(world: &World) -> String {
    let record = world.record();
    let last = &record[record.len().saturating_sub(120)..];
    format!("{}\nbroken laws: {:?}", last.join("\n"), world.physics.broken_laws())
}

/// Nothing was done that must never be done.
pub fn assert_lawful(world: &World) {
    assert!(world.physics.broken_laws().is_empty(), "{}", tail(world));
}
