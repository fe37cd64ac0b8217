// SPDX-License-Identifier: GPL-2.0-or-later
//! Tries the replication connections that [`Contacts`] asks for. They run beside the worker's loop, because a silent server takes seconds.

use super::clock;
use super::publisher::shortened;
use super::remote::Remote;
use model::NodeName;
use replication::{Contact, Contacts};
use std::collections::BTreeMap;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

/// A server can accept the connection and then hang.
const ATTEMPT_TIME: Duration = Duration::from_secs(15);

/// A rewind and a copy also connect to the database `postgres`. This does so without one of the clients' connections.
const TO_DATABASE: &str = "\\connect -reuse-previous=on replication=database";

#[derive(Default)]
pub struct Access {
    contacts: Contacts,
    running: BTreeMap<NodeName, (Child, Instant)>,
}

impl Access {
    pub const fn contacts(&self) -> &Contacts {
        &self.contacts
    }

    pub fn poll(&mut self, remote: &Remote<'_>) {
        let has_ended = |_: &NodeName, (child, begun): &mut (Child, Instant)| {
            begun.elapsed() > ATTEMPT_TIME || !child.try_wait().is_ok_and(|status| status.is_none())
        };
        for (node, (child, _)) in self.running.extract_if(.., has_ended) {
            self.contacts.end(&node, result(child));
        }
        for node in self.contacts.begin(clock::now(), remote.peers) {
            match begin(remote, &node) {
                Ok(child) => _ = self.running.insert(node, (child, Instant::now())),
                Err(error) => self.contacts.end(&node, Contact::Failed(shortened(&error))),
            }
        }
    }
}

fn begin(remote: &Remote<'_>, node: &NodeName) -> Result<Child, String> {
    let psql = remote.conninfo(node).and_then(|conninfo| remote.question(&conninfo));
    let mut psql = psql.map_err(|error| error.reason)?;
    psql.args(["-q", "-c", TO_DATABASE]).stdout(Stdio::piped()).stderr(Stdio::piped());
    psql.spawn().map_err(|error| format!("psql: {error}"))
}

fn result(mut child: Child) -> Contact {
    let output = match child.kill().and_then(|()| child.wait_with_output()) {
        Ok(output) => output,
        Err(error) => return Contact::Failed(error.to_string()),
    };
    let error = |prefix| shortened(String::from_utf8_lossy(&output.stderr).trim_start_matches(prefix));
    match output.stdout.is_empty() {
        false if output.status.success() => Contact::Reached,
        false => Contact::Refused(error("\\connect: ")),
        true if output.stderr.is_empty() => Contact::Failed("the server does not answer".to_owned()),
        true => Contact::Failed(error("psql: error: ")),
    }
}
