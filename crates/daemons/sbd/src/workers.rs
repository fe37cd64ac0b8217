// SPDX-License-Identifier: GPL-2.0-or-later
//! A process for each disk, and how it tells what it does.
//!
//! A disk that does not answer holds whoever asks it, in the kernel, where no signal reaches. So a worker tells with every step
//! that it goes on; who is silent for too long is left behind. It shares nothing with us but a pipe, not even where we write
//! to: whoever reads that waits for its end.

use crate::core::settings::Settings;
use crate::role::Role;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::process::Stdio;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

/// What a worker tells, line by line: the first letter says what it is.
const SAY: char = 'o';
const COMPLAIN: char = 'e';
const BEAT: char = '.';
const DONE: char = 'd';
const FAILED: char = 'f';

/// A worker's voice.
#[derive(Debug, Default)]
pub struct Teller {
    last_beat: Option<Instant>,
    /// There is nobody to tell.
    is_silent: bool,
}

impl Teller {
    /// One for those who do such work for themselves.
    pub const fn silent() -> Teller {
        Teller { last_beat: None, is_silent: true }
    }

    fn tell(&mut self, kind: char, text: &str) {
        if self.is_silent {
            return;
        }
        self.last_beat = Some(Instant::now());
        let mut out = io::stdout().lock();
        // Whoever does not listen any more has what it wants, or has given us up.
        let _ = writeln!(out, "{kind}{text}").and_then(|()| out.flush());
    }

    /// Something for the standard output.
    pub fn say(&mut self, line: &str) {
        self.tell(SAY, line);
    }

    /// Something for the standard error.
    pub fn complain(&mut self, line: &str) {
        self.tell(COMPLAIN, line);
    }

    /// It goes on.
    pub fn beat(&mut self) {
        if self.last_beat.is_none_or(|at| at.elapsed() > Duration::from_millis(200)) {
            self.tell(BEAT, "");
        }
    }

    /// Waits, and does not seem dead meanwhile.
    pub fn sleep(&mut self, duration: Duration) {
        let until = Instant::now() + duration;
        while let Some(left) = until.checked_duration_since(Instant::now()).filter(|left| !left.is_zero()) {
            std::thread::sleep(left.min(Duration::from_millis(500)));
            self.beat();
        }
    }

    /// The last word.
    pub fn end(&mut self, is_good: bool) {
        self.tell(if is_good { DONE } else { FAILED }, "");
    }
}

/// How a disk's work ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// Which of the disks.
    pub disk: usize,
    /// It was done.
    pub is_good: bool,
}

/// Starts a worker for each of these disks, and hands on what they say and how they end; until `ended` says that this is
/// enough.
pub fn work(
    settings: &Settings,
    disks: &[usize],
    said: &mut dyn FnMut(&str),
    ended: &mut dyn FnMut(Outcome) -> bool,
) {
    let (sender, lines) = channel();
    let patience = Duration::from_secs(u64::from(settings.io_s) + 1);
    let mut last_word: Vec<(usize, Instant)> = Vec::new();
    for disk in disks.iter().copied() {
        match start(settings, disk, sender.clone()) {
            Ok(()) => last_word.push((disk, Instant::now())),
            Err(error) => {
                eprintln!("sbd: cannot start a process: {error}");
                if !ended(Outcome { disk, is_good: false }) {
                    return;
                }
            }
        }
    }
    while !last_word.is_empty() {
        let heard = next(&lines, &last_word, patience);
        let outcome = match heard {
            Some((disk, line)) => {
                last_word
                    .iter_mut()
                    .filter(|(known, _)| *known == disk)
                    .for_each(|(_, at)| *at = Instant::now());
                let Some(is_good) = hand_on(&line, said) else { continue };
                Outcome { disk, is_good }
            }
            None => {
                let silent = last_word.iter().find(|(_, at)| at.elapsed() >= patience);
                let Some(disk) = silent.map(|(disk, _)| *disk) else { continue };
                let path = settings.disks.get(disk).map(String::as_str).unwrap_or_default();
                eprintln!("{path}: I/O timed out after {}s", patience.as_secs());
                Outcome { disk, is_good: false }
            }
        };
        last_word.retain(|(disk, _)| *disk != outcome.disk);
        if !ended(outcome) {
            return;
        }
    }
}

fn next(
    lines: &Receiver<(usize, String)>,
    last_word: &[(usize, Instant)],
    patience: Duration,
) -> Option<(usize, String)> {
    let oldest = last_word.iter().map(|(_, at)| at.elapsed()).max().unwrap_or_default();
    match lines.recv_timeout(patience.saturating_sub(oldest).max(Duration::from_millis(1))) {
        Ok((disk, line)) if last_word.iter().any(|(known, _)| *known == disk) => Some((disk, line)),
        // Of one that was given up.
        Ok(_) | Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => None,
    }
}

/// Whether it was the last word, and a good one.
fn hand_on(line: &str, said: &mut dyn FnMut(&str)) -> Option<bool> {
    let mut letters = line.chars();
    let kind = letters.next().unwrap_or(FAILED);
    match kind {
        SAY => said(letters.as_str()),
        // Whoever does not read it does not want it.
        COMPLAIN => drop(writeln!(io::stderr(), "{}", letters.as_str())),
        BEAT => {}
        DONE => return Some(true),
        _ => return Some(false),
    }
    None
}

fn start(settings: &Settings, disk: usize, lines: Sender<(usize, String)>) -> io::Result<()> {
    let path = settings.disks.get(disk).cloned().unwrap_or_default();
    let mut command = Role::Worker(path.clone()).command();
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let told = child.stdout.take();
    std::thread::spawn(move || {
        for line in told.map(BufReader::new).into_iter().flat_map(|told| told.lines()) {
            let Ok(line) = line else { break };
            let is_last = line.starts_with([DONE, FAILED]);
            if lines.send((disk, line)).is_err() || is_last {
                return;
            }
        }
        let how = child.wait().map_or_else(|error| error.to_string(), |status| status.to_string());
        // Nobody hears this only if all is over.
        let _ = lines.send((disk, format!("{COMPLAIN}{path}: I/O worker exited unexpectedly ({how})")));
        let _ = lines.send((disk, FAILED.to_string()));
    });
    Ok(())
}
