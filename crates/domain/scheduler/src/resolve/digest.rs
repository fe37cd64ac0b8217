// SPDX-License-Identifier: GPL-2.0-or-later
//! Computes parameter digests and compares them with those in the history. `stage::changes` acts on the result.

use super::{Resolver, push_exact};
use crate::parse::number;
use crate::{MetaKey, NodeId, Parameters, ResourceId, Task};
use model::options::meta;
use model::{CompatLevel, FeatureSet, is_digested};
use std::sync::Arc;
use xml::{Element, Escaping, Name, digest_of_parameters, digest_v1_sorted};

/// The result of a digest comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DigestVerdict {
    /// The history has no digest.
    Unknown,
    /// Nothing changed.
    Match,
    /// Only reloadable parameters changed.
    Mismatch,
    /// The change requires a restart.
    Restart,
}

/// The digests of an operation's configured definition.
#[derive(Clone, Debug)]
pub(crate) struct Definition {
    /// The digest of all parameters.
    pub all: String,
    /// The digest of the non-reloadable parameters.
    pub restart: Option<String>,
    /// The same two with the escaping before Pacemaker 2.1.8, if a value is escaped differently there.
    legacy: Option<(String, Option<String>)>,
    /// The last comparison's result. Initially `Restart` if the operation has its own instance attributes.
    verdict: DigestVerdict,
}

/// A digest and its input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digest {
    pub hash: String,
    /// The parameters, as attributes.
    pub parameters: Element,
}

impl Digest {
    fn of(parameters: Element, escaping: Escaping) -> Digest {
        Digest { hash: digest_v1_sorted(&parameters, escaping), parameters }
    }
}

/// All digests of an operation's definition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digests {
    /// Covers all parameters.
    pub all: Digest,
    /// Covers the non-private parameters.
    pub secure: Digest,
    /// Covers the non-reloadable parameters; `None` if the history entry has no such digest.
    pub restart: Option<Digest>,
}

/// The private parameters assumed when there is no list from the agent.
const SECRETS: &str = " passwd password user ";

fn crm_meta_name(name: &str) -> String {
    format!("CRM_meta_{}", name.replace('-', "_"))
}

/// Returns whether the fencer, rather than the agent, interprets a device parameter.
fn is_fencer_parameter(name: &str) -> bool {
    if name == meta::PROVIDES.name() || name == "stonith-timeout" {
        return true;
    }
    let Some(rest) = name.strip_prefix("pcmk_") else { return false };
    const WHOLE: [&str; 7] =
        ["action_limit", "delay_base", "delay_max", "host_argument", "host_check", "host_list", "host_map"];
    let suffix = rest.find('_').map(|at| &rest[at..]);
    WHOLE.contains(&rest) || matches!(suffix, Some("_action" | "_timeout" | "_retries"))
}

/// Returns whether a feature set predates 3.16.0, before which secure digests covered fewer parameters.
fn is_before_secure_timeouts(version: Option<&str>) -> bool {
    let version = version.and_then(|text| text.parse::<FeatureSet>().ok());
    version.is_some_and(|version| version < FeatureSet::new(3, 16, 0))
}

/// Returns the escaping in the digests of nodes with this feature set.
fn escaping_of(version: Option<&str>) -> Escaping {
    let is_legacy = CompatLevel::of_attribute(version).is_some_and(|level| !level.has_modern_escaping());
    if is_legacy { Escaping::Legacy } else { Escaping::Modern }
}

/// Whether the two escapings may differ for these parameters.
fn depends_on_escaping(parameters: &Parameters) -> bool {
    parameters.values().any(|value| value.bytes().any(|byte| byte == b'\'' || !(b' '..=b'~').contains(&byte)))
}

/// Adds missing parameters in Pacemaker's order.
fn add_parameters(element: &mut Element, parameters: &Parameters) {
    let all: Vec<_> = parameters.iter().collect();
    for place in model::table_order(all.iter().map(|(name, _)| &***name)) {
        if let Some((name, value)) = all.get(place)
            && element.attr(name).is_none()
        {
            element.set_attr(Name::Shared((*name).clone()), value);
        }
    }
}

