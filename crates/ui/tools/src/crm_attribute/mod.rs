// SPDX-License-Identifier: GPL-2.0-or-later
//! `crm_attribute`: cluster options, defaults, and permanent or transient node attributes. Also the back end of
//! `crm_standby`, `crm_master` and `crm_failcount`.

mod node;
mod options;
mod perform;
mod place;
mod reader;
mod request;

#[cfg(test)]
mod tests;

pub(crate) use perform::{ToolEnvironment, on_one_line, perform, transient_attributes, with_surroundings};
pub(crate) use request::{Command, Request};

use crate::option_list::OptionList;
use diagnostics::Failure;
use model::ExitCode;
use options::Options;
use output::Output;
use output::command_line::{self, Tool};
use std::ffi::OsString;

/// Runs the program; the first argument is its name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    command_line::main(&args, |options, out| {
        with_surroundings(Options::NAME, |around| work(options, around, out))
    })
}

output::entry_points!();

fn work(options: &Options, around: &ToolEnvironment<'_>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    match options.list.as_deref() {
        Some("cluster") => {
            out.emit(&OptionList::cluster(options.all))?;
            return Ok(ExitCode::OK);
        }
        Some(other) => {
            let text = format!("Invalid --list-options value '{other}'. Allowed values: cluster");
            return Err(Failure::usage(text));
        }
        None => {}
    }
    let name = attribute_name(options, around)?;
    perform(&options.request(name), around, out).map(|()| ExitCode::OK)
}

/// Returns the attribute name, derived from the resource ID for a promotion score.
fn attribute_name(options: &Options, around: &ToolEnvironment<'_>) -> Result<Option<String>, Failure> {
    if !options.is_promotion {
        return Ok(options.name.clone());
    }
    let given = options.promotion.clone().filter(|resource| !resource.is_empty());
    match given.or_else(|| (around.env)("OCF_RESOURCE_INSTANCE")) {
        Some(resource) => Ok(Some(format!("master-{resource}"))),
        None => Err(Failure::usage(
            "-p/--promotion must be called from an OCF resource agent or with a resource ID specified",
        )),
    }
}
