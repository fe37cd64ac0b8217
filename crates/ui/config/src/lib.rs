// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole config`, whose command line is in this file, and the other commands that edit or check a configuration: `service`, `fence`, `viewer`, `validate` and
//! `compat-level`. The crate `merge` computes the changes.

mod backup;
mod base;
mod change;
mod commit;
pub mod compat_level;
mod deletion;
mod document;
mod editor;
mod lineage;
mod log;
mod merging;
mod revisions;
mod safeguards;
pub mod service;
mod set_aside;
mod show;
mod state;
mod statements;
pub mod validate;
pub mod viewer;

use change::Change;
use clap::Parser;
use commit::ChangeOptions;
use diagnostics::Failure;
use model::ExitCode;
use operations::Connection;
use output::Output;
use output::command_line::Tool;
use revisions::Revisions;
use statements::Syntax;
use std::path::PathBuf;

/// Show, edit, undo, apply, back up and restore the configuration
///
/// 'show [NAME]' prints it, or one resource or node with its constraints. Secrets are masked.
///
/// 'edit' opens it in the editor that VISUAL or EDITOR names, and applies your changes.
///
/// 'log' lists the last changes. Each has a revision, ADMIN_EPOCH.EPOCH; a node keeps the last 100
/// changes by people.
///
/// 'diff [FROM [TO]]' compares two revisions or files. TO defaults to the current configuration, and FROM to the one
/// before the last change.
///
/// 'undo [REVISION]' reverts that change, and keeps later ones. The default is the last change that is not yet undone.
///
/// 'apply FILE' makes the changes in FILE, an edited copy of the CIB, and keeps what others have changed since the copy
/// was taken. A conflict is refused. A second run does nothing. A FILE that is no such copy does not remove
/// notifications, ACLs or the fencing that Systole's commands have set up, unless --remove names them.
///
/// 'backup [FILE]' saves the configuration, and 'restore FILE|REVISION' returns to one.
///
/// If nodes join whose configurations have diverged, the losing one is set aside, and 'systole status' gives its NAME.
/// 'diff NAME' shows the changes that it had, 'apply NAME' makes them, and 'dismiss NAME' deletes it.
///
/// Each change shows its plan first, asks if it interrupts a service or adds a danger, and is made atomically. The
/// command then waits until the cluster has acted on it. What agents have written, standby and maintenance stay as they
/// are unless they are named.
///
/// Exit codes: 0 if it is done, or there is nothing to do; 1 or 124 if the change was made but a service that it affects does not
/// run; 4 if ACLs forbid it; 78 if the result is invalid; 103 for a
/// conflict, or if the base of FILE is unknown; 105 if there is no such revision; 107 if it was not confirmed.
#[allow(
    rustdoc::broken_intra_doc_links,
    reason = "this is the help text, where brackets mark optional arguments"
)]
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Edit the configuration, also while others work on it:

\tsystole config edit

Take the change back:

\tsystole config undo")]
struct Options {
    #[command(flatten)]
    change: ChangeOptions,
    /// The configuration that FILE is a copy of: a revision, a file, or "current" (with apply; default: found by FILE's
    /// version)
    #[arg(long, value_name = "BASE")]
    base: Option<PathBuf>,
    /// Also change the state, standby or maintenance of this name or ID, or "all" (with undo, apply and restore; repeatable)
    #[arg(long, value_name = "NAME")]
    include: Vec<String>,
    /// Remove this setting, or "notifications", "acls" or "fencing", if FILE lacks it (with apply and restore; repeatable)
    #[arg(long, value_name = "NAME")]
    remove: Vec<String>,
    /// Do not mask passwords and other secrets (with show, log and diff)
    #[arg(long)]
    show_secrets: bool,
    /// "xml" (default), or "crm" for crmsh's syntax (default with show; with edit, backup and diff, it needs crmsh). Input is recognized
    /// by its content
    #[arg(long, value_name = "SYNTAX")]
    syntax: Option<Syntax>,
    /// The number of changes to list (with log; 0 for all, including those of agents)
    #[arg(long, value_name = "N", default_value_t = 20)]
    limit: usize,
    /// The subcommand
    #[arg(value_name = "SUBCOMMAND", value_parser = ["show", "edit", "log", "diff", "undo", "apply", "backup", "restore", "dismiss"])]
    subcommand: Option<String>,
    /// Revisions, configurations that were set aside, or files ("-" for stdin)
    #[arg(value_name = "ARGUMENT")]
    arguments: Vec<PathBuf>,
}

impl Tool for Options {
    const NAME: &'static str = "config";
    const CALL: &'static str = "systole config";
    const USAGE: &'static str =
        "[OPTION...] show|edit|log|diff|undo|apply|backup|restore|dismiss [ARGUMENT...]";
    output::shared_options!(change.common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let subcommand = options.subcommand.as_deref().unwrap_or_default();
    if options.base.is_some() && subcommand != "apply" {
        return Err(Failure::usage("--base is an option of 'apply'"));
    }
    if !options.remove.is_empty() && !matches!(subcommand, "apply" | "restore") {
        return Err(Failure::usage("--remove is an option of 'apply' and 'restore'"));
    }
    let open = || Revisions::open(Connection::new("systole-config"), &options.include, options.show_secrets);
    let syntax = options.syntax.unwrap_or(if subcommand == "show" { Syntax::Crm } else { Syntax::Xml });
    let change = match (subcommand, options.arguments.as_slice()) {
        ("show", name @ ([] | [_])) => {
            let name = name.first().map(|name| name.to_string_lossy());
            return show::show(name.as_deref(), syntax, options.show_secrets, out);
        }
        ("edit", []) => return editor::edit(&mut open()?, syntax, &options.change, out),
        ("log", []) => return log::show(&mut open()?, options.limit, out),
        ("diff", names @ ([] | [_] | [_, _])) => return log::diff(&mut open()?, names, syntax, out),
        ("backup", file @ ([] | [_])) if !options.change.consent.dry_run => {
            return backup::save(file.first(), syntax, out);
        }
        ("dismiss", [name]) if !options.change.consent.dry_run => {
            return set_aside::dismiss(Connection::new("systole-config"), name, out);
        }
        ("undo", name @ ([] | [_])) => Change::undo(&mut open()?, name.first())?,
        ("apply", [file]) => Change::apply(&mut open()?, file, options.base.as_deref(), &options.remove)?,
        ("restore", [name]) => Change::restore(&mut open()?, name, &options.remove)?,
        _ => {
            return Err(Failure::usage(
                "expected 'show [NAME]', 'edit', 'log', 'diff [FROM [TO]]', 'undo [REVISION]', 'apply FILE', 'backup [FILE]', 'restore FILE' or 'dismiss NAME'",
            ));
        }
    };
    commit::commit(merging::proposal(&change), &options.change, out)
}
