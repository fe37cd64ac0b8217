// SPDX-License-Identifier: GPL-2.0-or-later
//! The command line.

use crate::change::{self, Intent};
use crate::key::Access;
use crate::standing::Standing;
use crate::{host, overrule};
use clap::Parser;
use diagnostics::Failure;
use model::{ExitCode, Interval};
use output::Output;
use output::command_line::{CommonOptions, Tool};
use std::net::SocketAddr;
use std::path::PathBuf;

/// Give two nodes a witness that decides a split, or be one
///
/// A witness is one small record outside the cluster. It is kept by 'serve' on a third machine, or in an S3 bucket.
/// Without a subcommand, this shows the cluster's witness, and how each node stands with it.
///
/// On a node, as root: 'add URL' tests the witness, and makes both nodes use it. The URL is that of an invitation, or
/// https://HOST/BUCKET. The key is read from standard input by default; that of a bucket has the form
/// ACCESS_KEY_ID:SECRET_ACCESS_KEY. 'replace URL' changes to another witness or key, and 'remove' does without one.
/// No service is stopped. 'test' only tests the cluster's witness, and 'test URL' another one. 'override' lets a lone
/// node go on although the witness does not; use it only if the other node is switched off.
///
/// On the witness's machine: 'serve' is what systole-witness.service runs. 'invite NAME' makes a key for one cluster,
/// and prints the line to run on one of its nodes. 'list' shows the invited clusters, and 'revoke NAME' deletes one's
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
    access: Access,
    /// Wait this long for the nodes
    #[arg(short = 't', long, value_name = "TIME", default_value = "60s")]
    timeout: Interval,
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
    /// The witness's URL, or the name of an invited cluster
    #[arg(value_name = "ARGUMENT")]
    arguments: Vec<String>,
}

impl Tool for Options {
    const NAME: &'static str = "witness";
    const CALL: &'static str = "systole witness";
    const USAGE: &'static str = "[OPTION...] [SUBCOMMAND [URL|NAME]]";
    output::shared_options!(common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let Options { access, folder, timeout, yes, .. } = options;
    match (options.subcommand.as_deref(), options.arguments.as_slice()) {
        (None, _) => out.emit(&Standing::read()?),
        (Some("add"), [url]) => change::adopt(Intent::Add, url, access, *timeout, out),
        (Some("replace"), [url]) => change::adopt(Intent::Replace, url, access, *timeout, out),
        (Some("remove"), []) => change::remove(*timeout, out),
        (Some("test"), urls @ ([] | [_])) => change::test(urls.first(), access, out),
        (Some("override"), []) => overrule::run(*yes, *timeout, out),
        (Some("serve"), []) => host::serve(folder, options.listen, out),
        (Some("invite"), [name]) => host::invite(folder, name, options.address.as_deref(), out),
        (Some("list"), []) => host::list(folder, out),
        (Some("revoke"), [name]) => host::revoke(folder, name, *yes, out),
        (Some(word @ ("add" | "replace" | "test")), _) => {
            Err(Failure::usage(format_args!("{word} takes one URL")))
        }
        (Some(word @ ("invite" | "revoke")), _) => Err(Failure::usage(format_args!("{word} takes one name"))),
        (Some(word), _) => Err(Failure::usage(format_args!("{word} takes no argument"))),
    }?;
    Ok(ExitCode::OK)
}
