// SPDX-License-Identifier: GPL-2.0-or-later
//! Parses `vote` and `no-vote` messages.

use messages::controller::Envelope;
use model::FeatureSet;
use std::fmt;
use std::time::Duration;

/// The two election messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum VoteKind {
    /// `vote`: the sender is a candidate.
    Vote,
    /// `no-vote`: the sender concedes to the round's owner.
    NoVote,
}

impl VoteKind {
    /// The message's `crm_task`.
    pub(crate) const fn task(self) -> &'static str {
        match self {
            VoteKind::Vote => "vote",
            VoteKind::NoVote => "no-vote",
        }
    }
}

impl fmt::Display for VoteKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.task())
    }
}

/// The contents of an election message.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Vote {
    pub kind: VoteKind,
    /// The ID of the node that started the round.
    pub owner: String,
    /// The number of the owner's round.
    pub round: u64,
    /// The sender's feature set.
    pub version: FeatureSet,
    /// The sender's CPU time; `None` in a no-vote.
    pub age: Option<Duration>,
}

/// The reason why a message is not a valid election message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VoteError {
    /// The task is neither `vote` nor `no-vote`.
    #[error("'{0}' is not a known election op (expected vote or no-vote)")]
    UnknownTask(String),
    /// A required attribute is missing or malformed.
    #[error("'{0}' is missing or invalid")]
    Invalid(&'static str),
}

impl Vote {
    /// Parses a message.
    pub fn read(message: &Envelope) -> Result<Vote, VoteError> {
        let number = |name| {
            let value = message.extra(name).and_then(|text| text.parse::<u64>().ok());
            value.ok_or(VoteError::Invalid(name))
        };
        let (kind, age) = match message.task.as_str() {
            "vote" => {
                let (secs, micros) = (number("election-age-sec")?, number("election-age-nano-sec")?);
                let age = Duration::from_secs(secs).saturating_add(Duration::from_micros(micros));
                (VoteKind::Vote, Some(age))
            }
            "no-vote" => (VoteKind::NoVote, None),
            other => return Err(VoteError::UnknownTask(other.to_owned())),
        };
        let owner = message.extra("election-owner").ok_or(VoteError::Invalid("election-owner"))?;
        let version = message.version.as_deref().and_then(|text| text.parse().ok());
        Ok(Vote {
            kind,
            owner: owner.to_owned(),
            round: number("election-id")?,
            version: version.ok_or(VoteError::Invalid("version"))?,
            age,
        })
    }
}
