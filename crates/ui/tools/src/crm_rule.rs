// SPDX-License-Identifier: GPL-2.0-or-later
//! `crm_rule`: checks whether rules are in effect at a given time.

use crate::iso8601::said_by;
use cib_client::{AccessError, CibAccess, DocumentError, Format, as_cib, read_bytes_or_stdin};
use clap::Parser;
use diagnostics::Failure;
use diagnostics::log::{Level, Log, Source};
use messages::cib::{Command, option};
use model::{ExitCode, LegacyRc};
use output::command_line::{self, CommonOptions, Group, Tool};
use output::{Entry, Message, Output};
use rules::{Checked, Checker, DateTime, Verdict};
use std::ffi::OsString;
use std::io::{self, Read};
use std::path::Path;
use std::time::Duration;
use xml::Element;

/// Maximum size of standard input, in bytes.
const INPUT_MAX: u64 = model::limits::DOCUMENT_BYTES_MAX as u64;
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// evaluate rules from the Pacemaker configuration
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Report bugs to https://bugs.clusterlabs.org/enter_bug.cgi?product=Pacemaker")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,

    /// Check whether a rule is in effect
    #[arg(short = 'c', long, help_heading = "Modes (mutually exclusive)")]
    check: bool,

    /// Use argument for XML (or stdin if '-')
    #[arg(short = 'X', long, help_heading = "Data")]
    xml_text: Option<String>,

    /// Whether the rule is in effect on a given date
    #[arg(short = 'd', long, help_heading = "Additional Options")]
    date: Option<String>,
    /// The ID of the rule to check (may be specified multiple times)
    #[arg(short = 'r', long, help_heading = "Additional Options")]
    rule: Vec<String>,
}

impl Tool for Options {
    const NAME: &'static str = "crm_rule";
    const GROUPS: &'static [Group] = &[
        Group {
            option: "help-modes",
            heading: "Modes (mutually exclusive)",
            about: "Show modes of operation",
        },
        Group { option: "help-data", heading: "Data", about: "Show data options" },
        Group { option: "help-additional", heading: "Additional Options", about: "Show additional options" },
    ];
    output::shared_options!(common);
}

/// Runs the program; the first argument is its name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    command_line::main(&args, |options, out| {
        work(options, &output::date::local_now(), &mut io::stdin().lock(), out)
    })
}

output::entry_points!();

fn work(
    options: &Options,
    now: &DateTime,
    stdin: &mut dyn Read,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let log = Log::new(Options::NAME, options.common.verbose);
    if !options.check {
        return Err(Failure::usage("No mode operation given"));
    }
    if options.rule.is_empty() {
        return Err(Failure::usage("--check requires use of --rule="));
    }
    let at = match &options.date {
        None => *now,
        Some(text) => DateTime::parse(text, now).map_err(|error| {
            out.log(log.line(Level::Error, said_by(&error), &error));
            Failure::new(ExitCode::DATAERR, format_args!("Invalid date specified: '{text}'"))
        })?,
    };
    let cib = match &options.xml_text {
        Some(text) => given(text, stdin, &log, out)?,
        None => match current() {
            Ok(cib) => cib,
            Err((code, why)) => {
                out.error(format_args!("Could not connect to the CIB: {why}"));
                return Ok(code);
            }
        },
    };
    let checker = Checker::of(&cib);
    let mut code = ExitCode::OK;
    for rule in &options.rule {
        let answer = Answer::of(&checker, rule, &at);
        for issue in &answer.issues {
            let source = Source { file: "rules", function: "pcmk__evaluate_date_expression" };
            out.log(log.line(Level::Error, source, issue));
        }
        out.emit(&answer)?;
        if let Some(why) = answer.undetermined {
            out.error(format_args!("Could not determine whether rule {rule} is in effect: {why}"));
        }
        // The last rule that is not in effect determines the exit code.
        if answer.code != ExitCode::OK {
            code = answer.code;
        }
    }
    Ok(code)
}

