// SPDX-License-Identifier: GPL-2.0-or-later
//! Starts a shell or an editor on a shadow copy, or prints how to activate it.

use diagnostics::{Failure, os_error_text};
use model::{ExitCode, LegacyRc};
use output::{Entry, Message, Output};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

/// The relevant environment variables. Empty ones count as unset.
pub(super) struct ToolEnvironment {
    /// The copy in use.
    pub active: Option<String>,
    prompt: Option<String>,
    shell: Option<String>,
    editor: Option<String>,
}

impl ToolEnvironment {
    pub fn of_process() -> ToolEnvironment {
        let set = |name| {
            let value = std::env::var_os(name).filter(|value| !value.is_empty());
            value.map(|value| value.to_string_lossy().into_owned())
        };
        ToolEnvironment {
            active: set("CIB_shadow"),
            prompt: set("PS1"),
            shell: set("SHELL"),
            editor: set("EDITOR"),
        }
    }

    fn is_in_shell_of(&self, name: &str) -> bool {
        self.prompt.as_ref() == Some(&prompt(name))
    }

    fn is_active(&self, name: &str) -> bool {
        self.active.as_deref() == Some(name)
    }
}

/// Returns the shell prompt for a shadow copy.
fn prompt(name: &str) -> String {
    let name: String = name.chars().take(40).collect();
    format!("shadow[{name}] # ")
}

/// The user's next step.
struct Instruction(String);

impl Message for Instruction {
    fn text(&self, _quiet: bool) -> String {
        format!("{}\n", self.0)
    }

    fn entry(&self) -> Option<Entry> {
        Some(Entry::new("instruction").text(&self.0))
    }
}

/// Replaces this process with a shell that uses the copy, or prints how to activate the copy.
pub(super) fn set_up(
    surroundings: &ToolEnvironment,
    name: &str,
    switches: bool,
    batch: bool,
    out: &mut Output<'_>,
) -> Result<(), Failure> {
    if surroundings.is_active(name) && surroundings.is_in_shell_of(name) {
        return Ok(());
    }
    let Some(shell) = surroundings.shell.as_ref().filter(|_| !batch) else {
        let lead = match switches {
            true => "To switch to the named shadow instance",
            false => "A new shadow instance was created. To begin using it",
        };
        return out.emit(&Instruction(format!(
            "{lead}, enter the following into your shell:\n\texport CIB_shadow={name}"
        )));
    };
    out.info("Setting up shadow instance")?;
    out.emit(&Instruction("Press Ctrl+D to exit the crm_shadow shell".to_owned()))?;
    out.flush()?;
    let mut command = Command::new(shell);
    if Path::new(shell).file_name().is_some_and(|name| name == "bash") {
        // Keep startup files from overriding the prompt.
        command.args(["--norc", "--noprofile"]);
    }
    let error = command.env("PS1", prompt(name)).env("CIB_shadow", name).exec();
    let code = error.raw_os_error().map_or(ExitCode::ERROR, |number| LegacyRc::new(-number).exit_code());
    Err(Failure::new(code, format_args!("Failed to launch shell '{shell}': {}", os_error_text(&error))))
}

/// Prints how to deactivate a deleted copy, if it is active.
pub(super) fn tear_down(
    surroundings: &ToolEnvironment,
    name: &str,
    out: &mut Output<'_>,
) -> Result<(), Failure> {
    if !surroundings.is_active(name) {
        return Ok(());
    }
    let text = match surroundings.is_in_shell_of(name) {
        true => "Press Ctrl+D to exit the crm_shadow shell",
        false => {
            "Remember to unset the CIB_shadow variable by entering the following into your shell:\n\tunset CIB_shadow"
        }
    };
    out.emit(&Instruction(text.to_owned()))
}

/// Replaces this process with `EDITOR`, which may include options. Returns only on failure.
pub(super) fn edit(surroundings: &ToolEnvironment, file: &Path) -> Failure {
    let words: Vec<&str> = surroundings.editor.iter().flat_map(|editor| editor.split_whitespace()).collect();
    let Some((editor, options)) = words.split_first() else {
        return Failure::new(ExitCode::NOT_CONFIGURED, "No value for EDITOR defined");
    };
    let error = Command::new(editor).args(options).arg(file).exec();
    let (editor, file, why) = (words.join(" "), file.display(), os_error_text(&error));
    Failure::new(ExitCode::OSFILE, format_args!("Could not invoke EDITOR ({editor} {file}): {why}"))
}
