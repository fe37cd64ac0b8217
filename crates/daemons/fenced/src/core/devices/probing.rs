// SPDX-License-Identifier: GPL-2.0-or-later
//! Host checks: whether a local device can fence a target, by its configuration or its `list` or `status` action.

use super::Runner;
use super::job::{Job, JobFor};
use super::parameters::HostCheck;
use super::search::{Finding, Search, TIMEOUT_S, Wanted};
use messages::core::Level;
use messages::fencer::{ActionResult, SupportFlags};
use model::ExecStatus;
use model::options::fencing as parameter;

impl Runner<'_> {
    /// Checks a device for a search, and runs its agent if needed.
    pub(super) fn consider(&mut self, number: u64, id: &str) -> Finding {
        let (Some(search), Some(device)) = (self.searches.get(&number), self.devices.get(id)) else {
            return Finding::Cannot;
        };
        let Some(target) = search.target.clone() else { return Finding::Can };
        let action = search.action.clone();
        let local = self.nodes.local_name();
        let (finding, why) = if action == "on" && !device.flags.has(SupportFlags::ON) {
            (Finding::Cannot, "Agent does not support 'on'".to_owned())
        } else if !device.is_allowed_somehow(&action, &target, local, search.allow_self) {
            (Finding::Cannot, "This node is not allowed to execute action".to_owned())
        } else {
            let can = |yes: bool| if yes { Finding::Can } else { Finding::Cannot };
            let is_spared = device.is_hung(self.io.now.instant) && matches!(search.wanted, Wanted::Fence(_));
            match device.host_check() {
                HostCheck::None => (Finding::Can, "none".to_owned()),
                HostCheck::Static => (can(device.has_target(&target)), "static-list".to_owned()),
                HostCheck::Dynamic if device.list_is_fresh(self.io.now.instant) => {
                    (can(device.has_target(&target)), "dynamic-list".to_owned())
                }
                HostCheck::Dynamic | HostCheck::Status if is_spared => return Finding::Deferred,
                HostCheck::Dynamic => return self.ask_device(number, id, "list", None),
                HostCheck::Status => return self.ask_device(number, id, "status", Some(target)),
                HostCheck::Invalid(value) => (Finding::Cannot, format!("Invalid pcmk_host_check: {value}")),
            }
        };
        self.log_finding(id, finding == Finding::Can, &action, &target, &why);
        finding
    }

    fn log_finding(&mut self, id: &str, can: bool, action: &str, target: &str, why: &str) {
        let not = if can { "" } else { " not" };
        let alias = self.devices.get(id).and_then(|device| device.alias(target));
        let alias = alias.map(|alias| format!(" (as '{alias}')")).unwrap_or_default();
        self.io.log(Level::Info, format!("{id} is{not} eligible to fence ({action}) {target}{alias}: {why}"));
    }

    fn ask_device(&mut self, number: u64, id: &str, action: &str, target: Option<String>) -> Finding {
        let timeout_s = self.searches.get(&number).map_or(TIMEOUT_S, |search| search.timeout_s);
        let own_s = self.devices.get(id).and_then(|device| device.timeout_s(action));
        if let Some(own_s) = own_s.filter(|own_s| *own_s > timeout_s) {
            self.io.log(
                Level::Notice,
                format!(
                    "Since the pcmk_{action}_timeout ({own_s}s) parameter of {id} is larger than fencing-timeout \
                     ({timeout_s}s), timeout may occur"
                ),
            );
        }
        let finding = if action == "list" { Finding::AwaitsList } else { Finding::AwaitsStatus };
        // Recorded first, because the job may complete at once.
        self.found(number, id, finding);
        // Concurrent searches share one `list`.
        if action != "list" || !self.jobs.values().any(|job| job.device == id && job.is_search_for("list")) {
            let job = Job::new(JobFor::Search { number, timeout_s }, action.to_owned(), target, self.io.now);
            self.schedule(job, id.to_owned());
        }
        let search = self.searches.get(&number);
        search.and_then(|search| search.devices.get(id)).copied().unwrap_or(Finding::Cannot)
    }

    /// Handles the result of a host check's `list` or `status`.
    pub(super) fn device_probed(&mut self, number: u64, id: &str, action: &str, result: &ActionResult) {
        if let Some(device) = self.devices.get_mut(id) {
            device.hung = (result.status == ExecStatus::Timeout).then_some(self.io.now.instant);
        }
        if action == "list" {
            self.targets_listed(id, result);
            return;
        }
        let can = result.status == ExecStatus::Done && matches!(result.exit.value(), 0 | 2);
        self.device_answered(number, id, can, "status");
    }

    fn device_answered(&mut self, number: u64, id: &str, can: bool, why: &str) {
        let Some(search) = self.searches.get(&number) else { return };
        let (action, target) = (search.action.clone(), search.target.clone().unwrap_or_default());
        self.log_finding(id, can, &action, &target, why);
        self.found(number, id, if can { Finding::Can } else { Finding::Cannot });
        self.conclude_if_complete(number);
    }

    fn targets_listed(&mut self, id: &str, result: &ActionResult) {
        let may_know_status = self.take_list(id, result);
        let awaits = |search: &Search| search.devices.get(id) == Some(&Finding::AwaitsList);
        let waiting = self.searches.iter().filter(|(_, search)| awaits(search));
        let waiting: Vec<u64> = waiting.map(|(number, _)| *number).collect();
        for number in waiting {
            if may_know_status {
                let finding = self.consider(number, id);
                self.found(number, id, finding);
                self.conclude_if_complete(number);
                continue;
            }
            let target = self.searches.get(&number).and_then(|search| search.target.clone());
            let device = self.devices.get(id).zip(target);
            let can = device.is_some_and(|(device, target)| device.has_target(&target));
            self.device_answered(number, id, can, "dynamic-list");
        }
    }

    /// Caches the result of `list`, and returns whether to retry with `status`. A device falls back to that if `list`
    /// has never succeeded and `pcmk_host_check` is unset.
    fn take_list(&mut self, id: &str, result: &ActionResult) -> bool {
        let Some(device) = self.devices.get_mut(id) else { return false };
        if result.is_ok() {
            device.targets = agents::fence::targets(result.output.as_deref().unwrap_or_default());
            device.listed = Some(self.io.now.instant);
            return false;
        }
        let why = match (result.status, &result.reason) {
            (ExecStatus::Done, None) => format!("it returned error code {}", result.exit.value()),
            (ExecStatus::Done, Some(reason)) => reason.clone(),
            (status, reason) => format!("{}: {}", status.as_str(), reason.as_deref().unwrap_or("unknown")),
        };
        if device.listed.is_some() {
            let text = format!("Reusing most recent target list for {id} because list failed ({why})");
            self.io.log(Level::Info, text);
            return false;
        }
        let may_know_status = !device.parameters.contains_key(parameter::PCMK_HOST_CHECK.name())
            && device.flags.has(SupportFlags::STATUS);
        if may_know_status {
            device.cannot_list = true;
            let text = format!("Switching to pcmk_host_check='status' for {id} because list failed ({why})");
            self.io.log(Level::Notice, text);
        } else {
            let text = format!("Assuming {id} cannot fence any node because list failed ({why})");
            self.io.log(Level::Warning, text);
        }
        // After a timeout, `status` would time out too.
        may_know_status && result.status != ExecStatus::Timeout
    }
}
