// SPDX-License-Identifier: GPL-2.0-or-later
//! Tells administrators how this node stands with its witness.

use super::{Action, Arbiter, Company, Concession};
use model::Level;
use model::witness::{Condition, Report, Verdict};

/// Limits what a witness can put into the CIB.
const ERROR_CHARS_MAX: usize = 200;

impl Arbiter {
    /// Returns `None` if the node neither has a witness nor is to have one.
    pub fn report(&self) -> Option<Report> {
        let error = self
            .contact
            .error()
            .unwrap_or_default()
            .chars()
            .filter(|it| !it.is_control())
            .take(ERROR_CHARS_MAX)
            .collect();
        Some(Report {
            condition: self.condition()?,
            place: self.protocol.pact().map_or(0, |pact| pact.place.id()),
            error,
        })
    }

    fn condition(&self) -> Option<Condition> {
        let Some(pact) = self.protocol.pact() else {
            self.situation.as_ref()?.wanted.as_ref()?;
            return Some(if self.company == Company::Unfit { Condition::Unfit } else { Condition::Pairing });
        };
        let trouble = match self.contact.error() {
            Some(_) => Some(Condition::Unreachable),
            None => self.protocol.sees_damage().then_some(Condition::Damaged),
        };
        let holder = self.protocol.record().map(|record| record.holder);
        let Company::Alone { is_quorate, .. } = self.company else {
            let is_agreed =
                [pact.bound, pact.granted] == [Concession::Nothing; 2] && !pact.holds && self.is_whole();
            // The record is read again after each renewal, and the node is no less ready meanwhile.
            let is_free = holder
                .map_or(matches!(self.logged, Some(Condition::Ready | Condition::Slow)), |holder| {
                    holder.is_none()
                });
            return Some(match trouble {
                _ if self.is_disk_failing => Condition::Unsaved,
                _ if !self.is_whole() && self.protocol.verdict() == Some(Verdict::Won) => Condition::Holding,
                Some(trouble) => trouble,
                None if is_agreed && is_free && self.contact.is_slow() => Condition::Slow,
                None if is_agreed && is_free => Condition::Ready,
                None => Condition::Pairing,
            });
        };
        Some(match self.protocol.verdict() {
            Some(Verdict::Won) => Condition::Holding,
            Some(Verdict::Contested) if is_quorate => Condition::Contesting,
            _ if pact.bound == Concession::Yield || holder == Some(Some(pact.peer)) => Condition::Outrun,
            Some(Verdict::Contested | Verdict::Lost) => Condition::Unproven,
            None => trouble.unwrap_or(Condition::Pairing),
        })
    }

    pub(super) fn log_change(&mut self) -> Option<Action> {
        let report = self.report();
        let condition = report.as_ref().map(|report| report.condition);
        if std::mem::replace(&mut self.logged, condition) == condition {
            return None;
        }
        let Some(Report { condition, error, .. }) = report else {
            return Some(Action::Log(Level::Notice, "This node has no witness any more".to_owned()));
        };
        let (level, text) = match condition {
            Condition::Ready => (Level::Notice, "The witness is ready to decide a split".to_owned()),
            Condition::Slow => {
                (Level::Warning, "The witness is slow: a split will take longer to decide".to_owned())
            }
            Condition::Pairing => (Level::Info, "Waiting for the other node or the witness".to_owned()),
            Condition::Unreachable => (Level::Warning, format!("Cannot use the witness: {error}")),
            Condition::Damaged => (Level::Warning, "The witness's record is missing or outdated".to_owned()),
            Condition::Unsaved => (Level::Warning, "The pact does not reach this node's disk".to_owned()),
            Condition::Holding => (
                Level::Notice,
                "This node goes on without the other, and needs no witness until it reboots".to_owned(),
            ),
            Condition::Outrun => (Level::Warning, "The other node has gone on without this one".to_owned()),
            Condition::Unproven => {
                (Level::Warning, "The witness cannot show that the other node has not gone on".to_owned())
            }
            Condition::Contesting => (
                Level::Warning,
                "Going on without the witness: only a fence device parts the nodes".to_owned(),
            ),
            Condition::Unfit => {
                (Level::Warning, "The witness is idle: it needs two nodes, and no quorum device".to_owned())
            }
        };
        Some(Action::Log(level, text))
    }
}
