// SPDX-License-Identifier: GPL-2.0-or-later
//! The report of `systole status`, and the forms of the verdict that other reports share.

use crate::effective_time;
use crate::places::{Located, node_state};
use crate::progress::{Answer, Line, Observation};
use crate::waiting::{Knowledge, Waiting};
use crate::{records, replication};
use advice::explain::overview;
use advice::health::bundle_of;
use advice::replicated::{Copy, Service};
use advice::verdict::{Concern, Kind, Level, Sight, Subject, Verdict};
use diagnostics::{Failure, names};
use model::{ExitCode, NodeName};
use output::{Entry, Message, Style, printable};
use std::fmt::Write as _;
use xml::Element;

/// Limits the concerns in text; the other formats have all.
const CONCERNS_SHOWN: usize = 20;
/// The same for the services, so that the concerns stay on the screen.
const SERVICES_SHOWN: usize = 12;

/// Converts a wait of the DC.
pub fn wait_concern(line: &Line) -> Concern {
    if line.is_fault() {
        Concern::new(Kind::Stalled, Subject::Cluster, line.title()).with_detail(line.details())
    } else {
        Concern::new(Kind::Waiting, Subject::Cluster, line.title())
    }
}

/// Without a controller, nobody keeps the CIB's status current.
pub fn controller_concern(answer: &Answer) -> Option<Concern> {
    let Answer::Unreachable(why) = answer else { return None };
    Some(
        Concern::new(Kind::Unreachable, Subject::Cluster, "the controller is not reachable").with_detail(why),
    )
}

pub fn concern_record(concern: &Concern) -> records::Concern {
    let Concern { kind, subject, title, detail, command, .. } = concern.clone();
    let (node, resource) = match subject {
        Subject::Cluster => (None, None),
        Subject::Node(name) => (Some(name), None),
        Subject::Resource(id) => (None, Some(id)),
    };
    let (level, kind) = (kind.level().as_str(), kind.as_str());
    records::Concern { level, kind, node, resource, title, detail, command }
}

pub(crate) fn record(verdict: &Verdict) -> records::Health {
    let concern = verdict.concerns().iter().map(concern_record).collect();
    records::Health { level: verdict.level().as_str(), concern }
}

fn coloured(style: Style, level: Level, text: &str) -> String {
    match level {
        Level::Ok => style.good(text),
        Level::Unknown | Level::Warning => style.warning(text),
        Level::Critical => style.bad(text),
    }
}

pub(crate) fn write_concerns<'c>(
    text: &mut String,
    style: Style,
    mut concerns: impl Iterator<Item = &'c Concern>,
) {
    for concern in concerns.by_ref().take(CONCERNS_SHOWN) {
        let label = match concern.kind.level() {
            Level::Ok => "note".to_owned(),
            level => coloured(style, level, level.as_str()),
        };
        let _ = writeln!(text, "{label}: {}", printable(&concern.to_string()));
        if let Some(command) = &concern.command {
            let _ = writeln!(text, "    once the cause is fixed, run:\n    {}", printable(command));
        }
    }
    if let more @ 1.. = concerns.count() {
        let _ = writeln!(text, "and {more} more (--json lists all)");
    }
}

/// The numbers of cluster and remote nodes, and of top-level resources.
struct Counts {
    nodes: usize,
    online: usize,
    resources: usize,
    active: usize,
    /// Those that run, and all.
    services: (usize, usize),
    /// See [`advice::leases::longest_wait_ms`].
    lease_wait_ms: Option<u64>,
    /// By top-level resource.
    copies: Vec<(String, Vec<Copy>)>,
    places: Vec<Located>,
    /// Each node with its state.
    states: Vec<(NodeName, String)>,
}

/// The part of the cluster that a report is about.
enum Focus {
    Cluster,
    Node(String),
    Service,
}

/// The report of `systole status`.
pub struct Status {
    cluster_name: Option<String>,
    verdict: Verdict,
    ignored: usize,
    /// `None` if the state is unknown.
    counts: Option<Counts>,
    focus: Focus,
    style: Style,
}

