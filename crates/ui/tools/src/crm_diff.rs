// SPDX-License-Identifier: GPL-2.0-or-later
//! `crm_diff`: creates and applies CIB patchsets.

use ::cib::patch::{self, AttributeOrder, PatchError};
use cib_client::{DocumentError, read_file_or_stdin, read_pipe};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use output::Output;
use output::command_line::{CommonOptions, Group, Order, Tool};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use xml::{Element, Escaping};

/// Compare two Pacemaker configurations (in XML format) to produce a custom diff-like output, or apply such an output as a
/// patch
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Get the configurations of two clusters:

\t# cibadmin --query > cib-old.xml

\t# cibadmin --query > cib-new.xml

Save the differences between them:

\t# crm_diff --original cib-old.xml --new cib-new.xml > patch.xml

Apply the patch to the first file:

\t# crm_diff --original cib-old.xml --patch patch.xml > updated.xml

Apply it to the running cluster:

\t# cibadmin --patch -x patch.xml")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// XML is contained in the named file (--original-string overrides this)
    #[arg(short = 'o', long, value_name = "FILE", help_heading = "Original XML")]
    original: Option<PathBuf>,
    /// XML is contained in the supplied string
    #[arg(short = 'O', long, value_name = "STRING", help_heading = "Original XML")]
    original_string: Option<String>,

    /// Compare the original XML to the contents of the named file (--new-string overrides this; if --patch is also
    /// given, the last file name is used)
    #[arg(short = 'n', long, value_name = "FILE", help_heading = "Operation")]
    new: Option<PathBuf>,
    /// Compare the original XML with the contents of the supplied string
    #[arg(short = 'N', long, value_name = "STRING", help_heading = "Operation")]
    new_string: Option<String>,
    /// Patch the original XML with the contents of the named file (or with what --new-string, or a later --new, gives)
    #[arg(short = 'p', long, value_name = "FILE", help_heading = "Operation")]
    patch: Option<PathBuf>,

    /// Compare/patch the inputs as a CIB (includes version details)
    #[arg(short = 'c', long, help_heading = "Additional Options")]
    cib: bool,
    /// Generate the difference without version details
    #[arg(short = 'u', long, help_heading = "Additional Options")]
    no_version: bool,
    #[arg(short = 's', long, hide = true)]
    stdin: bool,

    /// The file of the new document or patch, whichever option named it last.
    #[arg(skip)]
    target: Option<PathBuf>,
}

impl Tool for Options {
    const NAME: &'static str = "crm_diff";
    const GROUPS: &'static [Group] = &[
        Group { option: "help-xml", heading: "Original XML", about: "Show original XML options" },
        Group { option: "help-operation", heading: "Operation", about: "Show operation options" },
        Group { option: "help-additional", heading: "Additional Options", about: "Show additional options" },
    ];
    output::shared_options!(common);

    fn see(&mut self, order: &Order<'_>) {
        self.target = match order.last(&["new", "patch"]) {
            Some("new") => self.new.clone(),
            _ => self.patch.clone(),
        };
    }
}

output::entry_points!(|options, out| work(options, &mut io::stdin(), out));

fn work(options: &Options, stdin: &mut dyn Read, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let patches = options.patch.is_some();
    if options.no_version && options.cib {
        return Err(Failure::usage("-u/--no-version incompatible with -c/--cib"));
    }
    if options.no_version && patches {
        out.error("Warning: -u/--no-version ignored with -p/--patch");
    }
    let original = Source::of(options.original_string.as_deref(), options.stdin, options.original.as_deref())
        .ok_or_else(|| Failure::usage("Either --original or --original-string must be specified"))?;
    let target = Source::of(options.new_string.as_deref(), options.stdin, options.target.as_deref())
        .ok_or_else(|| Failure::usage("Either --new, --new-string, or --patch must be specified"))?;
    let original = original.read("original", stdin)?;
    let target = target.read(if patches { "patch" } else { "new" }, stdin)?;
    if patches {
        return apply(options, &original, &target, out);
    }
    compare(options, &completed(&original, &target), completed(&target, &original), out)
}

/// Puts a bare `<configuration>` into the CIB that it is compared with, so that only the configurations differ.
fn completed(document: &Element, other: &Element) -> Element {
    if (document.name(), other.name()) != ("configuration", "cib") {
        return document.clone();
    }
    let mut cib = other.clone();
    *cib.child_or_insert("configuration") = document.clone();
    cib
}

/// Input sources, in order of precedence.
enum Source<'a> {
    Text(&'a str),
    Stdin,
    File(&'a Path),
}

impl<'a> Source<'a> {
    fn of(text: Option<&'a str>, stdin: bool, file: Option<&'a Path>) -> Option<Source<'a>> {
        match (text, stdin, file) {
            (Some(text), ..) => Some(Source::Text(text)),
            (None, true, _) => Some(Source::Stdin),
            (None, false, file) => file.map(Source::File),
        }
    }

    fn read(&self, what: &str, stdin: &mut dyn Read) -> Result<Element, Failure> {
        let where_and_why = |error: DocumentError| error.located_message();
        let read = match self {
            Source::Text(text) => xml::parse(text).map_err(|error| error.to_string()),
            Source::Stdin => read_pipe(stdin).map_err(where_and_why),
            Source::File(path) => read_file_or_stdin(path, stdin).map_err(where_and_why),
        };
        let failed = |why| {
            Failure::new(ExitCode::DATAERR, format_args!("Failed to parse {what} XML")).with_detail(why)
        };
        read.map_err(failed)
    }
}

fn apply(
    options: &Options,
    original: &Element,
    patch: &Element,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let applied = match options.cib {
        true => patch::apply(original, patch, Escaping::Modern),
        false => patch::apply_unversioned(original, patch, Escaping::Modern),
    };
    let applied = applied.map_err(|error| {
        let rc = error.rc();
        let failure = Failure::new(rc.exit_code(), format_args!("Could not apply patch: {}", rc.text()));
        // The mismatched digests would not help the user.
        if matches!(error, PatchError::Digest { .. }) { failure } else { failure.with_detail(error) }
    })?;
    out.xml("updated", &xml::write_with(&applied.cib, xml::Style::Indented, output::release().escaping()))?;
    Ok(ExitCode::OK)
}

/// Prints the patchset. As with `diff`, the exit code indicates whether the inputs differ.
fn compare(
    options: &Options,
    original: &Element,
    mut new: Element,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    if options.no_version {
        for field in ["admin_epoch", "epoch", "num_updates"] {
            match original.attr(field) {
                Some(value) => new.set_attr(field, value),
                None => drop(new.remove_attr(field)),
            }
        }
    }
    let order = if options.cib { AttributeOrder::Ignored } else { AttributeOrder::Counts };
    let made = patch::listed(original, &new, order);
    let Some(mut made) = made else { return Ok(ExitCode::OK) };
    if options.cib {
        made = patch::with_digest(made, &new, Escaping::Modern);
    } else if options.no_version {
        made.remove_elements(|element| element.name() == "version");
    }
    out.xml("patchset", &xml::write_with(&made, xml::Style::Indented, output::release().escaping()))?;
    Ok(ExitCode::ERROR)
}
