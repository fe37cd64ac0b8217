// SPDX-License-Identifier: GPL-2.0-or-later
//! A machine: a systemd-nspawn container or a virtual machine, with a power state. It counts as off only once all its processes have exited.

use super::cgroup::Cgroup;
use super::network;
use super::volume::Volume;
use crate::request::Standstill;
use crate::root;
use crate::trace::Trace;
use crate::vm::Vm;
use anyhow::{Context, Result, ensure};
use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The timeouts of a power cut: for the whole machine to exit, and for its payload before systemd-nspawn is killed too.
const POWER_OFF_TIMEOUT: Duration = Duration::from_secs(20);
const PAYLOAD_KILL_TIMEOUT: Duration = Duration::from_millis(500);
/// systemd-nspawn's exit code when the machine requests a reboot.
const REBOOT: i32 = 133;

pub struct Hardware {
    pub name: String,
    pub files: PathBuf,
    /// The read-only layers of the root file system, uppermost first.
    pub layers: Vec<PathBuf>,
    /// Bind mounts from the host, as arguments of systemd-nspawn's `--bind`.
    pub binds: Vec<String>,
    pub group: Cgroup,
    /// `None` for a container.
    pub vm: Option<Vm>,
    pub volume: Option<Volume>,
}

pub struct Machine {
    hardware: Hardware,
    trace: Arc<Trace>,
    power: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    on: bool,
    /// The number of boots so far.
    boots: u32,
    /// The reason for the power cut; `None` if there was none since the last boot.
    why: Option<&'static str>,
    /// The machine's watchdog stands still.
    is_paused: bool,
    /// The machine must not boot again.
    retired: bool,
}

impl Hardware {
    fn root(&self) -> PathBuf {
        self.files.join("root")
    }

    /// Mounts the root file system and writes the per-machine files. Without a configuration, Corosync is masked.
    /// `shared` is the device number of the shared disk.
    pub fn install(&self, hosts: &str, corosync: Option<&String>, shared: Option<&str>) -> Result<()> {
        let [upper, work, root] = ["upper", "work", "root"].map(|name| self.files.join(name));
        for folder in [&upper, &work, &root] {
            std::fs::create_dir(folder)?;
        }
        root::overlay(&self.layers, &upper, &work, &root)?;
        std::fs::write(root.join("etc/hosts"), hosts)?;
        if let Some(number) = shared.filter(|_| !Vm::boots(&root)) {
            // A separate device node: a bind mount would be treated as a use of the disk, and be unmounted.
            let node = format!("b /dev/shared 0600 root root - {number}\n");
            std::fs::write(root.join("etc/tmpfiles.d/shared.conf"), node)?;
        }
        match corosync {
            Some(text) => std::fs::write(root.join("etc/corosync/corosync.conf"), text)?,
            None => {
                std::os::unix::fs::symlink("/dev/null", root.join("etc/systemd/system/corosync.service"))?
            }
        }
        Vm::install(&self.files, &root)
    }

    /// Moves /srv to a file system in the host's memory, which outlasts the machine's boots.
    pub fn separate_srv(&self, megabytes: u32) -> Result<()> {
        // After the mount, only the working directory leads to the old content.
        let script = r#"cd "$0"; mount -t tmpfs -o "size=$1m,mode=755" srv "$0"; cp -a . "$0""#;
        let (srv, size) = (self.root().join("srv"), megabytes.to_string());
        dev_support::check(Command::new("sh").args(["-ec", script]).arg(srv).arg(size))
    }

