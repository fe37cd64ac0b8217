// SPDX-License-Identifier: GPL-2.0-or-later
//! Snapshots of the cluster status, and their JSON form: the elements of `crm_mon --output-as=json` by section and
//! name.

use crate::annotated::{AnnotatedStatus, StatusItems};
use crate::changes::{Difference, State, Update};
use crate::dc::DcState;
use crate::excerpt::{ResourceIndex, excerpt};
use crate::fencing::Fencing;
use advice::verdict::{Probes, Sight, Verdict};
use messages::fencer::HistoryEntry;
use model::WallTime;
use reports::explain::Watched;
use reports::progress::{Answer, Evidence, Progress};
use scheduler::Cluster;
use std::collections::BTreeSet;
use std::sync::Arc;
use xml::{Element, Escaping};

/// The part of the CIB that a snapshot was computed from.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    #[default]
    Whole,
    /// A user's view, by its digest.
    Part(String),
    /// The user has no read access.
    Nothing,
}

/// The cluster status at one point in time.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// A sequence number, incremented on each change.
    pub number: u64,
    pub taken: WallTime,
    /// The source, as an index in [`crate::Sources::places`].
    pub place: usize,
    /// The node runs Pacemaker, whose scheduler may decide differently from ours.
    pub is_pacemaker: bool,
    /// `None` if the cluster is unreachable.
    pub cib: Option<Element>,
    /// The part of `cib` that can be scheduled, if ACLs have filtered it.
    pub schedulable: Option<Element>,
    /// The fencing history; `None` until the fencer has replied.
    pub fencing: Fencing,
    pub(crate) scope: Scope,
    /// The CIB manager has filtered `cib`, so the ACLs in it may be incomplete.
    pub(crate) is_partial: bool,
    pub(crate) sight: Sight,
    pub(crate) probes: Probes,
    pub(crate) annotated: Arc<AnnotatedStatus>,
    pub(crate) evidence: Arc<Evidence>,
    pub(crate) dc: DcState,
    /// The reason why the status is missing or incomplete.
    pub trouble: Option<String>,
}

impl Snapshot {
    /// Computes a snapshot from a CIB.
    pub fn of(cib: Element, taken: WallTime, node: Option<&str>, fencing: Fencing) -> Snapshot {
        Snapshot::with_cluster(cib, Sight::Whole, taken, node, fencing).0
    }

    /// Computes a snapshot from a CIB file. Unlike a cluster that is starting, one without node states gets a hint.
    pub fn of_file(cib: Element, taken: WallTime) -> Snapshot {
        let sight = if cib_client::status::is_missing(&cib) { Sight::NoStatus } else { Sight::Whole };
        Snapshot::with_cluster(cib, sight, taken, None, None).0
    }

    /// Also returns the unpacked cluster, so that the caller can publish the snapshot before the slow drop.
    pub fn with_cluster(
        cib: Element,
        sight: Sight,
        taken: WallTime,
        node: Option<&str>,
        fencing: Fencing,
    ) -> (Snapshot, Option<Cluster>) {
        let found = status::live::unpack(&cib, taken);
        let snapshot = Snapshot { taken, cib: Some(cib), fencing, sight, ..Snapshot::default() };
        match found {
            Ok(cluster) => {
                let annotated =
                    Arc::new(AnnotatedStatus::new(&cluster, sight, node, snapshot.fencing.clone()));
                let evidence = Arc::new(Evidence::of(&cluster));
                (Snapshot { annotated, evidence, ..snapshot }.concluded(taken), Some(cluster))
            }
            Err(why) => (Snapshot { trouble: Some(why.to_string()), ..snapshot }, None),
        }
    }

    /// Returns the snapshot with the DC's answer.
    pub(crate) fn with_dc(self, dc: DcState, now: WallTime) -> Snapshot {
        Snapshot { dc, ..self }.concluded(now)
    }

    fn concluded(mut self, now: WallTime) -> Snapshot {
        if self.cib.is_some() && self.trouble.is_none() {
            let progress =
                Progress::new(&self.dc.answer, &self.evidence, self.fencing.as_deref(), self.dc.due, now);
            Arc::make_mut(&mut self.annotated).conclude(progress, &self.dc.answer, &self.probes);
        }
        self
    }

    /// Returns a copy for a later time at which the CIB is still the same.
    pub(crate) fn retaken(&self, now: WallTime) -> Snapshot {
        Snapshot { taken: now, ..self.clone() }
    }

    /// Whether there are waits that the DC has not reported itself.
    pub(crate) fn has_inferred_waits(&self) -> bool {
        self.progress().note.is_some() && !self.progress().lines.is_empty()
    }

