// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads files that may be compressed, within size limits.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use tools::cli::os_error_text;
use xml::Element;

/// The size of a CIB or saved input after decompression, in bytes. A CIB of 100 nodes and 1,000 resources has 30 MB.
pub const CIB_BYTES_MAX: u64 = 128 << 20;
/// The size of a settings file, agent or `sysinfo.txt`, in bytes.
const TEXT_BYTES_MAX: u64 = 8 << 20;
/// The memory of the xz decoder, in KiB. `xz -9` needs 65 MiB.
const XZ_MEMORY_MAX_KIB: u32 = 128 << 10;

/// Opens a regular file. A FIFO or device is refused, since reading one could block or never end.
pub fn open(path: &Path) -> io::Result<File> {
    let file = File::options().read(true).custom_flags(nix::libc::O_NONBLOCK).open(path)?;
    if file.metadata()?.is_file() { Ok(file) } else { Err(io::Error::other("not a regular file")) }
}

/// Decompresses bzip2, gzip or xz, recognised by their magic numbers; passes anything else through.
pub fn decompressed<'a>(source: impl Read + 'a) -> io::Result<Box<dyn Read + 'a>> {
    let mut source = BufReader::new(source);
    Ok(match source.fill_buf()? {
        [b'B', b'Z', b'h', ..] => Box::new(bzip2::bufread::MultiBzDecoder::new(source)),
        [0x1f, 0x8b, ..] => Box::new(flate2::bufread::MultiGzDecoder::new(source)),
        [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => {
            Box::new(lzma_rust2::XzReader::new_mem_limit(source, true, XZ_MEMORY_MAX_KIB))
        }
        _ => Box::new(source),
    })
}

/// Reads to the end, or fails after `limit` bytes.
pub fn read_bounded(source: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source.take(limit + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        return Err(io::Error::other(format!("unpacks to more than the limit of {} MiB", limit >> 20)));
    }
    Ok(bytes)
}

pub fn read_text(source: impl Read) -> io::Result<String> {
    read_bounded(source, TEXT_BYTES_MAX).map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
}

/// Reads a CIB, and returns its tree and its decompressed text.
pub fn read_cib(source: impl Read) -> Result<(Element, Vec<u8>), String> {
    let bytes = decompressed(source).and_then(|text| read_bounded(text, CIB_BYTES_MAX));
    let bytes = bytes.map_err(|error| describe(&error))?;
    if bytes.is_empty() {
        return Err("the file is empty".to_owned());
    }
    let cib = xml::parse_bytes(&bytes).map_err(|error| format!("not valid XML: {error}"))?;
    if cib.name() != "cib" {
        return Err(format!("expected a <cib> element, found <{}>", cib.name()));
    }
    Ok((cib, bytes))
}

pub fn describe(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => "the file is truncated".to_owned(),
        _ => os_error_text(error),
    }
}
