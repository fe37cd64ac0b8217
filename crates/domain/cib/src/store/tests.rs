// SPDX-License-Identifier: GPL-2.0-or-later
//! Injects a crash or error at every system call, and checks that the old or the new CIB survives.

use super::disk::{Disk, Owner};
use super::{Source, Store, StoredMetadata};
use model::CompatLevel;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use xml::Element;

/// Names, and the numbers of the files that have them.
type Names = BTreeMap<PathBuf, usize>;

#[derive(Clone, Debug, Default)]
struct Inode {
    /// The content that a read returns.
    content: Vec<u8>,
    /// The durable content.
    synced: Vec<u8>,
    /// The number of the call that last changed its links.
    changed_at: usize,
}

#[derive(Clone, Debug, Default)]
struct State {
    inodes: Vec<Inode>,
    names: Names,
    /// The names as they were when the folder was synced, and after every change since.
    history: Vec<Names>,
    calls: usize,
    /// The calls made, for failure messages.
    log: Vec<String>,
}

/// The fault to inject, with its call number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// Power loss: this call and all later ones have no effect.
    Stops(usize),
    /// Only this call fails.
    Fails(usize),
    /// Disk full: from this call on, all that need space fail.
    Full(usize),
    Works,
}

#[derive(Debug)]
struct FakeDisk {
    state: Mutex<State>,
    fault: Fault,
}

impl FakeDisk {
    fn new(state: State, fault: Fault) -> Arc<FakeDisk> {
        Arc::new(FakeDisk { state: Mutex::new(State { calls: 0, log: Vec::new(), ..state }), fault })
    }

    fn state(&self) -> State {
        self.state.lock().unwrap().clone()
    }

    /// Does a call that changes something, if it is to be done.
    fn call<T>(
        &self,
        what: &str,
        needs_room: bool,
        work: impl FnOnce(&mut State) -> io::Result<T>,
    ) -> io::Result<T> {
        let mut state = self.state.lock().unwrap();
        let number = state.calls;
        state.calls += 1;
        state.log.push(what.to_owned());
        match self.fault {
            Fault::Stops(at) if number >= at => return Err(io::Error::other("no power")),
            Fault::Fails(at) if number == at => return Err(io::Error::other("no luck")),
            Fault::Full(at) if number >= at && needs_room => return Err(io::ErrorKind::StorageFull.into()),
            _ => {}
        }
        work(&mut state)
    }
}

impl State {
    fn inode(&mut self, path: &Path) -> io::Result<&mut Inode> {
        let number = *self.names.get(path).ok_or(io::ErrorKind::NotFound)?;
        self.inodes.get_mut(number).ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn renamed(&mut self, path: &Path) {
        let calls = self.calls;
        if let Ok(inode) = self.inode(path) {
            inode.changed_at = calls;
        }
        self.history.push(self.names.clone());
    }

    /// Returns the possible states after power loss: any prefix of the unsynced directory changes, with or
    /// without unsynced file content.
    fn after_a_crash(&self) -> Vec<State> {
        let settle = |names: &Names, keeps_writes: bool| {
            let inodes = self.inodes.iter().map(|inode| {
                let content = if keeps_writes { inode.content.clone() } else { inode.synced.clone() };
                Inode { synced: content.clone(), content, changed_at: inode.changed_at }
            });
            let (inodes, names) = (inodes.collect(), names.clone());
            State { inodes, history: vec![names.clone()], names, ..State::default() }
        };
        self.history.iter().flat_map(|names| [settle(names, true), settle(names, false)]).collect()
    }
}

impl Disk for FakeDisk {
    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        self.state.lock().unwrap().inode(path).map(|inode| inode.content.clone())
    }

    fn peek(&self, path: &Path) -> io::Result<(u8, usize)> {
        let content = self.read(path)?;
        Ok((*content.first().ok_or(io::ErrorKind::UnexpectedEof)?, content.len()))
    }

    fn create(&self, path: &Path, _owner: Option<Owner>) -> io::Result<()> {
        self.call(&format!("create {}", path.display()), true, |state| {
            if state.names.contains_key(path) {
                return Err(io::ErrorKind::AlreadyExists.into());
            }
            state.inodes.push(Inode::default());
            state.names.insert(path.to_owned(), state.inodes.len() - 1);
            state.renamed(path);
            Ok(())
        })
    }

