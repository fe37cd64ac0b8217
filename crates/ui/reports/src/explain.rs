// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of `systole explain`: a resource's placement, its pending actions, and changes that would move it.

use super::sandbox::Sandbox;
use super::waiting::Waiting;
pub use super::waiting::{Knowledge, Watched};
use super::{effective_time, misspelt, overview};
use crate::progress::Prospect;
use crate::records;
use advice::explain::{
    self, ActionView, Budget, Explanation, NodeView, Place, Question, Search, SearchRequest, Term, Verdict,
};
use advice::failure::missing_agent;
use advice::verdict::Sight;
use diagnostics::Failure;
use diagnostics::names::unknown;
use model::status::base_name;
use model::{ExitCode, Score};
use output::{Entry, Message, Output, Style};
use scheduler::{Cluster, ResourceId, Variant};
use status::find::{find_all, in_order};
use std::fmt::Write as _;
use xml::Element;

/// Maximum number of bundle members in text output.
const PARTS_SHOWN: usize = 16;
/// Maximum number of nodes in text output; other formats list all.
const NODES_SHOWN: usize = 12;
/// Valid values of `--action`.
const ACTIONS: [&str; 16] = [
    "start",
    "stop",
    "promote",
    "demote",
    "monitor",
    "probe",
    "migrate_to",
    "migrate_from",
    "reload",
    "reload-agent",
    "notify",
    "cancel",
    "delete",
    "lrm_delete",
    "clear_failcount",
    "meta-data",
];
/// Maximum number of IDs listed in an "unknown resource" error.
const RESOURCES_NAMED: usize = 40;

/// The subject of an explanation.
#[derive(Clone, Copy, Debug)]
pub struct Query<'a> {
    /// A resource or instance ID; `None` selects the overview.
    pub resource: Option<&'a str>,
    /// Limits the report to this node.
    pub node: Option<&'a str>,
    /// Limits the report to actions of this name.
    pub action: Option<&'a str>,
    /// Maximum number of scheduler runs in the search for changes; 0 disables the search.
    pub tries: usize,
}

/// Writes the explanation for a [usable](crate::usable) CIB. Fails if the resource, node or action is unknown.
pub fn report(
    cib: &Element,
    sight: Sight,
    query: &Query<'_>,
    knowledge: Knowledge<'_>,
    style: Style,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let (cib, now) = (&sight.completed(cib), effective_time(cib));
    let (cluster, _) = scheduler::unpack_with_reasons(cib, now);
    let schedule = scheduler::plan(&cluster, &scheduler::Options::default());
    let mut sandbox = Sandbox::new(matches!(knowledge, Knowledge::Watched(watched) if watched.is_file));
    let waiting = Waiting::new(knowledge, sight, &cluster, &schedule);
    let Some(name) = query.resource else {
        if query.node.is_some() || query.action.is_some() {
            return Err(Failure::usage("--on and --action require RESOURCE"));
        }
        let mut found = explain::overview(
            (cib, now),
            &cluster,
            &schedule,
            sight,
            &crate::agents::own(&cluster),
            query.tries,
        );
        found.verdict = waiting.complete(found.verdict);
        out.emit(&overview::Report { overview: found, waiting, style })?;
        return Ok(ExitCode::OK);
    };
    let Some((resource, instances)) = meant_by(&cluster, name) else {
        return Err(unknown_resource(&cluster, name));
    };
    if sight.hides_status(cib) {
        let text = format!("ACLs hide the nodes or their status from you, so the state of {name} is unknown");
        return Err(Failure::new(ExitCode::INSUFFICIENT_PRIV, text));
    }
    let node = match query.node {
        Some(wanted) => match cluster.node_named(wanted) {
            Some(node) => Some(node),
            None => {
                let known: Vec<&str> = cluster.nodes.iter().map(|node| &*node.name).collect();
                let text = unknown("node", wanted, &known, known.join(", "));
                return Err(Failure::new(ExitCode::NOSUCH, text));
            }
        },
        None => None,
    };
    if let Some(action) = query.action
        && !ACTIONS.iter().any(|known| known.eq_ignore_ascii_case(action))
    {
        let text = unknown("action", action, &ACTIONS, ACTIONS.join(", "));
        return Err(Failure::new(ExitCode::NOSUCH, text));
    }
    let question = Question { node, action: query.action.map(str::to_owned) };
    let mut explanation = explain::explain(&cluster, &schedule, resource, &question);
    explanation
        .notes
        .extend(sight.concern().filter(|_| sight == Sight::Filtered).map(|hidden| hidden.to_string()));
    if !instances.is_empty() {
        let part = |instance| explain::explain(&cluster, &schedule, instance, &question);
        explanation.parts = instances.into_iter().map(part).collect();
    }
    let search = (query.tries > 0).then(|| {
        let budget = Budget { runs: query.tries, ..Budget::default() };
        let (cluster, schedule) = (&cluster, &schedule);
        let wish = SearchRequest { cib, now, cluster, schedule, resource, to: node, budget };
        explain::smallest_changes(&wish, &mut |command, cib| sandbox.perform(command, cib))
    });
    let hint = missing_agent(&cluster, resource).as_ref().map(misspelt::hint);
    let left_behind = explain::left_behind(cib, name).iter().map(|it| it.id.to_owned()).collect();
    out.emit(&Report { explanation, search, question, waiting, hint, left_behind, style })?;
    Ok(ExitCode::OK)
}

