// SPDX-License-Identifier: GPL-2.0-or-later
//! What it takes to change a parameter of a resource that runs, and which parameters are nobody's business.
//!
//! Decides: how an agent reloads, if it does, and what its description says of that. Given: the description. Leaves to others:
//! comparing what a resource runs with to what is configured. The rules are those of "reload-agent" and of `reloadable` and `unique`
//! in <https://github.com/ClusterLabs/OCF-spec/blob/main/ra/1.1/resource-agent-api.md>.

use crate::Description;

/// How an agent takes in changed parameters without a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reload {
    /// By `reload-agent`; which parameters it can take so, it says of each.
    Agent,
    /// By `reload`, as before version 1.1 of the standard: all but unique ones.
    Old,
}

impl Reload {
    /// The action that does it.
    pub const fn action(self) -> &'static str {
        match self {
            Reload::Agent => "reload-agent",
            Reload::Old => "reload",
        }
    }
}

/// Parameters that are secret if an agent does not say of any that it is.
const SECRETS: [&str; 3] = ["password", "passwd", "user"];

impl Description {
    /// How the agent reloads; `None` if it has to be restarted.
    pub fn reload(&self) -> Option<Reload> {
        let standard = self.xml.child("version").map(|version| version.text()).unwrap_or_default();
        let numbers: Vec<u32> = standard.trim().split('.').map_while(|part| part.parse().ok()).collect();
        if numbers >= vec![1, 1] {
            return self.action(Reload::Agent.action()).map(|_| Reload::Agent);
        }
        // Pacemaker ignores case for this name only (`controld_cache_metadata`).
        let reloads =
            self.actions.iter().any(|action| action.name.eq_ignore_ascii_case(Reload::Old.action()));
        reloads.then_some(Reload::Old)
    }

    /// The parameters that take a restart when they change; `None` if all do, since the agent cannot reload.
    pub fn restarting(&self) -> Option<Vec<&str>> {
        let reload = self.reload()?;
        let restarts = self.parameters.iter().filter(|parameter| match reload {
            Reload::Agent => !parameter.reloadable,
            Reload::Old => parameter.unique,
        });
        // The last comes first, as in everything that Pacemaker has recorded so far.
        Some(restarts.rev().map(|parameter| parameter.name.as_str()).collect())
    }

    /// The parameters that are secret.
    pub fn secrets(&self) -> Vec<&str> {
        let says = self.parameters.iter().any(|parameter| parameter.private);
        let secret = self.parameters.iter().filter(|parameter| match says {
            true => parameter.private,
            false => SECRETS.contains(&parameter.name.as_str()),
        });
        secret.rev().map(|parameter| parameter.name.as_str()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agent(version: &str, action: &str, parameters: &str) -> Description {
        let text = format!(
            "<resource-agent name='x' version='9'><version>{version}</version><parameters>{parameters}</parameters>\
             <actions><action name='start'/><action name='{action}'/></actions></resource-agent>"
        );
        Description::parse(&text).unwrap()
    }

    #[test]
    fn what_can_be_reloaded_depends_on_the_standards_version() {
        let parameters = "<parameter name='a' reloadable='1'/><parameter name='b' unique='1'/><parameter name='c' unique-group='g'/>";
        let restarting =
            |version, action| agent(version, action, parameters).restarting().map(|names| names.join(" "));
        assert_eq!(restarting("1.1", "reload-agent").as_deref(), Some("c b"));
        assert_eq!(restarting("1.10", "reload-agent").as_deref(), Some("c b"));
        assert_eq!(restarting("1.0", "reload").as_deref(), Some("b"));
        assert_eq!(restarting("", "Reload").as_deref(), Some("b"));
        assert_eq!(restarting("1.1", "reload"), None, "that reloads the service, not its parameters");
        assert_eq!(restarting("1.0", "reload-agent"), None);
        assert_eq!(restarting("1.1", "stop"), None);
    }

    #[test]
    fn secrets_are_those_the_agent_names_or_the_usual_ones() {
        let named = agent("1", "stop", "<parameter name='passwd'/><parameter name='key' private='1'/>");
        assert_eq!(named.secrets(), ["key"]);
        let silent =
            agent("1", "stop", "<parameter name='user'/><parameter name='x'/><parameter name='passwd'/>");
        assert_eq!(silent.secrets(), ["passwd", "user"]);
    }
}
