// SPDX-License-Identifier: GPL-2.0-or-later
//! Red Hat-style fence agents: builds their standard input, and interprets their exit codes and `list` output.
//!
//! See <https://github.com/ClusterLabs/fence-agents/blob/main/doc/FenceAgentAPI.md>.

use crate::{Description, End, Finder, Invocation, Outcome, Verdict, find::BadName, verdict_without_code};
use model::options::fencing as parameter;
use model::{ExecStatus, OcfCode};
use std::collections::BTreeMap;

/// The default timeout of the `metadata` action.
pub(crate) const DESCRIBE_TIMEOUT_MS: u64 = 10_000;

/// The agent that runs Linux-HA's plugins, through cluster-glue's [`GLUE`].
const LEGACY: &str = "fence_legacy";
const GLUE: &str = "stonith";

/// A fence agent action to execute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<'a> {
    /// `fence_…`, or a Linux-HA plugin.
    pub agent: &'a str,
    /// `off`, `reboot`, `monitor`, `list`, …
    pub action: &'a str,
    pub target: Option<&'a str>,
    /// The device's name for the target, if it differs from the node name.
    pub alias: Option<&'a str>,
    /// The device's parameters, including those that only the fencer reads.
    pub parameters: &'a BTreeMap<String, String>,
    /// The parameter that receives the target, unless `pcmk_host_argument` is set ([`Description::host_argument`]).
    pub host_argument: Option<&'a str>,
    /// The agent's timeout; zero means none.
    pub timeout_ms: u64,
}

/// Returns whether a parameter is hidden from the agent. Other names that start with `pcmk_` belong to the agent
/// (`pcmk_stonith_param` in Pacemaker's `agents.c`).
fn is_for_the_fencer(name: &str) -> bool {
    let is_special = |rest: &str| {
        matches!(
            rest,
            "action_limit"
                | "delay_base"
                | "delay_max"
                | "host_argument"
                | "host_check"
                | "host_list"
                | "host_map"
        ) || matches!(rest.split_once('_'), Some((_, "action" | "timeout" | "retries")))
    };
    name.strip_prefix("pcmk_").is_some_and(is_special)
        || model::is_meta(name)
        || matches!(name, "provides" | "stonith-timeout" | "crm_feature_set")
        || name.eq_ignore_ascii_case("action")
}

/// Returns the agent's options, each name once. A configured parameter takes precedence over what the fencer would
/// fill in (`make_args` in Pacemaker's `st_actions.c`), except for a host argument with the value `dynamic`.
pub fn options(call: &Call<'_>) -> Vec<(String, String)> {
    let alias_of_action = call.parameters.get(&format!("pcmk_{}_action", call.action));
    let action = alias_of_action.map_or(call.action, String::as_str);
    let mut options = vec![("action".to_owned(), action.to_owned())];
    let mut set = |name: &str, value: &str| match options.iter_mut().find(|(known, _)| known == name) {
        Some((_, old)) => value.clone_into(old),
        None => options.push((name.to_owned(), value.to_owned())),
    };
    let mut host_argument = None;
    if let Some(target) = call.target {
        set("nodename", target);
        let name = call
            .parameters
            .get(parameter::PCMK_HOST_ARGUMENT.name())
            .map(String::as_str)
            .or(call.host_argument);
        host_argument = name.filter(|name| {
            let configured = call.parameters.get(*name);
            // The wrapper of Linux-HA's plugins takes its target from `nodename` alone.
            call.agent != LEGACY
                && !name.eq_ignore_ascii_case("none")
                && configured.is_none_or(|value| value.eq_ignore_ascii_case("dynamic"))
        });
        if let Some(name) = host_argument {
            set(name, call.alias.unwrap_or(target));
        }
    }
    for (name, value) in call.parameters {
        if !is_for_the_fencer(name) && Some(name.as_str()) != host_argument {
            set(name, value);
        }
    }
    // Options are separated by newlines, so a newline in a value would inject another option.
    options.retain(|(name, value)| !name.contains(['\n', '=']) && !value.contains('\n'));
    options
}

