// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs other programs, without a shell.

use super::Fault;
use std::process::Command;

/// The `PATH` of a login may lack the `sbin` folders.
pub(crate) const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Returns a program's output. A fault has its exit code, and all that it has printed.
pub fn run(words: &[&str]) -> Result<String, Fault> {
    let (line, (program, arguments)) = (words.join(" "), words.split_first().unwrap_or((&"", &[])));
    let output = Command::new(program).args(arguments).env("PATH", PATH).output();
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
