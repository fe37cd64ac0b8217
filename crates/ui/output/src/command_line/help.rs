// SPDX-License-Identifier: GPL-2.0-or-later
//! Help in Pacemaker's layout: `--help` lists the option groups, `--help-GROUP` shows one, and `--help-all` shows all.

use super::{Tool, groups};
use crate::fold::{hanging, reflowed, wrapped};
use crate::terminal;
use clap::{Arg, Command};
use std::ffi::OsString;

/// Maximum help width, for readability on wide terminals.
const WIDTH_MAX: usize = 100;
/// Maximum width of the name column. A longer name's description starts on the next line.
const NAMES_MAX: usize = 34;

/// Returns the text for the first help option in `args`.
pub(super) fn asked_for<T: Tool>(args: &[OsString], command: &Command) -> String {
    let groups: Vec<_> = groups::<T>().collect();
    let asked = args.iter().skip(1).filter_map(|arg| arg.to_str()?.strip_prefix("--"));
    for word in asked {
        if word == "help-all" {
            let headings = groups.iter().map(|group| Some(group.heading));
            return page::<T>(command, headings.chain([None]));
        }
        if let Some(group) = groups.iter().find(|group| group.option == word) {
            return usage::<T>() + &section(command, Some(group.heading));
        }
    }
    main_options::<T>(command)
}

/// Returns the text of `--help`.
pub(super) fn main_options<T: Tool>(command: &Command) -> String {
    page::<T>(command, [None].into_iter())
}

fn page<T: Tool>(command: &Command, headings: impl Iterator<Item = Option<&'static str>>) -> String {
    let mut text = usage::<T>();
    let about = command.get_long_about().or(command.get_about());
    if let Some(about) = about {
        text.push_str(&format!("\n{}\n", wrapped(about.to_string().trim_end(), width()).join("\n")));
    }
    text.push_str(&section(command, Some("Help Options")));
    for heading in headings {
        text.push_str(&section(command, heading));
    }
    if let Some(after) = command.get_after_help() {
        text.push_str(&format!("\n{}", reflowed(after.to_string().trim_end(), width())));
    }
    text
}

fn usage<T: Tool>() -> String {
    hanging(&format!("Usage:\n  {} {}\n", T::CALL, T::USAGE), width(), |_| false)
}

fn width() -> usize {
    terminal::columns().min(WIDTH_MAX)
}

/// Formats the options under a heading, or the ungrouped ones for `None`.
fn section(command: &Command, heading: Option<&str>) -> String {
    let shown: Vec<(String, &Arg)> = command
        .get_opts()
        .chain(command.get_arguments().filter(|arg| !arg.get_action().takes_values()))
        .filter(|arg| arg.get_help_heading() == heading && !arg.is_hide_set())
        .map(|arg| (names(arg), arg))
        .collect();
    let in_order = command.get_arguments().filter_map(|arg| {
        shown.iter().find(|(_, shown)| shown.get_id() == arg.get_id() && !arg.is_positional())
    });
    let in_order: Vec<_> = in_order.collect();
    if in_order.is_empty() {
        return String::new();
    }
    // Leave most of a narrow terminal for the descriptions.
    let names_max = NAMES_MAX.min(width() * 2 / 5);
    let names = in_order.iter().map(|(names, _)| names.len()).filter(|&names| names <= names_max).max();
    let column = names.unwrap_or(names_max / 2) + 4;
    let mut text = format!("\n{}:\n", heading.unwrap_or("Application Options"));
    for (names, arg) in in_order {
        let about = arg.get_long_help().or(arg.get_help()).map(ToString::to_string).unwrap_or_default();
        let mut lines = wrapped(&about, width() - column).into_iter();
        let first = if names.len() + 2 > column { None } else { lines.next() };
        let line = format!("  {names:<own$}{}", first.unwrap_or_default(), own = column - 2);
        text.push_str(line.trim_end());
        text.push('\n');
        for line in lines {
            let line = format!("{:column$}{line}", "");
            text.push_str(line.trim_end());
            text.push('\n');
        }
    }
    text
}

/// `-x, --xml-file=FILE`
pub(super) fn names(arg: &Arg) -> String {
    let short = arg.get_short().map(|short| format!("-{short}"));
    let long = arg.get_long().map(|long| format!("--{long}"));
    let names: Vec<String> = short.into_iter().chain(long).collect();
    let mut text = names.join(", ");
    if arg.get_action().takes_values()
        && let Some(value) = arg.get_value_names().and_then(|names| names.first())
    {
        let optional = arg.get_num_args().is_some_and(|count| count.min_values() == 0);
        text.push_str(&if optional { format!("[={value}]") } else { format!("={value}") });
    }
    text
}
