// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole commands`: prints the `cibadmin`, `crm` or `pcs` commands that create or change a configuration.

mod cibadmin;
mod crm;
mod difference;
mod pcs;
mod steps;

use super::source_cib;
use clap::{Parser, ValueEnum};
use diagnostics::Failure;
use difference::{Section, differences};
use model::{CompatLevel, ExitCode};
use output::command_line::{CommonOptions, Tool};
use output::{Entry, Message, Output};
use reports::plan::changed;
use reports::usable;
use std::collections::BTreeSet;
use std::io::{self, Read};
use std::path::PathBuf;
use steps::{Action, Step, holds, steps};
use xml::Element;

/// Print the commands that create or change a configuration
///
/// With one CIB (by default the live one), the commands create its configuration on an empty cluster. With two, they
/// turn the configuration of OLD into that of NEW. The commands are printed, not run.
///
/// The output is for cibadmin, crm or pcs. Changes that crm or pcs cannot express fall back to cibadmin. Both generate
/// their own IDs for nested elements, and crm reorders resources; only cibadmin reproduces the XML exactly.
///
/// OLD and NEW are files ("-" for stdin), or "live" for the live CIB, CIB_file or CIB_shadow. NEW may also be a
/// configuration section or a patchset.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Notes:

Each command takes effect immediately. To make all changes in one step, run them on a copy: with CIB_file (cibadmin, crm), 'pcs -f' \
                  (pcs), or a shadow CIB (see crm_shadow). 'systole plan' shows what the cluster would do.

pcs reads agent meta-data, so run its commands on a node that has the agents installed.

Examples:

Move the configuration to a new cluster:

\tsystole commands > setup.sh

Show the changes since yesterday as pcs commands:

\tsystole commands --for pcs yesterday.xml live")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Target program: cibadmin (default), crm, or pcs
    #[arg(long = "for", value_name = "PROGRAM", default_value = "cibadmin", hide_default_value = true)]
    program: Program,
    /// The CIB to create, or to change if NEW is given
    #[arg(value_name = "OLD")]
    old: Option<PathBuf>,
    /// The desired CIB
    #[arg(value_name = "NEW")]
    new: Option<PathBuf>,
}

/// The tool to generate commands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Program {
    Cibadmin,
    Crm,
    Pcs,
}

impl Program {
    const fn name(self) -> &'static str {
        match self {
            Program::Cibadmin => "cibadmin",
            Program::Crm => "crm",
            Program::Pcs => "pcs",
        }
    }
}

impl Tool for Options {
    const NAME: &'static str = "commands";
    const CALL: &'static str = "systole commands";
    const USAGE: &'static str = "[OPTION...] [OLD] [NEW]";
    output::shared_options!(common);
}

output::entry_points!(|options, out| work(options, &mut io::stdin(), out));

fn work(options: &Options, stdin: &mut dyn Read, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let file = |path: &Option<PathBuf>| path.clone().filter(|path| path.as_os_str() != "live");
    let old = source_cib(file(&options.old).as_deref(), stdin)?.0;
    let commands = match &options.new {
        None => making(&usable(&old, out)?, options.program),
        Some(new) => {
            let new = match file(&options.new) {
                Some(_) => changed(&old, super::tree(new, stdin, Some(&old))?)?,
                None => source_cib(None, stdin)?.0,
            };
            let (from, to) = (usable(&old, out)?, usable(&new, out)?);
            let mut commands = changing(&from, &to, options.program);
            let claim = |cib: &Element| cib.attr("validate-with").map(str::to_owned);
            // A CIB with an older schema rejects newer syntax.
            let is_older = claim(&old) != claim(&from)
                && (claim(&new) != claim(&old) || old.child("configuration") != from.child("configuration"));
            if is_older && !commands.is_empty() {
                commands.insert(0, "cibadmin --upgrade --force".to_owned());
            }
            commands
        }
    };
    out.emit(&Script { program: options.program, commands })?;
    Ok(ExitCode::OK)
}

/// Returns the commands that create a configuration in an empty CIB.
fn making(cib: &Element, program: Program) -> Vec<String> {
    changing(&::cib::empty(CompatLevel::NEWEST), cib, program)
}

/// Returns the commands that change the configuration of `old` to that of `new`.
fn changing(old: &Element, new: &Element, program: Program) -> Vec<String> {
    let is_unchecked = |cib: &Element| cib.attr("validate-with") == Some("none");
    let mut commands = configuring(old, new, program);
    if is_unchecked(new) && !is_unchecked(old) {
        // The new configuration may not conform to any schema.
        commands.insert(0, "cibadmin --modify --xml-text '<cib validate-with=\"none\"/>'".to_owned());
    }
    commands
}

