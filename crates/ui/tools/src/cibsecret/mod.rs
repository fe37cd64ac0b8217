// SPDX-License-Identifier: GPL-2.0-or-later
//! `cibsecret`: keeps resource parameters in root-only files on each node ([`agents::secrets`]) instead of the CIB.
//!
//! A secret is written locally, then to the peers, and only then referenced in the CIB, and it is removed in the opposite
//! order. So a failure leaves at most an unused file.

mod parameter;
mod peers;

use agents::secrets::{MAGIC, Secrets, is_name, md5};
use cib_client::CibSession;
use clap::Parser;
use diagnostics::{Failure, os_error_text};
use model::ExitCode;
use output::command_line::{self, CommonOptions, Tool};
use output::{Entry, Output};
use parameter::Parameter;
use peers::Peers;
use std::fmt::Display;
use std::io;
use std::path::PathBuf;

const PROGRAM: &str = "cibsecret";

/// Manage sensitive information in Pacemaker CIB
///
/// Stores sensitive resource parameters in files that only root can read, and leaves a placeholder in the CIB. The
/// files are not encrypted. Every node needs them, so they are copied to all nodes that respond to fping or ping, using
/// the first available of pssh, pdsh and ssh.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Commands:

check <resource-id> <resource-parameter>
\tVerify the local value against its checksum.

delete <resource-id> <resource-parameter>
\tRemove a secret from all nodes and from the CIB.

get <resource-id> <resource-parameter>
\tDisplay the value on this node.

set <resource-id> <resource-parameter> <value>
\tStore a secret.

stash <resource-id> <resource-parameter>
\tTurn a CIB parameter into a secret. Not with -C.

sync
\tCopy all secrets of this node to all others, replacing theirs.

unstash <resource-id> <resource-parameter>
\tPut a secret back into the CIB as plain text. Not with -C.

Known limitations:

While a secret changes, nodes have different values for a moment. An action gets the old or the new one.
Agents are not notified of a new value, because the CIB does not change.
stash and unstash change the CIB, so a running resource is reloaded or restarted, as for any new value.
A node that is down needs 'cibsecret sync' (from another node) before the cluster is started on it.
Secrets can be managed on full cluster nodes only.

Examples:

\t# cibsecret set ipmi_node1 passwd SecreT_PASS

\t# cibsecret get ipmi_node1 passwd

\t# cibsecret check ipmi_node1 passwd

\t# cibsecret stash ipmi_node2 passwd

\t# cibsecret sync")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    /// Don't read or write the CIB
    #[arg(short = 'C', long)]
    no_cib: bool,
    /// A command and its arguments
    #[arg(value_name = "COMMAND")]
    words: Vec<String>,
}

