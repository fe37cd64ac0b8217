// SPDX-License-Identifier: GPL-2.0-or-later
//! Follows what the DC is waiting for. The controller sends no notifications, so this asks it: often while it is busy,
//! and otherwise after a change of the CIB.

use crate::source::Source;
use messages::activity::{Activity, cib_version};
use progress::{Answer, Asker, due_actions};
use std::time::Duration;
use tokio::sync::watch::{Receiver, Sender};
use tokio::time::{sleep, timeout};
use xml::Element;

/// The least interval between requests.
const BUSY_INTERVAL: Duration = Duration::from_millis(500);
/// The interval while the DC is idle and the CIB does not change. An election or a DC that hangs changes nothing.
const IDLE_INTERVAL: Duration = Duration::from_secs(5);

/// The DC's last answer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DcState {
    pub answer: Answer,
    /// The number of actions that are due in the CIB for which the DC is idle; 0 if it is not, or until they are counted.
    pub due: usize,
}

/// Publishes each answer that differs from the last. Never returns.
pub async fn follow(
    place: &Source,
    mut cib: Receiver<Element>,
    state: &Sender<DcState>,
    now: fn() -> model::WallTime,
) {
    let mut asker = Asker::new(place.ipc.clone());
    // The version for which the DC was idle at the last request, and its due actions once they are counted.
    let mut idle: Option<(String, Option<usize>)> = None;
    loop {
        let seen = cib.borrow_and_update().clone();
        let mut answer = asker.ask().await;
        let version = match &answer {
            Answer::Report(Activity { idle: Some(idle), .. }) => Some(idle.cib_version.clone()),
            _ => None,
        };
        // The scheduler runs only for a CIB that has outlasted a request, and once.
        idle = match (idle, version) {
            (Some((known, None)), Some(version)) if known == version && version == cib_version(&seen) => {
                let cib = seen.clone();
                Some((version, tokio::task::spawn_blocking(move || count_due(&cib, now())).await.ok()))
            }
            (Some(known), Some(version)) if known.0 == version => Some(known),
            (_, version) => version.map(|version| (version, None)),
        };
        let due = idle.as_ref().and_then(|(_, due)| *due).unwrap_or(0);
        let is_quiet = matches!(&answer, Answer::Report(activity) if activity.idle.is_some() && activity.waits.is_empty());
        let gives_state_only = matches!(answer, Answer::StateOnly { .. });
        if gives_state_only {
            // It will be outdated.
            answer = Answer::StateOnly { is_idle: false };
        }
        let new = DcState { answer, due };
        state.send_if_modified(|known| std::mem::replace(known, new.clone()) != new);
        sleep(BUSY_INTERVAL).await;
        if gives_state_only {
            // Such a DC logs each request as a notice.
            let _ = cib.wait_for(|cib| cib.attr("dc-uuid") != seen.attr("dc-uuid")).await;
        } else if is_quiet {
            let _ = timeout(IDLE_INTERVAL, cib.changed()).await;
        }
    }
}

fn count_due(cib: &Element, now: model::WallTime) -> usize {
    let Ok(cib) = cib_client::upgrade::acceptable(cib, |_| {}) else { return 0 };
    due_actions(&scheduler::schedule(&scheduler::unpack(&cib, now).0, &scheduler::Options::default()))
}
