// SPDX-License-Identifier: GPL-2.0-or-later
//! The fence devices and levels in the CIB: read at the start, and again after every change of the configuration.

use super::Fencer;
use super::configuration::Configuration;
use super::timers::Timer;
use history::request::report_fencing;
use history::{Fencing, FencingStage};
use messages::cib::{self, Command, DIFF_NOTIFY, Notification, Reply, option};
use messages::core::{Level, Output, Service};
use messages::fencer::{ConfigVersion, OpState};
use model::{Flaw, Now, flaw};
use std::time::Duration;
use xml::Element;

/// Delays the read after a change, because changes often come in bursts.
const READ_DELAY: Duration = Duration::from_millis(50);

/// The delay before a failed query is retried.
const RETRY: Duration = Duration::from_secs(2);

/// The connection to the CIB manager.
#[derive(Debug, Default)]
pub(super) struct Link {
    up: bool,
    last_call: i32,
    /// The read of the configuration that is under way; only the last one counts.
    read: Option<Read>,
    /// The last query for the whole CIB.
    status_query: Option<i32>,
    /// The version of the configuration in use; `None` before the first read, and once a join has discarded it.
    version: Option<ConfigVersion>,
    /// The CIB manager has notified a change that no read under way covers.
    has_changed: bool,
    /// Whether fencing operations are reported for the cluster's history.
    reports_history: bool,
}

/// Two queries, which the CIB manager answers in order: so the configuration is at least as new as the version.
#[derive(Debug)]
struct Read {
    version_call: i32,
    configuration_call: i32,
    version: ConfigVersion,
}

impl Link {
    /// Whether the configuration in use is as new as the plan's, or without a plan, as the last known change.
    pub fn is_current(&self, planned_with: Option<ConfigVersion>) -> bool {
        match planned_with {
            _ if flaw::has(Flaw::StaleFencerConfig) => true,
            Some(_) => self.version >= planned_with,
            None => !self.up || (self.read.is_none() && !self.has_changed),
        }
    }
}

impl Fencer {
    fn call_cib(&mut self, message: impl FnOnce(i32) -> Element) -> i32 {
        self.cib.last_call = self.cib.last_call.checked_add(1).unwrap_or(1);
        let call = self.cib.last_call;
        let message = message(call);
        self.outputs.push_back(Output::Call { service: Service::Based, call, respond: true, message });
        call
    }

    /// Has fencing operations reported to the CIB manager, which records the cluster's history.
    #[must_use]
    pub fn with_history(mut self) -> Fencer {
        self.cib.reports_history = true;
        self
    }

    /// Reports that an operation has begun or ended. Nothing waits for the CIB manager, which does not reply.
    pub(super) fn report_to_history(&mut self, id: &str) {
        let is_wanted = self.cib.reports_history && self.cib.up;
        let Some(operation) = self.operations.get(id).filter(|_| is_wanted) else { return };
        let result = &operation.result;
        let (stage, error) = match operation.state {
            OpState::Done => (FencingStage::Succeeded, ""),
            OpState::Failed => {
                (FencingStage::Failed, result.reason.as_deref().unwrap_or(result.status.as_str()))
            }
            OpState::Query | OpState::Exec | OpState::Duplicate => (FencingStage::Requested, ""),
        };
        let client = operation.client_name();
        let fencing = Fencing {
            target: &operation.target,
            action: &operation.requested,
            stage,
            client: client.rsplit_once('.').map_or(client, |(name, _pid)| name),
            origin: &operation.origin,
            delegate: operation.delegate.as_deref().unwrap_or_default(),
            reason: operation.reason.as_deref().unwrap_or_default(),
            error,
        };
        self.cib.last_call = self.cib.last_call.checked_add(1).unwrap_or(1);
        let (call, message) = (self.cib.last_call, report_fencing(self.cib.last_call, id, fencing));
        self.outputs.push_back(Output::Call { service: Service::Based, call, respond: false, message });
    }

    pub(super) fn cib_up(&mut self) {
        self.cib.up = true;
        self.call_cib(|call| cib::register("pacemaker-fenced", call));
        self.call_cib(|_| cib::subscribe(DIFF_NOTIFY, true));
        self.read_cib();
    }

    pub(super) fn cib_down(&mut self) {
        // The devices stay: a node may have to be fenced just now.
        self.cib.up = false;
        self.cib.read = None;
    }

    /// Reads the configuration once the local node name is known, which the choice of devices depends on.
    pub(super) fn cib_may_be_read(&mut self) {
        if self.cib.up {
            self.read_cib();
        }
    }

    fn query_cib(&mut self, section: Option<&str>, options: u32) -> i32 {
        self.call_cib(|call| {
            let query = Command::new("cib_query", call, option::SYNC | option::SCOPE_LOCAL | options);
            Command { section: section.map(str::to_owned), ..query }.to_xml()
        })
    }

    pub(super) fn read_cib(&mut self) {
        if !self.cib.up || self.local.is_none() {
            return;
        }
        let version_call = self.query_cib(None, option::NO_CHILDREN);
        let configuration_call = self.query_cib(Some("configuration"), option::NONE);
        self.cib.read = Some(Read { version_call, configuration_call, version: ConfigVersion::default() });
        self.cib.has_changed = false;
    }