    fn write(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        let grows = content.len() > self.read(path)?.len();
        self.call(&format!("write {}", path.display()), grows, |state| {
            state.inode(path)?.content = content.to_vec();
            Ok(())
        })
        .inspect_err(|_| {
            // Half of it may be there all the same.
            if let Ok(inode) = self.state.lock().unwrap().inode(path) {
                let half = content.len() / 2;
                inode.content =
                    content.iter().take(half).chain(inode.content.iter().skip(half)).copied().collect();
            }
        })
    }

    fn sync(&self, path: &Path) -> io::Result<()> {
        self.call(&format!("sync {}", path.display()), false, |state| {
            let inode = state.inode(path)?;
            inode.synced.clone_from(&inode.content);
            Ok(())
        })
    }

    fn sync_folder(&self, _folder: &Path) -> io::Result<()> {
        self.call("sync the folder", false, |state| {
            state.history = vec![state.names.clone()];
            Ok(())
        })
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.call(&format!("rename {} {}", from.display(), to.display()), false, |state| {
            let number = state.names.remove(from).ok_or(io::ErrorKind::NotFound)?;
            state.names.insert(to.to_owned(), number);
            state.renamed(to);
            Ok(())
        })
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.call(&format!("link {} {}", from.display(), to.display()), true, |state| {
            let number = *state.names.get(from).ok_or(io::ErrorKind::NotFound)?;
            if state.names.contains_key(to) {
                return Err(io::ErrorKind::AlreadyExists.into());
            }
            state.names.insert(to.to_owned(), number);
            state.renamed(to);
            Ok(())
        })
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.call(&format!("remove {}", path.display()), false, |state| {
            state.names.remove(path).ok_or(io::ErrorKind::NotFound)?;
            state.history.push(state.names.clone());
            Ok(())
        })
    }

    fn make_folder(&self, path: &Path) -> io::Result<()> {
        self.call(&format!("make {}", path.display()), true, |_| Ok(()))
    }

    fn files(&self, folder: &Path) -> Vec<PathBuf> {
        let state = self.state();
        let mut files: Vec<(usize, PathBuf)> = state
            .names
            .iter()
            .filter(|(path, _)| path.parent() == Some(folder))
            .map(|(path, number)| {
                (state.inodes.get(*number).map_or(0, |inode| inode.changed_at), path.clone())
            })
            .collect();
        files.sort();
        files.into_iter().rev().map(|(_, path)| path).collect()
    }
}

fn store(disk: &Arc<FakeDisk>) -> Store {
    Store { disk: Arc::clone(disk) as Arc<dyn Disk>, ..Store::new("/cib", CompatLevel::NEWEST) }
}

fn numbered(epoch: usize) -> Element {
    let mut cib = crate::empty(CompatLevel::NEWEST).with_attr("epoch", epoch);
    cib.child_or_insert("configuration").push(Element::new("tags").with_attr("x", "y".repeat(epoch)));
    cib
}

/// Returns the epoch of the CIB that the store loads.
fn epoch_of(disk: &Arc<FakeDisk>) -> usize {
    let loaded = store(disk).read().unwrap();
    assert_ne!(loaded.source, Source::Nothing, "{:?}", loaded.warnings);
    let epoch = loaded.cib.attr("epoch").unwrap().parse().unwrap();
    let found = loaded.cib.descend(&["configuration", "tags"]).and_then(|tags| tags.attr("x")).map(str::len);
    assert_eq!(found, Some(epoch), "it is whole");
    epoch
}

/// A disk to which CIBs up to this epoch have been written.
fn with_cibs(epoch: usize) -> State {
    let disk = FakeDisk::new(State { history: vec![Names::new()], ..State::default() }, Fault::Works);
    for epoch in 1..=epoch {
        store(&disk).write(&numbered(epoch), "now").unwrap();
    }
    disk.state()
}

/// Counts the system calls of a successful write.
fn calls_of_a_write(before: &State, epoch: usize) -> usize {
    let disk = FakeDisk::new(before.clone(), Fault::Works);
    store(&disk).write(&numbered(epoch), "now").unwrap();
    disk.state().calls
}

/// Writes with a fault injected, and returns the disk state and whether the write reported success.
fn written(before: &State, epoch: usize, fault: Fault) -> (State, bool) {
    let disk = FakeDisk::new(before.clone(), fault);
    let done = store(&disk).write(&numbered(epoch), "now").is_ok();
    (disk.state(), done)
}

