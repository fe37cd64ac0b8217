// SPDX-License-Identifier: GPL-2.0-or-later
//! Faults to inject into a CIB, each with the text that its explanation must contain.

use xml::Element;

/// Where the fault is put.
pub struct Victim<'a> {
    pub cib: &'a Element,
    /// A primitive's id as configured.
    pub resource: &'a str,
    /// The id of what constraints may name: it, or the clone or group around it.
    pub top: &'a str,
    /// Where it is, or would be.
    pub node: &'a str,
    pub node_id: &'a str,
}

/// The words that the cause has to have, and the CIB.
pub type Fault = (Vec<String>, Element);

type Make = fn(&Victim<'_>) -> Option<Fault>;

pub const KINDS: [(&str, Make); 18] = [
    ("ban left behind", left_behind),
    ("ban on one node", ban),
    ("wrong node attribute in a rule", rule),
    ("no fence device", no_device),
    ("failed start", failed_start),
    ("failed stop without fencing", failed_stop),
    ("target-role", target_role),
    ("not managed", unmanaged),
    ("standby", standby),
    ("node maintenance", node_maintenance),
    ("node gone", node_gone),
    ("maintenance-mode", maintenance_mode),
    ("stop-all-resources", stop_all),
    ("no quorum", no_quorum),
    ("ticket not granted", ticket),
    ("after one that is stopped", after_stopped),
    ("with one that is stopped", with_stopped),
    ("not with its like", apart),
];

fn words(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| (*word).to_owned()).collect()
}

fn parsed(text: &str) -> Option<Element> {
    xml::parse(text).ok()
}

fn with_constraint(cib: &Element, text: &str) -> Option<Element> {
    let mut cib = cib.clone();
    cib.child_mut("configuration")?.child_or_insert("constraints").push(parsed(text)?);
    Some(cib)
}

/// The CIB with an option of the cluster, and without what was said of it under any of its names.
pub fn with_option(cib: &Element, names: &[&str], value: &str) -> Option<Element> {
    let mut cib = cib.clone();
    let options = cib.child_mut("configuration")?.child_mut("crm_config")?;
    for set in options.elements_mut() {
        set.remove_elements(|pair| pair.attr("name").is_some_and(|name| names.contains(&name)));
    }
    let name = names.first()?;
    let set = format!(
        "<cluster_property_set id=\"fault-options\"><nvpair id=\"fault-{name}\" name=\"{name}\" value=\"{value}\"/>\
         </cluster_property_set>"
    );
    options.push(parsed(&set)?);
    Some(cib)
}

fn find<'a>(element: &'a mut Element, id: &str) -> Option<&'a mut Element> {
    if element.id() == Some(id) {
        return Some(element);
    }
    element.elements_mut().find_map(|child| find(child, id))
}

fn with_meta(cib: &Element, id: &str, name: &str, value: &str) -> Option<Element> {
    let mut cib = cib.clone();
    let resource = find(cib.child_mut("configuration")?.child_mut("resources")?, id)?;
    for set in resource.elements_mut().filter(|set| set.name() == "meta_attributes") {
        set.remove_elements(|pair| pair.attr("name") == Some(name));
    }
    let set = format!(
        "<meta_attributes id=\"fault-meta\"><nvpair id=\"fault-{name}\" name=\"{name}\" value=\"{value}\"/></meta_attributes>"
    );
    resource.insert(0, parsed(&set)?);
    Some(cib)
}

fn with_node_attribute(victim: &Victim<'_>, name: &str, value: &str) -> Option<Element> {
    let mut cib = victim.cib.clone();
    let nodes = cib.child_mut("configuration")?.child_mut("nodes")?;
    let node = nodes.elements_mut().find(|node| node.attr("uname") == Some(victim.node))?;
    for set in node.elements_mut().filter(|set| set.name() == "instance_attributes") {
        set.remove_elements(|pair| pair.attr("name") == Some(name));
    }
    let set = format!(
        "<instance_attributes id=\"fault-node\"><nvpair id=\"fault-{name}\" name=\"{name}\" value=\"{value}\"/>\
         </instance_attributes>"
    );
    node.push(parsed(&set)?);
    Some(cib)
}

fn left_behind(victim: &Victim<'_>) -> Option<Fault> {
    let Victim { cib, top, node, .. } = victim;
    let id = format!("cli-ban-{top}-on-{node}");
    let text = format!(
        "<rsc_location id=\"{id}\" rsc=\"{top}\" node=\"{node}\" role=\"Started\" score=\"-INFINITY\"/>"
    );
    Some((words(&[&id]), with_constraint(cib, &text)?))
}

fn ban(victim: &Victim<'_>) -> Option<Fault> {
    let Victim { cib, top, node, .. } = victim;
    let text = format!("<rsc_location id=\"fault-ban\" rsc=\"{top}\" node=\"{node}\" score=\"-INFINITY\"/>");
    Some((words(&["fault-ban"]), with_constraint(cib, &text)?))
}

