// SPDX-License-Identifier: GPL-2.0-or-later
//! Grants, revokes and cleans up tickets, and sets their attributes.

use super::options::{Changes, Options};
use super::tickets::{Ticket, states};
use super::{failed, no_ticket, unknown};
use ::cib::Operation;
use cib_client::{CibSession, Refused};
use diagnostics::Failure;
use messages::cib::option;
use model::ticket::{DATE_ONLY, EXPIRES, GRANT, Grant};
use model::{ExitCode, StandardRc, WallTime, parse_bool};
use output::{Output, release};
use std::collections::BTreeMap;
use xml::Element;

/// Tickets by id.
pub(super) type Known = BTreeMap<String, Ticket>;

/// The context of a ticket change.
pub(super) struct Site<'a> {
    pub cib: &'a Element,
    pub known: &'a Known,
    pub force: bool,
    pub now: WallTime,
}

impl Site<'_> {
    /// Deletes a ticket's state. A granted or unknown ticket requires `--force`.
    pub fn forget(
        &self,
        session: &mut CibSession,
        ticket: &str,
        out: &mut Output<'_>,
    ) -> Result<ExitCode, Failure> {
        if !self.force {
            let known = self.known.get(ticket).ok_or_else(|| unknown(ticket))?;
            if known.is_granted() {
                out.error(revoke_warning(ticket));
                return Ok(StandardRc::EACCES.exit_code());
            }
        }
        let states = states(self.cib, Some(ticket));
        if states.len() > 1 {
            tell_several(ticket, out)?;
        }
        for state in &states {
            let state = (*state).clone();
            if let Err(Refused { rc, .. }) =
                session.attempt(Operation::Delete, option::NONE, STATUS, state)?
            {
                return Err(failed("Could not clean up ticket", rc));
            }
        }
        if !states.is_empty() {
            out.info(format_args!("Cleaned up {ticket}"))?;
        }
        Ok(ExitCode::OK)
    }

    /// Sets and deletes attributes.
    pub fn change(
        &self,
        session: &mut CibSession,
        options: &Options,
        out: &mut Output<'_>,
    ) -> Result<ExitCode, Failure> {
        let (changes, delete) = (&options.changes, options.delete_attr.as_slice());
        let ticket = checked(changes, delete, options.ticket.as_deref())?;
        let granted = changes.set.iter().find(|(name, _)| name == "granted").map(|(_, value)| value.as_str());
        let unsafe_ = match delete {
            [] => granted.is_some(),
            delete => delete.iter().any(|name| name == "granted"),
        };
        let states = states(self.cib, Some(ticket));
        if states.len() > 1 {
            tell_several(ticket, out)?;
        }
        if unsafe_ && !self.force {
            let grants = delete.is_empty() && granted.and_then(parse_bool).unwrap_or(false);
            out.error(if grants { grant_warning(ticket) } else { revoke_warning(ticket) });
            return Err(if release().calls_ticket_changes_unsafe() {
                Failure::new(ExitCode::UNSAFE, "Ticket modification not allowed without --force")
            } else {
                Failure::new(ExitCode::INSUFFICIENT_PRIV, "Ticket modification not allowed")
            });
        }
        let (operation, data) = match (delete, states.as_slice()) {
            ([], []) => {
                let tickets = Element::new("tickets").with_child(self.update(ticket, changes));
                (Operation::Modify, Element::new(STATUS).with_child(tickets))
            }
            ([], [_]) => (Operation::Modify, self.update(ticket, changes)),
            (delete, [state]) => {
                let mut state = (*state).clone();
                delete.iter().for_each(|name| {
                    state.remove_attr(name);
                });
                (Operation::Replace, state)
            }
            // There is no state to delete from, or there are several to choose from.
            _ => return Err(failed("Could not modify ticket", StandardRc::ENXIO)),
        };
        match session.attempt(operation, option::NONE, STATUS, data)? {
            Ok(()) => Ok(ExitCode::OK),
            Err(Refused { rc, .. }) => Err(failed("Could not modify ticket", rc)),
        }
    }

    /// Returns the new attributes, with `last-granted` if the ticket is newly granted. The others are left out, so as not to
    /// undo a renewal or revocation that comes between.
    fn update(&self, ticket: &str, changes: &Changes) -> Element {
        let old = self.known.get(ticket);
        let had_it = old.is_some_and(Ticket::is_granted);
        let mut state = Element::new("ticket_state").with_attr("id", ticket);
        for (name, value) in &changes.set {
            state.set_attr(name.clone(), value);
            if name == "granted" && !had_it && parse_bool(value).unwrap_or(false) {
                state.set_attr("last-granted", self.now.secs);
            }
        }
        if state.attr("granted").or(state.attr(EXPIRES)).is_some() {
            self.limit_grant(&mut state, old);
        }
        state
    }

    /// Adds the time that the grant lasts to an update of `granted` or `expires` (rule G1).
    fn limit_grant(&self, state: &mut Element, old: Option<&Ticket>) {
        let attribute = |name: &str| old?.attribute(name);
        let last = Grant::read(attribute);
        let granted = state.attr("granted").map(|value| parse_bool(value) == Some(true));
        let is_granted = granted.unwrap_or_else(|| old.is_some_and(Ticket::is_granted));
        let expires = state.attr(EXPIRES).or_else(|| attribute(EXPIRES)).filter(|_| is_granted);
        let mut grant = expires.and_then(|expires| Grant::new(last, expires, self.now));
        // booth before 1.2 sets the date in a call of its own, before each grant (`pcmk_grant_ticket()` in its `src/pacemaker.c`). Any
        // other grant without a date is an administrator's, and lasts.
        let follows_date = attribute(DATE_ONLY) == Some("true");
        if state.attr(EXPIRES).is_none() && !follows_date && grant.take().is_some() {
            state.set_attr(EXPIRES, 0);
        }
        if granted.is_none() != follows_date {
            state.set_attr(DATE_ONLY, granted.is_none());
        }
        match grant {
            Some(grant) => state.set_attr(GRANT, grant),
            // An update cannot remove an attribute.
            None if last.is_some() => state.set_attr(GRANT, ""),
            None => {}
        }
    }
}

