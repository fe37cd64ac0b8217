// SPDX-License-Identifier: GPL-2.0-or-later
//! Fencing by shared disk, as nodes have it: commands beside Debian's `sbd` on the very same disk, and nodes that watch.
//!
//! A node here is a folder: where a machine would end, it writes so into a file. The comparison needs root (for a loop device)
//! and Debian's package `sbd`.

use std::fs::{self, File, OpenOptions};
use std::io::{Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

const OURS: &str = env!("CARGO_BIN_EXE_systole");
const DEBIANS: &str = "/usr/sbin/sbd";
const DISK_BYTES: u64 = 1 << 20;

fn ours(arguments: &str) -> Command {
    let mut command = Command::new(OURS);
    command.arg("sbd").args(arguments.split_whitespace()).env_remove("SBD_DEVICE");
    command
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn make_disk(folder: &Path, name: &str) -> PathBuf {
    let path = folder.join(name);
    File::create(&path).unwrap().set_len(DISK_BYTES).unwrap();
    path
}

/// A file as a block device, until it is dropped.
struct Device(String);

impl Device {
    fn of(file: &Path) -> Device {
        let output = Command::new("losetup").args(["--find", "--show"]).arg(file).output().unwrap();
        assert!(output.status.success(), "losetup: {}", text(&output.stderr));
        Device(text(&output.stdout).trim().to_owned())
    }
}

impl Drop for Device {
    fn drop(&mut self) {
        let _ = Command::new("losetup").args(["--detach", &self.0]).status();
    }
}

#[test]
fn debians_sbd_and_ours_share_a_disk() {
    if !(dev_support::installed(DEBIANS, "sbd") && dev_support::is_root()) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let (ours_file, theirs_file) = (make_disk(folder.path(), "ours"), make_disk(folder.path(), "theirs"));
    let (ours_disk, theirs_disk) = (Device::of(&ours_file), Device::of(&theirs_file));
    let theirs = |arguments: &str| {
        let mut command = Command::new(DEBIANS);
        command.args(arguments.split_whitespace()).env_remove("SBD_DEVICE");
        command
    };
    const TIMES: &str = "-1 3 -2 1 -3 1 -4 1";
    let without_id = |output: Output| {
        assert!(output.status.success(), "{}", text(&output.stderr));
        let out = text(&output.stdout);
        let id = out.split("uuid: ").nth(1).and_then(|rest| rest.split(')').next()).unwrap().to_owned();
        // Which descriptor it is depends on what else is open, such as the system's log.
        let out = out.replace("device 4", "device 3");
        out.replace(&id, "ID").replace(&ours_disk.0, "DISK").replace(&theirs_disk.0, "DISK")
    };
    let made_by_ours = without_id(ours(&format!("-d {} {TIMES} create", ours_disk.0)).output().unwrap());
    let made_by_theirs =
        without_id(theirs(&format!("-d {} {TIMES} create", theirs_disk.0)).output().unwrap());
    assert_eq!(made_by_ours, made_by_theirs);

    // Each goes on with the disk that the other has made.
    for (disk, first, second) in [
        (&ours_disk, &theirs as &dyn Fn(&str) -> Command, &ours as &dyn Fn(&str) -> Command),
        (&theirs_disk, &ours, &theirs),
    ] {
        let same = |arguments: &str| {
            let arguments = format!("-d {} {arguments}", disk.0);
            let outputs = [ours(&arguments), theirs(&arguments)].map(|mut command| command.output().unwrap());
            assert_eq!(text(&outputs[0].stdout), text(&outputs[1].stdout), "{arguments}");
            assert_eq!(outputs[0].status.code(), outputs[1].status.code(), "{arguments}");
            text(&outputs[0].stdout)
        };
        let run = |by: &dyn Fn(&str) -> Command, arguments: &str| {
            let output = by(&format!("-d {} {arguments}", disk.0)).output().unwrap();
            assert!(output.status.success(), "{arguments}: {}", text(&output.stderr));
            text(&output.stdout)
        };
        assert!(same("dump").contains("Timeout (msgwait)  : 1\n"));
        assert_eq!(same("list"), "");
        let told = [run(first, "allocate n1"), run(second, "allocate n2")];
        assert_eq!(told[0].replace("n1", "n2").replace("slot 0", "slot 1"), told[1]);
        assert_eq!(same("list"), "0\tn1\tclear\t\n1\tn2\tclear\t\n");
        run(second, "-n n2 message N1 test");
        run(first, "-n n1 message n2 off");
        assert_eq!(same("list"), "0\tn1\ttest\tn2\n1\tn2\toff\tn1\n");
        // Having a slot, nobody gets another.
        assert_eq!(same("allocate N2").lines().count(), 2);
        assert_eq!(same("dump extra"), same("dump"), "as fence_sbd calls it");
    }
    // To the byte, but for the id.
    let [mut ours_bytes, mut theirs_bytes] = [ours_file, theirs_file].map(|file| fs::read(file).unwrap());
    for bytes in [&mut ours_bytes, &mut theirs_bytes] {
        bytes[33..49].fill(0);
    }
    assert!(ours_bytes == theirs_bytes, "the disks differ");
}

#[test]
fn wrong_disks_are_named_and_left_alone() {
    let folder = tempfile::tempdir().unwrap();
    let disk = make_disk(folder.path(), "disk");
    let complaint = |arguments: &str| {
        let output = ours(&format!("-d {} {arguments}", disk.display())).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{arguments}");
        text(&output.stderr)
    };
    let blank = complaint("dump");
    assert!(
        blank.contains("no SBD header: the device is not initialized, or initialization was interrupted (run: sbd -d DEVICE create)") && blank.contains("NOT dumped"),
        "{blank}"
    );
    fs::write(&disk, "hsqs, a file system").unwrap();
    assert!(complaint("list").contains("sector 0: "), "shorter than a sector");
    File::options().write(true).open(&disk).unwrap().set_len(DISK_BYTES).unwrap();
    assert!(complaint("list").contains("expected a header that begins with 'SBD_SBD_', found 'hsqs, a '"));
    assert!(fs::read(&disk).unwrap().starts_with(b"hsqs"));

    assert!(ours(&format!("-d {} create", disk.display())).output().unwrap().status.success());
    let mut file = OpenOptions::new().write(true).open(&disk).unwrap();
    file.seek(SeekFrom::Start(512 * 5)).unwrap();
    file.write_all(b"some log of somebody else's").unwrap();
    assert!(complaint("list").contains("sector 5 is corrupt: the device was overwritten"));
    assert!(complaint("message n1 reset").contains("sector 5 is corrupt"));
    file.set_len(4096).unwrap();
    assert!(complaint("create").contains("has 4096 bytes, expected 261632 at least"));
    fs::remove_file(&disk).unwrap();
    assert!(complaint("dump").contains("No such file"));
    assert!(complaint("message n1 dance").contains("'dance' is not a message type: reset, off"));

    let nothing = ours("list").env("SYSTOLE_ROOT", folder.path()).output().unwrap();
    assert!(text(&nothing.stderr).contains("option -d, or set SBD_DEVICE in /etc/default/sbd"));
    // What is only written in a file is not enough to lose a disk.
    fs::create_dir_all(folder.path().join("etc/default")).unwrap();
    fs::write(folder.path().join("etc/default/sbd"), format!("SBD_DEVICE={}\n", disk.display())).unwrap();
    let refused = ours("create").env("SYSTOLE_ROOT", folder.path()).output().unwrap();
    assert!(text(&refused.stderr).contains("option -d is required"), "{}", text(&refused.stderr));
}

/// A node that watches disks.
struct Node {
    folder: TempDir,
    disks: Vec<PathBuf>,
}

impl Node {
    fn new(disks: usize) -> Node {
        let folder = tempfile::tempdir().unwrap();
        let disks: Vec<PathBuf> =
            (0..disks).map(|disk| make_disk(folder.path(), &format!("disk{disk}"))).collect();
        let node = Node { folder, disks };
        assert!(node.command("-1 3 -2 0 -4 3", "create").output().unwrap().status.success());
        fs::write(node.folder.path().join("watchdog"), "").unwrap();
        node
    }

    fn command(&self, options: &str, command: &str) -> Command {
        let disks: String = self.disks.iter().map(|disk| format!("-d {} ", disk.display())).collect();
        let mut ours = ours(&format!("{disks} -n n1 {options} {command}"));
        ours.env("SYSTOLE_ROOT", self.folder.path());
        ours
    }

    /// Returns when it watches, or not.
    fn watch(&self, options: &str) -> Output {
        let watchdog = self.folder.path().join("watchdog");
        let mut command = self.command(&format!("-R -T -I 1 -w {} {options}", watchdog.display()), "watch");
        command.env("SBD_PACEMAKER", "no").env("SBD_SYNC_RESOURCE_STARTUP", "no").output().unwrap()
    }

    fn pid(&self) -> Option<nix::unistd::Pid> {
        let file = fs::read_to_string(self.folder.path().join("run/crm/sbd.pid")).ok()?;
        file.trim().parse().ok().map(nix::unistd::Pid::from_raw)
    }

    /// The letter by which the machine would have ended, if it does within this time.
    fn end(&self, seconds: u64) -> Option<String> {
        let until = Instant::now() + Duration::from_secs(seconds);
        while Instant::now() < until {
            if let Ok(letter) = fs::read_to_string(self.folder.path().join("sysrq-trigger"))
                && !letter.is_empty()
            {
                return Some(letter.trim().to_owned());
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        None
    }

    fn fed(&self) -> Vec<u8> {
        fs::read(self.folder.path().join("watchdog")).unwrap()
    }

    fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("var/log/pacemaker/pacemaker.log")).unwrap_or_default()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some(pid) = self.pid() {
            let _ = nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGTERM);
        }
    }
}

#[test]
fn a_node_does_what_its_slot_says() {
    let node = Node::new(1);
    let started = node.watch("");
    assert!(started.status.success(), "{}{}", text(&started.stderr), node.log());
    assert!(node.command("", "ping n1").status().unwrap().success());
    let fed = node.fed().len();
    std::thread::sleep(Duration::from_millis(2500));
    assert!(node.fed().len() > fed && node.fed().iter().all(|byte| *byte == 0), "it is fed all the time");
    assert!(!node.watch("").status.success(), "one is enough");
    assert_eq!(node.end(0), None);
    assert!(node.command("", "message n1 off").status().unwrap().success());
    assert_eq!(node.end(5).as_deref(), Some("o"), "{}", node.log());
    assert!(!node.fed().ends_with(b"V"), "the watchdog has to see to the end");

    // It has been fenced, and somebody wants to look at it first.
    fs::remove_file(node.folder.path().join("sysrq-trigger")).unwrap();
    fs::write(node.folder.path().join("watchdog"), "").unwrap();
    let refused = node.watch("-S 1");
    assert!(
        !refused.status.success() && text(&refused.stderr).contains("this node was fenced"),
        "{refused:?}"
    );
    assert!(node.command("", "message n1 clear").status().unwrap().success());
    assert!(node.watch("-S 1").status.success(), "{}", node.log());
    let pid = node.pid().unwrap();
    nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGTERM).unwrap();
    let until = Instant::now() + Duration::from_secs(10);
    while node.pid().is_some() {
        assert!(Instant::now() < until, "it does not stop");
        std::thread::sleep(Duration::from_millis(50));
    }
    assert!(node.fed().ends_with(b"V"), "the watchdog is off");
    assert_eq!(node.end(3), None, "who is told to stop stops, and that is all");
}

