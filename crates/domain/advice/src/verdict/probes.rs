// SPDX-License-Identifier: GPL-2.0-or-later
//! Adds to a verdict what the CIB does not show: Corosync's links and votes, and the answers about replicated services.

use super::{Concern, Kind, Subject, Verdict};
use crate::replicated::{Answer, Question};
use crate::risks::{Hazard, Risk, quorum};
use model::NodeName;
use scheduler::Cluster;
use std::collections::BTreeMap;

/// The link that carries the traffic while `systole cluster address` makes another anew. It is the last that Corosync has.
pub const SPARE_LINK: u8 = 7;

/// The answers of programs outside the cluster manager. The default is that none was asked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Probes {
    pub links: Links,
    /// `None` if Corosync was not asked or has not answered, which `links` then shows.
    pub quorum: Option<QuorumRule>,
    /// Corosync runs, but has not delivered a message to all members in time.
    pub is_undelivered: bool,
    /// The numbers of the configured links.
    pub configured_links: Vec<u8>,
    pub answers: BTreeMap<Question, Answer>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Links {
    #[default]
    NotAsked,
    Unknown(String),
    /// The local node's links to members that are down; empty if all are up.
    Known(Vec<DeadLink>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLink {
    pub number: u8,
    /// `None` for a whole ring of Corosync 2.
    pub peer: Option<String>,
}

/// The settings by which Corosync gives a partition quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuorumRule {
    /// The votes of all listed nodes, and those that a quorum device casts.
    pub total: u32,
    /// The votes that quorum needs now, or after a start of Corosync if those are fewer.
    pub needed: u32,
    /// A node that has started has no quorum until it has seen all others.
    pub waits_for_all: bool,
    /// The members for which a configured quorum device casts no vote.
    pub without_device: Vec<NodeName>,
}

impl QuorumRule {
    fn hazards(&self, shows_names: bool) -> impl Iterator<Item = Hazard> {
        let QuorumRule { total, needed, waits_for_all, .. } = *self;
        let split = (needed <= total / 2 && !waits_for_all).then(|| {
            Risk::SplitQuorum.about(Subject::Cluster, "two partitions can have quorum at once").with_detail(
                format!(
                    "it needs {needed} of {total} votes, so nodes that start while cut off fence the others; \
                 set wait_for_all in corosync.conf, or restore the expected votes"
                ),
            )
        });
        self.without_device
            .iter()
            .map(move |node| match shows_names {
                true => quorum::without_device(node),
                false => {
                    Risk::QuorumDevice.about(Subject::Cluster, "the quorum device casts no vote for a node")
                }
            })
            .chain(split)
    }
}

impl DeadLink {
    fn hazard(&self, shows_names: bool) -> Hazard {
        let peer =
            self.peer.as_ref().filter(|_| shows_names).map(|peer| format!(" to {peer}")).unwrap_or_default();
        Risk::DeadLink
            .about(Subject::Cluster, format!("Corosync's link {}{peer} is down", self.number))
            .with_detail("the cluster depends on the other links, if it has any")
    }
}

fn undelivered() -> Hazard {
    Risk::Undelivered.about(Subject::Cluster, "Corosync delivers no messages").with_detail(
        "this status may be out of date, and nothing can be recovered; if it lasts, check that the links pass large packets",
    )
}

/// A cluster that needs all links has that one too.
fn unfinished_address_change(configured: &[u8]) -> Option<Hazard> {
    (configured.contains(&SPARE_LINK) && configured.len() <= SPARE_LINK.into()).then(|| {
        Risk::SpareLink.about(Subject::Cluster, "a change of Corosync's addresses is not finished").with_detail(format!(
            "its link {SPARE_LINK} is still there; unless that command is running, repeat 'systole cluster address' as before"
        ))
    })
}

/// Returns the concerns that last until these questions are answered.
pub(super) fn unchecked(questions: impl Iterator<Item = Question>) -> impl Iterator<Item = Concern> {
    questions
        .filter_map(|question| Some(Concern { question: Some(question.clone()), ..question.judge(None)? }))
}

impl Verdict {
    /// Returns only the concerns about replication that no agent reports, with the answers of `probe`.
    pub fn of_replication(cluster: &Cluster, probe: impl FnOnce(Vec<Question>) -> Probes) -> Verdict {
        let verdict = Verdict::from_iter(unchecked(
            Question::all(cluster).filter(|it| !it.agent().reports_replication()),
        ));
        match verdict.questions() {
            questions if questions.is_empty() => verdict,
            questions => {
                verdict.with_probes(&Probes { answers: probe(questions).answers, ..Probes::default() })
            }
        }
    }

    /// Lists the questions whose answers [`Verdict::with_probes`] needs.
    pub fn questions(&self) -> Vec<Question> {
        self.concerns.iter().filter_map(|concern| concern.question.clone()).collect()
    }

    #[must_use]
    pub fn with_probes(self, probes: &Probes) -> Verdict {
        // Corosync names nodes that ACLs may hide.
        let shows_names = self.concerns.iter().all(|concern| concern.kind != Kind::Hidden);
        let mut found = Vec::from_iter(
            probes.quorum.iter().flat_map(|rule| rule.hazards(shows_names)).filter_map(Concern::of),
        );
        found.extend(probes.is_undelivered.then(undelivered).and_then(Concern::of));
        found.extend(unfinished_address_change(&probes.configured_links).and_then(Concern::of));
        match &probes.links {
            Links::NotAsked => {}
            Links::Unknown(why) => found.push(
                Concern::new(Kind::Unchecked, Subject::Cluster, "Corosync's links are not checked")
                    .with_detail(why),
            ),
            Links::Known(links) => {
                found.extend(links.iter().filter_map(|it| Concern::of(it.hazard(shows_names))))
            }
        }
        let updated = |concern: Concern| match concern
            .question
            .as_ref()
            .and_then(|it| probes.answers.get_key_value(it))
        {
            Some((question, answer)) => question.judge(Some(answer)),
            None if concern.risk == Some(Risk::QuorumDevice) && probes.quorum.is_some() => None,
            None => Some(concern),
        };
        self.concerns.into_iter().filter_map(updated).chain(found).collect()
    }
}