/// Builds the command for a call. Fails if the agent name is invalid.
pub fn invocation(finder: &Finder, call: &Call<'_>) -> Result<Invocation, BadName> {
    if finder.linux_ha_plugin(call.agent).is_some() {
        let mut parameters = call.parameters.clone();
        parameters.insert("plugin".to_owned(), call.agent.to_owned());
        parameters.entry(GLUE.to_owned()).or_insert(finder.fence_agent(GLUE)?.display().to_string());
        return invocation(finder, &Call { agent: LEGACY, parameters: &parameters, ..*call });
    }
    let stdin = options(call).into_iter().map(|(name, value)| format!("{name}={value}\n")).collect();
    Ok(Invocation {
        program: finder.fence_agent(call.agent)?,
        arguments: Vec::new(),
        environment: Vec::new(),
        folder: "/".into(),
        stdin,
        timeout_ms: call.timeout_ms,
        spares_process_group: false,
        user: None,
    })
}

/// Builds the command for the `metadata` action.
pub fn describe(finder: &Finder, agent: &str, timeout_ms: u64) -> Result<Invocation, BadName> {
    let parameters = BTreeMap::new();
    let call = Call {
        agent,
        action: "metadata",
        target: None,
        alias: None,
        parameters: &parameters,
        host_argument: None,
        timeout_ms,
    };
    let invocation = invocation(finder, &call)?;
    if finder.linux_ha_plugin(agent).is_none() {
        return Ok(invocation);
    }
    let arguments = ["-t", agent, "-m"].map(str::to_owned).into();
    Ok(Invocation { program: finder.fence_agent(GLUE)?, arguments, stdin: String::new(), ..invocation })
}

/// Interprets the process's outcome. The exit code is not mapped to OCF: for `status`, 2 means that the target is
/// off.
pub fn verdict(invocation: &Invocation, outcome: &Outcome) -> Verdict {
    if let Some(verdict) = verdict_without_code("Fence agent", invocation, outcome) {
        return verdict;
    }
    let code = if let End::Exited(code) = outcome.end { code } else { OcfCode::UNKNOWN_ERROR.value() };
    let reason = (code != 0).then(|| complaint(&outcome.stderr)).filter(|reason| !reason.is_empty());
    Verdict { rc: OcfCode::new(code), status: ExecStatus::Done, reason }
}

/// Condenses stderr, because fence agents mark no exit reason. Those of fence-agents log the cause as an error, and then
/// a hint (`fail_usage` in their `fencing.py`); a traceback has the cause last. So both ends are kept.
fn complaint(stderr: &str) -> String {
    const END_CHARS: usize = 250;
    let lines = stderr.lines().map(str::trim);
    let lines: Vec<&str> =
        lines.filter(|line| !line.is_empty() && !line.ends_with("Please use '-h' for usage")).collect();
    let first_error = lines.iter().position(|line| line.contains("ERROR")).unwrap_or(0);
    let mut text: Vec<char> = lines[first_error..].join("; ").chars().collect();
    if text.len() > 2 * END_CHARS {
        text.splice(END_CHARS..text.len() - END_CHARS, " ... ".chars());
    }
    text.into_iter().collect()
}

/// Splits a host list or `list` output at whitespace, commas and semicolons. Drops duplicates, `on` and `off`.
pub fn targets(list: &str) -> Vec<String> {
    let text = list.replace("\\n", "\n");
    let mut targets: Vec<String> = Vec::new();
    for name in text.split(|c: char| c.is_whitespace() || matches!(c, ',' | ';')) {
        let is_name = !name.is_empty() && !matches!(name.to_ascii_lowercase().as_str(), "on" | "off");
        if is_name && !targets.iter().any(|known| known == name) {
            targets.push(name.to_owned());
        }
    }
    targets
}

