// SPDX-License-Identifier: GPL-2.0-or-later
//! Edits of the status section: node membership, transient attributes and operation results.

use super::histories::Histories;
use diagnostics::Failure;
use model::options::meta;
use model::{
    ExecStatus, ExitCode, FeatureSet, Interval, NodeName, OcfCode, OpKey, TransitionKey, TransitionMagic,
    WallTime,
};
use node_state::OpRecord;
use node_state::{Entry, Since};
use std::collections::BTreeMap;
use std::sync::Arc;
use xml::{Element, Name};

/// The origin recorded in simulated changes.
pub const ORIGIN: &str = "crm_simulate";

/// The placeholder controller UUID in simulated transition keys.
const PLACEHOLDER_UUID: &str = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

/// A simulated membership state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Membership {
    /// A full member.
    Up,
    /// Shut down cleanly.
    Down,
    /// Left unexpectedly.
    Lost,
}

/// The node is not in the CIB.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("Node '{0}' is in neither the configuration nor the status (--node-up would add it)")]
pub struct UnknownNode(String);

impl From<UnknownNode> for Failure {
    fn from(unknown: UnknownNode) -> Failure {
        Failure::new(ExitCode::NOSUCH, unknown)
    }
}

/// Returns a node's `node_state`, creating it if needed.
pub fn node_state<'a>(
    cib: &'a mut Element,
    name: &str,
    id: Option<&str>,
) -> Result<&'a mut Element, UnknownNode> {
    let by_name = |state: &Element| state.name() == node_state::TAG && state.attr("uname") == Some(name);
    let find = |cib: &Element| {
        let status = cib.child("status")?;
        status.children().iter().position(|child| child.element().is_some_and(by_name))
    };
    let mut at = find(cib);
    if at.is_none() {
        let id = id.map(str::to_owned).or_else(|| node_id(cib, name));
        let id = id.ok_or_else(|| UnknownNode(name.to_owned()))?;
        counted(cib, |cib| {
            let status = cib.child_or_insert("status");
            // A `node_state` may have only an ID until the node's name is known.
            match status.child_with_id_mut(node_state::TAG, &id) {
                Some(state) => state.set_attr("uname", name),
                None => status.push(node_state::new(id).with_attr("uname", name)),
            }
        });
        at = find(cib);
    }
    let status = cib.child_or_insert("status");
    at.and_then(|at| status.element_at_mut(at)).ok_or_else(|| UnknownNode(name.to_owned()))
}

/// Returns the ID of a cluster, remote or guest node.
fn node_id(cib: &Element, name: &str) -> Option<String> {
    let nodes = cib.descend(&["configuration", "nodes"])?;
    let named = nodes.elements().find(|node| node_state::is_named(node, name));
    if let Some(id) = named.and_then(Element::id) {
        return Some(id.to_owned());
    }
    let resources = cib.descend(&["configuration", "resources"])?;
    let remote = |primitive: &&Element| {
        let is_connection =
            primitive.attr("provider") == Some("pacemaker") && primitive.attr("type") == Some("remote");
        let is_guest = || {
            let nvpairs = primitive.elements_named("meta_attributes").flat_map(Element::elements);
            nvpairs.into_iter().any(|nvpair| {
                nvpair.attr("name") == Some(meta::REMOTE_NODE.name())
                    && nvpair.attr("value").is_some_and(|value| NodeName::same(value, name))
            })
        };
        (is_connection && primitive.id().is_some_and(|id| NodeName::same(id, name))) || is_guest()
    };
    // The ID of a remote or guest node is its name.
    resources.descendants().filter(|e| e.name() == "primitive").find(remote).map(|_| name.to_owned())
}

/// Adds a node to the configuration if it is missing.
pub fn ensure_node(cib: &mut Element, name: &str) {
    let nodes = cib.child_or_insert("configuration").child_or_insert("nodes");
    if !nodes.elements().any(|node| node.attr("uname") == Some(name)) {
        nodes.push(Element::new("node").with_attr("id", name).with_attr("uname", name));
        count_configuration_change(cib);
    }
}

/// Bumps the CIB version for a configuration change, as the CIB manager would.
pub fn count_configuration_change(cib: &mut Element) {
    raise(cib, "epoch");
    cib.set_attr("num_updates", 0);
}

