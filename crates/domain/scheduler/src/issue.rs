// SPDX-License-Identifier: GPL-2.0-or-later
//! What is wrong with a configuration or a cluster, said so that whoever runs it can mend it.
//!
//! Decides: the words and their severity. Given: what a stage found. Leaves to others: showing them.

use std::fmt;

/// How bad it is. Errors in the configuration make the schedule an error (and `pe-error` inputs), warnings `pe-warn`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// Is so, and may be meant so.
    Notice,
    /// Works, but probably not as meant.
    Warning,
    /// Part of the configuration is ignored.
    Error,
    /// What somebody waits for does not happen.
    Critical,
}

/// What is to be mended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum About {
    /// The configuration.
    Configuration,
    /// The configuration, before a later release: what it says works, and will not for ever.
    Deprecation,
    /// The cluster: nodes are unclean, operations failed. The configuration may be as good as it gets.
    State,
    /// Nothing: it is only told because it decides what becomes of nodes and resources.
    Event,
}

/// One thing that is wrong.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct ConfigIssue {
    /// How bad.
    pub severity: Severity,
    /// Where.
    pub about: About,
    /// What is wrong, where, and what happens instead.
    pub message: String,
    /// The function of Pacemaker's that logs it, by which scripts know it; `None` where that is not kept.
    pub function: Option<&'static str>,
    /// Once in the life of a process is enough, however often it is found.
    pub once: bool,
    /// It is in what only planning looks at (constraints): who just wants to know the state need not be told.
    pub planning: bool,
}

impl ConfigIssue {
    const fn new(severity: Severity, about: About, message: String) -> ConfigIssue {
        ConfigIssue { severity, about, message, function: None, once: false, planning: false }
    }

    /// Part of the configuration is ignored.
    pub fn error(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Error, About::Configuration, message.into())
    }

    /// Works, but probably not as meant.
    pub fn warning(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Warning, About::Configuration, message.into())
    }

    /// Works as meant, and will not in a later release.
    pub fn deprecated(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Warning, About::Deprecation, message.into())
    }

    /// Something in the cluster cannot be helped by the scheduler.
    pub(crate) fn state_error(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Error, About::State, message.into())
    }

    /// Something happened in the cluster that decides where resources may be.
    pub(crate) fn event(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Error, About::Event, message.into())
    }

    /// What was asked of the cluster cannot be done, and whoever asked waits.
    pub(crate) fn standstill(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Critical, About::Event, message.into())
    }

    /// Worth knowing, and nothing to be mended.
    pub(crate) fn remark(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Warning, About::Event, message.into())
    }

    /// Why something is not done that people might expect.
    pub(crate) fn notice(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Notice, About::Event, message.into())
    }

    /// Something in the cluster is not as it should be.
    pub(crate) fn state_warning(message: impl Into<String>) -> ConfigIssue {
        ConfigIssue::new(Severity::Warning, About::State, message.into())
    }

    /// Itself with the function that logs it in Pacemaker.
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
