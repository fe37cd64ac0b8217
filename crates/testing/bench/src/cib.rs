// SPDX-License-Identifier: GPL-2.0-or-later
//! Benchmarks of common CIB operations, on CIBs from 0.1 to 30 MB.

use super::generate::{self, PLANS, Plan};
use super::libxml2;
use super::measure::{shortest, shortest_of_many};
use super::table::{Table, Target};
use anyhow::{Context, Result};
use cib::{Operation, Request, patch, perform, schema};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};
use xml::{Element, Escaping, XPath};

/// Debian's schema file for the version that the generated CIBs declare.
const SCHEMA: &str = "/usr/share/pacemaker/pacemaker-3.9.rng";
/// The target time for a status update, at any CIB size.
const CHANGE: Duration = Duration::from_micros(200);
/// The allowed ratio of update times between the largest and the smallest CIB. Size should matter only through CPU
/// caches.
const GROWTH: f64 = 3.0;
/// The target time for a configuration change, including validation.
const CONFIGURATION: Duration = Duration::from_millis(10);
/// The number of consecutive status updates.
const CHANGES: usize = 2_000;

#[derive(clap::Args)]
pub struct Options {
    /// Only this size: 0.1, 1, 8 or 30 MB
    #[arg(long, value_name = "MB")]
    size: Option<String>,
    /// Keep the generated CIBs in this directory
    #[arg(long, value_name = "DIR")]
    keep: Option<std::path::PathBuf>,
}

pub fn run(options: &Options) -> Result<()> {
    for (program, package) in [("xmllint", "libxml2-utils"), ("cibadmin", "pacemaker-cli-utils")] {
        if !libxml2::is_installed(program) {
            eprintln!("*** {program} is not installed (package {package}): no comparison with it ***");
        }
    }
    let wanted = |plan: &&Plan| {
        options
            .size
            .as_ref()
            .is_none_or(|size| plan.size.trim_end_matches(" MB") == size.trim_end_matches("MB").trim())
    };
    let plans: Vec<&Plan> = PLANS.iter().filter(wanted).collect();
    anyhow::ensure!(!plans.is_empty(), "there is no such size; choose one of 0.1, 1, 8 and 30");
    let folder = tempfile::tempdir()?;
    let folder = options.keep.as_deref().unwrap_or(folder.path());
    let mut table = Table::new();
    let mut changes = Vec::new();
    for plan in plans {
        let file = folder.join(format!("cib-{}.xml", plan.size.replace(' ', "")));
        let text = format!("<?xml version=\"1.0\"?>\n{}", xml::write_indented(&generate::cib(plan)));
        std::fs::write(&file, &text).with_context(|| format!("cannot write {}", file.display()))?;
        table.group(&format!(
            "{} ({} bytes: {} nodes, {} resources, {} operation results)",
            plan.size,
            text.len(),
            plan.nodes,
            plan.resources,
            2 * plan.nodes * plan.resources
        ));
        measure_parsing(&mut table, &file, &text)?;
        changes.push(measure_updates(&mut table, plan, &text)?);
        measure_configuration(&mut table, plan, &text)?;
        measure_digests(&mut table, &file, &text)?;
        measure_xpath(&mut table, &text)?;
        measure_memory(&mut table, &file, text.len())?;
    }
    if let [first, .., last] = changes.as_slice() {
        let growth = last.as_secs_f64() / first.as_secs_f64();
        let target_text = format!("<= {GROWTH}x");
        table.group("from the smallest to the largest");
        table.other("a change takes", "", &format!("{growth:.1}x"), &target_text, growth <= GROWTH);
    }
    table.finish()
}

