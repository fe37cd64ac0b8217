// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the command that restarts a node.

use crate::core::CommandEnd;
use diagnostics::{Failure, os_error_text};
use model::ExitCode;
use nix::unistd::{AccessFlags, access};
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, Stdio};

/// Limit on the command's output that is passed on at one time, in bytes.
const OUTPUT_CHUNK: usize = 64 << 10;

/// The administrator's command. It is never killed, and writes to a file, not a pipe, so that it can outlive the worker:
/// half an OS update is worse than a late one.
pub(crate) struct NodeCommand {
    process: Child,
    output: File,
    /// The number of bytes that were passed on.
    offset: u64,
}

impl NodeCommand {
    pub fn start(command: &str, node: &str) -> Result<NodeCommand, Failure> {
        let start = || {
            let output = tempfile::tempfile()?;
            let mut shell = Command::new("/bin/sh");
            shell.args(["-c", &shell_script(command), "sh", node]).process_group(0).stdin(Stdio::null());
            let process = shell.stdout(output.try_clone()?).stderr(output.try_clone()?).spawn()?;
            Ok(NodeCommand { process, output, offset: 0 })
        };
        start().map_err(cannot_run)
    }

    /// Returns the output since the last call, and the command's end unless it still runs.
    pub fn poll(&mut self) -> Result<(String, Option<CommandEnd>), Failure> {
        let end = self.process.try_wait().map_err(cannot_run)?.map(|status| match status.code() {
            Some(code) => CommandEnd::Exit(code),
            None => CommandEnd::Signal(status.signal().unwrap_or_default()),
        });
        Ok((self.output(), end))
    }

    fn output(&mut self) -> String {
        let mut bytes = vec![0; OUTPUT_CHUNK];
        let count = self.output.read_at(&mut bytes, self.offset).unwrap_or(0);
        bytes.truncate(count);
        self.offset += count as u64;
        String::from_utf8_lossy(&bytes).replace(|c: char| c.is_control() && c != '\n', " ")
    }
}

/// Returns the script for `sh -c`. A program does not see that shell's `$1`, so one that stands alone is passed the node.
fn shell_script(command: &str) -> String {
    if is_program(command) { format!("{command} \"$1\"") } else { command.to_owned() }
}

fn is_program(command: &str) -> bool {
    !command.is_empty() && command.chars().all(|c| c.is_alphanumeric() || "/._-+~".contains(c))
}

/// Refuses a path that cannot be run, which would otherwise show only when the first node has been drained.
pub(crate) fn check(command: &str) -> Result<(), Failure> {
    // Only the shell can resolve a name or a tilde.
    if !is_program(command) || !command.contains('/') || command.starts_with('~') {
        return Ok(());
    }
    access(command, AccessFlags::X_OK).map_err(|errno| {
        let reason = os_error_text(&errno.into());
        let text = format_args!("cannot run {command}: {reason}; check the path, and use 'chmod +x'");
        Failure::new(ExitCode::UNSATISFIED, text)
    })
}

fn cannot_run(error: std::io::Error) -> Failure {
    Failure::new(ExitCode::OSERR, format_args!("cannot run the command: {}", os_error_text(&error)))
}