/// Applies a status change and updates the CIB version, as the CIB manager would.
pub fn counted<R>(cib: &mut Element, change: impl FnOnce(&mut Element) -> R) -> R {
    let before = cib.clone();
    let result = change(cib);
    if *cib != before {
        count_change(cib);
    }
    result
}

/// Bumps the CIB version for a status change.
pub fn count_change(cib: &mut Element) {
    raise(cib, "num_updates");
}

fn raise(cib: &mut Element, part: &'static str) {
    let count = cib.attr(part).and_then(|count| count.parse::<u64>().ok()).unwrap_or(0);
    cib.set_attr(part, count.saturating_add(1));
}

/// Sets a node's membership, recording `origin` as the source. A node that is down loses its history and transient
/// attributes.
pub fn set_membership(
    cib: &mut Element,
    name: &str,
    membership: Membership,
    origin: &str,
) -> Result<(), UnknownNode> {
    node_state(cib, name, None)?;
    counted(cib, |cib| {
        let state = node_state(cib, name, None)?;
        let entry = if membership == Membership::Down { Entry::DOWN } else { Entry::ONLINE };
        let member = Some(if membership == Membership::Up { Since::Yes } else { Since::No });
        Entry { member, ..entry }.write(state, false);
        state.set_attr("crm-debug-origin", origin);
        Ok(())
    })?;
    for lost in ["lrm", "transient_attributes"] {
        if membership == Membership::Down {
            counted(cib, |cib| {
                node_state(cib, name, None)?.remove_elements(|child| child.name() == lost);
                Ok(())
            })?;
        }
    }
    Ok(())
}

/// Sets a transient attribute of a node.
pub fn set_attribute(state: &mut Element, name: &str, value: &str) {
    let node_id = state.id().unwrap_or_default().to_owned();
    let outer = state.child_or_insert("transient_attributes");
    if outer.id().is_none() {
        outer.set_attr("id", &node_id);
    }
    let set = outer.child_or_insert("instance_attributes");
    if set.id().is_none() {
        set.set_attr("id", &node_id);
    }
    let set_id = set.id().unwrap_or_default().to_owned();
    let known = set.elements_mut().find(|nvpair| nvpair.attr("name") == Some(name));
    match known {
        Some(nvpair) => nvpair.set_attr("value", value),
        None => set.push(
            Element::new("nvpair")
                .with_attr("id", xml::sanitized_id(&format!("{set_id}-{name}")))
                .with_attr("name", name)
                .with_attr("value", value),
        ),
    }
}

/// A transient attribute of a node.
pub fn attribute<'a>(state: &'a Element, name: &str) -> Option<&'a str> {
    let sets = state.child("transient_attributes")?.elements_named("instance_attributes");
    let mut nvpairs = sets.flat_map(Element::elements);
    nvpairs.find(|nvpair| nvpair.attr("name") == Some(name))?.attr("value")
}

/// The agent recorded in a resource history.
#[derive(Clone, Debug, Default)]
pub struct AgentRef {
    pub class: Option<String>,
    pub provider: Option<String>,
    pub name: Option<String>,
}

/// A resource history cannot be created.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HistoryError {
    #[error(
        "Resource {resource} not found in the status section of {node} (supply class and type to continue)"
    )]
    NoAgent { resource: String, node: String },
    #[error("Invalid class for {resource}: {class}")]
    BadClass { resource: String, class: String },
    #[error("Please specify the provider for resource {resource}")]
    NoProvider { resource: String },
}

/// Records a result in the node's unique history for `name` or `history_name`, or else in a new one for the latter.
pub fn record_result(
    state: &mut Element,
    (name, history_name): (&str, &str),
    agent: &AgentRef,
    result: &OperationResult<'_>,
    histories: &mut Histories,
) -> Result<(), HistoryError> {
    let known = histories.find(state, name, history_name);
    if known.is_none() {
        check_agent(state, name, agent)?;
    }
    // The list is no longer shared, so modifying it copies nothing.
    let mut index = histories.take(state);
    let resources = histories_of(state);
    let count = resources.children().len();
    if known.is_none() {
        let mut resource = Element::new("lrm_resource").with_attr("id", history_name);
        resource.set_attr_opt("class", agent.class.as_ref());
        resource.set_attr_opt("provider", agent.provider.as_ref());
        resource.set_attr_opt("type", agent.name.as_ref());
        resources.push(resource);
        index.added(history_name, count);
    }
    if let Some(history) = resources.element_at_mut(known.unwrap_or(count)) {
        record(history, result);
    }
    if index.has_duplicates() {
        fold_doubled(resources, count);
    } else {
        histories.put(state, index);
    }
    Ok(())
}

