// SPDX-License-Identifier: GPL-2.0-or-later
//! The client side of a lab: starts and stops it, sends requests, and runs programs in its machines.

use super::paths::LabPaths;
use super::request::Request;
use super::setup::Setup;
use super::supervisor::READY;
use super::{image, root, subprocess};
use crate::vm::Vm;
use anyhow::{Context, Result, bail, ensure};
use nix::sys::socket::{getsockopt, sockopt::PeerCredentials};
use std::fs::File;
use std::io::{BufRead as _, BufReader, ErrorKind, Write as _};
use std::ops::Deref;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// The timeout of a request. Stopping many machines takes longest.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The files of the shared directory that are evidence: the trace, the commands' output, a generated configuration, and
/// a client's acknowledgements.
const EVIDENCE: [&str; 4] = ["trace", "output", "configuration.xml", "acknowledged"];
/// The possible mount points of the host's cgroup v2 hierarchy.
const HIERARCHIES: [&str; 2] = ["/sys/fs/cgroup/unified", "/sys/fs/cgroup"];

#[derive(Clone)]
pub struct Lab(LabPaths);

/// A guard that stops the lab when it is dropped or the process exits, unless it is detached.
pub struct LabGuard {
    lab: Lab,
    supervisor: Option<Child>,
}

impl Lab {
    pub fn new(paths: LabPaths) -> Lab {
        Lab(paths)
    }

    /// Boots the machines of a setup.
    pub fn up(&self, setup: &Setup) -> Result<LabGuard> {
        setup.verify()?;
        drop(image::use_all(&self.0, &setup.images)?);
        ensure!(
            UnixStream::connect(self.0.socket()).is_err(),
            "this lab is already running: cargo xtask lab --name {} down",
            self.0.name()
        );
        // A lab that was killed leaves its files behind.
        root::remove(&self.0.lab())?;
        std::fs::create_dir_all(self.0.lab())?;
        let log = self.0.lab().join("log");
        let mut arguments = self.0.arguments("keep");
        arguments.extend(setup.arguments());
        let mut command = subprocess::reexec(&["--net"], &arguments)?;
        let mut supervisor = command.stdout(Stdio::piped()).stderr(File::create(&log)?).spawn()?;
        let mut line = String::new();
        BufReader::new(supervisor.stdout.take().context("the lab's supervisor has no stdout")?)
            .read_line(&mut line)?;
        if line.trim_end() != READY {
            let _ = supervisor.wait();
            bail!("the lab failed to start: {}", std::fs::read_to_string(log).unwrap_or_default().trim_end());
        }
        Ok(LabGuard { lab: self.clone(), supervisor: Some(supervisor) })
    }

    /// Sends a request, waits until it has been carried out, and returns the text of the reply.
    pub fn ask(&self, request: &Request) -> Result<String> {
        let mut stream = UnixStream::connect(self.0.socket()).with_context(|| self.not_running())?;
        stream.set_read_timeout(Some(REQUEST_TIMEOUT))?;
        writeln!(stream, "{request}")?;
        let mut answer = String::new();
        BufReader::new(stream).read_line(&mut answer)?;
        match answer.trim_end().split_once(' ').unwrap_or((answer.trim_end(), "")) {
            ("ok", text) => Ok(text.to_owned()),
            ("error", text) => bail!("{text}"),
            _ => bail!("the lab exited without replying to '{request}'"),
        }
    }