/// Measures parsing, validation and serialization.
fn measure_parsing(table: &mut Table, file: &Path, text: &str) -> Result<()> {
    let has_xmllint = libxml2::is_installed("xmllint");
    let ours = shortest(|| xml::parse(text));
    let theirs = has_xmllint.then(|| libxml2::parse(file, text.len())).transpose()?;
    table.time("parse and free: xmllint", ours, theirs, Target::Speedup(3.0));
    let issues = schema::validate(&xml::parse(text)?);
    anyhow::ensure!(issues.is_empty(), "the generated CIB is not valid: {}", issues[0]);
    let ours = shortest(|| xml::parse(text).map(|tree| schema::validate(&tree).len()));
    let has_schema = has_xmllint && Path::new(SCHEMA).is_file();
    let theirs = has_schema.then(|| libxml2::validate(file, text.len(), Path::new(SCHEMA))).transpose()?;
    table.time("parse and validate: xmllint", ours, theirs, Target::Speedup(5.0));
    let tree = xml::parse(text)?;
    table.time("write, indented", shortest(|| xml::write_indented(&tree)), None, Target::Nothing);
    Ok(())
}

/// Measures status updates and patchsets. Returns the median time of an update.
fn measure_updates(table: &mut Table, plan: &Plan, text: &str) -> Result<Duration> {
    let mut tree = xml::parse(text)?;
    let context =
        cib::Context { last_written: "Mon Jan  5 12:00:01 2026".to_owned(), ..cib::Context::default() };
    // Parse each request separately, as if it came from a client.
    let requests: Vec<Request> = (0..CHANGES)
        .map(|number| {
            let input = xml::parse(&generate::update(plan, number).to_string())?;
            Ok(Request::new(Operation::Modify).section("status").input(input))
        })
        .collect::<Result<_>>()?;
    let (mut before, mut patch, mut times) = (tree.clone(), None, Vec::with_capacity(CHANGES));
    for request in &requests {
        let started = Instant::now();
        let outcome = perform(&tree, request, &context)?;
        before = std::mem::replace(&mut tree, outcome.cib);
        times.push(started.elapsed());
        patch = outcome.patch;
    }
    times.sort_unstable();
    let median = times.get(CHANGES / 2).copied().unwrap_or_default();
    table.time("one result: change and patch", median, None, Target::Within(CHANGE));
    let high = times.get(CHANGES * 99 / 100).copied().unwrap_or_default();
    table.time("  (99th percentile)", high, None, Target::Nothing);
    let xpath = XPath::parse("//node_state[@uname='node2']/lrm/lrm_resources/lrm_resource[@id='rsc7']")?;
    let mut searched = tree.clone();
    let mut searches = Vec::with_capacity(CHANGES / 10);
    for number in 0..CHANGES / 10 {
        // Each change invalidates part of the tree's cached search data.
        let input = generate::update(plan, CHANGES + number);
        searched =
            perform(&searched, &Request::new(Operation::Modify).section("status").input(input), &context)?
                .cib;
        let started = Instant::now();
        anyhow::ensure!(xpath.select(&searched)?.len() == 1, "{xpath} does not find one element");
        searches.push(started.elapsed());
    }
    searches.sort_unstable();
    let search = searches.get(searches.len() / 2).copied().unwrap_or_default();
    table.time("XPath for one, after a change", search, None, Target::Nothing);
    table.time("snapshot", shortest_of_many(1_000, || tree.clone()), None, Target::Nothing);
    let made = shortest_of_many(10, || patch::make(&before, &tree));
    table.time("make the patch", made, None, Target::Within(CHANGE));
    let patch = patch.context("the change produced no patchset")?;
    let applied = shortest_of_many(10, || patch::apply(&before, &patch, Escaping::Modern));
    anyhow::ensure!(
        patch::apply(&before, &patch, Escaping::Modern)?.cib == tree,
        "applying the patchset gives a different CIB"
    );
    table.time("apply the patch", applied, None, Target::Within(CHANGE));
    Ok(median)
}

/// Measures configuration changes: modifying a value, and adding a resource.
fn measure_configuration(table: &mut Table, plan: &Plan, text: &str) -> Result<()> {
    let tree = xml::parse(text)?;
    let context = cib::Context { cib_is_valid: true, ..cib::Context::default() };
    let value = xml::parse("<nvpair id='rsc1-ip' value='10.9.9.9'/>")?;
    let resource = generate::primitive(plan.resources);
    let requests = [
        ("one value: change and validate", Request::new(Operation::Modify).section("resources").input(value)),
        (
            "one resource: add and validate",
            Request::new(Operation::Create).section("resources").input(resource),
        ),
    ];
    for (what, request) in requests {
        let outcome = perform(&tree, &request, &context)?;
        anyhow::ensure!(
            schema::stays_valid(&tree, &outcome.cib),
            "{what}: incremental validation does not apply"
        );
        let time = shortest(|| perform(&tree, &request, &context).map(|outcome| outcome.is_valid));
        table.time(what, time, None, Target::Within(CONFIGURATION));
    }
    Ok(())
}

