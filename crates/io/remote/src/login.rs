// SPDX-License-Identifier: GPL-2.0-or-later
//! Who may log in from another machine: users of this one who administer the cluster.
//!
//! Decides: who administers it. Leaves to others: whether a password is right (PAM, by `memory`), and what the user may do (the
//! daemons, by the CIB's ACLs).

use nix::unistd::Group;

pub use nix::unistd::User;
pub use sys::{PamError, authenticate};

/// Whose members administer the cluster: the daemons talk with nobody else.
pub const ADMINISTRATORS: &str = "haclient";

/// A user of this machine, and whether they administer the cluster. `None` if there is no such user. It may take as long as a
/// directory service does.
pub fn user(name: &str) -> Option<(User, bool)> {
    let user = User::from_name(name).ok().flatten()?;
    let group = Group::from_name(ADMINISTRATORS).ok().flatten();
    let is_member = group.is_some_and(|group| group.gid == user.gid || group.mem.contains(&user.name));
    Some((user, is_member))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_is_not_in_the_group_does_not_administer() {
        assert!(user("no-such-user-here").is_none());
        let (nobody, administers) = user("nobody").unwrap();
        assert_eq!((nobody.name.as_str(), administers), ("nobody", false));
    }
}
