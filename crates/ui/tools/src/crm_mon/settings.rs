// SPDX-License-Identifier: GPL-2.0-or-later
//! Display settings, set by options and toggled by keys.

use model::Interval;
use status::{Sections, Show};

/// The output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// A continuously redrawn terminal.
    Console,
    Text,
    Html,
    Xml,
    /// XML as it was before 2.0, which old agents read.
    LegacyXml,
    Json,
    /// One line for a monitoring system.
    Simple,
    /// No output.
    None,
}

impl Form {
    /// Returns whether the format is machine-readable. Such formats include everything by default.
    pub fn is_for_programs(self) -> bool {
        matches!(self, Form::Xml | Form::LegacyXml | Form::Json)
    }

    /// Returns the sections that `all` selects. Text and console output omit cluster options.
    pub fn all_sections(self) -> Sections {
        let options = !matches!(self, Form::Text | Form::Console);
        Sections { options, ..Sections::ALL }
    }

    pub fn default_sections(self) -> Sections {
        match self {
            Form::Console | Form::Text | Form::Html => Sections::TEXT_DEFAULT,
            Form::Xml | Form::LegacyXml | Form::Json => Sections::ALL,
            Form::Simple | Form::None => Sections::default(),
        }
    }
}

/// The update mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    Once,
    /// Update continuously.
    Update,
    /// Update continuously in the background.
    Daemon,
}

/// The level of `--fence-history`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FenceLevel {
    Off,
    /// Failed and pending fencing.
    Problems,
    /// Successful fencing as well.
    All,
    /// The full history, including superseded events.
    Full,
}

impl FenceLevel {
    /// Converts a level from 0 to 3.
    pub fn numbered(number: u8) -> Option<FenceLevel> {
        [FenceLevel::Off, FenceLevel::Problems, FenceLevel::All, FenceLevel::Full]
            .get(usize::from(number))
            .copied()
    }

    pub fn number(self) -> u8 {
        self as u8
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Settings {
    pub form: Form,
    pub mode: Mode,
    /// Maximum time between updates.
    pub interval: Interval,
    pub sections: Sections,
    pub show: Show,
    /// Only bans whose ID has this prefix are shown.
    pub ban_prefix: String,
    /// Query the fencing history.
    pub ask_fencer: bool,
    /// Filter by node name or tag.
    pub only_node: Option<String>,
    /// Filter by resource ID or tag.
    pub only_resource: Option<String>,
}

impl Settings {
    /// Derives the history level from the selected sections.
    pub fn fence_level(&self) -> FenceLevel {
        let sections = &self.sections;
        if !self.ask_fencer {
            FenceLevel::Off
        } else if sections.has_all_fencing() {
            FenceLevel::Full
        } else if sections.fencing_succeeded {
            FenceLevel::All
        } else if sections.has_fencing() {
            FenceLevel::Problems
        } else {
            FenceLevel::Off
        }
    }

    /// Selects the sections for a history level.
    pub fn set_fence_level(&mut self, level: FenceLevel) {
        self.ask_fencer = level != FenceLevel::Off;
        self.sections.fencing_failed = level >= FenceLevel::Problems;
        self.sections.fencing_pending = level >= FenceLevel::Problems;
        self.sections.fencing_succeeded = level >= FenceLevel::All;
    }
}