#[test]
fn a_node_lives_as_long_as_most_disks() {
    let node = Node::new(3);
    assert!(node.watch("").status.success(), "{}", node.log());
    fs::remove_file(&node.disks[1]).unwrap();
    File::options().write(true).open(&node.disks[0]).unwrap().set_len(0).unwrap();
    fs::write(&node.disks[1], "").unwrap();
    // The second is still open where it was, and watched.
    assert_eq!(node.end(9), None, "{}", node.log());
    File::options().write(true).open(&node.disks[2]).unwrap().set_len(0).unwrap();
    assert_eq!(node.end(15).as_deref(), Some("b"), "{}", node.log());
}

#[test]
fn whoever_kills_the_inquisitor_ends_the_machine() {
    let node = Node::new(1);
    assert!(node.watch("-r noflush,reboot").status.success(), "{}", node.log());
    nix::sys::signal::kill(node.pid().unwrap(), nix::sys::signal::Signal::SIGKILL).unwrap();
    assert_eq!(node.end(5).as_deref(), Some("b"), "{}", node.log());
}

#[test]
fn the_fence_agent_needs_most_disks() {
    let node = Node::new(3);
    let agent = |action: &str| {
        let disks: Vec<String> = node.disks.iter().map(|disk| disk.display().to_string()).collect();
        let options = format!("action={action}\nplug=N1\ndevices={}\n", disks.join(","));
        let mut command = Command::new(OURS);
        command.arg("fence_disks").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        child.stdin.take().unwrap().write_all(options.as_bytes()).unwrap();
        let output = child.wait_with_output().unwrap();
        (output.status.code(), text(&output.stdout) + &text(&output.stderr))
    };
    assert!(agent("status").1.contains("SBD has not run on that node yet"));
    assert!(node.watch("").status.success(), "{}", node.log());
    assert_eq!(agent("list"), (Some(0), "n1,\n".to_owned()));
    assert_eq!(agent("status").0, Some(0));
    let lose = |disk: usize| File::options().write(true).open(&node.disks[disk]).unwrap().set_len(0).unwrap();
    lose(0);
    assert_eq!(agent("monitor").0, Some(0));
    assert_eq!(agent("reboot"), (Some(0), String::new()));
    assert_eq!(node.end(3).as_deref(), Some("b"), "{}", node.log());
    assert_eq!(agent("status").0, Some(2), "it is off until it watches again");
    lose(1);
    let (code, said) = agent("off");
    assert!(code == Some(1) && said.contains("succeeded on 1 of 3 disks: expected more than half"), "{said}");
    assert!(agent("metadata").1.contains("<action name=\"reboot\"/>"));
}

