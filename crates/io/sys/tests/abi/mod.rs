// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks of our binary formats against C's, shared by the tests of all crates that have one.
//!
//! [`assert_in_c`] checks numbers against installed headers. [`CStruct`] builds the structures of private headers from
//! `layouts.txt`.
#![allow(dead_code, clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use std::fmt::Write as _;
use std::io::Write as _;
use std::process::{Command, Stdio};

const LAYOUTS: &str = include_str!("layouts.txt");

/// Asserts that each C expression has the given value after including `headers`.
///
/// The compiler evaluates the expressions and nothing is run, so a cross compiler (`TARGET_CC`) works too.
pub fn assert_in_c(headers: &[&str], facts: &[(&str, i64)]) {
    let mut source = String::from("#include <stddef.h>\n#include <stdint.h>\n");
    for header in headers {
        writeln!(source, "#include <{header}>").unwrap();
    }
    for (expression, value) in facts {
        writeln!(source, "_Static_assert(({expression}) == {value}, \"{expression} is not {value}\");")
            .unwrap();
    }
    let compiler = std::env::var("TARGET_CC").unwrap_or_else(|_| "cc".to_owned());
    let mut child = Command::new(&compiler)
        .args(["-fsyntax-only", "-x", "c", "-"])
        .stdin(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap_or_else(|error| panic!("cannot run {compiler}: {error}"));
    child.stdin.take().unwrap().write_all(source.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    if errors.contains("No such file or directory") || errors.contains("file not found") {
        let packages = headers.iter().map(|header| match *header {
            "corosync/cpg.h" => "libcpg-dev",
            "corosync/cmap.h" => "libcmap-dev",
            _ if header.starts_with("qb/") => "libqb-dev",
            _ if header.starts_with("linux/") => "linux-libc-dev",
            _ => "libc6-dev",
        });
        // The compiler stops at the first missing header, so those behind it may be missing too.
        let first = headers.iter().position(|header| errors.contains(header)).unwrap_or(0);
        return packages.skip(first).for_each(|name| dev_support::skip(&dev_support::Need::package(name)));
    }
    assert!(output.status.success(), "{errors}");
}

fn layout(name: &str) -> impl Iterator<Item = &'static str> {
    let line = LAYOUTS.lines().find(|line| line.split(' ').next() == Some(name));
    line.unwrap_or_else(|| panic!("layouts.txt has no {name}")).split(' ').skip(1)
}

/// Returns the size of a structure, in bytes.
pub fn size(name: &str) -> usize {
    layout(name).next().unwrap().parse().unwrap()
}

/// Returns the offset and the size of a field, in bytes.
pub fn field(name: &str, field: &str) -> (usize, usize) {
    let numbers =
        layout(name).find_map(|entry| entry.strip_prefix(field)?.strip_prefix(':')?.split_once(':'));
    let (offset, width) = numbers.unwrap_or_else(|| panic!("layouts.txt has no {name}.{field}"));
    (offset.parse().unwrap(), width.parse().unwrap())
}

/// A structure as a C program on this processor fills it in.
pub struct CStruct {
    name: &'static str,
    bytes: Vec<u8>,
}

impl CStruct {
    /// Creates a zeroed structure.
    pub fn new(name: &'static str) -> CStruct {
        CStruct { name, bytes: vec![0; size(name)] }
    }

    /// Assigns an integer field, in its own width and in native byte order.
    pub fn int(self, name: &str, value: u64) -> CStruct {
        match field(self.name, name).1 {
            1 => self.bytes(name, &[u8::try_from(value).unwrap()]),
            2 => self.bytes(name, &u16::try_from(value).unwrap().to_ne_bytes()),
            4 => self.bytes(name, &u32::try_from(value).unwrap().to_ne_bytes()),
            8 => self.bytes(name, &value.to_ne_bytes()),
            width => panic!("{}.{name} has {width} bytes and is no integer", self.name),
        }
    }

    /// Copies bytes into a field. A flexible array extends the structure.
    pub fn bytes(mut self, name: &str, value: &[u8]) -> CStruct {
        let (offset, width) = field(self.name, name);
        assert!(width == 0 || value.len() <= width, "{}.{name} has only {width} bytes", self.name);
        let end = offset + value.len();
        self.bytes.resize(self.bytes.len().max(end), 0);
        self.bytes[offset..end].copy_from_slice(value);
        self
    }

    /// Assigns the current total size to a field.
    pub fn total_size(self, name: &str) -> CStruct {
        let size = self.bytes.len() as u64;
        self.int(name, size)
    }

    /// Returns the structure's bytes.
    pub fn build(self) -> Vec<u8> {
        self.bytes
    }
}
