// SPDX-License-Identifier: GPL-2.0-or-later
//! `test`, which changes nothing, and `add`, `replace` and `remove`: they change the cluster's options, and wait for the arbiters' reports.
//!
//! The arbiters keep the order that makes a change safe, so a command may end at any moment. A record is deleted only when every node
//! is known to have left it.

use crate::key::Access;
use crate::ring::Ring;
use crate::standing::{Node, Standing, shown_url};
use crate::{PROGRAM, block_on, refusal};
use cib::Operation;
use cib_client::{CibAccess, CibLocation};
use diagnostics::Failure;
use messages::cib::{Command, option, transaction};
use model::options::cluster::{WITNESS, WITNESS_CERTIFICATE, WITNESS_SECRET};
use model::witness::{Condition, Place};
use model::{ExitCode, Interval};
use output::Output;
use std::time::Duration;
use witness_store::{Address, Store};
use xml::Element;

const CIB_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a failed change waits for the nodes to leave its record.
const RETREAT_TIMEOUT: Interval = Interval::from_secs(10);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Intent {
    Add,
    Replace,
}

/// Tests the witness at a URL, or else that of the cluster, even if it is idle.
pub fn test(folder: Option<&String>, access: &Access, out: &mut Output<'_>) -> Result<(), Failure> {
    prove(&match folder {
        Some(folder) => access.place(&Address::fresh(folder, "test").map_err(Failure::usage)?)?,
        None => Standing::read()?.place.ok_or_else(|| refusal("the cluster has no witness"))?,
    })?;
    out.info("The witness answers, and refuses stale writes")
}

fn prove(place: &Place) -> Result<(), Failure> {
    let mut store = Store::new(place).map_err(Failure::usage)?;
    block_on(store.prove())?
        .map_err(|error| Failure::new(ExitCode::UNAVAILABLE, format_args!("{error}; nothing was changed")))
}

pub fn adopt(
    intent: Intent,
    folder: &str,
    access: &Access,
    timeout: Interval,
    out: &mut Output<'_>,
) -> Result<(), Failure> {
    let (old, ring) = check(intent)?;
    let new = access.place(&Address::fresh(folder, &ring.cluster_name).map_err(Failure::usage)?)?;
    prove(&new)?;
    out.info("The witness refuses stale writes. Waiting for both nodes ...")?;
    out.flush()?;
    // Typing the key and the proof take time.
    if check(intent)?.0 != old {
        return Err(refusal("another command has changed the witness meanwhile"));
    }
    set_options(Some(&new))?;
    let is_ready = |node: &Node| node.uses(&new) && node.condition() == Some(Condition::Ready);
    let is_overtaken = |now: &Standing| now.place.as_ref() != Some(&new);
    let is_done =
        |now: &Standing| ring.membership.nodes.iter().all(|it| now.node(&it.node.name).is_some_and(is_ready));
    match Standing::wait(timeout, |now| is_done(now) || is_overtaken(now))? {
        Ok(now) if is_overtaken(&now) => {
            Err(Failure::new(ExitCode::ERROR, "another command has changed the witness"))
        }
        Ok(now) => {
            out.emit(&now)?;
            old.map_or(Ok(()), |old| delete_record(&old, out))
        }
        Err(last) => {
            set_options(old.as_ref())?;
            let has_left = |now: &Standing| now.nodes.iter().all(|node| node.is_online && !node.uses(&new));
            if Standing::wait(RETREAT_TIMEOUT.min(timeout), has_left)?.is_ok() {
                delete_record(&new, out)?;
            }
            let (timeout, conditions) = (timeout.readable(), last.conditions());
            let text = format_args!(
                "The nodes were not both ready within {timeout}, so the earlier settings are restored.\n{conditions}"
            );
            Err(Failure::new(ExitCode::TIMEOUT, text))
        }
    }
}

