// SPDX-License-Identifier: GPL-2.0-or-later
//! Converts `#health` node attributes into location scores (Pacemaker Explained, "Tracking Node Health").

use super::StatusReader;
use crate::parse::parse_score;
use crate::{Discovery, Location};
use model::options::{cluster as option, meta};
use model::{Role, Score};

impl StatusReader<'_> {
    fn health_score(&self, value: &str) -> Option<Score> {
        let [red, yellow, green] = match option::NODE_HEALTH_STRATEGY.text(&self.cluster.options) {
            "migrate-on-red" => [Score::MINUS_INFINITY, Score::ZERO, Score::ZERO],
            "only-green" => [Score::MINUS_INFINITY, Score::MINUS_INFINITY, Score::ZERO],
            _ => [option::NODE_HEALTH_RED, option::NODE_HEALTH_YELLOW, option::NODE_HEALTH_GREEN]
                .map(|key| key.get(&self.cluster.options)),
        };
        match value.to_ascii_lowercase().as_str() {
            "red" => Some(red),
            "yellow" => Some(yellow),
            "green" => Some(green),
            _ => parse_score(value),
        }
    }

    /// Turns node health into location constraints.
    pub(crate) fn apply_node_health(&mut self) {
        let strategy = option::NODE_HEALTH_STRATEGY.text(&self.cluster.options).to_owned();
        if strategy == "none" {
            return;
        }
        let base = if strategy == "progressive" {
            option::NODE_HEALTH_BASE.get(&self.cluster.options)
        } else {
            Score::ZERO
        };
        for node in self.cluster.node_ids() {
            let attributes = self.cluster.node(node).attributes.iter();
            let values = attributes.filter(|(name, _)| name.starts_with("#health"));
            let health =
                values.filter_map(|(_, value)| self.health_score(value)).fold(base, |sum, score| score + sum);
            self.status.node_mut(node).health = health.value();
            if health == Score::ZERO {
                continue;
            }
            for resource in self.cluster.top.clone() {
                let values = &self.cluster.resource(resource).meta;
                if health < Score::ZERO && meta::ALLOW_UNHEALTHY_NODES.get(values) {
                    continue;
                }
                self.cluster.locations.push(Location {
                    id: strategy.clone(),
                    constraint: None,
                    resource,
                    role: Role::Unknown,
                    nodes: vec![(node, health)],
                    discovery: Discovery::Always,
                });
            }
        }
    }
}
