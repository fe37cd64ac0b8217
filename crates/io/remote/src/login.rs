// SPDX-License-Identifier: GPL-2.0-or-later
//! User checks for remote logins, which are limited to local members of haclient.
//!
//! PAM verifies the password, and the daemons enforce the CIB's ACLs.

use nix::unistd::Group;

pub use nix::unistd::User;
pub use sys::{PamError, authenticate};

/// The group of cluster administrators, to which the daemons restrict access.
pub const ADMINISTRATORS: &str = "haclient";

/// Returns a local user and whether they belong to [`ADMINISTRATORS`]; `None` if there is no such user. May block
/// on a directory service.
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
