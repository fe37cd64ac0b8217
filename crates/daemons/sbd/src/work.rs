// SPDX-License-Identifier: GPL-2.0-or-later
//! The work of each command on one disk. Every disk has its own process (`workers`), so hung I/O blocks no other disk.

use crate::core::disk::{self, Header, MessageType, SLOTS, slot_sector};
use crate::core::settings::Settings;
use crate::device::{Disk, DiskError};
use crate::workers::Progress;
use model::NodeName;
use std::path::Path;
use std::time::Duration;

/// Time for a node to finish clearing its mailbox, which may overwrite a new message.
const OVERWRITE_WINDOW: Duration = Duration::from_millis(300);
const TRIES: u32 = 3;

/// An operation on one disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Task {
    /// Initialize the disk.
    Create,
    /// Print the header.
    Dump,
    /// Show the slots.
    List,
    /// Give a node a slot.
    Allocate(String),
    /// Send a node a message, and wait for msgwait.
    Message(String, MessageType),
    /// See whether a node reads its slot.
    Ping(String),
    /// Report the header's timeouts to the inquisitor.
    Times,
}

/// Performs a task, and returns whether it succeeded. `node` is the sender of messages.
pub fn perform(task: &Task, path: &Path, node: &str, settings: &Settings, progress: &mut Progress) -> bool {
    let result = match task {
        Task::Create => create(path, settings, progress),
        Task::Dump => dump(path, progress),
        Task::List => list(path, progress),
        Task::Allocate(name) => open(path).and_then(|(mut disk, header)| {
            allocate(&mut disk, &header, name, progress).map_err(Failure::from).map(|_slot| ())
        }),
        Task::Message(name, word) => message(path, name, *word, node, progress),
        Task::Ping(name) => ping(path, name, node, progress),
        Task::Times => open(path).map(|(_, header)| progress.print_line(&header.timeouts.write())),
    };
    match result {
        Ok(()) => true,
        Err(failure) => {
            progress.report_error(&failure.0);
            false
        }
    }
}

/// An error message for the user.
#[derive(Debug)]
pub struct Failure(String);

impl From<DiskError> for Failure {
    fn from(error: DiskError) -> Failure {
        Failure(error.to_string())
    }
}

fn open(path: &Path) -> Result<(Disk, Header), Failure> {
    let mut disk = Disk::open(path, false)?;
    let header = disk.header()?;
    Ok((disk, header))
}

fn create(path: &Path, settings: &Settings, progress: &mut Progress) -> Result<(), Failure> {
    let mut disk = Disk::open(path, true)?;
    disk.check_size()?;
    let sector = u32::try_from(disk.sector()).unwrap_or(u32::MAX);
    let header = Header::new(sector, settings.timeouts, uuid::Uuid::new_v4().into_bytes());
    let (number, uuid) = (disk.descriptor(), disk::dashed(&header.uuid));
    progress
        .print_line(&format!("Creating version 2.{} header on device {number} (uuid: {uuid})", header.minor));
    progress.print_line(&format!("Initializing {SLOTS} slots on device {number}"));
    // The header is written last, so that a partly initialized disk is invalid.
    disk.write(0, &[])?;
    for sector in 1..=slot_sector(SLOTS - 1) + 1 {
        disk.write(sector, &[])?;
        progress.beat();
    }
    disk.write(0, &header.write())?;
    Ok(())
}

fn dump(path: &Path, progress: &mut Progress) -> Result<(), Failure> {
    let (_, header) = open(path)?;
    header.to_string().lines().for_each(|line| progress.print_line(line));
    Ok(())
}

fn list(path: &Path, progress: &mut Progress) -> Result<(), Failure> {
    let (mut disk, header) = open(path)?;
    for slot in 0..header.slots {
        if let Some(name) = disk.slot(slot)? {
            let (word, from) = disk.mailbox(slot)?;
            progress.print_line(&format!("{slot}\t{name}\t{}\t{from}", word.as_str()));
        }
        progress.beat();
    }
    Ok(())
}

fn find(
    disk: &mut Disk,
    header: &Header,
    name: &str,
    progress: &mut Progress,
) -> Result<Option<u8>, DiskError> {
    for slot in 0..header.slots {
        progress.beat();
        if disk.slot(slot)?.is_some_and(|known| NodeName::same(&known, name)) {
            return Ok(Some(slot));
        }
    }
    Ok(None)
}

/// Finds a node's slot, or allocates one. Two nodes may claim a slot at once, so each checks it after the allocation
/// timeout, and the loser tries another.
pub fn allocate(
    disk: &mut Disk,
    header: &Header,
    name: &str,
    progress: &mut Progress,
) -> Result<u8, AllocateError> {
    loop {
        if let Some(slot) = find(disk, header, name, progress)? {
            return Ok(slot);
        }
        let mut free = None;
        for slot in 0..header.slots {
            progress.beat();
            if disk.slot(slot)?.is_none() {
                free = Some(slot);
                break;
            }
        }
        let slot = free.ok_or(AllocateError::Full(header.slots))?;
        progress.print_line(&format!("slot {slot} is unused - trying to own"));
        let bytes = disk::write_slot(name, disk.sector());
        disk.write(slot_sector(slot), &bytes)?;
        progress.sleep(Duration::from_secs(header.timeouts.allocate.into()));
    }
}

/// There is no slot for a node.
#[derive(Debug, thiserror::Error)]
pub enum AllocateError {
    /// The disk cannot be used.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// All slots have nodes.
    #[error(
        "No more free slots: all {0} are taken. To remove old nodes, stop sbd on all nodes and \
         reinitialize the device"
    )]
    Full(u8),
}

impl From<AllocateError> for Failure {
    fn from(error: AllocateError) -> Failure {
        Failure(error.to_string())
    }
}

fn slot_of(disk: &mut Disk, header: &Header, name: &str, progress: &mut Progress) -> Result<u8, Failure> {
    find(disk, header, name, progress)?.ok_or_else(|| {
        Failure(format!("no slot for '{name}': see 'sbd list', or create one with 'sbd allocate'"))
    })
}

fn message(
    path: &Path,
    name: &str,
    word: MessageType,
    from: &str,
    progress: &mut Progress,
) -> Result<(), Failure> {
    let (mut disk, header) = open(path)?;
    let slot = slot_of(&mut disk, &header, name, progress)?;
    disk.send_message(slot, word, from)?;
    if matches!(word, MessageType::Reset | MessageType::Off | MessageType::Crashdump) {
        // A node that is answering a test may clear this message unread. It cannot have been reset and restarted so
        // soon.
        for _ in 0..TRIES {
            progress.sleep(OVERWRITE_WINDOW);
            if disk.mailbox(slot)?.0 == word {
                break;
            }
            disk.send_message(slot, word, from)?;
        }
    }
    // Within msgwait, the target either reads the message or is reset by its watchdog.
    if word != MessageType::Exit {
        progress.sleep(Duration::from_secs(header.timeouts.msgwait.into()));
    }
    Ok(())
}

fn ping(path: &Path, name: &str, from: &str, progress: &mut Progress) -> Result<(), Failure> {
    let (mut disk, header) = open(path)?;
    let slot = slot_of(&mut disk, &header, name, progress)?;
    disk.send_message(slot, MessageType::Test, from)?;
    for _ in 0..=header.timeouts.msgwait {
        if disk.mailbox(slot)?.0 != MessageType::Test {
            return Ok(());
        }
        progress.sleep(Duration::from_secs(1));
    }
    let waited = header.timeouts.msgwait;
    Err(Failure(format!("{name} has not read its slot for {waited}s: check that sbd is running there")))
}
