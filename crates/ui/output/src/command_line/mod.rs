// SPDX-License-Identifier: GPL-2.0-or-later
//! The command-line framework: shared options, usage errors and output selection. One definition per tool yields its
//! parser, help, man page and completion.
//!
//! A tool is a `clap` parser that flattens [`CommonOptions`] and implements [`Tool`]; [`run`] does the rest.

mod errors;
mod help;
mod integer;
mod program;

pub use crate::request::quoted;
pub use errors::NotUnderstood;
pub use integer::{IntegerError, integer};

use crate::{Block, Entry, Format, Message, Output, Release, release, terminal};
use clap::builder::PossibleValuesParser;
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches};
use diagnostics::{Failure, os_error_text};
use model::ExitCode;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

/// The options every tool has.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct CommonOptions {
    /// Show help options
    #[arg(short = 'h', long, action = ArgAction::Help, help_heading = "Help Options")]
    help: Option<bool>,
    /// Specify output format as one of: text (default), xml, json, none
    #[arg(long, value_name = "FORMAT", help_heading = "Output Options")]
    output_as: Option<String>,
    /// Print JSON, like --output-as=json
    #[arg(long, hide = true)]
    json: bool,
    /// Specify file name for output (or "-" for stdout)
    #[arg(long, value_name = "DEST", help_heading = "Output Options")]
    output_to: Option<PathBuf>,
    /// Display software version and exit
    #[arg(short = '$', long)]
    version: bool,
    /// Increase debug output (may be specified multiple times)
    #[arg(short = 'V', long, action = ArgAction::Count)]
    pub verbose: u8,
    /// Print lists with titles and bullets
    #[arg(long, hide = true)]
    pub text_fancy: bool,
    /// Ignored: Pacemaker 2.1's tools pass these to themselves
    #[arg(long, aliases = ["xml-simple-list", "xml-substitute"], hide = true)]
    xml_legacy: bool,
}

impl CommonOptions {
    /// Whether the output goes to a file.
    pub fn is_to_file(&self) -> bool {
        self.file().is_some()
    }

    /// Returns the unvalidated value of `--output-as`.
    pub fn format(&self) -> Option<&str> {
        if self.json { Some("json") } else { self.output_as.as_deref() }
    }

    /// Returns the output file; `None` for standard output.
    pub fn file(&self) -> Option<&Path> {
        self.output_to.as_deref().filter(|path| path.as_os_str() != "-")
    }

    /// Applies an older option that stands for `--output-as`, and perhaps for `--output-to`.
    pub fn redirect(&mut self, format: &str, file: Option<PathBuf>) {
        self.output_as = Some(format.to_owned());
        self.output_to = file.or(self.output_to.take());
    }

    /// Returns whether `--version` was given.
    pub const fn asks_version(&self) -> bool {
        self.version
    }
}

// The options of tools that print HTML. A doc comment would become their description.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct PageOptions {
    /// Add CGI headers (requires --output-as=html)
    #[arg(long, help_heading = "Output Options")]
    pub html_cgi: bool,
    /// Link to an external stylesheet (requires --output-as=html)
    #[arg(long, value_name = "URI", help_heading = "Output Options")]
    pub html_stylesheet: Option<String>,
    /// Specify a page title (requires --output-as=html)
    #[arg(long, value_name = "TITLE", help_heading = "Output Options")]
    pub html_title: Option<String>,
}

/// A group of options that help shows together.
pub struct Group {
    /// The option that shows it, `help-NAME`.
    pub option: &'static str,
    /// The heading, which is also the options' `help_heading`.
    pub heading: &'static str,
    /// The description of `--help-NAME`.
    pub about: &'static str,
}

/// The group that every tool has.
const OUTPUT: Group = Group { option: "help-output", heading: "Output Options", about: "Show output help" };

