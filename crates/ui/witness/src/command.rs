// SPDX-License-Identifier: GPL-2.0-or-later
//! The command line.

use crate::key::Credentials;
use crate::report::Overview;
use crate::{change, host};
use clap::Parser;
use diagnostics::Failure;
use maintenance::OperationOptions;
use model::{ExitCode, Interval};
use operations::core::witness::{Change, Intent};
use output::Output;
use output::command_line::{CommonOptions, Tool};
use output::confirm::Consent;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Give two nodes a witness that decides a split, or be one
///
/// A witness is one small record outside the cluster. It is kept by 'serve' on a third machine, or in an S3 bucket.
/// Without a subcommand, this shows the cluster's witness, and how each node stands with it.
///
/// On a node, as root: 'add FILE' tests the witness of an invitation ("-" is standard input), and makes both nodes use it.
/// 'add URL' takes https://HOST/BUCKET or an invitation's URL, and reads the key from standard input by default; that of a
/// bucket has the form ACCESS_KEY_ID:SECRET_ACCESS_KEY. 'replace FILE|URL' changes to another witness or key, and 'remove' does without one.
/// No service is stopped. 'test' only tests the cluster's witness, and 'test FILE|URL' another one. 'override' lets a lone
/// node go on although the witness does not; use it only if the other node is switched off.
///
/// On the witness's machine: 'serve' is what systole-witness.service runs. 'invite NAME' makes a key for one cluster,
/// and saves the invitation as NAME.invitation, or prints it unless the output is a terminal. 'list' shows the invited clusters, and 'revoke NAME' deletes one's
/// key and records.
///
/// Exit codes: 0 on success; 4 without the right; 64 for a usage error; 69 if the witness cannot be used; 102 if the
/// cluster is not running on this node; 105 for an unknown name; 107 if it was not confirmed; 108 if the name is taken;
/// 113 if it was refused before any change; 124 if the nodes have not followed in time.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Invite a cluster, on the witness's machine:

\tsystole witness invite shop --address witness.example.com

Use a bucket, on a node:

\tsystole witness add https://shop.s3.eu-west-1.amazonaws.com --key-file key.txt")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    #[command(flatten)]
    credentials: Credentials,
    /// Wait this long for the nodes
    #[arg(short = 't', long, value_name = "TIME", default_value = "60s")]
    timeout: Interval,
    /// Check and test, and change nothing (with add, replace, remove and override)
    #[arg(short = 'n', long)]
    dry_run: bool,
    /// Do not ask for confirmation (with override and revoke)
    #[arg(short = 'y', long, visible_alias = "force")]
    yes: bool,
    /// Listen here (with serve; default: port 5414 of all addresses)
    #[arg(long, value_name = "ADDRESS:PORT")]
    listen: Option<SocketAddr>,
    /// Where the nodes reach this machine (with invite; default: its host name)
    #[arg(long, value_name = "HOST[:PORT]")]
    address: Option<String>,
    /// The witness's folder (with serve, invite, list and revoke)
    #[arg(long, value_name = "FOLDER", default_value = "/var/lib/systole-witness")]
    folder: PathBuf,
    /// The subcommand
    #[arg(value_name = "SUBCOMMAND",
          value_parser = ["add", "replace", "remove", "test", "override", "serve", "invite", "list", "revoke"])]
    subcommand: Option<String>,
    /// An invitation's file, the witness's URL, or the name of an invited cluster
    #[arg(value_name = "ARGUMENT")]
    arguments: Vec<String>,
}

impl Tool for Options {
    const NAME: &'static str = "witness";
    const CALL: &'static str = "systole witness";
    const USAGE: &'static str = "[OPTION...] [SUBCOMMAND [FILE|URL|NAME]]";
    output::shared_options!(common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let Options { credentials, folder, timeout, dry_run, yes, .. } = options;
    let operation = OperationOptions::new(options.common.clone(), Consent { dry_run: *dry_run, yes: *yes })
        .within((*timeout).into());
    match (options.subcommand.as_deref(), options.arguments.as_slice()) {
        (None, _) => out.emit(&Overview::read()?),
        (Some(word @ ("add" | "replace")), [argument]) => {
            let intent = if word == "add" { Intent::Add } else { Intent::Replace };
            let (folder, credentials) = credentials.resolve(argument)?;
            change::run(Change::Adopt { intent, folder }, credentials, &operation, out)
        }
        (Some("remove"), []) => change::run(Change::Remove, Credentials::default(), &operation, out),
        (Some("override"), []) => change::run(Change::Override, Credentials::default(), &operation, out),
        (Some("test"), arguments @ ([] | [_])) => {
            let (url, credentials) = arguments.first().map(|it| credentials.resolve(it)).transpose()?.unzip();
            change::test(url.as_deref(), credentials.unwrap_or_default())?;
            out.info("The witness answers, and refuses stale writes")
        }
        (Some(word @ ("serve" | "invite" | "revoke")), _) if *dry_run => {
            Err(Failure::usage(format_args!("{word} has no dry run")))
        }
        (Some("serve"), []) => host::serve(folder, options.listen, out),
        (Some("invite"), [name]) => host::invite(folder, name, options.address.as_deref(), out),
        (Some("list"), []) => host::list(folder, out),
        (Some("revoke"), [name]) => host::revoke(folder, name, *yes, out),
        (Some(word @ ("add" | "replace" | "test")), _) => {
            Err(Failure::usage(format_args!("{word} takes one invitation or URL")))
        }
        (Some(word @ ("invite" | "revoke")), _) => Err(Failure::usage(format_args!("{word} takes one name"))),
        (Some(word), _) => Err(Failure::usage(format_args!("{word} takes no argument"))),
    }?;
    Ok(ExitCode::OK)
}
