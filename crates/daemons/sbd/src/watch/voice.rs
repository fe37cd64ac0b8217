// SPDX-License-Identifier: GPL-2.0-or-later
//! How servants tell the inquisitor what they see: a letter a time, and in the end an exit code.

use crate::Context;
use crate::core::health::Health;
use crate::core::inquisitor::{Ending, Event, Fate};
use std::io::{self, Write as _};
use std::process::ExitStatus;

const WELL: u8 = b'w';
const UNWELL: u8 = b'u';
const STOP: u8 = b's';
const FORMED: u8 = b'f';
const UNKNOWN_NODE: u8 = b'n';
const REMOTE_NODE: u8 = b'r';
const ACTIVE: u8 = b'a';
const IDLE: u8 = b'i';

/// Exit codes, as C's servants have them.
const CODES: [(i32, Ending); 4] = [
    (21, Ending::Told(Fate::Reset)),
    (22, Ending::Told(Fate::Off)),
    (23, Ending::Told(Fate::Crashdump)),
    (30, Ending::CleanStop),
];
const FAILED: i32 = 20;

/// What a letter of a servant means.
pub fn understand(servant: usize, letter: u8) -> Option<Event> {
    match letter {
        WELL => Some(Event::Well(servant)),
        UNWELL => Some(Event::Unwell(servant)),
        STOP => Some(Event::Stop),
        FORMED => Some(Event::Formed(servant)),
        UNKNOWN_NODE => Some(Event::UnknownNode),
        REMOTE_NODE => Some(Event::RemoteNode),
        ACTIVE | IDLE => Some(Event::Active(letter == ACTIVE)),
        _ => None,
    }
}

/// What a servant's end means.
pub fn ending(status: Option<ExitStatus>) -> Ending {
    let code = status.and_then(|status| status.code());
    CODES.iter().find(|(known, _)| Some(*known) == code).map_or(Ending::Failed, |(_, ending)| *ending)
}

/// A servant's voice.
#[derive(Clone, Debug)]
pub struct Voice<'c> {
    context: &'c Context,
    parent: i32,
}

impl<'c> Voice<'c> {
    /// One of a servant of this process.
    pub const fn new(context: &'c Context, parent: i32) -> Voice<'c> {
        Voice { context, parent }
    }

    fn say(&self, letter: u8) {
        let mut out = io::stdout().lock();
        let said = out.write_all(&[letter]).and_then(|()| out.flush());
        // Whoever feeds the watchdog is gone, and the machine is to go, too: others count on it.
        if said.is_err() || nix::unistd::getppid().as_raw() != self.parent {
            self.context.log.write("sbd", model::Level::Warning, "The inquisitor is dead");
            self.context.machine.end(Fate::Timeout, None);
        }
    }

    /// How it is.
    pub fn tell(&self, health: Health) {
        match health {
            Health::Well => self.say(WELL),
            Health::Unwell => self.say(UNWELL),
            // Only to see whether somebody listens.
            Health::Open => self.say(b'-'),
        }
    }

    /// Reports that the cluster has formed, which the inquisitor passes on to a successor of this servant.
    pub fn formed(&self) {
        self.say(FORMED);
    }

    /// Reports that the CIB has no node with the name that SBD uses.
    pub fn unknown_node(&self) {
        self.say(UNKNOWN_NODE);
    }

    /// Reports that this is a remote node.
    pub fn remote_node(&self) {
        self.say(REMOTE_NODE);
    }

    /// Reports whether resources are active on this node.
    pub fn active(&self, is_active: bool) {
        self.say(if is_active { ACTIVE } else { IDLE });
    }

    /// It was told to stop watching.
    pub fn stop(&self) {
        self.say(STOP);
    }

    /// Ends.
    pub fn end(&self, ending: Ending) -> ! {
        let code = CODES.iter().find(|(_, known)| *known == ending).map_or(FAILED, |(code, _)| *code);
        std::process::exit(code)
    }
}
