// SPDX-License-Identifier: GPL-2.0-or-later
//! Notices the *second copies* of managed units: those that have started on this node although the cluster does not run them here
//! (rule T21). The DC decides whether one is ended.

use super::bus::{self, Unit};
use super::guard::Permit;
use super::parts::Parts;
use super::signals::{UnitSignal, UnitSignals};
use super::{Units, with_timeout};
use crate::Boxed;
use model::unit::Presence;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Instant, sleep};

/// The time between two looks at a unit under suspicion.
const LOOK_INTERVAL: Duration = Duration::from_millis(250);
/// The pause before systemd is asked for its signals again.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// The bounds of the pause before a unit is reported again, which doubles each time. Each client of a socket can start its service anew.
const PAUSES: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(300));

/// The reverse of the dependencies that start a unit (systemd.unit(5), "Mapping of unit properties to their inverses").
const NEEDED_BY: [&str; 3] = ["RequiredBy", "WantedBy", "BoundBy"];

/// A unit that began this much before a copy has not started with it. Debian's `postgresql.service` begins only when its servers are up.
const COMMON_START: Duration = Duration::from_secs(60);

/// A unit that may have started.
struct Sighting {
    unit: String,
    /// A resource's agent may have started it.
    is_beside_agent: bool,
}

#[derive(Default)]
struct Suspects {
    open: BTreeSet<String>,
    reported: BTreeSet<String>,
    /// The end of each unit's last copy, and the pause that follows it.
    pauses: BTreeMap<String, (Instant, Duration)>,
}

impl Suspects {
    fn confirm(&mut self, unit: &str, now: Instant) {
        if self.pauses.get(unit).is_none_or(|(ended, pause)| *ended + *pause <= now) {
            self.reported.insert(unit.to_owned());
        }
    }

    fn clear(&mut self, unit: &str, now: Instant) {
        self.open.remove(unit);
        if self.reported.remove(unit) {
            self.pauses.retain(|_, (ended, _)| now < *ended + 2 * PAUSES.1);
            let pause = self.pauses.get(unit).map_or(PAUSES.0, |(_, last)| PAUSES.1.min(2 * *last));
            self.pauses.insert(unit.to_owned(), (now, pause));
        }
    }
}

