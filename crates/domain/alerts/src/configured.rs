// SPDX-License-Identifier: GPL-2.0-or-later
//! Parses `<alerts>` as Pacemaker does: a recipient inherits its alert's settings unless it overrides them.

use crate::event::EventKind;
use messages::execd::Parameters;
use model::Interval;
use rules::{DateTime, Input, unpack_blocks};
use std::collections::BTreeMap;
use xml::Element;

const DEFAULT_TIMEOUT_MS: u64 = 30_000;
const DEFAULT_TIMESTAMP: &str = "%H:%M:%S.%06N";

/// An alert agent and one of its recipients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Recipient {
    /// The alert's id.
    pub id: String,
    /// The agent's path.
    pub path: String,
    /// The recipient's `value`, which only the agent interprets.
    pub recipient: Option<String>,
    pub timeout_ms: u64,
    pub timestamp_format: String,
    /// Additional environment variables for the agent.
    pub variables: Parameters,
    selected: Selected,
}

/// The event types that `<select>` enables.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Selected {
    nodes: bool,
    fencing: bool,
    resources: bool,
    attributes: bool,
    /// Limits attribute alerts to these names; `None` means all.
    named: Option<Vec<String>>,
}

impl Selected {
    /// The default, without `<select>`.
    const DEFAULT: Selected =
        Selected { nodes: true, fencing: true, resources: true, attributes: false, named: None };
}

impl Recipient {
    pub fn wants(&self, kind: &EventKind<'_>) -> bool {
        match kind {
            EventKind::Node { .. } => self.selected.nodes,
            EventKind::Fencing { .. } => self.selected.fencing,
            EventKind::Resource { .. } => self.selected.resources,
            EventKind::Attribute { name, .. } => {
                let named = self.selected.named.as_ref();
                self.selected.attributes
                    && named.is_none_or(|named| named.iter().any(|wanted| wanted == name))
            }
        }
    }

    /// Applies the settings of an `<alert>` or `<recipient>`. Returns false if it is disabled.
    fn refine(
        &mut self,
        element: &Element,
        whole: &Element,
        now: DateTime,
        issues: &mut Vec<String>,
    ) -> bool {
        // Only the first set, and without regard to rules, as in Pacemaker.
        if let Some(set) = element.child("instance_attributes") {
            for pair in set.elements_named("nvpair") {
                let Some(name) = pair.attr("name") else { continue };
                self.variables.insert(name.to_owned(), pair.attr("value").unwrap_or_default().to_owned());
            }
        }
        let mut meta = BTreeMap::new();
        let input = Input { cib: Some(whole), ..Input::at(now) };
        let unpacked = unpack_blocks(element, "meta_attributes", None, &input, &mut meta);
        issues.extend(unpacked.issues.iter().map(ToString::to_string));
        let meta = |name: &str| meta.get(name).map(|value| &**value);
        if meta("enabled").is_some_and(|text| model::parse_bool(text) != Some(true)) {
            return false;
        }
        if let Some(text) = meta("timeout") {
            self.timeout_ms = text.parse::<Interval>().map_or(0, Interval::as_ms);
            if self.timeout_ms == 0 {
                self.timeout_ms = DEFAULT_TIMEOUT_MS;
                let id = &self.id;
                issues.push(format!("Alert {id} has invalid timeout '{text}'; using 30s"));
            }
        }
        if let Some(format) = meta("timestamp-format") {
            format.clone_into(&mut self.timestamp_format);
        }
        self.select(element);
        true
    }

    fn select(&mut self, element: &Element) {
        let Some(select) = element.child("select") else { return };
        let has = |name: &str| select.child(name).is_some();
        let attributes = select.child("select_attributes");
        let names = attributes.into_iter().flat_map(|selected| selected.elements_named("attribute"));
        let names: Vec<String> =
            names.filter_map(|attribute| Some(attribute.attr("name")?.to_owned())).collect();
        let selected = Selected {
            nodes: has("select_nodes"),
            fencing: has("select_fencing"),
            resources: has("select_resources"),
            attributes: attributes.is_some(),
            // A recipient without attribute names inherits those of its alert.
            named: if names.is_empty() { self.selected.named.take() } else { Some(names) },
        };
        let any = selected.nodes || selected.fencing || selected.resources || selected.attributes;
        self.selected =
            if any { selected } else { Selected { named: selected.named, ..self.selected.clone() } };
    }
}

/// Returns all recipients in configuration order, and warnings about invalid entries.
pub(super) fn read(alerts: &Element, now: DateTime) -> (Vec<Recipient>, Vec<String>) {
    let (mut recipients, mut issues) = (Vec::new(), Vec::new());
    for alert in alerts.elements_named("alert") {
        let (Some(id), Some(path)) = (alert.id(), alert.attr("path")) else {
            issues.push(format!(
                "Ignoring alert {} because it has no {}",
                alert.id().unwrap_or("(unnamed)"),
                if alert.id().is_some() { "path" } else { "id" }
            ));
            continue;
        };
        let mut common = Recipient {
            id: id.to_owned(),
            path: path.to_owned(),
            recipient: None,
            timeout_ms: DEFAULT_TIMEOUT_MS,
            timestamp_format: DEFAULT_TIMESTAMP.to_owned(),
            variables: Parameters::new(),
            selected: Selected::DEFAULT,
        };
        // A recipient cannot enable a disabled alert.
        if !common.refine(alert, alerts, now, &mut issues) {
            continue;
        }
        let mut has_recipients = false;
        for element in alert.elements_named("recipient") {
            has_recipients = true;
            let recipient = element.attr("value").map(str::to_owned);
            let mut recipient = Recipient { recipient, ..common.clone() };
            if recipient.refine(element, alerts, now, &mut issues) {
                recipients.push(recipient);
            }
        }
        if !has_recipients {
            recipients.push(common);
        }
    }
    (recipients, issues)
}