    fn start(&self) -> Result<Child> {
        self.group.renew()?;
        self.volume.as_ref().map_or(Ok(()), Volume::attach)?;
        // A power cut may have left the machine's bridge port behind.
        let _ = Command::new("ip")
            .args(["link", "delete", &network::port(&self.name)])
            .stderr(Stdio::null())
            .status();
        let console = File::options().create(true).append(true).open(self.files.join("console"))?;
        let mut command = Command::new("sh");
        command.args(["-c", r#"echo $$ > "$0"; exec "$@""#]).arg(self.group.path().join("cgroup.procs"));
        command.stdin(Stdio::null()).stdout(console.try_clone()?).stderr(console);
        if let Some(vm) = &self.vm {
            let tap = network::add_tap(&self.name)?;
            return command.args(vm.arguments(&self.root(), &tap)).spawn().context("cannot run QEMU");
        }
        command.args([
            "systemd-nspawn",
            "--quiet",
            "--boot",
            "--register=no",
            "--keep-unit",
            "--link-journal=no",
            "--console=read-only",
        ]);
        command
            // Docker gives each of its containers a keyring and a list of devices.
            .args([
                "--capability=all",
                "--system-call-filter=@keyring bpf",
                "--resolv-conf=off",
                "--timezone=off",
            ])
            .arg("--directory")
            .arg(self.root());
        command.arg(format!("--machine={}", self.name)).arg(format!("--network-bridge={}", network::BRIDGE));
        command.args(self.binds.iter().map(|bind| format!("--bind={bind}")));
        command.spawn().context("cannot run systemd-nspawn")
    }
}

impl Machine {
    pub fn new(hardware: Hardware, trace: Arc<Trace>) -> Machine {
        Machine { hardware, trace, power: Mutex::default(), changed: Condvar::new() }
    }

    pub fn name(&self) -> &str {
        &self.hardware.name
    }

    /// The host path of the machine's watchdog FIFO.
    pub fn watchdog(&self) -> PathBuf {
        self.hardware.files.join("watchdog")
    }

    /// The path of the machine's mount table; `None` while it is off or has only just been powered on.
    pub fn mounts(&self) -> Option<PathBuf> {
        let first = self.hardware.group.path().join("payload/init.scope/cgroup.procs");
        let first = std::fs::read_to_string(first).ok()?;
        Some(PathBuf::from(format!("/proc/{}/mountinfo", first.lines().next()?)))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.power.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn is_on(&self) -> bool {
        self.state().on
    }

    /// The number of boots so far; `None` while the machine is off.
    pub fn boots(&self) -> Option<u32> {
        Some(self.state()).filter(|state| state.on).map(|state| state.boots)
    }

    pub fn is_paused(&self) -> bool {
        self.state().is_paused
    }

    pub fn freeze(&self, standstill: Standstill) -> Result<()> {
        self.state().is_paused = standstill == Standstill::Pause;
        Ok(self.hardware.group.set_frozen(true)?)
    }

    pub fn thaw(&self) -> Result<()> {
        // The lock keeps a boot from replacing the cgroup meanwhile.
        let mut state = self.state();
        state.is_paused = false;
        Ok(self.hardware.group.set_frozen(false)?)
    }

    /// Powers the machine on, unless it is on or retired.
    pub fn boot(self: &Arc<Self>) -> Result<()> {
        // Wait for a power cut in progress to finish.
        let ending = |state: &mut State| state.on && state.why.is_some();
        let waited = self.changed.wait_timeout_while(self.state(), POWER_OFF_TIMEOUT, ending);
        let mut state = waited.unwrap_or_else(PoisonError::into_inner).0;
        if state.on || state.retired {
            return Ok(());
        }
        let mut child = self.hardware.start()?;
        self.trace.line(&[self.name(), "power", "on"]);
        *state = State { on: true, boots: state.boots + 1, ..State::default() };
        let machine = Arc::clone(self);
        let wait = move || machine.ended(child.wait());
        std::thread::Builder::new().name(self.name().to_owned()).spawn(wait)?;
        Ok(())
    }

    fn ended(self: &Arc<Self>, status: std::io::Result<ExitStatus>) {
        let mut state = self.state();
        (state.on, state.is_paused) = (false, false);
        let reboot = if self.hardware.vm.is_some() { 0 } else { REBOOT };
        let again = state.why.is_none() && status.is_ok_and(|status| status.code() == Some(reboot));
        // QEMU exits alike at every reset, and no suite reboots a virtual machine except by SBD or its watchdog.
        let own = if again && self.hardware.vm.is_some() { "watchdog" } else { "itself" };
        self.trace.line(&[self.name(), "power", "off", state.why.unwrap_or(own)]);
        self.changed.notify_all();
        drop(state);
        if again && let Err(error) = self.boot() {
            eprintln!("{}: {error:#}", self.name());
        }
    }

    /// Power-cycles the machine, unless boot number `boots` has ended or is ending. A power cut also stops the feeding
    /// of the watchdog, which must not cause a reset.
    pub fn reset(self: &Arc<Self>, why: &'static str, boots: u32) -> Result<()> {
        let is_ending = |state: &State| !state.on || state.boots != boots || state.why.is_some();
        if is_ending(&self.state()) {
            return Ok(());
        }
        self.off(why)?;
        self.boot()
    }

    /// Cuts the power, and waits until all processes have exited.
    pub fn off(&self, why: &'static str) -> Result<()> {
        let mut state = self.state();
        let boots = state.boots;
        state.why = Some(why);
        let inside = self.hardware.group.below("payload");
        for (group, limit) in [(&inside, PAYLOAD_KILL_TIMEOUT), (&self.hardware.group, POWER_OFF_TIMEOUT)] {
            if !state.on || state.boots != boots {
                break;
            }
            // A machine that has only just been powered on has no payload cgroup yet.
            if group.kill().is_ok() {
                self.hardware.volume.as_ref().map_or(Ok(()), Volume::release_writers)?;
                let same = |state: &mut State| state.on && state.boots == boots;
                state = self
                    .changed
                    .wait_timeout_while(state, limit, same)
                    .unwrap_or_else(PoisonError::into_inner)
                    .0;
            }
        }
        ensure!(
            !state.on || state.boots != boots,
            "{} is still running after its power was cut",
            self.name()
        );
        Ok(())
    }

    /// Powers the machine off permanently, removes its cgroup and unmounts its root.
    pub fn retire(&self) {
        self.state().retired = true;
        if let Err(error) = self.off("down") {
            eprintln!("{error:#}");
        }
        let _ = self.hardware.group.remove();
        let _ = root::unmount(&self.hardware.root());
    }
}
