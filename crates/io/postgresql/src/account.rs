// SPDX-License-Identifier: GPL-2.0-or-later
//! The system user. It can replace any file below its folders, so the agent touches those only as that user.

use crate::resource::Resource;
use agents::native::{Error, Result};
use nix::unistd::{self, Uid, User};
use std::ffi::CString;
use std::fs::{DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _, fchown};
use std::path::Path;

#[derive(Clone)]
pub struct Account(pub User);

impl Account {
    /// Becomes the system user. Root remains as the saved user ID, which `execve` does not pass on (credentials(7)).
    pub fn assume(resource: &Resource) -> Result<Account> {
        let name = &resource.system_user;
        let user = User::from_name(name).ok().flatten().ok_or_else(|| {
            Error::unsuitable_node(format!(
                "The user {name} does not exist; install PostgreSQL, or set system_user"
            ))
        })?;
        if user.uid.is_root() {
            return Err(Error::configuration(
                "Parameter system_user is root, as which PostgreSQL does not run",
            ));
        }
        if unistd::geteuid() != user.uid {
            let switch = || {
                unistd::initgroups(&CString::new(name.as_str())?, user.gid)?;
                unistd::setresgid(user.gid, user.gid, user.gid)?;
                Ok(unistd::setresuid(user.uid, user.uid, Uid::from_raw(0))?)
            };
            switch().map_err(Error::during(format_args!("become the user {name}")))?;
        }
        Ok(Account(user))
    }

    /// Creates a private folder, if it is missing. Root does so only where the user cannot.
    pub fn create_folder(&self, path: &Path) -> Result<()> {
        // On a disk that hangs, even an attempt that would fail does not return.
        if path.is_dir() {
            return Ok(());
        }
        let by_root = || {
            let folder = sys::files::folder(path)?;
            folder.set_permissions(Permissions::from_mode(0o700))?;
            fchown(&folder, Some(self.0.uid.as_raw()), Some(self.0.gid.as_raw()))
        };
        let created = match DirBuilder::new().recursive(true).mode(0o700).create(path) {
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied && !as_root(|| path.exists()) => {
                as_root(by_root)
            }
            result => result,
        };
        created.map_err(Error::during(format_args!("create {}", path.display())))
    }
}

/// Runs `work` as root, if the agent was started as root. The IDs change only for this thread: the C library's function would
/// change those of all, and wait for one that hangs in a write (nptl(7)).
pub fn as_root<T>(work: impl FnOnce() -> T) -> T {
    use rustix::thread::set_thread_res_uid;
    let (own, root) = (rustix::process::geteuid(), rustix::process::Uid::ROOT);
    if own.is_root() || set_thread_res_uid(root, root, root).is_err() {
        return work();
    }
    let result = work();
    if set_thread_res_uid(own, own, root).is_err() {
        // To go on would touch the user's files as root.
        std::process::abort();
    }
    result
}
