// SPDX-License-Identifier: GPL-2.0-or-later
//! The only way from the watcher, the node's files and the tools to a user. Everything is judged by today's ACLs.
//!
//! Content with the structure of a CIB is filtered. Other content, such as the log, is for users who may read
//! everything. Commands run as the user, so the daemons apply the ACLs.

use crate::action::Action;
use crate::journal::{Line, journal};
use crate::perform::{self, Outcome, RunAs};
use crate::rights::{Denials, denials};
use crate::saved_inputs::{SavedInput, SavedInputs};
use crate::snapshot::{Scope, Snapshot};
use crate::source::Source;
use crate::watcher::Watch;
use cib::acl;
use model::WallTime;
use std::io::{self, Read};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch::Receiver;
use xml::Element;

/// The stored CIB, relative to the node's root.
const STORED_CIB: &str = "var/lib/pacemaker/cib/cib.xml";
/// The time after which the command of an operation is killed. Its worker goes on.
const OPERATION_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// One user's access to the cluster. Methods that read or filter may block.
#[derive(Clone, Debug)]
pub struct Gate {
    watch: Arc<Watch>,
    /// The user whose ACLs are to be applied, if any.
    restricted: Option<String>,
    acts_as: RunAs,
}

/// The reason why a gate returns nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Withheld {
    Denied(String),
    Missing(String),
}

/// Signals new snapshots, without their content.
#[derive(Debug)]
pub struct Updates(Receiver<Arc<Snapshot>>);

impl Updates {
    /// Waits for a snapshot that is newer than at the last call.
    pub async fn changed(&mut self) {
        // The watcher's thread keeps the sender for ever.
        let _ = self.0.changed().await;
    }

    /// Returns whether there is such a snapshot.
    pub fn take_change(&mut self) -> bool {
        self.0.borrow_and_update().has_changed()
    }
}

impl Gate {
    pub fn of_user(watch: Arc<Watch>, name: &str, acts_as: RunAs) -> Gate {
        Gate { watch, restricted: acl::is_restricted(name).then(|| name.to_owned()), acts_as }
    }

    /// Passes what the CIB manager shows to this process's own user.
    pub fn of_process(watch: Arc<Watch>) -> Gate {
        Gate { watch, restricted: None, acts_as: RunAs::CurrentUser }
    }

    pub fn updates(&self) -> Updates {
        Updates(self.watch.subscribe())
    }

    /// Returns the API revision for a snapshot number.
    pub fn revision(&self, number: u64) -> String {
        self.watch.revision(number)
    }

    /// Whether ACLs never apply, so that this user shares snapshots and changes with all such users.
    pub fn is_open(&self) -> bool {
        self.restricted.is_none() && !self.watch.is_restricted()
    }

    /// Returns the changes after `revision`; `None` if it is unknown or too old, or unless the gate [is
    /// open](Gate::is_open).
    pub fn changes_since(&self, revision: &str) -> Option<Vec<(u64, Arc<str>)>> {
        self.is_open().then(|| self.watch.since(revision))?
    }

    /// Returns the user's view of the latest snapshot. Does not block if the gate [is open](Gate::is_open).
    pub fn snapshot(&self) -> Arc<Snapshot> {
        let latest = self.watch.snapshot();
        match &self.restricted {
            _ if latest.is_partial => Arc::new(latest.as_view()),
            Some(user) if latest.cib.is_some() => Arc::new(latest.for_user(user)),
            Some(_) | None => latest,
        }
    }

    /// Whether the user may have content that cannot be filtered.
    pub fn reads_everything(&self) -> bool {
        let Some(user) = &self.restricted else { return !self.watch.snapshot().is_partial };
        self.rules().is_some_and(|cib| acl::reads_everything(&cib, user, &cib_client::acl_facts(&cib)))
    }

    /// Returns the actions that the user's ACLs rule out; none if they are unknown.
    pub fn denials(&self) -> Denials {
        self.restricted.as_ref().and_then(|user| Some(denials(&self.rules()?, user))).unwrap_or_default()
    }

    /// Returns the last lines of the log, newest first.
    pub fn journal(&self, count: usize) -> Result<Vec<Line>, Withheld> {
        if !self.reads_everything() {
            return Err(Withheld::Denied("reading the log requires read access to the whole CIB".into()));
        }
        journal(self.watch.site(), count).map_err(|error| {
            Withheld::Denied(format!("cannot read the log: {error}; run this program as root"))
        })
    }

