// SPDX-License-Identifier: GPL-2.0-or-later
//! Shares a file with one other user, by a POSIX access control list. Unlike `chown`, that needs no privilege.

use nix::errno::Errno;
use nix::libc;
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;

// From Linux's `posix_acl_xattr.h` and `posix_acl.h`. The attribute is little-endian on all processors.
const VERSION: u32 = 2;
const OWNER: u16 = 0x01;
const USER: u16 = 0x02;
const GROUP: u16 = 0x04;
const MASK: u16 = 0x10;
const OTHERS: u16 = 0x20;
const READ_WRITE: u16 = 6;

/// Lets only the owner and the user `uid` read and write a file. Fails with [`io::ErrorKind::Unsupported`] if the file
/// system has no such lists.
pub fn share_with_user(file: &File, uid: u32) -> io::Result<()> {
    let mut list = VERSION.to_le_bytes().to_vec();
    for (tag, rights) in
        [(OWNER, READ_WRITE), (USER, READ_WRITE), (GROUP, 0), (MASK, READ_WRITE), (OTHERS, 0)]
    {
        list.extend(tag.to_le_bytes());
        list.extend(rights.to_le_bytes());
        list.extend(if tag == USER { uid } else { u32::MAX }.to_le_bytes());
    }
    let name = c"system.posix_acl_access";
    // SAFETY: the name is NUL-terminated, and the list has the given length. The kernel only reads them.
    let result =
        unsafe { libc::fsetxattr(file.as_raw_fd(), name.as_ptr(), list.as_ptr().cast(), list.len(), 0) };
    match Errno::result(result) {
        Ok(_) => Ok(()),
        Err(Errno::EOPNOTSUPP) => Err(io::ErrorKind::Unsupported.into()),
        Err(errno) => Err(errno.into()),
    }
}
