// SPDX-License-Identifier: GPL-2.0-or-later
//! Warnings and errors about the configuration or the cluster's state.

use std::fmt;

/// The severity of an issue. Errors cause the input to be saved as `pe-error`, warnings as `pe-warn`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// Noteworthy, but possibly intended.
    Notice,
    /// Works, but probably not as intended.
    Warning,
    /// Part of the configuration is ignored.
    Error,
    /// A requested operation, such as a shutdown, cannot proceed.
    Critical,
}

/// The subject of an issue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum About {
    Configuration,
    /// Configuration that a future release will no longer support.
    Deprecation,
    /// The cluster's state, such as unclean nodes or failed operations. The configuration may be correct.
    State,
    /// An event that affects scheduling and needs no fix.
    Event,
}

/// A problem found in the configuration or status.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct ConfigIssue {
    pub severity: Severity,
    pub about: About,
    pub topic: Option<Topic>,
    /// The problem, its location, and the fallback applied.
    pub message: String,
    /// The Pacemaker function that logs this message, which scripts match on; `None` if not recorded.
    pub function: Option<&'static str>,
    /// Should be logged only once per process.
    pub once: bool,
    /// Concerns constraints only, so status displays may omit it.
    pub planning: bool,
}

/// The issues that callers tell apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topic {
    /// A setting needs fencing, which is disabled.
    FencingDisabled,
    NoFenceDevice,
    UnfenceableNode,
    LegacyName,
    DuplicateOperation,
    UnknownReference,
}

impl ConfigIssue {
    pub(crate) fn on(self, topic: impl Into<Option<Topic>>) -> ConfigIssue {
        ConfigIssue { topic: topic.into(), ..self }
    }

    const fn new(severity: Severity, about: About, message: String) -> ConfigIssue {
        ConfigIssue { severity, about, topic: None, message, function: None, once: false, planning: false }
    }

    /// Reports configuration that is ignored.
    pub fn error(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Error, About::Configuration, message.into())
    }

    /// Reports configuration that probably does not work as intended.
    pub fn warning(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Warning, About::Configuration, message.into())
    }

    /// Reports configuration that a future release will not support.
    pub fn deprecated(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Warning, About::Deprecation, message.into())
    }

    /// Reports a state that the scheduler cannot recover from.
    pub(crate) fn state_error(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Error, About::State, message.into())
    }

    /// Reports an event that restricts placement.
    pub(crate) fn event(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Error, About::Event, message.into())
    }

    /// Reports a request that cannot be completed.
    pub(crate) fn critical(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Critical, About::Event, message.into())
    }

    /// Warns of a condition that needs no fix.
    pub(crate) fn event_warning(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Warning, About::Event, message.into())
    }

    /// Explains why an expected action is not scheduled.
    pub(crate) fn notice(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Notice, About::Event, message.into())
    }

    /// Reports an abnormal state.
    pub(crate) fn state_warning(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Warning, About::State, message.into())
    }

    /// Sets the name of the Pacemaker function that logs this message.
    #[must_use]
    pub const fn logged_by(mut self, function: &'static str) -> ConfigIssue {
        self.function = Some(function);
        self
    }
}

impl fmt::Display for ConfigIssue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}
