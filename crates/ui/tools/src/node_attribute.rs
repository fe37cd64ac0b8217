// SPDX-License-Identifier: GPL-2.0-or-later
//! Options and commands shared by the tools that manage one node attribute. Each tool overrides the help through
//! [`Tool::WORDS`].

use crate::crm_attribute::{Command, Request, ToolEnvironment, with_surroundings};
use diagnostics::Failure;
use model::ExitCode;
use output::Output;
use output::command_line::{self, Group, Order, Tool};
use std::ffi::OsString;

/// The option groups in help.
pub(crate) const GROUPS: &[Group] = &[
    Group { option: "help-commands", heading: "Commands", about: "Show commands" },
    Group { option: "help-additional", heading: "Additional Options", about: "Show additional options" },
];

/// Their options.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct NodeAttributeOptions {
    /// The command given last.
    #[arg(skip)]
    pub command: Command,

    /// Print only the value
    #[arg(short = 'q', short_alias = 'Q', long)]
    pub quiet: bool,

    /// Query the value (the default)
    #[arg(short = 'G', long, alias = "get-value", help_heading = "Commands")]
    query: bool,
    /// Update the value
    #[arg(short = 'v', long, alias = "attr-value", value_name = "VALUE", help_heading = "Commands")]
    update: Option<String>,
    /// Delete the value
    #[arg(short = 'D', long, alias = "delete-attr", help_heading = "Commands")]
    delete: bool,

    /// Operate on the named node instead of the current one
    #[arg(short = 'N', short_alias = 'U', long, alias = "uname", help_heading = "Additional Options")]
    node: Option<String>,
    /// Until when should the setting take effect (valid values: reboot, forever)
    #[arg(short = 'l', long, value_name = "VALUE", help_heading = "Additional Options")]
    pub lifetime: Option<String>,
    /// (Advanced) XML ID used to identify the attribute
    #[arg(short = 'i', long, alias = "attr-id", value_name = "VALUE", help_heading = "Additional Options")]
    id: Option<String>,
}

impl NodeAttributeOptions {
    /// Selects the command that was given last.
    pub fn see(&mut self, order: &Order<'_>) {
        self.command = match order.last(&["query", "update", "delete"]) {
            Some("update") => Command::Update(self.update.clone().unwrap_or_default()),
            Some("delete") => Command::Delete,
            _ => Command::Query,
        };
    }

    /// Builds the equivalent `crm_attribute` request.
    pub fn request(&self, name: &str, lifetime: &str) -> Request {
        Request {
            command: self.command.clone(),
            section: Some(lifetime.to_owned()),
            node: self.node.clone(),
            name: Some(name.to_owned()),
            id: self.id.clone(),
            ..Request::default()
        }
    }
}

/// Runs a tool. Usage errors exit with 1, for compatibility.
pub(crate) fn main<T: Tool>(
    args: &[OsString],
    work: impl FnOnce(&T, &ToolEnvironment<'_>, &mut Output<'_>) -> Result<ExitCode, Failure>,
) -> ExitCode {
    let code = command_line::main(args, |options: &T, out| {
        // Pacemaker's versions are scripts around `crm_attribute`. The daemons recognize that client name as changing
        // only attributes, and skip a full refresh.
        with_surroundings("crm_attribute", |around| work(options, around, out))
    });
    if code == ExitCode::USAGE { ExitCode::ERROR } else { code }
}