/// Returns the metadata as `stonith_admin --metadata` shows it: with the `start` and `stop` actions that the
/// cluster implements, and with the parameters that the fencer supplies marked optional.
pub fn adjusted_metadata(description: &Description) -> xml::Element {
    let mut root = description.xml.clone();
    if crate::describe::is_linux_ha_plugin(&root) {
        return root;
    }
    if let Some(parameters) = root.child_mut("parameters") {
        for parameter in parameters.elements_mut() {
            if matches!(parameter.attr("name"), Some("action" | "plug" | "port")) {
                parameter.set_attr("required", "0");
            }
        }
    }
    if description.action("stop").is_none() {
        let actions = root.child_or_insert("actions");
        for name in ["stop", "start"] {
            actions.push(xml::Element::new("action").with_attr("name", name).with_attr("timeout", "20s"));
        }
    }
    root
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parameters(list: &[(&str, &str)]) -> BTreeMap<String, String> {
        list.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    fn told(parameters: &BTreeMap<String, String>, target: Option<&str>, alias: Option<&str>) -> String {
        let call = Call {
            agent: "fence_x",
            action: "reboot",
            target,
            alias,
            parameters,
            host_argument: Some("plug"),
            timeout_ms: 1,
        };
        invocation(&Finder::default(), &call).unwrap().stdin
    }

    #[test]
    fn the_agent_is_told_what_it_needs_and_no_more() {
        let device = parameters(&[
            ("ip", "10.0.0.1"),
            ("action", "off"),
            ("pcmk_host_map", "n2:7"),
            ("CRM_meta_timeout", "20000"),
            ("password", "a\nb"),
        ]);
        assert_eq!(told(&device, Some("n2"), Some("7")), "action=reboot\nnodename=n2\nplug=7\nip=10.0.0.1\n");
        assert_eq!(told(&device, None, None), "action=reboot\nip=10.0.0.1\n");
    }

    #[test]
    fn the_host_argument_can_be_chosen() {
        let named = parameters(&[("pcmk_host_argument", "vm"), ("pcmk_reboot_action", "off")]);
        assert_eq!(told(&named, Some("n2"), None), "action=off\nnodename=n2\nvm=n2\n");
        let fixed = parameters(&[("plug", "4")]);
        assert_eq!(told(&fixed, Some("n2"), None), "action=reboot\nnodename=n2\nplug=4\n");
        let dynamic = parameters(&[("plug", "dynamic")]);
        assert_eq!(told(&dynamic, Some("n2"), None), "action=reboot\nnodename=n2\nplug=n2\n");
        let none = parameters(&[("pcmk_host_argument", "none")]);
        assert_eq!(told(&none, Some("n2"), None), "action=reboot\nnodename=n2\n");
    }

    #[test]
    fn a_failure_keeps_its_cause() {
        let standard = "DEBUG: starting\nERROR: no ipmitool\n\nERROR: Please use '-h' for usage\n";
        assert_eq!(complaint(standard), "ERROR: no ipmitool");
        assert_eq!(complaint("no route\nsee the manual\n"), "no route; see the manual");
        let long = complaint(&format!("first\n{}last", "é\n".repeat(999)));
        assert!(long.starts_with("first") && long.ends_with("last") && long.chars().count() < 512);
    }

    #[test]
    fn lists_are_read_in_every_form() {
        for list in ["n1 n2;n3", "n1,n2,n3", "n1\nn2\nn3\n", "n1\\nn2\\nn3", "n1,off\nn2,on\nn3,on"] {
            assert_eq!(targets(list), ["n1", "n2", "n3"], "{list:?}");
        }
    }

    #[test]
    fn configured_parameters_take_precedence() {
        let own = parameters(&[("nodename", "pve1")]);
        assert_eq!(told(&own, Some("n2"), None), "action=reboot\nnodename=pve1\nplug=n2\n");
        assert_eq!(told(&own, None, None), "action=reboot\nnodename=pve1\n");
        let mapped = parameters(&[("pcmk_host_argument", "nodename")]);
        assert_eq!(told(&mapped, Some("n2"), Some("vm2")), "action=reboot\nnodename=vm2\n");
        let prefixed = parameters(&[("pcmk_site", "a"), ("pcmk_off_timeout", "9"), ("pcmk_delay_max", "9")]);
        assert_eq!(told(&prefixed, None, None), "action=reboot\npcmk_site=a\n");
    }
}
