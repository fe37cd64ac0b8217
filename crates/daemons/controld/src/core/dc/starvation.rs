// SPDX-License-Identifier: GPL-2.0-or-later
//! Keeps a stream of CIB changes from discarding every scheduler run (rule T6).

use super::record::changes_of;
use crate::core::timer::STARVATION_LIMIT;
use model::Instant;
use xml::Element;

#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Starvation {
    /// The last scheduler run finished before the next change.
    #[default]
    None,
    /// Every run since this time was overtaken by a change, except the current one so far.
    Since(Instant),
    /// The same, and the current run continues although it was overtaken.
    Outdated(Instant),
}

impl Starvation {
    /// Records a change during a scheduler run. Returns whether the run continues.
    pub fn defer_change(&mut self, now: Instant) -> bool {
        match *self {
            Starvation::None => *self = Starvation::Since(now),
            Starvation::Since(since) if now >= since + STARVATION_LIMIT => {
                *self = Starvation::Outdated(since)
            }
            Starvation::Since(_) | Starvation::Outdated(_) => {}
        }
        matches!(self, Starvation::Outdated(_))
    }

    pub fn run_finished(&mut self) {
        if let Starvation::Since(_) = self {
            *self = Starvation::None;
        }
    }

    /// Returns whether a change was deferred. The caller must then run the scheduler again.
    pub fn take_deferred(&mut self) -> bool {
        let Starvation::Outdated(since) = *self else { return false };
        *self = Starvation::Since(since);
        true
    }
}

/// Whether a diff changes the configuration or node attributes, and nothing else but the CIB's version.
pub(super) fn is_deferrable(diff: &Element) -> bool {
    let mut paths = changes_of(diff).map(|change| change.attr("path")).peekable();
    let is_setting =
        |path: &str| path.starts_with("/cib/configuration") || path.contains("/transient_attributes[");
    paths.peek().is_some() && paths.all(|path| path.is_some_and(is_setting))
}
