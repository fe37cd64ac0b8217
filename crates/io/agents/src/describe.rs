// SPDX-License-Identifier: GPL-2.0-or-later
//! Parses agent metadata: parameters and actions, including older spellings.

mod prolog;

use model::Interval;
use xml::{Element, Limits, TextPolicy};

/// An agent's parsed metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Description {
    pub name: String,
    /// The agent's version, or else the OCF version that it implements.
    pub version: Option<String>,
    /// The `shortdesc` text.
    pub short: Option<String>,
    /// The `longdesc` text.
    pub long: Option<String>,
    pub parameters: Vec<Parameter>,
    pub actions: Vec<Action>,
    /// The complete `<resource-agent>` element.
    pub xml: Element,
}

/// A parameter in an agent's metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    pub name: String,
    pub required: bool,
    /// Whether `reload-agent` can apply a change without a restart.
    pub reloadable: bool,
    /// Marked `unique`. Before OCF 1.1, changing such a parameter takes a restart; `unique-group` has no such effect.
    pub unique: bool,
    /// Whether the value is sensitive.
    pub private: bool,
    /// The default, if any.
    pub default: Option<String>,
    /// The `shortdesc` text.
    pub short: Option<String>,
}

/// An action in an agent's metadata.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    pub name: String,
    /// The advised minimum timeout.
    pub timeout: Option<Interval>,
    /// The advised interval.
    pub interval: Option<Interval>,
    /// For a fence agent's `on`: whether to unfence nodes when they join.
    pub automatic: bool,
    /// For a fence agent: whether the action must run on the target node.
    pub on_target: bool,
}

/// An error from parsing agent metadata.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetadataError {
    #[error("meta-data is not XML: {0}")]
    NotXml(String),
    /// The root element is not `<resource-agent>`.
    #[error("meta-data is <{0}>, expected <resource-agent>")]
    NotAnAgent(String),
}

/// Parser limits for metadata, which comes from an external program and is normally small.
const LIMITS: Limits =
    Limits { depth: 32, bytes: 4 << 20, nodes: 100_000, attributes: 100, value_bytes: 1 << 20 };

impl Description {
    /// Parses the output of an agent's `meta-data` action.
    pub fn parse(text: &str) -> Result<Description, MetadataError> {
        let root = xml::parse_with(&prolog::simplify(text), TextPolicy::Keep, LIMITS)
            .map_err(|error| MetadataError::NotXml(error.to_string()))?;
        if root.name() != "resource-agent" {
            return Err(MetadataError::NotAnAgent(root.name().to_owned()));
        }
        let list = |outer: &str, inner: &'static str| {
            let found = root.child(outer).into_iter().flat_map(move |list| list.elements_named(inner));
            found.cloned().collect::<Vec<_>>()
        };
        let mut actions = list("actions", "action");
        if is_linux_ha_plugin(&root) {
            // Every plugin has these, but lists only a resource's actions. Without `reboot`, the fencer would switch off.
            actions.extend(
                ["reboot", "off", "on", "list"].map(|name| Element::new("action").with_attr("name", name)),
            );
        }
        Ok(Description {
            name: root.attr("name").unwrap_or_default().to_owned(),
            version: root
                .attr("version")
                .map(str::to_owned)
                .or_else(|| root.child("version").map(|version| version.text().trim().to_owned())),
            short: root.attr("shortdesc").map(str::to_owned).or_else(|| text_of(&root, "shortdesc")),
            long: text_of(&root, "longdesc"),
            parameters: list("parameters", "parameter").iter().filter_map(Parameter::from_xml).collect(),
            actions: actions.iter().filter_map(Action::from_xml).collect(),
            xml: root,
        })
    }

    pub fn parameter(&self, name: &str) -> Option<&Parameter> {
        self.parameters.iter().find(|parameter| parameter.name == name)
    }

    pub fn action(&self, name: &str) -> Option<&Action> {
        self.actions.iter().find(|action| action.name == name)
    }

    /// The default for `pcmk_host_argument`: `plug` or else `port`; `None` if the fence agent has neither.
    pub fn host_argument(&self) -> Option<&'static str> {
        ["plug", "port"].into_iter().find(|name| self.parameter(name).is_some())
    }
}

/// Whether metadata is the output of cluster-glue's `stonith -m`.
pub(crate) fn is_linux_ha_plugin(root: &Element) -> bool {
    root.child("special").is_some_and(|special| special.attr("tag") == Some("heartbeat"))
}

fn text_of(element: &Element, child: &str) -> Option<String> {
    element.child(child).map(|child| child.text().trim().to_owned()).filter(|text| !text.is_empty())
}

fn flag(element: &Element, name: &str) -> bool {
    element.attr(name).and_then(model::parse_bool) == Some(true)
}

impl Parameter {
    fn from_xml(parameter: &Element) -> Option<Parameter> {
        Some(Parameter {
            name: parameter.attr("name")?.to_owned(),
            required: flag(parameter, "required"),
            reloadable: flag(parameter, "reloadable"),
            unique: flag(parameter, "unique"),
            private: flag(parameter, "private"),
            default: parameter
                .child("content")
                .and_then(|content| content.attr("default"))
                .map(str::to_owned),
            short: text_of(parameter, "shortdesc"),
        })
    }
}

impl Action {
    fn from_xml(action: &Element) -> Option<Action> {
        let span = |name| action.attr(name).and_then(|text| text.parse().ok());
        Some(Action {
            name: action.attr("name")?.to_owned(),
            timeout: span("timeout"),
            interval: span("interval"),
            automatic: flag(action, "automatic") || flag(action, "required"),
            on_target: flag(action, "on_target"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FENCE: &str = r#"<?xml version="1.0"?>
<resource-agent name="fence_x" shortdesc="Fences X"><longdesc>Long &amp; clear.</longdesc>
<parameters><parameter name="port" unique="1" required="1"><content type="string" default="a"/>
<shortdesc lang="en">Plug</shortdesc></parameter></parameters>
<actions><action name="on" automatic="1" on_target="1"/><action name="reboot" timeout="20s"/></actions>
</resource-agent>"#;

    #[test]
    fn descriptions_are_understood() {
        let agent = Description::parse(FENCE).unwrap();
        assert_eq!((agent.name.as_str(), agent.short.as_deref()), ("fence_x", Some("Fences X")));
        assert_eq!(agent.long.as_deref(), Some("Long & clear."));
        assert_eq!(agent.host_argument(), Some("port"));
        let port = agent.parameter("port").unwrap();
        assert!(port.required && port.unique && !port.reloadable);
        assert_eq!((port.default.as_deref(), port.short.as_deref()), (Some("a"), Some("Plug")));
        assert!(agent.action("on").is_some_and(|on| on.automatic && on.on_target));
        assert_eq!(agent.action("reboot").unwrap().timeout, Some(Interval::from_secs(20)));
    }

    #[test]
    fn what_is_none_is_refused() {
        let refused = |text| Description::parse(text).unwrap_err().to_string();
        assert_eq!(refused("<a/>"), "meta-data is <a>, expected <resource-agent>");
        assert!(refused("usage: me").starts_with("meta-data is not XML: "));
    }
}
