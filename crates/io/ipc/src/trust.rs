// SPDX-License-Identifier: GPL-2.0-or-later
//! Authorization of IPC clients and servers, based on kernel credentials and the user database.

use messages::core::Credentials;
use nix::unistd::{Gid, Group, Uid, User, geteuid, getgrouplist};
use std::ffi::CString;
use std::io;
use std::sync::{Arc, OnceLock};
use tokio::net::UnixStream;

/// The user most daemons of a cluster run as.
const CLUSTER_USER: &str = "hacluster";
/// The group whose members may connect to the daemons.
const CLUSTER_GROUP: &str = "haclient";
/// The name reported for a UID that has no user entry.
const UNKNOWN_USER: &str = "#unprivileged";

/// Where a client reads the user database, which may be a server that hangs.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Lookup {
    /// For a caller that blocks anyway, and so need not start a thread.
    Inline,
    /// For an event loop.
    OnThread,
}

/// A peer process's credentials, as reported by the kernel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peer {
    pub uid: u32,
    pub gid: u32,
    pub pid: u32,
}

impl Peer {
    /// Returns the process at the other end.
    pub(crate) fn of(stream: &UnixStream) -> io::Result<Peer> {
        let kernel = stream.peer_cred()?;
        let pid = kernel.pid().and_then(|pid| u32::try_from(pid).ok()).unwrap_or(0);
        Ok(Peer { uid: kernel.uid(), gid: kernel.gid(), pid })
    }

    /// Whether this process is trusted as a server. Like a server, a client keeps the IDs that it has looked up.
    pub(crate) async fn is_trusted_server(self, lookup: Lookup) -> io::Result<bool> {
        static KNOWN: OnceLock<Trust> = OnceLock::new();
        let known =
            KNOWN.get().copied().unwrap_or(Trust { own_uid: 0, cluster_uid: None, cluster_gid: None });
        if (Trust { own_uid: geteuid().as_raw(), ..known }).trusts_server(self) {
            return Ok(true);
        }
        let trust = match lookup {
            Lookup::Inline => Trust::look_up_for(self),
            Lookup::OnThread => tokio::task::spawn_blocking(move || Trust::look_up_for(self)).await?,
        };
        KNOWN.get_or_init(|| trust);
        Ok(trust.trusts_server(self))
    }
}

/// The trusted user and group IDs on this host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trust {
    own_uid: u32,
    cluster_uid: Option<u32>,
    cluster_gid: Option<u32>,
}

impl Trust {
    /// Looks up the IDs. May block on the user database.
    pub fn look_up() -> Trust {
        Trust::look_up_users().with_group()
    }

    /// Looks up only what decides about this server. Agents call tools in each action, and each lookup takes a dozen system calls.
    fn look_up_for(server: Peer) -> Trust {
        let users = Trust::look_up_users();
        if users.trusts_server(server) { users } else { users.with_group() }
    }

    fn look_up_users() -> Trust {
        let cluster_uid = User::from_name(CLUSTER_USER).ok().flatten().map(|user| user.uid.as_raw());
        Trust { own_uid: geteuid().as_raw(), cluster_uid, cluster_gid: None }
    }

    fn with_group(self) -> Trust {
        Trust {
            cluster_gid: Group::from_name(CLUSTER_GROUP).ok().flatten().map(|group| group.gid.as_raw()),
            ..self
        }
    }

    /// This process's effective user ID.
    pub fn own_uid(&self) -> u32 {
        self.own_uid
    }

    /// The ID of haclient; `None` if the group does not exist.
    pub fn cluster_gid(&self) -> Option<u32> {
        self.cluster_gid
    }

    /// Whether a server with these credentials is trusted.
    fn trusts_server(&self, server: Peer) -> bool {
        self.is_privileged(server.uid) || Some(server.gid) == self.cluster_gid
    }

    fn is_privileged(&self, uid: u32) -> bool {
        uid == 0 || uid == self.own_uid || Some(uid) == self.cluster_uid
    }

