// SPDX-License-Identifier: GPL-2.0-or-later
//! Recommended timeouts and intervals from the meta-data of locally installed agents. If an agent lists an action more
//! than once, the smallest values apply.

use ::advice::lint::{AgentName, AgentRecommendations, Recommendation};
use agents::{Catalogue, Description, Finder, Standard};
use model::Interval;
use std::collections::BTreeSet;

/// Collects the recommendations, skipping agents that are missing or return no meta-data.
pub(super) fn advice(names: BTreeSet<AgentName>) -> AgentRecommendations {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let Ok(runtime) = runtime else { return AgentRecommendations::new() };
    let catalogue = Catalogue::new(Finder::from_environment());
    let describe = |(class, provider, agent): &AgentName| {
        let standard = Standard::named(class)?;
        runtime.block_on(catalogue.agent(standard, provider.as_deref().unwrap_or_default(), agent)).ok()
    };
    let known = names.into_iter().filter_map(|name| describe(&name).map(|agent| (name, advised(&agent))));
    known.collect()
}

fn advised(agent: &Description) -> Vec<Recommendation> {
    let ms = |span: Option<Interval>| span.and_then(|span| i64::try_from(span.as_ms()).ok());
    let mut all: Vec<Recommendation> = Vec::new();
    for action in &agent.actions {
        let (timeout_ms, interval_ms) = (ms(action.timeout), ms(action.interval).filter(|&ms| ms > 0));
        match all.iter_mut().find(|known| known.action == action.name) {
            Some(known) => {
                known.timeout_ms = known.timeout_ms.min(timeout_ms);
                known.interval_ms = known.interval_ms.min(interval_ms);
            }
            None => all.push(Recommendation { action: action.name.clone(), timeout_ms, interval_ms }),
        }
    }
    all
}
