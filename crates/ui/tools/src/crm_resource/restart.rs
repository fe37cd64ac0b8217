// SPDX-License-Identifier: GPL-2.0-or-later
//! `--restart`: Pacemaker's messages and exit codes around [`operations`], which does the restart.
//!
//! Scripts expect the messages of `--set-parameter` and `--delete-parameter` for `target-role`. The worker changes that
//! setting, so that it is restored even if this process is killed. Each change that the worker reports is repeated on a
//! scratch copy of the resources, which prints those messages.

use super::set::{Change, delete_value, kept_element, set_value};
use super::site::Site;
use super::wait::whole_seconds;
use cib_client::CibSession;
use diagnostics::Failure;
use model::ExitCode;
use model::options::meta;
use model::status::base_name;
use operations::{Care, Event, Follow, Job, Operation, Restart, STOP, STOPPED};
use output::{Format, Output};
use scheduler::{ResourceId, Variant};
use std::io::sink;
use std::time::Duration;
use xml::Element;

const TARGET_ROLE: &str = meta::TARGET_ROLE.name();

/// The resource to restart.
struct Subject {
    id: ResourceId,
    name: String,
    /// The resources whose `target-role` stops it.
    holders: Vec<ResourceId>,
}

pub(super) fn restart(site: &mut Site<'_>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let (mut id, _) = site.resource()?;
    let cluster = &site.cluster;
    // A bundled resource stands for its bundle.
    if cluster.is_of_bundle(id) {
        let ancestors = std::iter::successors(Some(id), |&id| cluster.resource(id).parent);
        id = ancestors.last().unwrap_or(id);
    }
    let is_collective =
        matches!(cluster.resource(cluster.outermost(id)).variant, Variant::Clone | Variant::Bundle);
    let mut subject = Subject { id, name: cluster.resource(id).id.to_string(), holders: Vec::new() };
    if is_collective && site.node.is_some() {
        // Pacemaker bans the instance, and prints no progress.
        out.set_quiet();
    } else {
        let (mut text, mut errors) = (sink(), sink());
        let silent = &mut Output::new("", "", Format::Text, true, &mut text, &mut errors);
        // If the setting is ambiguous, the worker uses a hold.
        subject.holders = disable_copy(site, &subject, silent).unwrap_or_default();
    }
    let configured_id = |&holder: &ResourceId| base_name(&site.cluster.resource(holder).id).to_owned();
    let restart = Restart {
        resource: site.requested().to_owned(),
        node: site.node.map(|node| site.node_name(node).to_owned()),
        is_demotion: site.options.promoted_only(),
        care: Care::AsPacemaker,
        role_holders: subject.holders.iter().map(configured_id).collect(),
    };
    let timeout_s = whole_seconds(site.options.timeout_ms());
    let timeout = (timeout_s > 0).then(|| Duration::from_secs(timeout_s));
    let job = Job { operation: Operation::Restart(restart), timeout };
    // The restart goes on if the output fails.
    let result = operations::run(&job, &mut operations::Equipment::default(), Follow::ToEnd, &mut |event| {
        drop(report(&event, site, &subject, out))
    });
    result.map(|()| ExitCode::OK).map_err(|failure| {
        failure.details.iter().chain(&failure.text).for_each(|line| out.error(line));
        Failure::bare(failure.code)
    })
}

fn report(
    event: &Event,
    site: &mut Site<'_>,
    subject: &Subject,
    out: &mut Output<'_>,
) -> Result<(), Failure> {
    let list = |names: &[String], out: &mut Output<'_>| {
        names.iter().try_for_each(|name| out.info(format_args!(" * {name}")))
    };
    match event {
        Event::Disabled => drop(disable_copy(site, subject, out)?),
        Event::Enabled => enable_copy(site, subject, out)?,
        Event::Waiting { goal, names } => {
            out.info(format_args!("Waiting for {} resources to {goal}:", names.len()))?;
            list(names, out)?;
        }
        Event::GaveUp { goal, names } => {
            let step = if goal == STOP { "shutdown" } else { "restart" };
            let (name, count) = (&subject.name, names.len());
            out.error(format_args!("Could not complete {step} of {name}, {count} resources remaining"));
            list(names, out)?;
        }
        Event::Begun | Event::Note(_) | Event::Proved(_) => {}
    }
    out.flush()
}

/// Disables the subject in a new scratch copy, and returns the holders.
fn disable_copy(
    site: &mut Site<'_>,
    subject: &Subject,
    out: &mut Output<'_>,
) -> Result<Vec<ResourceId>, Failure> {
    site.session = CibSession::scratch(&site.kept);
    let change = Change::of_meta(TARGET_ROLE, site.options.force);
    set_value(site, subject.id, &subject.name, &change, STOPPED, out)
}

/// Gives each holder in the scratch copy its own earlier `target-role`.
fn enable_copy(site: &mut Site<'_>, subject: &Subject, out: &mut Output<'_>) -> Result<(), Failure> {
    let roles: Vec<Option<String>> =
        subject.holders.iter().map(|&holder| own_role(&kept_element(site, holder).ok()?)).collect();
    let force = site.options.force;
    let mut restore = |id: ResourceId, role: Option<&str>, force| {
        let (name, change) = (site.cluster.resource(id).id.to_string(), Change::of_meta(TARGET_ROLE, force));
        match role {
            Some(role) => set_value(site, id, &name, &change, role, out).map(drop),
            None => delete_value(site, id, &name, &change, out),
        }
    };
    match roles.split_first() {
        Some((role, others)) if others.iter().all(|other| other == role) => {
            restore(subject.id, role.as_deref(), force)
        }
        _ => {
            subject.holders.iter().zip(&roles).try_for_each(|(&id, role)| restore(id, role.as_deref(), true))
        }
    }
}

fn own_role(resource: &Element) -> Option<String> {
    let mut pairs = resource.elements_named("meta_attributes").flat_map(Element::elements);
    pairs.find(|pair| pair.attr("name") == Some(TARGET_ROLE))?.attr("value").map(str::to_owned)
}