    /// Returns the credentials of root and of the daemons' own user. They need no user database, which may be a server that hangs.
    pub fn admit_at_once(&self, client: Peer) -> Option<Credentials> {
        match client.uid {
            0 => Some(self.credentials(client, "root")),
            // Whoever runs the daemons is the cluster's user. Under another name, as in the demo, ACLs would lock the daemons out.
            uid => self.is_privileged(uid).then(|| self.credentials(client, CLUSTER_USER)),
        }
    }

    /// Returns the credentials of a member of haclient; `None` for other users. May block on the user database.
    pub fn admit_member(&self, client: Peer) -> Option<Credentials> {
        let user = User::from_uid(Uid::from_raw(client.uid)).ok().flatten();
        let groups = user.as_ref().map(groups_of).unwrap_or_default();
        let name = user.as_ref().map_or(UNKNOWN_USER, |user| &user.name);
        self.is_member(client, &groups).then(|| self.credentials(client, name))
    }

    fn credentials(&self, Peer { uid, gid, pid }: Peer, user: &str) -> Credentials {
        Credentials { uid, gid, pid, user: Arc::from(user), privileged: self.is_privileged(uid) }
    }

    fn is_member(&self, client: Peer, groups: &[Gid]) -> bool {
        self.cluster_gid.is_some_and(|gid| client.gid == gid || groups.contains(&Gid::from_raw(gid)))
    }
}

fn groups_of(user: &User) -> Vec<Gid> {
    let Ok(name) = CString::new(user.name.as_str()) else { return Vec::new() };
    getgrouplist(&name, user.gid).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRUST: Trust = Trust { own_uid: 1000, cluster_uid: Some(102), cluster_gid: Some(105) };

    fn peer(uid: u32, gid: u32) -> Peer {
        Peer { uid, gid, pid: 1 }
    }

    #[test]
    fn servers_are_believed_by_their_ids() {
        assert!(
            TRUST.trusts_server(peer(0, 0))
                && TRUST.trusts_server(peer(102, 9))
                && TRUST.trusts_server(peer(1000, 9))
        );
        assert!(TRUST.trusts_server(peer(4000, 105)));
        assert!(!TRUST.trusts_server(peer(4000, 9)));
        let bare = Trust { own_uid: 1000, cluster_uid: None, cluster_gid: None };
        assert!(!bare.trusts_server(peer(4000, 105)));
    }

    #[test]
    fn strangers_are_not_admitted() {
        // An id no system gives out.
        const NOBODY: u32 = 4_000_000_001;
        assert_eq!(TRUST.admit_member(peer(NOBODY, NOBODY)), None);
        assert_eq!(TRUST.admit_at_once(peer(NOBODY, 105)), None);
        let member = TRUST.admit_member(peer(NOBODY, 105)).unwrap();
        assert_eq!((member.user.as_ref(), member.privileged), (UNKNOWN_USER, false));
        let root = TRUST.admit_at_once(peer(0, 0)).unwrap();
        assert_eq!((root.user.as_ref(), root.privileged), ("root", true));
        assert!(
            TRUST.admit_at_once(peer(1000, 9)).unwrap().privileged
                && TRUST.admit_at_once(peer(102, 9)).unwrap().privileged
        );
    }

    #[test]
    fn the_daemons_own_user_is_the_cluster_user() {
        assert_eq!(TRUST.admit_at_once(peer(1000, 9)).unwrap().user.as_ref(), CLUSTER_USER);
        assert_eq!(Trust { own_uid: 0, ..TRUST }.admit_at_once(peer(0, 0)).unwrap().user.as_ref(), "root");
    }

    #[test]
    fn members_are_only_those_of_the_group() {
        assert!(TRUST.is_member(peer(5, 9), &[Gid::from_raw(7), Gid::from_raw(105)]));
        assert!(!TRUST.is_member(peer(5, 9), &[Gid::from_raw(7)]));
    }
}
