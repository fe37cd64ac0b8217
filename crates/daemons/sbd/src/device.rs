// SPDX-License-Identifier: GPL-2.0-or-later
//! Sector access to a shared disk. I/O is direct and synchronous, so that nodes see each other's writes.

use crate::core::disk::{
    self, FormatError, Header, MessageType, SECTOR_BYTES_MAX, mailbox_sector, read_mailbox, read_slot,
    slot_sector,
};
use nix::libc::{O_DIRECT, O_SYNC};
use std::fs::{File, OpenOptions};
use std::io::{self, Seek as _, SeekFrom};
use std::os::unix::fs::{FileExt as _, FileTypeExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

/// The alignment of buffers for direct I/O. With 64 KiB pages a sector can be that large, see open(2).
const ALIGNMENT: usize = SECTOR_BYTES_MAX;
/// The sector size of a regular file that is used as a disk.
const FILE_SECTOR: usize = 512;

/// Attempts to write a message and read it back.
const WRITES: u32 = 3;

/// The disk cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum DiskError {
    /// The device is missing or inaccessible.
    #[error("{path}: {source}", path = .path.display())]
    Open { path: PathBuf, source: io::Error },
    /// The path is neither a block device nor a regular file, or the sector size is unsupported.
    #[error("{} is not a usable disk: expected a block device, such as /dev/disk/by-id/...", .0.display())]
    Kind(PathBuf),
    /// The device is too small for all slots.
    #[error("{path} has {found} bytes, expected {needed} at least", path = .path.display())]
    Small {
        path: PathBuf,
        /// The size in bytes.
        found: u64,
        /// The required size in bytes.
        needed: u64,
    },
    /// A sector could not be read or written.
    #[error("{path}, sector {sector}: {source}", path = .path.display())]
    Sector { path: PathBuf, sector: u64, source: io::Error },
    /// A sector read back differs from the data written.
    #[error("{path}, sector {sector}: write verification failed", path = .path.display())]
    Verify { path: PathBuf, sector: u64 },
    /// The content is not in SBD's format.
    #[error("{path}: {source}", path = .path.display())]
    Format { path: PathBuf, source: FormatError },
}

/// An open shared disk.
#[derive(Debug)]
pub struct Disk {
    path: PathBuf,
    file: File,
    sector: usize,
    /// Holds a sector at an aligned offset.
    buffer: Vec<u8>,
}

impl Disk {
    /// Opens a disk. With `exclusively`, fails if the device is mounted or otherwise in use on this machine.
    pub fn open(path: &Path, exclusively: bool) -> Result<Disk, DiskError> {
        let failed = |source| DiskError::Open { path: path.to_owned(), source };
        let kind = std::fs::metadata(path).map_err(failed)?.file_type();
        if !kind.is_block_device() && !kind.is_file() {
            return Err(DiskError::Kind(path.to_owned()));
        }
        // For a block device, this flag means what `exclusively` does, see open(2).
        let exclusive = if exclusively && kind.is_block_device() { nix::libc::O_EXCL } else { 0 };
        let open =
            |flags| OpenOptions::new().read(true).write(true).custom_flags(flags | exclusive).open(path);
        let file = match open(O_DIRECT | O_SYNC) {
            // The file system does not support direct I/O.
            Err(error) if error.kind() == io::ErrorKind::InvalidInput && kind.is_file() => open(O_SYNC),
            opened => opened,
        }
        .map_err(failed)?;
        let sector =
            if kind.is_file() { FILE_SECTOR } else { sys::device::sector_size(&file).map_err(failed)? };
        if !sector.is_power_of_two() || !(FILE_SECTOR..=SECTOR_BYTES_MAX).contains(&sector) {
            return Err(DiskError::Kind(path.to_owned()));
        }
        Ok(Disk { path: path.to_owned(), file, sector, buffer: vec![0; sector + ALIGNMENT] })
    }

    /// The size of a sector, in bytes.
    pub const fn sector(&self) -> usize {
        self.sector
    }

    /// Returns the file descriptor, which ClusterLabs' sbd prints in `create`.
    pub fn descriptor(&self) -> i32 {
        std::os::fd::AsRawFd::as_raw_fd(&self.file)
    }

    fn place(&mut self) -> &mut [u8] {
        // The buffer never grows, so it never moves. If it cannot be aligned, the kernel rejects the I/O.
        let start = self.buffer.as_ptr().align_offset(ALIGNMENT).min(ALIGNMENT);
        self.buffer.get_mut(start..start + self.sector).unwrap_or_default()
    }