impl Tool for Options {
    const NAME: &'static str = PROGRAM;
    const USAGE: &'static str = "[OPTION...] <subcommand> [options]";
    output::shared_options!(common);
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Command {
    Check,
    Delete,
    Get,
    Set,
    Stash,
    Sync,
    Unstash,
}

/// Each command's name, variant, argument count and usage.
const COMMANDS: [(&str, Command, usize, &str); 7] = [
    ("check", Command::Check, 2, "check <resource-id> <resource-parameter>"),
    ("delete", Command::Delete, 2, "delete <resource-id> <resource-parameter>"),
    ("get", Command::Get, 2, "get <resource-id> <resource-parameter>"),
    ("set", Command::Set, 3, "set <resource-id> <resource-parameter> <value>"),
    ("stash", Command::Stash, 2, "stash <resource-id> <resource-parameter>"),
    ("sync", Command::Sync, 0, "sync"),
    ("unstash", Command::Unstash, 2, "unstash <resource-id> <resource-parameter>"),
];

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let Some((name, words)) = options.words.split_first() else {
        let help = command_line::help_text::<Options>();
        return Err(Failure::usage(format_args!("Must specify a command option\n\n{help}")));
    };
    let Some((_, command, count, usage)) = COMMANDS.into_iter().find(|(known, ..)| known == name) else {
        let known = COMMANDS.map(|(known, ..)| known).join(", ");
        return Err(Failure::usage(format_args!("Invalid subcommand given; valid subcommands: {known}")));
    };
    if words.len() != count {
        return Err(Failure::usage(format_args!("Usage: {usage}")));
    }
    if options.no_cib && matches!(command, Command::Stash | Command::Unstash) {
        return Ok(told(out, ExitCode::USAGE, format_args!("No access to Pacemaker, {name} not supported")));
    }
    let secrets = Secrets::of_this_node();
    let (resource, parameter) = match words {
        [resource, parameter, ..] => (resource.as_str(), parameter.as_str()),
        _ => return synchronize(&secrets, out),
    };
    for word in [resource, parameter] {
        if !is_name(word) {
            return Err(Failure::usage(format_args!(
                "'{word}' is not a valid resource or parameter ID: expected letters, digits, '.', '_' and '-'"
            )));
        }
    }
    let cib = match options.no_cib {
        true => None,
        false => Some(Parameter::find(CibSession::open(PROGRAM)?, resource, parameter)?),
    };
    let secret = Secret { secrets, resource, parameter, cib };
    match command {
        Command::Check => secret.check(out).map(|checked| checked.err().unwrap_or(ExitCode::OK)),
        Command::Get => secret.get(out),
        Command::Set => secret.set(words.get(2).map_or("", String::as_str), out),
        Command::Delete => secret.delete(out),
        Command::Stash => secret.stash(out),
        _ => secret.unstash(out),
    }
}

/// Prints an error without a prefix, and returns `code`.
fn told(out: &mut Output<'_>, code: ExitCode, text: impl Display) -> ExitCode {
    out.error(text);
    code
}

/// One secret parameter.
struct Secret<'a> {
    secrets: Secrets,
    resource: &'a str,
    parameter: &'a str,
    /// The parameter in the CIB; `None` if CIB access is disabled.
    cib: Option<Parameter>,
}

