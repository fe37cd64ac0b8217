// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask conformance --events N --against PATH`: runs corpus cases with random events and options, and compares
//! the output with a reference `crm_simulate`.

use super::case::Case;
use super::diff;
use super::random_cib::Choices;
use anyhow::{Context, Result};
use model::WallTime;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::Read;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::SystemTime;
use xml::Element;

/// The options that write a file, and the file names.
const FILES: [(&str, &str); 4] = [("-I", "input"), ("-O", "output"), ("-G", "graph"), ("-D", "dot")];

/// The CIB that is simulated, in the scratch folder.
const CIB: &str = "cib.xml";

/// A program's exit code, streams and files, by name.
type Answer = Vec<(&'static str, String)>;

const SAME: &str = "the same";
const DIFFERENT: &str = "DIFFERENT";

/// Runs the comparisons, and prints the count and seeds of each result. With a count of 1, also prints the diff.
pub fn run(cases: &[Case], count: u64, seed: u64, against: &Path) -> Result<()> {
    let mut seen: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let scratch = tempfile::tempdir()?;
    for seed in seed..seed.saturating_add(count) {
        let mut choices = Choices::from_seed(seed);
        let Some(case) = cases.get(choices.next(cases.len())) else { break };
        let invocation = Invocation::made(&mut choices, case, scratch.path())?;
        let (theirs, from) = invocation.run_reference(scratch.path(), against)?;
        let Some(theirs) = theirs else {
            seen.entry("no output from the reference".to_owned()).or_default().push(seed.to_string());
            continue;
        };
        let ours = invocation.run_systole(scratch.path(), from);
        let until = now();
        let plain = |text: &str| comparable(text, from, until);
        let pairs =
            theirs.iter().zip(&ours).map(|((name, theirs), (_, ours))| (name, plain(theirs), plain(ours)));
        let different: Vec<_> = pairs.filter(|(_, theirs, ours)| theirs != ours).collect();
        if count == 1 {
            println!("{} crm_simulate {}", case.name, invocation.arguments.join(" "));
            for (name, theirs, ours) in &different {
                println!("{name}: - reference, + Systole\n{}", diff::lines(theirs, ours));
            }
        }
        let names: Vec<&str> = different.iter().map(|(name, ..)| **name).collect();
        let kind =
            if names.is_empty() { SAME.to_owned() } else { format!("{DIFFERENT}: {}", names.join(", ")) };
        seen.entry(kind).or_default().push(seed.to_string());
    }
    for (kind, seeds) in &seen {
        let shown = &seeds[..seeds.len().min(20)];
        println!(
            "{:>6} {kind} (seeds {}{})",
            seeds.len(),
            shown.join(" "),
            if seeds.len() > 20 { " …" } else { "" }
        );
    }
    anyhow::ensure!(!seen.keys().any(|kind| kind.starts_with(DIFFERENT)), "there are differences");
    anyhow::ensure!(seen.contains_key(SAME), "no case gave the same result: check the reference");
    Ok(())
}

fn now() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}

/// Removes irrelevant differences: timestamps of the run, the program's path, and the attributes that the reference
/// adds to failed operations in its input.
fn comparable(text: &str, from: i64, until: i64) -> String {
    let text =
        (from..=until).fold(text.to_owned(), |text, timestamp| text.replace(&timestamp.to_string(), "NOW"));
    let plain = |line: &str| {
        let notes = [" uname=\"", " op-restart-digest=\"calculated-"].map(|note| line.find(note));
        if let (Some(at), true) =
            (notes.into_iter().flatten().min(), line.trim_start().starts_with("<lrm_rsc_op "))
        {
            return format!("{}{}\n", &line[..at], if line.ends_with("/>") { "/>" } else { ">" });
        }
        match line.split_once(" request=\"").zip(line.find("crm_simulate ")) {
            Some(((before, _), program)) => format!("{before} request=\"{}\n", &line[program..]),
            None => format!("{line}\n"),
        }
    };
    text.lines().map(plain).collect()
}

