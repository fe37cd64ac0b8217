// SPDX-License-Identifier: GPL-2.0-or-later
//! The result of a fencing action or other fencer request.

use model::{ExecStatus, ExitCode, LegacyRc, OffEvidence};
use xml::Element;

/// An exit code and execution status, with details.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionResult {
    /// The agent's exit code, or the one that a requesting tool should exit with.
    pub exit: ExitCode,
    /// Whether the action was executed, and if not, why.
    pub status: ExecStatus,
    /// A human-readable reason for a failure.
    pub reason: Option<String>,
    /// The agent's standard output.
    pub output: Option<String>,
    /// Why the target of a successful `off` or `reboot` counts as off. Pacemaker's fencer does not say.
    pub evidence: Option<OffEvidence>,
}

impl ActionResult {
    pub const fn ok() -> ActionResult {
        ActionResult {
            exit: ExitCode::OK,
            status: ExecStatus::Done,
            reason: None,
            output: None,
            evidence: None,
        }
    }

    /// The result of a fencing whose target is off.
    pub fn fenced(evidence: OffEvidence) -> ActionResult {
        ActionResult { evidence: Some(evidence), ..ActionResult::ok() }
    }

    /// The result of an action that was not executed.
    pub fn not_done(status: ExecStatus, reason: impl Into<String>) -> ActionResult {
        ActionResult { exit: ExitCode::ERROR, status, reason: Some(reason.into()), ..ActionResult::ok() }
    }

    /// The result of a malformed request.
    pub fn bad_request(reason: impl Into<String>) -> ActionResult {
        ActionResult { exit: ExitCode::PROTOCOL, ..ActionResult::not_done(ExecStatus::Invalid, reason) }
    }

    /// The result of a request with an invalid parameter.
    pub fn bad_parameter(reason: impl Into<String>) -> ActionResult {
        ActionResult { exit: ExitCode::INVALID_PARAM, ..ActionResult::bad_request(reason) }
    }

    /// The result of a request from a client without the required privileges.
    pub fn not_permitted(reason: impl Into<String>) -> ActionResult {
        ActionResult { exit: ExitCode::INSUFFICIENT_PRIV, ..ActionResult::bad_request(reason) }
    }

    /// Whether the action was executed and succeeded.
    pub fn is_ok(&self) -> bool {
        self.status == ExecStatus::Done && self.exit == ExitCode::OK
    }

    /// The equivalent legacy return code, which older interfaces and the tools use.
    pub fn legacy(&self) -> LegacyRc {
        if self.is_ok() {
            return LegacyRc::OK;
        }
        let errno = match self.status {
            ExecStatus::Pending => 115,
            ExecStatus::Cancelled => 125,
            ExecStatus::Timeout => 62,
            ExecStatus::NotInstalled => 2,
            ExecStatus::NotSupported => 95,
            ExecStatus::NotConnected => 107,
            ExecStatus::NoFenceDevice => 19,
            ExecStatus::NoSecrets => 13,
            ExecStatus::Invalid => match self.exit {
                ExitCode::INVALID_PARAM => 22,
                ExitCode::INSUFFICIENT_PRIV => 13,
                ExitCode::PROTOCOL => 71,
                ExitCode::EXPIRED => 113,
                _ => 61,
            },
            // ENODATA: no more specific code applies.
            _ => 61,
        };
        LegacyRc::new(-errno)
    }

    /// Sets the result attributes on an element.
    pub fn write(&self, element: &mut Element) {
        element.set_attr("op-status", self.status.value());
        element.set_attr("rc-code", self.exit.value());
        element.set_attr_opt("exit-reason", self.reason.as_ref());
        element.set_attr_opt("st_output", self.output.as_ref());
        element.set_attr_opt("systole_evidence", self.evidence.map(OffEvidence::word));
        element.set_attr("st_rc", self.legacy().value());
    }

    /// Parses an element's result attributes. A missing result counts as an error.
    pub fn read(element: &Element) -> ActionResult {
        let number = |name| element.attr(name).and_then(|text| text.parse::<i32>().ok());
        let text = |name| element.attr(name).map(str::to_owned);
        match (number("rc-code"), number("op-status")) {
            (Some(exit), Some(status)) => ActionResult {
                exit: ExitCode::new(exit),
                status: ExecStatus::from_value(status),
                reason: text("exit-reason"),
                output: text("st_output"),
                evidence: element.attr("systole_evidence").and_then(OffEvidence::parse),
            },
            // Fencers before 2.1.3 send only the legacy code.
            _ => match number("st_rc") {
                Some(rc) if rc >= 0 => ActionResult { output: text("st_output"), ..ActionResult::ok() },
                Some(rc) => {
                    let status = match -rc {
                        62 | 110 => ExecStatus::Timeout,
                        19 => ExecStatus::NoFenceDevice,
                        95 | 93 => ExecStatus::NotSupported,
                        2 => ExecStatus::NotInstalled,
                        107 => ExecStatus::NotConnected,
                        _ => ExecStatus::Error,
                    };
                    ActionResult::not_done(status, LegacyRc::new(rc).text())
                }
                None => ActionResult::not_done(
                    ExecStatus::Error,
                    "Fencer reply contained neither a full result nor a legacy return code",
                ),
            },
        }
    }

    /// Finds the element with the result attributes: the message or a descendant.
    pub(crate) fn holder(message: &Element) -> &Element {
        let has_it =
            |element: &&Element| element.attr("rc-code").is_some() || element.attr("st_rc").is_some();
        message.descendants().find(has_it).unwrap_or(message)
    }
}
