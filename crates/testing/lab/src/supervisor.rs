// SPDX-License-Identifier: GPL-2.0-or-later
//! The supervisor process, which sets up and tears down a lab's machines, network, shared disk and watchdogs, and
//! serves requests.
//!
//! It is process 1 of its own PID, mount and network namespaces. However it exits, the kernel removes the machines,
//! their mounts and their network.

mod cgroup;
mod client;
mod disk;
mod machine;
mod mounts;
mod network;
mod requests;
mod switch;
mod volume;
mod watchdog;

use super::paths::{INSIDE, LabPaths};
use super::setup::Setup;
use super::trace::Trace;
use super::{image, names, root, subprocess};
use crate::vm::{self, Vm};
use anyhow::{Context, Result, bail};
use cgroup::Cgroup;
use disk::Disk;
use machine::{Hardware, Machine};
use network::Network;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::os::unix::net::UnixListener;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use switch::Switch;
use volume::Volume;

/// The line printed on stdout once the lab has started.
pub const READY: &str = "ready";

const READ_TIMEOUT: Duration = Duration::from_secs(5);

struct Supervisor {
    paths: LabPaths,
    machines: Vec<Arc<Machine>>,
    network: Network,
    switch: Switch,
    group: Cgroup,
    trace: Arc<Trace>,
    _disk: Option<Disk>,
    _images: image::InUse,
}

/// Starts the lab, prints [`READY`], and serves requests until shutdown.
pub fn run(paths: &LabPaths, setup: &Setup) -> Result<()> {
    let supervisor = Arc::new(Supervisor::start(paths, setup)?);
    let listener = UnixListener::bind(paths.socket())?;
    let last = Arc::clone(&supervisor);
    subprocess::on_parent_exit(move || last.end())?;
    let (by_network, other) = (TcpListener::bind(vm::SWITCH)?, Arc::clone(&supervisor));
    std::thread::Builder::new().name("switch".into()).spawn(move || {
        serve(
            &other,
            by_network.incoming().flatten().filter(|it| it.set_read_timeout(Some(READ_TIMEOUT)).is_ok()),
        )
    })?;
    println!("{READY}");
    serve(
        &supervisor,
        listener.incoming().flatten().filter(|it| it.set_read_timeout(Some(READ_TIMEOUT)).is_ok()),
    )
}

fn serve(
    supervisor: &Arc<Supervisor>,
    streams: impl Iterator<Item = impl Read + Write + Send + 'static>,
) -> Result<()> {
    for stream in streams {
        // Fencing is slow, and must not block other requests.
        let supervisor = Arc::clone(supervisor);
        std::thread::Builder::new().name("request".into()).spawn(move || supervisor.answer(stream))?;
    }
    Ok(())
}

impl Supervisor {
    fn start(paths: &LabPaths, setup: &Setup) -> Result<Supervisor> {
        setup.verify()?;
        let images = image::use_all(paths, &setup.images)?;
        std::fs::create_dir_all(paths.shared())?;
        let trace = Arc::new(Trace::open(&paths.trace())?);
        // Keep run-time files apart from the host's.
        dev_support::check(Command::new("mount").args(["-t", "tmpfs", "tmpfs", "/run"]))?;
        let group = Cgroup::make(&paths.control_group()?)?;
        let network = Network::make()?;
        let disk = setup.disk.map(|megabytes| Disk::make(&paths.disk(), megabytes)).transpose()?;
        let machines = install(paths, setup, &group, disk.as_ref().map(Disk::number), &trace)?;
        if let Some(disk) = &disk {
            mounts::watch(disk.number().to_owned(), machines.clone(), Arc::clone(&trace))?;
        }
        for machine in &machines {
            machine.boot()?;
            watchdog::watch(machine, Duration::from_secs(setup.watchdog.into()))?;
        }
        let (paths, switch) = (paths.clone(), Switch::default());
        Ok(Supervisor { paths, machines, network, switch, group, trace, _disk: disk, _images: images })
    }

    fn machine(&self, node: &str) -> Result<&Arc<Machine>> {
        let Some(machine) = self.machines.iter().find(|machine| machine.name() == node) else {
            bail!("there is no {node} in this lab");
        };
        Ok(machine)
    }

    /// Stops all machines, removes the lab's files, and exits.
    fn end(&self) -> ! {
        std::thread::scope(|scope| {
            for machine in &self.machines {
                scope.spawn(|| machine.retire());
            }
        });
        let removed = self.group.remove().and_then(|()| root::remove(&self.paths.lab()));
        if let Err(error) = removed {
            eprintln!("{error:#}");
        }
        std::process::exit(0)
    }
}

/// Creates the machines of a setup, powered off.
fn install(
    paths: &LabPaths,
    setup: &Setup,
    group: &Cgroup,
    disk: Option<&str>,
    trace: &Arc<Trace>,
) -> Result<Vec<Arc<Machine>>> {
    let corosync = match &setup.corosync {
        Some(file) => {
            std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?
        }
        None => setup.corosync_conf(),
    };
    let install = |(number, image): (usize, &String)| {
        let name = names::node(number);
        let files = paths.machine(&name);
        std::fs::create_dir_all(&files)?;
        let dog = watchdog::make(&files.join("watchdog"))?;
        let shared = paths.shared();
        let binds = [(&shared, INSIDE), (&dog, "/dev/watchdog")];
        let binds = binds.iter().map(|(from, to)| format!("{}:{to}", from.display())).collect();
        let layers = image::layers(paths, image);
        let mut hardware =
            Hardware { vm: None, volume: None, layers, binds, group: group.below(&name), files, name };
        hardware.install(&setup.hosts(), (number <= setup.members()).then_some(&corosync), disk)?;
        setup.srv.map_or(Ok(()), |megabytes| hardware.separate_srv(megabytes))?;
        let volume = setup.volume.as_ref().filter(|_| number <= setup.members());
        hardware.volume = volume.map(|folder| Volume::make(&hardware.files, folder)).transpose()?;
        hardware.vm = Vm::of(paths, &hardware.name);
        Ok(Arc::new(Machine::new(hardware, Arc::clone(trace))))
    };
    (1..).zip(&setup.images).map(install).collect()
}
