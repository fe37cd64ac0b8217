// SPDX-License-Identifier: GPL-2.0-or-later
//! Walks over archives that the `tar` crate builds. `migrate` and the tools test those of GNU tar.

use super::*;
use std::io::{self, Read};

fn tarball(members: &[(&str, &[u8])]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for (path, content) in members {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        header.set_mode(0o600);
        builder.append_data(&mut header, path, *content).unwrap();
    }
    builder.into_inner().unwrap()
}

/// Describes a member as `NODE FILE: CONTENT`.
fn line(member: Member<'_>) -> io::Result<String> {
    let content = match member.content {
        Content::File(source) => io::read_to_string(source)?,
        Content::Link => "link".to_owned(),
        Content::Unreadable(error) => error.to_string(),
    };
    Ok(format!("{} {}: {content}", member.node.unwrap_or("-"), member.path.file_name().unwrap().display()))
}

fn listing(bytes: &[u8]) -> io::Result<Vec<String>> {
    let mut lines = Vec::new();
    Walk::new(&mut |member| line(member).map(|line| lines.push(line))).stream(decompressed(bytes)?)?;
    Ok(lines)
}

#[test]
fn each_compression_is_recognised_even_if_it_arrives_bytewise() {
    for compression in [Compression::Gzip, Compression::Bzip2, Compression::Xz] {
        let packed = compression.compress(b"<cib/>").unwrap();
        let stream = decompressed(packed[..1].chain(&packed[1..])).unwrap();
        assert_eq!((stream.compression(), stream.start()), (Some(compression), &b"<cib/>"[..]));
        assert_eq!(read_bounded(stream, 6).unwrap(), b"<cib/>");
        assert!(read_bounded(decompressed(&packed[..]).unwrap(), 5).is_err());
        assert!(decompressed(&packed[..packed.len() - 3]).is_err(), "{compression:?} is truncated");
    }
}

#[test]
fn the_archives_of_sos_collect_are_entered_and_a_damaged_one_is_named() {
    let inner = tarball(&[("sosreport-n1-2026-01-31-abc/var/log/messages", b"up")]);
    let inner = Compression::Xz.compress(&inner).unwrap();
    let outer = tarball(&[
        ("sos/sosreport-n0-2026-01-31-abc.tar.xz", b"nothing"),
        ("sos/sosreport-n1-2026-01-31-abc.tar.xz", &inner),
    ]);
    let lines = listing(&outer).unwrap();
    assert!(lines[0].contains("n0-2026-01-31-abc.tar.xz: expected a tar archive"), "{lines:?}");
    assert_eq!(lines[1..], ["n1 messages: up"]);

    let lines = listing(&tarball(&[("sosreport-all.tar", &outer)])).unwrap();
    assert!(lines[1].ends_with("more than the limit of 2 archives inside each other"), "{lines:?}");
}

#[test]
fn an_error_of_the_visitor_ends_the_walk_from_within_an_inner_archive() {
    let outer = tarball(&[("sosreport-a.tar", &tarball(&[("a", b"")])), ("b", b"")]);
    let mut visits = 0;
    let mut visit = |_: Member<'_>| {
        visits += 1;
        Err(io::Error::other("enough"))
    };
    let error = Walk::new(&mut visit).stream(decompressed(&outer[..]).unwrap()).unwrap_err();
    assert_eq!((error.to_string().as_str(), visits), ("enough", 1));
}

#[test]
fn a_folder_is_walked_in_order_without_following_links() {
    let top = tempfile::tempdir().unwrap();
    for node in ["n2", "n1"] {
        std::fs::create_dir(top.path().join(node)).unwrap();
        std::fs::write(top.path().join(node).join("cib.xml"), node).unwrap();
    }
    std::os::unix::fs::symlink("..", top.path().join("n1/up")).unwrap();
    let mut lines = Vec::new();
    walk(top.path(), |member| line(member).map(|line| lines.push(line))).unwrap();
    assert_eq!(lines, ["n1 cib.xml: n1", "n1 up: link", "n2 cib.xml: n2"]);

    assert!(!is_report_folder(top.path()) && !is_report_folder(&top.path().join("n1")));
    std::fs::write(top.path().join("n1/STOPPED"), "n1").unwrap();
    assert!(is_report_folder(top.path()));
}

#[test]
fn an_xz_dictionary_beyond_the_limit_is_refused_with_the_remedy() {
    let mut packed = Compression::Xz.compress(b"<cib/>").unwrap();
    // The first block's header has the size of the dictionary, here 1 GiB, and ends with its checksum.
    packed[16] = 36;
    let mut checksum = flate2::Crc::new();
    checksum.update(&packed[12..20]);
    packed[20..24].copy_from_slice(&checksum.sum().to_le_bytes());
    let error = decompressed(&packed[..]).err().unwrap().to_string();
    assert!(error.contains("128 MiB") && error.contains("xz -d"), "{error}");
}
