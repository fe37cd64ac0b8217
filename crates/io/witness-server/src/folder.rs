// SPDX-License-Identifier: GPL-2.0-or-later
//! The server's folder. The server reads a cluster's key at each request, so the commands only change files.
//!
//! | file | content |
//! |---|---|
//! | `witness.crt`, `witness.key` | the certificate and its key |
//! | `port` | where the server has last listened |
//! | `clusters/NAME/key` | `systole-witness 1 DIGEST`, a line with the format's version and the SHA-256 digest of the cluster's key; while that changes, the digest of the next follows |
//! | `clusters/NAME/records/RECORD` | such a line with the record's version in place of the digest, and then its bytes |

use crate::records::Records;
use sha2::{Digest, Sha256};
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use tokio_rustls::TlsAcceptor;
use witness_store::wire::{NAME_BYTES_MAX, is_name};

const FORMAT: &str = "systole-witness 1 ";
const FILE_BYTES_MAX: u64 = 2048;
const CERTIFICATE: &str = "witness.crt";

#[derive(Clone, Debug)]
pub struct Folder(PathBuf);

/// A cluster that has been invited.
#[derive(Debug, PartialEq, Eq)]
pub struct Guest {
    pub name: String,
    /// With the time of its last write.
    pub records: Vec<(String, SystemTime)>,
}

impl Folder {
    pub fn new(path: impl Into<PathBuf>) -> Folder {
        Folder(path.into())
    }

    /// Creates the folder, and keeps other servers from it while the file is open.
    pub(crate) fn lock(&self) -> io::Result<File> {
        let clusters = self.0.join("clusters");
        DirBuilder::new().recursive(true).mode(0o700).create(&clusters).map_err(at(&clusters))?;
        let file = File::open(&self.0).map_err(at(&self.0))?;
        match file.try_lock() {
            Ok(()) => Ok(file),
            Err(TryLockError::WouldBlock) => Err(io::Error::other("another witness uses this folder")),
            Err(TryLockError::Error(error)) => Err(error),
        }
        .map_err(at(&self.0))
    }

    pub(crate) fn acceptor(&self) -> io::Result<TlsAcceptor> {
        let names = vec!["systole-witness".to_owned()];
        tls::acceptor(&self.0.join(CERTIFICATE), &self.0.join("witness.key"), names).map_err(io::Error::other)
    }

    pub fn fingerprint(&self) -> io::Result<tls::Fingerprint> {
        tls::fingerprint_in(&self.0.join(CERTIFICATE)).map_err(io::Error::other)
    }

    pub(crate) fn set_port(&self, port: u16) -> io::Result<()> {
        // A full disk must not keep the server from starting again.
        if self.port().is_ok_and(|known| known == Some(port)) {
            return Ok(());
        }
        store(&self.0.join("port"), &port.to_string(), &[])
    }

    /// Returns `None` if no server has run here.
    pub fn port(&self) -> io::Result<Option<u16>> {
        Ok(load(&self.0.join("port"))?.and_then(|(port, _)| port.parse().ok()))
    }

    fn of_cluster(&self, name: &str) -> io::Result<PathBuf> {
        let rule = format_args!("a name has up to {NAME_BYTES_MAX} letters, digits, '-', '_' and '.'");
        match is_name(name) {
            true => Ok(self.0.join("clusters").join(name)),
            false => Err(io::Error::new(
                ErrorKind::InvalidInput,
                format!("{rule}, and begins with a letter or digit"),
            )),
        }
    }

    /// Returns the new cluster's key, which is not kept.
    pub fn invite(&self, name: &str) -> io::Result<String> {
        let (folder, clusters) = (self.of_cluster(name)?, self.0.join("clusters"));
        let key = random() + &random();
        let mut draft = tempfile::tempdir_in(&clusters).map_err(at(&clusters))?;
        fs::create_dir(draft.path().join("records"))?;
        store(&draft.path().join("key"), &digest(&key), &[])?;
        fs::rename(draft.path(), &folder).map_err(|error| match error.kind() {
            ErrorKind::DirectoryNotEmpty | ErrorKind::AlreadyExists => {
                io::Error::new(ErrorKind::AlreadyExists, format!("{name} has been invited already"))
            }
            _ => at(&folder)(error),
        })?;
        draft.disable_cleanup(true);
        sync(&clusters).map(|()| key)
    }

