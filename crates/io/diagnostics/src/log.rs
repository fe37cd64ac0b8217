// SPDX-License-Identifier: GPL-2.0-or-later
//! Log lines of the tools, enabled by `PCMK_stderr`, `--verbose` or, per function, `PCMK_trace_functions`.
//!
//! Lines use Pacemaker's format and function names, because scripts match on them.

use scheduler::{ConfigIssue, Severity};
use std::fmt::Display;
use xml::{ParseError, ParseErrorKind};

/// Log levels, most severe first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    Critical,
    Error,
    Warning,
    Info,
    Debug,
    Trace,
}

impl From<model::Level> for Level {
    /// Maps a daemon log level; notices become `Info`.
    fn from(level: model::Level) -> Level {
        match level {
            model::Level::Critical => Level::Critical,
            model::Level::Error => Level::Error,
            model::Level::Warning => Level::Warning,
            model::Level::Notice | model::Level::Info => Level::Info,
            model::Level::Debug => Level::Debug,
        }
    }
}

impl From<Severity> for Level {
    fn from(severity: Severity) -> Level {
        match severity {
            Severity::Critical => Level::Critical,
            Severity::Error => Level::Error,
            Severity::Warning => Level::Warning,
            Severity::Notice => Level::Info,
        }
    }
}

impl Level {
    /// Returns the verbosity that enables this level. Verbosity 3 is Pacemaker's notice level.
    const fn verbosity(self) -> u8 {
        match self {
            Level::Critical | Level::Error => 1,
            Level::Warning => 2,
            Level::Info => 4,
            Level::Debug => 5,
            Level::Trace => 6,
        }
    }

    const fn word(self) -> &'static str {
        match self {
            Level::Critical => "crit",
            Level::Error => "error",
            Level::Warning => "warning",
            Level::Info => "info",
            Level::Debug => "debug",
            Level::Trace => "trace",
        }
    }
}

/// The Pacemaker function and source file that a line is attributed to.
#[derive(Clone, Copy, Debug)]
pub struct Source {
    /// The file name without its extension.
    pub file: &'static str,
    pub function: &'static str,
}

/// The logging configuration.
#[derive(Clone, Debug)]
pub struct Log {
    /// Verbosity: the number of enabled levels.
    levels: u8,
    /// Lines include the file name; set when any tracing is enabled.
    with_files: bool,
    /// Functions that log at every level.
    traced: Vec<String>,
}

/// Environment variables that enable tracing.
const TRACES: [&str; 5] = [
    "PCMK_trace_functions",
    "PCMK_trace_files",
    "PCMK_trace_formats",
    "PCMK_trace_tags",
    "PCMK_trace_blackbox",
];

impl Log {
    /// Configures logging from the environment and the number of `--verbose` options.
    pub fn new(program: &str, verbose: u8) -> Log {
        Log::of(program, verbose, |name| std::env::var(name).ok())
    }

    /// Configures logging from the environment, ignoring per-program settings.
    pub fn from_environment() -> Log {
        Log::new("", 0)
    }

    fn of(program: &str, verbose: u8, env: impl Fn(&str) -> Option<String>) -> Log {
        let asked = env("PCMK_stderr").or_else(|| env("HA_stderr")).is_some_and(|value| {
            let named = || value.split(',').any(|name| name == program);
            model::parse_bool(&value).unwrap_or_else(named)
        });
        let levels = verbose.saturating_add(u8::from(asked));
        let traced = env("PCMK_trace_functions").filter(|_| levels > 0).unwrap_or_default();
        Log {
            levels,
            with_files: TRACES.iter().any(|name| env(name).is_some()),
            traced: traced.split(',').map(|name| name.trim().to_owned()).collect(),
        }
    }

    /// Returns whether the user has asked for any log messages.
    pub const fn is_enabled(&self) -> bool {
        self.levels > 0
    }

    /// Returns whether `function` logs at every level.
    pub fn is_traced(&self, function: &str) -> bool {
        self.traced.iter().any(|name| name == function)
    }

    /// Formats a line, or returns `None` if it is filtered out.
    pub fn line(&self, level: Level, source: Source, text: impl Display) -> Option<String> {
        let Source { file, function } = source;
        let wanted = self.levels >= level.verbosity() || self.is_traced(function);
        // There is no meaningful line number.
        let place = if self.with_files { format!("@{file}.c:0") } else { String::new() };
        wanted.then(|| format!("({function}{place}) \t{}: {text}", level.word()))
    }

    /// Formats a configuration issue, or returns `None` if it is filtered out.
    pub fn issue(&self, issue: &ConfigIssue) -> Option<String> {
        let level = Level::from(issue.severity);
        let Some(function) = issue.function else {
            return (self.levels >= level.verbosity()).then(|| format!("{}: {issue}", level.word()));
        };
        let file = if function == "invert_action" { "pcmk_sched_ordering" } else { "unpack" };
        self.line(level, Source { file, function }, issue)
    }

