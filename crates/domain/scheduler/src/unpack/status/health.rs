// SPDX-License-Identifier: GPL-2.0-or-later
//! HEAD

use super::StatusReader;
use crate::notation::{is_true, parse_score};
use crate::{Discovery, Location};
use model::{Role, Score};

impl StatusReader<'_> {
    fn health_score(&self, value: &str) -> Option<Score> {
        let option = |name: &str| parse_score(self.cluster.option(name)).unwrap_or_default();
        let [red, yellow, green] = match self.cluster.option("node-health-strategy") {
            "migrate-on-red" => [Score::MINUS_INFINITY, Score::ZERO, Score::ZERO],
            "only-green" => [Score::MINUS_INFINITY, Score::MINUS_INFINITY, Score::ZERO],
            _ => ["red", "yellow", "green"].map(|colour| option(&format!("node-health-{colour}"))),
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
        let strategy = self.cluster.option("node-health-strategy").to_owned();
        if strategy == "none" {
            return;
        }
        let base = if strategy == "progressive" {
            parse_score(self.cluster.option("node-health-base")).unwrap_or_default()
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
                let allow = self.cluster.resource(resource).meta.get("allow-unhealthy-nodes");
                if health < Score::ZERO && is_true(allow.map(|v| &**v)) {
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
