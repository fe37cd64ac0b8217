// SPDX-License-Identifier: GPL-2.0-or-later
//! Carries out a step.

use super::Fleet;
use crate::agent::files::{self, REMOTE_KEY};
use crate::decide::facts::Live;
use crate::decide::plan::{Action, Goal, Step};
use crate::decide::request::{File, Request};
use crate::waiting::{self, POLL_INTERVAL};
use corosync_conf::KEY_FILE;
use diagnostics::Failure;
use model::{ExitCode, NodeName};
use std::time::Duration;

/// The size of both keys that pcs makes.
const KEY_BYTES: usize = 256;
/// Covers the detection time of the slowest cloud.
const RING_TIMEOUT: Duration = Duration::from_secs(150);
/// A large server tests its memory for minutes before it boots.
const BOOT_TIMEOUT: Duration = Duration::from_secs(20 * 60);

impl Fleet {
    /// Returns what the nodes have to say.
    pub fn execute(&mut self, step: &Step) -> Result<Vec<String>, Failure> {
        let mut remarks = Vec::new();
        for (nodes, action) in &step.parts {
            let request = match action {
                Action::Await(goal) | Action::Demand(goal) => {
                    let timeout = match action {
                        Action::Demand(_) => Duration::ZERO,
                        Action::Await(Goal::Online(_)) => BOOT_TIMEOUT,
                        _ => RING_TIMEOUT,
                    };
                    nodes.iter().try_for_each(|node| self.wait(node, goal, timeout))?;
                    continue;
                }
                Action::Linger { ms } => {
                    std::thread::sleep(Duration::from_millis(*ms));
                    continue;
                }
                Action::Save { folder } => {
                    nodes.iter().try_for_each(|node| self.save(node, folder))?;
                    continue;
                }
                Action::AwaitWitnessKey { of } => {
                    let view = self.ask::<Live>(of, &Request::Live)?.view;
                    let goal = Goal::WitnessKey(view.and_then(|view| view.witness_key));
                    nodes.iter().try_for_each(|node| self.wait(node, &goal, RING_TIMEOUT))?;
                    continue;
                }
                Action::StageKey { source: Some(node), .. } => {
                    Request::Write(vec![self.ask(node, &Request::NextKey)?])
                }
                Action::StageKey { source: None, path } => {
                    Request::Write(vec![File::of_root(path, "root", 0o400, Some(new_key()?))])
                }
                Action::Install { source, sbd, conf } => Request::Install {
                    files: self.shared_files(source.as_ref())?,
                    sbd: sbd.clone(),
                    conf: conf.clone(),
                },
                Action::Ask(request) => request.clone(),
            };
            if let Request::TestWatchdog(node) | Request::TestDevice(node) = &request {
                self.disconnect(node);
            }
            for answer in self
                .ask_all::<Option<String>>(&Vec::from_iter(nodes.iter().map(|node| (node, request.clone()))))
            {
                remarks.extend(answer?.iter().flat_map(|text| text.trim_end().lines()).map(str::to_owned));
            }
        }
        Ok(remarks)
    }

    fn wait(&mut self, node: &NodeName, goal: &Goal, timeout: Duration) -> Result<(), Failure> {
        let look = || self.ask::<Live>(node, &Request::Live);
        let is_final =
            |live: &Result<Live, Failure>| live.as_ref().map_or(true, |live| goal.is_reached(live));
        let live = waiting::until(timeout, POLL_INTERVAL, look, is_final)?;
        if goal.is_reached(&live) {
            return Ok(());
        }
        let after =
            if timeout.is_zero() { String::new() } else { format!("after {} s, ", timeout.as_secs()) };
        Err(Failure::new(goal.exit_code(), format_args!("on {node}, {after}{}", goal.failure(&live))))
    }

    fn save(&mut self, node: &NodeName, folder: &str) -> Result<(), Failure> {
        let (settings, cib): (_, String) = self.ask(node, &Request::Backup)?;
        crate::folder::write(folder.as_ref(), settings, &cib).map_err(|error| {
            Failure::new(
                ExitCode::ERROR,
                format_args!("cannot write {folder}: {}", diagnostics::os_error_text(&error)),
            )
        })
    }

    fn shared_files(&mut self, source: Option<&NodeName>) -> Result<Vec<File>, Failure> {
        if let Some(node) = source {
            return self.ask(node, &Request::SharedFiles);
        }
        let keys = self.new_keys.take().map_or_else(new_keys, Ok)?;
        Ok(self.new_keys.insert(keys).clone())
    }
}

fn new_key() -> Result<Vec<u8>, Failure> {
    files::random(KEY_BYTES).map_err(|text| Failure::new(ExitCode::OSERR, text))
}

fn new_keys() -> Result<Vec<File>, Failure> {
    Ok(vec![
        File::of_root("/etc/corosync", "root", 0o755, None),
        File::of_root(KEY_FILE, "root", 0o400, Some(new_key()?)),
        File::of_root("/etc/pacemaker", "root", 0o755, None),
        File::of_root(REMOTE_KEY, "haclient", 0o640, Some(new_key()?)),
    ])
}