impl Units {
    /// Passes each new set of second copies to `report`, by the names that [`Units::guard`] was given. Never ends.
    pub fn report_second_copies<'a>(
        &'a self,
        report: impl Fn(BTreeSet<String>) + Send + 'a,
    ) -> Boxed<'a, ()> {
        let (sightings, seen) = unbounded_channel();
        let listen = async move {
            loop {
                match self.signals().await {
                    Ok(signals) => self.pass_on(signals, &sightings).await,
                    Err(error) => tracing::debug!("Cannot notice second copies of systemd units: {error}"),
                }
                sleep(RETRY_INTERVAL).await;
            }
        };
        Box::pin(async move {
            tokio::join!(listen, self.judge(seen, report));
        })
    }

    /// Returns when the connection is lost. It must not wait for systemd, whose answers queue behind the signals.
    async fn pass_on(&self, mut signals: UnitSignals, sightings: &UnboundedSender<Sighting>) {
        let mut signal = Some(UnitSignal::Reconnected);
        loop {
            let units = match signal {
                Some(UnitSignal::Changed(path)) => self.guard.watched(Some(&path)),
                Some(UnitSignal::Reconnected) => self.guard.watched(None),
                None => return,
            };
            for unit in units {
                let is_beside_agent = self.guard.may_be_for_agent(&unit);
                // The receiver is part of the same future.
                let _ = sightings.send(Sighting { unit, is_beside_agent });
            }
            // A query loads an inactive unit, which must not lead to the next one.
            let is_wanted = |path: &str, state: &str| {
                !matches!(state, "inactive" | "failed") && !self.guard.watched(Some(path)).is_empty()
            };
            signal = signals.next(is_wanted).await;
        }
    }

    async fn judge(&self, mut sightings: UnboundedReceiver<Sighting>, report: impl Fn(BTreeSet<String>)) {
        let mut suspects = Suspects::default();
        loop {
            let mut seen = Vec::new();
            tokio::select! {
                _ = sightings.recv_many(&mut seen, usize::MAX) => {}
                units = self.guard.returned() => suspects.open.extend(units),
                () = sleep(LOOK_INTERVAL), if !suspects.open.is_empty() => {}
            }
            let before = suspects.reported.clone();
            for Sighting { unit, is_beside_agent } in seen {
                if is_beside_agent && !suspects.reported.contains(&unit) {
                    self.leave_to_agent(&unit).await;
                }
                suspects.open.insert(unit);
            }
            for name in suspects.open.clone() {
                match with_timeout(self.second_copy(&name)).await {
                    // The agent would have woken it, and may now put its resource on it.
                    Ok(Some(_)) if self.guard.has_activator(&name) && self.guard.is_agent_starting() => {
                        self.leave_to_agent(&name).await;
                    }
                    // A unit's start may have run `systemctl start` for a later resource, which the DC has yet to ask for.
                    Ok(Some(_)) if self.guard.is_any_starting() => {}
                    Ok(Some(_)) => suspects.confirm(&name, Instant::now()),
                    Ok(None) => {
                        self.guard.set_spared(&name, None);
                        suspects.clear(&name, Instant::now());
                    }
                    Err(error) => tracing::debug!("Cannot look at {name}: {}", bus::error_text(&error)),
                }
            }
            if suspects.reported != before {
                report(suspects.reported.iter().filter_map(|unit| self.guard.given_name(unit)).collect());
            }
        }
    }

    /// systemd does not record who has asked for a start. If it was the agent, the end of that copy would fail its resource.
    /// The permit outlasts the copy, since the agent's resource also needs the unit after an upgrade or a crash.
    async fn leave_to_agent(&self, name: &str) {
        let lend = async {
            let Some(unit) = self.second_copy(name).await? else { return Ok(false) };
            Ok(self.guard.permit(&unit.get("Id").await?, name, Permit::Lent).is_ok())
        };
        match with_timeout(lend).await {
            Ok(true) => tracing::warn!(
                "Leaving systemd unit {name} running: the cluster does not run it on this node, but a resource's \
                 agent may have started it"
            ),
            Ok(false) => {}
            Err(error) => tracing::warn!("Cannot look at {name}: {}", bus::error_text(&error)),
        }
    }

    /// Returns a unit if it is a second copy.
    pub(super) async fn second_copy(&self, name: &str) -> zbus::Result<Option<Unit>> {
        if !self.guard.is_unwanted(name) || self.bus.state(name).await?.presence() == Presence::Stopped {
            return Ok(None);
        }
        let unit = self.bus.unit(name).await?;
        Ok((!self.is_needed(unit.get("Id").await?).await?).then_some(unit))
    }

    /// Returns a running unit that the stop of a copy would take down, although it is the cluster's or ran long before that copy.
    pub(super) async fn bystander_of(&self, copy: &Unit) -> zbus::Result<Option<String>> {
        let began = Duration::from_micros(copy.last_run_us().await?);
        let mut open = Parts::of(copy).await?.stopped_with;
        let mut seen = BTreeSet::from([copy.get("Id").await?]);
        while let Some(name) = open.pop() {
            if !seen.insert(name.clone()) {
                continue;
            }
            let unit = self.bus.unit(&name).await?;
            if self.bus.state(&name).await?.presence() != Presence::Stopped
                && (self.guard.is_permitted(&name)
                    || Duration::from_micros(unit.last_run_us().await?) + COMMON_START < began)
            {
                return Ok(Some(name));
            }
            open.extend(Parts::of(&unit).await?.stopped_with);
        }
        Ok(None)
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
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_that_keeps_returning_is_reported_ever_later() {
        let (mut suspects, began) = (Suspects::default(), Instant::now());
        let mut times = Vec::new();
        for second in (0..20).chain(2000..2004) {
            let now = began + Duration::from_secs(second);
            suspects.confirm("shop", now);
            times.extend(suspects.reported.contains("shop").then_some(second));
            suspects.clear("shop", now);
        }
        assert_eq!(times, [0, 2, 6, 14, 2000, 2002]);
    }
}