#[test]
fn a_crash_between_any_two_calls_leaves_the_old_or_the_new() {
    // The first ones, some in the middle, and one that takes the number of an old backup.
    for old in [1, 2, 101, 102] {
        let before = with_cibs(old);
        let new = old + 1;
        let calls = calls_of_a_write(&before, new);
        assert!(calls > 10, "{calls}");
        for at in 0..=calls {
            let (state, done) = written(&before, new, Fault::Stops(at));
            assert_eq!(done, at == calls);
            for after in state.after_a_crash() {
                let disk = FakeDisk::new(after, Fault::Works);
                let found = epoch_of(&disk);
                let context = || format!("power lost after call {at} of {:?}: {found}", state.log);
                assert!(found == new || found == old && !done, "{}", context());
                // Later writes still succeed.
                store(&disk)
                    .write(&numbered(new + 1), "now")
                    .unwrap_or_else(|error| panic!("{error}; {}", context()));
                assert_eq!(epoch_of(&disk), new + 1, "{}", context());
            }
        }
    }
}

#[test]
fn a_call_that_fails_or_a_full_disk_leave_the_old_or_the_new() {
    for old in [1, 2, 101] {
        let before = with_cibs(old);
        let new = old + 1;
        for at in 0..calls_of_a_write(&before, new) {
            for fault in [Fault::Fails(at), Fault::Full(at)] {
                let (state, done) = written(&before, new, fault);
                let disk = FakeDisk::new(state.clone(), Fault::Works);
                let found = epoch_of(&disk);
                assert!(found == new || found == old && !done, "{fault:?} of {:?}: {found}", state.log);
                assert!(
                    !state.names.contains_key(Path::new("/cib/cib.new")),
                    "{fault:?} leaves half a CIB behind"
                );
                store(&disk).write(&numbered(new + 1), "now").unwrap();
                assert_eq!(epoch_of(&disk), new + 1, "{fault:?} of {:?}", state.log);
            }
        }
    }
}

#[test]
fn a_disk_that_stays_full_keeps_what_it_has() {
    let mut state = with_cibs(3);
    for epoch in 4..8 {
        let (after, done) = written(&state, epoch, Fault::Full(0));
        assert!(!done);
        state = after;
    }
    assert_eq!(epoch_of(&FakeDisk::new(state, Fault::Works)), 3);
}

