// SPDX-License-Identifier: GPL-2.0-or-later
//! The handlers, and the components that each borrows. A handler calls only those that are listed before it.

use super::acl::AclChecks;
use super::journal::Journal;
use super::session::Sessions;
use super::{AlertLink, Attrd, Attributes, CibLink, Held, Outbox, View, Waiting, Writership};
use messages::core::{ClientId, Credentials};
use std::collections::{BTreeMap, VecDeque};

messages::handlers! {
    /// Sends messages to peers.
    Sender { mut [outbox: Outbox], [view: View, writership: Writership] }
        as sender for Attrd, ClientServer<'_>, Replicator<'_>, Voter<'_>;

    /// Has the executor run alert agents.
    Alerter { mut [outbox: Outbox, alerts: AlertLink], [view: View, attributes: Attributes] }
        as alerter for Attrd, CibWriter<'_>;

    /// Writes values to the CIB.
    CibWriter {
        mut [outbox: Outbox, alerts: AlertLink, attributes: Attributes, cib: CibLink],
        [view: View, writership: Writership]
    } as cib_writer for Attrd, ClientServer<'_>, Replicator<'_>, Voter<'_>;

    /// Checks, broadcasts and answers the requests of clients.
    ClientServer {
        mut [
            outbox: Outbox, alerts: AlertLink, attributes: Attributes, cib: CibLink,
            clients: BTreeMap<ClientId, Credentials>, held: VecDeque<Held>, waiting: Waiting, acl: AclChecks
        ],
        [view: View, writership: Writership]
    } as client_server for Attrd;

    /// Elects the writer, and takes over as one.
    Voter {
        mut [
            outbox: Outbox, alerts: AlertLink, attributes: Attributes, cib: CibLink,
            writership: Writership, sessions: Sessions
        ],
        [view: View]
    } as voter for Attrd, Replicator<'_>;

    /// Applies the peers' updates, and drops the values of nodes that have left.
    Replicator {
        mut [
            outbox: Outbox, alerts: AlertLink, attributes: Attributes, cib: CibLink,
            writership: Writership, sessions: Sessions, view: View, journal: Journal
        ],
        []
    } as replicator for Attrd;
}
