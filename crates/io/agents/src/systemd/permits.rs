// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps the guard's permits in step with what the cluster runs here, and follows a timer, socket or path unit to its services (rule T21).

use super::bus::Unit;
use super::guard::{Known, Opening, Permit};
use super::parts::Parts;
use super::{Units, drop_in, full_name, is_name};
use crate::{Boxed, Standard};
use model::unit::Presence;
use std::collections::BTreeSet;
use std::sync::Arc;

fn is_trigger(unit: &Unit) -> bool {
    [".timer", ".socket", ".path"].iter().any(|suffix| unit.name().ends_with(suffix))
}

/// The services that a timer, socket or path unit starts. With `Accept=yes`, a socket lists one for each connection
/// (`service_set_socket_fd` in systemd's `src/core/service.c`).
pub(super) async fn triggered(unit: &Unit) -> zbus::Result<Vec<String>> {
    let mut names = if is_trigger(unit) { unit.list("Triggers").await? } else { Vec::new() };
    names.retain(|name| name.ends_with(".service"));
    Ok(names)
}

impl Units {
    /// Lets only the cluster start these units, as far as it probes them on this node, and lets anyone start all others.
    pub fn guard<'a>(&'a self, names: &'a BTreeSet<String>) -> Boxed<'a, ()> {
        Box::pin(async move {
            let units = names
                .iter()
                .map(|name| (full_name(name, false), name.clone()))
                .filter(|(unit, _)| is_name(unit));
            for unit in self.guard.configure(units.collect()) {
                self.reload_now(&unit).await;
            }
        })
    }

    /// Lifts the guard for the duration of an action that starts a resource of any class.
    pub(crate) fn opening_for(&self, action: &str, standard: Standard) -> Option<Opening> {
        let is_start = matches!(action, "start" | "promote" | "migrate_from");
        (is_start && self.guard.is_installed()).then(|| self.guard.open(standard != Standard::Systemd))
    }

    /// Counts an action for as long as the result exists, unless it is a unit's.
    pub(crate) fn count_agent_call(&self, standard: Standard) -> Option<Arc<()>> {
        (standard != Standard::Systemd).then(|| self.guard.agent_call())
    }

    /// Notes that the cluster runs a unit here. Returns whether that could be recorded.
    pub(super) async fn permit(&self, unit: &Unit) -> zbus::Result<bool> {
        let (id, services) = (unit.get("Id").await?, triggered(unit).await?);
        let mut lacking = services.iter().filter(|name| !self.guard.is_permitted(name));
        Ok(self.guard.permit(&id, unit.name(), Permit::Own).is_ok()
            && lacking.all(|name| self.guard.permit(name, name, Permit::Lent).is_ok()))
    }

    /// Notes that the cluster does not run a unit here. A trigger that the cluster runs lends it a permit: a
    /// socket fails if its service is refused again and again (`TriggerLimitBurst=` in systemd.socket(5)).
    pub(super) async fn revoke(&self, unit: &Unit) -> zbus::Result<()> {
        let id = unit.get("Id").await?;
        if !self.guard.is_permitted(&id) {
            return Ok(());
        }
        if unit.list("TriggeredBy").await?.iter().any(|trigger| self.guard.is_permitted(trigger)) {
            // A failure is logged, and lifts the guard.
            let _ = self.guard.permit(&id, unit.name(), Permit::Lent);
            return Ok(());
        }
        self.guard.revoke(&id);
        for name in triggered(unit).await? {
            if self.bus.state(&name).await?.presence() == Presence::Stopped {
                Box::pin(self.revoke(&self.bus.unit(&name).await?)).await?;
            }
        }
        Ok(())
    }

    /// Only the guard needs them.
    pub(super) async fn parts_of(&self, unit: &Unit) -> zbus::Result<Parts> {
        if self.guard.is_installed() { Parts::of(unit).await } else { Ok(Parts::default()) }
    }

    /// Guards a unit whose permit is up to date, if the configuration wants that and its parts allow it.
    pub(super) fn adopt(&self, unit: &Unit, parts: Parts) {
        let has_activator = !parts.activators.is_empty();
        let known = Known {
            path: unit.path().to_owned(),
            ties: [parts.names, parts.activators].concat(),
            has_activator,
        };
        if self.guard.adopt(unit.name(), known) {
            self.reload_later(unit.name());
        }
    }

    /// Whether an inactive unit would be active without the guard, and has a part that runs. It may have got that part after its
    /// guard. The probe that finds this lifts the guard, so the next one goes by the permit.
    pub(super) async fn runs_despite_refusal(&self, unit: &Unit, parts: &Parts) -> zbus::Result<bool> {
        if !parts.was_refused
            || !(self.guard.covers(unit.name()) || self.guard.is_permitted(&unit.get("Id").await?))
        {
            return Ok(false);
        }
        for part in parts.names.iter().filter(|part| !self.guard.is_configured(part)) {
            if self.bus.state(part).await?.presence() != Presence::Stopped {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the services of a trigger that are not stopped, except the resources that the cluster runs here, and stops when it
    /// wants to. A client of a socket may have started one again that the cluster has stopped.
    pub(super) async fn jobs_of(&self, unit: &Unit) -> zbus::Result<Vec<String>> {
        let mut jobs = Vec::new();
        for name in triggered(unit).await? {
            let is_resource = self.guard.is_configured(&name) || self.guard.covers(&name);
            let is_run_here =
                drop_in::exists(&self.folder, &name) || is_resource && !self.guard.is_lent(&name);
            if !is_run_here && self.bus.state(&name).await?.presence() != Presence::Stopped {
                jobs.push(name);
            }
        }
        Ok(jobs)
    }

    /// Returns a job that a stopped trigger has left behind, if the cluster ran that here and has not completed its stop.
    pub(super) async fn job_left_by(&self, unit: &Unit) -> zbus::Result<Option<String>> {
        if !is_trigger(unit) || !self.guard.is_permitted(&unit.get("Id").await?) {
            return Ok(None);
        }
        Ok(self.jobs_of(unit).await?.pop())
    }
}
