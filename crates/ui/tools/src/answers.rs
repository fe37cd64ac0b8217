// SPDX-License-Identifier: GPL-2.0-or-later
//! What the tools would answer, for programs that stay and ask often: the same reports, of a CIB that is at hand.
//!
//! Decides: how a status is taken apart, so that what has changed can be told alone. Given: a CIB, and what the fencer knows.
//! Leaves to others: every word (`status`, `advice`).

use crate::acceptable::acceptable;
use crate::cib_access::acl_facts;
use crate::filtered::without_definition_changes;
use crate::output::{Entry, value};
use crate::status::{Daemons, FencingHistory, Sections, Show, View};
use ::cib::{Context, Operation, Request, acl};
use messages::cib::Command;
use messages::fencer::HistoryEntry;
use model::{ExitCode, WallTime};
use scheduler::Cluster;
use serde_json::Value;
use std::ffi::OsString;
use xml::Element;

/// A report as `--output-as=json` has it, with the program's exit code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// What the program would exit with.
    pub code: ExitCode,
    /// The report.
    pub json: String,
}

/// An element of what `crm_mon --output-as=json` has, by its section and its name, which may come twice.
pub type Piece = ((String, String), Value);

/// How a cluster is.
pub struct Status {
    /// In pieces, so that what has changed can be told alone.
    pub pieces: Vec<Piece>,
    /// As the scheduler knows it.
    pub cluster: Cluster,
}

/// The status that `crm_mon` would show of a CIB; if it cannot be used, why.
pub fn status(
    cib: &Element,
    now: WallTime,
    node: Option<&str>,
    fencing: Option<Vec<HistoryEntry>>,
) -> Result<Status, String> {
    let cib = acceptable(cib, |_| {}).map_err(|refusal| refusal.to_string())?;
    let cluster = scheduler::unpack(&cib, now).0.with_lost_tickets();
    let daemons = Daemons { node_name: node.map(str::to_owned), ..Daemons::default() };
    let fencing = fencing.map(|history| FencingHistory::new(Ok(history)));
    // What was run on nodes is as long as all the rest together, and is asked for by resource.
    let sections = Sections { operations: false, ..Sections::ALL };
    let show = Show { inactive: true, pending: true, descriptions: true, ..Show::default() };
    let view = View { daemons: &daemons, fencing: fencing.as_ref(), ..View::new(&cluster, sections, show) };
    let mut pieces = Vec::new();
    for section in view.entries() {
        let named = |entry: &Entry| Some((place(section.name(), entry)?, value(entry)));
        pieces.extend(section.entries().filter_map(named));
    }
    Ok(Status { pieces, cluster })
}

/// What resources have gone through on each node, with fail counts and thresholds, as `crm_mon` has it in `node_history`.
pub fn histories(cluster: &Cluster) -> Option<Value> {
    let sections = Sections { operations: true, ..Sections::default() };
    let entries = View::new(cluster, sections, Show::default()).entries();
    entries.iter().find(|entry| entry.name() == "node_history").map(value)
}

/// By which section and name an element of a report is known.
fn place(section: &str, entry: &Entry) -> Option<(String, String)> {
    let named = |section: &str, name: &str| Some((section.to_owned(), entry.value(name)));
    match section {
        // When it was taken is no news of the cluster.
        "summary" if entry.name() == "last_update" => None,
        "summary" => Some((section.to_owned(), entry.name().to_owned())),
        "nodes" => named("node", "name"),
        "node_attributes" => named("attributes", "name"),
        "node_history" => named("fail_counts", "name"),
        "failures" => {
            let key = format!("{}{} on {}", entry.value("op_key"), entry.value("id"), entry.value("node"));
            Some(("failure".to_owned(), key))
        }
        "fence_history" => {
            let key = ["completed", "action", "target", "origin", "client"].map(|name| entry.value(name));
            Some(("fencing".to_owned(), key.join(" ").trim_start().to_owned()))
        }
        _ => named(entry.name(), "id"),
    }
}

/// The CIB as a user may see it, in which hidden parameters do not count as changes; if that is nothing, why.
pub fn seen_by(cib: &Element, user: &str) -> Result<Element, String> {
    if !acl::is_restricted(user) {
        return Ok(cib.clone());
    }
    let command = Command { user: Some(user.to_owned()), ..Command::new(Operation::Query.as_str(), 0, 0) };
    let context = Context { acl: acl_facts(cib), cib_is_valid: true, ..Context::default() };
    let request = Request::from_message(&command.to_xml()).map_err(|refusal| refusal.to_string())?;
    let view = ::cib::query(cib, &request, &context).map_err(|refusal| refusal.to_string())?;
    Ok(if view == *cib { view } else { without_definition_changes(view, context.acl.now) })
}

/// What `systole explain` says of a resource; without one, the overview.
pub fn explain(cib: &Element, resource: Option<&str>, on: Option<&str>, tries: usize) -> Report {
    let mut words = vec!["explain".to_owned(), "--output-as=json".to_owned(), format!("--tries={tries}")];
    words.extend(on.map(|node| format!("--on={node}")));
    words.extend(resource.into_iter().flat_map(|name| ["--".to_owned(), name.to_owned()]));
    report(&words, |words, out, err| crate::advice::explain::of_cib(words, cib, out, err))
}

/// What `systole plan` says of the way from one CIB to another (or to a configuration, or by a patchset).
pub fn plan(old: &Element, new: Element) -> Report {
    let words = ["plan", "--output-as=json"].map(str::to_owned);
    report(&words, |words, out, err| crate::advice::plan::of_cibs(words, (old, new), out, err))
}

/// What `systole lint` says of a CIB.
pub fn lint(cib: &Element) -> Report {
    let words = ["lint", "--output-as=json"].map(str::to_owned);
    report(&words, |words, out, err| crate::advice::lint::of_cib(words, cib, out, err))
}

fn report(
    words: &[String],
    run: impl FnOnce(&[OsString], &mut dyn std::io::Write, &mut dyn std::io::Write) -> ExitCode,
) -> Report {
    let words: Vec<OsString> = words.iter().map(OsString::from).collect();
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let code = run(&words, &mut out, &mut err);
    // What is wrong with the call itself is no report: then the words are all there is.
    let said = if out.is_empty() { &err } else { &out };
    let json = String::from_utf8_lossy(said).into_owned();
    let json = if out.is_empty() { serde_json::json!({ "error": json.trim() }).to_string() } else { json };
    Report { code, json }
}

/// The words of a command line, as a shell takes it apart; none if a quote is not ended.
pub fn words(line: &str) -> Option<Vec<String>> {
    crate::advice::words(line)
}

/// A word as a shell has to be told it.
pub fn quoted(word: &str) -> String {
    crate::shell_words::word(word)
}
