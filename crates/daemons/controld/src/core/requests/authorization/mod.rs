// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests of users other than root and `hacluster`.
//!
//! A request that changes anything needs the right to make the corresponding change to the CIB. The CIB manager decides that, in
//! dry runs on the user's behalf, before the request is relayed or acted on. Both the controller that the client is connected to
//! and the one that executes the request check it, because either may be one that does not (Pacemaker checks `lrm_delete` only).
//!
//! The report of the DC's activity names only the resources and nodes that a query on the user's behalf returns.

mod checks;

use messages::controller::Envelope;

/// A request that waits for the result of a dry run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::core) struct Check {
    request: Envelope,
    from: Origin,
    user: String,
    /// An XPath of the elements that the request removes, if that dry run is still to come.
    removal: Option<String>,
}

/// The source of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::core) enum Origin {
    /// A local client.
    Client,
    /// This controller itself.
    Here,
    /// A controller, through the cluster layer. It may be this one.
    Cluster,
}
