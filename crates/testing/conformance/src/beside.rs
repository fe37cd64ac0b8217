// SPDX-License-Identifier: GPL-2.0-or-later
//! One CIB, two programs: what each says of it, and where that differs.
//!
//! Decides: what counts as the same. Given: a CIB, arguments, the other `crm_simulate`. Leaves to others: where CIBs come from.

use super::case::{Shared, sorted_dot, without_release};
use super::given_up;
use anyhow::{Context, Result};
use model::{ExitCode, WallTime};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

/// What a program made of a CIB, in the form that is compared.
struct Answer {
    /// Both streams of a simulation, as people see them.
    summary: String,
    graph: String,
    dot: String,
    scores: Vec<String>,
    complaints: String,
    /// It walked its graph to the end.
    complete: bool,
}

/// Our graph, where theirs cannot be walked to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ours {
    /// It can, and is theirs but for what we say we gave up.
    Explained,
    /// It can, and differs in something else too.
    Different,
    /// It cannot either.
    Stuck,
}

/// How two answers compare.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// All is the same.
    Same,
    /// The other program does not take the CIB, or dies of it.
    NoAnswer,
    /// The other program's graph cannot be walked to its end; what of ours.
    TheirsIsStuck(Ours),
    /// Ours panicked.
    Panicked,
    /// They differ where the other program is known to be wrong: in what.
    Better(&'static str),
    /// These outputs differ.
    Different(Vec<&'static str>),
}

impl Verdict {
    /// What it is called in a tally.
    pub fn words(&self) -> String {
        match self {
            Verdict::Same => "the same".to_owned(),
            Verdict::NoAnswer => "theirs gives no answer".to_owned(),
            Verdict::TheirsIsStuck(ours) => {
                let ours = match ours {
                    Ours::Explained => "ours can, and is the same but for what we say we gave up",
                    Ours::Different => "ours can, but DIFFERS IN MORE than we say we gave up",
                    Ours::Stuck => "NEITHER CAN OURS",
                };
                format!("theirs cannot be walked to its end, {ours}")
            }
            Verdict::Panicked => "OURS PANICKED".to_owned(),
            Verdict::Better(what) => format!("different where theirs is wrong: {what}"),
            Verdict::Different(what) => format!("DIFFERENT: {}", what.join(", ")),
        }
    }

    /// Whether somebody has to look at it.
    pub fn is_wrong(&self) -> bool {
        !matches!(
            self,
            Verdict::Same | Verdict::NoAnswer | Verdict::Better(_) | Verdict::TheirsIsStuck(Ours::Explained)
        )
    }

    /// Whether this shows at least one of the things that another shows.
    pub fn shares(&self, other: &Verdict) -> bool {
        match (self, other) {
            (Verdict::Different(here), Verdict::Different(there)) => {
                there.first().is_some_and(|first| here.contains(first))
            }
            _ => self == other,
        }
    }
}

impl Answer {
    /// Without what a program says of its own broken assumptions, and all its log, which it tells from then on.
    fn without_own_faults(self) -> Answer {
        let logged = |line: &str| line.strip_prefix('(').is_some_and(|rest| rest.contains(") \t"));
        let rest = |text: &str| text.split_inclusive('\n').filter(|line| !logged(line)).collect();
        Answer { summary: rest(&self.summary), complaints: rest(&self.complaints), ..self }
    }
}

/// Two programs, and a folder of their own to write to.
pub struct Beside<'a> {
    pub against: &'a Path,
    pub scratch: &'a Path,
}

