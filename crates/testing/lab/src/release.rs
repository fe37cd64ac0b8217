// SPDX-License-Identifier: GPL-2.0-or-later
//! The Debian releases that a lab's machines can run.

#[derive(clap::ValueEnum, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Release {
    /// Debian 12, with Pacemaker 2.1.5
    #[default]
    #[value(alias = "12")]
    Bookworm,
    /// Debian 13, with Pacemaker 3.0.0
    #[value(alias = "13")]
    Trixie,
}

impl Release {
    pub const ALL: [Release; 2] = [Release::Bookworm, Release::Trixie];

    /// The code name, as debootstrap takes it.
    pub fn name(self) -> &'static str {
        match self {
            Release::Bookworm => "bookworm",
            Release::Trixie => "trixie",
        }
    }

    /// The end of the names of files and folders that exist once for each release.
    pub fn suffix(self) -> &'static str {
        match self {
            Release::Bookworm => "",
            Release::Trixie => "-trixie",
        }
    }
}
