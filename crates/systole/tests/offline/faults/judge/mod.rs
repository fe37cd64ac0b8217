// SPDX-License-Identifier: GPL-2.0-or-later
//! Injects a fault into a CIB, then checks that `systole explain` names it first and that the suggested commands have
//! the stated effect.

mod kinds;

use super::choices::Choices;
use kinds::{KINDS, Victim};
use model::{Role, WallTime};
use scheduler::{Cluster, NodeKind, ResourceId, Schedule, Variant};
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use xml::Element;

/// The programs that are offered.
const NAMES: [&str; 7] =
    ["systole", "cibadmin", "crm_attribute", "crm_resource", "crm_standby", "crm_ticket", "crm_failcount"];

/// The commands that act only on a running cluster, and whose effect is the plan of their dry run.
const OPERATIONS: [&str; 3] = ["systole start ", "systole maintenance ", "systole node "];

/// What came of one fault.
pub struct Verdict {
    pub kind: &'static str,
    pub resource: String,
    /// What was said first.
    pub said: String,
    /// That was the fault.
    pub named: bool,
    /// How many commands were offered.
    pub offered: usize,
    /// Those that do something else than was said.
    pub wrong: Vec<String>,
    /// The CIB with the fault.
    pub cib: Element,
}

/// Where things are tried.
pub struct Stage {
    program: PathBuf,
    folder: PathBuf,
    /// Resources count that something was the matter with before: then the fault is not alone.
    pub takes_ailing: bool,
}

/// Where the primitives of a resource are going to be, and whether promoted.
type Fate = BTreeMap<String, (String, bool)>;

fn planned(cib: &Element) -> (Cluster, Schedule) {
    let now = cib.attr("execution-date").and_then(|text| text.parse().ok()).unwrap_or(1_700_000_000);
    let (cluster, _) = scheduler::unpack(cib, WallTime::from_secs(now));
    let schedule = scheduler::plan(&cluster, &scheduler::Options::default());
    (cluster, schedule)
}

fn base(id: &str) -> &str {
    id.split(':').next().unwrap_or(id)
}

/// Of all instances of a primitive: where each really is going to be.
fn fate(cluster: &Cluster, schedule: &Schedule, resource: &str) -> Fate {
    let mut fate = Fate::new();
    for (known, placement) in cluster.resources.iter().zip(&schedule.placements) {
        if base(&known.id) != resource || known.variant != Variant::Primitive {
            continue;
        }
        let does = |task: &str| {
            placement.actions.iter().map(|&id| schedule.action(id)).any(|a| *a.task == *task && a.in_graph)
        };
        let comes = placement.assigned.filter(|_| does("start") || does("migrate_from"));
        let Some(node) = comes.or(placement.current.filter(|_| !does("stop"))) else { continue };
        let promoted = match placement.state.role {
            Role::Promoted => !does("demote") || does("promote"),
            _ => does("promote"),
        };
        fate.insert(known.id.to_string(), (cluster.node(node).name.to_string(), promoted));
    }
    fate
}

impl Stage {
    /// A folder in which our programs go by their names.
    pub fn new(program: &Path, folder: &Path) -> std::io::Result<Stage> {
        let names = folder.join("names");
        fs::create_dir_all(&names)?;
        for name in NAMES {
            symlink(program, names.join(name))?;
        }
        Ok(Stage { program: program.to_owned(), folder: folder.to_owned(), takes_ailing: false })
    }

    /// Puts a fault into a CIB and asks; none if it makes no difference to the resource.
    pub fn try_one(&self, cib: &Element, choices: &mut Choices) -> Option<Verdict> {
        let (cluster, schedule) = planned(cib);
        let (kind, make) = *choices.pick_any(&KINDS)?;
        let is_fit = |id: &ResourceId| {
            let resource = cluster.resource(*id);
            let class = resource.agent.as_ref().map(|agent| agent.class.to_string());
            resource.variant == Variant::Primitive
                && !resource.state.removed
                && class.as_deref() != Some("stonith")
        };
        let fit: Vec<ResourceId> = (0..cluster.resources.len()).map(ResourceId::new).filter(is_fit).collect();
        let id = *choices.pick_any(&fit)?;
        let resource = base(&cluster.resource(id).id).to_owned();
        let before = fate(&cluster, &schedule, &resource);
        let (node, _) = before.values().next()?;
        let node = cluster.node_named(node).filter(|&node| cluster.node(node).kind == NodeKind::Cluster)?;
        let node = cluster.node(node);
        let top = std::iter::successors(Some(id), |&id| cluster.resource(id).parent).last()?;
        let top = base(&cluster.resource(top).id).to_owned();
        let victim = Victim { cib, resource: &resource, top: &top, node: &node.name, node_id: &node.id };
        let (marks, broken) = make(&victim)?;
        if !cib::schema::validate(&broken).is_empty() {
            return None;
        }
        let (cluster, schedule) = planned(&broken);
        let after = fate(&cluster, &schedule, &resource);
        let nodes = |fate: &Fate| {
            let mut all: Vec<(String, bool)> = fate.values().cloned().collect();
            all.sort();
            all
        };
        if nodes(&before) == nodes(&after) {
            return None;
        }
        if !self.takes_ailing && self.is_ailing(cib, &resource)? {
            return None;
        }
        let report = self.explain(&broken, &resource)?;
        let explanation = report.descendants().find(|element| element.name() == "explanation")?;
        let said = explanation.attr("cause").or(explanation.attr("choice")).unwrap_or_default().to_owned();
        let named = marks.iter().all(|mark| said.contains(mark.as_str()));
        let (offered, wrong) = self.judge_offers(&broken, &resource, &report);
        Some(Verdict { kind, resource, said, named, offered, wrong, cib: broken })
    }

