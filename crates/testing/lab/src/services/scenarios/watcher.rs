// SPDX-License-Identifier: GPL-2.0-or-later
//! Asks `systole status` on each member in turn while the client cannot write. It must not say that all is well.

use super::stage::Stage;
use crate::handle::Lab;
use crate::services::client::Acknowledged;
use crate::services::database::MONITOR_INTERVAL_S;
use crate::trace;
use std::ops::Range;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

/// The time that the cluster has to notice an outage: two monitors, and their own time.
const NOTICE: Duration = Duration::from_secs(2 * MONITOR_INTERVAL_S + 3);
/// The time that the client needs to notice a recovery.
const RECONNECTION: Duration = Duration::from_secs(5);
const INTERVAL: Duration = Duration::from_secs(2);

/// A node's answer that all is well, with the period in which that needs an acknowledged write.
type Reassurance = (String, Range<Duration>);

pub(super) struct Watcher {
    stop: Sender<()>,
    thread: JoinHandle<Vec<Reassurance>>,
}

impl Watcher {
    pub fn start(stage: &Stage, lab: Lab) -> Watcher {
        let (client, members, slowness) =
            (stage.cluster.client.clone(), stage.cluster.members.clone(), stage.slowness);
        let (stop, stopped) = channel();
        let thread = std::thread::spawn(move || {
            let (mut nodes, mut found) = (members.iter().cycle(), Vec::new());
            while stopped.recv_timeout(INTERVAL * slowness) == Err(RecvTimeoutError::Timeout) {
                let since = trace::now().saturating_sub(NOTICE * slowness);
                let Some(node) = nodes.next().filter(|_| !client.has_written_since(since)) else { continue };
                if lab.run(NOTICE, node, "systole status --quiet").is_ok() {
                    found.push((node.clone(), since..trace::now() + RECONNECTION * slowness));
                }
            }
            found
        });
        Watcher { stop, thread }
    }

    /// Describes the first false answer.
    pub fn finish(self, written: &[Acknowledged]) -> Option<String> {
        drop(self.stop);
        let Ok(found) = self.thread.join() else { return Some("the watcher has panicked".to_owned()) };
        let (node, period) =
            found.iter().find(|(_, period)| !written.iter().any(|it| period.contains(&it.at)))?;
        Some(format!(
            "systole status on {node} saw no problem, but the client could not write in {period:.1?}"
        ))
    }
}