    /// Returns what the DC is waiting for.
    pub fn progress(&self) -> &Progress {
        self.annotated.progress()
    }

    pub fn verdict(&self) -> Verdict {
        match (&self.cib, &self.trouble) {
            (Some(_), None) => self.annotated.verdict().clone(),
            (_, why) => Verdict::unreachable(why.clone().unwrap_or_default()),
        }
    }

    /// Returns what an explanation needs besides the CIB.
    pub fn watched(&self) -> Watched {
        Watched {
            sight: self.sight,
            progress: self.progress().clone(),
            probes: self.probes.clone(),
            is_file: false,
        }
    }

    /// Updates the snapshot incrementally. Returns `None` if a full update is needed.
    pub fn after(
        &self,
        cib: &Element,
        taken: WallTime,
        node: Option<&str>,
        fencing: Fencing,
        places: &mut ResourceIndex,
    ) -> Option<Snapshot> {
        let before = self.cib.as_ref().filter(|_| self.trouble.is_none())?;
        let excerpt = excerpt(places, before, cib)?;
        let cluster = status::live::unpack(&excerpt.cib, taken).ok()?;
        let part = AnnotatedStatus::new(&cluster, Sight::Whole, node, fencing.clone());
        let annotated = Arc::new(self.annotated.with(part, |key| excerpt.is_about(key)));
        let evidence =
            Arc::new(self.evidence.updated(Evidence::of(&cluster), |node| excerpt.nodes.contains(node)));
        Some(
            Snapshot { taken, cib: Some(cib.clone()), fencing, annotated, evidence, ..Snapshot::default() }
                .concluded(taken),
        )
    }

    /// Returns the status elements.
    pub fn items(&self) -> &StatusItems {
        &self.annotated.items
    }

    pub fn status(&self) -> &AnnotatedStatus {
        &self.annotated
    }

    pub fn scope(&self) -> &Scope {
        &self.scope
    }

    /// Returns the snapshot filtered by `user`'s ACLs.
    pub(crate) fn for_user(&self, user: &str) -> Snapshot {
        let Some(cib) = &self.cib else { return self.clone() };
        match cib_client::filtered::view_for_user(cib, user) {
            Ok(seen) if seen == *cib => self.clone(),
            Ok(seen) if ::cib::acl::reads_all_but_secrets(cib, user, &cib_client::acl_facts(cib)) => {
                self.with_sight(seen, cib, Sight::Whole)
            }
            Ok(seen) => self.with_view(seen, cib),
            Err(why) => Snapshot {
                number: self.number,
                taken: self.taken,
                place: self.place,
                scope: Scope::Nothing,
                trouble: Some(format!("{user} has no read access to the CIB: {why}")),
                ..Snapshot::default()
            },
        }
    }

    /// Evaluates again a CIB that the CIB manager has filtered, in which hidden resources would seem removed.
    pub(crate) fn as_view(&self) -> Snapshot {
        let Some(cib) = &self.cib else { return self.clone() };
        let seen = cib_client::filtered::without_definition_changes(cib.clone(), self.taken);
        Snapshot { dc: DcState { due: 0, ..self.dc.clone() }, ..self.clone() }.with_view(seen, cib)
    }

    /// Returns the snapshot for a user who may read only `seen` of the CIB `whole`.
    pub(crate) fn with_view(&self, seen: Element, whole: &Element) -> Snapshot {
        self.with_sight(seen, whole, Sight::Filtered)
    }

    fn with_sight(&self, seen: Element, whole: &Element, sight: Sight) -> Snapshot {
        let mut dc = self.dc.clone();
        if let Answer::Report(activity) = &mut dc.answer {
            activity.restrict(&seen);
        }
        let fencing = self.fencing.as_deref().map(|history| readable_fencing(history, &seen));
        let seen = framed(seen, whole);
        let schedulable = cib_client::filtered::schedulable(seen.clone(), self.taken);
        let sight = if self.sight == Sight::NoStatus { self.sight } else { sight };
        let snapshot = Snapshot::with_cluster(schedulable.clone(), sight, self.taken, None, fencing).0;
        let snapshot = Snapshot { probes: self.probes.clone(), ..snapshot }.with_dc(dc, self.taken);
        Snapshot {
            scope: Scope::Part(xml::digest_v2(&seen, Escaping::Modern)),
            cib: Some(seen),
            schedulable: Some(schedulable),
            number: self.number,
            place: self.place,
            is_pacemaker: self.is_pacemaker,
            ..snapshot
        }
    }