    /// Deletes a cluster's key and records.
    pub fn revoke(&self, name: &str) -> io::Result<()> {
        let (folder, clusters) = (self.of_cluster(name)?, self.0.join("clusters"));
        // Both vanish in one step: the cluster must not see its record as missing while its key works.
        let bin = tempfile::tempdir_in(&clusters).map_err(at(&clusters))?;
        fs::rename(&folder, bin.path().join(name)).map_err(at(&folder))?;
        sync(&clusters).and(bin.close())
    }

    pub fn guests(&self) -> io::Result<Vec<Guest>> {
        let guest = |name: String| Ok(Guest { records: self.records(&name)?.list()?, name });
        names_in(&self.0.join("clusters"))?.into_iter().map(guest).collect()
    }

    pub(crate) fn records(&self, name: &str) -> io::Result<Records> {
        Ok(Records::new(self.of_cluster(name)?.join("records")))
    }

    /// The comparison's time can betray only the digest, from which a key of 244 random bits cannot be found.
    pub(crate) fn has_key(&self, name: &str, key: &str) -> io::Result<bool> {
        let (offered, file) = (digest(key), load(&self.of_cluster(name)?.join("key"))?);
        Ok(file.is_some_and(|(known, next)| known == offered || next == offered.as_bytes()))
    }

    /// Leaves the cluster only `key` and `next`. Returns false if `key` is no longer one of its own.
    pub(crate) fn set_keys(&self, name: &str, key: &str, next: Option<&str>) -> io::Result<bool> {
        if !self.has_key(name, key)? {
            return Ok(false);
        }
        let next = next.map(digest).unwrap_or_default();
        store(&self.of_cluster(name)?.join("key"), &digest(key), next.as_bytes()).map(|()| true)
    }
}

fn digest(key: &str) -> String {
    Sha256::digest(key).iter().map(|byte| format!("{byte:02x}")).collect()
}

pub(crate) fn random() -> String {
    uuid::Uuid::new_v4().simple().to_string()
}

pub(crate) fn at(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

/// Sorted, and without temporary files, whose names begin with a dot.
pub(crate) fn names_in(folder: &Path) -> io::Result<Vec<String>> {
    let entries: Vec<_> = fs::read_dir(folder).and_then(Iterator::collect).map_err(at(folder))?;
    let mut names = Vec::from_iter(entries.iter().filter_map(|entry| entry.file_name().into_string().ok()));
    names.retain(|name| is_name(name));
    names.sort();
    Ok(names)
}

/// Returns the word in a file's first line, and the bytes after that line.
pub(crate) fn load(path: &Path) -> io::Result<Option<(String, Vec<u8>)>> {
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        read => read.map_err(at(path))?,
    };
    let parsed = bytes.strip_prefix(FORMAT.as_bytes()).and_then(|rest| {
        let mut parts = rest.splitn(2, |byte| *byte == b'\n');
        let word = str::from_utf8(parts.next()?).ok().filter(|word| is_name(word))?;
        Some((word.to_owned(), parts.next()?.to_vec()))
    });
    let damaged =
        || at(path)(io::Error::new(ErrorKind::InvalidData, "damaged, or written by a later release"));
    parsed.map(Some).ok_or_else(damaged)
}

/// Replaces a file in one step, durably.
pub(crate) fn store(path: &Path, word: &str, bytes: &[u8]) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    let replace = || {
        let mut draft = tempfile::NamedTempFile::new_in(folder)?;
        draft.write_all(&[FORMAT.as_bytes(), word.as_bytes(), b"\n", bytes].concat())?;
        draft.as_file().sync_all()?;
        Ok(draft.persist(path)?)
    };
    replace().map_err(at(path))?;
    sync(folder)
}

pub(crate) fn sync(folder: &Path) -> io::Result<()> {
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(at(folder))
}