/// The input and arguments for both programs.
struct Invocation {
    cib: String,
    arguments: Vec<String>,
}

impl Invocation {
    fn made(choices: &mut Choices, case: &Case, scratch: &Path) -> Result<Invocation> {
        let cib = case.cib()?;
        let known = Known::of(&cib);
        let mut arguments: Vec<String> = case.arguments.clone();
        let path = |name: &str| scratch.join(name).display().to_string();
        match choices.next(8) {
            0 => arguments.push("-p".to_owned()),
            1 => arguments.extend(["-X".to_owned(), "-x".to_owned(), path(CIB)]),
            _ => arguments.extend(["-x".to_owned(), path(CIB)]),
        }
        for (percent, option) in [
            (75, "-S"),
            (20, "-R"),
            (20, "-A"),
            (20, "-c"),
            (20, "-s"),
            (20, "-U"),
            (15, "-Q"),
            (20, "-a"),
            (5, "-V"),
        ] {
            if choices.chance(percent) {
                arguments.push(option.to_owned());
            }
        }
        for (option, name) in FILES {
            // The reference writes the implicit resources of guest nodes into the saved input.
            if choices.chance(30) && !(option == "-I" && known.has_guests) {
                arguments.extend([option.to_owned(), path(name)]);
            }
        }
        // With XML output, the reference loses everything after the modifications.
        let xml = choices.chance(25);
        if xml {
            arguments.push("--output-as=xml".to_owned());
        }
        for _ in 0..choices.rarely(5) {
            let (option, value) = known.event(choices);
            // With --node-up, it also treats remote nodes as lost cluster nodes.
            let lost = xml && !matches!(option, "-F" | "-t" | "-q") || option == "-u" && known.has_remotes;
            if !lost {
                arguments.extend([option.to_owned(), value]);
            }
        }
        Ok(Invocation { cib: cib.to_string(), arguments })
    }

    /// Writes the input, and removes the output of the previous run.
    fn prepare(&self, scratch: &Path) -> Result<()> {
        for (_, name) in FILES {
            fs::remove_file(scratch.join(name)).unwrap_or_default();
        }
        fs::write(scratch.join(CIB), &self.cib).context("cannot write the CIB")
    }

    /// Runs the reference. Returns its output (`None` if it crashed) and its start time in Unix seconds.
    fn run_reference(&self, scratch: &Path, against: &Path) -> Result<(Option<Answer>, i64)> {
        self.prepare(scratch)?;
        let from = now();
        let mut command = Command::new(against);
        command.args(&self.arguments).env("CIB_shadow_dir", scratch);
        command.stdin(Stdio::from(File::open(scratch.join(CIB))?));
        let output = command.output().with_context(|| format!("cannot run {}", against.display()))?;
        let answer = output.status.code().map(|code| answer(scratch, code, &output.stdout, &output.stderr));
        Ok((answer, from))
    }

    fn run_systole(&self, scratch: &Path, at: i64) -> Answer {
        let run = || {
            self.prepare(scratch).ok()?;
            let mut input: Box<dyn Read> = Box::new(File::open(scratch.join(CIB)).ok()?);
            let program = std::iter::once("crm_simulate").chain(self.arguments.iter().map(String::as_str));
            let arguments: Vec<OsString> = program.map(OsString::from).collect();
            let (mut out, mut err) = (Vec::new(), Vec::new());
            let code =
                tools::crm_simulate::run(&arguments, WallTime::from_secs(at), &mut input, &mut out, &mut err);
            Some(answer(scratch, code.value(), &out, &err))
        };
        catch_unwind(AssertUnwindSafe(run)).ok().flatten().unwrap_or_else(|| answer(scratch, -1, b"", b""))
    }
}