/// A node that answers a test clears its slot, though something else may have been written there since it was read.
#[test]
fn a_message_that_is_overwritten_is_written_again() {
    let node = Node::new(1);
    assert!(node.command("", "allocate n1").output().unwrap().status.success());
    let mut sender = node.command("", "message n1 reset").spawn().unwrap();
    let mailbox = || fs::read(&node.disks[0]).unwrap()[1024];
    let until = Instant::now() + Duration::from_secs(10);
    while mailbox() != 2 {
        assert!(Instant::now() < until, "nothing is written");
        std::thread::sleep(Duration::from_millis(5));
    }
    let mut disk = OpenOptions::new().write(true).open(&node.disks[0]).unwrap();
    disk.seek(SeekFrom::Start(1024)).unwrap();
    disk.write_all(&[0; 512]).unwrap();
    drop(disk);
    assert!(sender.wait().unwrap().success());
    assert_eq!(mailbox(), 2, "the node has not read it yet");
}

#[test]
fn no_worker_outlives_its_message() {
    let node = Node::new(3);
    let slow = node.disks[2].display().to_string();
    assert!(ours(&format!("-d {slow} -2 0 -4 200 create")).output().unwrap().status.success());
    for command in ["allocate n1", "message n1 reset"] {
        assert!(node.command("", command).output().unwrap().status.success());
    }
    let uses_disk = |process: fs::DirEntry| {
        fs::read(process.path().join("cmdline")).is_ok_and(|line| text(&line).contains(&slow))
    };
    let are_gone = || Ok((!fs::read_dir("/proc")?.flatten().any(uses_disk)).then_some(()));
    demo::cluster::wait_for("the end of all workers", Duration::from_secs(60), are_gone).unwrap();
}