/// Resolves a name. For a cloned or bundled resource, returns the clone or bundle and the matching instances.
fn meant_by(cluster: &Cluster, name: &str) -> Option<(ResourceId, Vec<ResourceId>)> {
    let all = find_all(cluster, name);
    let configured = all.iter().copied().find(|&id| !cluster.resource(id).state.removed);
    let first = configured.or(all.first().copied())?;
    if &*cluster.resource(first).id == name && all.len() == 1 {
        return Some((first, Vec::new()));
    }
    let parent = |&id: &ResourceId| cluster.resource(id).parent;
    let makes_instances =
        |id: &ResourceId| matches!(cluster.resource(*id).variant, Variant::Clone | Variant::Bundle);
    let whole = std::iter::successors(Some(first), parent).filter(makes_instances).last();
    Some((whole.unwrap_or(first), all))
}

fn unknown_resource(cluster: &Cluster, name: &str) -> Failure {
    if cluster.node_named(name).is_some() {
        let node = shell_quoting::quote(name);
        let text =
            format!("{name} is a node; see 'systole status {node}', or name a resource and add --on {node}");
        return Failure::new(ExitCode::NOSUCH, text);
    }
    let mut known: Vec<&str> = in_order(cluster).map(|id| base_name(&cluster.resource(id).id)).collect();
    known.dedup();
    let all = match known.len() {
        0 => "none".to_owned(),
        _ => known.iter().take(RESOURCES_NAMED).copied().collect::<Vec<&str>>().join(", "),
    };
    Failure::new(ExitCode::NOSUCH, unknown("resource", name, &known, all))
}

struct Report<'a> {
    explanation: Explanation,
    search: Option<Search>,
    question: Question,
    waiting: Waiting<'a>,
    /// The remedy for a missing agent.
    hint: Option<String>,
    /// The IDs of the constraints from moves and bans.
    left_behind: Vec<String>,
    style: Style,
}

fn score(value: i32) -> String {
    Score::new(i64::from(value)).to_string()
}

fn signed(value: i32) -> String {
    if value >= 0 { format!("+{}", score(value)) } else { score(value) }
}

fn places(places: &[Place]) -> String {
    if places.is_empty() {
        return "nowhere".to_owned();
    }
    let word = |Place { node, role, is_lost }: &Place| match is_lost {
        true => format!("unknown on {node} (lost while {role})"),
        false => format!("{role} on {node}"),
    };
    Vec::from_iter(places.iter().map(word)).join(", ")
}

fn present_places(what: &Explanation) -> String {
    let is_down = |part: &&Explanation| what.kind == "group" && part.now.is_empty();
    let down = Vec::from_iter(what.parts.iter().filter(is_down).map(|part| part.resource.as_str()));
    match what.now.is_empty() {
        true if what.is_unprobed => "unknown".to_owned(),
        false if !down.is_empty() => format!("{}, without {}", places(&what.now), down.join(", ")),
        _ => places(&what.now),
    }
}

