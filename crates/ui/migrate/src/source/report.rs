// SPDX-License-Identifier: GPL-2.0-or-later
//! Collects facts from paths that the user names: `crm_report` archives, their unpacked folders, and single CIBs.
//!
//! Files are recognised by name at any depth, so a bare `pengine` folder works too.

use super::archive::{self, Member};
use super::content::{self, CIB_BYTES_MAX, describe};
use super::{Cib, Facts, SavedInput, Software, is_input_name};
use crate::workspace::Workspace;
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The space that inputs copied from archives may take in the temporary folder, in bytes.
const COPIED_BYTES_MAX: u64 = 1 << 30;
/// The number of files that are looked at, in archives and folders together.
const FILES_MAX: usize = 1_000_000;
/// The number of CIBs and `sysinfo.txt` files; a report has three for each node.
const NODE_FILES_MAX: usize = 1_000;
const CHECK_THE_FILE: &str = "Check the path and its permissions, or copy the report again";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Input,
    Cib,
    Sysinfo,
}

impl Kind {
    fn of(path: &Path) -> Option<Kind> {
        match path.file_name()?.to_str()? {
            "cib.xml" | "cib.xml.live" => Some(Kind::Cib),
            "sysinfo.txt" => Some(Kind::Sysinfo),
            name => is_input_name(name).then_some(Kind::Input),
        }
    }
}

struct Collector<'a> {
    workspace: &'a Workspace,
    facts: Facts,
    files: usize,
    node_files: usize,
    copied_bytes: u64,
    /// A node's `sysinfo.txt` is a link to a common one.
    shares_sysinfo: bool,
}

pub fn collect(paths: &[PathBuf], workspace: &Workspace) -> Facts {
    let mut collector = Collector {
        workspace,
        facts: Facts::default(),
        files: 0,
        node_files: 0,
        copied_bytes: 0,
        shares_sysinfo: false,
    };
    for path in paths {
        let read = if path.is_dir() { collector.folder(path) } else { collector.file(path) };
        if let Err(error) = read {
            collector.facts.unreadable(path.display(), describe(&error), CHECK_THE_FILE);
        }
    }
    let mut facts = collector.facts;
    if let ([software], true) = (facts.software.as_mut_slice(), collector.shares_sysinfo) {
        software.node = "all nodes".to_owned();
    }
    facts.software.sort_by(|a, b| a.node.cmp(&b.node));
    facts.sort_inputs();
    if facts.cib.is_none() {
        facts.cib = facts.inputs.iter().rev().find_map(|input| {
            let (tree, _) = content::read_cib(content::open(&input.file).ok()?).ok()?;
            Some(Cib { tree, origin: input.name.clone() })
        });
    }
    facts
}