impl Status {
    /// Judges a [usable](crate::usable) CIB.
    pub fn of(
        cib: &Element,
        sight: Sight,
        observation: &Observation,
        ignored: &[Kind],
        style: Style,
    ) -> Status {
        let (cib, now) = (&sight.completed(cib), effective_time(cib));
        let cluster = scheduler::unpack(cib, now).0;
        let schedule = scheduler::plan(&cluster, &scheduler::Options::default());
        let found =
            overview((cib, now), &cluster, &schedule, sight, &crate::agents::own(&cluster), 0).verdict;
        let found =
            Waiting::new(Knowledge::Observed(observation), sight, &cluster, &schedule).complete(found);
        let all = found.concerns().len();
        let verdict = found.without(|concern| ignored.contains(&concern.kind));
        let nodes = || cluster.nodes.iter().filter(|node| bundle_of(&cluster, node).is_none());
        let resources = || cluster.top.iter().filter(|&&id| !cluster.resource(id).state.removed);
        let runs = |id| {
            let nodes = cluster.locations_of(id);
            nodes.iter().any(|&node| !cluster.node(node).state.unclean)
        };
        let counts = (sight != Sight::NoStatus && !sight.hides_status(cib)).then(|| Counts {
            nodes: nodes().count(),
            online: nodes().filter(|node| node.state.online && !node.state.pending).count(),
            resources: resources().count(),
            active: resources().filter(|&&id| runs(id)).count(),
            services: advice::drill::count_services(&cluster),
            lease_wait_ms: advice::leases::longest_wait_ms(&cluster),
            copies: Service::all(&cluster)
                .map(|it| (it.root.to_owned(), it.copies()))
                .filter(|(_, it)| !it.is_empty())
                .collect(),
            places: Located::all(&cluster),
            states: nodes().map(|node| (node.name.clone(), node_state(&cluster, node))).collect(),
        });
        let cluster_name = cluster.options.cluster_name.as_deref().map(str::to_owned);
        Status {
            cluster_name,
            ignored: all - verdict.concerns().len(),
            verdict,
            counts,
            focus: Focus::Cluster,
            style,
        }
    }

    pub fn unreachable(why: String, style: Style) -> Status {
        Status {
            cluster_name: None,
            verdict: Verdict::unreachable(why),
            ignored: 0,
            counts: None,
            focus: Focus::Cluster,
            style,
        }
    }

    /// Leaves out what concerns only other nodes and services than this one.
    pub fn about(mut self, name: &str) -> Result<Status, Failure> {
        let Some(counts) = &mut self.counts else { return Ok(self) };
        let node = counts.states.iter().find(|(node, _)| *node == name).cloned();
        let is_meant =
            |it: &Located| node.as_ref().map_or_else(|| it.is_named(name), |(node, _)| it.is_on(node));
        if node.is_none() && !counts.places.iter().any(is_meant) {
            let resources =
                counts.places.iter().flat_map(|it| [it].into_iter().chain(&it.parts)).map(|it| &*it.id);
            let known = Vec::from_iter(resources.chain(counts.states.iter().map(|(node, _)| &**node)));
            let hint = names::suggestion(name, &known).map(|hint| format!(": {hint}")).unwrap_or_default();
            return Err(Failure::new(
                ExitCode::NOSUCH,
                format_args!("there is no service or node '{name}'{hint}"),
            ));
        }
        counts.places.retain(is_meant);
        counts.copies.retain(|(root, _)| counts.places.iter().any(|it| it.id == *root));
        self.verdict = self.verdict.without(|concern| match &concern.subject {
            Subject::Cluster => false,
            // The state of any node decides where a service can be recovered.
            Subject::Node(other) => node.as_ref().is_some_and(|(node, _)| *node != **other),
            Subject::Resource(id) => !counts.places.iter().any(|it| it.is_named(id)),
        });
        self.focus =
            node.map_or(Focus::Service, |(node, state)| Focus::Node(format!("node {node} is {state}")));
        Ok(self)
    }

    fn lines(&self, counts: &Counts) -> Vec<String> {
        let Counts { nodes, online, services: (running, services), .. } = counts;
        let mut lines = Vec::new();
        match &self.focus {
            Focus::Cluster => {
                lines.push(format!(
                    "{online} of {nodes} nodes online, {running} of {services} services running"
                ));
                let wait = counts.lease_wait_ms.map(advice::rehearse::seconds);
                lines.extend(
                    wait.map(|wait| format!("a node that loses power counts as fenced within {wait}")),
                );
            }
            Focus::Node(line) => lines.push(line.clone()),
            Focus::Service => {}
        }
        lines.extend(counts.copies.iter().map(|(root, copies)| replication::line(root, copies)));
        let mut others =
            counts.places.iter().filter(|it| counts.copies.iter().all(|(root, _)| *root != it.id));
        for service in others.by_ref().take(SERVICES_SHOWN) {
            lines.push(service.to_string());
            let parts = service
                .parts
                .iter()
                .filter(|_| matches!(self.focus, Focus::Service) && service.parts.len() > 1);
            lines.extend(parts.map(|part| format!("  {part}")));
        }
        if let more @ 1.. = others.count() {
            lines.push(format!("and {more} more services (name one, or use --json for all)"));
        }
        lines
    }

    pub fn level(&self) -> Level {
        self.verdict.level()
    }

