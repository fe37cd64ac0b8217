// SPDX-License-Identifier: GPL-2.0-or-later
//! The remedy for an agent that no node has, with the nearest name among the agents on this machine.

use advice::failure::{MissingAgent, agent_name};
use agents::{Finder, Standard};
use diagnostics::names::near;
use scheduler::Agent;
use shell_quoting::quote;
use xml::Element;

pub(super) fn hint(missing: &MissingAgent) -> String {
    let Some(meant) = nearest(&missing.agent) else {
        let resource = quote(&missing.resource);
        return format!(
            "correct the agent's name, or install it and run: systole cleanup {resource} --refresh"
        );
    };
    format!("did you mean {}? {}", agent_name(&meant), correction(&missing.resource, &meant))
}

fn correction(resource: &str, meant: &Agent) -> String {
    let mut primitive = Element::new("primitive").with_attr("id", resource).with_attr("class", &meant.class);
    primitive.set_attr_opt("provider", meant.provider.as_ref());
    primitive.set_attr("type", &meant.name);
    format!("Then run: cibadmin --modify --scope resources --xml-text {}", quote(&primitive.to_string()))
}

/// Returns the installed agent that is most like this one; `None` if there is none, or this one is installed here.
fn nearest(agent: &Agent) -> Option<Agent> {
    let finder = Finder::from_environment();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    let installed =
        runtime.block_on(Standard::named(&agent.class)?.agents(&finder, agent.provider.as_deref()));
    let installed: Vec<&str> = installed.iter().map(String::as_str).collect();
    if installed.contains(&&*agent.name) {
        return None;
    }
    // The provider may be the mistake.
    let providers = agent.provider.as_ref().map(|_| finder.ocf_providers()).unwrap_or_default();
    let has_it = |provider: &&String| finder.ocf_agents(provider).iter().any(|name| **name == *agent.name);
    if let Some(provider) = providers.iter().find(has_it) {
        return Some(Agent { provider: Some(provider.as_str().into()), ..agent.clone() });
    }
    near(&agent.name, &installed).first().map(|&name| Agent { name: name.into(), ..agent.clone() })
}