impl Message for Report<'_> {
    fn text(&self, quiet: bool) -> String {
        let mut text = String::new();
        self.waiting.write(&mut text, self.style);
        let causes = self.search.as_ref().map_or(&[][..], |search| &search.causes);
        if self.explanation.kind == "bundle" {
            self.write_briefly(&mut text, &self.explanation, causes);
        } else {
            self.write(&mut text, &self.explanation, "", (quiet, causes));
        }
        if let Some(search) = self.search.as_ref().filter(|_| !quiet) {
            self.write_search(&mut text, search);
        }
        let changes = self.explanation.now != self.explanation.next || is_restarted(&self.explanation);
        self.waiting.write_note(&mut text, self.style, changes && !quiet);
        self.style.fit(text)
    }

    fn entry(&self) -> Option<Entry> {
        let record = records::Explanation {
            cause: self.search.as_ref().and_then(|search| search.causes.first().cloned()),
            hint: self.hint.clone(),
            left_behind: self.left_behind.clone(),
            prospect: Some(self.waiting.prospect.as_str()),
            progress: self.waiting.record(),
            changes: self.search.clone().map(search_record),
            ..record(self.explanation.clone())
        };
        Some(Entry::of("explanation", &record))
    }
}

impl Report<'_> {
    /// Writes the current and next location, and the reason.
    fn write_head(&self, text: &mut String, what: &Explanation, indent: &str, causes: &[String]) {
        let style = self.style;
        let within = what.within.as_ref().map(|within| format!(", in {within}")).unwrap_or_default();
        let _ = writeln!(text, "{indent}{} ({}{within})", style.heading(&what.resource), what.kind);
        let next = match (what.now == what.next, is_restarted(what)) {
            (true, true) => style.warning(&format!("stays, but {}", self.restart())),
            (true, false) if what.now.iter().any(|place| place.is_lost) => {
                style.warning("no recovery until the lost node is fenced or returns")
            }
            (true, false) if !what.now.is_empty() => "stays".to_owned(),
            (true, false) => "nowhere".to_owned(),
            (false, _) => self.destination(what),
        };
        let _ = writeln!(text, "{indent}  now     {}", present_places(what));
        let _ = writeln!(text, "{indent}  next    {next}");
        let (first, others) =
            causes.split_first().map_or((None, &[][..]), |(first, others)| (Some(first), others));
        // The resource's own `choice` omits its name.
        let plain = first.map(|cause| cause.replace(&format!(" of {}", what.resource), ""));
        let says = |cause: String| what.choice.as_ref().is_some_and(|choice| choice.contains(&cause));
        let is_said = plain.is_some_and(says);
        let choice = what.choice.as_ref();
        match first.filter(|_| !is_said) {
            Some(cause) => {
                let _ = writeln!(text, "{indent}  because {}", style.warning(cause));
                for side_effects in others {
                    let _ = writeln!(text, "{indent}  also    {side_effects}");
                }
                // The choice would only repeat that the agent is missing.
                if let Some(choice) = choice.filter(|choice| self.hint.is_none() || !choice.contains(cause)) {
                    let _ = writeln!(text, "{indent}  so      {choice}");
                }
            }
            None => {
                if let Some(choice) = choice {
                    let _ = writeln!(text, "{indent}  because {choice}");
                }
                for side_effects in others {
                    let _ = writeln!(text, "{indent}  also    {side_effects}");
                }
            }
        }
        for note in what
            .notes
            .iter()
            .chain(&what.failures)
            .filter(|note| !causes.iter().any(|cause| cause.contains(*note)))
        {
            let _ = writeln!(text, "{indent}  note    {}", style.warning(note));
        }
        if let Some(hint) = self.hint.as_ref().filter(|_| indent.is_empty()) {
            let _ = writeln!(text, "  hint    {hint}");
        }
    }

    /// Returns the qualification of a scheduled change that is not under way; empty otherwise.
    const fn delay(&self) -> &'static str {
        match self.waiting.prospect {
            Prospect::Proceeding => "",
            Prospect::Waiting => " (waiting)",
            Prospect::Stalled => " (due, but the cluster is not acting)",
        }
    }

    fn destination(&self, what: &Explanation) -> String {
        self.style.warning(&format!("{}{}", places(&what.next), self.delay()))
    }

    fn restart(&self) -> String {
        match self.delay() {
            "" => "is restarted".to_owned(),
            delay => format!("needs a restart{delay}"),
        }
    }

    /// Writes one line per member.
    fn write_briefly(&self, text: &mut String, what: &Explanation, causes: &[String]) {
        self.write_head(text, what, "", causes);
        let mut open: Vec<&Explanation> = what.parts.iter().rev().collect();
        let mut leaves = Vec::new();
        while let Some(part) = open.pop() {
            if part.parts.is_empty() {
                leaves.push(part);
            }
            open.extend(part.parts.iter().rev());
        }
        let width = leaves.iter().map(|part| part.resource.len()).max().unwrap_or(0);
        for part in leaves.iter().take(PARTS_SHOWN) {
            let place = match part.now == part.next {
                true if is_restarted(part) => format!("{}, {}", places(&part.now), self.restart()),
                true => present_places(part),
                false => format!("{} -> {}", present_places(part), self.destination(part)),
            };
            let _ = writeln!(text, "  {:<width$}  {place}", part.resource);
            for failure in &part.failures {
                let _ = writeln!(text, "      {}", self.style.warning(failure));
            }
        }
        if leaves.len() > PARTS_SHOWN {
            let _ = writeln!(text, "  ... and {} more members", leaves.len() - PARTS_SHOWN);
        }
        if let Some(part) = leaves.first() {
            let _ = writeln!(text, "  (systole explain {} shows details)", part.resource);
        }
    }

    fn write(&self, text: &mut String, what: &Explanation, indent: &str, (quiet, causes): (bool, &[String])) {
        self.write_head(text, what, indent, causes);
        if !quiet {
            self.write_nodes(text, &what.nodes, indent);
            if let Some((total, terms)) = &what.promotion {
                let _ = writeln!(text, "{indent}  promotion score {}", score(*total));
                self.write_terms(text, terms, &format!("{indent}    "));
            }
            self.write_actions(text, what, indent);
        }
        for part in &what.parts {
            if !quiet {
                text.push('\n');
            }
            self.write(text, part, &format!("{indent}  "), (quiet, &[]));
        }
    }

    fn write_nodes(&self, text: &mut String, nodes: &[NodeView], indent: &str) {
        let mut shown: Vec<&NodeView> = nodes.iter().collect();
        if shown.len() > NODES_SHOWN {
            shown.sort_by_key(|node| (node.verdict != Verdict::Chosen, std::cmp::Reverse(node.score)));
        }
        let width = shown.iter().take(NODES_SHOWN).map(|node| node.node.len()).max().unwrap_or(0);
        for node in shown.iter().take(NODES_SHOWN) {
            let word = match node.verdict {
                Verdict::Chosen => self.style.good(node.verdict.as_str()),
                Verdict::Possible => node.verdict.as_str().to_owned(),
                _ => self.style.bad(node.verdict.as_str()),
            };
            let score = node.score.map_or_else(|| "-".to_owned(), score);
            let _ = writeln!(text, "{indent}  {:<width$}  {score:>9}  {word}", node.node);
            // Skip reasons that are printed as score terms.
            let told = |reason: &&String| !counting(&node.terms).iter().any(|term| term.text == **reason);
            for reason in node.reasons.iter().filter(told) {
                let _ = writeln!(text, "{indent}  {:width$}             {reason}", "");
            }
            self.write_terms(text, &node.terms, &format!("{indent}  {:width$}  ", ""));
        }
        if shown.len() > NODES_SHOWN {
            let more = shown.len() - NODES_SHOWN;
            let _ = writeln!(text, "{indent}  ... and {} (--on NODE shows one)", more_nodes(more));
        }
    }

    /// Writes the score terms, omitting a zero base score.
    fn write_terms(&self, text: &mut String, terms: &[Term], indent: &str) {
        for term in counting(terms) {
            if term.kind == "node" && term.value == 0 {
                continue;
            }
            let _ = writeln!(text, "{indent}{:>9}  {}", signed(term.value), self.style.faint(&term.text));
        }
    }

    fn write_actions(&self, text: &mut String, what: &Explanation, indent: &str) {
        if !what.parts.is_empty() {
            return;
        }
        if what.actions.is_empty() {
            let none = match &self.question.action {
                Some(action) => format!("no {action} is scheduled"),
                None => "no actions are scheduled".to_owned(),
            };
            let _ = writeln!(text, "{indent}  {none}");
        }
        for action in &what.actions {
            let name = self.style.heading(&action_name(action));
            let cannot = if action.possible { String::new() } else { self.style.bad(" (blocked)") };
            let _ = writeln!(text, "{indent}  {name}{cannot}: {}", action.why);
            for wait in &action.waits {
                let _ = writeln!(text, "{indent}      after {}: {}", wait.action, wait.cause);
            }
        }
    }

    fn write_search(&self, text: &mut String, search: &Search) {
        let _ =
            writeln!(text, "\n{}", self.style.heading("What would move it (each change tested separately)"));
        if search.changes.is_empty() {
            let _ = writeln!(text, "  none of the tested changes");
        }
        for change in &search.changes {
            let to = change.to.as_deref().unwrap_or("nowhere");
            let what = if change.promotion { "promoted on" } else { "moves to" };
            let _ = writeln!(text, "  {}: {what} {to}", change.text);
            if let Some(command) = &change.command {
                let _ = writeln!(text, "      {}", self.style.faint(command));
            }
            if !change.side_effects.is_empty() {
                let shown = change.side_effects.iter().take(5).cloned().collect::<Vec<String>>().join(", ");
                let more = change.side_effects.len().saturating_sub(5);
                let more = if more > 0 { format!(" and {more} more") } else { String::new() };
                let _ = writeln!(text, "      also: {}{more}", self.style.warning(&shown));
            }
        }
        for (node, reasons) in &search.barred {
            let reasons =
                if reasons.is_empty() { "several are needed".to_owned() } else { reasons.join("; ") };
            let _ = writeln!(text, "  no single change moves it to {node}: {reasons}");
        }
        if search.untried > 0 {
            let was = if search.untried == 1 { "was" } else { "were" };
            let more = more_nodes(search.untried);
            let _ = writeln!(text, "  ({more} {was} not tried: --on NODE tries one)");
        }
        if search.budget_exhausted {
            let _ = writeln!(text, "  (search stopped after {} scheduler runs; raise --tries)", search.runs);
        }
    }
}