/// Measures both digests, and checks them against Pacemaker's (2.1 uses the legacy escaping).
fn measure_digests(table: &mut Table, file: &Path, text: &str) -> Result<()> {
    type Digest = fn(&Element, Escaping) -> String;
    let kinds: [(&str, &str, Digest); 2] = [
        ("-5", "read and digest: cibadmin -5", xml::digest_v1),
        ("-6", "read and digest: cibadmin -6", xml::digest_v2),
    ];
    for (option, what, digest) in kinds {
        let ours = shortest(|| xml::parse(text).map(|tree| digest(&tree, Escaping::Legacy)));
        let tree = xml::parse(text)?;
        let theirs = libxml2::is_installed("cibadmin").then(|| libxml2::digest(option, file)).transpose()?;
        if let Some((theirs, _)) = &theirs {
            let known = [Escaping::Legacy, Escaping::Modern].map(|escaping| digest(&tree, escaping));
            anyhow::ensure!(
                known.contains(theirs),
                "cibadmin {option} printed {theirs}, but Systole computes {}",
                known[0]
            );
        }
        table.time(what, ours, theirs.map(|(_, time)| time), Target::Nothing);
    }
    let tree = xml::parse(text)?;
    table.time("digest alone", shortest(|| xml::digest_v2(&tree, Escaping::Modern)), None, Target::Nothing);
    Ok(())
}

fn measure_xpath(table: &mut Table, text: &str) -> Result<()> {
    let tree = xml::parse(text)?;
    for expression in [
        "//node_state[@id='3']",
        "//lrm_rsc_op[@operation='monitor']",
        "/cib/status/node_state[@uname='node2']/lrm/lrm_resources/lrm_resource[@id='rsc7']",
    ] {
        let found = XPath::parse(expression)?.select(&tree)?.len();
        anyhow::ensure!(found > 0, "{expression} finds nothing");
        let time =
            shortest(|| XPath::parse(expression).map(|xpath| xpath.select(&tree).map(|found| found.len())));
        let shown: String = if expression.len() > 32 {
            format!("...{}", &expression[expression.len() - 29..])
        } else {
            expression.to_owned()
        };
        table.time(&shown, time, None, Target::Nothing);
    }
    Ok(())
}

/// Measures a tree's memory by the RSS growth of a child process that parses several copies.
fn measure_memory(table: &mut Table, file: &Path, size: usize) -> Result<()> {
    let copies = (20_000_000 / size).clamp(1, 100);
    let mut child = Command::new(std::env::current_exe()?);
    let output = child.args(["bench", "memory"]).arg(file).arg(copies.to_string()).output()?;
    anyhow::ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let grown: f64 = String::from_utf8_lossy(&output.stdout).trim().parse()?;
    let each = grown / copies as f64;
    let ratio = each / size as f64;
    table.other(
        "memory",
        &format!("{:.1} MB", each / 1e6),
        &format!("{ratio:.2}x"),
        "< 5x the file",
        ratio < 5.0,
    );
    Ok(())
}

/// Runs in the child process: parses the copies, and prints the RSS growth in bytes.
pub fn memory(file: &Path, copies: usize) -> Result<()> {
    let text = std::fs::read_to_string(file)?;
    let mut trees: Vec<Element> = Vec::with_capacity(copies);
    let before = resident_bytes()?;
    for _ in 0..copies {
        trees.push(xml::parse(&text)?);
    }
    let after = resident_bytes()?;
    println!("{}", after.saturating_sub(before));
    drop(trees);
    Ok(())
}

fn resident_bytes() -> Result<usize> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let kib = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.trim().strip_suffix(" kB"));
    Ok(kib.context("no VmRSS in /proc/self/status")?.trim().parse::<usize>()? * 1024)
}