/// Parses `text` as XML, or standard input if it is `-`.
fn given(text: &str, stdin: &mut dyn Read, log: &Log, out: &mut Output<'_>) -> Result<Element, Failure> {
    let (text, unparsable) = if text == "-" {
        let mut bytes = Vec::new();
        let unreadable =
            |error| Failure::new(ExitCode::DATAERR, format_args!("Couldn't read STDIN: {error}"));
        stdin.take(INPUT_MAX).read_to_end(&mut bytes).map_err(unreadable)?;
        let unparsable = "Couldn't parse input from STDIN";
        let bytes = match read_bytes_or_stdin(Path::new("-"), &mut bytes.as_slice()) {
            Ok(decoded) => decoded,
            // These get the parser's messages, as from Pacemaker.
            Err(DocumentError::NotXml {
                format: Format::Empty | Format::Text | Format::Comments, ..
            }) => bytes,
            Err(error) => {
                return Err(Failure::new(ExitCode::DATAERR, unparsable).with_detail(error.located_message()));
            }
        };
        (String::from_utf8_lossy(&bytes).into_owned(), unparsable.to_owned())
    } else {
        (text.to_owned(), format!("Couldn't parse input string: {text}"))
    };
    xml::parse(&text).map(as_cib).map_err(|error| {
        out.log(log.parse_error(&text, &error));
        Failure::new(ExitCode::DATAERR, unparsable)
    })
}

/// Queries the CIB that the environment selects.
fn current() -> Result<Element, (ExitCode, String)> {
    let told = |error: AccessError| {
        let rc = match error.exit_code() {
            ExitCode::DISCONNECT => LegacyRc::ENOTCONN,
            ExitCode::NOSUCH => LegacyRc::ENXIO,
            code => return (code, error.to_string()),
        };
        (error.exit_code(), rc.text().to_owned())
    };
    let mut cib = CibAccess::open(Options::NAME).map_err(told)?;
    let query = Command::new("cib_query", 0, option::SCOPE_LOCAL);
    let answer = cib.call(query, REPLY_TIMEOUT).map_err(told)?;
    let empty = || (answer.rc.exit_code(), answer.rc.text().to_owned());
    answer.data.filter(|_| answer.rc.is_ok()).ok_or_else(empty)
}

/// The result of evaluating a rule.
struct Answer {
    rule: String,
    code: ExitCode,
    /// The description of the result, if determined.
    words: Option<&'static str>,
    /// The reason why the result is undetermined.
    undetermined: Option<String>,
    /// Problems in the rule's definition.
    issues: Vec<String>,
}

impl Answer {
    fn of(checker: &Checker<'_>, rule: &str, at: &DateTime) -> Answer {
        let Checked { evaluation, is_range } = match checker.check(rule, at) {
            Ok(checked) => checked,
            Err(refusal) => {
                let undetermined = Some(refusal.to_string());
                let code = refusal.exit_code();
                return Answer { rule: rule.to_owned(), code, words: None, undetermined, issues: Vec::new() };
            }
        };
        let words = match evaluation.verdict {
            Verdict::Satisfied if is_range => Some("is still in effect"),
            Verdict::Satisfied => Some("satisfies conditions"),
            Verdict::Unsatisfied => Some("does not satisfy conditions"),
            Verdict::BeforeRange => Some("has not yet taken effect"),
            Verdict::AfterRange => Some("is expired"),
            Verdict::Invalid => None,
        };
        Answer {
            rule: rule.to_owned(),
            code: evaluation.exit_code(),
            words,
            undetermined: words.is_none().then(|| "Error parsing rule".to_owned()),
            issues: evaluation.issues.iter().map(ToString::to_string).collect(),
        }
    }
}

impl Message for Answer {
    fn text(&self, _quiet: bool) -> String {
        self.words.map_or_else(String::new, |words| format!("Rule {} {words}\n", self.rule))
    }

    fn entries(&self) -> Vec<Entry> {
        vec![Entry::new("rule-check").attr("rule-id", &self.rule).attr("rc", self.code.value())]
    }
}
