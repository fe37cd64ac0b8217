// SPDX-License-Identifier: GPL-2.0-or-later
//! The [`Cluster`] trait, its events and errors, and the choice of engine.

use crate::{corosync, local};
use messages::core::{ClusterNode, Membership};
use std::future::Future;
use std::io;
use std::path::PathBuf;
use std::pin::Pin;
use std::str::FromStr;
use xml::Element;

/// A boxed future, which keeps [`Cluster`] usable as a trait object.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// An event from the cluster layer.
#[derive(Debug)]
pub enum ClusterEvent {
    /// The daemon has joined its group. Sent once, as the first event.
    Joined {
        local: ClusterNode,
    },
    /// The cluster has a name. At most once, before the first membership.
    Named {
        /// `totem.cluster_name` of corosync.conf.
        name: String,
    },
    /// A new ring is forming. Quorum is unknown and no message is delivered until the next membership.
    QuorumUnknown,
    Membership(Membership),
    /// A message for this node or for all, possibly from the local node.
    Message {
        /// The sender, according to the engine.
        from: ClusterNode,
        message: Element,
    },
    /// The cluster layer's configuration prevents this node from joining. No event follows.
    Misconfigured {
        /// The problem, worded for the administrator.
        reason: String,
    },
    /// The connection to the cluster layer is lost. No event follows.
    Lost {
        reason: String,
    },
}

/// Membership of one daemon in its group. Dropping it leaves the group.
pub trait Cluster: Send {
    /// Waits for the next event. Cancel-safe.
    fn next(&mut self) -> Pending<'_, ClusterEvent>;

    /// Queues a message for the named node, or for all nodes including the local one. Does not block. The message may wait
    /// for [`Cluster::release`], to leave together with later ones.
    fn queue(&mut self, to: Option<&str>, message: &Element) -> Result<(), SendError>;

    /// Sends the messages that wait. Does not block.
    fn release(&mut self) {}

    /// Waits until all queued messages have been sent.
    fn flush(&mut self) -> Pending<'_, ()>;
}

/// An error from sending a cluster message.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    #[error("connection to the cluster layer lost")]
    Lost,
    /// The send queue is full.
    #[error("cluster send queue is full ({bytes} bytes)")]
    Congested { bytes: usize },
    #[error("message of {bytes} bytes is too large for the cluster (the limit is {max})")]
    TooLarge { bytes: usize, max: usize },
}

/// An error from joining a group.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// Connecting to the hub's socket failed.
    #[error("the cluster layer at {path} cannot be reached: {source}")]
    Unreachable { path: PathBuf, source: io::Error },
    /// The hub runs as an untrusted user.
    #[error("the cluster layer at {path} runs as untrusted user {uid} (expected root or the current user)")]
    Untrusted { path: PathBuf, uid: u32 },
    /// The hub rejected the node.
    #[error("the cluster layer at {path} refused the connection: {reason}")]
    Refused { path: PathBuf, reason: String },
    /// The hub violated the protocol.
    #[error("the cluster layer at {path} sent an unexpected message")]
    Protocol { path: PathBuf },
    /// Corosync is not running, or is still starting.
    #[error("Corosync cannot be reached (is it running? systemctl status corosync)")]
    CorosyncUnreachable,
    /// The process behind Corosync's socket does not run as root.
    #[error("Corosync runs as untrusted user {uid} (expected root)")]
    CorosyncUntrusted { uid: u32 },
    /// Corosync's configuration prevents this node from joining.
    #[error("{reason}")]
    Misconfigured {
        /// The problem, worded for the administrator.
        reason: String,
    },
    /// Any other Corosync failure.
    #[error("Corosync: {reason}")]
    Corosync { reason: String },
    #[error("timed out waiting for the cluster layer at {path}")]
    Timeout { path: PathBuf },
}

impl JoinError {
    /// Whether a retry may succeed, because the cluster layer may still be starting.
    pub fn is_temporary(&self) -> bool {
        use JoinError::{CorosyncUnreachable, Timeout, Unreachable};
        matches!(self, Unreachable { .. } | Timeout { .. } | CorosyncUnreachable)
    }
}

/// The engine to use, as set in `SYSTOLE_CLUSTER`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Address {
    /// `corosync`, or nothing: this machine's Corosync.
    #[default]
    Corosync,
    /// `local:PATH`: several nodes of one machine, over the socket of a hub.
    Local(PathBuf),
}

/// The text is not a cluster address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "'{0}' is not a cluster address (expected 'corosync', or local:PATH with the socket of a running 'systole local-hub'; \
     set it in SYSTOLE_CLUSTER, or leave that unset for Corosync)"
)]
pub struct AddressError(pub String);

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Address, AddressError> {
        match text.split_once(':') {
            None if matches!(text, "" | "corosync") => Ok(Address::Corosync),
            Some(("local", path)) if !path.is_empty() => Ok(Address::Local(PathBuf::from(path))),
            _ => Err(AddressError(text.to_owned())),
        }
    }
}

/// Joins a group as a node of this name.
pub async fn join(address: &Address, node: &str, group: &str) -> Result<Box<dyn Cluster>, JoinError> {
    match address {
        Address::Corosync => Ok(Box::new(corosync::Group::join(node, group).await?)),
        Address::Local(path) => Ok(Box::new(local::Link::join(path, node, group).await?)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read() {
        assert_eq!("local:/run/hub".parse(), Ok(Address::Local("/run/hub".into())));
        assert_eq!("".parse(), Ok(Address::Corosync));
        assert_eq!("corosync".parse(), Ok(Address::Corosync));
        for bad in ["local", "local:", "corosync:x", "tcp:1"] {
            assert!(bad.parse::<Address>().unwrap_err().to_string().contains("local:PATH"), "{bad}");
        }
    }
}