/// A node lost its network as far as an attribute tells, which a rule asks for.
fn rule(victim: &Victim<'_>) -> Option<Fault> {
    let cib = with_node_attribute(victim, "reaches", "0")?;
    let text = format!(
        "<rsc_location id=\"fault-reach\" rsc=\"{}\"><rule id=\"fault-rule\" score=\"-INFINITY\"><expression \
         id=\"fault-expression\" attribute=\"reaches\" operation=\"lt\" value=\"1\" type=\"number\"/></rule></rsc_location>",
        victim.top
    );
    Some((words(&["fault-reach", "reaches"]), with_constraint(&cib, &text)?))
}

fn no_device(victim: &Victim<'_>) -> Option<Fault> {
    let mut cib = with_option(victim.cib, &["stonith-enabled", "fencing-enabled"], "true")?;
    cib = with_option(
        &cib,
        &["have-watchdog", "stonith-watchdog-timeout", "fencing-watchdog-timeout"],
        "false",
    )?;
    fn gone(element: &mut Element, ids: &mut Vec<String>) {
        element.remove_elements(|child| {
            let only = child.name() == "primitive" && child.attr("class") == Some("stonith");
            let holds = matches!(child.name(), "clone" | "group" | "master")
                && child.elements_named("primitive").all(|inner| inner.attr("class") == Some("stonith"))
                && child.elements_named("primitive").next().is_some();
            if only || holds {
                ids.extend(child.id().map(str::to_owned));
                ids.extend(child.descendants().filter_map(Element::id).map(str::to_owned));
            }
            only || holds
        });
        element.elements_mut().for_each(|child| gone(child, ids));
    }
    let mut ids = Vec::new();
    let configuration = cib.child_mut("configuration")?;
    gone(configuration.child_mut("resources")?, &mut ids);
    let speaks = |element: &Element| {
        let named = ["rsc", "with-rsc", "first", "then", "id", "devices"]
            .iter()
            .filter_map(|name| element.attr(name));
        named.into_iter().any(|name| name.split(',').any(|name| ids.iter().any(|id| id == name)))
    };
    for section in ["constraints", "fencing-topology", "tags"] {
        if let Some(section) = configuration.child_mut(section) {
            section.remove_elements(|element| speaks(element) || element.descendants().any(speaks));
        }
    }
    Some((words(&["no fence device"]), cib))
}

fn history<'a>(cib: &'a mut Element, victim: &Victim<'_>) -> Option<&'a mut Element> {
    let state = cib.child_mut("status")?.elements_mut().find(|state| state.id() == Some(victim.node_id))?;
    let list = state.child_or_insert("lrm").child_or_insert("lrm_resources");
    let is_it = |entry: &Element| entry.id().is_some_and(|id| id.split(':').next() == Some(victim.resource));
    if !list.elements().any(is_it) {
        return None;
    }
    list.elements_mut().find(|entry| is_it(entry))
}

fn failure(victim: &Victim<'_>, task: &str) -> Option<Element> {
    let mut cib = victim.cib.clone();
    let at =
        cib.attr("execution-date").and_then(|text| text.parse::<i64>().ok()).unwrap_or(1_700_000_000) - 5;
    cib.set_attr("execution-date", at + 5);
    let history = history(&mut cib, victim)?;
    let id = history.id()?.to_owned();
    let operation = format!(
        "<lrm_rsc_op id=\"{id}_last_failure_0\" operation_key=\"{id}_{task}_0\" operation=\"{task}\" interval=\"0\" \
         call-id=\"100000\" rc-code=\"1\" op-status=\"0\" last-rc-change=\"{at}\" transition-key=\"1:1:0:fault\" \
         transition-magic=\"0:1;1:1:0:fault\" op-digest=\"f2317cad3d54cec5d7d7aa7d0bf35cf8\"/>"
    );
    history.remove_elements(|old| old.id().is_some_and(|old| old.ends_with("_last_failure_0")));
    history.push(parsed(&operation)?);
    let state = cib.child_mut("status")?.elements_mut().find(|state| state.id() == Some(victim.node_id))?;
    let resource = victim.resource;
    let attributes = format!(
        "<instance_attributes id=\"fault-counts\"><nvpair id=\"fault-count\" name=\"fail-count-{resource}#{task}_0\" \
         value=\"INFINITY\"/><nvpair id=\"fault-last\" name=\"last-failure-{resource}#{task}_0\" value=\"{at}\"/>\
         </instance_attributes>"
    );
    if state.child("transient_attributes").is_none() {
        state.push(parsed(&format!("<transient_attributes id=\"{}\"/>", victim.node_id))?);
    }
    state.child_mut("transient_attributes")?.push(parsed(&attributes)?);
    Some(cib)
}

fn failed_start(victim: &Victim<'_>) -> Option<Fault> {
    Some((words(&["failed", victim.node]), failure(victim, "start")?))
}

