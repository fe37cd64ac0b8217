// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads secrets, which never stand on a command line.

use nix::sys::termios::{LocalFlags, SetArg, SpecialCharacterIndices, Termios, tcgetattr, tcsetattr};
use std::io::{self, BufRead, Read, Write, stderr, stdin};
use std::path::Path;

const LINE_BYTES_MAX: u64 = 1 << 20;
/// The longest line that a terminal takes (termios(3), "Canonical and noncanonical mode").
const TERMINAL_LINE_BYTES: usize = 4096;

/// Reads a line from standard input, without an echo on a terminal.
pub fn ask_for_password(prompt: &str) -> io::Result<String> {
    let mut line = Vec::new();
    match tcgetattr(stdin()) {
        Ok(usual) => line = read_hidden(prompt, &usual)?,
        Err(_) => {
            write!(stderr(), "{prompt}")?;
            stdin().lock().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
        }
    }
    if line.is_empty() {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(io::read_to_string(&line[..])?.trim_end_matches(['\n', '\r']).to_owned())
}

/// The terminal sends no signal meanwhile, which would leave it without an echo: ctrl-C ends the line instead.
fn read_hidden(prompt: &str, usual: &Termios) -> io::Result<Vec<u8>> {
    let mut hidden = usual.clone();
    let interrupt = usual.control_chars[SpecialCharacterIndices::VINTR as usize];
    hidden.local_flags.remove(LocalFlags::ECHO | LocalFlags::ISIG);
    hidden.control_chars[SpecialCharacterIndices::VEOL as usize] = interrupt;
    tcsetattr(stdin(), SetArg::TCSANOW, &hidden)?;
    let mut line = [0; TERMINAL_LINE_BYTES];
    let length = write!(stderr(), "{prompt}").and_then(|()| stdin().read(&mut line));
    tcsetattr(stdin(), SetArg::TCSANOW, usual)?;
    writeln!(stderr())?;
    match &line[..length?] {
        [.., last] if *last == interrupt => Err(io::Error::other("interrupted")),
        line => Ok(line.to_vec()),
    }
}

/// Reads a short file with a key, or standard input for `-`.
pub fn read_secret(path: &Path) -> io::Result<String> {
    const BYTES_MAX: u64 = 16 << 10;
    let mut bytes = Vec::new();
    match path.to_str() {
        Some("-") => stdin().take(BYTES_MAX).read_to_end(&mut bytes)?,
        _ => std::fs::File::open(path)?.take(BYTES_MAX).read_to_end(&mut bytes)?,
    };
    Ok(model::encoding::to_text(bytes)?.trim_start_matches('\u{feff}').to_owned())
}
