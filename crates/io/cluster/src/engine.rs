// SPDX-License-Identifier: GPL-2.0-or-later
//! The trait all engines have, and the choice of one by its address.

use crate::{corosync, local};
use messages::core::{ClusterNode, Membership};
use std::future::Future;
use std::io;
use std::path::PathBuf;
use std::pin::Pin;
use std::str::FromStr;
use xml::Element;

/// Something that is there later.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// What the cluster layer tells.
#[derive(Debug)]
pub enum ClusterEvent {
    /// The group has been joined, as this node. The first event, once.
    Joined {
        /// This node.
        local: ClusterNode,
    },
    /// The cluster has a name. At most once, before the first membership.
    Named {
        /// `totem.cluster_name` of corosync.conf.
        name: String,
    },
    /// A new ring is forming. Quorum is unknown and no message is delivered until the next membership.
    QuorumUnknown,
    /// Who is there.
    Membership(Membership),
    /// Somebody (perhaps this node) said something to this node or to all.
    Message {
        /// Who, as the engine knows it.
        from: ClusterNode,
        /// What.
        message: Element,
    },
    /// This node cannot be in the cluster as that is configured; nothing follows.
    Misconfigured {
        /// What is to be mended, for people.
        reason: String,
    },
    /// The cluster layer is gone; nothing follows.
    Lost {
        /// Why, for people.
        reason: String,
    },
}

/// Membership of one daemon in its group. Dropping it leaves the group.
pub trait Cluster: Send {
    /// Waits for the next event. Nothing is lost if the future is dropped.
    fn next(&mut self) -> Pending<'_, ClusterEvent>;

    /// Says something to one node (by name), or to all, this one included. Does not wait.
    fn send(&mut self, to: Option<&str>, message: &Element) -> Result<(), SendError>;

    /// Waits until everything said is on its way.
    fn flush(&mut self) -> Pending<'_, ()>;
}

/// It cannot be said.
#[derive(Debug, thiserror::Error)]
pub enum SendError {
    /// The cluster layer is gone.
    #[error("the cluster layer is gone")]
    Lost,
    /// Too much waits for the cluster layer already.
    #[error("{bytes} bytes wait for the cluster layer already")]
    Congested {
        /// How much.
        bytes: usize,
    },
    /// It is too much.
    #[error("message of {bytes} bytes is too large for the cluster (the limit is {max})")]
    TooLarge {
        /// Its text.
        bytes: usize,
        /// What is allowed.
        max: usize,
    },
}

/// The group cannot be joined.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// Nobody is there.
    #[error("the cluster layer at {path} cannot be reached: {source}")]
    Unreachable {
        /// Its socket.
        path: PathBuf,
        /// The system's reason.
        source: io::Error,
    },
    /// It is run by a stranger.
    #[error("the cluster layer at {path} is run by user {uid}, who is neither root nor ourselves")]
    Untrusted {
        /// Its socket.
        path: PathBuf,
        /// Who runs it.
        uid: u32,
    },
    /// It does not want us.
    #[error("the cluster layer at {path} refused us: {reason}")]
    Refused {
        /// Its socket.
        path: PathBuf,
        /// As it says.
        reason: String,
    },
    /// It does not speak our language.
    #[error("the cluster layer at {path} said something unexpected")]
    Protocol {
        /// Its socket.
        path: PathBuf,
    },
    /// Corosync does not run, or not yet.
    #[error("Corosync cannot be reached (is it running? systemctl status corosync)")]
    CorosyncNotThere,
    /// Somebody else runs what calls itself Corosync.
    #[error("Corosync is run by user {uid}, not by root: it is not believed")]
    CorosyncUntrusted {
        /// Who runs it.
        uid: u32,
    },
    /// As Corosync is configured, this node cannot be in the cluster.
    #[error("{reason}")]
    Misconfigured {
        /// What is to be mended.
        reason: String,
    },
    /// Corosync is there, but something is wrong with it.
    #[error("Corosync: {reason}")]
    Corosync {
        /// What.
        reason: String,
    },
    /// It took too long.
    #[error("the cluster layer at {path} did not answer in time")]
    Timeout {
        /// Its socket.
        path: PathBuf,
    },
}

impl JoinError {
    /// Whether it is worth trying again: the layer may only not be up yet.
    pub fn is_temporary(&self) -> bool {
        use JoinError::{CorosyncNotThere, Timeout, Unreachable};
        matches!(self, Unreachable { .. } | Timeout { .. } | CorosyncNotThere)
    }
}

/// Where the cluster layer is, and of which kind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Address {
    /// `corosync`, or nothing: this machine's Corosync.
    #[default]
    Corosync,
    /// `local:PATH`: several nodes of one machine, over the socket of a hub.
    Local(PathBuf),
}

/// The text is no address.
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