    /// Returns the newest saved scheduler inputs before a time, in milliseconds since the epoch.
    pub fn saved_inputs(&self, before_ms: u64, count: usize) -> Result<Vec<SavedInput>, Withheld> {
        self.rules_for_past()?;
        Ok(SavedInputs(self.watch.site()).before(before_ms, count))
    }

    /// Returns the user's view of a saved scheduler input.
    pub fn saved_input(&self, name: &str) -> Result<Snapshot, Withheld> {
        let rules = self.rules_for_past()?;
        let past = SavedInputs(self.watch.site()).open(name).map_err(Withheld::Missing)?;
        let taken =
            WallTime::from_secs(past.attr("execution-date").and_then(|secs| secs.parse().ok()).unwrap_or(0));
        let Some((user, current)) = rules else { return Ok(Snapshot::of(past, taken, None, None)) };
        let facts = cib_client::acl_facts_of(&[&current, &past]);
        match acl::view_of_past(&past, &current, Some(user), &facts) {
            None => Err(Withheld::Denied(format!("{user} has no read access to this scheduler input"))),
            Some(seen) if seen == past => Ok(Snapshot::of(past, taken, None, None)),
            Some(seen) => {
                let seen = cib_client::filtered::without_definition_changes(seen, taken);
                Ok(Snapshot { taken, ..Snapshot::default() }.with_view(seen, &past))
            }
        }
    }

    /// Returns the user and the CIB whose ACLs apply to the past, if any do. Fails for a user without access.
    fn rules_for_past(&self) -> Result<Option<(&str, Element)>, Withheld> {
        let denied = || Withheld::Denied("reading past transitions requires read access to the CIB".into());
        let Some(user) = self.restricted.as_deref() else {
            return if self.reads_everything() { Ok(None) } else { Err(denied()) };
        };
        let current = self.rules().ok_or_else(denied)?;
        acl::view(&current, user, &cib_client::acl_facts(&current)).ok_or_else(denied)?;
        Ok(Some((user, current)))
    }

    /// Returns the CIB that holds today's ACLs: the stored one while the cluster is stopped. `None` if they are unknown.
    fn rules(&self) -> Option<Element> {
        let latest = self.watch.snapshot();
        if latest.cib.is_some() {
            return latest.cib.clone().filter(|_| !latest.is_partial);
        }
        let place = self.watch.place().filter(|place| place.file.is_none())?;
        let mut bytes = Vec::new();
        let file = sys::files::read(&place.path(STORED_CIB)).ok()?;
        file.take(model::limits::DOCUMENT_BYTES_MAX as u64).read_to_end(&mut bytes).ok()?;
        xml::parse_bytes(&bytes).ok().filter(|cib| cib.child("configuration").is_some())
    }

    /// Whether a CIB file takes the place of a cluster.
    pub fn is_file(&self) -> bool {
        self.watch.place().is_some_and(|place| place.file.is_some())
    }

    /// Runs an action on the cluster.
    pub fn perform(&self, action: &Action) -> io::Result<Outcome> {
        perform::perform(self.watch.site(), self.place()?, action, &self.acts_as)
    }

    /// Runs a command that prints a report. Returns its standard output, and an outcome with only its standard error.
    pub fn query(&self, action: &Action) -> io::Result<(String, Outcome)> {
        perform::query(
            self.watch.site(),
            self.place()?,
            action,
            &self.acts_as,
            perform::usual_timeout(action),
        )
    }

    /// Like [`Gate::query`], for a restart, move or drain, which gives up by its own timeouts.
    pub fn operate(&self, action: &Action) -> io::Result<(String, Outcome)> {
        perform::query(self.watch.site(), self.place()?, action, &self.acts_as, OPERATION_TIMEOUT)
    }

    /// Runs an action on a copy of `cib`. Returns the new CIB, or the command's output if it failed.
    pub fn apply_to_copy(&self, action: &Action, cib: &Element) -> Result<Element, String> {
        perform::apply_to_copy(self.watch.site(), action, cib)
    }

    /// Returns the text of `systole plan` for an action.
    pub fn plan_text(&self, action: &Action) -> Result<String, String> {
        let snapshot = self.snapshot();
        let cib = snapshot.schedulable.as_ref().or(snapshot.cib.as_ref());
        let cib = cib.ok_or(match snapshot.scope {
            Scope::Nothing => "You have no read access to the CIB.",
            Scope::Whole | Scope::Part(_) => "The cluster is not reachable.",
        })?;
        perform::plan_text(self.watch.site(), cib, action)
    }

    fn place(&self) -> io::Result<&Source> {
        self.watch.place().ok_or_else(|| io::Error::other("no node is reachable"))
    }
}
