// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole compat-level`: shows the cluster's compatibility level, and raises it.
//!
//! Each controller publishes its node's limits as node attributes, so one node can check for all.

use ::cib::Operation;
use cib_client::CibAccess;
use cib_client::live;
use cib_client::upgrade::acceptable;
use clap::Parser;
use compat::{Host, Neighbour, Severity};
use diagnostics::Failure;
use messages::cib::{Command, option};
use model::{CompatLevel, ExitCode, FeatureSet, WallTime};
use output::command_line::{CommonOptions, Tool};
use output::confirm::Consent;
use output::course::{self, End, Log, Need, Procedure};
use output::{Entry, Message, Output};
use std::fmt::Write as _;
use std::time::Duration;
use xml::Element;

const CIB_TIMEOUT: Duration = Duration::from_secs(30);

/// Show or raise the cluster's compatibility level
///
/// The level is the Pacemaker release whose feature set, status format, schema and messages the cluster uses. Nodes
/// with that release can join, and programs built for it can read the CIB.
///
/// A raise takes effect at once, restarts nothing, and cannot be undone: older Pacemaker nodes can no longer join. It
/// is refused if a node, or a program on a node, could not read the result, or if it would change an option's value.
///
/// Exit codes: 0 on success; 64 for a usage error; 102 if the cluster is not running on this node; 107 if a raise is
/// refused.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Show the level, and how far each node could go:

\tsystole compat-level

Raise it:

\tsystole compat-level --raise 3.0.2")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Raise the level to this Pacemaker release
    #[arg(short = 'r', long, value_name = "RELEASE")]
    raise: Option<CompatLevel>,
    /// Raise it although a node could not be checked, or a program would stop working
    #[arg(short = 'f', long, requires = "raise")]
    force: bool,
    /// Check the raise, and change nothing
    #[arg(short = 'n', long, requires = "raise")]
    dry_run: bool,
    /// Print only the level
    #[arg(short = 'q', long)]
    quiet: bool,
}

impl Tool for Options {
    const NAME: &'static str = "compat-level";
    const CALL: &'static str = "systole compat-level";
    const USAGE: &'static str = "[OPTION...]";
    output::shared_options!(common, quiet);
}

output::entry_points!(|options, out| work(options, &Host::from_environment(), out));

fn work(options: &Options, host: &Host, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let cib = match live::query_cib() {
        Ok(cib) => cib,
        Err(error) => {
            // Errors about a refused start or join refer the administrator to this command.
            if options.raise.is_none() {
                out.emit(&Report::of_stopped_node(host))?;
            }
            return Err(Failure::new(error.exit_code(), error));
        }
    };
    let mut report = Report::new(&cib, host)?;
    match options.raise {
        Some(target) => {
            let consent = Consent { dry_run: options.dry_run, yes: false };
            course::run(&mut Raise { report: &mut report, target, force: options.force }, consent, out)?;
        }
        None => out.emit(&report)?,
    }
    Ok(ExitCode::OK)
}

struct Raise<'r> {
    report: &'r mut Report,
    target: CompatLevel,
    force: bool,
}

impl Procedure for Raise<'_> {
    fn plan(&mut self, _: &mut Log<'_, '_>) -> Result<Need, Failure> {
        if self.target == self.report.level {
            return Ok(Need::Nothing);
        }
        self.report.check_raise(self.target, self.force).map(|()| Need::Change(Vec::new()))
    }

    fn carry_out(&mut self, _: &mut Log<'_, '_>) -> Result<Option<End>, Failure> {
        set_level(self.target)?;
        self.report.level = self.target;
        Ok(Some(End::Done))
    }

    fn close(&mut self, end: End, out: &mut Output<'_>) -> Result<(), Failure> {
        if end == End::DryRun { end.say(out) } else { out.emit(self.report) }
    }
}

fn set_level(level: CompatLevel) -> Result<(), Failure> {
    let failed = |error: cib_client::AccessError| error.failure("Could not raise the compatibility level");
    let root = Element::new("cib").with_attr("crm_feature_set", level.feature_set());
    let mut cib = CibAccess::open("systole").map_err(failed)?;
    let answer = cib.call(Command::new(Operation::Modify.as_str(), 0, option::NONE).data(root), CIB_TIMEOUT);
    let rc = answer.map_err(failed)?.rc;
    if !rc.is_ok() {
        return Err(Failure::refused(rc));
    }
    cib.close().map_err(failed)
}

