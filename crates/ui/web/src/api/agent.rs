// SPDX-License-Identifier: GPL-2.0-or-later
//! The installed agents, their meta-data and the meta-attributes, from which the page builds its forms.
//!
//! `crm_resource` lists and runs the agents, as the logged-in user and in the node's environment.

use super::ApiRequest;
use crate::app::App;
use crate::reply::{ApiError, Reply};
use crate::tool;
use crate::view::View;
use agents::{Description, Standard};
use hyper::StatusCode;
use model::options::{Audience, FENCING_PARAMETERS, OptionInfo, PRIMITIVE_META_ATTRIBUTES, meta};
use serde_json::{Value, json};
use std::sync::Arc;
use watch::Action;
use xml::Element;

macro_rules! parameters {
    () => {
        "[{name: text, type: text, required: flag, advanced: flag, deprecated: flag, secret: flag, default: text|null, \
         values: [text], summary: text|null, description: text|null}]"
    };
}
/// The response of [`describe`].
pub const AGENT: &str = concat!(
    "{name: text, summary: text|null, description: text|null, parameters: ",
    parameters!(),
    ", actions: [{name: text, timeout: text|null, interval: text|null, role: text|null}]}"
);
/// The response of [`meta_attributes`], by the name of the resource's element.
pub const META_ATTRIBUTES: &str = concat!("{*: ", parameters!(), "}");

pub async fn list(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let view = request.view()?;
    let providers = listing(view, "--list-ocf-providers").await?;
    // `service` only repeats `systemd` and `lsb`.
    let others = [Standard::Systemd, Standard::Lsb, Standard::Stonith].map(|class| class.as_str().to_owned());
    let mut agents = Vec::new();
    for prefix in providers.iter().map(|provider| format!("ocf:{provider}")).chain(others) {
        let names = listing(view, &format!("--list-agents={prefix}")).await?;
        agents.extend(names.iter().map(|name| format!("{prefix}:{name}")));
    }
    Ok(Reply::json(json!({ "agents": agents }).to_string()))
}

/// Returns the names that `crm_resource` lists. It fails if there are none.
async fn listing(view: &View, option: &str) -> Result<Vec<String>, ApiError> {
    let (names, outcome) = tool::run(view, Action::of_words(&["crm_resource", option])).await?;
    Ok(if outcome.code == Some(0) { names.lines().map(str::to_owned).collect() } else { Vec::new() })
}

pub async fn describe(_: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let (view, name) = (request.view()?, request.parameter("name").unwrap_or_default());
    let class = name.split_once(':').and_then(|(class, _)| Standard::named(class));
    let (Some(class), Some((prefix, agent))) = (class, name.rsplit_once(':')) else {
        let why = format!(
            "'{name}' is not an agent's name; expected one such as ocf:heartbeat:IPaddr2 or systemd:nginx"
        );
        return Err(ApiError::bad_request(why));
    };
    // These classes are executed for their meta-data, and any program in /usr/sbin would pass as a fence agent.
    if class.has_parameters() {
        let installed = listing(view, &format!("--list-agents={prefix}")).await?;
        if !installed.iter().any(|known| known == agent) {
            let near = installed.iter().find(|known| known.eq_ignore_ascii_case(agent));
            let hint = near.map(|near| format!("; did you mean {prefix}:{near}?")).unwrap_or_default();
            return Err(ApiError::new(
                StatusCode::NOT_FOUND,
                format!("{name} is not installed on this node{hint}"),
            ));
        }
    }
    let command = Action::of_words(&["crm_resource", &format!("--show-metadata={name}")]);
    let (text, outcome) = tool::run(view, command).await?;
    let description = match outcome.code {
        Some(0) => Description::parse(&text).map_err(|error| format!("{name}: {error}")),
        _ => Err(outcome.output.trim().to_owned()),
    };
    let description = description.map_err(|why| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, why))?;
    Ok(Reply::json(agent_json(name, class, &description).to_string()))
}

fn agent_json(name: &str, class: Standard, agent: &Description) -> Value {
    let elements = |outer: &str| agent.xml.child(outer).into_iter().flat_map(Element::elements);
    let mut parameters: Vec<Value> = elements("parameters").filter_map(parameter_json).collect();
    if class == Standard::Stonith {
        // The fencer supplies the action; Pacemaker Explained advises against configuring it.
        parameters.retain(|parameter| parameter["name"] != "action");
        parameters.extend(FENCING_PARAMETERS.iter().map(option_json));
    }
    let action = |action: &Element| {
        let [timeout, interval, role] = ["timeout", "interval", "role"].map(|name| action.attr(name));
        Some(json!({ "name": action.attr("name")?, "timeout": timeout, "interval": interval, "role": role }))
    };
    let actions: Vec<Value> = elements("actions").filter_map(action).collect();
    json!({ "name": name, "summary": agent.short, "description": agent.long, "parameters": parameters, "actions": actions })
}

