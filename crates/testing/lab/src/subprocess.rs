// SPDX-License-Identifier: GPL-2.0-or-later
//! Child processes that run in their own namespaces and exit with their parent.
//!
//! The child detects the parent's exit by EOF on stdin. As it is process 1, the kernel then removes all processes and
//! mounts of its namespaces.

use anyhow::{Context, Result};
use std::io::{BufRead as _, Write as _};
use std::process::{Child, Command, Stdio};

/// The line on stdin that lets the child outlive its parent.
const STAY: &str = "stay";

/// Returns a command that runs the current program as process 1 of new namespaces. `further` are options of unshare(1).
pub fn reexec(further: &[&str], arguments: &[String]) -> Result<Command> {
    let program = std::env::current_exe().context("cannot find the current executable")?;
    let mut command = Command::new("setsid");
    command.args(["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]).args(further);
    command.arg(program).args(arguments).stdin(Stdio::piped());
    Ok(command)
}

/// Lets a child outlive this process.
pub fn release(mut child: Child) -> Result<()> {
    let mut pipe = child.stdin.take().context("the child process has no stdin")?;
    writeln!(pipe, "{STAY}").context("the child process has exited")
}

/// Starts a thread in the child that calls `end` if the parent closes stdin without releasing the child.
pub fn on_parent_exit(end: impl FnOnce() + Send + 'static) -> Result<()> {
    let wait = move || {
        let mut line = String::new();
        match std::io::stdin().lock().read_line(&mut line) {
            Ok(_) if line.trim_end() == STAY => {}
            _ => end(),
        }
    };
    std::thread::Builder::new().name("leash".into()).spawn(wait)?;
    Ok(())
}
