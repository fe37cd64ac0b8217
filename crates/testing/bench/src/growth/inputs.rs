// SPDX-License-Identifier: GPL-2.0-or-later
//! CIBs that are large in one dimension. Each has the node `n0` and the resources `r0` and `running`.

use anyhow::Result;
use std::path::Path;

/// The resources of a CIB that is large in something else.
const FEW: usize = 50;
const AGENT: &str = "class='ocf' provider='pacemaker' type='Dummy'";
/// That of a resource without parameters.
const DIGEST: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";
/// Stands for a number that differs between the old CIB and the new one.
const VALUE: &str = "@";

#[derive(Clone, Copy)]
pub struct Dimension {
    pub name: &'static str,
    /// The size of the small input.
    pub small: usize,
    parts: fn(usize) -> Parts,
}

pub const DIMENSIONS: [Dimension; 12] = [
    Dimension { name: "resources", small: 1_000, parts: resources },
    Dimension { name: "nodes", small: 10, parts: nodes },
    Dimension { name: "grouped", small: 200, parts: grouped },
    Dimension { name: "cloned", small: 100, parts: cloned },
    Dimension { name: "restarted", small: 200, parts: restarted },
    Dimension { name: "unprobed", small: 100, parts: unprobed },
    Dimension {
        name: "colocated",
        small: 200,
        parts: |size| set(size, "rsc_colocation", "score='INFINITY'"),
    },
    Dimension { name: "ordered", small: 200, parts: |size| set(size, "rsc_order", "kind='Mandatory'") },
    Dimension { name: "constraints", small: 1_000, parts: constraints },
    Dimension { name: "attributes", small: 1_000, parts: attributes },
    Dimension { name: "histories", small: 400, parts: |size| histories(size, 0) },
    Dimension { name: "failures", small: 200, parts: failures },
];

impl Dimension {
    /// Writes `old.xml`, and `new.xml` with a change.
    pub fn write(&self, folder: &Path, size: usize) -> Result<()> {
        let cib = (self.parts)(size).cib();
        std::fs::write(folder.join("old.xml"), cib.replace(VALUE, "1"))?;
        Ok(std::fs::write(folder.join("new.xml"), cib.replace(VALUE, "60"))?)
    }
}

#[derive(Default)]
struct Parts {
    /// Two at least.
    nodes: usize,
    resources: String,
    constraints: String,
    /// The transient attributes of `n0`.
    attributes: String,
    /// The resources' histories on `n0`.
    histories: String,
    /// Those on each other node.
    probes: String,
}

impl Parts {
    fn cib(self) -> String {
        let Parts { nodes, resources, constraints, attributes, histories, probes } = self;
        let running = history("running", 0);
        let first = format!(
            "<transient_attributes id='1'><instance_attributes id='status-1'>{attributes}</instance_attributes>\
             </transient_attributes><lrm id='1'><lrm_resources>{running}{histories}</lrm_resources></lrm>"
        );
        let other = format!("<lrm><lrm_resources>{probes}</lrm_resources></lrm>");
        let identity = |n: usize| format!("id='{}' uname='n{n}'", n + 1);
        let states = each(nodes.max(2), |n| {
            let content = if n == 0 { &first } else { &other };
            let online = "in_ccm='true' crmd='online' join='member' expected='member'";
            format!("<node_state {} {online}>{content}</node_state>", identity(n))
        });
        let nodes = each(nodes.max(2), |n| format!("<node {}/>", identity(n)));
        format!(
            "<cib validate-with='pacemaker-3.9' crm_feature_set='3.16.2' admin_epoch='0' epoch='1' num_updates='0' \
             have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='options'>\
             <nvpair id='fencing' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
             <nodes>{nodes}</nodes><resources>{}{resources}</resources><constraints>{constraints}\
             <rsc_location id='stays' rsc='running' node='n0' score='100'/>\
             <rsc_location id='prefers' rsc='r0' node='n1' score='{VALUE}'/></constraints></configuration>\
             <status>{states}</status></cib>",
            primitive("running", "")
        )
    }
}

fn each(count: usize, item: impl Fn(usize) -> String) -> String {
    (0..count).map(|number| item(number) + "\n").collect()
}

fn primitive(id: &str, content: &str) -> String {
    let monitor = format!("<op id='{id}-monitor' name='monitor' interval='10s'/>");
    format!("<primitive id='{id}' {AGENT}>{content}<operations>{monitor}</operations></primitive>")
}

fn primitives(count: usize) -> String {
    each(count, |n| primitive(&format!("r{n}"), ""))
}

fn operation(
    id: &str,
    (name, task, interval_ms): (&str, &str, u32),
    call: u8,
    [rc, expected]: [u8; 2],
) -> String {
    let key = format!("{call}:1:{expected}:00000000-0000-0000-0000-000000000000");
    format!(
        "<lrm_rsc_op id='{id}_{name}' operation_key='{id}_{task}_{interval_ms}' operation='{task}' \
         crm_feature_set='3.16.2' transition-key='{key}' transition-magic='0:{rc};{key}' call-id='{call}' \
         rc-code='{rc}' op-status='0' interval='{interval_ms}' last-rc-change='1700000000' op-digest='{DIGEST}'/>"
    )
}

