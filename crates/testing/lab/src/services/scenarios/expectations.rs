// SPDX-License-Identifier: GPL-2.0-or-later
//! The steps that wait for something, or check it.

use super::stage::{PACE, Stage};
use super::step::Role;
use crate::services::course::REFUSED;
use crate::services::database::{ADDRESS, MONITOR_INTERVAL_S};
use crate::services::restoration::ATTEMPT_INTERVAL;
use crate::tour::event::{self, Event};
use crate::{trace, wait};
use anyhow::{Context, Result, ensure};
use std::collections::BTreeSet;
use std::time::Duration;

/// The rows that `writes` waits for.
const ROWS: usize = 20;
/// The time in which each monitor has run.
const MONITORED: Duration = Duration::from_secs(MONITOR_INTERVAL_S + 2);
/// The exit code of `systole status` for a critical problem.
const CRITICAL: i32 = 2;

impl Stage {
    /// Returns the trace from an earlier length on.
    fn trace_since(&self, mark: usize) -> Result<String> {
        Ok(self.cluster.testbed.history()?.split_off(mark))
    }

    /// Returns the events of this scenario.
    pub fn events(&self) -> Result<Vec<Event>> {
        Ok(self.trace_since(self.scene.mark)?.lines().filter_map(event::parse).map(|it| it.event).collect())
    }

    fn rows_sent_since(&self, since: Duration) -> usize {
        self.cluster.client.acknowledged().iter().rev().take_while(|it| it.sent_at > since).count()
    }

    pub fn until_written(&mut self) -> Result<()> {
        let since = trace::now();
        wait::until("acknowledged rows", self.patience(), || Ok(self.rows_sent_since(since) >= ROWS))
    }

    pub fn until_failed_over(&mut self) -> Result<()> {
        self.until_written()?;
        let primary = self.primary()?;
        ensure!(primary != self.node(Role::P)?, "{primary} is still the primary");
        self.name_successor(primary)
    }

    fn name_successor(&mut self, node: String) -> Result<()> {
        let other = self.cluster.testbed.other(&[&node, &self.node(Role::P)?])?;
        let roles = &mut self.scene.roles;
        let former = roles.insert(Role::N, node);
        roles.extend(former.map(|former| (Role::F, former)).into_iter().chain([(Role::O, other)]));
        Ok(())
    }

    /// Also ends if the writes go on. The verdict knows whether they may.
    pub fn until_blocked(&mut self) -> Result<()> {
        let (since, silence) = (trace::now(), PACE.timeout * self.slowness);
        wait::until("the client's writes time out", self.patience(), || {
            let last = self.cluster.client.last().map_or(since, |last| last.at.max(since));
            Ok(trace::now() > last + silence || self.rows_sent_since(since) >= ROWS)
        })
    }

    pub fn until_reached(&mut self) -> Result<()> {
        let node = wait::retry(self.patience(), wait::POLL_INTERVAL, || {
            let trace = self.trace_since(self.scene.gate_mark)?;
            let node = trace.lines().find_map(|line| line.split_once(" gate ")?.0.rsplit(' ').next());
            let node = node.context("no node has reached the gate")?.to_owned();
            self.scene.gate_mark += trace.len();
            Ok(node)
        })?;
        self.name_successor(node)
    }

    /// Waits until the exit code and the text of `systole status` satisfy a condition.
    pub fn until_status(&mut self, limit: Duration, is_expected: impl Fn(i32, &str) -> bool) -> Result<()> {
        let witness = self.witness()?;
        wait::retry(limit, 2 * ATTEMPT_INTERVAL, || {
            let (code, text) = self.cluster.attempt(&witness, "systole status")?;
            ensure!(is_expected(code, &text), "systole status exits with {code}: {}", text.trim_end());
            Ok(())
        })
    }