/// A node's limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Limits {
    Known {
        /// The node cannot be a member above this feature set.
        highest: FeatureSet,
        /// A program on the node fails above this feature set.
        readable: FeatureSet,
    },
    Unknown(&'static str),
}

impl Limits {
    fn of(node: &scheduler::Node) -> Limits {
        let attribute =
            |name: &str| node.attributes.get(name).and_then(|value| value.parse::<FeatureSet>().ok());
        if node.is_reached_through_connection() {
            return Limits::Unknown("it is a remote node");
        }
        if !node.state.online {
            return Limits::Unknown("it is offline");
        }
        // Pacemaker stays at its own feature set; 2.1.2 does not publish even that.
        let own = attribute("#feature-set");
        let highest =
            attribute(CompatLevel::HIGHEST_ATTRIBUTE).or(own).unwrap_or(CompatLevel::OLDEST.feature_set());
        Limits::Known { highest, readable: attribute(CompatLevel::READABLE_ATTRIBUTE).unwrap_or(highest) }
    }
}

fn release(feature_set: FeatureSet) -> &'static str {
    CompatLevel::of_feature_set(feature_set.min(CompatLevel::NEWEST.feature_set()))
        .unwrap_or(CompatLevel::OLDEST)
        .release()
}

struct Report {
    level: CompatLevel,
    nodes: Vec<(String, Limits)>,
    neighbours: Vec<Neighbour>,
    /// The options with different values under their two names: the name that counts now, and the other.
    contradictions: Vec<[String; 2]>,
}

impl Report {
    fn new(cib: &Element, host: &Host) -> Result<Report, Failure> {
        let usable = acceptable(cib, drop).map_err(|refusal| Failure::new(ExitCode::CONFIG, refusal))?;
        let (cluster, _) = scheduler::unpack(&usable, WallTime::from_secs(0));
        Ok(Report {
            level: ::cib::compat::level_of(cib).unwrap_or_else(|| host.level()),
            nodes: cluster.nodes.iter().map(|node| (node.name.to_string(), Limits::of(node))).collect(),
            neighbours: host.neighbours(),
            contradictions: advice::lint::contradicting_names(cib)
                .into_iter()
                .map(|pairs| pairs.map(|pair| pair.attr("name").unwrap_or_default().to_owned()))
                .collect(),
        })
    }

    fn of_stopped_node(host: &Host) -> Report {
        Report {
            level: host.level(),
            nodes: Vec::new(),
            neighbours: host.neighbours(),
            contradictions: Vec::new(),
        }
    }

    fn check_raise(&self, target: CompatLevel, force: bool) -> Result<(), Failure> {
        if target < self.level {
            return Err(Failure::usage(format_args!(
                "the level is {} already, and cannot be lowered to {target}",
                self.level
            )));
        }
        let mut obstacles = self.obstacles(target);
        obstacles.retain(|(severity, _)| !force || *severity == Severity::Unsafe);
        let Some(worst) = obstacles.iter().map(|(severity, _)| *severity).max() else { return Ok(()) };
        let reasons: String = obstacles.iter().map(|(_, reason)| format!("\n  {reason}")).collect();
        let remedy = if worst == Severity::Degraded { "\nUse --force to raise it anyway." } else { "" };
        Err(Failure::new(
            ExitCode::UNSAFE,
            format_args!("Not raising the level to {target}:{reasons}{remedy}"),
        ))
    }

    /// Lists the reasons against a raise; `--force` overrides those that are not [`Severity::Unsafe`].
    fn obstacles(&self, target: CompatLevel) -> Vec<(Severity, String)> {
        let problems = self.neighbours.iter().filter_map(|neighbour| neighbour.problem(target));
        let local = problems.map(|problem| (problem.severity, format!("On this node, {problem}")));
        let nodes = self.nodes.iter().filter_map(|(name, limits)| match *limits {
            Limits::Unknown(reason) => Some((Severity::Degraded, format!("Node {name} was not checked: {reason}."))),
            Limits::Known { highest, .. } if highest < target.feature_set() => Some((
                Severity::Unsafe,
                format!(
                    "Node {name} supports levels up to {}: it runs Pacemaker, is pinned by SYSTOLE_PROFILE, or has an older sbd.",
                    release(highest)
                ),
            )),
            Limits::Known { readable, .. } if readable < target.feature_set() => Some((
                Severity::Degraded,
                format!("A program on node {name} reads levels up to {}; run this command there for details.", release(readable)),
            )),
            Limits::Known { .. } => None,
        });
        let swaps_names = target.has_new_option_names() && !self.level.has_new_option_names();
        let options = self.contradictions.iter().filter(|_| swaps_names).map(|[old, new]| {
            let reason = format!(
                "The option {new} would override {old}, which has another value; delete one of them."
            );
            (Severity::Unsafe, reason)
        });
        local.chain(nodes).chain(options).collect()
    }
}