/// Returns a node's `lrm_resources`, creating it if needed.
fn histories_of(state: &mut Element) -> &mut Element {
    let node_id = state.id().map(str::to_owned);
    let lrm = state.child_or_insert("lrm");
    if lrm.id().is_none() {
        lrm.set_attr_opt("id", node_id);
    }
    lrm.child_or_insert("lrm_resources")
}

/// Merges histories that share an ID. The CIB manager applies a whole `node_state` by matching names and IDs, so a
/// duplicate is written into the first match. Duplicates added after the first `before` entries are not kept
/// separately.
fn fold_doubled(resources: &mut Element, before: usize) {
    let mut first: BTreeMap<String, usize> = BTreeMap::new();
    let mut doubled: Vec<(usize, usize, Element)> = Vec::new();
    for (index, child) in resources.children().iter().enumerate() {
        let Some(history) = child.element().filter(|child| child.name() == "lrm_resource") else { continue };
        let Some(id) = history.id() else { continue };
        match first.get(id) {
            Some(&into) => doubled.push((index, into, history.clone())),
            None => drop(first.insert(id.to_owned(), index)),
        }
    }
    for (index, into, history) in doubled {
        if index >= before {
            resources.remove(index);
        }
        let Some(target) = resources.element_at_mut(into) else { continue };
        for operation in history.elements() {
            match target.child_with_id_mut(operation.name(), operation.id().unwrap_or_default()) {
                Some(known) => {
                    known.set_attrs(operation.attributes().iter().map(|a| (a.name().clone(), a.value())))
                }
                None => target.push(operation.clone()),
            }
        }
    }
}

/// Checks that a resource's history exists or can be created.
pub fn check_history(
    state: &Element,
    (name, history_name): (&str, &str),
    agent: &AgentRef,
    histories: &mut Histories,
) -> Result<(), HistoryError> {
    match histories.find(state, name, history_name) {
        Some(_) => Ok(()),
        None => check_agent(state, name, agent),
    }
}

fn check_agent(state: &Element, resource: &str, agent: &AgentRef) -> Result<(), HistoryError> {
    let resource = resource.to_owned();
    let (Some(class), Some(_)) = (&agent.class, &agent.name) else {
        let node = state.id().unwrap_or_default().to_owned();
        return Err(HistoryError::NoAgent { resource, node });
    };
    match class.to_ascii_lowercase().as_str() {
        "ocf" if agent.provider.is_none() => Err(HistoryError::NoProvider { resource }),
        "ocf" | "stonith" | "service" | "systemd" | "lsb" | "nagios" => Ok(()),
        _ => Err(HistoryError::BadClass { resource, class: class.clone() }),
    }
}

/// An operation and its result.
#[derive(Clone, Debug)]
pub struct OperationResult<'a> {
    pub resource: &'a str,
    pub task: &'a str,
    pub interval: Interval,
    pub rc: OcfCode,
    pub target_rc: OcfCode,
    pub exit_reason: &'a str,
    pub node: &'a str,
    /// The action's attributes in the graph.
    pub attributes: &'a [(Arc<str>, Arc<str>)],
    pub feature_set: FeatureSet,
    pub at: WallTime,
}

impl OperationResult<'_> {
    fn meta(&self, name: &str) -> Option<&str> {
        let matches = |key: &str| key.strip_prefix("CRM_meta_") == Some(name);
        self.attributes.iter().find(|(key, _)| matches(key)).map(|(_, value)| &**value)
    }
}

