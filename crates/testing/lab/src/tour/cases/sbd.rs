// SPDX-License-Identifier: GPL-2.0-or-later
//! Fencing without a power switch: by disks that all machines share, and by their watchdogs. Each case sets SBD up on all machines,
//! starts them anew with it, and takes it away again.

use super::{Case, FENCED, SOON};
use crate::request::Request;
use crate::tour::stage::Stage;
use anyhow::{Context as _, Result, ensure};
use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

/// Whose SBD watches.
#[derive(Clone, Copy)]
enum Sbd {
    /// That of the stack which is toured.
    Own,
    /// Debian's, whatever the stack.
    Debians,
}

pub fn cases() -> Vec<Case> {
    vec![
        Case::new("sbd-disk", "by a shared disk: a machine that is cut off, one that has frozen", |stage| {
            with(stage, Sbd::Own, 1, |stage, _| {
                cut_off(stage)?;
                freeze(stage)
            })
        }),
        Case::new(
            "sbd-three-disks",
            "by three disks, of which one dies: a machine that is cut off",
            |stage| {
                with(stage, Sbd::Own, 3, |stage, disks| {
                    disks.first().context("no disk")?.wipe()?;
                    // Longer than any watchdog waits.
                    std::thread::sleep(Duration::from_secs(12));
                    ensure!(stage.is_online(), "a machine has died of one disk of three");
                    cut_off(stage)
                })
            },
        ),
        Case::new("sbd-diskless", "by watchdogs alone: a machine that is cut off", |stage| {
            with(stage, Sbd::Own, 0, |stage, _| cut_off(stage))
        }),
        Case::new("sbd-of-debian", "by a shared disk, with Debian's sbd beside this stack", |stage| {
            with(stage, Sbd::Debians, 1, |stage, _| cut_off(stage))
        }),
    ]
}

/// A disk that all machines see: a file as a block device.
pub struct Disk {
    file: PathBuf,
    device: String,
}

impl Disk {
    pub fn make(stage: &Stage, number: usize) -> Result<Disk> {
        let file = stage.shared.join(format!("sbd{number}"));
        File::create(&file)?.set_len(1 << 20)?;
        let output = Command::new("losetup").args(["--find", "--show"]).arg(&file).output()?;
        ensure!(output.status.success(), "losetup: {}", String::from_utf8_lossy(&output.stderr));
        Ok(Disk { file, device: String::from_utf8(output.stdout)?.trim_end().to_owned() })
    }

    pub fn number(&self) -> Result<String> {
        let device = std::fs::metadata(&self.device)?.rdev();
        Ok(format!("{}:{}", nix::sys::stat::major(device), nix::sys::stat::minor(device)))
    }

    /// What was on it is gone.
    fn wipe(&self) -> Result<()> {
        std::fs::write(&self.device, vec![0; 1 << 20]).with_context(|| self.device.clone())
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // Whoever has it open keeps it until then.
        let _ = Command::new("losetup").arg("--detach").arg(&self.device).status();
        let _ = std::fs::remove_file(&self.file);
    }
}

/// Runs something in a cluster whose nodes are fenced by so many disks, or none.
fn with(
    stage: &mut Stage,
    sbd: Sbd,
    count: usize,
    run: impl Fn(&mut Stage, &[Disk]) -> Result<()>,
) -> Result<()> {
    let disks: Vec<Disk> = (0..count).map(|number| Disk::make(stage, number)).collect::<Result<_>>()?;
    let names: Vec<String> = (0..count).map(|number| format!("/dev/sbd{number}")).collect();
    let mut nodes = String::new();
    for (name, disk) in names.iter().zip(&disks) {
        nodes += &format!("b {name} 0600 root root - {}\n", disk.number()?);
    }
    let own = matches!(sbd, Sbd::Own);
    let settings = format!(
        "nodes='{nodes}'\ndisks='{}'\nown={}\nwatchdog=5\ndebian_delay=yes\n{}",
        names.join(";"),
        u8::from(own),
        include_str!("sbd/arm.sh")
    );
    for node in stage.members().to_vec() {
        stage.run(&node, &settings)?;
    }
    let first = stage.members().first().cloned().context("no machine")?;
    if count > 0 {
        let devices: String = names.iter().map(|name| format!(" -d {name}")).collect();
        stage.run(&first, &format!("$(cat /run/sbd-program){devices} -1 5 -2 1 -4 10 create"))?;
    }
    start_anew(stage)?;
    stage.run(&first, &format!("disks='{}'\n{}", names.join(","), include_str!("sbd/configure.sh")))?;
    stage.come_to_rest()?;
    stage.look()?.take_outage();
    run(stage, &disks)?;
    stage.come_to_rest()?;
    stage.run(&first, include_str!("sbd/forget.sh"))?;
    for node in stage.members().to_vec() {
        stage.run(&node, include_str!("sbd/disarm.sh"))?;
    }
    start_anew(stage)
}

/// SBD comes and goes with the machine.
fn start_anew(stage: &mut Stage) -> Result<()> {
    for node in stage.members().to_vec() {
        stage.ask(&Request::Crash(node))?;
    }
    for node in stage.members().to_vec() {
        stage.ask(&Request::Boot(node))?;
    }
    stage.come_to_rest()
}

/// Others can tell it only by the disk, or not at all.
fn cut_off(stage: &mut Stage) -> Result<()> {
    let owner = stage.owner()?;
    let before = stage.look()?.losses(&owner);
    stage.ask(&Request::Cut(owner.clone()))?;
    stage.until_fenced(&owner, before)?;
    until_elsewhere(stage, &owner)?;
    stage.ask(&Request::Heal)?;
    stage.come_to_rest()
}

/// Nothing of it runs any more, and then everything would go on where it was, while the site is elsewhere: its watchdog sees to it
/// that it does not.
fn freeze(stage: &mut Stage) -> Result<()> {
    let owner = stage.owner()?;
    let before = stage.look()?.losses(&owner);
    stage.run(&owner, "setsid sh -c 'sleep 1; kill -STOP -1' > /dev/null 2>&1 < /dev/null &")?;
    stage.until_fenced(&owner, before)?;
    until_elsewhere(stage, &owner)
}

fn until_elsewhere(stage: &mut Stage, owner: &str) -> Result<()> {
    stage.until("the site runs elsewhere", FENCED + SOON, |judge| {
        judge.runs("web").first().is_some_and(|node| *node != owner)
    })
}
