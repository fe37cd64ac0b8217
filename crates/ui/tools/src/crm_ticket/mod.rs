// SPDX-License-Identifier: GPL-2.0-or-later
//! `crm_ticket`: queries and modifies this site's tickets. Arbitration between sites is booth's job.

mod change;
mod options;
mod show;
mod tickets;

use cib_client::upgrade::acceptable;
use cib_client::{CibSession, as_cib, read_file};
use diagnostics::Failure;
use model::{ExitCode, StandardRc, WallTime};
use options::{Command, Detail, Options};
use output::Output;
use output::command_line::{self, Tool};
use show::{Attribute, Constraints, List, States};
use std::ffi::OsString;
use std::time::SystemTime;
use xml::Element;

/// Runs the program; the first argument is its name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let now = WallTime::from_secs(i64::try_from(now.as_secs()).unwrap_or(i64::MAX));
    command_line::main(&args, |options, out| work(options, now, &|| CibSession::open(Options::NAME), out))
}

output::entry_points!();

fn work(
    options: &Options,
    now: WallTime,
    open: &dyn Fn() -> Result<CibSession, Failure>,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let mut session = open()?;
    let cib = session.read()?.map_err(|refused| failed("Could not get local CIB", refused.rc))?;
    let current = match &options.xml_file {
        Some(path) => read_file(path).map(as_cib).map_err(|error| Failure::new(ExitCode::NOINPUT, error))?,
        None => cib.clone(),
    };
    let current = acceptable(&current, |line| out.warn(line)).map_err(|refusal| {
        let text = "Could not update local CIB to latest schema version";
        Failure::new(ExitCode::CONFIG, text).with_detail(refusal)
    })?;
    let known = tickets::tickets(&current);
    let site = change::Site { cib: &cib, known: &known, force: options.force, now };
    let ticket = options.ticket.as_deref();
    match options.command {
        Command::List(detail) => list(&known, ticket, detail, out),
        Command::State => state(&cib, ticket, out),
        Command::Constraints => {
            let constraints = tickets::constraints(&cib, ticket);
            if constraints.is_empty() {
                return Err(failed("Could not show ticket constraints", StandardRc::ENXIO));
            }
            out.emit(&Constraints(constraints)).map(|()| ExitCode::OK)
        }
        Command::GetAttribute => attribute(options, &known, out),
        Command::Cleanup => site.forget(&mut session, ticket.ok_or_else(no_ticket)?, out),
        Command::Change => site.change(&mut session, options, out),
    }
}

fn failed(what: &str, rc: StandardRc) -> Failure {
    Failure::new(rc.exit_code(), format_args!("{what}: {rc}"))
}

fn no_ticket() -> Failure {
    Failure::usage("Must supply ticket ID with -t")
}

fn unknown(ticket: &str) -> Failure {
    Failure::new(ExitCode::NOSUCH, format_args!("No such ticket '{ticket}'"))
}

fn list(
    known: &change::Known,
    ticket: Option<&str>,
    detail: Detail,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let tickets = match ticket {
        Some(id) => vec![(id, known.get(id).ok_or_else(|| unknown(id))?)],
        None => known.iter().map(|(id, ticket)| (id.as_str(), ticket)).collect(),
    };
    out.emit(&List { tickets, detail }).map(|()| ExitCode::OK)
}

fn state(cib: &Element, ticket: Option<&str>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let nothing = || failed("Could not query ticket XML", StandardRc::ENXIO);
    let states = tickets::states(cib, ticket);
    let shown = match (ticket, states.as_slice()) {
        (None, _) => cib.descend(&["status", "tickets"]).ok_or_else(nothing)?.clone(),
        (Some(_), []) => return Err(nothing()),
        (Some(_), [state]) => (*state).clone(),
        (Some(ticket), several) => {
            change::tell_several(ticket, out)?;
            Element::new("xpath-query").with_children(several.iter().map(|state| (*state).clone()))
        }
    };
    out.emit(&States { shown, states }).map(|()| ExitCode::OK)
}

fn attribute(options: &Options, known: &change::Known, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let Some(ticket) = options.ticket.as_deref() else {
        return Err(Failure { code: ExitCode::NOSUCH, ..no_ticket() });
    };
    let name = options.get_attr.as_deref().unwrap_or_default();
    let value = known.get(ticket).and_then(|ticket| ticket.attribute(name)).or(options.default.as_deref());
    match value {
        Some(value) => out.emit(&Attribute { ticket, name, value }).map(|()| ExitCode::OK),
        // Only the exit code reports this.
        None => Ok(ExitCode::NOSUCH),
    }
}