const STATUS: &str = "status";

/// Checks that a change is fully specified, and returns the ticket ID.
fn checked<'t>(changes: &Changes, delete: &[String], ticket: Option<&'t str>) -> Result<&'t str, Failure> {
    let Changes { set, name_without_value, value_without_name } = changes;
    let some = !set.is_empty() || !delete.is_empty();
    if !some && name_without_value.as_deref().is_none_or(str::is_empty) {
        return Err(Failure::usage("Must supply a command"));
    }
    let ticket = ticket.ok_or_else(no_ticket)?;
    if let Some(value) = value_without_name {
        return Err(Failure::usage(format_args!("Must supply attribute name with -S for -v {value}")));
    }
    match name_without_value {
        Some(name) if some => {
            return Err(Failure::usage(format_args!("Must supply attribute value with -v for -S {name}")));
        }
        Some(name) => return Err(Failure::usage(format_args!("Must supply value with -v for -S {name}"))),
        None => {}
    }
    let names = set.iter().map(|(name, _)| name).chain(delete);
    for name in names {
        if name == "id" {
            return Err(Failure::usage("The id of a ticket cannot be changed"));
        }
        if name.is_empty() || name.contains(':') || xml::sanitized_id(name) != *name {
            let text =
                format!("'{name}' is not a valid attribute name: use only letters, digits, '_', '-' and '.'");
            return Err(Failure::usage(text));
        }
    }
    Ok(ticket)
}

pub(super) fn tell_several(ticket: &str, out: &mut Output<'_>) -> Result<(), Failure> {
    out.info(format_args!("Multiple ticket_states match ticket={ticket}"))
}

fn grant_warning(ticket: &str) -> String {
    format!(
        "This command cannot help you verify whether '{ticket}' has been already granted elsewhere.\n\
         If you really want to grant '{ticket}' to this site now, and you know what you are doing,\n\
         please specify --force."
    )
}

/// Returns Pacemaker's exact warning, because front ends match on it.
fn revoke_warning(ticket: &str) -> String {
    format!(
        "Revoking '{ticket}' can trigger the specified 'loss-policy'(s) relating to '{ticket}'.\n\n\
         You can check that with:\n\
         crm_ticket --ticket {ticket} --constraints\n\n\
         Otherwise before revoking '{ticket}', you may want to make '{ticket}'standby with:\n\
         crm_ticket --ticket {ticket} --standby\n\n\
         If you really want to revoke '{ticket}' from this site now, and you know what you are doing,\n\
         please specify --force."
    )
}