    /// Returns the configuration version, `admin_epoch.epoch`.
    pub fn version(&self) -> String {
        let number = |name| self.cib.as_ref().and_then(|cib| cib.attr(name)).unwrap_or("0");
        format!("{}.{}", number("admin_epoch"), number("epoch"))
    }

    /// Serializes the update from `before`; `None` if a client would see no difference.
    pub fn change_since(&self, before: &Snapshot, revision: &str) -> Option<String> {
        let difference = Difference::between(before.items(), self.items());
        let is_same =
            difference.is_empty() && before.trouble == self.trouble && before.version() == self.version();
        (!is_same).then(|| self.serialize(revision, difference))
    }

    /// Serializes the full state.
    pub fn to_json(&self, revision: &str) -> String {
        self.serialize(revision, State::of(self.items()))
    }

    fn serialize(&self, revision: &str, content: impl serde::Serialize) -> String {
        let (taken, configuration, trouble) = (self.taken.secs, self.version(), self.trouble.as_deref());
        serde_json::to_string(&Update { revision, taken, configuration, trouble, content })
            .unwrap_or_default()
    }
}

/// Returns the fencing of the nodes in `seen`, without other nodes' names, and without the texts: they name resources and
/// devices.
fn readable_fencing(history: &[HistoryEntry], seen: &Element) -> Vec<HistoryEntry> {
    let sections = [seen.descend(&["configuration", "nodes"]), seen.child("status")];
    let nodes: BTreeSet<&str> = sections
        .into_iter()
        .flatten()
        .flat_map(Element::elements)
        .filter_map(|node| node.attr("uname"))
        .collect();
    let readable = |mut entry: HistoryEntry| {
        (entry.reason, entry.result.reason, entry.result.output) = (None, None, None);
        entry.delegate.take_if(|node| !nodes.contains(node.as_str()));
        if !nodes.contains(entry.origin.as_str()) {
            entry.origin.clear();
        }
        entry
    };
    history.iter().filter(|entry| nodes.contains(entry.target.as_str())).cloned().map(readable).collect()
}