    /// Reads the configuration for a request that waits for it.
    pub(super) fn read_cib_now(&mut self) {
        if self.cib.read.is_none() {
            self.timers.clear(&Timer::ReadCib);
            self.read_cib();
        }
    }

    /// Asks for the whole CIB. Returns false if the CIB manager is not connected.
    pub(super) fn read_status(&mut self) -> bool {
        self.cib.status_query = self.cib.up.then(|| self.query_cib(None, option::NONE));
        self.cib.up
    }

    /// Has the CIB manager try a change of a `node_state` as this user, without making it. Returns the call.
    pub(super) fn try_status_change(&mut self, user: &str, state: Element) -> i32 {
        let (user, local) = (user.to_owned(), self.local_name().to_owned());
        self.call_cib(|call| {
            let options = option::SYNC | option::SCOPE_LOCAL | option::DRY_RUN;
            let change = Command::new("cib_modify", call, options).section("status").host(&local);
            Command { user: Some(user), ..change.data(Element::new("status").with_child(state)) }.to_xml()
        })
    }

    pub(super) fn cib_response(&mut self, call: i32, message: &Element, now: Now) {
        let reply = Reply::from_xml(message).map_err(|error| error.to_string());
        let data =
            reply.and_then(|reply| if reply.rc.is_ok() { Ok(reply.data) } else { Err(reply.rc.text()) });
        if let Some(read) = self.cib.read.as_mut().filter(|read| read.version_call == call) {
            read.version = data.ok().flatten().as_ref().map(ConfigVersion::of).unwrap_or_default();
        } else if let Some(read) = self.cib.read.take_if(|read| read.configuration_call == call) {
            let configuration = data.and_then(|data| data.ok_or_else(|| "empty reply".to_owned()));
            self.configuration_read(configuration, read.version, now);
        } else if self.cib.status_query.take_if(|query| *query == call).is_some() {
            self.status_read(data.ok().flatten().as_ref(), now);
        } else {
            self.acls_checked(call, data.map(drop), now);
        }
    }

    fn configuration_read(
        &mut self,
        configuration: Result<Element, String>,
        version: ConfigVersion,
        now: Now,
    ) {
        match configuration {
            Ok(configuration) => {
                let found = Configuration::read(&configuration, self.local_name(), now.wall);
                self.cib.version = Some(version);
                self.configure(found, now);
                self.admit_waiting(now);
            }
            Err(reason) => {
                self.log(Level::Error, format!("Couldn't retrieve the CIB: {reason}"));
                self.cib.has_changed = true;
                self.timers.set(Timer::ReadCib, now.instant, RETRY);
            }
        }
    }

    pub(super) fn cib_event(&mut self, message: &Element, now: Now) {
        let Ok(notification) = Notification::from_xml(message) else { return };
        if notification.rc.is_ok() && touches_configuration(&notification.patch) {
            // A join can replace a minority's CIB by one with a lower version, which the one in use must not pass for (rule F3).
            if let [Some(source), Some(target)] = versions(&notification.patch)
                && target <= source
            {
                self.cib.version = None;
                return self.read_cib();
            }
            self.cib.has_changed = true;
            if !self.timers.is_set(&Timer::ReadCib) {
                self.timers.set(Timer::ReadCib, now.instant, READ_DELAY);
            }
        }
    }
}

fn versions(patch: &Element) -> [Option<ConfigVersion>; 2] {
    ["source", "target"].map(|end| patch.descend(&["version", end]).map(ConfigVersion::of))
}

/// Whether a patch changes the configuration or its version. True for an unknown patch format.
fn touches_configuration(patch: &Element) -> bool {
    let [source, target] = versions(patch);
    if patch.attr("format") != Some("2") || source != target {
        return true;
    }
    patch.elements_named("change").any(|change| {
        let path = change.attr("path").unwrap_or("/cib/configuration");
        let created = change.first_element().map(Element::name);
        match path {
            // The root's own attributes, or a whole section.
            "/cib" => change.attr("operation") == Some("create") && created != Some("status"),
            path => !path.starts_with("/cib/status"),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::touches_configuration;

    #[test]
    fn only_changes_of_the_configuration_count() {
        for (patch, touches) in [
            ("<diff format='2'><change operation='modify' path='/cib'/></diff>", false),
            ("<diff format='2'><change operation='create' path='/cib/status'><a/></change></diff>", false),
            ("<diff format='2'><change operation='create' path='/cib'><status/></change></diff>", false),
            (
                "<diff format='2'><change operation='create' path='/cib'><configuration/></change></diff>",
                true,
            ),
            ("<diff format='2'><change operation='delete' path='/cib/configuration/nodes'/></diff>", true),
            ("<diff format='2'><version><source epoch='1'/><target epoch='2'/></version></diff>", true),
            ("<diff format='1'/>", true),
            ("<diff format='2'/>", false),
        ] {
            assert_eq!(touches_configuration(&xml::parse(patch).unwrap()), touches, "{patch}");
        }
    }
}