#[test]
fn what_is_damaged_is_not_used_and_the_newest_backup_is() {
    let live = || PathBuf::from("/cib/cib.xml");
    let signature = || PathBuf::from("/cib/cib.xml.sig");
    let cut = |content: &mut Vec<u8>| content.truncate(content.len() / 2);
    let empty = |content: &mut Vec<u8>| content.clear();
    let edit = |content: &mut Vec<u8>| {
        let text = String::from_utf8(content.clone()).unwrap().replace("epoch=\"3\"", "epoch=\"9\"");
        *content = text.into_bytes();
    };
    let foreign = |content: &mut Vec<u8>| *content = b"\xff\xfe<cib/>".to_vec();
    let other = |content: &mut Vec<u8>| *content = b"<html/>".to_vec();
    type Damage<'a> = &'a dyn Fn(&mut Vec<u8>);
    let damages: [(PathBuf, Damage<'_>); 8] = [
        (live(), &cut),
        (live(), &empty),
        (live(), &edit),
        (live(), &foreign),
        (live(), &other),
        (signature(), &cut),
        (signature(), &empty),
        (signature(), &foreign),
    ];
    for (number, (path, damage)) in damages.into_iter().enumerate() {
        let mut state = with_cibs(3);
        // A backup is the same file under another name: what is damaged is a new one in its place.
        let mut content = state.inode(&path).unwrap().content.clone();
        damage(&mut content);
        state.inodes.push(Inode { synced: content.clone(), content, changed_at: 1_000 });
        state.names.insert(path, state.inodes.len() - 1);
        let disk = FakeDisk::new(state, Fault::Works);
        let loaded = store(&disk).read().unwrap();
        assert_eq!(loaded.cib.attr("epoch"), Some("2"), "damage {number}: {:?}", loaded.warnings);
        assert!(matches!(loaded.source, Source::Backup(_)), "damage {number}");
        assert!(
            loaded.warnings.iter().any(|text| text.starts_with("Continuing but NOT using CIB")),
            "damage {number}"
        );
        store(&disk).write(&numbered(4), "now").unwrap();
        assert_eq!(epoch_of(&disk), 4, "damage {number}");
    }
    // A CIB without a signature is accepted, as in Pacemaker.
    let mut state = with_cibs(3);
    state.names.remove(&signature());
    assert_eq!(epoch_of(&FakeDisk::new(state, Fault::Works)), 3);
}

#[test]
fn an_edit_between_two_writes_is_not_overwritten() {
    for edited in ["/cib/cib.xml", "/cib/cib.xml.sig"].map(Path::new) {
        let disk = FakeDisk::new(with_cibs(1), Fault::Works);
        let store = store(&disk);
        store.write(&numbered(2), "now").unwrap();
        store.write(&numbered(3), "now").unwrap();
        disk.write(edited, b"<cib epoch='9'/>").unwrap();
        let content = disk.read(edited).unwrap();
        assert!(store.write(&numbered(4), "now").is_err());
        assert_eq!(disk.read(edited).unwrap(), content);
    }
}

#[test]
fn backups_begin_again_after_the_last_number() {
    let state = with_cibs(103);
    let names = || state.names.keys().map(|path| path.to_string_lossy());
    let count = |ring: &str| names().filter(|name| name.starts_with(ring) && name.ends_with(".raw")).count();
    assert_eq!((count("/cib/cib-"), count("/cib/cib.intent-")), (100, 102));
    let content = |name: &str| {
        let number = state.names.get(Path::new(name)).unwrap();
        String::from_utf8(state.inodes.get(*number).unwrap().content.clone()).unwrap()
    };
    assert!(content("/cib/cib-0.raw").contains("epoch=\"101\""));
    assert!(content("/cib/cib-1.raw").contains("epoch=\"102\""));
    assert!(content("/cib/cib-2.raw").contains("epoch=\"3\""));
    assert_eq!(content("/cib/cib.last"), "2");
}

/// Builds metadata whose resource history has an ID of `bytes` bytes.
fn notes(quorum_record: &str, bytes: usize) -> StoredMetadata {
    let left = Element::new("status").with_attr("id", "x".repeat(bytes));
    StoredMetadata {
        quorum_record: quorum_record.parse().ok(),
        left: Some(left),
        ..StoredMetadata::default()
    }
}

/// Like [`written`], with metadata and a reserve.
fn noted(before: &State, epoch: usize, notes: &StoredMetadata, fault: Fault) -> State {
    let disk = FakeDisk::new(before.clone(), fault);
    let done = store(&disk).keeping_reserve().write_with_metadata(&numbered(epoch), "now", notes).is_ok();
    assert_eq!(done, fault == Fault::Works);
    disk.state()
}

#[track_caller]
fn assert_kept(state: &State, epoch: usize, notes: &StoredMetadata) {
    for after in state.after_a_crash() {
        let disk = FakeDisk::new(after, Fault::Works);
        assert_eq!((epoch_of(&disk), &store(&disk).read().unwrap().notes), (epoch, notes));
    }
}

#[test]
fn a_full_disk_takes_what_is_known_of_nodes() {
    let well = noted(&with_cibs(1), 2, &notes("4/4 1", 1), Fault::Works);
    let full = noted(&well, 3, &notes("8/8 1 2", 900), Fault::Full(0));
    // The change of ring 8 is not in the CIB that is there.
    assert_kept(&full, 2, &notes("8/4 1 2", 900));
    let full = noted(&full, 3, &notes("12/8 1 3", 5), Fault::Full(0));
    assert_kept(&full, 2, &notes("12/4 1 3", 5));
    let too_much = notes("16/8 1 4", 300_000);
    assert_kept(&noted(&full, 3, &too_much, Fault::Full(0)), 2, &notes("16/4 1 4", 5));
    let grown = noted(&full, 3, &too_much, Fault::Works);
    let more = notes("20/8 1", 500_000);
    assert_kept(&noted(&grown, 3, &more, Fault::Full(0)), 3, &more);
}

#[test]
fn a_reserve_that_is_outdated_or_torn_says_nothing() {
    let (first, last) = (notes("4/4 1", 1), notes("12/4 1 3", 3));
    let well = noted(&with_cibs(1), 2, &first, Fault::Works);
    let mut full = noted(&well, 2, &notes("8/4 1 2", 900), Fault::Full(0));
    assert_kept(&noted(&full, 2, &last, Fault::Works), 2, &last);
    // A write by a store that keeps no reserve.
    assert_kept(&written(&full, 3, Fault::Works).0, 3, &StoredMetadata::default());
    let reserve = full.inode(Path::new("/cib/cib.reserve")).unwrap();
    (reserve.content[512], reserve.synced[512]) = (b' ', b' ');
    assert_kept(&full, 2, &first);
}
