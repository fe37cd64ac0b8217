// SPDX-License-Identifier: GPL-2.0-or-later
//! Shows text in the user's pager: `MANPAGER`, `PAGER`, `less` or `more`.

use output::terminal;
use std::fs::File;
use std::io::{self, Seek, Write};
use std::os::unix::process::CommandExt;
use std::process::Command;

/// Fallback pagers.
const DEFAULT_PAGERS: [&str; 2] = ["less", "more"];

/// Replaces this process with the pager. Returns only on error, such as when no pager is available.
pub fn show(text: &str) -> io::Result<()> {
    let chosen = ["MANPAGER", "PAGER"].into_iter().filter_map(std::env::var_os).find(|name| !name.is_empty());
    let usual = || DEFAULT_PAGERS.into_iter().find(|name| is_installed(name)).map(Into::into);
    let pager = chosen.or_else(usual).filter(|_| !terminal::is_dumb()).ok_or(io::ErrorKind::NotFound)?;
    let mut file: File = tempfile::tempfile()?;
    file.write_all(text.as_bytes())?;
    file.rewind()?;
    let mut command = Command::new("/bin/sh");
    command.arg("-c").arg(pager).stdin(file);
    // Without `-R`, less shows ANSI escapes literally.
    let less = std::env::var("LESS").unwrap_or_default();
    command.env("LESS", format!("-R {less}").trim_end());
    Err(command.exec())
}

fn is_installed(name: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|folder| folder.join(name).is_file())
}