/// Returns the present witness, unless the cluster cannot take a new one.
fn check(intent: Intent) -> Result<(Option<Place>, Ring), Failure> {
    let standing = Standing::read()?;
    match (intent, &standing.place) {
        (Intent::Add, Some(_)) => {
            return Err(refusal("the cluster has a witness already, so use replace in place of add"));
        }
        (Intent::Replace, None) => {
            return Err(refusal("the cluster has no witness, so use add in place of replace"));
        }
        _ => {}
    }
    let ring = Ring::read()?;
    if let Some(obstacle) = ring.obstacle() {
        return Err(refusal(obstacle));
    }
    // A witness that is replaced may be dead, and the new one makes nothing worse.
    if let Some(node) = standing.nodes.iter().find(|node| node.has_foreign_sbd)
        && standing.fences_by_watchdog
        && intent == Intent::Add
    {
        return Err(refusal(format_args!(
            "{} runs the distribution's sbd without a disk, which knows no witness, and resets the node that should go on. Use \
             systole-sbd.service in its place",
            node.name
        )));
    }
    let is_online = |name| standing.node(name).is_some_and(|node| node.is_online);
    match ring.membership.nodes.iter().find(|member| !member.is_member() || !is_online(&member.node.name)) {
        Some(absent) => {
            Err(refusal(format_args!("both nodes must be online, but {} is not", absent.node.name)))
        }
        None => Ok((standing.place, ring)),
    }
}

pub fn remove(timeout: Interval, out: &mut Output<'_>) -> Result<(), Failure> {
    let old = Standing::read()?.place;
    if old.is_some() {
        if has_diskless_sbd() && Ring::read()?.obstacle().is_none() {
            return Err(refusal(
                "SBD runs without a disk, and without a witness it resets a server that loses the other. Replace the witness, or \
                 first turn SBD off",
            ));
        }
        set_options(None)?;
    }
    let now = Standing::wait(timeout, |now| now.nodes.iter().all(|node| node.report.is_none()))?.map_err(|last| {
        let text = format_args!(
            "The options are deleted, but a node still uses the witness. Keep it running until both have left it.\n{}",
            last.conditions()
        );
        Failure::new(ExitCode::TIMEOUT, text)
    })?;
    out.emit(&now)?;
    // An offline node has no attributes, and still knows the witness.
    match (old, now.nodes.iter().find(|node| !node.is_online)) {
        (None, _) => Ok(()),
        (Some(old), None) => delete_record(&old, out),
        (Some(old), Some(absent)) => out.info(format_args!(
            "The record {} is kept, because {} is offline",
            shown_url(&old),
            absent.name
        )),
    }
}

fn has_diskless_sbd() -> bool {
    let host = compat::Host::new(&runtime::Environment::load(PROGRAM).paths.root);
    host.sbd_files().locate().is_some() && host.sbd_disks().is_empty()
}

/// A failure is only reported, since a dead witness is the usual reason to replace it.
fn delete_record(place: &Place, out: &mut Output<'_>) -> Result<(), Failure> {
    let Err(error) = block_on(async { Store::new(place)?.delete().await })? else { return Ok(()) };
    let url = shown_url(place);
    out.add_once(output::Entry::new("undeleted").attr("url", &url).attr("error", error.to_string()));
    out.info(format_args!("The record {url} is no longer used, but could not be deleted: {error}"))
}

/// Replaces all three options in one change, in the set that takes precedence.
fn set_options(place: Option<&Place>) -> Result<(), Failure> {
    const SET: &str = "cib-bootstrap-options";
    let names = [WITNESS.name(), WITNESS_SECRET.name(), WITNESS_CERTIFICATE.name()];
    let delete = |name| {
        let path = format!("/cib/configuration/crm_config//nvpair[@name='{name}']");
        let options = option::XPATH | option::MULTIPLE;
        Command::new(Operation::Delete.as_str(), 0, options).section(&path).data(Element::new("nvpair"))
    };
    let create = |Place { url, secret, certificate }: &Place| {
        let mut set = Element::new("cluster_property_set").with_attr("id", SET);
        set.extend(
            names.into_iter().zip([url, secret, certificate]).filter(|(_, value)| !value.is_empty()).map(
                |(name, value)| {
                    let pair = Element::new("nvpair").with_attr("id", format!("{SET}-{name}"));
                    pair.with_attr("name", name).with_attr("value", value)
                },
            ),
        );
        let options = Element::new("crm_config").with_child(set);
        Command::new(Operation::Modify.as_str(), 0, option::NONE).section("crm_config").data(options)
    };
    let changes = transaction(names.map(delete).into_iter().chain(place.map(create)));
    let commit = Command::new(Operation::CommitTransaction.as_str(), 0, option::NONE).data(changes);
    let failed = |error: cib_client::AccessError| error.failure("Could not change the cluster's options");
    let mut cib = CibAccess::open_at(CibLocation::Live, PROGRAM).map_err(failed)?;
    let rc = cib.call(commit, CIB_TIMEOUT).map_err(failed)?.rc;
    if !rc.is_ok() {
        return Err(Failure::refused(rc));
    }
    cib.close().map_err(failed)
}