fn failed_stop(victim: &Victim<'_>) -> Option<Fault> {
    let is_ignored = |op: &Element| op.attr("name") == Some("stop") && op.attr("on-fail") == Some("ignore");
    if victim.cib.descendants().any(is_ignored) {
        return None;
    }
    let cib = with_option(victim.cib, &["stonith-enabled", "fencing-enabled"], "false")?;
    let cib = failure(&Victim { cib: &cib, ..*victim }, "stop")?;
    Some((words(&["stop", "failed", victim.node]), cib))
}

fn target_role(victim: &Victim<'_>) -> Option<Fault> {
    Some((words(&["target-role"]), with_meta(victim.cib, victim.top, "target-role", "Stopped")?))
}

fn unmanaged(victim: &Victim<'_>) -> Option<Fault> {
    Some((words(&["not managed"]), with_meta(victim.cib, victim.top, "is-managed", "false")?))
}

fn standby(victim: &Victim<'_>) -> Option<Fault> {
    Some((words(&[victim.node, "standby"]), with_node_attribute(victim, "standby", "on")?))
}

fn node_maintenance(victim: &Victim<'_>) -> Option<Fault> {
    Some((words(&[victim.node, "maintenance"]), with_node_attribute(victim, "maintenance", "true")?))
}

fn node_gone(victim: &Victim<'_>) -> Option<Fault> {
    let mut cib = victim.cib.clone();
    let state = cib.child_mut("status")?.elements_mut().find(|state| state.id() == Some(victim.node_id))?;
    for (name, value) in [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "down")] {
        state.set_attr(name, value);
    }
    Some((words(&[victim.node]), cib))
}

fn maintenance_mode(victim: &Victim<'_>) -> Option<Fault> {
    Some((words(&["maintenance"]), with_option(victim.cib, &["maintenance-mode"], "true")?))
}

fn stop_all(victim: &Victim<'_>) -> Option<Fault> {
    Some((words(&["stop-all-resources"]), with_option(victim.cib, &["stop-all-resources"], "true")?))
}

fn no_quorum(victim: &Victim<'_>) -> Option<Fault> {
    let mut cib = with_option(victim.cib, &["no-quorum-policy"], "stop")?;
    cib.set_attr("have-quorum", "0");
    Some((words(&["quorum"]), cib))
}

fn ticket(victim: &Victim<'_>) -> Option<Fault> {
    let text = format!(
        "<rsc_ticket id=\"fault-ticket\" rsc=\"{}\" ticket=\"vault\" loss-policy=\"stop\"/>",
        victim.top
    );
    Some((words(&["vault"]), with_constraint(victim.cib, &text)?))
}

fn with_stopped_one(victim: &Victim<'_>, constraint: &str) -> Option<Fault> {
    // Where nothing may run unless it is told to, the other one has more than one reason.
    if victim.cib.descendants().any(|pair| pair.attr("name") == Some("symmetric-cluster")) {
        return None;
    }
    let mut cib = with_constraint(victim.cib, constraint)?;
    let resource = "<primitive id=\"fault-other\" class=\"ocf\" provider=\"pacemaker\" type=\"Dummy\"><meta_attributes \
                    id=\"fault-m\"><nvpair id=\"fault-t\" name=\"target-role\" value=\"Stopped\"/></meta_attributes></primitive>";
    cib.child_mut("configuration")?.child_mut("resources")?.push(parsed(resource)?);
    Some((words(&["target-role of fault-other"]), cib))
}

fn after_stopped(victim: &Victim<'_>) -> Option<Fault> {
    let text = format!("<rsc_order id=\"fault-order\" first=\"fault-other\" then=\"{}\"/>", victim.top);
    with_stopped_one(victim, &text)
}

fn with_stopped(victim: &Victim<'_>) -> Option<Fault> {
    let text = format!(
        "<rsc_colocation id=\"fault-with\" rsc=\"{}\" with-rsc=\"fault-other\" score=\"INFINITY\"/>",
        victim.top
    );
    with_stopped_one(victim, &text)
}

/// It may not be where another one is that runs on its node.
fn apart(victim: &Victim<'_>) -> Option<Fault> {
    let mut cib = victim.cib.clone();
    let resource = "<primitive id=\"fault-other\" class=\"ocf\" provider=\"pacemaker\" type=\"Dummy\"><meta_attributes \
                    id=\"fault-m\"><nvpair id=\"fault-p\" name=\"priority\" value=\"100000\"/></meta_attributes></primitive>";
    cib.child_mut("configuration")?.child_mut("resources")?.push(parsed(resource)?);
    let Victim { top, node, .. } = victim;
    let cib = with_constraint(
        &cib,
        &format!(
            "<rsc_location id=\"fault-prefer\" rsc=\"fault-other\" node=\"{node}\" score=\"INFINITY\"/>"
        ),
    )?;
    let text = format!(
        "<rsc_colocation id=\"fault-apart\" rsc=\"{top}\" with-rsc=\"fault-other\" score=\"-INFINITY\"/>"
    );
    Some((words(&["fault-"]), with_constraint(&cib, &text)?))
}