/// A tool's command line. In its `clap` definition, `about` is the summary, `long_about` the description, and
/// `after_help` the examples.
pub trait Tool: clap::Parser {
    /// The program's name.
    const NAME: &'static str;
    /// The command in the usage line.
    const CALL: &'static str = Self::NAME;
    /// The arguments in the usage line.
    const USAGE: &'static str = "[OPTION...]";
    /// The short help option. With `h`, `?` is an alias.
    const HELP_LETTER: char = 'h';
    /// The ID of the option that `-h VALUE` is in Pacemaker 2.1.
    const OLDER_H: Option<&'static str> = None;
    /// Rejects non-option arguments instead of ignoring them with a warning.
    const REFUSES_STRAY_WORDS: bool = false;
    /// Supports `--output-as=html`.
    const HAS_PAGES: bool = false;
    /// Option groups in help order. Ungrouped options come last.
    const GROUPS: &'static [Group] = &[];

    /// Help overrides for shared options, as (argument ID, text).
    const WORDS: &'static [(&'static str, &'static str)] = &[];

    /// The shared options.
    fn common(&self) -> &CommonOptions;

    /// Returns whether quiet output was requested.
    fn is_quiet(&self) -> bool {
        false
    }

    /// Receives the order of the options, for tools in which the last one wins.
    fn see(&mut self, _order: &Order<'_>) {}
}

/// The order of options on a command line.
pub struct Order<'a>(&'a ArgMatches);

impl Order<'_> {
    /// Returns the argument ID among `ids` that was given last.
    pub fn last<'n>(&self, ids: &[&'n str]) -> Option<&'n str> {
        ids.iter().copied().filter_map(|id| Some((self.place(id)?, id))).max().map(|(_, id)| id)
    }

    /// Returns the position of an option's last occurrence.
    pub fn place(&self, id: &str) -> Option<usize> {
        self.places(id).last()
    }

    /// Returns all positions of a repeatable option.
    pub fn places(&self, id: &str) -> impl Iterator<Item = usize> {
        let given = self.0.value_source(id) == Some(ValueSource::CommandLine);
        given.then(|| self.0.indices_of(id)).flatten().into_iter().flatten()
    }
}

/// The whole definition of a tool: its own and the shared options, and those that show help.
pub fn definition<T: Tool>() -> clap::Command {
    let mut command = T::command()
        .name(T::NAME)
        .override_usage(format!("{} {}", T::CALL, T::USAGE))
        .disable_help_flag(true)
        .disable_version_flag(true)
        .args_override_self(true)
        .mut_args(takes_next_word)
        .mut_arg("help", |help| match T::HELP_LETTER {
            'h' => help.short_alias('?'),
            other => help.short(other),
        });
    if T::CALL != T::NAME {
        command = command.mut_arg("json", |json| json.hide(false));
    }
    for (id, words) in T::WORDS {
        command = command.mut_arg(id, |arg| arg.help(*words));
    }
    let all = help_option("help-all", "Show all help options");
    command = command.arg(all);
    for group in groups::<T>() {
        command = command.arg(help_option(group.option, group.about));
    }
    if command.get_positionals().next().is_none() {
        // Pacemaker's tools ignore extra arguments.
        command = command.arg(Arg::new(REST).num_args(0..).hide(true));
    }
    command
}

/// Returns the definition for man pages and completion, including the possible output formats.
pub fn documentation<T: Tool>() -> clap::Command {
    let forms = ["text", "xml", "json", "none"].into_iter().chain(T::HAS_PAGES.then_some("html"));
    let forms = PossibleValuesParser::new(forms);
    definition::<T>().mut_arg("output_as", |arg| arg.value_parser(forms))
}

const REST: &str = "rest";

/// Makes an option take the next argument as its value, even if that starts with a hyphen.
fn takes_next_word(arg: Arg) -> Arg {
    let optional = arg.get_num_args().is_some_and(|count| count.min_values() == 0);
    if arg.is_positional() || optional || !arg.get_action().takes_values() {
        return arg;
    }
    arg.allow_hyphen_values(true)
}