fn answer(scratch: &Path, code: i32, out: &[u8], err: &[u8]) -> Answer {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let files = FILES.iter().map(|(_, name)| *name).chain([CIB]);
    let files = files.map(|name| (name, fs::read_to_string(scratch.join(name)).unwrap_or_default()));
    [("code", code.to_string()), ("stdout", text(out)), ("stderr", text(err))]
        .into_iter()
        .chain(files)
        .collect()
}

/// The objects of a CIB that events can refer to.
#[derive(Default)]
struct Known {
    nodes: Vec<String>,
    resources: Vec<String>,
    tickets: Vec<String>,
    /// Operations that are in the history, with their nodes.
    operations: Vec<String>,
    /// Whether any resource has the `remote-node` meta-attribute.
    has_guests: bool,
    /// Whether there are remote, guest or bundle nodes.
    has_remotes: bool,
}

impl Known {
    fn of(cib: &Element) -> Known {
        let mut known = Known { tickets: vec!["another".to_owned()], ..Known::default() };
        known.look(cib, "");
        known.has_remotes |= known.has_guests;
        known
    }

    fn look(&mut self, element: &Element, node: &str) {
        let attr = |name: &str| element.attr(name).unwrap_or_default().to_owned();
        let mut node = node.to_owned();
        match element.name() {
            "node" => self.nodes.push(attr("uname")),
            "node_state" => node = attr("uname"),
            "primitive" => {
                self.has_remotes |= attr("provider") == "pacemaker" && attr("type") == "remote";
                self.resources.push(attr("id"));
            }
            "rsc_ticket" => self.tickets.push(attr("ticket")),
            "nvpair" => self.has_guests |= element.attr("name") == Some("remote-node"),
            "bundle" => self.has_remotes = true,
            "lrm_rsc_op" => self.operations.push(format!("{}@{node}", attr("operation_key"))),
            _ => {}
        }
        for child in element.elements() {
            self.look(child, &node);
        }
    }

    fn event(&self, choices: &mut Choices) -> (&'static str, String) {
        let some = |choices: &mut Choices, names: &[String]| choices.pick(names).cloned().unwrap_or_default();
        match choices.next(18) {
            0 | 1 => ("-u", some(choices, &self.nodes)),
            2 | 3 => ("-d", some(choices, &self.nodes)),
            4 | 5 => ("-f", some(choices, &self.nodes)),
            6 => ("-q", choices.of(&["1", "0", "true", "false"]).to_owned()),
            7 => ("-w", choices.of(&["1", "0", "true"]).to_owned()),
            8 => (choices.of(&["-g", "-r"]), some(choices, &self.tickets)),
            9 => (choices.of(&["-b", "-e"]), some(choices, &self.tickets)),
            10 => ("-t", choices.of(&["2020-01-01", "2030-06-01 12:00:00Z", "2005-020T12:30"]).to_owned()),
            11..=14 => ("-i", self.operation(choices)),
            _ => ("-F", self.operation(choices)),
        }
    }

    /// Returns a random operation result to inject, for a recorded operation or a new one.
    fn operation(&self, choices: &mut Choices) -> String {
        let rc = choices.of(&["0", "1", "5", "6", "7", "8", "9", "193", "189"]);
        if let (true, Some(operation)) = (choices.chance(40), choices.pick(&self.operations)) {
            return format!("{operation}={rc}");
        }
        let resource = choices.pick(&self.resources).cloned().unwrap_or_default();
        let instance = choices.of(&["", "", "", ":0", ":1"]);
        let task =
            choices.of(&["monitor", "start", "stop", "promote", "demote", "migrate_to", "migrate_from"]);
        let interval = if task == "monitor" { choices.of(&["0", "10000", "60000"]) } else { "0" };
        let node = choices.pick(&self.nodes).cloned().unwrap_or_default();
        format!("{resource}{instance}_{task}_{interval}@{node}={rc}")
    }
}
