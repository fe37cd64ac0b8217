// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests suggested commands by running the real ones, as child processes, on a temporary copy of the CIB.

use advice::explain::{Command, Forecast, Trial};
use advice::plan::Effect;
use cib_client::{read_file, replace_file};
use model::status::base_name;
use output::EDITING_TOOLS;
use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{self, Stdio};
use tempfile::TempDir;
use xml::Element;

pub(super) struct Sandbox {
    /// The suggestions are to be applied to a CIB file, on which no operation can act.
    is_for_file: bool,
    /// A temporary folder, and this program. Both are found on first use.
    stage: Option<(TempDir, PathBuf)>,
}

impl Sandbox {
    pub const fn new(is_for_file: bool) -> Sandbox {
        Sandbox { is_for_file, stage: None }
    }

    /// See [`advice::explain::Perform`].
    pub fn perform(&mut self, command: &Command, cib: &Element) -> Option<Trial> {
        let options: &[&str] = match command {
            Command::Tool(_) => &[],
            Command::Setting(_) => &["--yes"],
            Command::Operation(_) if self.is_for_file => return None,
            Command::Operation(_) => &["--dry-run", "--output-as=xml"],
        };
        let words = shell_quoting::split(command.line())?;
        let (name, arguments) = words.split_first()?;
        if name != "systole" && !EDITING_TOOLS.contains(&name.as_str()) {
            return None;
        }
        if self.stage.is_none() {
            self.stage = Some((tempfile::tempdir().ok()?, std::env::current_exe().ok()?));
        }
        let (folder, program) = self.stage.as_ref()?;
        let file = folder.path().join("cib.xml");
        replace_file(&file, cib.to_string().as_bytes()).ok()?;
        let mut call = process::Command::new(program);
        call.arg0(OsStr::new(name)).args(arguments).args(options).env("CIB_file", &file);
        for variable in ["CIB_shadow", "CIB_port", "PCMK_stderr", "HA_stderr"] {
            call.env_remove(variable);
        }
        let output = call.stdin(Stdio::null()).stderr(Stdio::null()).output().ok()?;
        match command {
            _ if !output.status.success() => None,
            Command::Operation(_) => forecast(&xml::parse_bytes(&output.stdout).ok()?).map(Trial::Planned),
            Command::Tool(_) | Command::Setting(_) => read_file(&file).ok().map(Trial::Changed),
        }
    }
}

/// Reads the report of a dry run. It has no plan if there is nothing to do.
fn forecast(report: &Element) -> Option<Forecast> {
    let mut forecast = Forecast::default();
    for outcome in report.child("plan")?.elements_named("resource") {
        let id = base_name(outcome.id()?).to_owned();
        if outcome.attr("anyway") == Some("false") && outcome.attr("fate") != Some(Effect::Untouched.as_str())
        {
            forecast.affected.insert(id.clone());
        }
        let nodes = outcome.elements_named("to").filter_map(|place| place.attr("node"));
        forecast.nodes.entry(id).or_default().extend(nodes.map(str::to_owned));
    }
    Some(forecast)
}
