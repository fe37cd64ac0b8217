// SPDX-License-Identifier: GPL-2.0-or-later
//! The wording of each wait, and its form in XML and JSON.

use crate::progress::ask::ANSWER_TIMEOUT;
use crate::records;
use advice::failure::one_line;
use messages::activity::{Action, Attempt, Fencing, Wait};
use model::Interval;
use std::fmt;
use std::time::Duration;

/// One statement about the cluster's progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Line {
    Wait(Wait),
    /// The number of waits that are not listed.
    More(usize),
    /// The DC is idle although this many actions are due. With `is_restricted`, they may be an effect of ACLs.
    Idle {
        due: usize,
        recheck_in: Option<Duration>,
        is_restricted: bool,
    },
    /// The request to the DC has timed out.
    NoAnswer,
}

/// Formats a duration in whole seconds.
fn span(span: Duration) -> String {
    Interval::from_secs(span.as_secs()).readable()
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

impl Line {
    /// Returns the name used in reports.
    pub const fn kind(&self) -> &'static str {
        match self {
            Line::Wait(Wait::Election) => "election",
            Line::Wait(Wait::Quorum | Wait::QuorumReport) => "quorum",
            Line::Wait(Wait::Daemon { .. }) => "daemon",
            Line::Wait(Wait::Fencing(Fencing { attempt: Attempt::GivenUp, .. })) => "fencing-given-up",
            Line::Wait(Wait::Fencing(_)) => "fencing",
            Line::Wait(Wait::Join { .. } | Wait::Grace { .. }) => "join",
            Line::Wait(Wait::Action(_)) => "action",
            Line::Wait(Wait::Scheduler { .. }) => "scheduler",
            Line::Wait(Wait::Unanswered { .. }) => "scheduler-unanswered",
            Line::More(_) => "hidden",
            Line::Idle { .. } => "idle",
            Line::NoAnswer => "controller",
        }
    }

    /// Whether the wait may need an administrator. The others are part of normal operation.
    pub const fn is_fault(&self) -> bool {
        match self {
            Line::Wait(Wait::Fencing(fencing)) => fencing.failures > 0,
            Line::Wait(Wait::Quorum | Wait::Daemon { .. } | Wait::Unanswered { .. })
            | Line::Idle { .. }
            | Line::NoAnswer => true,
            Line::Wait(_) | Line::More(_) => false,
        }
    }

    /// Returns the statement, which stays the same while the wait lasts.
    pub fn title(&self) -> String {
        let what = match self {
            Line::Wait(Wait::Election) => "the election of a DC".to_owned(),
            Line::Wait(Wait::Quorum) => "quorum".to_owned(),
            Line::Wait(Wait::QuorumReport) => "Corosync to report quorum".to_owned(),
            Line::Wait(Wait::Daemon { name }) => format!("the DC's {name}"),
            Line::Wait(Wait::Fencing(Fencing { node, is_unfencing, attempt, .. })) => {
                let what = format!("{}fencing of {node}", if *is_unfencing { "un" } else { "" });
                if *attempt == Attempt::GivenUp {
                    return one_line(&format!("The DC has given up on {what}"));
                }
                what
            }
            Line::Wait(Wait::Join { node } | Wait::Grace { node, .. }) => format!("{node} to join"),
            Line::Wait(Wait::Action(Action { resource: Some(id), task, node, .. })) => {
                format!("{task} of {id} on {node}")
            }
            Line::Wait(Wait::Action(Action { resource: None, task, node, .. })) => {
                format!("{task} on {node}")
            }
            Line::Wait(Wait::Scheduler { .. }) => "the scheduler".to_owned(),
            Line::Wait(Wait::Unanswered { .. }) => {
                return "The DC gets no plan from its scheduler".to_owned();
            }
            Line::More(count) => format!("{} not shown", counted(*count, "item")),
            Line::Idle { due: 1, .. } => return "The DC is idle although 1 action is due".to_owned(),
            Line::Idle { due, .. } => return format!("The DC is idle although {due} actions are due"),
            Line::NoAnswer => return "The DC does not answer".to_owned(),
        };
        one_line(&format!("Waiting for {what}"))
    }

    /// Returns the times, errors and remedies; empty if there are none.
    pub fn details(&self) -> String {
        let mut parts: Vec<String> = Vec::new();
        match self {
            Line::Wait(Wait::Quorum) => parts.push("too few nodes are in the partition".into()),
            Line::Wait(Wait::QuorumReport) => {
                parts.push("a quorum device can delay this by 30s or more".into())
            }
            Line::Wait(Wait::Daemon { .. }) => parts.push("the controller has no connection to it".into()),
            Line::Wait(Wait::Unanswered { age, lost }) => {
                parts.push(format!("no answer for {}, and nothing is recovered meanwhile", span(*age)));
                parts.extend(
                    (*lost > 0).then(|| {
                        format!("the connection broke during {}", counted(*lost as usize, "request"))
                    }),
                );
                parts.push("the CIB or the plan may be too large, see the DC's log".into());
            }
            Line::Wait(Wait::Fencing(fencing)) => parts = fencing_details(fencing),
            Line::Wait(Wait::Grace { left, .. }) => {
                parts.push(format!("it has {} left to appear", span(*left)))
            }
            Line::Wait(Wait::Action(action)) => {
                parts.extend(action.age.map(|age| format!("running for {}", span(age))));
                parts.extend(action.timeout.map(|timeout| format!("timeout {}", span(timeout))));
            }
            Line::Wait(Wait::Scheduler { backoff: Some(_) }) => {
                parts.push("actions keep failing, so the DC pauses between transitions".into());
            }
            Line::Idle { recheck_in, is_restricted, .. } => {
                parts.extend(
                    is_restricted.then(|| "they may only seem due because ACLs hide part of the CIB".into()),
                );
                parts.push(match recheck_in {
                    Some(left) => format!("it runs the scheduler in {}, or at the next change", span(*left)),
                    None => "it runs the scheduler at the next change".into(),
                });
            }
            Line::NoAnswer => parts.push(format!("no reply within {}", span(ANSWER_TIMEOUT))),
            Line::Wait(Wait::Election | Wait::Join { .. } | Wait::Scheduler { backoff: None })
            | Line::More(_) => {}
        }
        parts.join("; ")
    }

    pub fn record(&self) -> records::Wait {
        let secs = |span: Option<Duration>| span.map(|span| span.as_secs());
        let mut it = records::Wait {
            kind: self.kind(),
            title: self.title(),
            text: self.details(),
            ..Default::default()
        };
        let Line::Wait(wait) = self else { return it };
        it.node = wait.node().map(str::to_owned);
        if let Wait::Action(action) = wait {
            (it.resource, it.task) = (action.resource.clone(), Some(action.task.clone()));
            (it.age_s, it.timeout_s) = (secs(action.age), secs(action.timeout));
        } else if let Wait::Fencing(fencing) = wait {
            (it.failures, it.error) = (Some(fencing.failures), fencing.last_error.as_deref().map(one_line));
            match fencing.attempt {
                Attempt::InProgress { age } => it.age_s = secs(age),
                Attempt::After(left) => it.next_try_s = Some(left.as_secs()),
                Attempt::GivenUp | Attempt::Unknown => {}
            }
        }
        it
    }
}

fn fencing_details(fencing: &Fencing) -> Vec<String> {
    let mut parts = Vec::new();
    if let Some(error) = &fencing.last_error {
        let attempts = counted(fencing.failures as usize, "attempt");
        parts.push(format!("{attempts} failed, last error: {}", one_line(error)));
    }
    match fencing.attempt {
        Attempt::InProgress { age: Some(age) } => {
            parts.push(format!("an attempt has been running for {}", span(age)))
        }
        Attempt::InProgress { age: None } => parts.push("an attempt is running".into()),
        Attempt::After(left) => parts.push(format!("next try in {}", span(left))),
        Attempt::GivenUp => parts.push("no retry before the next change or cluster-recheck-interval".into()),
        Attempt::Unknown => {}
    }
    parts
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.details() {
            details if details.is_empty() => f.write_str(&self.title()),
            details => write!(f, "{}: {details}", self.title()),
        }
    }
}
