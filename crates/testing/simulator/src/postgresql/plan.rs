// SPDX-License-Identifier: GPL-2.0-or-later
//! A sequence of actions that can be repeated, minimized and told.

use super::{Action, Run, Setup, World};
use crate::checks::Violation;

#[derive(Clone, Debug)]
pub struct Plan {
    pub setup: Setup,
    pub actions: Vec<Action>,
}

impl Plan {
    fn play(&self, story: Option<Vec<String>>) -> Run {
        let mut run = Run { world: World::new(self.setup), story };
        for &action in &self.actions {
            run.apply(action);
        }
        run
    }

    pub fn violation(&self) -> Option<Violation> {
        self.play(None).world.violation()
    }

    /// Returns one line for each action that has an effect, and one for the violation.
    pub fn story(&self) -> Vec<String> {
        let Run { world, story } = self.play(Some(vec![format!("{:?}", self.setup)]));
        story.into_iter().flatten().chain(world.violation().as_ref().map(Violation::to_string)).collect()
    }

    /// Removes actions while the same check fails.
    pub fn shrink(mut self) -> Plan {
        let check = |plan: &Plan| plan.violation().map(|violation| violation.check);
        let failed = check(&self);
        loop {
            let count = self.actions.len();
            let mut size = count.div_ceil(2);
            while size > 0 {
                let mut from = 0;
                while from < self.actions.len() {
                    let mut shorter = self.clone();
                    shorter.actions.drain(from..(from + size).min(self.actions.len()));
                    if check(&shorter) == failed { self = shorter } else { from += size }
                }
                size /= 2;
            }
            if self.actions.len() == count {
                return self;
            }
        }
    }
}
