// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads and writes the extended attributes of a file or folder (xattr(7)), and translates the IDs in its ACLs.

use super::files::{group_id, group_name, user_id, user_name};
use crate::decide::request::{Attributes, Grant};
use rustix::fs::{XattrFlags, fgetxattr, fremovexattr, fsetxattr, getxattr, listxattr};
use rustix::io::Errno;
use std::fs::File;
use std::io;
use std::path::Path;

const LISTS: [&str; 2] = ["system.posix_acl_access", "system.posix_acl_default"];
const LABEL: &str = "security.selinux";
/// The beginnings of the names that describe one inode: its measurements, and the notes of file systems such as overlayfs.
const LOCAL: [&str; 3] = ["security.ima", "security.evm", "trusted."];
/// The kernel's limit on a value, and on the list of names.
const VALUE_BYTES_MAX: usize = 64 << 10;
/// Limit on all values of one file.
const BYTES_MAX: usize = 256 << 10;

// From Linux's `posix_acl_xattr.h` and `posix_acl.h`: a version, then a tag, rights and an ID for each entry, all little-endian.
const VERSION: [u8; 4] = 2_u32.to_le_bytes();
const USER: u16 = 0x02;
const GROUP: u16 = 0x08;
const NO_ID: u32 = u32::MAX;

pub fn read(path: &Path) -> io::Result<Attributes> {
    let mut buffer = vec![0; VALUE_BYTES_MAX];
    let length = match listxattr(path, &mut buffer[..]) {
        Err(Errno::OPNOTSUPP) => 0,
        listed => listed?,
    };
    let names = String::from_utf8(buffer[..length].to_vec())
        .map_err(|_| io::Error::other("it has an attribute that is not named in UTF-8"))?;
    let (mut attributes, mut bytes) = (Attributes::default(), 0);
    for name in names.split_terminator('\0').filter(|name| !LOCAL.iter().any(|it| name.starts_with(it))) {
        let length = match getxattr(path, name, &mut buffer[..]) {
            // The folders above a file need not be readable, which their `user` attributes require.
            Err(Errno::ACCESS) if name.starts_with("user.") => continue,
            Err(Errno::NODATA) => continue,
            length => length?,
        };
        bytes += length;
        if bytes > BYTES_MAX {
            return Err(io::Error::other(format!("its attributes have more than {BYTES_MAX} bytes")));
        }
        let value = &buffer[..length];
        if LISTS.contains(&name) {
            attributes.lists.insert(name.to_owned(), decode(value)?);
        } else if name == LABEL {
            attributes.label = Some(value.to_vec());
        } else {
            attributes.others.insert(name.to_owned(), value.to_vec());
        }
    }
    Ok(attributes)
}

/// `file` is new. It may have inherited ACLs from its folder (acl(5)), which would admit users that the original does not.
pub fn write(file: &File, attributes: &Attributes) -> io::Result<()> {
    let set = |name: &str, value: &[u8]| {
        fsetxattr(file, name, value, XattrFlags::empty())
            .map_err(|error| io::Error::other(format!("its attribute {name} cannot be set here: {error}")))
    };
    attributes.others.iter().try_for_each(|(name, value)| set(name, value))?;
    if let Some(label) = attributes.label.as_ref().filter(|_| has(file, LABEL)) {
        set(LABEL, label)?;
    }
    for name in LISTS {
        match attributes.lists.get(name) {
            Some(list) => set(name, &encode(list)?)?,
            None => match fremovexattr(file, name) {
                Ok(()) | Err(Errno::NODATA | Errno::OPNOTSUPP) => {}
                Err(error) => return Err(error.into()),
            },
        }
    }
    Ok(())
}

fn has(file: &File, name: &str) -> bool {
    fgetxattr(file, name, &mut [0_u8; 0][..]).is_ok()
}

/// Sorts the entries by name, so that machines with other IDs read the same list.
fn decode(value: &[u8]) -> io::Result<Vec<Grant>> {
    let Some((entries, [])) = value.strip_prefix(&VERSION).map(<[u8]>::as_chunks::<8>) else {
        return Err(io::Error::other("its ACL has an unknown format"));
    };
    let mut list = Vec::new();
    for &[tag_low, tag_high, rights_low, rights_high, id @ ..] in entries {
        let (tag, id) = (u16::from_le_bytes([tag_low, tag_high]), u32::from_le_bytes(id));
        let name = match tag {
            USER => Some(user_name(id)),
            GROUP => Some(group_name(id)),
            _ => None,
        };
        list.push(Grant { tag, name, rights: u16::from_le_bytes([rights_low, rights_high]) });
    }
    list.sort();
    Ok(list)
}

fn encode(list: &[Grant]) -> io::Result<Vec<u8>> {
    let mut entries = Vec::new();
    for Grant { tag, name, rights } in list {
        let id = match name {
            Some(name) => if *tag == USER { user_id(name) } else { group_id(name) }
                .ok_or_else(|| io::Error::other(format!("its ACL names {name}, which is unknown here")))?,
            None => NO_ID,
        };
        entries.push((*tag, id, *rights));
    }
    entries.sort_unstable();
    let mut value = VERSION.to_vec();
    for (tag, id, rights) in entries {
        value.extend([tag.to_le_bytes(), rights.to_le_bytes()].as_flattened());
        value.extend(id.to_le_bytes());
    }
    Ok(value)
}