    fn failed(&self, sector: u64, source: io::Error) -> DiskError {
        DiskError::Sector { path: self.path.clone(), sector, source }
    }

    fn format(&self, source: FormatError) -> DiskError {
        DiskError::Format { path: self.path.clone(), source }
    }

    /// Reads a sector.
    pub fn read(&mut self, sector: u64) -> Result<Vec<u8>, DiskError> {
        let offset = sector * self.sector as u64;
        let file = self.file.try_clone().map_err(|error| self.failed(sector, error))?;
        let place = self.place();
        let read = file.read_exact_at(place, offset).map(|()| place.to_vec());
        read.map_err(|error| self.failed(sector, error))
    }

    /// Writes a sector, and returns when the disk has it.
    pub fn write(&mut self, sector: u64, bytes: &[u8]) -> Result<(), DiskError> {
        let offset = sector * self.sector as u64;
        let file = self.file.try_clone().map_err(|error| self.failed(sector, error))?;
        let place = self.place();
        place.fill(0);
        place.iter_mut().zip(bytes).for_each(|(to, from)| *to = *from);
        let written = file.write_all_at(place, offset);
        written.map_err(|error| self.failed(sector, error))
    }

    /// Reads and validates the header.
    pub fn header(&mut self) -> Result<Header, DiskError> {
        let bytes = self.read(0)?;
        Header::read(&bytes).map_err(|error| self.format(error))
    }

    /// Reads the name of a slot's node; `None` if the slot is free.
    pub fn slot(&mut self, slot: u8) -> Result<Option<String>, DiskError> {
        let bytes = self.read(slot_sector(slot))?;
        read_slot(slot, &bytes).map_err(|error| self.format(error))
    }

    /// Reads a slot's message and its sender.
    pub fn mailbox(&mut self, slot: u8) -> Result<(MessageType, String), DiskError> {
        self.read(mailbox_sector(slot)).map(|bytes| read_mailbox(&bytes))
    }

    /// Writes a message to a slot's mailbox, and verifies it by reading it back.
    pub fn send_message(&mut self, slot: u8, word: MessageType, from: &str) -> Result<(), DiskError> {
        let sector = mailbox_sector(slot);
        let bytes = disk::write_mailbox(word, from, self.sector);
        // The node may clear its mailbox in between, to answer another sender. A disk that loses writes fails every
        // attempt.
        for _ in 0..WRITES {
            self.write(sector, &bytes)?;
            if self.read(sector)? == bytes {
                return Ok(());
            }
        }
        Err(DiskError::Verify { path: self.path.clone(), sector })
    }

    /// Clears a mailbox to acknowledge its message. Not verified, because a new message may follow at once.
    pub fn clear(&mut self, slot: u8) -> Result<(), DiskError> {
        self.write(mailbox_sector(slot), &[])
    }

    /// Checks that the device is large enough for all slots.
    pub fn check_size(&mut self) -> Result<(), DiskError> {
        let needed = (mailbox_sector(disk::SLOTS - 1) + 1) * self.sector as u64;
        let found = self.file.seek(SeekFrom::End(0)).map_err(|error| self.failed(0, error))?;
        if found < needed {
            return Err(DiskError::Small { path: self.path.clone(), found, needed });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sectors_are_written_where_they_belong() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("disk");
        File::create(&path).unwrap().set_len(4096).unwrap();
        let mut disk = Disk::open(&path, true).unwrap();
        disk.send_message(1, MessageType::Test, "n1").unwrap();
        assert_eq!(disk.mailbox(1).unwrap(), (MessageType::Test, "n1".into()));
        let bytes = std::fs::read(&path).unwrap();
        assert!(bytes[2048..].starts_with(b"\x01n1\0") && bytes[..2048].iter().all(|byte| *byte == 0));
        assert!(disk.read(9).unwrap_err().to_string().contains("sector 9"));
        assert!(
            disk.check_size().unwrap_err().to_string().ends_with("has 4096 bytes, expected 261632 at least")
        );
    }

    #[test]
    fn invalid_disks_are_reported() {
        assert!(matches!(Disk::open(Path::new("/dev/null"), false), Err(DiskError::Kind(_))));
        assert!(matches!(Disk::open(Path::new("/nowhere"), false), Err(DiskError::Open { .. })));
    }
}
