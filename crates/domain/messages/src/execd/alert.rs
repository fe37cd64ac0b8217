// SPDX-License-Identifier: GPL-2.0-or-later
//! The request to run an alert agent.

use super::{ExecdMessageError, Fields, Parameters, parameters_from_xml, parameters_to_xml};
use xml::Element;

/// An alert to be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alert {
    /// The alert's ID in the configuration.
    pub id: String,
    /// The agent's path.
    pub path: String,
    /// The agent's timeout; zero means none.
    pub timeout_ms: u64,
    /// The environment (`CRM_alert_…` and configured variables), by full name.
    pub variables: Parameters,
}

impl Alert {
    pub(super) const ELEMENT: &'static str = "lrmd_alert";

    pub(super) fn to_xml(&self) -> Element {
        Element::new(Alert::ELEMENT)
            .with_attr("lrmd_origin", "systole")
            .with_attr("lrmd_alert_id", &self.id)
            .with_attr("lrmd_alert_path", &self.path)
            .with_attr("lrmd_timeout", self.timeout_ms)
            .with_child(parameters_to_xml(&self.variables))
    }

    pub(super) fn from_xml(fields: &Fields<'_>) -> Result<Alert, ExecdMessageError> {
        Ok(Alert {
            id: fields.text("lrmd_alert_id")?,
            path: fields.text("lrmd_alert_path")?,
            timeout_ms: fields.number("lrmd_timeout")?,
            variables: parameters_from_xml(fields.element),
        })
    }
}