fn pairs(parameters: &Parameters) -> impl Iterator<Item = (&str, &str)> {
    parameters.iter().map(|(name, value)| (&**name, &**value))
}

fn digest(parameters: &Parameters, escaping: Escaping) -> String {
    digest_of_parameters(pairs(parameters), escaping)
}

impl Resolver<'_> {
    /// Returns the parameters that a digest covers, and whether the operation has instance attributes of its own.
    fn definition(
        &mut self,
        resource: ResourceId,
        node: NodeId,
        task: &Task,
        interval: u64,
    ) -> (Parameters, bool) {
        let all = self.parameters(resource, Some(node));
        let mut all = Parameters::clone(&self.with_real_address(Some(resource), all));
        let config = self.cluster.operation_config(resource, task, interval, true);
        let own = self.operation_parameters(config.as_ref(), node);
        let has_own = !own.is_empty();
        for (name, value) in own {
            all.entry(name).or_insert(value);
        }
        all.retain(|name, _| is_digested(name));
        if interval != 0 {
            let meta = self.resolve_operation(resource, Some(node), task, interval, false).meta;
            if let Some(timeout) = meta.get(MetaKey::Timeout.name()) {
                all.insert(Arc::from(crm_meta_name("timeout")), timeout.clone());
            }
        }
        (all, has_own)
    }

    /// See [`crate::Cluster::digests`].
    pub(crate) fn digests(
        &mut self,
        resource: ResourceId,
        node: NodeId,
        (task, interval_ms): (&Task, u64),
        operation: Option<&Element>,
        overrides: &Parameters,
    ) -> Digests {
        let own = self.parameters(resource, Some(node));
        let mut all = Element::new("parameters");
        if let Some(address) = self.with_real_address(Some(resource), own.clone()).get("addr")
            && own.get("addr") != Some(address)
        {
            all.set_attr("addr", address);
        }
        add_parameters(&mut all, overrides);
        add_parameters(&mut all, &own);
        let config = self.cluster.operation_config(resource, task, interval_ms, true);
        add_parameters(&mut all, &self.operation_parameters(config.as_ref(), node));
        let meta = self.action_meta(resource, Some(node), task, interval_ms, config.as_ref());
        let timeout =
            all.attr("CRM_meta_timeout").or(meta.get(MetaKey::Timeout.name()).map(|timeout| &**timeout));
        let timeout = timeout.filter(|_| interval_ms != 0).map(str::to_owned);
        all.retain_attrs(|a| is_digested(a.name().as_str()));
        all.set_attr_opt("CRM_meta_timeout", timeout);

        let version = operation.and_then(|operation| operation.attr("crm_feature_set"));
        let version = version.or(self.cluster.cib.attr("crm_feature_set"));
        let secrets = operation.map_or(Some(SECRETS), |operation| operation.attr("op-secure-params"));
        let secrets: Vec<&str> = secrets.into_iter().flat_map(|names| names.split(' ')).collect();
        let mut secure = all.clone();
        if is_before_secure_timeouts(version) {
            secure = Element::new("parameters");
            add_parameters(&mut secure, overrides);
            add_parameters(&mut secure, &own);
            let fences = self.status.resource(resource).fence_device;
            secure.retain_attrs(|a| {
                let name = a.name().as_str();
                is_digested(name) && !(fences && is_fencer_parameter(name))
            });
        }
        // The secure digest never covers the timeout, even for a recurring operation.
        secure.retain_attrs(|a| {
            !secrets.contains(&a.name().as_str()) && a.name().as_str() != "CRM_meta_timeout"
        });

        let restart = operation.filter(|operation| operation.attr("op-restart-digest").is_some());
        let restart = restart.map(|operation| {
            let mut restart = all.clone();
            if let Some(list) = operation.attr("op-force-restart") {
                let names: Vec<&str> = list.split(' ').collect();
                restart.retain_attrs(|a| names.contains(&a.name().as_str()));
            }
            Digest::of(restart, escaping_of(version))
        });
        Digests {
            all: Digest::of(all, escaping_of(version)),
            secure: Digest::of(secure, escaping_of(version)),
            restart,
        }
    }

    /// Compares a history entry's digests with the current configuration.
    pub(crate) fn compare_digests(
        &mut self,
        resource: ResourceId,
        node: NodeId,
        operation: &Element,
    ) -> DigestVerdict {
        let task = &Task::of_history(operation);
        let interval = number(operation, "interval").and_then(|i| u64::try_from(i).ok()).unwrap_or(0);
        // Treat an expired failure as a parameter change, so that the operation is rescheduled.
        let expired = &self.cluster.expired_recurring;
        let forgotten =
            !expired.is_empty() && expired.contains(&(node, Arc::from(operation.id().unwrap_or_default())));
        let recorded_restart = if forgotten { Some("") } else { operation.attr("op-restart-digest") };
        let key = (node, task.clone(), interval);
        let cached = &mut self.cache.resource_mut(resource).definitions;
        let known = match cached.iter().position(|(other, _)| *other == key) {
            Some(index) => cached.swap_remove(index).1,
            None => self.define(resource, node, (task, interval), operation, recorded_restart.is_some()),
        };
        // An entry has the DC's feature set, and the node that made its digests may be newer.
        let may_be_legacy = |_: &_| escaping_of(operation.attr("crm_feature_set")) == Escaping::Legacy;
        let legacy = known.legacy.as_ref().filter(may_be_legacy);
        let needs_restart = |theirs: &str| {
            known.restart.as_ref().is_some_and(|ours| ours != theirs)
                && legacy.is_none_or(|(_, restart)| restart.as_deref() != Some(theirs))
        };
        let is_same = |theirs: &str| theirs == known.all || legacy.is_some_and(|(all, _)| theirs == all);
        let verdict = match (recorded_restart, operation.attr("op-digest")) {
            (Some(theirs), _) if needs_restart(theirs) => DigestVerdict::Restart,
            (_, None) => DigestVerdict::Unknown,
            (_, Some(theirs)) if is_same(theirs) => DigestVerdict::Match,
            _ if interval == 0 && known.verdict == DigestVerdict::Restart => DigestVerdict::Restart,
            _ => DigestVerdict::Mismatch,
        };
        push_exact(
            &mut self.cache.resource_mut(resource).definitions,
            (key, Definition { verdict, ..known }),
        );
        verdict
    }

    /// Computes an operation's digests. The history entry supplies the list of non-reloadable parameters.
    fn define(
        &mut self,
        resource: ResourceId,
        node: NodeId,
        (task, interval): (&Task, u64),
        operation: &Element,
        has_restart_digest: bool,
    ) -> Definition {
        let (all, has_own) = self.definition(resource, node, task, interval);
        let list = operation.attr("op-force-restart");
        let needs_restart = |name: &str| list.is_none_or(|list| list.split(' ').any(|listed| listed == name));
        let digests = |escaping| {
            let of_all = digest(&all, escaping);
            let of_restart = has_restart_digest.then(|| match all.keys().all(|name| needs_restart(name)) {
                true => of_all.clone(),
                false => digest_of_parameters(pairs(&all).filter(|(name, _)| needs_restart(name)), escaping),
            });
            (of_all, of_restart)
        };
        let legacy = depends_on_escaping(&all).then(|| digests(Escaping::Legacy));
        let (all, restart) = digests(Escaping::Modern);
        let verdict = if has_own { DigestVerdict::Restart } else { DigestVerdict::Match };
        Definition { all, restart, legacy, verdict }
    }

    /// Returns a device's full and secure digests at the cluster's level, and the full ones that any level may have
    /// recorded.
    pub(crate) fn unfencing_digests(
        &mut self,
        device: ResourceId,
        node: NodeId,
    ) -> (String, String, [String; 2]) {
        let (all, _) = self.definition(device, node, &Task::from("stonith-on"), 0);
        let version = self.cluster.cib.attr("crm_feature_set").map(str::to_owned);
        let secure = self.secure_digest(device, node, &all, Some(SECRETS), version.as_deref());
        let of_any_level = [Escaping::Modern, Escaping::Legacy].map(|escaping| digest(&all, escaping));
        (digest(&all, escaping_of(version.as_deref())), secure, of_any_level)
    }

    /// Computes the digest without private parameters. Feature sets before 3.16.0 omit more.
    fn secure_digest(
        &mut self,
        resource: ResourceId,
        node: NodeId,
        all: &Parameters,
        secrets: Option<&str>,
        version: Option<&str>,
    ) -> String {
        let old = is_before_secure_timeouts(version);
        let mut secure =
            if old { Parameters::clone(&self.parameters(resource, Some(node))) } else { all.clone() };
        let fences = self.status.resource(resource).fence_device;
        let secrets: Vec<&str> = secrets.unwrap_or_default().split(' ').collect();
        secure.retain(|name, _| {
            let for_fencer = old && fences && is_fencer_parameter(name);
            !secrets.contains(&&**name) && is_digested(name) && !for_fencer
        });
        digest(&secure, escaping_of(version))
    }

    /// Returns whether a history entry matches the configuration apart from private parameters.
    pub(crate) fn differs_in_secrets_only(
        &mut self,
        resource: ResourceId,
        node: NodeId,
        operation: &Element,
    ) -> bool {
        let Some(theirs) = operation.attr("op-secure-digest") else { return false };
        let task = &Task::of_history(operation);
        let interval = number(operation, "interval").and_then(|i| u64::try_from(i).ok()).unwrap_or(0);
        let (all, _) = self.definition(resource, node, task, interval);
        let version =
            operation.attr("crm_feature_set").or(self.cluster.cib.attr("crm_feature_set")).map(str::to_owned);
        let secrets = operation.attr("op-secure-params");
        self.secure_digest(resource, node, &all, secrets, version.as_deref()) == theirs
    }

    /// See [`crate::Cluster::with_current_digests`].
    pub(crate) fn with_current_digests(&mut self, mut cib: Element) -> Element {
        let owners = self.placement.history_owners(self.cluster);
        for state in cib.child_mut("status").into_iter().flat_map(Element::elements_mut) {
            let Some(node) = state.attr("uname").and_then(|name| self.cluster.node_named(name)) else {
                continue;
            };
            for set in state.child_mut("transient_attributes").into_iter().flat_map(Element::elements_mut) {
                // Without it, no fence device counts as changed since the node was unfenced.
                set.remove_elements(|pair| pair.attr("name") == Some("#digests-all"));
            }
            let list = state.child_mut("lrm").and_then(|lrm| lrm.child_mut("lrm_resources"));
            for entry in list.into_iter().flat_map(Element::elements_mut) {
                let Some(owners) = entry.id().and_then(|id| owners.get(id)) else { continue };
                let active = owners.iter().find(|&&id| self.status.resource(id).active_on.contains(&node));
                let Some(&resource) = active.or(owners.first()) else { continue };
                entry
                    .elements_mut()
                    .for_each(|operation| self.set_current_digests(resource, node, operation));
            }
        }
        cib
    }

    fn set_current_digests(&mut self, resource: ResourceId, node: NodeId, operation: &mut Element) {
        if operation.attr("op-digest").is_none() {
            return;
        }
        let task = &Task::of_history(operation);
        let interval = number(operation, "interval").and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0);
        let has_restart_digest = operation.attr("op-restart-digest").is_some();
        let definition = self.define(resource, node, (task, interval), operation, has_restart_digest);
        operation.set_attr("op-digest", definition.all);
        operation.set_attr_opt("op-restart-digest", definition.restart);
    }
}
