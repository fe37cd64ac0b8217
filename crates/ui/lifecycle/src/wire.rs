// SPDX-License-Identifier: GPL-2.0-or-later
//! The lines between a command and an agent. An empty one is the command's heartbeat.

use std::io::{self, BufRead, BufReader, Read};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(3);
/// An agent that hears nothing for this long takes the command for dead. sshd would wait for TCP's keepalive, which takes two hours.
pub const SILENCE_MAX: Duration = Duration::from_secs(30);
/// JSON needs up to four characters for each byte of a bundle of files.
const LINE_BYTES_MAX: u64 = 40 << 20;

pub type Lines = Receiver<io::Result<Vec<u8>>>;

/// Reads lines in a thread, so that the wait for one can have a limit. An error is the last item.
pub fn lines(input: impl Read + Send + 'static) -> io::Result<Lines> {
    let ((sender, lines), mut input) = (mpsc::sync_channel(0), BufReader::new(input));
    std::thread::Builder::new().spawn(move || {
        while let Some(line) = read_line(&mut input).transpose() {
            let is_last = line.is_err();
            if sender.send(line).is_err() || is_last {
                break;
            }
        }
    })?;
    Ok(lines)
}

/// Returns `None` at the end, also for a line that the sender's death has cut short.
fn read_line(input: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    let length = input.take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
    match line.pop() {
        Some(b'\n') => Ok(Some(line)),
        _ if length as u64 == LINE_BYTES_MAX => {
            Err(io::Error::other(format!("a message has more than {LINE_BYTES_MAX} bytes")))
        }
        _ => Ok(None),
    }
}