    pub fn until_alarmed(&mut self) -> Result<()> {
        if self.judges_commands() {
            let alarmed = self.until_status(self.patience() / 2, |code, _| code != 0);
            self.scene.problems.extend(alarmed.err().map(|error| format!("no alarm: {error:#}")));
        } else {
            // The agent's next monitor may change the scores.
            self.cluster.testbed.rest(MONITORED * self.slowness, self.patience())?;
        }
        Ok(())
    }

    /// `missing` are the nodes without which there is no proof.
    pub fn expect_no_promotion(&mut self, missing: &[String]) -> Result<()> {
        let (since, limit) = (trace::now(), self.patience());
        self.cluster.testbed.rest(MONITORED * self.slowness, limit)?;
        if self.rows_sent_since(since) > 0 || self.primary().is_ok() {
            self.scene.problems.push(format!("a node was promoted without {}", missing.join(" and ")));
        } else if self.judges_commands() {
            // Another concern names a node that is offline anyway.
            let names_all = |text: &str| {
                let critical =
                    String::from_iter(text.lines().take_while(|line| !line.starts_with("warning")));
                missing.iter().all(|node| critical.contains(node))
            };
            let told = self.until_status(limit / 8, |code, text| code == CRITICAL && names_all(text));
            let problem = |error| format!("no critical concern names {}: {error:#}", missing.join(" and "));
            self.scene.problems.extend(told.err().map(problem));
        }
        Ok(())
    }

    pub fn expect_refusal(&mut self, arguments: &str) -> Result<()> {
        if !self.judges_commands() {
            return Ok(());
        }
        let witness = self.witness()?;
        let (code, _) = self.cluster.attempt(&witness, &format!("systole {arguments} --yes"))?;
        ensure!(code == REFUSED, "systole {arguments} exits with {code} instead of refusing");
        Ok(())
    }

    /// `way` is the last that `gates.sh` must have seen the node finish.
    pub fn expect_return(&mut self, node: &str, way: &str) -> Result<()> {
        let (trace, words) = (self.trace_since(self.scene.mark)?, format!(" {node} finished "));
        let last = trace.lines().rev().find_map(|line| Some(line.split_once(&words)?.1));
        ensure!(
            last == Some(way),
            "{node} has returned by {}, expected a {way}",
            last.unwrap_or("streaming")
        );
        Ok(())
    }

    pub fn expect_undisturbed(&mut self) -> Result<()> {
        for event in self.events()? {
            if let Event::Asked { node, resource, action } = event {
                // A reload is recorded as a start, after which the scheduler may promote the primary once more.
                let is_new_primary = action == "promote" && node != self.node(Role::P)?;
                let is_change = is_new_primary || ["stop", "demote"].contains(&action.as_str());
                ensure!(!is_change, "the cluster has run the {action} of {resource} on {node}");
            }
        }
        for (node, before) in &self.scene.started_at {
            if self.cluster.testbed.read_trace()?.has_power(node) {
                ensure!(
                    self.cluster.fault(node, "started-at")? == *before,
                    "the server on {node} has restarted"
                );
            }
        }
        Ok(())
    }

    pub fn until_restored(&mut self) -> Result<()> {
        self.cluster.restore(self.patience())?;
        if let Some(forced_at) = self.scene.forced_at.take() {
            let rows = self.cluster.rows(ADDRESS)?;
            let earlier = self.cluster.client.acknowledged().into_iter().filter(|it| it.at < forced_at);
            self.scene.given_up = earlier.map(|it| it.row).filter(|row| !rows.contains(row)).collect();
        }
        self.cluster.compare_rows_except(&self.scene.given_up)
    }

    pub fn expect_set_aside(&mut self) -> Result<()> {
        ensure!(!self.scene.given_up.is_empty(), "no row was given up");
        let mut kept = BTreeSet::new();
        for node in &self.cluster.members {
            kept.extend(
                self.cluster.fault(node, "set-aside")?.lines().filter_map(|row| row.parse::<u64>().ok()),
            );
        }
        let gone = self.scene.given_up.difference(&kept).count();
        ensure!(gone == 0, "{gone} of {} lost rows were not set aside", self.scene.given_up.len());
        Ok(())
    }
}
