// SPDX-License-Identifier: GPL-2.0-or-later
//! Usage errors, worded as in Pacemaker's tools (and GLib).

use super::integer::IntegerError;
use super::{Tool, help};
use clap::error::{ContextKind, ContextValue, Error, ErrorKind};
use clap::{Arg, Command};
use diagnostics::names;
use std::error::Error as _;
use std::ffi::OsString;

/// A value parser's error without further details.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid value")]
pub struct NotUnderstood;

/// Returns the error message, without the program name.
pub(super) fn words(error: &Error, args: &[OsString], command: &Command) -> String {
    let named = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(named)) => named.as_str(),
        _ => "",
    };
    let value = match error.get(ContextKind::InvalidValue) {
        Some(ContextValue::String(value)) => value.as_str(),
        _ => "",
    };
    match error.kind() {
        ErrorKind::UnknownArgument if !named.starts_with('-') => format!("unexpected argument '{named}'"),
        ErrorKind::UnknownArgument => format!("Unknown option {}", as_typed(named, args)),
        // A flag that was given a value.
        ErrorKind::TooManyValues => {
            format!("Unknown option {}", as_typed(named.split(' ').next().unwrap_or(named), args))
        }
        ErrorKind::InvalidValue if value.is_empty() => {
            format!("Missing argument for {}", spelling(named, args, command))
        }
        // Only our own commands have such arguments.
        ErrorKind::InvalidValue if !named.starts_with('-') => {
            let known = match error.get(ContextKind::ValidValue) {
                Some(ContextValue::Strings(known)) => Vec::from_iter(known.iter().map(String::as_str)),
                _ => Vec::new(),
            };
            names::unknown(
                &named.trim_matches(['[', ']', '<', '>']).to_lowercase(),
                value,
                &known,
                known.join(", "),
            )
        }
        ErrorKind::InvalidValue => {
            format!("Invalid value '{value}' for option '{}'", spelling(named, args, command))
        }
        ErrorKind::ValueValidation => {
            let option = spelling(named, args, command);
            let source = error.source();
            if source.is_some_and(|source| source.is::<NotUnderstood>()) {
                return format!("Error parsing option {option}");
            }
            match source.and_then(|source| source.downcast_ref::<IntegerError>()) {
                Some(IntegerError::NotANumber) => {
                    format!("Cannot parse integer value \u{201c}{value}\u{201d} for {option}")
                }
                Some(IntegerError::OutOfRange) => {
                    format!("Integer value \u{201c}{value}\u{201d} for {option} out of range")
                }
                // Custom value parsers supply their own message.
                None => source.map_or_else(|| own_words(error), ToString::to_string),
            }
        }
        _ => own_words(error),
    }
}

/// Returns a hint to add to Pacemaker's message: a similar option name, or the expected value.
pub(super) fn expected<T: Tool>(error: &Error, command: &Command) -> Option<String> {
    let Some(ContextValue::String(named)) = error.get(ContextKind::InvalidArg) else { return None };
    match error.kind() {
        ErrorKind::UnknownArgument => {
            let word = named.split('=').next().unwrap_or(named);
            let shown = command.get_arguments().filter(|arg| !arg.is_hide_set());
            let long: Vec<String> = shown.filter_map(Arg::get_long).map(|long| format!("--{long}")).collect();
            let long: Vec<&str> = long.iter().map(String::as_str).collect();
            let meant = word.strip_prefix("--").and_then(|_| names::suggestion(word, &long));
            Some(meant.unwrap_or_else(|| format!("'{} --help-all' lists all options", T::CALL)))
        }
        ErrorKind::TooManyValues => {
            Some(format!("{} takes no value", named.split(' ').next().unwrap_or(named)))
        }
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => {
            let option = option_named(named, command)?;
            let about = option.get_help().map(ToString::to_string).unwrap_or_default();
            let what = match error.source().is_some_and(|source| source.is::<IntegerError>()) {
                true => "an integer for ",
                false => "",
            };
            Some(format!("expected {what}{}: {about}", help::names(option)))
        }
        _ => None,
    }
}

/// Returns clap's message without its prefix and usage text.
fn own_words(error: &Error) -> String {
    let text = error.render().to_string();
    let text = text.strip_prefix("error: ").unwrap_or(&text);
    text.split("\n\nUsage:").next().unwrap_or(text).trim_end().to_owned()
}

/// An unknown option with the value it was given.
fn as_typed(option: &str, args: &[OsString]) -> String {
    let with_value = format!("{option}=");
    let typed = args.iter().map(|arg| arg.to_string_lossy()).find(|arg| arg.starts_with(&with_value));
    typed.map_or_else(|| option.to_owned(), |typed| typed.into_owned())
}

/// Returns an option as last typed: `-x` or `--xml-file`. `named` is clap's form, `--xml-file <FILE>`.
fn spelling(named: &str, args: &[OsString], command: &Command) -> String {
    let long = first_word(named);
    let option = option_named(named, command);
    let shorts: Vec<char> =
        option.and_then(|option| option.get_short_and_visible_aliases()).unwrap_or_default();
    for arg in args.iter().skip(1).rev().map(|arg| arg.to_string_lossy()) {
        if arg.strip_prefix(long).is_some_and(|rest| rest.is_empty() || rest.starts_with('=')) {
            return long.to_owned();
        }
        let cluster = arg.strip_prefix('-').filter(|rest| !rest.starts_with('-'));
        if let Some(short) = cluster.and_then(|cluster| cluster.chars().find(|c| shorts.contains(c))) {
            return format!("-{short}");
        }
    }
    long.to_owned()
}

fn option_named<'c>(named: &str, command: &'c Command) -> Option<&'c Arg> {
    let name = first_word(named);
    command.get_arguments().find(|arg| match name.strip_prefix("--") {
        Some(long) => arg.get_long() == Some(long),
        None => name.strip_prefix('-').is_some_and(|short| short.chars().next() == arg.get_short()),
    })
}

fn first_word(named: &str) -> &str {
    named.split([' ', '=', '[']).next().unwrap_or(named)
}
