// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs `convert.py` in the Python that has crmsh's library.

use super::CrmshError;
use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

/// The length of a script's `#!` line, see execve(2).
const SHEBANG_BYTES_MAX: u64 = 255;
/// Several times what the largest file needs.
const TIMEOUT: Duration = Duration::from_secs(120);
/// The script's exit code if the library is missing or too old.
const UNSUPPORTED: i32 = 5;

/// Runs the script in `mode`, and returns the fields of its output.
pub(super) fn convert(mode: &str, fields: &[&str]) -> Result<Vec<String>, CrmshError> {
    let mut command = interpreter()?;
    // Without `-I`, Python would import modules from the working directory, which may be the file's checkout.
    command.args(["-I", "-W", "ignore", "-c", include_str!("convert.py"), mode]).env_remove("CIB_shadow");
    let output = run(command, fields.iter().flat_map(|field| [field, "\0"]).collect(), TIMEOUT)?;
    Ok(output.split_terminator('\0').map(str::to_owned).collect())
}

/// Returns the command for crmsh's Python, which need not be the first on the `PATH`.
fn interpreter() -> Result<Command, CrmshError> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain([PathBuf::from("/usr/sbin")]);
    let crm =
        folders.filter(|folder| folder.is_absolute()).find_map(|folder| File::open(folder.join("crm")).ok());
    let mut line = String::new();
    BufReader::new(crm.ok_or(CrmshError::NotInstalled)?.take(SHEBANG_BYTES_MAX)).read_line(&mut line)?;
    let mut words =
        line.strip_prefix("#!").filter(|it| it.contains("python")).unwrap_or_default().split_whitespace();
    let mut command = Command::new(words.next().ok_or(CrmshError::NotInstalled)?);
    command.args(words);
    Ok(command)
}

fn run(mut command: Command, input: String, timeout: Duration) -> Result<String, CrmshError> {
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let (mut stdin, mut stdout) = child.stdin.take().zip(child.stdout.take()).ok_or(CrmshError::Crashed)?;
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        // The script reads all input before it writes. If it ends early, its exit code says more than the broken pipe.
        let _ = stdin.write_all(input.as_bytes());
        drop(stdin);
        let mut output = String::new();
        sender.send(stdout.read_to_string(&mut output).map(|_| output))
    });
    let Ok(output) = receiver.recv_timeout(timeout) else {
        child.kill()?;
        child.wait()?;
        return Err(CrmshError::TimedOut(timeout.as_secs()));
    };
    match child.wait()?.code() {
        Some(0) => Ok(output?),
        Some(UNSUPPORTED) => Err(CrmshError::Unsupported),
        _ => Err(CrmshError::Crashed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str, timeout: Duration) -> Result<String, CrmshError> {
        let mut command = Command::new("/bin/sh");
        command.args(["-c", script]);
        run(command, "x".repeat(1 << 20), timeout)
    }

    #[test]
    fn a_converter_that_hangs_is_killed() {
        assert!(matches!(shell("exec sleep 900", Duration::from_secs(1)), Err(CrmshError::TimedOut(1))));
    }

    #[test]
    fn a_crash_shows_nothing_of_its_trace() {
        let error = shell("echo 'ValueError: sesame' >&2; exit 1", TIMEOUT).unwrap_err();
        assert!(matches!(error, CrmshError::Crashed));
        assert!(matches!(shell("exit 5", TIMEOUT), Err(CrmshError::Unsupported)));
    }
}
