// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads the CIB, and writes changes as patchsets that fail instead of overwriting a concurrent change.
//!
//! Pacemaker's CIB manager, like ours, refuses a patchset whose source version is not the current one
//! (`xml_patch_version_check()` in lib/common/patchset.c), and checks ACLs only for what it changes.

use crate::Guard;
use cib::{Operation, Version, patch};
use cib_client::{Answer, CibAccess};
use diagnostics::Failure;
use messages::cib::{Command, option};
use model::{ExitCode, LegacyRc};
use std::time::{Duration, Instant};
use xml::Element;

/// Timeout of a request, and of all attempts to write between status updates.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Access to the CIB that the environment selects. Reconnects after an error.
pub struct Connection {
    /// The name that the CIB records as `update-client`.
    client: String,
    access: Option<CibAccess>,
}

impl Connection {
    pub fn new(client: &str) -> Connection {
        Connection { client: client.to_owned(), access: None }
    }

    /// Returns the open CIB, connecting if necessary.
    pub fn access(&mut self) -> Result<&mut CibAccess, Failure> {
        let access = match self.access.take() {
            Some(access) => access,
            None => CibAccess::open(&self.client)?,
        };
        Ok(self.access.insert(access))
    }

    pub fn call(&mut self, command: Command) -> Result<Answer, Failure> {
        let answer = self.access()?.call(command, TIMEOUT);
        Ok(answer.inspect_err(|_| self.access = None)?)
    }

    /// Returns the current CIB, as far as the user may read it.
    pub fn read(&mut self) -> Result<Element, Failure> {
        if let Some(CibAccess::File { path: Some(path), .. }) = &self.access {
            self.access = Some(CibAccess::open_file(path.clone())?);
        }
        self.query(option::NONE)
    }

    fn query(&mut self, options: u32) -> Result<Element, Failure> {
        let answer = self.call(Command::new(Operation::Query.as_str(), 0, option::SCOPE_LOCAL | options))?;
        let rc = answer.rc;
        let unreadable =
            || Failure::new(rc.exit_code(), format_args!("Could not query the CIB: {}", rc.text()));
        answer.data.filter(|_| rc.is_ok()).ok_or_else(unreadable)
    }

    /// Changes `old`, which was just read, to `new`. Returns false, and changes nothing, if the guarded part differs
    /// by now.
    pub fn write(&mut self, old: &Element, new: &Element, guard: Guard) -> Result<bool, Failure> {
        self.send(old, new, guard, option::NONE)
    }

    /// Has the CIB manager check a change against the ACLs and the schema, without making it.
    pub fn check(&mut self, old: &Element, new: &Element) -> Result<(), Failure> {
        self.send(old, new, Guard::Nothing, option::DRY_RUN).map(drop)
    }

    fn send(&mut self, old: &Element, new: &Element, guard: Guard, options: u32) -> Result<bool, Failure> {
        let Some(mut patch) = patch::make(old, new) else { return Ok(true) };
        if guard != Guard::Nothing && old.attr("epoch").is_none() {
            let text = "a safe change needs the CIB's version; ask for read access to /cib";
            return Err(Failure::new(ExitCode::INSUFFICIENT_PRIV, text));
        }
        count_moves(&mut patch, new);
        // A change of the root element carries its version attributes.
        let changes_root = old.without_children() != new.without_children();
        let (mut source, since) = (Version::of(old), Instant::now());
        loop {
            patch.remove_elements(|child| child.name() == "version");
            if guard != Guard::Nothing {
                patch.insert(0, patch_versions(source));
            }
            let answer =
                self.call(Command::new(Operation::ApplyPatch.as_str(), 0, options).data(patch.clone()))?;
            match answer.rc {
                LegacyRc::OK => return Ok(self.access()?.save().map(|()| true)?),
                LegacyRc::OLD_DATA | LegacyRc::DIFF_RESYNC => {}
                rc => {
                    let reason = answer.reason.unwrap_or_else(|| rc.text().to_owned());
                    return Err(Failure::new(
                        rc.exit_code(),
                        format_args!("Could not change the CIB: {reason}"),
                    ));
                }
            }
            let current = Version::of(&self.query(option::NO_CHILDREN)?);
            let is_same_configuration = Version { num_updates: source.num_updates, ..current } == source;
            if guard != Guard::Configuration || changes_root || !is_same_configuration {
                return Ok(false);
            }
            if since.elapsed() > TIMEOUT {
                let text =
                    "the status changes too fast for a safe change; try again after 'crm_resource --wait'";
                return Err(Failure::new(ExitCode::TIMEOUT, text));
            }
            source = current;
        }
    }
}

/// Builds a patchset's `<version>`. The target only has to be higher: the CIB manager sets the new version.
pub fn patch_versions(source: Version) -> Element {
    let element = |name: &'static str, version: Version| {
        Element::new(name)
            .with_attr("admin_epoch", version.admin_epoch)
            .with_attr("epoch", version.epoch)
            .with_attr("num_updates", version.num_updates)
    };
    let target = Version::new(source.admin_epoch, source.epoch.saturating_add(1), 0);
    Element::new("version").with_child(element("source", source)).with_child(element("target", target))
}

/// Adds a modification without effect to a patchset that only reorders. A CIB manager applies bare moves, but neither
/// checks ACLs, raises the epoch, stores the result nor notifies the DC.
fn count_moves(patch: &mut Element, new: &Element) {
    if patch.elements_named("change").any(|change| change.attr("operation") != Some("move")) {
        return;
    }
    let moved = patch.elements_named("change").filter_map(|change| change.attr("path"));
    let modifications: Vec<Element> = moved
        .filter_map(|path| {
            let (parent_path, _) = path.rsplit_once('/')?;
            let parent = parent_path.split('/').skip(2).try_fold(new, |parent, step| {
                match step.split_once("[@id='") {
                    Some((tag, id)) => parent.child_with_id(tag, id.strip_suffix("']")?),
                    None => parent.child(step),
                }
            })?;
            let change =
                Element::new("change").with_attr("operation", "modify").with_attr("path", parent_path);
            let result = Element::new("change-result").with_child(parent.without_children());
            Some(change.with_child(Element::new("change-list")).with_child(result))
        })
        .collect();
    patch.extend(modifications);
}
