// SPDX-License-Identifier: GPL-2.0-or-later
//! Processes that end with the one that started them, however that ends: they have namespaces of their own, whose processes
//! and mounts the kernel removes with the first one, and that one holds a pipe that breaks.

use anyhow::{Context, Result};
use std::io::{BufRead as _, Write as _};
use std::process::{Child, Command, Stdio};

/// What is written into the pipe to let a process outlive us.
const STAY: &str = "stay";

/// Ourselves again, with these arguments, as the first process of new namespaces; `further` are options of unshare(1).
pub fn ourselves(further: &[&str], arguments: &[String]) -> Result<Command> {
    let program = std::env::current_exe().context("where is this program?")?;
    let mut command = Command::new("setsid");
    command.args(["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]).args(further);
    command.arg(program).args(arguments).stdin(Stdio::piped());
    Ok(command)
}

/// Lets a process go.
pub fn release(mut child: Child) -> Result<()> {
    let mut pipe = child.stdin.take().context("a process without a leash")?;
    writeln!(pipe, "{STAY}").context("the process has ended")
}

/// In the process itself: calls `end` once whoever started it is gone without having let it go.
pub fn hold(end: impl FnOnce() + Send + 'static) -> Result<()> {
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