fn configuring(old: &Element, new: &Element, program: Program) -> Vec<String> {
    let none = Element::new("configuration");
    let (old, new) =
        (old.child("configuration").unwrap_or(&none), new.child("configuration").unwrap_or(&none));
    let trap = match program {
        Program::Cibadmin => None,
        Program::Crm => [old, new].into_iter().find_map(crm::trap),
        Program::Pcs => [old, new].into_iter().find_map(pcs::trap),
    };
    if let Some(trap) = trap {
        let commands = between(old, new, Program::Cibadmin);
        let why = format!("# {} cannot work on this configuration: {trap}.", program.name());
        return (!commands.is_empty()).then_some(why).into_iter().chain(commands).collect();
    }
    between(old, new, program)
}

fn between(old: &Element, new: &Element, program: Program) -> Vec<String> {
    let sections = differences(old, new);
    let referred = referred(new);
    // crm and pcs generate their own IDs, which would break references.
    let is_free = |object: &Element| !is_referred_to(object, &referred);
    let is_made = |section: &Section<'_>, object: &Element| match program {
        Program::Cibadmin => false,
        Program::Crm => is_free(object) && reports::statements::object_lines(section.name, object).is_some(),
        Program::Pcs => is_free(object) && pcs::creation(section.name, object).is_some(),
    };
    let steps = steps(&sections, is_made);
    let own = |step: &Step<'_>| step.object().is_some_and(is_free);
    let said: Vec<(Vec<Step<'_>>, Vec<String>)> = match program {
        Program::Cibadmin => steps.iter().map(|step| (vec![*step], vec![cibadmin::said(step)])).collect(),
        Program::Pcs => {
            let said = |step: &Step<'_>| pcs::said(step).filter(|_| own(step));
            let said = |step| said(step).unwrap_or_else(|| vec![cibadmin::said(step)]);
            steps.iter().map(|step| (vec![*step], said(step))).collect()
        }
        Program::Crm => loaded_at_once(&steps, |step| crm::said(step).filter(|_| own(step))),
    };
    let (order, commands): (Vec<_>, Vec<_>) = said.into_iter().unzip();
    if holds(old, &order) {
        return commands.concat();
    }
    // Circular references, or references to removed objects, require a single update.
    vec![cibadmin::all(new)]
}

/// Combines the steps that `crm` can express into one command. Other steps precede it, or follow it if they may depend
/// on it.
fn loaded_at_once<'c>(
    steps: &[Step<'c>],
    said: impl Fn(&Step<'c>) -> Option<String>,
) -> Vec<(Vec<Step<'c>>, Vec<String>)> {
    let (mut before, mut loaded, mut after) = (Vec::new(), Vec::new(), Vec::new());
    let mut lines = String::new();
    for step in steps {
        match said(step) {
            Some(own) => {
                lines.push_str(&own);
                loaded.push(*step);
            }
            None => {
                let refers = step.section.refers_to_resources() || matches!(step.action, Action::Remove(_));
                let place = if refers && !loaded.is_empty() { &mut after } else { &mut before };
                place.push((vec![*step], vec![cibadmin::said(step)]));
            }
        }
    }
    before.extend((!loaded.is_empty()).then(|| (loaded, vec![crm::load(&lines)])));
    before.extend(after);
    before
}

/// Returns whether any attribute value satisfies `is_it`.
fn has_value(configuration: &Element, is_it: impl Fn(&str) -> bool) -> bool {
    configuration.descendants().any(|element| element.attributes().iter().any(|one| is_it(one.value())))
}

/// Returns all referenced IDs.
fn referred(configuration: &Element) -> BTreeSet<&str> {
    let references = configuration.descendants().flat_map(|element| {
        let own = ["id-ref", "reference"].into_iter().filter_map(|name| element.attr(name));
        own.chain(element.id().filter(|_| element.name() == "obj_ref"))
    });
    references.collect()
}

/// Returns whether an object has a referenced descendant whose ID `crm` or `pcs` would regenerate.
fn is_referred_to(object: &Element, referred: &BTreeSet<&str>) -> bool {
    // Resources and references keep their IDs.
    let keeps_id =
        |inner: &Element| matches!(inner.name(), "primitive" | "group" | "obj_ref" | "resource_ref");
    let inner = object.descendants().skip(1).filter(|inner| !keeps_id(inner));
    inner.filter_map(Element::id).any(|id| referred.contains(id))
}

/// The commands as a shell script.
struct Script {
    program: Program,
    commands: Vec<String>,
}

impl Message for Script {
    fn text(&self, _quiet: bool) -> String {
        if self.commands.is_empty() {
            return "# There is nothing to change.\n".to_owned();
        }
        self.commands.iter().map(|command| format!("{command}\n")).collect()
    }

    fn entry(&self) -> Option<Entry> {
        let commands = self.commands.iter().map(|command| Entry::new("command").text(command));
        Some(Entry::new("commands").attr("for", self.program.name()).items(commands))
    }
}

#[cfg(test)]
mod tests;