impl Secret<'_> {
    /// Returns whether the CIB marks the parameter as secret. Assumed if CIB access is disabled.
    fn is_secret_in_cib(&self) -> bool {
        self.cib.as_ref().is_none_or(|cib| cib.value() == Some(MAGIC))
    }

    fn file(&self) -> PathBuf {
        self.secrets.file(self.resource, self.parameter)
    }

    /// Returns the value if it matches its checksum. Otherwise prints the problem and returns the exit code.
    fn check(&self, out: &mut Output<'_>) -> Result<Result<String, ExitCode>, Failure> {
        let Secret { resource, parameter, .. } = self;
        if !self.is_secret_in_cib() {
            let text =
                format!("Resource {resource} parameter {parameter} not set as secret, nothing to check");
            return Ok(Err(told(out, ExitCode::CONFIG, text)));
        }
        let Some(sum) = self.secrets.sum(resource, parameter).map_err(unreadable)? else {
            let text = format!("No checksum for resource {resource} parameter {parameter}");
            return Ok(Err(told(out, ExitCode::NOSUCH, text)));
        };
        let value = self.secrets.value(resource, parameter).map_err(unreadable)?;
        Ok(match value.filter(|value| md5(value) == sum) {
            Some(value) => Ok(value),
            None => {
                let text = format!("Checksum mismatch for resource {resource} parameter {parameter}");
                Err(told(out, ExitCode::DIGEST, text))
            }
        })
    }

    fn get(&self, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
        match self.check(out)? {
            Ok(value) => {
                out.info(&value)?;
                out.add_json_only(Entry::new("secret").attr("value", value));
                Ok(ExitCode::OK)
            }
            Err(code) => Ok(code),
        }
    }

    fn set(mut self, value: &str, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
        let Secret { resource, parameter, .. } = self;
        let current = self.cib.as_ref().and_then(Parameter::value);
        if let Some(current) = current.filter(|current| *current != MAGIC && *current != value) {
            let text = format!(
                "CIB value <{current}> different for {resource} rsc parameter {parameter}; please delete it first"
            );
            return Ok(told(out, ExitCode::CONFIG, text));
        }
        if let Err(error) = self.secrets.store(resource, parameter, value) {
            let text = format!("Could not create file {}: {}", self.file().display(), os_error_text(&error));
            return Ok(told(out, ExitCode::IOERR, text));
        }
        let code = self.distribute(out)?;
        if code == ExitCode::OK
            && let Some(cib) = &mut self.cib
        {
            cib.set(MAGIC)?;
        }
        Ok(code)
    }

    fn delete(mut self, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
        let was_set = self.cib.as_mut().map(Parameter::remove).transpose()?;
        let code = self.remove_files(out)?;
        if code == ExitCode::OK && was_set == Some(false) {
            let Secret { resource, parameter, .. } = self;
            let text = format!("Resource {resource} parameter {parameter} is not in the CIB");
            return Ok(told(out, ExitCode::ERROR, text));
        }
        Ok(code)
    }

    fn stash(self, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
        let Secret { resource, parameter, .. } = self;
        let value = self.cib.as_ref().and_then(Parameter::value).map(str::to_owned);
        let Some(value) = value else {
            let text = format!("Nothing to stash for resource {resource} parameter {parameter}");
            return Ok(told(out, ExitCode::NOSUCH, text));
        };
        if value == MAGIC {
            let text = format!("Resource {resource} parameter {parameter} already set as secret");
            return Ok(told(out, ExitCode::EXISTS, text));
        }
        self.set(&value, out)
    }

    fn unstash(mut self, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
        let Secret { resource, parameter, .. } = self;
        let Some(value) = self.secrets.value(resource, parameter).map_err(unreadable)? else {
            let text = format!("Nothing to unstash for resource {resource} parameter {parameter}");
            return Ok(told(out, ExitCode::NOSUCH, text));
        };
        if !self.is_secret_in_cib() {
            out.info(format_args!(
                "Resource {resource} parameter {parameter} is not set as secret, but we have a local value so proceeding \
                 anyway"
            ))?;
        }
        if let Some(cib) = &mut self.cib {
            cib.set(&value)?;
        }
        self.remove_files(out)
    }

    fn remove_files(&self, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
        if let Err(error) = self.secrets.remove(self.resource, self.parameter) {
            let text = format!("Could not remove {}: {}", self.file().display(), os_error_text(&error));
            return Ok(told(out, ExitCode::IOERR, text));
        }
        self.distribute(out)
    }

    /// Copies the secret to the peers, or deletes it there if it is absent locally.
    fn distribute(&self, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
        let Some(peers) = Peers::reachable(out)? else { return Ok(ExitCode::OK) };
        let file = self.file();
        let is_there = file.is_file();
        let (verb, to) = if is_there { ("Syncing", "to") } else { ("Deleting", "from") };
        out.info(format_args!("{verb} {} {to} {} ...", file.display(), peers.names()))?;
        let done = match is_there {
            true => peers.copy_with_sum(&self.secrets, self.resource, self.parameter, out),
            false => peers.remove_with_sum(&file, out),
        };
        Ok(if done { ExitCode::OK } else { ExitCode::ERROR })
    }
}

/// Replaces all secrets on the peers with the local ones.
fn synchronize(secrets: &Secrets, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let Some(peers) = Peers::reachable(out)? else { return Ok(ExitCode::OK) };
    let folder = secrets.folder();
    if !folder.is_dir() {
        // Syncing would delete every secret in the cluster, which is probably a mistake.
        let text = format!("There are no secrets on this node to sync: {} does not exist", folder.display());
        return Ok(told(out, ExitCode::NOSUCH, text));
    }
    out.info(format_args!("Syncing {} to {} ...", folder.display(), peers.names()))?;
    Ok(if peers.replace_all(secrets, out) { ExitCode::OK } else { ExitCode::ERROR })
}

fn unreadable(error: io::Error) -> Failure {
    Failure::new(ExitCode::IOERR, format_args!("Could not read the secret: {}", os_error_text(&error)))
}
