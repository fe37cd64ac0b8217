// SPDX-License-Identifier: GPL-2.0-or-later
//! Terminal width, colour support, and handling of a closed output pipe.

use crate::fold::wrapped;
use crate::printable::TerminalWriter;
use diagnostics::os_error_text;
use model::ExitCode;
use std::cell::Cell;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::os::fd::AsFd;

/// The width without a terminal or `COLUMNS`.
const COLUMNS: usize = 80;
/// The minimum wrapping width.
const COLUMNS_MIN: usize = 60;
/// The status that a shell reports for SIGPIPE, as scripts expect from `cat` and other filters.
const ENDED_BY_PIPE: ExitCode = ExitCode::new(128 + 13);

/// Returns the width for human-readable text.
pub fn columns() -> usize {
    own_columns().unwrap_or(COLUMNS)
}

/// Returns the width, or `None` if standard output is redirected and may be parsed line by line.
pub fn columns_of_terminal() -> Option<usize> {
    io::stdout().is_terminal().then(columns)
}

/// Wraps an error message if standard error is a terminal.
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

/// Returns whether standard output is a colour terminal and `NO_COLOR` is unset (<https://no-color.org>).
pub fn has_colours() -> bool {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    set("NO_COLOR").is_none() && !is_dumb() && io::stdout().is_terminal()
}

/// Returns whether standard output is a terminal that can be redrawn.
pub fn is_screen() -> bool {
    io::stdout().is_terminal() && !is_dumb()
}

/// Returns whether `TERM` is `dumb`.
pub fn is_dumb() -> bool {
    std::env::var_os("TERM").is_some_and(|term| term == "dumb")
}

/// Returns `code`, or `IOERR` if a write failed in an otherwise successful run. Reports write errors other than a
/// broken pipe.
pub fn exit_code_after_write(
    written: io::Result<()>,
    code: ExitCode,
    program: &str,
    err: &mut dyn Write,
) -> ExitCode {
    let Err(error) = written else { return code };
    if error.kind() != io::ErrorKind::BrokenPipe {
        // If this write fails, the exit code still reports the error.
        let _ = writeln!(err, "{program}: cannot write output: {}", os_error_text(&error));
    }
    if code == ExitCode::OK { ExitCode::IOERR } else { code }
}

/// Runs `work` with buffered standard output. If the pipe closes (`cibadmin ... | head -1`), further output is
/// discarded and `work` runs to completion, because it may have side effects. Only the exit code reports this.
pub fn with_stdout(work: impl FnOnce(&mut dyn Write) -> ExitCode) -> ExitCode {
    until_closed(work, false)
}

/// Like [`with_stdout`], but writes to a closed pipe fail, so that a continuous display can stop.
pub fn with_streaming_stdout(work: impl FnOnce(&mut dyn Write) -> ExitCode) -> ExitCode {
    until_closed(work, true)
}

fn until_closed(work: impl FnOnce(&mut dyn Write) -> ExitCode, propagate: bool) -> ExitCode {
    let is_closed = Cell::new(false);
    let mut out = BufWriter::new(PipeWriter { out: io::stdout().lock(), is_closed: &is_closed, propagate });
    let code = match io::stdout().is_terminal() {
        // Only a continuous display clears the screen.
        true => work(&mut TerminalWriter { out: &mut out, may_clear: propagate }),
        false => work(&mut out),
    };
    // A write error was either reported already or shows in the exit code.
    let flushed = out.flush();
    drop(out);
    match (is_closed.get(), flushed) {
        (true, _) => ENDED_BY_PIPE,
        (false, Err(_)) if code == ExitCode::OK => ExitCode::IOERR,
        (false, _) => code,
    }
}

/// A writer that detects a closed pipe.
struct PipeWriter<'a, W> {
    out: W,
    is_closed: &'a Cell<bool>,
    /// Propagate `BrokenPipe` to the caller.
    propagate: bool,
}

impl<W: Write> PipeWriter<'_, W> {
    fn unless_gone<T>(&mut self, gone: T, write: impl FnOnce(&mut W) -> io::Result<T>) -> io::Result<T> {
        if !self.is_closed.get() {
            match write(&mut self.out) {
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => self.is_closed.set(true),
                written => return written,
            }
        }
        if self.propagate { Err(io::ErrorKind::BrokenPipe.into()) } else { Ok(gone) }
    }
}

impl<W: Write> Write for PipeWriter<'_, W> {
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

    /// A pipe that closes after five bytes.
    struct ShortPipe(usize);

    impl Write for ShortPipe {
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
        let mut out = PipeWriter { out: ShortPipe(0), is_closed: &is_closed, propagate: false };
        out.write_all(b"12345").unwrap();
        assert!(!is_closed.get());
        out.write_all(b"67").unwrap();
        out.write_all(b"89").unwrap();
        out.flush().unwrap();
        assert!(is_closed.get());
        out.propagate = true;
        assert_eq!(out.flush().unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }
}
