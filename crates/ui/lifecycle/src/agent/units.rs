// SPDX-License-Identifier: GPL-2.0-or-later
//! Installs, starts, stops and retires a node.

use super::Fault;
use super::files::{self, DEVICE_CERTIFICATES, SECRETS};
use super::programs::{run, succeeds};
use crate::decide::keys::next_key_file;
use crate::decide::plan::RELOAD_HINT;
use crate::decide::request::{FILE_BYTES_MAX, FORMER, File};
use corosync_conf::{FILE, KEY_FILE};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

pub const QUORUM_DEVICE: &str = "corosync-qdevice";
/// Ours has the distribution's name as an alias, so it is disabled first.
const SBD_UNITS: [&str; 2] = ["systole-sbd", "sbd"];
/// Makes the distribution's unit run Systole's SBD. pcs and crmsh can enable only that unit.
const DROP_IN: &str = "/usr/lib/systemd/system/systole-sbd.conf";
const DROP_IN_FOLDER: &str = "/etc/systemd/system/sbd.service.d";
/// The folders of the package whose contents belong to one cluster.
const STATE_FOLDERS: [&str; 2] = ["/var/lib/pacemaker/cib", "/var/lib/pacemaker/history"];

pub fn exists(unit: &str) -> bool {
    succeeds(&["systemctl", "cat", &format!("{unit}.service")])
}

pub fn is_enabled(unit: &str) -> bool {
    run(&["systemctl", "is-enabled", unit]).is_ok_and(|state| state.trim() == "enabled")
}

pub fn is_sbd_enabled() -> bool {
    SBD_UNITS.into_iter().any(is_enabled)
}

fn systemctl(words: &[&str]) -> Result<(), Fault> {
    run(&[&["systemctl"], words].concat()).map(drop)
}

fn disable(units: &[&str]) -> Result<(), Fault> {
    units.iter().filter(|unit| is_enabled(unit)).try_for_each(|unit| systemctl(&["disable", unit]))
}

fn start(unit: &str) -> Result<(), Fault> {
    // Earlier failures may have used up the unit's starts. This fails for a unit that is not loaded, which has none.
    let _ = systemctl(&["reset-failed", unit]);
    systemctl(&["start", unit]).map_err(|mut fault| {
        let log = run(&[
            "journalctl",
            "--no-pager",
            "--lines=8",
            "--output=cat",
            "-u",
            unit,
            "-u",
            SBD_UNITS[0],
            "-u",
            SBD_UNITS[1],
        ]);
        fault.text = format!("{}\n{}", fault.text, log.unwrap_or_default().trim_end());
        fault
    })
}

pub fn reload() -> Result<(), Fault> {
    run(&["corosync-cfgtool", "-R"])
        .map(drop)
        .map_err(|fault| format!("{}\n{RELOAD_HINT}", fault.text).into())
}

pub fn start_corosync(has_quorum_device: bool) -> Result<(), Fault> {
    start("corosync")?;
    if has_quorum_device { start(QUORUM_DEVICE) } else { Ok(()) }
}

/// A node that is online is known to be enabled, since that comes first.
pub fn start_pacemaker(at_boot: bool) -> Result<(), Fault> {
    if at_boot {
        let device = succeeds(&["systemctl", "is-active", QUORUM_DEVICE]).then_some(QUORUM_DEVICE);
        systemctl(&[&["enable", "corosync", "pacemaker"], device.as_slice()].concat())?;
        run(&["sync", "--file-system", "/etc"])?;
    }
    start("pacemaker")
}

pub fn stop_pacemaker() -> Result<(), Fault> {
    systemctl(&["stop", "pacemaker"])
}

pub fn stop_corosync() -> Result<(), Fault> {
    disable(&["pacemaker", "corosync", QUORUM_DEVICE])?;
    halt()
}

/// SBD and the quorum device's daemon stop with Corosync.
pub fn halt() -> Result<(), Fault> {
    systemctl(&["stop", "pacemaker", "corosync"])
}

pub fn restart_without_sbd() -> Result<(), Fault> {
    let has_quorum_device = succeeds(&["systemctl", "is-active", QUORUM_DEVICE]);
    halt()?;
    disable(&SBD_UNITS)?;
    start_corosync(has_quorum_device)?;
    start("pacemaker")
}

pub fn install(shared: &[File], sbd: Option<&str>, conf: &str) -> Result<(), Fault> {
    let former = retire()?;
    shared.iter().try_for_each(files::write)?;
    if let Some(settings) = sbd {
        // The file stays until it is replaced, since it names the machine's watchdog for a repeated run.
        if Path::new(files::sbd_file()).exists() {
            put_aside(&["cp", "-p"], Path::new(files::sbd_file()), &former)?;
        }
        files::write(&File::of_root(files::sbd_file(), "root", 0o644, Some(settings.into())))?;
        enable_sbd()?;
    }
    run(&["sync", "--file-system", "/etc"])?;
    files::write_conf(conf)
}

fn enable_sbd() -> Result<(), Fault> {
    if !exists("sbd") {
        return systemctl(&["enable", "systole-sbd"]);
    }
    let text = files::read(DROP_IN, FILE_BYTES_MAX)?
        .ok_or_else(|| format!("{DROP_IN} is missing: install Systole's package"))?;
    files::write(&File::of_root(DROP_IN_FOLDER, "root", 0o755, None))?;
    files::write(&File::of_root(&format!("{DROP_IN_FOLDER}/systole-sbd.conf"), "root", 0o644, Some(text)))?;
    systemctl(&["daemon-reload"])?;
    systemctl(&["enable", "sbd"])
}

/// Moves what ties the machine to a cluster into a new folder, and returns that. Nothing is deleted.
pub fn retire() -> Result<PathBuf, Fault> {
    stop_corosync()?;
    disable(&SBD_UNITS)?;
    let next_key = next_key_file(&files::conf()?);
    let whole =
        [FILE, KEY_FILE, &next_key, files::REMOTE_KEY, SECRETS, DEVICE_CERTIFICATES].map(PathBuf::from);
    let contents =
        STATE_FOLDERS.iter().filter_map(|folder| std::fs::read_dir(folder).ok()).flatten().flatten();
    let paths = whole
        .into_iter()
        .chain([Path::new("/").join(model::witness::PACT_FILE)])
        .chain(contents.map(|it| it.path()));
    let folder = Path::new(FORMER).join(crate::fleet::now_ms().to_string());
    for path in Vec::from_iter(paths.filter(|path| path.exists())) {
        // The folders may be on different file systems.
        put_aside(&["mv"], &path, &folder)?;
    }
    Ok(folder)
}

/// Has a program move or copy a file to the same path below a folder.
fn put_aside(program: &[&str], path: &Path, folder: &Path) -> Result<(), Fault> {
    let target =
        folder.join(path.parent().and_then(|parent| parent.strip_prefix("/").ok()).unwrap_or(Path::new("")));
    // Other programs use the folder above ours.
    let made = std::fs::create_dir_all(FORMER)
        .and_then(|()| std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&target));
    made.map_err(|error| format!("cannot create {}: {error}", target.display()))?;
    run(&[program, &["--", &path.to_string_lossy(), &target.to_string_lossy()]].concat()).map(drop)
}
