// SPDX-License-Identifier: GPL-2.0-or-later
//! Interactive keys (the same as Pacemaker's) and their help screen.

use super::settings::{FenceLevel, Settings};
use nix::sys::termios::{LocalFlags, SetArg, Termios, tcgetattr, tcsetattr};
use output::terminal;
use status::Sections;
use std::io::{self, IsTerminal};

/// Returns the sequence that clears the screen, or an empty string if the output cannot be redrawn.
pub(super) fn clear() -> &'static str {
    if terminal::is_screen() { output::CLEAR_SCREEN } else { "" }
}

/// A guard that disables terminal line buffering and echo until dropped.
pub(super) struct Keys(Termios);

impl Keys {
    /// Returns `None` unless standard input is a terminal that can be configured.
    pub fn read_singly() -> Option<Keys> {
        let input = io::stdin();
        let before = tcgetattr(&input).ok().filter(|_| input.is_terminal())?;
        let mut single = before.clone();
        single.local_flags.remove(LocalFlags::ICANON | LocalFlags::ECHO);
        tcsetattr(&input, SetArg::TCSANOW, &single).ok()?;
        Some(Keys(before))
    }
}

impl Drop for Keys {
    fn drop(&mut self) {
        // A closed terminal needs no restoring.
        let _ = tcsetattr(io::stdin(), SetArg::TCSANOW, &self.0);
    }
}

/// The action after a key press.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// Redraw the status.
    Draw,
    /// Show the help screen.
    Explain,
    /// Exit.
    End,
}

/// Applies a key press to the settings.
pub(super) fn press(key: u8, settings: &mut Settings) -> Next {
    let (sections, show) = (&mut settings.sections, &mut settings.show);
    match key {
        b'm' => {
            let next = settings.fence_level().number() + 1;
            settings.set_fence_level(FenceLevel::numbered(next).unwrap_or(FenceLevel::Off));
        }
        b'c' => sections.tickets ^= true,
        b'f' => sections.fail_counts ^= true,
        b'n' => show.by_node ^= true,
        b'o' => {
            sections.operations ^= true;
            show.timing &= sections.operations;
        }
        b'r' => show.inactive ^= true,
        b'R' => show.set_details(!show.clone_detail),
        b't' => {
            show.timing ^= true;
            sections.operations |= show.timing;
        }
        b'A' => sections.attributes ^= true,
        b'L' => sections.bans ^= true,
        b'D' => {
            // Hide the whole summary if any part is visible.
            let on = !has_summary(sections);
            sections.set("summary", on);
            sections.options = false;
        }
        b'b' => show.brief ^= true,
        b'j' => show.pending ^= true,
        b'?' => return Next::Explain,
        b'q' => return Next::End,
        _ => {}
    }
    Next::Draw
}

fn has_summary(sections: &Sections) -> bool {
    sections.stack || sections.dc || sections.times || sections.counts || sections.maintenance
}

/// Returns the help screen.
pub(super) fn explanation(settings: &Settings) -> String {
    let (sections, show) = (&settings.sections, &settings.show);
    let keys = [
        ('c', sections.tickets, "Display cluster tickets"),
        ('f', sections.fail_counts, "Display resource fail counts"),
        ('n', show.by_node, "Group resources by node"),
        ('o', sections.operations, "Display resource operation history"),
        ('r', show.inactive, "Display inactive resources"),
        ('t', show.timing, "Display resource operation history with timing details"),
        ('A', sections.attributes, "Display node attributes"),
        ('L', sections.bans, "Display negative location constraints"),
        ('D', !has_summary(sections), "Hide all headers"),
        ('R', show.clone_detail, "Show more details (node IDs, individual clone instances)"),
        ('b', show.brief, "Brief output"),
        ('j', show.pending, "Display pending state"),
    ];
    let mut text = "Display option change mode\n".to_owned();
    for (key, on, about) in keys {
        text.push_str(&format!("{} {key}: \t{about}\n", if on { '*' } else { ' ' }));
    }
    let level = settings.fence_level().number();
    text.push_str(&format!("{level} m: \tShow fence history (0=off, 3=full)\n  q: \tQuit\n"));
    text + "\nToggle fields via field letter, type any other key to return\n"
}