    /// Returns an `nsenter` command for a machine. The caller appends the program and its arguments.
    pub fn inside(&self, node: &str) -> Result<Command> {
        let first = self.first_process(node)?;
        if let Some(vm) = Vm::of(&self.0, node) {
            return Ok(vm.inside(&first));
        }
        let mut command = Command::new("nsenter");
        command.args([
            "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--root", "--wd", "--target", &first,
        ]);
        let terminal = std::env::var("TERM").unwrap_or_else(|_| "dumb".to_owned());
        command.args(["env", "--ignore-environment", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root"]);
        command.args(["LC_ALL=C.UTF-8", &format!("TERM={terminal}")]);
        Ok(command)
    }

    /// Like [`Lab::inside`], for the namespaces of the supervisor, which have the bridge and the machines' disks.
    pub fn outside(&self) -> Result<Command> {
        let socket = UnixStream::connect(self.0.socket()).with_context(|| self.not_running())?;
        let supervisor = getsockopt(&socket, PeerCredentials)?.pid().to_string();
        let mut command = Command::new("nsenter");
        command.args(["--mount", "--pid", "--net", "--target", &supervisor]);
        Ok(command)
    }

    /// Runs a shell script on a machine, and returns its stdout. Fails on a non-zero exit status or a timeout.
    pub fn run(&self, limit: Duration, node: &str, script: &str) -> Result<String> {
        let mut command = self.inside(node)?;
        command.args(["timeout", "--kill-after=1", &limit.as_secs().to_string(), "sh", "-ec", script]);
        let output = command.stdin(Stdio::null()).output()?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{node}: {script}: {}: {}", output.status, error.trim_end());
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Saves the trace, the journals and the CIB in a directory.
    pub fn keep_evidence(&self, folder: &Path) -> Result<()> {
        for name in EVIDENCE.iter().filter(|name| self.0.shared().join(name).exists()) {
            std::fs::copy(self.0.shared().join(name), folder.join(name))?;
        }
        let nodes = self.nodes()?;
        for node in &nodes {
            let (mut command, file) =
                (self.journal(node), File::create(folder.join(format!("{node}.journal")))?);
            command
                .args(["--no-pager", "--output=short-precise"])
                .stdout(file)
                .stderr(Stdio::null())
                .status()?;
        }
        // Some machines may be off or outside the cluster.
        let cib = nodes.iter().find_map(|node| self.run(REQUEST_TIMEOUT, node, "cibadmin -Q").ok());
        Ok(std::fs::write(folder.join("cib.xml"), cib.unwrap_or_default())?)
    }

    /// Returns the host path of a running machine's root directory, with the machine's mounts.
    pub fn root(&self, node: &str) -> Result<PathBuf> {
        Ok(PathBuf::from(format!("/proc/{}/root", self.first_process(node)?)))
    }

    /// Stops the emulator of a virtual machine, and so its watchdog, until its power is cut.
    pub fn pause(&self, node: &str) -> Result<()> {
        let emulator = nix::unistd::Pid::from_raw(self.first_process(node)?.parse()?);
        Ok(nix::sys::signal::kill(emulator, nix::sys::signal::SIGSTOP)?)
    }

    fn not_running(&self) -> String {
        format!("this lab is not running: cargo xtask lab --name {} up IMAGE...", self.0.name())
    }

    fn first_process(&self, node: &str) -> Result<String> {
        let scope = if Vm::of(&self.0, node).is_some() { "" } else { "payload/init.scope/" };
        let text = self.read_cgroup(node, &format!("{scope}cgroup.procs"))?;
        let first = text.lines().next().map(str::to_owned);
        first.with_context(|| format!("{node} is powered off, or has only just been powered on"))
    }

    /// Whether the processes of a machine stand still, since [`Request::Freeze`].
    pub fn is_frozen(&self, node: &str) -> bool {
        self.read_cgroup(node, "cgroup.freeze").is_ok_and(|text| text.trim_end() == "1")
    }

    /// Returns a file of a machine's cgroup, or an empty text if there is none.
    fn read_cgroup(&self, node: &str, file: &str) -> Result<String> {
        let group = self.0.control_group().with_context(|| self.not_running())?;
        let path = Path::new(&group).join(node).join(file);
        let read = |hierarchy: &&str| std::fs::read_to_string(Path::new(hierarchy).join(&path)).ok();
        Ok(HIERARCHIES.iter().find_map(read).unwrap_or_default())
    }

    /// Returns a command that reads a machine's journal from its disk; a virtual machine must be running.
    pub fn journal(&self, node: &str) -> Command {
        if let Some(mut command) = Vm::of(&self.0, node).and_then(|_| self.inside(node).ok()) {
            command.arg("journalctl");
            return command;
        }
        let mut command = Command::new("journalctl");
        command.arg("--directory").arg(self.disk(node).join("var/log/journal"));
        command
    }

    /// The writable overlay layer of a machine.
    fn disk(&self, node: &str) -> PathBuf {
        self.0.machine(node).join("upper")
    }

    /// The machines of this lab.
    pub fn nodes(&self) -> Result<Vec<String>> {
        Ok(self.ask(&Request::List)?.split_whitespace().map(str::to_owned).collect())
    }

    /// Waits until systemd has finished starting on every machine that is powered on.
    pub fn wait_until_booted(&self, limit: Duration) -> Result<()> {
        let end = Instant::now() + limit;
        for node in self.nodes()? {
            let power = Request::Fence(super::request::Power::Status, node.clone(), "host".to_owned());
            while self.ask(&power)? == "on" {
                let state = self.inside(&node).and_then(|mut command| {
                    Ok(command.args(["systemctl", "is-system-running"]).stderr(Stdio::null()).output()?)
                });
                let state = state.map_or_else(|_| Vec::new(), |output| output.stdout);
                match String::from_utf8_lossy(&state).trim_end() {
                    "running" => break,
                    "degraded" => {
                        println!("{node}: some units failed to start: see systemctl --failed");
                        break;
                    }
                    _ => {}
                }
                ensure!(
                    Instant::now() < end,
                    "{node} has not booted within {} s: see {}",
                    limit.as_secs(),
                    self.0.machine(&node).join("console").display()
                );
                std::thread::sleep(Duration::from_millis(100));
            }
        }
        Ok(())
    }

    /// Stops the lab if it is running, and removes its files.
    pub fn down(&self) -> Result<()> {
        match UnixStream::connect(self.0.socket()) {
            Ok(stream) => {
                let supervisor = getsockopt(&stream, PeerCredentials)
                    .context("cannot get the PID of the lab's supervisor")?
                    .pid();
                drop(stream);
                // The supervisor exits without a reply.
                let _ = self.ask(&Request::Down);
                match nix::sys::signal::kill(
                    nix::unistd::Pid::from_raw(supervisor),
                    nix::sys::signal::SIGKILL,
                ) {
                    Ok(()) | Err(nix::errno::Errno::ESRCH) => {}
                    Err(error) => return Err(error).context("cannot kill the lab's supervisor"),
                }
            }
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::ConnectionRefused) => {}
            Err(error) => return Err(error).context("cannot reach the lab"),
        }
        root::remove(&self.0.lab())
    }
}

impl LabGuard {
    /// Lets the lab outlive this process.
    pub fn detach(mut self) -> Result<()> {
        self.supervisor.take().map_or(Ok(()), subprocess::release)
    }
}

impl Deref for LabGuard {
    type Target = Lab;

    fn deref(&self) -> &Lab {
        &self.lab
    }
}

impl Drop for LabGuard {
    fn drop(&mut self) {
        if let Some(mut supervisor) = self.supervisor.take() {
            // `wait()` first closes the child's stdin, which makes it exit.
            let _ = supervisor.wait();
        }
    }
}