/// Reads a `<parameter>` of the OCF Resource Agent API 1.1 (`ra-api.rng`), where deprecation is a child element. Fence
/// agents have it as an attribute.
fn parameter_json(parameter: &Element) -> Option<Value> {
    let flag = |name| parameter.attr(name).and_then(model::parse_bool) == Some(true);
    let text = |name| {
        parameter.child(name).map(|child| child.text().trim().to_owned()).filter(|text| !text.is_empty())
    };
    let content = parameter.child("content");
    let options = content.into_iter().flat_map(|content| content.elements_named("option"));
    let values: Vec<&str> = options.filter_map(|option| option.attr("value")).collect();
    let kind = content.and_then(|content| content.attr("type")).unwrap_or("string");
    let default = content.and_then(|content| content.attr("default")).filter(|text| !text.is_empty());
    let is_deprecated = flag("deprecated") || parameter.child("deprecated").is_some();
    let is_secret = kind != "boolean" && (flag("private") || model::is_secret(parameter.attr("name")?));
    Some(json!({
        "name": parameter.attr("name")?, "type": kind, "required": flag("required"), "advanced": flag("advanced"),
        "deprecated": is_deprecated, "secret": is_secret, "default": default, "values": values,
        "summary": text("shortdesc"), "description": text("longdesc"),
    }))
}

fn option_json(option: &OptionInfo) -> Value {
    json!({
        "name": option.name, "type": option.kind.as_str(), "required": false, "secret": false,
        "advanced": option.audience == Audience::Advanced, "deprecated": option.audience == Audience::Deprecated,
        "default": option.default, "values": option.kind.values(), "summary": option.short, "description": option.long,
    })
}

pub async fn meta_attributes(_: Arc<App>, _: ApiRequest) -> Result<Reply, ApiError> {
    // Members inherit a collective resource's meta-attributes, but only a primitive can be a guest node.
    let inherited = || PRIMITIVE_META_ATTRIBUTES.iter().filter(|option| !option.name.starts_with("remote-"));
    let with_inherited = |own: &[OptionInfo]| {
        own.iter().map(option_json).chain(inherited().map(option_json)).collect::<Value>()
    };
    let clone = [
        meta::PROMOTABLE.info,
        meta::CLONE_MAX.info,
        meta::CLONE_NODE_MAX.info,
        meta::CLONE_MIN.info,
        meta::PROMOTED_MAX.info,
        meta::PROMOTED_NODE_MAX.info,
        meta::INTERLEAVE.info,
        meta::NOTIFY.info,
        meta::CLONE_ORDERED.info,
        meta::GLOBALLY_UNIQUE.info,
    ];
    let primitive: Value = PRIMITIVE_META_ATTRIBUTES.iter().map(option_json).collect();
    let (clone, inherited) = (with_inherited(&clone), with_inherited(&[]));
    let all = json!({ "primitive": primitive, "group": inherited, "clone": clone, "bundle": inherited });
    Ok(Reply::json(all.to_string()))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;
    use crate::shape::{misfit, schema};

    #[test]
    fn a_fence_agent_gets_the_fencers_parameters_instead_of_action() {
        let agent = Description::parse(
            "<resource-agent name='fence_x' shortdesc='X'><parameters><parameter name='action' required='1'/>\
             <parameter name='auth' required='1'><content type='select' default=''><option value='md5'/></content></parameter>\
             <parameter name='ipaddr' deprecated='1'/><parameter name='old'><deprecated/></parameter></parameters>\
             <actions><action name='monitor' timeout='20s'/></actions></resource-agent>",
        );
        let agent = agent_json("stonith:fence_x", Standard::Stonith, &agent.unwrap());
        assert_eq!(misfit(&agent, &schema(AGENT).unwrap(), ""), None);
        let [auth, ipaddr, old, fencers @ ..] = agent["parameters"].as_array().unwrap().as_slice() else {
            panic!()
        };
        assert_eq!(
            (&auth["required"], &auth["values"], &auth["default"]),
            (&json!(true), &json!(["md5"]), &Value::Null)
        );
        assert!(ipaddr["deprecated"] == true && old["deprecated"] == true);
        assert!(fencers.iter().any(|parameter| parameter["name"] == "pcmk_host_list"));
    }
}