impl Beside<'_> {
    /// Asks both; and again if they differ, since a second may have passed in between.
    pub fn compare(&self, cib: &str, arguments: &[String]) -> Result<Verdict> {
        match self.compare_once(cib, arguments)? {
            Verdict::Different(_) if !arguments.is_empty() => self.compare_once(cib, arguments),
            verdict => Ok(verdict),
        }
    }

    fn compare_once(&self, cib: &str, arguments: &[String]) -> Result<Verdict> {
        let input = self.scratch.join("cib.xml");
        fs::write(&input, cib)?;
        let theirs = self.other(&input, arguments)?;
        let Ok(ours) = catch_unwind(AssertUnwindSafe(|| self.own(&input, arguments))) else {
            return Ok(Verdict::Panicked);
        };
        // Whatever theirs dies of, ours has to come to an end.
        let theirs = match (theirs, &ours) {
            (Some(theirs), _) => theirs,
            (None, Ok(ours)) if !ours.complete => return Ok(Verdict::TheirsIsStuck(Ours::Stuck)),
            (None, _) => return Ok(Verdict::NoAnswer),
        };
        let ours = ours?;
        if !theirs.complete {
            let explained = || given_up::explains(cib, &ours.graph, &theirs.graph);
            return Ok(Verdict::TheirsIsStuck(match ours.complete {
                true if explained() => Ours::Explained,
                true => Ours::Different,
                false => Ours::Stuck,
            }));
        }
        let (theirs, ours) = (theirs.without_own_faults(), ours.without_own_faults());
        let parts = [
            ("graph", ours.graph == theirs.graph),
            ("scores", ours.scores == theirs.scores),
            ("dot", ours.dot == theirs.dot),
            ("summary", ours.summary == theirs.summary),
            ("complaints", ours.complaints == theirs.complaints),
            ("walk", ours.complete),
        ];
        let different: Vec<&str> = parts.iter().filter(|(_, same)| !same).map(|&(name, _)| name).collect();
        Ok(match migrate::deliberate::situation(cib) {
            _ if different.is_empty() => Verdict::Same,
            Some(what) => Verdict::Better(what),
            None => Verdict::Different(different),
        })
    }

    fn files(&self) -> (PathBuf, PathBuf) {
        let files = (self.scratch.join("dot"), self.scratch.join("graph"));
        // What an earlier run left behind is no answer.
        for old in [&files.0, &files.1] {
            fs::remove_file(old).unwrap_or_default();
        }
        files
    }

    /// The other program's answer; none if it ended before it had one.
    fn other(&self, input: &Path, arguments: &[String]) -> Result<Option<Answer>> {
        let (dot, graph) = self.files();
        let command = |words: Vec<OsString>| {
            let mut command = Command::new(self.against);
            command.args(words).args(arguments).env("CIB_shadow_dir", self.scratch);
            command
        };
        let why = || format!("cannot run {}", self.against.display());
        let output = command(drawing(input, &dot, &graph)).output().with_context(why)?;
        if output.status.code().is_none() {
            return Ok(None);
        }
        // Both streams in one file, as on a terminal.
        let path = self.scratch.join("summary");
        let file = File::create(&path)?;
        let mut telling = command(summary(input));
        let status = telling.stdout(file.try_clone()?).stderr(file).status().with_context(why)?;
        if status.code().is_none() {
            return Ok(None);
        }
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let summary = text(&fs::read(&path)?);
        Ok(answer(&dot, &graph, summary, &text(&output.stdout), text(&output.stderr)))
    }

    fn own(&self, input: &Path, arguments: &[String]) -> Result<Answer> {
        // The other one can be told no other time than it is.
        let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
        let now = WallTime::from_secs(i64::try_from(now)?);
        let (dot, graph) = self.files();
        let run = |words: Vec<OsString>, out: &Shared, err: &Shared| {
            let program = std::iter::once(OsString::from("crm_simulate"));
            let all: Vec<OsString> =
                program.chain(words).chain(arguments.iter().map(OsString::from)).collect();
            tools::crm_simulate::run(&all, now, &mut io::empty(), &mut out.clone(), &mut err.clone())
        };
        let (out, err, both) = (Shared::default(), Shared::default(), Shared::default());
        let code = run(drawing(input, &dot, &graph), &out, &err);
        run(summary(input), &both, &both);
        let answer =
            answer(&dot, &graph, both.text(), &out.text(), err.text()).context("no graph was written")?;
        Ok(Answer { complete: answer.complete && code == ExitCode::OK, ..answer })
    }
}

fn words(words: &[&OsStr]) -> Vec<OsString> {
    words.iter().map(OsString::from).collect()
}

fn drawing(input: &Path, dot: &Path, graph: &Path) -> Vec<OsString> {
    let [x, d, g, q] = ["-x", "-D", "-G", "-sSQ"].map(OsStr::new);
    words(&[x, input.as_ref(), d, dot.as_ref(), g, graph.as_ref(), q])
}

fn summary(input: &Path) -> Vec<OsString> {
    words(&["-x".as_ref(), input.as_ref(), "-S".as_ref()])
}

fn answer(dot: &Path, graph: &Path, summary: String, out: &str, complaints: String) -> Option<Answer> {
    let (dot, graph) = (fs::read_to_string(dot).ok()?, fs::read_to_string(graph).ok()?);
    let mut scores: Vec<String> = out.lines().filter(|line| !line.is_empty()).map(str::to_owned).collect();
    scores.sort();
    let complete = !complaints.contains("An invalid transition was produced");
    let graph = installed_as_usual(&without_release(&graph));
    Some(Answer { summary, graph, dot: sorted_dot(&dot), scores, complaints, complete })
}

/// A graph as of a program that is installed at the usual place: what is in containers is told where that is.
fn installed_as_usual(graph: &str) -> String {
    let program = "/sbin/pacemaker-remoted";
    let prefix =
        graph.find(program).and_then(|end| graph[..end].rfind('"').map(|begin| &graph[begin + 1..end]));
    match prefix.filter(|prefix| !prefix.is_empty() && *prefix != "/usr") {
        Some(prefix) => graph.replace(&format!("{prefix}/sbin"), "/usr/sbin").replace(prefix, ""),
        None => graph.to_owned(),
    }
}
