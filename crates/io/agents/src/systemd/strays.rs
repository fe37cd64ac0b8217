// SPDX-License-Identifier: GPL-2.0-or-later
//! Stops the guarded units that somebody has started while a start by the cluster had lifted the guard (rule T21).

use super::bus::{self, Unit};
use super::{Units, with_timeout};
use crate::Boxed;
use model::OcfCode;
use model::unit::Presence;
use std::collections::BTreeSet;
use std::time::Duration;

/// The time without any start after which a unit has no claim to run. An agent may have started a later resource's unit, and the
/// DC needs a moment to ask for that resource.
const QUIET_TIME: Duration = Duration::from_secs(2);

/// The reverse of the dependencies that start a unit (systemd.unit(5), "Mapping of unit properties to their inverses").
const NEEDED_BY: [&str; 3] = ["RequiredBy", "WantedBy", "BoundBy"];

impl Units {
    /// Waits until the cluster's starts on this node have ended, and then stops the strays that they have let in.
    pub fn stop_next_strays(&self) -> Boxed<'_, ()> {
        Box::pin(async move {
            let since = self.guard.closed_for(QUIET_TIME).await;
            for name in self.guard.without_permit() {
                match with_timeout(self.stray(&name, since)).await {
                    Ok(None) => {}
                    // A unit that is slow to stop must not hold up the next round.
                    Ok(Some(unit)) if !self.guard.is_open() => {
                        tokio::spawn(self.clone().stop_stray(unit, since));
                    }
                    // The new start may be this unit's.
                    Ok(Some(_)) => self.guard.look_again(since),
                    Err(error) => {
                        tracing::warn!(
                            "Cannot tell whether {name} was started by hand: {}",
                            bus::error_text(&error)
                        );
                        self.guard.look_again(since);
                    }
                }
            }
        })
    }

    /// Returns a unit that has been started since a monotonic time, unless the cluster runs or needs it here. An older copy comes
    /// from maintenance, and is left to the probe that follows that.
    async fn stray(&self, name: &str, since: Duration) -> zbus::Result<Option<Unit>> {
        if self.bus.state(name).await?.presence() == Presence::Stopped {
            return Ok(None);
        }
        let unit = self.bus.unit(name).await?;
        let is_new = Duration::from_micros(unit.last_run_us().await?) >= since;
        Ok((is_new && !self.is_needed(unit.get("Id").await?).await?).then_some(unit))
    }

    /// Whether a unit has a permit, or a unit with a permit pulls it in. Its stop would then stop or break that one.
    async fn is_needed(&self, id: String) -> zbus::Result<bool> {
        let (mut seen, mut open) = (BTreeSet::from([id.clone()]), vec![id]);
        while let Some(id) = open.pop() {
            if self.guard.is_permitted(&id) {
                return Ok(true);
            }
            let unit = self.bus.unit(&id).await?;
            for property in NEEDED_BY {
                open.extend(unit.list(property).await?.into_iter().filter(|id| seen.insert(id.clone())));
            }
        }
        Ok(false)
    }

    /// A stop that fails is repeated in the next round.
    async fn stop_stray(self, unit: Unit, since: Duration) {
        let name = unit.name();
        tracing::warn!(
            "Stopping systemd unit {name}: it was started on this node, where the cluster does not run it"
        );
        let problem = match self.stop_with_jobs(&unit, None).await {
            Ok(verdict) if verdict.rc == OcfCode::OK => return,
            Ok(verdict) => verdict.reason.unwrap_or_default(),
            Err(error) => bus::error_text(&error),
        };
        tracing::error!("Cannot stop systemd unit {name}: {problem}");
        self.guard.look_again(since);
    }
}
