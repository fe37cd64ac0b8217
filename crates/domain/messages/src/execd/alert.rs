// SPDX-License-Identifier: GPL-2.0-or-later
//! An alert: an agent that an executor is asked to run so that somebody hears of an event.

use super::{ExecdMessageError, Fields, Parameters, parameters_from_xml, parameters_to_xml};
use xml::Element;

/// An alert to be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alert {
    /// Its id in the configuration.
    pub id: String,
    /// The agent's file.
    pub path: String,
    /// How long the agent may take; zero for no limit.
    pub timeout_ms: u64,
    /// Variables of its environment (`CRM_alert_…`, and those of the configuration), by their whole names.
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
