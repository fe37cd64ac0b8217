// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads XML documents from files (plain or bzip2) and standard input, with a size limit.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use xml::{Element, ParseError};

/// Maximum document size after decompression.
const BYTES_MAX: u64 = 1 << 30;

/// An error reading or parsing a document.
#[derive(Debug, thiserror::Error)]
pub enum DocumentError {
    #[error("Could not read input XML: {}: {}", path.display(), diagnostics::os_error_text(source))]
    Read {
        /// `-` for standard input.
        path: PathBuf,
        source: io::Error,
    },
    #[error("Could not read input XML: {}: {source}", path.display())]
    Parse {
        /// `-` for standard input.
        path: PathBuf,
        source: ParseError,
    },
    #[error("The input is not a CIB: expected a <cib> element, found <{0}>")]
    NotACib(String),
}

impl DocumentError {
    /// True if there is no such file.
    pub fn is_absent(&self) -> bool {
        matches!(self, DocumentError::Read { source, .. } if source.kind() == io::ErrorKind::NotFound)
    }

    pub fn exit_code(&self) -> model::ExitCode {
        match self {
            DocumentError::Read { .. } | DocumentError::Parse { .. } => model::ExitCode::DATAERR,
            DocumentError::NotACib(_) => model::ExitCode::CONFIG,
        }
    }

    /// Returns the path and the error, without the "Could not read" prefix.
    pub fn located_message(&self) -> String {
        match self {
            DocumentError::Read { path, source } => {
                format!("{}: {}", path.display(), diagnostics::os_error_text(source))
            }
            DocumentError::Parse { path, source } => format!("{}: {source}", path.display()),
            DocumentError::NotACib(_) => self.to_string(),
        }
    }
}

/// Reads a document from a file, decompressing it if the name ends in `.bz2`.
pub fn read_file(path: &Path) -> Result<Element, DocumentError> {
    let read = |source| DocumentError::Read { path: path.to_owned(), source };
    let (mut source, can_be_read_again) = open(path).map_err(read)?;
    if can_be_read_again && let Some(tree) = in_pieces(&mut source) {
        return Ok(tree);
    }
    // Parse the complete text to get an accurate error.
    parse(path, &read_bytes(path)?)
}

/// Returns a reader, and whether the file is regular and so can be read twice.
fn open(path: &Path) -> io::Result<(Box<dyn Read>, bool)> {
    let file = File::open(path)?;
    let is_regular = file.metadata()?.is_file();
    let is_compressed = path.extension().is_some_and(|extension| extension == "bz2");
    Ok(match is_compressed {
        true => (Box::new(bzip2::read::MultiBzDecoder::new(file)), is_regular),
        false => (Box::new(file), is_regular),
    })
}

fn read_bytes(path: &Path) -> Result<Vec<u8>, DocumentError> {
    let bytes = open(path).and_then(|(source, _)| bounded(source));
    bytes.map_err(|source| DocumentError::Read { path: path.to_owned(), source })
}

/// Parses through a buffer that fits the CPU cache: for a large CIB, fresh memory for the whole text would cost half as
/// much as the parsing. Returns `None` on any error.
fn in_pieces(source: &mut dyn Read) -> Option<Element> {
    const PIECE: usize = 1 << 18;
    let (mut buffer, mut filled) = (vec![0; PIECE], 0);
    let mut pieces = xml::ChunkParser::new();
    loop {
        let count = match source.read(buffer.get_mut(filled..)?) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            count => count.ok()?,
        };
        filled += count;
        if count == 0 {
            pieces.take(buffer.get(..filled)?).ok()?;
            return pieces.finish().ok();
        }
        if filled == buffer.len() {
            let end = buffer.iter().rposition(|byte| *byte == b'>')? + 1;
            pieces.take(buffer.get(..end)?).ok()?;
            buffer.copy_within(end.., 0);
            filled -= end;
        }
    }
}

/// Reads a file, decompressing `.bz2`, or `stdin` if the path is `-`.
pub fn read_bytes_or_stdin(path: &Path, stdin: &mut dyn Read) -> Result<Vec<u8>, DocumentError> {
    if path.as_os_str() == "-" { pipe_bytes(stdin) } else { read_bytes(path) }
}

/// Parses a file, or `stdin` if the path is `-`.
pub fn read_file_or_stdin(path: &Path, stdin: &mut dyn Read) -> Result<Element, DocumentError> {
    if path.as_os_str() == "-" { read_pipe(stdin) } else { read_file(path) }
}

/// Reads a document from a stream.
pub fn read_pipe(input: &mut dyn Read) -> Result<Element, DocumentError> {
    parse(Path::new("-"), &pipe_bytes(input)?)
}

fn pipe_bytes(input: &mut dyn Read) -> Result<Vec<u8>, DocumentError> {
    bounded(input).map_err(|source| DocumentError::Read { path: PathBuf::from("-"), source })
}

fn parse(path: &Path, bytes: &[u8]) -> Result<Element, DocumentError> {
    xml::parse_bytes(bytes).map_err(|source| DocumentError::Parse { path: path.to_owned(), source })
}

fn bounded(source: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(BYTES_MAX + 1).read_to_end(&mut bytes)?;
    if u64::try_from(bytes.len()).unwrap_or(u64::MAX) > BYTES_MAX {
        return Err(io::Error::other(format!("exceeds the limit of {BYTES_MAX} bytes")));
    }
    Ok(bytes)
}

/// Adds a status section if there is none. Fails if the root is not `<cib>`.
pub fn with_status(mut cib: Element) -> Result<Element, DocumentError> {
    if cib.name() != "cib" {
        return Err(DocumentError::NotACib(cib.name().to_owned()));
    }
    cib.child_or_insert("status");
    Ok(cib)
}
