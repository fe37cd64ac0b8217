// SPDX-License-Identifier: GPL-2.0-or-later
//! What a node's agent can be asked. Each request may be repeated, also after it was cut short.

use super::plan::Step;
use super::view::Purpose;
use core::net::{IpAddr, SocketAddr};
use model::NodeName;
use model::witness::Place;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use witness::Invitation;

/// The folder in which a machine keeps the files of its earlier clusters.
pub const FORMER: &str = "/var/lib/systole/former";
pub const STORED_CIB: &str = "/var/lib/pacemaker/cib/cib.xml";
/// The largest file that is copied.
pub const FILE_BYTES_MAX: u64 = 4 << 20;
/// The most bytes of all files in one request.
pub const BUNDLE_BYTES_MAX: usize = 8 << 20;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Request {
    /// Keeps other commands off the node until the session ends. Answers whether it has succeeded.
    Lock,
    /// Answers with the `Facts`.
    Facts {
        nodes: Vec<NodeName>,
        hosts: Vec<String>,
        paths: Vec<String>,
    },
    /// Answers with the last `Line`s.
    Journal(crate::agent::journal::Query),
    /// Answers with the milliseconds since the epoch.
    Clock,
    /// Answers with `Live`.
    Live,
    /// Opens UDP ports, and answers with those that were free.
    Listen(Vec<SocketAddr>),
    Send(Vec<(IpAddr, SocketAddr)>),
    /// Closes the ports, and answers with the pairs of `Send` that have arrived.
    Heard,
    /// Answers with the keys, secrets and settings that each node of its cluster needs.
    SharedFiles,
    /// Answers with the `Settings` of a backup, and the text of the CIB without its status.
    Backup,
    /// Answers with `Option<Stamp>` for each path.
    Stamps(Vec<String>),
    Write(Vec<File>),
    /// Sets the node's former cluster aside, and writes the files of the new one. corosync.conf comes last, and shows that all is there.
    Install {
        files: Vec<File>,
        sbd: Option<String>,
        conf: String,
    },
    /// Sets the cluster's files aside, and disables its units.
    Retire,
    /// Writes corosync.conf, if Corosync accepts it.
    Configure(String),
    Reload,
    /// Answers with the `File` that is to replace Corosync's key.
    NextKey,
    /// Replaces Corosync's key with that file's content.
    SwitchKey,
    DropNextKey,
    StartCorosync {
        has_quorum_device: bool,
    },
    /// If the session ends before `StartPacemaker`, the agent finishes this join by itself.
    ExpectJoin(Join),
    StartPacemaker {
        at_boot: bool,
    },
    StopPacemaker,
    /// Also keeps the cluster from starting at boot.
    StopCorosync,
    /// Stops Pacemaker and Corosync until the next boot.
    Halt,
    /// Sets `stop-all-resources` for a stop.
    Pause,
    /// Deletes `stop-all-resources` if one of our commands has set it.
    Unpause,
    /// Puts nodes in a standby that ends with their daemons.
    BeginStopStandby(Vec<NodeName>),
    EndStopStandby(Vec<NodeName>),
    RestartWithoutSbd,
    SetOption {
        name: String,
        value: String,
    },
    /// Tests the invitation's witness, or else the cluster's.
    TestWitness(Option<Invitation>),
    /// Tests a witness of a cluster that does not run.
    TestPlace(Place),
    AddWitness(Invitation),
    ReplaceWitness(Invitation),
    /// Tests a key for the cluster's witness, and makes it the cluster's. Without one, it makes a key, and has the witness accept that.
    ChangeWitnessKey(Option<Secret>),
    /// Has the witness accept only the cluster's present key.
    RetireWitnessKey,
    /// Empties a node, and keeps it in standby.
    Hold(NodeName, Purpose),
    /// Ends a standby that `Hold` has begun.
    Release(NodeName),
    /// Removes a node from the CIB.
    Forget(NodeName),
    ForgetProofs(NodeName),
    /// Waits until the cluster has nothing to do.
    Settle,
    QueryDevices(NodeName),
    TestWatchdog(NodeName),
    TestDevice(NodeName),
    Drill {
        skips_links: bool,
    },
    /// Carries out steps in a unit that outlives the session.
    Detach(Vec<Step>),
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Secret(pub String);

impl std::fmt::Debug for Secret {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(model::secret::MASK)
    }
}

/// The start of a machine that joins a running cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Join {
    pub has_quorum_device: bool,
    pub at_boot: bool,
    /// The machine's node name, if it has to be put in standby for its tests.
    pub held: Option<NodeName>,
}

/// A file, folder or symbolic link. Its owners are names, since their numbers differ between machines.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct File {
    pub path: String,
    pub mode: u32,
    pub owner: String,
    pub group: String,
    /// `None` for a link, and for a folder, which is left alone if it exists.
    pub content: Option<Vec<u8>>,
    /// The target of a symbolic link.
    #[serde(default)]
    pub link: Option<String>,
    #[serde(default)]
    pub attributes: Attributes,
}

/// The extended attributes of a file or folder.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Attributes {
    /// The POSIX ACLs, by their attributes' names. With an ACL, the group's part of the mode is only a mask.
    pub lists: BTreeMap<String, Vec<Grant>>,
    /// SELinux's; `None` on a machine without it.
    pub label: Option<Vec<u8>>,
    pub others: BTreeMap<String, Vec<u8>>,
}

/// An entry of an ACL, with the kernel's numbers for its kind and its rights.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Grant {
    pub tag: u16,
    /// The user or group, if the kind names one.
    pub name: Option<String>,
    pub rights: u16,
}

impl Attributes {
    /// Whether a copy would differ without them. A new file gets a label in any case.
    pub fn are_needed(&self) -> bool {
        !self.lists.is_empty() || !self.others.is_empty()
    }
}

impl File {
    pub fn of_root(path: &str, group: &str, mode: u32, content: Option<Vec<u8>>) -> File {
        let (owner, group) = ("root".to_owned(), group.to_owned());
        File {
            path: path.to_owned(),
            mode,
            owner,
            group,
            content,
            link: None,
            attributes: Attributes::default(),
        }
    }

    pub fn is_folder(&self) -> bool {
        self.content.is_none() && self.link.is_none()
    }

    pub fn stamp(&self) -> Stamp {
        let digest = digest(self.content.as_deref().unwrap_or_default());
        let (link, attributes) = (self.link.clone(), self.attributes.clone());
        Stamp {
            mode: self.mode,
            owner: self.owner.clone(),
            group: self.group.clone(),
            digest,
            link,
            attributes,
        }
    }
}

impl std::fmt::Debug for File {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("File").field("path", &self.path).finish_non_exhaustive()
    }
}

/// Tells whether two nodes have the same file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Stamp {
    mode: u32,
    owner: String,
    group: String,
    digest: String,
    /// If the path is a link, the other fields describe what it leads to.
    #[serde(default)]
    link: Option<String>,
    #[serde(default)]
    attributes: Attributes,
}

impl Stamp {
    /// The labels count only if both machines have SELinux.
    pub fn is_of(&self, file: &File) -> bool {
        if file.link.is_some() {
            return self.link == file.link;
        }
        let mut other = Stamp { link: self.link.clone(), ..file.stamp() };
        if self.attributes.label.is_none() || other.attributes.label.is_none() {
            other.attributes.label.clone_from(&self.attributes.label);
        }
        *self == other
    }
}

pub fn digest(content: &[u8]) -> String {
    use sha2::Digest as _;
    sha2::Sha256::digest(content).iter().map(|byte| format!("{byte:02x}")).collect()
}
