// SPDX-License-Identifier: GPL-2.0-or-later
//! Collects facts from this node: its CIB, versions, settings and saved inputs. Pacemaker may be running or stopped.

use super::content::{self, describe};
use super::{Cib, Facts, SavedInput, Settings, Software};
use crate::finding::Severity;
use crate::workspace::{Workspace, find_program};
use archive::Kind;
use corosync_conf::Conf;
use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

const CIB_FILE: &str = "var/lib/pacemaker/cib/cib.xml";
const INPUT_FOLDER: &str = "var/lib/pacemaker/pengine";
/// The settings folders of Debian and of the RPM distributions.
const SETTINGS_FOLDERS: [&str; 2] = ["etc/default", "etc/sysconfig"];
/// The time that an installed program gets for a query; Pacemaker's own default for CIB calls is 30 s.
pub const QUERY_TIMEOUT: Duration = Duration::from_secs(30);
const RUN_AS_ROOT: &str = "Run the check as root on a cluster node";

/// Facts that no report contains.
pub struct LocalNode {
    pub root: PathBuf,
    pub pacemaker_settings: Vec<Settings>,
    pub sbd_settings: Option<Settings>,
    /// `None` on a remote node.
    pub corosync_conf: Option<Conf>,
}

/// Collects from the system at `root`.
pub fn collect(root: &Path, workspace: &Workspace) -> Facts {
    let mut facts = Facts::default();
    facts.cib = match query_cib(root, workspace) {
        Some(cib) => Some(cib),
        None => stored_cib(root, &mut facts),
    };
    facts.software.push(software(root, workspace));
    let pacemaker_settings = settings(root, "pacemaker", &mut facts);
    let sbd_settings = settings(root, "sbd", &mut facts).pop();
    let corosync_conf =
        optional_text(&root.join(corosync_conf::FILE.trim_start_matches('/')), &mut facts).map(Conf::new);
    facts.node = Some(LocalNode { root: root.to_owned(), pacemaker_settings, sbd_settings, corosync_conf });
    let folder = root.join(INPUT_FOLDER);
    if let Err(error) = list_inputs(&folder, &mut facts) {
        facts.unreadable(folder.display(), describe(&error), RUN_AS_ROOT);
    }
    facts.sort_inputs();
    facts
}

/// Returns the running cluster's CIB, which has the status section that the stored one lacks.
fn query_cib(root: &Path, workspace: &Workspace) -> Option<Cib> {
    // ACLs may hide parts of the CIB from other users, and the check would miss what is in them.
    if !nix::unistd::geteuid().is_root() {
        return None;
    }
    let output = workspace.output(&find_program(root, "cibadmin")?, "--query", QUERY_TIMEOUT).ok()?;
    let (tree, _) = content::read_cib(output).ok()?;
    Some(Cib { tree, origin: "the running cluster".to_owned() })
}

fn stored_cib(root: &Path, facts: &mut Facts) -> Option<Cib> {
    let path = root.join(CIB_FILE);
    match archive::open(&path).map_err(|error| describe(&error)).and_then(content::read_cib) {
        Ok((tree, _)) => {
            let text = "The running cluster was not queried, so the other nodes' feature sets are unknown";
            facts.findings.push(Severity::Note.finding("offline", text, "Run the check on each node"));
            Some(Cib { tree, origin: path.display().to_string() })
        }
        Err(problem) => {
            facts.unreadable(path.display(), problem, RUN_AS_ROOT);
            None
        }
    }
}

/// A version stays `None` if its program is missing or fails; the version check reports that.
fn software(root: &Path, workspace: &Workspace) -> Software {
    let ask = |(name, option)| {
        let output = workspace.output(&find_program(root, name)?, option, QUERY_TIMEOUT).ok()?;
        content::read_text(output).ok()
    };
    let queries = [("pacemakerd", "--features"), ("cibadmin", "--version"), ("corosync", "-v")];
    Software::parse("this node", &queries.into_iter().filter_map(ask).collect::<Vec<_>>().join("\n"))
}

fn settings(root: &Path, name: &str, facts: &mut Facts) -> Vec<Settings> {
    let paths = SETTINGS_FOLDERS.map(|folder| root.join(folder).join(name));
    let read =
        |path: &PathBuf| Some(Settings::parse(&path.display().to_string(), &optional_text(path, facts)?));
    paths.iter().filter_map(read).collect()
}

/// Reads a file that need not exist.
fn optional_text(path: &Path, facts: &mut Facts) -> Option<String> {
    match archive::open(path).and_then(content::read_text) {
        Ok(text) => return Some(text),
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => facts.unreadable(path.display(), describe(&error), RUN_AS_ROOT),
    }
    None
}

fn list_inputs(folder: &Path, facts: &mut Facts) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if let Some(name) =
            entry.file_name().to_str().filter(|name| Kind::of(Path::new(name)) == Kind::SchedulerInput)
        {
            // The replay reports a file that cannot be examined.
            let modified = entry.metadata().map_or(0, |data| data.mtime());
            facts.add_input(SavedInput { name: name.to_owned(), file: entry.path(), modified })?;
        }
    }
    Ok(())
}