/// A start, and a monitor with this result.
fn history(id: &str, monitor_rc: u8) -> String {
    let start = operation(id, ("last_0", "start", 0), 1, [0, 0]);
    let name = if monitor_rc == 0 { "monitor_10000" } else { "last_failure_0" };
    let monitor = operation(id, (name, "monitor", 10_000), 2, [monitor_rc, 0]);
    format!("<lrm_resource id='{id}' {AGENT}>{start}{monitor}</lrm_resource>")
}

/// Resources that are about to start, each with a location constraint.
fn resources(count: usize) -> Parts {
    let constraints = each(count, |n| format!("<rsc_location id='l{n}' rsc='r{n}' node='n1' score='50'/>"));
    Parts { resources: primitives(count), constraints, ..Parts::default() }
}

fn nodes(count: usize) -> Parts {
    let clone = format!("<clone id='everywhere'>{}</clone>", primitive("instance", ""));
    Parts { nodes: count, resources: primitives(FEW) + &clone, ..Parts::default() }
}

/// A cloned group, with a resource that prefers its nodes.
fn cloned(count: usize) -> Parts {
    let members = each(count, |n| primitive(&format!("member{n}"), ""));
    Parts {
        resources: format!(
            "<clone id='everywhere'><group id='all'>{members}</group></clone>{}",
            primitives(1)
        ),
        constraints: "<rsc_colocation id='near' rsc='r0' with-rsc='everywhere' score='100'/>".to_owned(),
        ..Parts::default()
    }
}

fn grouped(count: usize) -> Parts {
    Parts { resources: format!("<group id='all'>{}</group>", primitives(count)), ..Parts::default() }
}

/// A running group that has yet to be probed on the other node. Each probe precedes the stops of all later members, so the
/// plan itself is quadratic.
fn unprobed(count: usize) -> Parts {
    Parts { probes: String::new(), ..restarted(count) }
}

/// A running group whose first member has failed, which restarts one member after the other.
fn restarted(count: usize) -> Parts {
    let probe = |id: String| {
        format!(
            "<lrm_resource id='{id}' {AGENT}>{}</lrm_resource>",
            operation(&id, ("last_0", "monitor", 0), 1, [7, 7])
        )
    };
    Parts {
        constraints: "<rsc_location id='home' rsc='all' node='n0' score='50'/>".to_owned(),
        histories: each(count, |n| history(&format!("r{n}"), u8::from(n == 0))),
        probes: each(count, |n| probe(format!("r{n}"))),
        ..grouped(count)
    }
}

fn set(count: usize, tag: &str, strength: &str) -> Parts {
    let members = each(count, |n| format!("<resource_ref id='r{n}'/>"));
    let constraints =
        format!("<{tag} id='all' {strength}><resource_set id='set'>{members}</resource_set></{tag}>");
    Parts { resources: primitives(count), constraints, ..Parts::default() }
}

/// Locations, which all change, and orders and colocations of pairs.
fn constraints(count: usize) -> Parts {
    let constraints = each(count, |n| {
        let first = n / 4 * 2 % FEW;
        let then = first + 1;
        match n % 4 {
            0 => format!("<rsc_order id='c{n}' first='r{first}' then='r{then}'/>"),
            1 => format!("<rsc_colocation id='c{n}' rsc='r{then}' with-rsc='r{first}' score='10'/>"),
            _ => format!("<rsc_location id='c{n}' rsc='r{first}' node='n{}' score='{VALUE}'/>", n % 2),
        }
    });
    Parts { resources: primitives(FEW), constraints, ..Parts::default() }
}

/// Parameters, which all change, and as many node attributes.
fn attributes(count: usize) -> Parts {
    let parameters = each(count, |n| format!("<nvpair id='p{n}' name='p{n}' value='{VALUE}'/>"));
    let resources =
        primitive("r0", &format!("<instance_attributes id='parameters'>{parameters}</instance_attributes>"));
    let attributes = each(count, |n| format!("<nvpair id='a{n}' name='a{n}' value='1'/>"));
    Parts { resources, attributes, ..Parts::default() }
}

/// Resources that have been started on one node. Half of them are about to move.
fn histories(count: usize, monitor_rc: u8) -> Parts {
    let histories = each(count, |n| history(&format!("r{n}"), monitor_rc));
    Parts { resources: primitives(count), histories, ..Parts::default() }
}

fn failures(count: usize) -> Parts {
    let attributes =
        each(count, |n| format!("<nvpair id='f{n}' name='fail-count-r{n}#monitor_10000' value='1'/>"));
    Parts { attributes, ..histories(count, 1) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_input_is_valid() {
        for dimension in DIMENSIONS {
            let cib = xml::parse(&(dimension.parts)(8).cib().replace(VALUE, "1")).unwrap();
            assert_eq!(cib::schema::validate(&cib), [], "{}", dimension.name);
        }
    }
}
