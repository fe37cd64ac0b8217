// SPDX-License-Identifier: GPL-2.0-or-later
//! `crm_master`: the deprecated form of `crm_attribute --promotion`. The score is permanent unless a lifetime is given.

use crate::crm_attribute::{ToolEnvironment, perform};
use crate::node_attribute::{self, NodeAttributeOptions};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use output::Output;
use output::command_line::{CommonOptions, Group, Order, Tool};
use std::ffi::OsString;

/// crm_master - Query, update, or delete a resource's promotion score
///
/// This command is deprecated. Use crm_attribute with the --promotion option instead.
#[derive(Clone, Debug, Parser)]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    #[command(flatten)]
    attribute: NodeAttributeOptions,
    /// Resource ID (default: OCF_RESOURCE_INSTANCE)
    #[arg(short = 'r', long, help_heading = "Additional Options")]
    resource: Option<String>,
}

impl Tool for Options {
    const NAME: &'static str = "crm_master";
    const USAGE: &'static str = "<command> [OPTION...]";
    const GROUPS: &'static [Group] = node_attribute::GROUPS;
    const WORDS: &'static [(&'static str, &'static str)] = &[
        ("query", "Query the promotion score (the default)"),
        ("update", "Update the promotion score"),
        ("delete", "Delete the promotion score"),
        ("lifetime", "Until when should the setting take effect: reboot or forever (the default)"),
    ];
    output::shared_options!(common, attribute.quiet);

    fn see(&mut self, order: &Order<'_>) {
        self.attribute.see(order);
    }
}

/// Runs the program; the first argument is its name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    node_attribute::main(&args, work)
}

output::entry_points!();

fn work(options: &Options, around: &ToolEnvironment<'_>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let resource = options.resource.clone().or_else(|| (around.env)("OCF_RESOURCE_INSTANCE"));
    let resource = resource.filter(|resource| !resource.is_empty()).ok_or_else(|| {
        Failure::usage("No resource specified: use --resource, or set OCF_RESOURCE_INSTANCE as for agents")
    })?;
    let lifetime = options.attribute.lifetime.as_deref().unwrap_or("forever");
    let request = options.attribute.request(&format!("master-{resource}"), lifetime);
    perform(&request, around, out).map(|()| ExitCode::OK)
}
