// SPDX-License-Identifier: GPL-2.0-or-later
//! Derives from an agent's metadata how it reloads, which parameters require a restart, and which are private.
//!
//! See `reload-agent`, `reloadable` and `unique` in
//! <https://github.com/ClusterLabs/OCF-spec/blob/main/ra/1.1/resource-agent-api.md>.

use crate::Description;

/// The mechanism by which an agent applies changed parameters without a restart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reload {
    /// `reload-agent`, for parameters marked `reloadable`.
    Agent,
    /// `reload`, as before OCF 1.1, for parameters not marked `unique`.
    Old,
}

impl Reload {
    /// The name of the reload action.
    pub const fn action(self) -> &'static str {
        match self {
            Reload::Agent => "reload-agent",
            Reload::Old => "reload",
        }
    }
}

impl Description {
    /// The agent's reload mechanism; `None` if it cannot reload.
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

    /// The parameters whose change requires a restart; `None` if all do, because the agent cannot reload.
    pub fn restarting(&self) -> Option<Vec<&str>> {
        let reload = self.reload()?;
        let restarts = self.parameters.iter().filter(|parameter| match reload {
            Reload::Agent => !parameter.reloadable,
            Reload::Old => parameter.unique,
        });
        // Reverse order, to match the history that Pacemaker has recorded.
        Some(restarts.rev().map(|parameter| parameter.name.as_str()).collect())
    }

    /// The names of the private parameters.
    pub fn secrets(&self) -> Vec<&str> {
        let says = self.parameters.iter().any(|parameter| parameter.private);
        let secret = self.parameters.iter().filter(|parameter| match says {
            true => parameter.private,
            false => model::secret::PRIVATE_BY_DEFAULT.contains(&parameter.name.as_str()),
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
