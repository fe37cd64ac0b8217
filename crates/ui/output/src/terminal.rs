// SPDX-License-Identifier: GPL-2.0-or-later
//! Where people read: how wide it is, whether it has colours, and what happens when they stop reading.
//!
//! Decides: these three, for every program. Given: the environment and the standard output. Leaves to others: what is
//! said, and where its lines are broken (`fold`).

use diagnostics::system_words;
use crate::fold::wrapped;
use model::ExitCode;
use std::cell::Cell;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::os::fd::AsFd;

/// Where there is no terminal, and nobody has said how wide it is.
const COLUMNS: usize = 80;
/// Nothing is made to fit less than that.
const COLUMNS_MIN: usize = 60;
/// What a shell reports of a program that a closed pipe ended (128 and SIGPIPE's number): scripts know it from `cat` and
/// all others.
const ENDED_BY_PIPE: ExitCode = ExitCode::new(128 + 13);

/// How many columns text for people may take.
pub fn columns() -> usize {
    own_columns().unwrap_or(COLUMNS)
}

/// The same, if there is a terminal that the output goes to. What goes elsewhere may be read by programs, line by line.
pub fn columns_of_terminal() -> Option<usize> {
    io::stdout().is_terminal().then(columns)
}

/// What is told on the standard error, broken into lines if a terminal shows it.
pub fn fit_error(text: String) -> String {
    match io::stderr().is_terminal().then(|| columns_of(io::stderr())).flatten() {
        Some(columns) => wrapped(&text, columns).join("\n"),
        None => text,
    }
}

fn own_columns() -> Option<usize> {
    columns_of(io::stdout())
}

fn columns_of(stream: impl AsFd) -> Option<usize> {
    let set = std::env::var("COLUMNS").ok().and_then(|text| text.trim().parse::<usize>().ok());
    let real = || terminal_size::terminal_size_of(stream).map(|(width, _)| usize::from(width.0));
    set.filter(|&columns| columns > 0)
        .or_else(|| real().filter(|&columns| columns > 0))
        .map(|columns| columns.max(COLUMNS_MIN))
}

/// Whether what goes to the standard output is marked with colours: people see it, at a terminal that has some, and nobody
/// has said that they want none (<https://no-color.org>).
pub fn has_colours() -> bool {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    set("NO_COLOR").is_none() && !is_dumb() && io::stdout().is_terminal()
}

/// Whether the output is seen on a terminal that can be drawn on anew.
pub fn is_screen() -> bool {
    io::stdout().is_terminal() && !is_dumb()
}

/// Whether the terminal does nothing but print.
pub fn is_dumb() -> bool {
    std::env::var_os("TERM").is_some_and(|term| term == "dumb")
}

/// What a program that has printed exits with: `code`, unless that failed, which is told then. That whoever read has gone is
/// no news.
pub fn printed(written: io::Result<()>, code: ExitCode, program: &str, err: &mut dyn Write) -> ExitCode {
    let Err(error) = written else { return code };
    if error.kind() != io::ErrorKind::BrokenPipe {
        // If nobody can be told, the exit code has to do.
        let _ = writeln!(err, "{program}: cannot print: {}", system_words(&error));
    }
    if code == ExitCode::OK { ExitCode::IOERR } else { code }
}

/// A program's work on the standard output. When whoever reads it has seen enough and goes (`cibadmin ... | head -1`), the
/// work goes on to its end, since it may be about more than printing; nothing is said of that, only the exit code tells.
pub fn printing(work: impl FnOnce(&mut dyn Write) -> ExitCode) -> ExitCode {
    until_closed(work, false)
}

/// The same of a program that does nothing but show, maybe for ever: it is told that nobody looks any more.
pub fn showing(work: impl FnOnce(&mut dyn Write) -> ExitCode) -> ExitCode {
    until_closed(work, true)
}

fn until_closed(work: impl FnOnce(&mut dyn Write) -> ExitCode, is_told: bool) -> ExitCode {
    let is_closed = Cell::new(false);
    let mut out = BufWriter::new(Reader { out: io::stdout().lock(), is_closed: &is_closed, is_told });
    let code = work(&mut out);
    // What could not be printed was told by who printed it, or is told now by the exit code.
    let flushed = out.flush();
    drop(out);
    match (is_closed.get(), flushed) {
        (true, _) => ENDED_BY_PIPE,
        (false, Err(_)) if code == ExitCode::OK => ExitCode::IOERR,
        (false, _) => code,
    }
}

/// Somebody who may go.
struct Reader<'a, W> {
    out: W,
    is_closed: &'a Cell<bool>,
    /// Whether who writes gets to know.
    is_told: bool,
}

impl<W: Write> Reader<'_, W> {
    fn unless_gone<T>(&mut self, gone: T, write: impl FnOnce(&mut W) -> io::Result<T>) -> io::Result<T> {
        if !self.is_closed.get() {
            match write(&mut self.out) {
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => self.is_closed.set(true),
                written => return written,
            }
        }
        if self.is_told { Err(io::ErrorKind::BrokenPipe.into()) } else { Ok(gone) }
    }
}

impl<W: Write> Write for Reader<'_, W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.unless_gone(bytes.len(), |out| out.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.unless_gone((), Write::flush)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes five bytes, and then goes.
    struct Hasty(usize);

    impl Write for Hasty {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            if self.0 == 5 {
                return Err(io::ErrorKind::BrokenPipe.into());
            }
            let taken = bytes.len().min(5 - self.0);
            self.0 += taken;
            Ok(taken)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn work_goes_on_when_the_reader_has_gone() {
        let is_closed = Cell::new(false);
        let mut out = Reader { out: Hasty(0), is_closed: &is_closed, is_told: false };
        out.write_all(b"12345").unwrap();
        assert!(!is_closed.get());
        out.write_all(b"67").unwrap();
        out.write_all(b"89").unwrap();
        out.flush().unwrap();
        assert!(is_closed.get());
        out.is_told = true;
        assert_eq!(out.flush().unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }
}