impl Collector<'_> {
    /// Reads an archive, or takes any other file as a saved input.
    fn file(&mut self, path: &Path) -> io::Result<()> {
        let file = content::open(path)?;
        let modified = file.metadata()?.mtime();
        let mut source = content::decompressed(file)?;
        let mut start = Vec::new();
        source.by_ref().take(512).read_to_end(&mut start)?;
        if archive::is_tar(&start) {
            return archive::walk(start.as_slice().chain(source), self.workspace, |member| {
                self.member(member)
            });
        }
        let name = path.display().to_string();
        content::read_cib(start.as_slice().chain(source)).map_err(|problem| {
            io::Error::other(format!("expected a tar archive (plain, bzip2, gzip or xz) or a CIB; {problem}"))
        })?;
        self.facts.add_input(SavedInput { name, file: path.to_owned(), modified })
    }

    fn member(&mut self, member: Member<'_>) -> io::Result<()> {
        match (self.classify(member.path)?, member.content) {
            (Some(Kind::Input), Some(content)) => self.copy_input(member.path, content, member.modified),
            (Some(kind), Some(content)) => {
                self.node_file(kind, member.path, content);
                Ok(())
            }
            (kind, _) => {
                self.skip_link(kind, member.path);
                Ok(())
            }
        }
    }

    fn copy_input(&mut self, path: &Path, content: &mut dyn Read, modified: i64) -> io::Result<()> {
        let file = self.workspace.path().join(format!("input-{}", self.facts.inputs.len()));
        // One byte more, so that the replay reports an oversized input as such.
        self.copied_bytes += io::copy(&mut content.take(CIB_BYTES_MAX + 1), &mut File::create(&file)?)?;
        if self.copied_bytes > COPIED_BYTES_MAX {
            let limit = COPIED_BYTES_MAX >> 30;
            return Err(io::Error::other(format!("its saved inputs exceed the limit of {limit} GiB")));
        }
        self.facts.add_input(SavedInput { name: path.display().to_string(), file, modified })
    }

    fn folder(&mut self, top: &Path) -> io::Result<()> {
        let mut pending = vec![top.to_owned()];
        while let Some(folder) = pending.pop() {
            let entries = match fs::read_dir(&folder) {
                Ok(entries) => entries,
                Err(error) => {
                    self.facts.unreadable(folder.display(), describe(&error), CHECK_THE_FILE);
                    continue;
                }
            };
            for entry in entries {
                let path = entry?.path();
                match (self.classify(&path)?, path.symlink_metadata()) {
                    (_, Err(error)) => {
                        self.facts.unreadable(path.display(), describe(&error), CHECK_THE_FILE)
                    }
                    (_, Ok(data)) if data.is_dir() => pending.push(path),
                    (Some(kind), Ok(data)) if data.is_file() => self.folder_file(kind, path, data.mtime())?,
                    (kind, _) => self.skip_link(kind, &path),
                }
            }
        }
        Ok(())
    }

    fn folder_file(&mut self, kind: Kind, path: PathBuf, modified: i64) -> io::Result<()> {
        if kind == Kind::Input {
            return self.facts.add_input(SavedInput {
                name: path.display().to_string(),
                file: path,
                modified,
            });
        }
        match content::open(&path) {
            Ok(mut file) => self.node_file(kind, &path, &mut file),
            Err(error) => self.facts.unreadable(path.display(), describe(&error), CHECK_THE_FILE),
        }
        Ok(())
    }

    /// Counts a file against the limits, and returns its kind if the check needs it.
    fn classify(&mut self, path: &Path) -> io::Result<Option<Kind>> {
        let kind = Kind::of(path);
        self.files += 1;
        self.node_files += usize::from(matches!(kind, Some(Kind::Cib | Kind::Sysinfo)));
        if self.workspace.is_interrupted() {
            Err(io::Error::other("interrupted"))
        } else if self.files > FILES_MAX {
            Err(io::Error::other(format!("more than the limit of {FILES_MAX} files")))
        } else if self.node_files > NODE_FILES_MAX {
            Err(io::Error::other(format!(
                "more than the limit of {NODE_FILES_MAX} CIBs and sysinfo.txt files"
            )))
        } else {
            Ok(kind)
        }
    }

    /// Reports an input that is a link or special file. Other links lose nothing: `crm_report` moves files that are equal
    /// on all nodes to its top folder, and links to them.
    fn skip_link(&mut self, kind: Option<Kind>, path: &Path) {
        self.shares_sysinfo |= kind == Some(Kind::Sysinfo);
        if kind == Some(Kind::Input) {
            let remedy = "Replace it with the file itself; links in a report are not followed";
            self.facts.unreadable(path.display(), "not a regular file", remedy);
        }
    }

    fn node_file(&mut self, kind: Kind, path: &Path, content: &mut dyn Read) {
        let read = if kind == Kind::Cib {
            content::read_cib(content).map(|(tree, _)| self.offer_cib(tree, path))
        } else {
            let node = path.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
            let text = content::read_text(content).map_err(|error| describe(&error));
            text.map(|text| self.facts.software.push(Software::parse(&node, &text)))
        };
        if let Err(problem) = read {
            self.facts.unreadable(path.display(), problem, CHECK_THE_FILE);
        }
    }

    /// Keeps the newest CIB. A queried one wins over the stored one of the same epoch, whose `num_updates` is zero.
    fn offer_cib(&mut self, tree: xml::Element, path: &Path) {
        let origin = path.display().to_string();
        let is_newer =
            |known: &Cib| (cib::Version::of(&tree), &known.origin) > (cib::Version::of(&known.tree), &origin);
        if self.facts.cib.as_ref().is_none_or(is_newer) {
            self.facts.cib = Some(Cib { tree, origin });
        }
    }
}
