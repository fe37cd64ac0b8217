// SPDX-License-Identifier: GPL-2.0-or-later
//! Converts text to the UTF-8 that our parsers take, by its byte order mark or its XML declaration.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use std::io;

/// The byte order mark of UTF-32, which begins like that of UTF-16. The parsers name it in their error.
const UTF_32: [u8; 4] = [0xff, 0xfe, 0, 0];

/// For writing a file as it was found, since `encoding_rs` only decodes UTF-16.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Utf16 {
    LittleEndian,
    BigEndian,
}

impl Utf16 {
    pub fn of(start: &[u8]) -> Option<Utf16> {
        let (encoding, _) = Encoding::for_bom(start)?;
        let mut orders = [(UTF_16LE, Utf16::LittleEndian), (UTF_16BE, Utf16::BigEndian)].into_iter();
        orders.find(|(known, _)| *known == encoding).map(|(_, order)| order)
    }

    /// Encodes `text` with a byte order mark.
    pub fn encode(self, text: &str) -> Vec<u8> {
        let units = std::iter::once(0xfeff).chain(text.encode_utf16());
        match self {
            Utf16::LittleEndian => units.flat_map(u16::to_le_bytes).collect(),
            Utf16::BigEndian => units.flat_map(u16::to_be_bytes).collect(),
        }
    }
}

/// Decodes a settings file, or the start of a document, and replaces what is damaged. Omits a byte order mark.
pub fn lossy(bytes: &[u8]) -> String {
    UTF_8.decode(bytes).0.into_owned()
}

/// Converts a document to UTF-8, keeping all lines and columns. Bytes in any other encoding are left for the parser
/// to report.
pub fn to_utf8(bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    let start = lossy(&bytes[..bytes.len().min(100)]);
    // The library would read ASCII as windows-1252, and so misread a file that has since been saved in UTF-8.
    let named = declared(&start).filter(|(_, name)| !name.to_ascii_lowercase().contains("ascii"));
    let label = named.and_then(|(_, name)| Encoding::for_label(name.as_bytes()));
    // A declaration that could be read without a byte order mark is not in UTF-16, whatever it says.
    let encoding = label.map_or(UTF_8, Encoding::output_encoding);
    if encoding == UTF_8 && Utf16::of(&bytes).is_none() || bytes.starts_with(&UTF_32) {
        return Ok(bytes);
    }
    let (text, encoding, is_damaged) = encoding.decode(&bytes);
    if is_damaged {
        let line = text.lines().take_while(|line| !line.contains(char::REPLACEMENT_CHARACTER)).count() + 1;
        let name = encoding.name();
        return Err(io::Error::other(format!(
            "line {line}: damaged {name} text; save or copy the file again"
        )));
    }
    let mut text = text.into_owned();
    // The declaration is no longer true. After PowerShell's `>`, it never was.
    if let Some((range, _)) = declared(&text) {
        text.replace_range(range.clone(), &" ".repeat(range.len()));
    }
    Ok(text.into_bytes())
}

/// Like [`to_utf8`], for a text that no XML parser checks afterwards.
pub fn to_text(bytes: Vec<u8>) -> io::Result<String> {
    String::from_utf8(to_utf8(bytes)?).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = valid.iter().filter(|byte| **byte == b'\n').count() + 1;
        io::Error::other(format!(
            "line {line}: is not UTF-8; convert the file, as with 'iconv -f ISO-8859-1 -t UTF-8'"
        ))
    })
}

/// Returns the range of `encoding="NAME"` in the XML declaration, and the name.
fn declared(text: &str) -> Option<(std::ops::Range<usize>, &str)> {
    let declaration = text.split_once("?>")?.0;
    let start = declaration.find("encoding").filter(|_| declaration.starts_with("<?xml"))?;
    let mut parts = declaration[start..].splitn(3, ['"', '\'']);
    let (key, name, _rest) = (parts.next()?, parts.next()?, parts.next()?);
    Some((start..start + key.len() + name.len() + 2, name))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_file_that_declares_ascii_is_read_as_utf_8() {
        let text = "<?xml version='1.0' encoding='US-ASCII'?><a b='Zürich'/>";
        assert_eq!(super::to_utf8(text.into()).unwrap(), text.as_bytes());
    }
}