    pub fn verdict(&self) -> &Verdict {
        &self.verdict
    }

    pub fn cluster_name(&self) -> Option<&str> {
        self.cluster_name.as_deref()
    }

    fn summary(&self) -> String {
        let mut problems = self.verdict.concerns().iter().filter(|concern| concern.kind.level() != Level::Ok);
        match (problems.next(), problems.count()) {
            (None, _) if self.ignored > 0 => format!("nothing to report, {} ignored", self.ignored),
            (None, _) => all_clear(&self.verdict).to_owned(),
            (Some(first), 0) => first.title.clone(),
            (Some(first), more) => format!("{}, and {more} more", first.title),
        }
    }
}

/// Words a verdict of the level `Ok`.
pub(crate) fn all_clear(verdict: &Verdict) -> &'static str {
    let has_unchecked = verdict.concerns().iter().any(|concern| concern.kind == Kind::Unchecked);
    if has_unchecked { "no known problems" } else { "no problems" }
}

impl Message for Status {
    fn text(&self, quiet: bool) -> String {
        let level = coloured(self.style, self.level(), &self.level().as_str().to_uppercase());
        let name = self.cluster_name.as_ref().map(|name| format!("cluster {name}: ")).unwrap_or_default();
        let mut text = format!("{level}: {}\n", printable(&(name + &self.summary())));
        if !quiet {
            for line in self.counts.iter().flat_map(|counts| self.lines(counts)) {
                let _ = writeln!(text, "{}", printable(&line));
            }
            write_concerns(&mut text, self.style, self.verdict.concerns().iter());
        }
        // To a monitoring system, performance data follows a bar.
        self.style.fit(text.replace('|', "/"))
    }

    fn entry(&self) -> Option<Entry> {
        let entry =
            Entry::of("health", &record(&self.verdict)).attr_opt("cluster", self.cluster_name.as_ref());
        let entry = entry.attr("summary", self.summary()).attr("ignored", self.ignored);
        let Some(counts) = &self.counts else { return Some(entry) };
        let entry = entry.attr("nodes", counts.nodes).attr("online", counts.online);
        let entry = entry.attr("services", counts.services.1).attr("running", counts.services.0);
        let entry =
            entry.attr_opt("lease_wait_ms", counts.lease_wait_ms.and_then(|ms| usize::try_from(ms).ok()));
        let entry = entry.items(
            counts.copies.iter().flat_map(|(root, copies)| replication::entries(root, copies.clone())),
        );
        let entry = entry.items(counts.places.iter().map(Located::entry));
        Some(entry.attr("resources", counts.resources).attr("active", counts.active))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the status of three nodes that are fenced by their watchdogs and run `web`, after an edit.
    fn status((old, new): (&str, &str)) -> Status {
        let pair = |(name, value)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
        let options = [
            ("have-watchdog", "true"),
            ("fencing-watchdog-timeout", "25s"),
            ("fencing-watchdog-lease", "true"),
        ];
        let text = format!(
            "<cib validate-with='pacemaker-4.0'><configuration><crm_config><cluster_property_set id='o'>{}</cluster_property_set>\
             </crm_config><nodes><node id='1' uname='n1'></node><node id='2' uname='n2'/><node id='3' uname='n3'/></nodes><resources>\
             <primitive id='web' class='ocf' provider='pacemaker' type='Dummy'><operations><op id='m' name='monitor' interval='30s'/>\
             </operations></primitive></resources><constraints/></configuration><status/></cib>",
            options.map(pair).concat()
        );
        let (mut cib, now) = (xml::parse(&text.replace(old, new)).unwrap(), crate::now());
        cib_client::status::assume_online(&mut cib);
        cib.set_attr("dc-uuid", 1);
        let cib = (0..2)
            .fold(cib, |cib, _| status::dry_run::after_transition(&scheduler::unpack(&cib, now).0, now));
        let observation = Observation { answer: Answer::NotAsked, fencing: None };
        Status::of(&cib, Sight::Whole, &observation, &[], Style::default())
    }

    #[test]
    fn a_danger_is_a_warning_although_everything_runs() {
        assert_eq!(status(("", "")).summary(), "no problems");
        let failed = "<instance_attributes id='a'><nvpair id='p' name='watchdog-proof' value='0'/></instance_attributes></node>";
        let ignored = "<op id='s' name='stop' interval='0' on-fail='ignore'/></operations>";
        for (edit, summary) in [
            (("</node>", failed), "the watchdog of n1 has failed its test"),
            (("</operations>", ignored), "web: stop with on-fail=ignore"),
        ] {
            let status = status(edit);
            assert_eq!((status.level(), status.summary().as_str()), (Level::Warning, summary));
        }
    }
}
