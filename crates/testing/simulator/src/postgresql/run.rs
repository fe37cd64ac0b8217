// SPDX-License-Identifier: GPL-2.0-or-later
//! A world in motion, and the story of what happens in it.

use super::node::{Node, name};
use super::{Action, Id, World};
use replication::{Log, Members, Record, State, Step};

pub struct Run {
    pub world: World,
    /// One line for each action that had an effect; `None` if nobody reads it.
    pub story: Option<Vec<String>>,
}

impl Run {
    pub const fn new(world: World) -> Run {
        Run { world, story: None }
    }

    /// Returns whether the action was enabled. None is after a violation.
    pub fn apply(&mut self, action: Action) -> bool {
        if self.world.violation().is_some() {
            return false;
        }
        if let Action::Recover(seed) = action {
            self.tell(|_| "The faults end.".to_owned());
            self.recover(seed);
            return true;
        }
        if let Action::Ordeal(seed) = action {
            self.tell(|_| "Faults begin that spare enough members.".to_owned());
            return self.ordeal(seed);
        }
        let is_applied = self.world.apply(action);
        if is_applied {
            self.tell(|world| match action {
                Action::Decide(id) | Action::DecideBlind(id) => format!("{action:?}: {}", world.describe(id)),
                Action::Receive(id) | Action::Write(id) | Action::Advance(id) | Action::EndJob(id) => {
                    format!("{action:?}: {}", log(world.node(id)))
                }
                _ => format!("{action:?}"),
            });
        }
        is_applied
    }

    fn tell(&mut self, line: impl FnOnce(&World) -> String) {
        if let Some(story) = &mut self.story {
            story.push(line(&self.world));
        }
    }
}

impl World {
    pub(super) fn describe(&self, id: Id) -> String {
        let node = self.node(id);
        let state = node.report.as_ref().map_or("no report".to_owned(), |report| {
            let vote = if report.has_vote { "" } else { " without a vote" };
            let vote = report.ailment.as_ref().map_or(vote.to_owned(), |it| format!("{vote} with {it:?}"));
            match &report.state {
                State::Primary(primary) => format!("Primary({:?}){vote}", primary.stage),
                state => format!("{state:?}{vote}"),
            }
        });
        let step = match &node.worker.step {
            Some(Step::Store(new)) => format!(", stores {}", record(new)),
            Some(Step::Configure(settings)) => format!(", configures {:?}", settings.source),
            Some(Step::Start(_)) => ", starts".to_owned(),
            Some(step) => format!(", {step:?}"),
            None => String::new(),
        };
        let mandate =
            node.mandate.map(|it| format!(" ({:?} {}.{})", it.claim, it.pair.timeline, it.pair.version));
        format!("{}{} at {} is {state}{step}", name(id), mandate.unwrap_or_default(), log(node))
    }
}

fn log(node: &Node) -> String {
    let Some(Log { end, forks }) = node.wal().map(|wal| wal.log()) else { return "no data".to_owned() };
    let points = forks.iter().chain([&end]).map(|point| format!("{}:{}", point.timeline, point.lsn.0));
    points.collect::<Vec<_>>().join(" ")
}

fn record(Record { members, reserved, floor, pledge, condition, .. }: &Record) -> String {
    let Members { era, timeline, version, names, is_pair } = members;
    let pledge =
        pledge.as_ref().map_or("none".to_owned(), |it| format!("{} for {}", it.timeline, it.candidate));
    let (era, kind) = (era.number, if *is_pair { "the pair " } else { "" });
    format!(
        "{condition:?}, {kind}{names:?} of {era}.{timeline}.{version}, reserved {reserved}, floor {floor}, pledge {pledge}"
    )
}
