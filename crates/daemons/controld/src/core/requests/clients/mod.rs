// SPDX-License-Identifier: GPL-2.0-or-later
//! The IPC clients: their credentials, and the addresses by which replies find them.

mod server;

use messages::core::{ClientId, Credentials};
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
struct Client {
    /// The client's name in `crm_sys_from` and `crm_sys_to`.
    address: String,
    credentials: Credentials,
    name: Option<String>,
}

/// All connected clients.
#[derive(Clone, Debug, Default)]
pub(in crate::core) struct Clients {
    known: BTreeMap<ClientId, Client>,
}

impl Clients {
    pub fn remove(&mut self, client: ClientId) {
        self.known.remove(&client);
    }

    fn by_address(&self, address: &str) -> Option<ClientId> {
        self.known.iter().find(|(_, client)| client.address == address).map(|(&id, _)| id)
    }
}

impl Client {
    fn label(&self) -> String {
        let name = self.name.as_deref().unwrap_or("(unnamed)");
        format!("{name} (pid {}, user {})", self.credentials.pid, self.credentials.user)
    }
}
