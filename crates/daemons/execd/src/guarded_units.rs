// SPDX-License-Identifier: GPL-2.0-or-later
//! Applies the lists of guarded units in their order, and outside the event loop, since that writes to `/etc`. Also reports their
//! second copies.

use agents::systemd::Units;
use std::collections::BTreeSet;
use tokio::task::JoinHandle;

pub(crate) struct GuardedUnits {
    units: Units,
    last: Option<JoinHandle<()>>,
    is_reporting: bool,
}

impl GuardedUnits {
    pub fn new(units: Units) -> GuardedUnits {
        GuardedUnits { units, last: None, is_reporting: false }
    }

    /// The `report` of the first list with a unit serves all later ones.
    pub fn set(&mut self, names: BTreeSet<String>, report: impl Fn(BTreeSet<String>) + Send + 'static) {
        if !names.is_empty() && !std::mem::replace(&mut self.is_reporting, true) {
            let units = self.units.clone();
            // This never ends, and its timers must not outlive their runtime at the executor's exit.
            std::thread::spawn(move || {
                match tokio::runtime::Builder::new_current_thread().enable_all().build() {
                    Ok(runtime) => runtime.block_on(units.report_second_copies(report)),
                    Err(error) => tracing::error!("Cannot notice second copies of systemd units: {error}"),
                }
            });
        }
        let (units, previous) = (self.units.clone(), self.last.take());
        self.last = Some(tokio::spawn(async move {
            if let Some(previous) = previous
                && let Err(error) = previous.await
            {
                tracing::error!("Could not guard systemd units: {error}");
            }
            runtime::off_loop(async move { units.guard(&names).await }).await;
        }));
    }
}
