// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds out on whose behalf this process changes the CIB.

use merge::state::Author;
use std::io::{self, IsTerminal};

/// The executor sets the first for every OCF agent, and `drbdadm` the second for its handlers (drbd.conf(5)).
const AGENT_VARIABLES: [&str; 2] = ["OCF_RESOURCE_INSTANCE", "DRBD_RESOURCE"];

/// `None` for a script, which may be an administrator's or a database's hook. `program` is the client name.
pub(crate) fn of_process(program: &str) -> Option<Author> {
    if AGENT_VARIABLES.iter().any(|name| std::env::var_os(name).is_some_and(|value| !value.is_empty())) {
        return Some(Author::Agent);
    }
    // A restore or an undo only puts back what somebody else wrote.
    let is_person = match program.strip_prefix("systole-") {
        Some(command) => command.starts_with("apply"),
        None => io::stdin().is_terminal() || io::stderr().is_terminal(),
    };
    is_person.then_some(Author::Person)
}
