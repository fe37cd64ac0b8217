// SPDX-License-Identifier: GPL-2.0-or-later
//! The agent and the parameters that each service was started with. An agent that is called with others does not see the service,
//! and its stop leaves it running.

use super::{Machines, What};
use agents::Standard;
use execd::core::Run;
use messages::execd::{Agent, Parameters};
use model::{Instant, OcfCode};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Definition(Agent, Parameters);

impl Definition {
    fn of(run: &Run) -> Definition {
        let has_parameters = Standard::named(&run.agent.class).is_none_or(Standard::has_parameters);
        let own = run.parameters.iter().filter(|(name, _)| has_parameters && model::is_digested(name));
        Definition(run.agent.clone(), own.map(|(name, value)| (name.clone(), value.clone())).collect())
    }
}

impl Machines {
    /// Notes what a call starts. Returns its exit code if it leaves a running service alone, because that has another definition.
    pub(super) fn result_beside(&mut self, at: Instant, node: &str, run: &Run) -> Option<OcfCode> {
        let (is_active, called) = (self.role_on(&run.resource, node).is_some(), Definition::of(run));
        let started = self.definitions.entry((node.to_owned(), run.resource.clone())).or_default();
        if !is_active {
            if run.action == "start" {
                *started = vec![called];
            }
            return None;
        }
        // Whoever has started it by hand has followed the configuration.
        if started.is_empty() {
            started.push(called.clone());
        }
        let is_its_own = started.contains(&called);
        match run.action.as_str() {
            "stop" if !is_its_own || started.len() > 1 => {
                started.retain(|other| *other != called);
                Some(OcfCode::OK)
            }
            "notify" => None,
            _ if is_its_own => None,
            "start" => {
                started.push(called);
                self.fact(at, node, What::Started(run.resource.clone()));
                Some(OcfCode::OK)
            }
            _ => Some(OcfCode::NOT_RUNNING),
        }
    }
}
