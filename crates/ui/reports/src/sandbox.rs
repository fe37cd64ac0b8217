// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests suggested commands by running the real tools, as child processes, on a temporary copy of the CIB.

use cib_client::{read_file, replace_file};
use output::EDITING_TOOLS;
use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use tempfile::TempDir;
use xml::Element;

/// A temporary directory for commands, created on first use.
#[derive(Default)]
pub(super) struct Sandbox {
    stage: Option<(TempDir, PathBuf)>,
}

impl Sandbox {
    /// Returns the CIB after `command`, or `None` if the command failed or could not be run.
    pub fn perform(&mut self, command: &str, cib: &Element) -> Option<Element> {
        let words = shell_quoting::split(command)?;
        let (name, arguments) = words.split_first()?;
        if !EDITING_TOOLS.contains(&name.as_str()) {
            return None;
        }
        if self.stage.is_none() {
            self.stage = Some((tempfile::tempdir().ok()?, std::env::current_exe().ok()?));
        }
        let (folder, program) = self.stage.as_ref()?;
        let file = folder.path().join("cib.xml");
        replace_file(&file, cib.to_string().as_bytes()).ok()?;
        let mut call = Command::new(program);
        call.arg0(OsStr::new(name)).args(arguments).env("CIB_file", &file);
        for variable in ["CIB_shadow", "CIB_port", "PCMK_stderr", "HA_stderr"] {
            call.env_remove(variable);
        }
        call.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        call.status().ok()?.success().then(|| read_file(&file).ok())?
    }
}
