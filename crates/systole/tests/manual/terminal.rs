// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs commands on a pseudo-terminal, where output differs from that to a pipe.

use nix::pty::{OpenptyResult, Winsize, openpty};
use std::fs::File;
use std::io::Read;
use std::process::{Command, Stdio};

/// How wide it is, and all that pages show.
pub const COLUMNS: usize = 80;

/// What a command prints there, and what it ends with.
pub fn typed(command: &mut Command) -> (String, i32) {
    let size = Winsize { ws_row: 24, ws_col: u16::try_from(COLUMNS).unwrap(), ws_xpixel: 0, ws_ypixel: 0 };
    let OpenptyResult { master, slave } = openpty(Some(&size), None).unwrap();
    command.stdin(Stdio::null()).stdout(slave.try_clone().unwrap()).stderr(slave);
    let mut child = command.spawn().unwrap();
    // There is nothing more to read when nobody can write any more, and we could.
    command.stdout(Stdio::null()).stderr(Stdio::null());
    let mut said = Vec::new();
    // That is told as an error, after all that was said.
    let _ = File::from(master).read_to_end(&mut said);
    let code = child.wait().unwrap().code().unwrap_or(1);
    // A progress display erases itself, and returns to the start of its line.
    let text = String::from_utf8_lossy(&said).replace("\r\n", "\n");
    (text.split_inclusive('\n').filter_map(|line| line.rsplit('\r').next()).collect(), code)
}