    /// Formats an XML syntax error in libxml2's three lines: reason, source line and caret. Empty if logging is off.
    pub fn parse_error(&self, text: &str, error: &ParseError) -> Vec<String> {
        let line = text.lines().nth(error.at.line.saturating_sub(1)).unwrap_or_default();
        let (shown, before) = window(line, error.at.column);
        let mark = " ".repeat(before) + "^";
        let reason =
            format!("Entity: line {}: parser error : {}", error.at.line, libxml_message(text, &error.kind));
        let source = Source { file: "xml_display", function: "pcmk__log_xmllib_err" };
        let line = |part| self.line(Level::Error, source, format_args!("XML Error: {part}"));
        [reason, shown, mark].into_iter().filter_map(line).collect()
    }
}

/// Returns the excerpt that libxml2 would show, and the offset of the 1-based `column` in it.
fn window(line: &str, column: usize) -> (String, usize) {
    const SHOWN: usize = 80;
    let at = column.saturating_sub(1);
    let from = at.saturating_sub(SHOWN);
    (line.chars().skip(from).take(SHOWN).collect(), at - from)
}

/// Returns libxml2's message for the error if it has one, or else ours.
fn libxml_message(text: &str, kind: &ParseErrorKind) -> String {
    match kind {
        ParseErrorKind::Empty if text.is_empty() => "Document is empty".to_owned(),
        ParseErrorKind::StrayText if text.trim_start().starts_with('<') => {
            "Extra content at the end of the document".to_owned()
        }
        ParseErrorKind::Empty | ParseErrorKind::StrayText => "Start tag expected, '<' not found".to_owned(),
        ParseErrorKind::Trailing(_) => "Extra content at the end of the document".to_owned(),
        ParseErrorKind::DuplicateAttribute { attribute, .. } => format!("Attribute {attribute} redefined"),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(verbose: u8, env: &[(&str, &str)]) -> Log {
        Log::of("crm_x", verbose, |name| {
            env.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned())
        })
    }

    #[test]
    fn what_is_asked_for_is_shown() {
        let source = Source { file: "acl", function: "check" };
        let shown = |log: Log| {
            [Level::Error, Level::Warning, Level::Trace].map(|level| log.line(level, source, "t").is_some())
        };
        assert_eq!(shown(log(0, &[])), [false, false, false]);
        assert_eq!(shown(log(0, &[("PCMK_stderr", "yes")])), [true, false, false]);
        assert_eq!(shown(log(1, &[("PCMK_stderr", "crm_a,crm_x")])), [true, true, false]);
        assert_eq!(shown(log(1, &[("PCMK_stderr", "crm_a")])), [true, false, false]);
        assert_eq!(shown(log(0, &[("PCMK_trace_functions", "check")])), [false, false, false]);
        let traces = [("PCMK_trace_functions", "a, check"), ("PCMK_stderr", "1")];
        assert_eq!(shown(log(0, &traces)), [true, true, true]);
        assert_eq!(log(0, &traces).line(Level::Trace, source, "t").unwrap(), "(check@acl.c:0) \ttrace: t");
        assert_eq!(log(1, &[]).line(Level::Error, source, "t").unwrap(), "(check) \terror: t");
    }

    #[test]
    fn issues_of_a_configuration_are_known_by_their_functions() {
        let issue = ConfigIssue::warning("odd");
        assert_eq!(log(1, &[]).issue(&issue), None);
        assert_eq!(log(2, &[]).issue(&issue).unwrap(), "warning: odd");
        let traced = log(1, &[("PCMK_trace_functions", "invert_action")]);
        assert_eq!(
            traced.issue(&issue.logged_by("invert_action")).unwrap(),
            "(invert_action@pcmk_sched_ordering.c:0) \twarning: odd"
        );
    }

    #[test]
    fn long_lines_are_shown_around_the_place() {
        assert_eq!(window("invalidxml", 1), ("invalidxml".to_owned(), 0));
        let line = "é".repeat(200);
        let (shown, before) = window(&line, 151);
        assert_eq!((shown.chars().count(), before), (80, 80));
        assert_eq!(window("<a", 3), ("<a".to_owned(), 2));
    }

    #[test]
    fn known_reasons_have_libxml2s_words() {
        let words = |text: &str| libxml_message(text, &xml::parse(text).unwrap_err().kind);
        assert_eq!(words(""), "Document is empty");
        assert_eq!(words(" \n"), "Start tag expected, '<' not found");
        assert_eq!(words("invalidxml"), "Start tag expected, '<' not found");
        assert_eq!(words("<a/>x"), "Extra content at the end of the document");
        assert_eq!(words("<a/><b/>"), "Extra content at the end of the document");
        assert_eq!(words("<a b='1' b='2'/>"), "Attribute b redefined");
    }
}