fn is_restarted(what: &Explanation) -> bool {
    let stops = what.actions.iter().any(|action| action.task == "stop" && action.possible);
    stops && !what.next.is_empty() || what.parts.iter().any(is_restarted)
}

/// Returns the effective terms: those from the last one that replaces its predecessors.
fn counting(terms: &[Term]) -> &[Term] {
    let from = terms.iter().rposition(|term| term.replaces).unwrap_or(0);
    terms.get(from..).unwrap_or_default()
}

fn action_name(action: &ActionView) -> String {
    let node = action.node.as_ref().map(|node| format!(" on {node}")).unwrap_or_default();
    match (action.task.as_str(), action.interval_ms) {
        ("monitor", 0) => format!("probe{node}"),
        (task, 0) => format!("{task}{node}"),
        (task, every) => format!("{task} every {}{node}", model::Interval::from_ms(every).in_one_unit()),
    }
}

fn record(what: Explanation) -> records::Explanation {
    let terms = |terms: &[Term]| {
        let term =
            |it: Term| records::Term { cause: it.kind, value: it.value, source: it.source, text: it.text };
        counting(terms).iter().cloned().map(term).collect()
    };
    let nodes = what.nodes.into_iter().map(|it| records::Candidate {
        name: it.node,
        verdict: it.verdict.as_str(),
        score: it.score,
        reason: it.reasons,
        term: terms(&it.terms),
    });
    let actions = what.actions.into_iter().map(
        |ActionView { task, interval_ms, node, possible, why, waits, .. }| {
            let waits = waits.into_iter();
            let after = waits.map(|it| records::Input {
                action: it.action,
                cause: it.cause,
                constraint: it.constraint,
            });
            records::Action { task, interval_ms, node, possible, why, after: after.collect() }
        },
    );
    records::Explanation {
        resource: what.resource,
        kind: what.kind,
        within: what.within,
        choice: what.choice,
        now: records::locations(&what.now),
        next: records::locations(&what.next),
        note: [what.notes, what.failures].concat(),
        node: nodes.collect(),
        promotion: what.promotion.map(|(score, of)| records::Promotion { score, term: terms(&of) }),
        action: actions.collect(),
        part: what.parts.into_iter().map(record).collect(),
        unprobed: what.is_unprobed.then_some(true),
        ..Default::default()
    }
}

fn search_record(search: Search) -> records::Search {
    let changes = search.changes.into_iter().map(|it| records::Suggestion {
        text: it.text,
        to: it.to,
        role: it.promotion.then_some("Promoted"),
        amount: it.amount,
        command: it.command,
        also: it.side_effects,
    });
    records::Search {
        runs: search.runs,
        complete: !search.budget_exhausted && search.untried == 0,
        other_cause: search.causes.into_iter().skip(1).collect(),
        change: changes.collect(),
        barred: search.barred.into_iter().map(|(node, reason)| records::Barred { node, reason }).collect(),
    }
}

fn more_nodes(count: usize) -> String {
    format!("{count} more {}", if count == 1 { "node" } else { "nodes" })
}