/// Adds a result to a resource's history, with the next call ID.
fn record(history: &mut Element, result: &OperationResult<'_>) {
    let call_ids = OpRecord::all(history).filter_map(|op| i32::try_from(op.call_id()?).ok());
    let call_id = call_ids.max().unwrap_or(0).max(0).saturating_add(1);
    let reload = matches!(result.task, "reload" | "reload-agent");
    // The history records a reload as a start.
    let task = if reload { "start" } else { result.task };
    let key = OpKey::new(result.resource, task, result.interval);
    let notify = task == "notify";
    let rc = if notify { OcfCode::OK } else { result.rc };
    let failed = !notify && rc != result.target_rc;
    let last = OpKey::new(result.resource, "last", Interval::ZERO).to_string();
    let ids: Vec<String> = if notify {
        let part = |name| result.meta(name).unwrap_or_default();
        vec![format!("{}_{}_notify_{}_0", result.resource, part("notify_type"), part("notify_operation"))]
    } else if matches!(task, "migrate_to" | "migrate_from") {
        vec![key.to_string()]
    } else if failed {
        let failure = OpKey::new(result.resource, "last_failure", Interval::ZERO).to_string();
        if result.interval.is_zero() { vec![failure, last] } else { vec![failure] }
    } else if result.interval.is_zero() {
        vec![last]
    } else {
        vec![key.to_string()]
    };
    let reason =
        if failed && !matches!(task, "migrate_to" | "migrate_from") { result.exit_reason } else { "" };
    let transition = TransitionKey {
        action: call_id,
        transition: -1,
        target_rc: result.target_rc,
        uuid: PLACEHOLDER_UUID.to_owned(),
    };
    let magic = TransitionMagic { status: ExecStatus::Done, rc, key: transition.clone() };
    for id in ids {
        let mut attributes: Vec<(Name, String)> = vec![
            ("operation_key".into(), key.to_string()),
            ("operation".into(), task.to_owned()),
            ("crm-debug-origin".into(), ORIGIN.to_owned()),
            ("crm_feature_set".into(), result.feature_set.to_string()),
            ("transition-key".into(), transition.to_string()),
            ("transition-magic".into(), magic.to_string()),
            ("exit-reason".into(), reason.to_owned()),
            ("on_node".into(), result.node.to_owned()),
            ("call-id".into(), call_id.to_string()),
            ("rc-code".into(), rc.value().to_string()),
            ("op-status".into(), ExecStatus::Done.value().to_string()),
            ("interval".into(), result.interval.as_ms().to_string()),
            ("last-rc-change".into(), result.at.to_string()),
            ("exec-time".into(), "0".to_owned()),
            ("queue-time".into(), "0".to_owned()),
        ];
        if matches!(task, "migrate_to" | "migrate_from") {
            let ends = ["migrate_source", "migrate_target"].into_iter();
            attributes.extend(ends.filter_map(|end| Some((end.into(), result.meta(end)?.to_owned()))));
        }
        if !result.attributes.is_empty() {
            attributes.push(("op-digest".into(), parameter_digest(result, |_| true)));
            attributes.extend(partial_digests(history.child_with_id("lrm_rsc_op", &id), result));
        }
        match history.child_with_id_mut("lrm_rsc_op", &id) {
            Some(op) => attributes.into_iter().for_each(|(name, value)| op.set_attr(name, value)),
            None => {
                let mut op = Element::new("lrm_rsc_op");
                op.set_attrs(std::iter::once(("id".into(), id)).chain(attributes));
                history.push(op);
            }
        }
    }
}

/// Computes the digests of some parameters that an earlier entry has. The agent's lists stay valid, but an old digest would make the
/// parameters look changed again.
fn partial_digests(earlier: Option<&Element>, result: &OperationResult<'_>) -> Vec<(Name, String)> {
    let digest = |list: &str, covers_listed: bool| {
        let list = earlier?.attr(list)?;
        Some(parameter_digest(result, |name| list.split(' ').any(|listed| listed == name) == covers_listed))
    };
    let restart = digest("op-force-restart", true).map(|digest| ("op-restart-digest".into(), digest));
    let secure = digest("op-secure-params", false).map(|digest| ("op-secure-digest".into(), digest));
    restart.into_iter().chain(secure).collect()
}

