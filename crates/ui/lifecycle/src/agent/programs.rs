// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs other programs, without a shell.

use super::Fault;
use std::io::Write as _;
use std::process::{Command, Stdio};

/// The `PATH` of a login may lack the `sbin` folders.
pub(crate) const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Returns a program's output. A fault has its exit code, and all that it has printed.
pub fn run(words: &[&str]) -> Result<String, Fault> {
    feed(words, "")
}

/// Like [`run`], with a short standard input.
pub fn feed(words: &[&str], input: &str) -> Result<String, Fault> {
    let (line, (program, arguments)) = (words.join(" "), words.split_first().unwrap_or((&"", &[])));
    let mut command = Command::new(program);
    command
        .args(arguments)
        .env("PATH", PATH)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let output = command.spawn().and_then(|mut child| {
        // A program that does not read its input has failed, and says why.
        let _ = child.stdin.take().map(|mut pipe| pipe.write_all(input.as_bytes()));
        child.wait_with_output()
    });
    let output = output.map_err(|error| format!("cannot run {program}: {error}"))?;
    let [text, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    match output.status.code() {
        Some(0) => Ok(text.into_owned()),
        code => Err(Fault {
            code: code.unwrap_or(1),
            text: format!("`{line}` has failed:\n{}", (text + errors).trim_end()),
        }),
    }
}

pub fn succeeds(words: &[&str]) -> bool {
    run(words).is_ok()
}