impl Message for Report {
    fn text(&self, quiet: bool) -> String {
        let level = self.level;
        if quiet {
            return format!("{level}\n");
        }
        let mut text = format!("Compatibility level: {level} (feature set {})\n", level.feature_set());
        for (name, limits) in &self.nodes {
            let _ = match limits {
                Limits::Known { highest, readable } => {
                    writeln!(text, "  node {name}: up to {}", release(*highest.min(readable)))
                }
                Limits::Unknown(reason) => writeln!(text, "  node {name}: unknown, {reason}"),
            };
        }
        for neighbour in &self.neighbours {
            let _ = writeln!(text, "  {} on this node: up to {}", neighbour.name, neighbour.highest_level);
        }
        for problem in self.neighbours.iter().filter_map(|neighbour| neighbour.problem(level)) {
            let _ = writeln!(text, "{problem}");
        }
        text
    }

    fn entries(&self) -> Vec<Entry> {
        let nodes = self.nodes.iter().map(|(name, limits)| {
            let node = Entry::new("node").attr("name", name.as_str());
            match *limits {
                Limits::Known { highest, readable } => {
                    node.attr("highest_level", release(highest)).attr("readable_level", release(readable))
                }
                Limits::Unknown(reason) => node.attr("unknown", reason),
            }
        });
        let programs = self.neighbours.iter().map(|neighbour| {
            let program = Entry::new("program").attr("name", neighbour.name);
            program
                .attr("highest_level", neighbour.highest_level.release())
                .attr_opt("problem", neighbour.problem(self.level).map(|problem| problem.to_string()))
        });
        let entry = Entry::new("compat_level").attr("level", self.level.release());
        vec![entry.attr("feature_set", self.level.feature_set().to_string()).items(nodes).items(programs)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A cluster at level 2.1.5 whose one node has these attributes; offline without any.
    fn report(attributes: &[(&str, &str)]) -> Report {
        let pairs: String = attributes
            .iter()
            .enumerate()
            .map(|(id, (name, value))| format!("<nvpair id='a{id}' name='{name}' value='{value}'/>"))
            .collect();
        let state = if attributes.is_empty() {
            "in_ccm='false' crmd='offline' join='down' expected='down'"
        } else {
            "in_ccm='true' crmd='online' join='member' expected='member'"
        };
        let cib = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'>\
             <configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes><resources/><constraints/></configuration>\
             <status><node_state id='1' uname='n1' {state}><transient_attributes id='1'>\
             <instance_attributes id='s'>{pairs}</instance_attributes></transient_attributes></node_state></status></cib>"
        );
        Report::new(&xml::parse(&cib).unwrap(), &Host::new("/nonexistent".as_ref())).unwrap()
    }

    /// Whether a raise to 3.0.2 is allowed without `--force`, and with it.
    fn allowed(attributes: &[(&str, &str)]) -> [bool; 2] {
        [false, true].map(|force| report(attributes).check_raise(CompatLevel::V3_0_2, force).is_ok())
    }

    #[test]
    fn a_raise_needs_every_node() {
        let (highest, readable) = (CompatLevel::HIGHEST_ATTRIBUTE, CompatLevel::READABLE_ATTRIBUTE);
        assert_eq!(allowed(&[(highest, "3.20.5"), (readable, "3.20.5")]), [true, true]);
        assert_eq!(allowed(&[(highest, "3.20.5"), (readable, "3.19.6")]), [false, true], "an old crmsh");
        assert_eq!(allowed(&[(highest, "3.16.1"), (readable, "3.16.1")]), [false, false], "an old sbd");
        assert_eq!(allowed(&[("#feature-set", "3.16.1")]), [false, false], "Pacemaker 2.1.5");
        assert_eq!(allowed(&[("#feature-set", "3.20.5")]), [true, true], "Pacemaker 3.0.2");
        assert_eq!(allowed(&[]), [false, true], "offline");
    }

    #[test]
    fn the_level_is_not_lowered() {
        let refusal = report(&[]).check_raise(CompatLevel::V2_1_2, true).unwrap_err();
        assert_eq!(refusal.code, ExitCode::USAGE);
    }
}