/// Computes the digest that detects parameter changes. It excludes attributes added by the cluster, except the timeout
/// of a recurring operation.
fn parameter_digest(result: &OperationResult<'_>, is_wanted: impl Fn(&str) -> bool) -> String {
    let is_covered =
        |name: &str| model::is_digested(name) || name == "CRM_meta_timeout" && !result.interval.is_zero();
    let pairs = result.attributes.iter().map(|(name, value)| (&**name, &**value));
    let sorted = BTreeMap::from_iter(pairs.filter(|(name, _)| is_covered(name) && is_wanted(name)));
    xml::digest_of_parameters(sorted.into_iter(), xml::Escaping::Modern)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib() -> Element {
        xml::parse(
            "<cib><configuration><nodes><node id='1' uname='one'/></nodes><resources>
             <primitive id='far' class='ocf' provider='pacemaker' type='remote'/>
             <primitive id='vm' class='ocf' provider='x' type='VM'><meta_attributes id='m'>
               <nvpair id='g' name='remote-node' value='guest'/></meta_attributes></primitive></resources>
             </configuration><status/></cib>",
        )
        .unwrap()
    }

    fn result<'a>(
        task: &'a str,
        interval_ms: u64,
        rc: i32,
        attributes: &'a [(Arc<str>, Arc<str>)],
    ) -> OperationResult<'a> {
        OperationResult {
            resource: "web",
            task,
            interval: Interval::from_ms(interval_ms),
            rc: OcfCode::new(rc),
            target_rc: OcfCode::OK,
            exit_reason: "because",
            node: "one",
            attributes,
            feature_set: FeatureSet::new(3, 20, 5),
            at: WallTime::from_secs(1000),
        }
    }

    #[test]
    fn nodes_are_found_by_whatever_makes_them_nodes() {
        let mut cib = cib();
        for (name, id) in [("one", "1"), ("far", "far"), ("guest", "guest")] {
            assert_eq!(node_state(&mut cib, name, None).unwrap().id(), Some(id), "{name}");
        }
        let kept = node_state(&mut cib, "one", Some("other")).unwrap();
        assert_eq!(kept.id(), Some("1"), "an entry that is there is kept");
        assert_eq!(node_state(&mut cib, "nobody", None), Err(UnknownNode("nobody".to_owned())));
        assert!(node_state(&mut cib, "somebody", Some("9")).is_ok(), "whoever has an id is somebody");
        ensure_node(&mut cib, "two");
        ensure_node(&mut cib, "two");
        assert_eq!(cib.descend(&["configuration", "nodes"]).unwrap().elements().count(), 2);
        assert_eq!(cib.child("status").unwrap().elements().count(), 4);
    }

    #[test]
    fn a_node_that_goes_down_is_forgotten() {
        let mut cib = cib();
        let state = node_state(&mut cib, "one", None).unwrap();
        set_attribute(state, "fail-count-web#start_0", "1");
        set_attribute(state, "fail-count-web#start_0", "2");
        assert_eq!(attribute(state, "fail-count-web#start_0"), Some("2"));
        set_membership(&mut cib, "one", Membership::Lost, ORIGIN).unwrap();
        let state = node_state(&mut cib, "one", None).unwrap();
        assert_eq!((state.attr("in_ccm"), state.attr("crmd")), (Some("false"), Some("online")));
        assert!(state.child("transient_attributes").is_some());
        set_membership(&mut cib, "one", Membership::Down, ORIGIN).unwrap();
        let state = node_state(&mut cib, "one", None).unwrap();
        assert_eq!((state.attr("join"), state.attr("expected")), (Some("down"), Some("down")));
        assert_eq!(state.elements().count(), 0);
    }

    #[test]
    fn histories_begin_only_for_agents_that_can_be() {
        let mut state = Element::new("node_state").with_attr("id", "1");
        let agent = |class: &str, provider: Option<&str>| AgentRef {
            class: Some(class.to_owned()),
            provider: provider.map(str::to_owned),
            name: Some("Dummy".to_owned()),
        };
        let mut histories = Histories::default();
        let mut check =
            |state: &Element, agent: &AgentRef| check_history(state, ("a:0", "a"), agent, &mut histories);
        let none = AgentRef::default();
        assert!(matches!(check(&state, &none), Err(HistoryError::NoAgent { .. })));
        assert!(matches!(check(&state, &agent("ocf", None)), Err(HistoryError::NoProvider { .. })));
        assert!(matches!(check(&state, &agent("odd", None)), Err(HistoryError::BadClass { .. })));
        let lsb = agent("lsb", None);
        let mut histories = Histories::default();
        for agent in [&lsb, &none] {
            // Once created, the history is found under either name.
            let result = result("start", 0, 0, &[]);
            record_result(&mut state, ("a:0", "a"), agent, &result, &mut histories).unwrap();
            let resources = state.descend(&["lrm", "lrm_resources"]).unwrap();
            assert_eq!(resources.elements().map(Element::id).collect::<Vec<_>>(), [Some("a")]);
        }
    }

    #[test]
    fn what_stands_twice_is_written_into_the_first() {
        let text = r#"<node_state id="1" uname="n1"><lrm id="1"><lrm_resources>
            <lrm_resource id="web"><lrm_rsc_op id="a" call-id="4"/></lrm_resource>
            <lrm_resource id="web"><lrm_rsc_op id="b" call-id="7"/></lrm_resource>
            </lrm_resources></lrm></node_state>"#;
        let mut state = xml::parse(text).unwrap();
        let agent = AgentRef { class: Some("lsb".to_owned()), provider: None, name: Some("web".to_owned()) };
        let result = result("stop", 0, 0, &[]);
        record_result(&mut state, ("web", "web"), &agent, &result, &mut Histories::default()).unwrap();
        let resources = state.descend(&["lrm", "lrm_resources"]).unwrap();
        let histories: Vec<Vec<&str>> = resources
            .elements()
            .map(|history| history.elements().filter_map(Element::id).collect())
            .collect();
        assert_eq!(histories, [vec!["a", "b", "web_last_0"], vec!["b"]]);
        let stop = resources.first_element().unwrap().child_with_id("lrm_rsc_op", "web_last_0").unwrap();
        assert_eq!(stop.attr("call-id"), Some("1"), "neither was taken to be the history");
    }

    #[test]
    fn results_stand_where_the_scheduler_looks_for_them() {
        let mut history = Element::new("lrm_resource").with_attr("id", "web");
        let notify: Vec<(Arc<str>, Arc<str>)> =
            [("CRM_meta_notify_type", "pre"), ("CRM_meta_notify_operation", "stop")]
                .map(|(name, value)| (Arc::from(name), Arc::from(value)))
                .into();
        record(&mut history, &result("start", 0, 0, &[]));
        record(&mut history, &result("monitor", 10_000, 0, &[]));
        record(&mut history, &result("monitor", 10_000, 7, &[]));
        record(&mut history, &result("reload-agent", 0, 0, &[]));
        record(&mut history, &result("notify", 0, 1, &notify));
        record(&mut history, &result("stop", 0, 1, &[]));
        let ids: Vec<&str> = history.elements().filter_map(Element::id).collect();
        let expected = ["web_last_0", "web_monitor_10000", "web_last_failure_0", "web_pre_notify_stop_0"];
        assert_eq!(ids, expected);
        let of = |id: &str| history.child_with_id("lrm_rsc_op", id).unwrap();
        let stop = of("web_last_0");
        assert_eq!((stop.attr("operation"), stop.attr("exit-reason")), (Some("stop"), Some("because")));
        assert_eq!(stop.attr("call-id"), Some("6"), "each result is newer than all before");
        assert_eq!(stop.attr("transition-magic"), Some("0:1;6:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"));
        assert_eq!(of("web_last_failure_0").attr("operation_key"), Some("web_stop_0"));
        assert_eq!(of("web_pre_notify_stop_0").attr("rc-code"), Some("0"), "notifications do not fail");
    }

    #[test]
    fn digests_are_those_of_executors() {
        let attributes: Vec<(Arc<str>, Arc<str>)> =
            [("CRM_meta_timeout", "20000"), ("crm_feature_set", "3.20.5")]
                .map(|(name, value)| (Arc::from(name), Arc::from(value)))
                .into();
        // The well-known digest of an empty parameter list.
        assert_eq!(
            parameter_digest(&result("start", 0, 0, &attributes), |_| true),
            "f2317cad3d54cec5d7d7aa7d0bf35cf8"
        );
        // The same for a monitor with a timeout of 20 s.
        assert_eq!(
            parameter_digest(&result("monitor", 10_000, 0, &attributes), |_| true),
            "4811cef7f7f94e3a35a70be7916cb2fd"
        );
    }
}