    /// Whether something is the matter with a resource.
    fn is_ailing(&self, cib: &Element, resource: &str) -> Option<bool> {
        let report = self.explain(cib, resource)?;
        let mut explanations = report.descendants().filter(|element| element.name() == "explanation");
        Some(explanations.any(|explanation| explanation.attr("cause").is_some()))
    }

    fn explain(&self, cib: &Element, resource: &str) -> Option<Element> {
        let file = self.folder.join("faulty.xml");
        fs::write(&file, cib.to_string()).ok()?;
        let mut command = Command::new(&self.program);
        command.args(["explain", resource, "--output-as=xml", "-x"]).arg(&file).env_remove("CIB_file");
        xml::parse(std::str::from_utf8(&command.output().ok()?.stdout).ok()?).ok()
    }

    fn judge_offers(&self, cib: &Element, resource: &str, report: &Element) -> (usize, Vec<String>) {
        let changes = report.descendants().filter(|element| element.name() == "change");
        let mut offered = 0;
        let mut wrong = Vec::new();
        for change in changes {
            let Some(command) = change.attr("command") else { continue };
            offered += 1;
            let after = self.fate_after(cib, command, resource);
            let is_promotion = change.attr("role") == Some("Promoted");
            let holds = match (after, change.attr("to")) {
                (None, _) => false,
                (Some(fate), None) => fate.is_empty(),
                (Some(fate), Some(to)) => {
                    fate.values().any(|(node, promoted)| node == to && (*promoted || !is_promotion))
                }
            };
            if !holds {
                wrong.push(format!("{command} ({})", change.attr("text").unwrap_or_default()));
            }
        }
        (offered, wrong)
    }

    /// The fate of a resource after a command, given to a shell as it was printed. What nodes do themselves is done for them.
    fn fate_after(&self, cib: &Element, command: &str, resource: &str) -> Option<Fate> {
        let words = Vec::from_iter(command.split(' '));
        let after = match words[..] {
            _ if OPERATIONS.iter().any(|start| command.starts_with(start)) => {
                let (_, report) = self.perform(cib, &format!("{command} --dry-run --output-as=xml"))?;
                return Some(forecast(&xml::parse(&report).ok()?, resource));
            }
            ["systole", "cleanup", failed, "--node", node] => {
                cleaned_up(&self.perform(cib, &format!("{command} --dry-run"))?.0, failed, node)?
            }
            ["crm_resource", "--cleanup", "--resource", failed, "--node", node] => {
                cleaned_up(&self.perform(cib, command)?.0, failed, node)?
            }
            ["systole", ..] => self.perform(cib, &format!("{command} --yes"))?.0,
            _ => self.perform(cib, command)?.0,
        };
        let (cluster, schedule) = planned(&after);
        Some(fate(&cluster, &schedule, resource))
    }

    /// The CIB after a command, and the command's output.
    fn perform(&self, cib: &Element, command: &str) -> Option<(Element, String)> {
        let file = self.folder.join("copy.xml");
        fs::write(&file, cib.to_string()).ok()?;
        let path = std::env::var("PATH").unwrap_or_default();
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", command]).env("CIB_file", &file).stderr(Stdio::null());
        shell.env("PATH", format!("{}:{path}", self.folder.join("names").display()));
        let output = shell.output().ok().filter(|output| output.status.success())?;
        Some((xml::parse(&fs::read_to_string(&file).ok()?).ok()?, String::from_utf8(output.stdout).ok()?))
    }
}

/// Where the plan of a dry run leaves a resource. The nodes stand for its instances, and no offer of this kind promises a role.
fn forecast(report: &Element, resource: &str) -> Fate {
    let outcomes =
        report.descendants().filter(|it| it.name() == "resource" && it.id().map(base) == Some(resource));
    let nodes = outcomes.flat_map(|outcome| outcome.elements_named("to")).filter_map(|to| to.attr("node"));
    nodes.map(|node| (node.to_owned(), (node.to_owned(), false))).collect()
}

/// What nodes and their attribute managers make of a clean-up: failures and history are forgotten.
fn cleaned_up(cib: &Element, resource: &str, node: &str) -> Option<Element> {
    let resource = base(resource.trim_matches('\'')).to_owned();
    let mut cib = cib.clone();
    let states = cib.child_mut("status")?;
    let state = states.elements_mut().find(|state| state.attr("uname") == Some(node.trim_matches('\'')))?;
    if let Some(attributes) = state.child_mut("transient_attributes") {
        for set in attributes.elements_mut() {
            set.remove_elements(|pair| {
                let name = pair.attr("name").unwrap_or_default();
                let of = name.strip_prefix("fail-count-").or_else(|| name.strip_prefix("last-failure-"));
                of.is_some_and(|of| base(of.split('#').next().unwrap_or_default()) == resource)
            });
        }
    }
    if let Some(list) = state.child_mut("lrm").and_then(|lrm| lrm.child_mut("lrm_resources")) {
        list.remove_elements(|entry| entry.id().is_some_and(|id| base(id) == resource));
    }
    Some(cib)
}
