// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads `name=value` from the command line, and the values that must not stand there from a file or standard input.

use advice::lint::Agents;
use diagnostics::{Failure, os_error_text};
use model::ExitCode;
use model::secret::{PLACEHOLDER, has_mask, is_secret, mask_by_form};
use std::fs::File;
use std::io::{self, IsTerminal, Read};

const VALUE_BYTES_MAX: usize = 64 << 10;

/// The endings of a name whose value only says where a secret is, as in `password_script`.
const PLACES: [&str; 4] = ["script", "file", "path", "dir"];

/// A setting has no `Debug`, since the value may be a secret.
#[derive(Clone)]
pub(super) struct Setting {
    pub name: String,
    /// Empty to remove the setting.
    pub value: String,
}

impl Setting {
    pub fn new(name: &str, value: impl Into<String>) -> Setting {
        Setting { name: name.to_owned(), value: value.into() }
    }
}

/// No error quotes a value or a stray word, which may be a secret.
pub(super) fn read(words: &[String], agents: &Agents) -> Result<Vec<Setting>, Failure> {
    let is_name = |name: &str| {
        !name.is_empty()
            && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-.".contains(letter))
    };
    let mut stated: Vec<(&str, &str)> = Vec::new();
    for (number, word) in (1..).zip(words) {
        let Some((name, text)) = word.split_once('=').filter(|(name, _)| is_name(name)) else {
            return Err(Failure::usage(format_args!(
                "setting number {number} is not of the form name=value"
            )));
        };
        if stated.iter().any(|(earlier, _)| *earlier == name) {
            return Err(Failure::usage(format_args!("{name} is given twice")));
        }
        stated.push((name, text));
    }
    stated.into_iter().map(|(name, text)| Ok(Setting::new(name, value(name, text, agents)?))).collect()
}

fn value(name: &str, text: &str, agents: &Agents) -> Result<String, Failure> {
    let unreadable = |source: &str, error: io::Error| {
        Failure::new(
            ExitCode::NOINPUT,
            format_args!("cannot read {name} from {source}: {}", os_error_text(&error)),
        )
    };
    let value = match text.strip_prefix('@') {
        _ if text.is_empty() => return Ok(String::new()),
        Some(path) => from_file(path).map_err(|error| unreadable("its file", error))?,
        None if text == "-" => {
            let prompt = if io::stdin().is_terminal() { format!("{name}: ") } else { String::new() };
            cib_client::ask_for_password(&prompt).map_err(|error| unreadable("standard input", error))?
        }
        None if is_confidential(name, text, agents) => {
            return Err(Failure::usage(format_args!(
                "{name} has a secret, and every user can read a command line; write {name}=- to be asked for it, or {name}=@FILE"
            )));
        }
        None => text.to_owned(),
    };
    let problem = match value.as_str() {
        "" => "is empty",
        value if value.len() > VALUE_BYTES_MAX => "is longer than 64 KiB",
        value if value.contains(is_unwritable) => "has a control character",
        value if has_mask(value) => "is masked; give the real one",
        _ => return Ok(value),
    };
    Err(Failure::new(ExitCode::DATAERR, format_args!("the value of {name} {problem}")))
}

fn is_unwritable(letter: char) -> bool {
    letter.is_control() && !matches!(letter, '\t' | '\n') || matches!(letter, '\u{fffe}' | '\u{ffff}')
}

fn from_file(path: &str) -> io::Result<String> {
    let mut bytes = Vec::new();
    // Room for a byte order mark, a line's end and the letter that shows an excess, all in UTF-16.
    File::open(path)?.take(2 * (VALUE_BYTES_MAX as u64 + 4)).read_to_end(&mut bytes)?;
    Ok(model::encoding::to_text(bytes)?
        .trim_start_matches('\u{feff}')
        .trim_end_matches(['\n', '\r'])
        .to_owned())
}

fn is_confidential(name: &str, value: &str, agents: &Agents) -> bool {
    let mut parameters = agents.described.values().flat_map(|agent| &agent.parameters);
    let declared = parameters.find(|parameter| parameter.name == name);
    let is_place =
        value == PLACEHOLDER || value.starts_with('/') && PLACES.iter().any(|end| name.ends_with(end));
    let is_text = declared.is_none_or(|parameter| !matches!(parameter.kind.as_str(), "boolean" | "select"));
    let is_named = is_secret(name) || declared.is_some_and(|parameter| parameter.is_private);
    is_named && is_text && !is_place || mask_by_form(value, &['=']) != value
}
