// SPDX-License-Identifier: GPL-2.0-or-later
//! The line that `systole witness invite` makes. It is a shell command, which we read without a shell.

use serde::{Deserialize, Serialize};
use std::path::Path;

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Invitation {
    pub key: String,
    pub url: String,
    pub certificate: Option<String>,
}

impl Invitation {
    /// Reads a file, or standard input for `-`. An error does not show the path, which may be the invitation itself.
    pub fn read(path: &Path) -> Result<Invitation, String> {
        let text = cib_client::read_secret(path).map_err(|error| diagnostics::os_error_text(&error))?;
        Invitation::parse(&text)
            .ok_or_else(|| "expected a line that begins with echo, as invite makes it".to_owned())
    }

    /// `echo` is built into the shell, so the key is in no process's arguments.
    pub fn line(&self) -> String {
        let certificate =
            self.certificate.as_ref().map(|it| format!(" --certificate {it}")).unwrap_or_default();
        format!("echo {} | systole witness add \"{}\"{certificate}", self.key, self.url)
    }

    /// Finds the line in a text.
    pub fn parse(text: &str) -> Option<Invitation> {
        text.lines().find_map(|line| {
            let words = Vec::from_iter(line.split_whitespace().map(|word| word.trim_matches(['"', '\''])));
            let ["echo", key, "|", "systole", "witness", "add", url, ref rest @ ..] = words[..] else {
                return None;
            };
            let certificate = match rest {
                [] => None,
                ["--certificate", certificate] => Some((*certificate).to_owned()),
                _ => return None,
            };
            (!url.starts_with('-')).then(|| Invitation {
                key: key.to_owned(),
                url: url.to_owned(),
                certificate,
            })
        })
    }
}

impl std::fmt::Debug for Invitation {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Invitation").field("url", &self.url).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_line_of_an_invitation_is_accepted() {
        let line = "echo k3y | systole witness add \"systole://w:5414/town\" --certificate sha256:9a";
        let found = Invitation::parse(&format!("Run this as root.\n{line}\n")).unwrap();
        assert_eq!(found.line(), line);
        assert_eq!(
            [&found.key, &found.url, &found.certificate.unwrap()],
            ["k3y", "systole://w:5414/town", "sha256:9a"]
        );
        for text in [format!("{line}; reboot"), line.replace("\"systole:", "--folder="), "k3y".to_owned()] {
            assert_eq!(Invitation::parse(&text), None, "{text}");
        }
    }
}