fn help_option(name: &'static str, about: &'static str) -> Arg {
    Arg::new(name).long(name).action(ArgAction::Help).help(about).help_heading("Help Options")
}

fn groups<T: Tool>() -> impl Iterator<Item = &'static Group> {
    std::iter::once(&OUTPUT).chain(T::GROUPS)
}

/// Calls [`run`] with the process's standard streams.
pub fn main<T: Tool>(
    args: &[OsString],
    work: impl FnOnce(&T, &mut Output<'_>) -> Result<ExitCode, Failure>,
) -> ExitCode {
    terminal::with_stdout(|out| run(args, out, &mut io::stderr(), work))
}

/// Parses `args` (program name first), sets up the output and calls `work`. Reports any failure and returns the exit
/// code.
pub fn run<T: Tool>(
    args: &[OsString],
    out: &mut dyn Write,
    err: &mut dyn Write,
    work: impl FnOnce(&T, &mut Output<'_>) -> Result<ExitCode, Failure>,
) -> ExitCode {
    let (options, matches) = match understood::<T>(args, out, err) {
        Ok(understood) => understood,
        Err(code) => return code,
    };
    let (format, mut file) = match destination(options.common(), T::HAS_PAGES) {
        Ok(destination) => destination,
        Err(why) => return refused::<T>(err, ExitCode::ERROR, &why),
    };
    let out = file.as_mut().map_or(out, |file| file as &mut dyn Write);
    let mut output = Output::new(T::NAME, &quoted(args), format, options.is_quiet(), out, err);
    let stray = stray_words(&matches);
    let ended = if !stray.is_empty() && T::REFUSES_STRAY_WORDS {
        let help = help_text::<T>();
        Err(Failure::usage(format_args!("non-option ARGV-elements: {stray}\n\n{help}")))
    } else {
        // Callers that parse a report may merge both streams.
        // Agents such as SAPHanaSR pass unset variables as empty arguments.
        if !stray.trim().is_empty() && output.is_text() {
            output.warn(format_args!("{}: ignoring non-option arguments: {stray}", T::NAME));
        }
        match options.common().version {
            true => output.emit(&Version).map(|()| ExitCode::OK),
            false => work(&options, &mut output),
        }
    };
    output.finish(ended)
}

/// Parses the arguments. After printing help or a usage error, returns the exit code as `Err`.
pub fn understood<T: Tool>(
    args: &[OsString],
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<(T, ArgMatches), ExitCode> {
    let imitated = imitated::<T>();
    let mut command = definition::<T>();
    if let Some(id) = T::OLDER_H
        && has_older_h(args, imitated.unwrap_or_default())
    {
        command = command
            .mut_arg("help", |help| help.short('?').short_alias(None))
            .mut_arg(id, |arg| arg.short('h'));
    }
    let error = match parse::<T>(&command, args) {
        Ok(parsed) => {
            // JSON is our own format, and the same on every host.
            imitated
                .filter(|_| parsed.0.common().format() != Some("json"))
                .into_iter()
                .for_each(Release::select);
            return Ok(parsed);
        }
        Err(error) => error,
    };
    if error.kind() == ErrorKind::DisplayHelp {
        let text = help::asked_for::<T>(args, &command);
        let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
        return Err(terminal::exit_code_after_write(written, ExitCode::OK, T::NAME, err));
    }
    let mut text = errors::words(&error, args, &command);
    if let Some(expected) = errors::expected::<T>(&error, &command) {
        text.push_str(&format!("\n{}", terminal::fit_error(format!("({expected})"))));
    }
    Err(refused::<T>(err, ExitCode::USAGE, &text))
}

/// A separate `-h` asks for help unless a value follows. Joined to other letters, it depends on the release.
fn has_older_h(args: &[OsString], release: Release) -> bool {
    match args.iter().position(|arg| arg == "-h") {
        Some(at) => {
            args.get(at + 1).is_some_and(|next| next == "-" || !next.as_encoded_bytes().starts_with(b"-"))
        }
        None => release.is_2_1(),
    }
}

/// The release that the host has chosen for Pacemaker's tools; `None` for our own commands.
fn imitated<T: Tool>() -> Option<Release> {
    let expected = "a release of Pacemaker 2.1 or 3.0, such as 2.1.5 or 2.1.7+compat-2.0";
    (T::CALL == T::NAME)
        .then(|| compat::Host::from_environment().choice("SYSTOLE_OUTPUT", expected, Release::parse))?
}

fn parse<T: Tool>(command: &clap::Command, args: &[OsString]) -> Result<(T, ArgMatches), clap::Error> {
    let matches = command.clone().try_get_matches_from(args)?;
    let mut options = T::from_arg_matches(&matches)?;
    options.see(&Order(&matches));
    Ok((options, matches))
}

/// Parses arguments, for tests.
pub fn parsed<T: Tool>(args: &[OsString]) -> Result<T, clap::Error> {
    parse::<T>(&definition::<T>(), args).map(|(options, _)| options)
}

/// Prints an error that precedes output setup to standard error, in every format.
fn refused<T: Tool>(err: &mut dyn Write, code: ExitCode, text: &str) -> ExitCode {
    // If this write fails, the exit code still reports the error.
    let _ = writeln!(err, "{}: {text}", T::NAME);
    code
}

/// Selects the output format and creates the output file, if any.
fn destination(common: &CommonOptions, has_pages: bool) -> Result<(Format, Option<BufWriter<File>>), String> {
    let wanted = common.format().unwrap_or("text");
    let unknown = || {
        let page = if has_pages { ", html" } else { "" };
        format!(
            "Error creating output format {wanted}: Unknown output format\n(expected text, xml, json{page} or none)"
        )
    };
    let page = (has_pages && wanted == "html").then_some(Format::Html);
    let format = page.or_else(|| format_named(wanted)).ok_or_else(unknown)?;
    let Some(path) = common.file() else { return Ok((format, None)) };
    let file = File::create(path).map_err(|error| {
        let why = os_error_text(&error);
        format!("Error creating output format {wanted}: {}: {why}", path.display())
    })?;
    Ok((format, Some(BufWriter::new(file))))
}

/// Returns the unexpected non-option arguments.
fn stray_words(matches: &ArgMatches) -> String {
    let words = matches.try_get_many::<String>(REST).ok().flatten();
    let words: Vec<&str> = words.into_iter().flatten().map(String::as_str).collect();
    words.join(" ")
}

fn format_named(name: &str) -> Option<Format> {
    match name {
        "text" => Some(Format::Text),
        "xml" => Some(Format::Xml),
        "json" => Some(Format::Json),
        "none" => Some(Format::None),
        _ => None,
    }
}

/// Returns the help text for errors about a missing command.
pub fn help_text<T: Tool>() -> String {
    help::main_options::<T>(&definition::<T>())
}

/// The output of `--version`.
pub struct Version;

impl Message for Version {
    fn text(&self, _quiet: bool) -> String {
        let pacemaker = release();
        format!(
            "Pacemaker {pacemaker}\nWritten by the Systole project (Systole {})\n",
            env!("CARGO_PKG_VERSION")
        )
    }

    fn page(&self) -> Vec<Block> {
        let lines = self.text(false).lines().map(|line| Block::Line(line.to_owned())).collect::<Vec<_>>();
        std::iter::once(Block::Title("Version Information")).chain(lines).collect()
    }

    fn entry(&self) -> Option<Entry> {
        Some(
            Entry::new("version")
                .attr("program", "Pacemaker")
                .attr("version", release().to_string())
                .attr("author", "the Systole project")
                .attr("build", concat!("systole-", env!("CARGO_PKG_VERSION")))
                .attr("features", ""),
        )
    }
}

#[cfg(test)]
mod tests;