/// Adds the root attributes and empty sections that make an ACL-filtered view a valid CIB.
fn framed(mut seen: Element, whole: &Element) -> Element {
    for name in ["validate-with", "admin_epoch", "epoch", "num_updates", "have-quorum", "dc-uuid"] {
        seen.set_attr_opt(name, whole.attr(name));
    }
    for section in ["crm_config", "nodes", "resources", "constraints"] {
        seen.child_or_insert("configuration").child_or_insert(section);
    }
    seen.child_or_insert("status");
    seen
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    fn cib(resource: &str) -> Element {
        let text = format!(
            "<cib validate-with='pacemaker-4.0' admin_epoch='1' epoch='7' num_updates='0'><configuration><crm_config/><nodes>\
             <node id='1' uname='n1'/></nodes><resources><primitive id='{resource}' class='ocf' provider='p' type='t'/>\
             </resources><constraints/></configuration><status/></cib>"
        );
        xml::parse(&text).unwrap()
    }

    #[test]
    fn a_state_has_its_elements_by_name() {
        let snapshot = Snapshot::of(cib("vip"), WallTime::from_secs(9), None, None);
        let json: serde_json::Value = serde_json::from_str(&snapshot.to_json("a-1")).unwrap();
        assert_eq!(json["revision"], "a-1");
        assert_eq!(json["configuration"], "1.7");
        assert_eq!(json["trouble"], serde_json::Value::Null);
        assert_eq!(json["state"]["resource"]["vip"]["role"], "Stopped");
        assert_eq!(json["state"]["node"]["n1"]["online"], false);
        assert_eq!(json["state"]["summary"]["current_dc"]["present"], false);
    }

    #[test]
    fn a_file_without_status_says_so_first() {
        let title = |snapshot: Snapshot| {
            let json: serde_json::Value = serde_json::from_str(&snapshot.to_json("")).unwrap();
            json["state"]["summary"]["verdict"]["title"].as_str().unwrap().to_owned()
        };
        let (mut cib, now) = (cib("vip"), WallTime::from_secs(9));
        assert_eq!(title(Snapshot::of_file(cib.clone(), now)), "This CIB has no status");
        assert!(!title(Snapshot::of(cib.clone(), now, None, None)).contains("no status"));
        cib_client::status::assume_online(&mut cib);
        assert!(!title(Snapshot::of_file(cib, now)).contains("no status"));
    }

    #[test]
    fn names_stay_text() {
        let name = "x&lt;script&gt;&quot;&#10;}";
        let mut snapshot = Snapshot::of(cib(name), WallTime::from_secs(9), None, None);
        snapshot.trouble = Some("\"\n</script>".into());
        let json: serde_json::Value = serde_json::from_str(&snapshot.to_json("\"")).unwrap();
        assert_eq!(json["state"]["resource"]["x<script>\"\n}"]["id"], "x<script>\"\n}");
        assert_eq!(json["trouble"], "\"\n</script>");
    }

    #[test]
    fn who_may_see_nothing_is_told_so() {
        let mut cib = cib("vip");
        let acls = "<acls><acl_target id='ann'/></acls>";
        let options = "<cluster_property_set id='o'><nvpair id='a' name='enable-acl' value='true'/></cluster_property_set>";
        let configuration = cib.child_mut("configuration").unwrap();
        configuration.push(xml::parse(acls).unwrap());
        configuration.child_mut("crm_config").unwrap().push(xml::parse(options).unwrap());
        let snapshot = Snapshot::of(cib, WallTime::from_secs(9), None, None);
        let seen = snapshot.for_user("ann");
        assert!(seen.items().is_empty() && seen.cib.is_none());
        assert!(seen.trouble.unwrap().contains("ann has no read access"));
        assert_eq!(snapshot.for_user("root").items(), snapshot.items());
    }

    #[test]
    fn who_may_see_a_part_sees_that_part() {
        let mut cib = cib("vip");
        let acls = "<acls><acl_role id='r'><acl_permission id='p' kind='read' xpath='/cib/configuration/nodes'/></acl_role>\
                    <acl_target id='ann'><role id='r'/></acl_target></acls>";
        let options = "<cluster_property_set id='o'><nvpair id='a' name='enable-acl' value='true'/></cluster_property_set>";
        let configuration = cib.child_mut("configuration").unwrap();
        configuration.push(xml::parse(acls).unwrap());
        configuration.child_mut("crm_config").unwrap().push(xml::parse(options).unwrap());
        let seen = Snapshot::of(cib, WallTime::from_secs(9), None, None).for_user("ann");
        assert_eq!((seen.trouble.as_deref(), seen.version().as_str()), (None, "1.7"));
        let has = |section: &str| seen.items().keys().any(|(known, _)| known == section);
        assert!(has("node") && !has("resource"));
    }

    #[test]
    fn a_constraint_on_a_hidden_resource_is_shown_but_not_scheduled() {
        let mut cib = cib("vip").with_attr("validate-with", "pacemaker-3.9");
        let acls = "<acls><acl_role id='r'><acl_permission id='p' kind='read' xpath='/cib'/>\
                    <acl_permission id='q' kind='deny' reference='vip'/></acl_role>\
                    <acl_target id='ann'><role id='r'/></acl_target></acls>";
        let options = "<cluster_property_set id='o'><nvpair id='a' name='enable-acl' value='true'/></cluster_property_set>";
        let location = "<rsc_location id='l' rsc='vip' node='n1' score='1'/>";
        let configuration = cib.child_mut("configuration").unwrap();
        configuration.push(xml::parse(acls).unwrap());
        configuration.child_mut("crm_config").unwrap().push(xml::parse(options).unwrap());
        configuration.child_mut("constraints").unwrap().push(xml::parse(location).unwrap());
        let seen = Snapshot::of(cib, WallTime::from_secs(9), None, None).for_user("ann");
        assert_eq!(seen.trouble, None);
        let has_location = |cib: Option<Element>| cib.unwrap().descendants().any(|it| it.id() == Some("l"));
        assert!(has_location(seen.cib) && !has_location(seen.schedulable));
    }

    #[test]
    fn the_fencing_history_of_a_view_names_nothing_hidden() {
        let entry = |target: &str| HistoryEntry {
            remote_op: None,
            target: target.into(),
            action: "off".into(),
            origin: "hidden-origin".into(),
            delegate: Some("hidden-delegate".into()),
            client_name: None,
            reason: Some("hidden-resource failed there".into()),
            completed: WallTime::from_secs(7),
            state: messages::fencer::OpState::Failed,
            result: messages::fencer::ActionResult {
                reason: Some("hidden-device".into()),
                ..messages::fencer::ActionResult::ok()
            },
        };
        let whole = Snapshot::of(
            cib("vip"),
            WallTime::from_secs(9),
            None,
            Some(vec![entry("n1"), entry("hidden-node")]),
        );
        let view = whole.with_view(cib("vip"), &cib("vip"));
        assert!(whole.to_json("").contains("hidden-") && !view.to_json("").contains("hidden-"));
        assert_eq!(view.fencing.map(|history| history.len()), Some(1));
    }
}
