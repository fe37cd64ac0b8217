// SPDX-License-Identifier: GPL-2.0-or-later
//! Administrative actions and the command lines that perform them. Names are untrusted input; the daemons check
//! permissions.

use advice::explain::left_behind;
use shell_quoting::quote;
use xml::Element;

/// The arguments that an action requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    Resource,
    /// A resource and a node.
    Both,
    /// A resource and an optional node.
    ResourceMaybeNode,
    Node,
    /// No arguments: the action is cluster-wide.
    Nothing,
}

/// A type of action.
#[derive(Debug)]
pub struct Kind {
    pub name: &'static str,
    pub needs: Needs,
    /// A description for users.
    pub about: &'static str,
    /// The command template, with `{rsc}` and `{node}` placeholders.
    argv: &'static [&'static str],
}

const fn kind(name: &'static str, needs: Needs, argv: &'static [&'static str], about: &'static str) -> Kind {
    Kind { name, needs, about, argv }
}

/// Names follow `=`, so that they cannot be parsed as options.
const RSC: &str = "--resource={rsc}";
const NODE: &str = "--node={node}";

/// All supported actions.
pub const KINDS: [Kind; 20] = [
    kind("move", Needs::Both, &["crm_resource", RSC, "--move", NODE], "Move the resource to this node"),
    kind("ban", Needs::Both, &["crm_resource", RSC, "--ban", NODE], "Ban the resource from this node"),
    kind("clear", Needs::Resource, &["crm_resource", RSC, "--clear"], "Clear move and ban constraints"),
    kind(
        "cleanup",
        Needs::ResourceMaybeNode,
        &["crm_resource", RSC, "--cleanup", NODE],
        "Clear the resource's failures and probe it again",
    ),
    kind(
        "start",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--set-parameter=target-role", "--parameter-value=Started"],
        "Start the resource",
    ),
    kind(
        "stop",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--set-parameter=target-role", "--parameter-value=Stopped"],
        "Stop the resource and keep it stopped",
    ),
    kind(
        "unmanage",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--set-parameter=is-managed", "--parameter-value=false"],
        "Make the resource unmanaged",
    ),
    kind(
        "manage",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--delete-parameter=is-managed"],
        "Make the resource managed",
    ),
    kind(
        "standby",
        Needs::Node,
        &["crm_attribute", NODE, "--name=standby", "--update=on"],
        "Put the node in standby",
    ),
    kind(
        "online",
        Needs::Node,
        &["crm_attribute", NODE, "--name=standby", "--delete"],
        "Take the node out of standby",
    ),
    kind(
        "maintenance",
        Needs::Node,
        &["crm_attribute", NODE, "--name=maintenance", "--update=true"],
        "Put the node in maintenance mode",
    ),
    kind(
        "ready",
        Needs::Node,
        &["crm_attribute", NODE, "--name=maintenance", "--delete"],
        "Take the node out of maintenance mode",
    ),
    kind(
        "maintenance-all",
        Needs::Nothing,
        &["crm_attribute", "--name=maintenance-mode", "--update=true"],
        "Put the cluster in maintenance mode",
    ),
    kind(
        "ready-all",
        Needs::Nothing,
        &["crm_attribute", "--name=maintenance-mode", "--delete"],
        "Take the cluster out of maintenance mode",
    ),
    kind(
        "maintenance-resource",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--set-parameter=maintenance", "--parameter-value=true"],
        "Put the resource in maintenance mode",
    ),
    kind(
        "ready-resource",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--delete-parameter=maintenance"],
        "Take the resource out of maintenance mode",
    ),
    kind("fence", Needs::Node, &["stonith_admin", "--reboot={node}"], "Reboot the node by fencing"),
    kind("release", Needs::Node, &["crm_resource", "--refresh", NODE], "Release a parked node"),
    kind(
        "replace",
        Needs::Nothing,
        &["systole", "config", "apply", "--yes", "--no-wait", "--base=current", "-"],
        "Replace the configuration, except for its state",
    ),
    kind("command", Needs::Nothing, &[], "Run a command suggested by explain"),
];

/// An action that is ready to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    /// The program name and its arguments.
    pub argv: Vec<String>,
    /// The command's standard input.
    pub input: Option<String>,
}

impl Action {
    /// Builds an action. Fails on an unknown kind, a missing argument, or a NUL in a name.
    pub fn new(kind: &str, resource: Option<&str>, node: Option<&str>) -> Result<Action, String> {
        let named = KINDS.iter().find(|known| known.name == kind && !known.argv.is_empty());
        let Some(kind) = named else {
            let known: Vec<&str> = KINDS.iter().map(|kind| kind.name).collect();
            return Err(format!("unknown action '{kind}'; expected one of: {}", known.join(", ")));
        };
        let given = |name: Option<&str>| name.is_some_and(|name| !name.is_empty());
        let (has_resource, has_node) = (given(resource), given(node));
        let missing = match kind.needs {
            Needs::Resource | Needs::ResourceMaybeNode => !has_resource,
            Needs::Both => !has_resource || !has_node,
            Needs::Node => !has_node,
            Needs::Nothing => false,
        };
        if missing {
            let what = match kind.needs {
                Needs::Both => "a resource and a node",
                Needs::Node => "a node",
                _ => "a resource",
            };
            return Err(format!("'{}' needs {what}", kind.name));
        }
        if [resource, node].into_iter().flatten().any(|name| name.contains('\0')) {
            return Err("names must not contain NUL characters".to_owned());
        }
        let word = |word: &&str| match (word.strip_suffix("{rsc}"), word.strip_suffix("{node}")) {
            (Some(option), _) => resource.map(|name| format!("{option}{name}")),
            (_, Some(option)) => node.filter(|node| !node.is_empty()).map(|name| format!("{option}{name}")),
            _ => Some((*word).to_owned()),
        };
        Ok(Action { argv: kind.argv.iter().filter_map(word).collect(), input: None })
    }

    /// Builds the action `clear` for all moves and bans that place a resource. `crm_resource --clear` removes only those that name
    /// its argument, and so misses those of a group's members.
    pub fn clear(cib: Option<&Element>, resource: Option<&str>) -> Result<Action, String> {
        let found = cib.zip(resource).map(|(cib, resource)| left_behind(cib, resource)).unwrap_or_default();
        let named = found.first().map(|it| it.resource).or(resource);
        if found.iter().all(|it| Some(it.resource) == named) {
            return Action::new("clear", named, None);
        }
        let locations = found.iter().map(|it| Element::new("rsc_location").with_attr("id", it.id));
        let text = xml::write_compact(&Element::new("constraints").with_children(locations));
        Ok(Action::of_words(&["cibadmin", "--delete", "--scope=constraints", &format!("--xml-text={text}")]))
    }

    /// Builds an action that replaces the configuration.
    pub fn replace(configuration: String) -> Result<Action, String> {
        Ok(Action { input: Some(configuration), ..Action::new("replace", None, None)? })
    }

    /// Parses a command suggested by `explain`. Fails if it is empty or has an unterminated quote.
    pub fn of_command(line: &str) -> Result<Action, String> {
        let argv = shell_quoting::split(line).filter(|argv| !argv.is_empty());
        Ok(Action { argv: argv.ok_or("the command has an unterminated quote")?, input: None })
    }

    /// Builds a command without input.
    pub fn of_words(words: &[&str]) -> Action {
        Action { argv: words.iter().map(|word| (*word).to_owned()).collect(), input: None }
    }

    /// Returns the shell-quoted command line.
    pub fn line(&self) -> String {
        self.argv.iter().map(|word| quote(word)).collect::<Vec<String>>().join(" ")
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    #[test]
    fn an_action_becomes_its_command_line() {
        let line = |kind, resource, node| Action::new(kind, resource, node).map(|action| action.line());
        assert_eq!(
            line("move", Some("web"), Some("n2")).unwrap(),
            "crm_resource --resource=web --move --node=n2"
        );
        assert_eq!(line("cleanup", Some("web"), None).unwrap(), "crm_resource --resource=web --cleanup");
        assert_eq!(
            line("standby", None, Some("n1")).unwrap(),
            "crm_attribute --node=n1 --name=standby --update=on"
        );
        assert_eq!(line("move", Some("web"), None).unwrap_err(), "'move' needs a resource and a node");
        assert_eq!(line("standby", None, Some("")).unwrap_err(), "'standby' needs a node");
        assert!(line("explode", None, None).unwrap_err().contains("expected one of: move, ban"));
    }

    #[test]
    fn clearing_covers_the_group_and_its_members() {
        let line = |resource, banned: &[&str]| {
            let ban = |id: &&str| format!("<rsc_location id='cli-ban-{id}-on-n1' rsc='{id}'/>");
            let text = format!(
                "<cib><configuration><resources><group id='g'><primitive id='a'/><primitive id='b'/></group>\
                 <primitive id='other'/></resources><constraints>{}</constraints></configuration></cib>",
                String::from_iter(banned.iter().map(ban))
            );
            Action::clear(Some(&xml::parse(&text).unwrap()), Some(resource)).unwrap().line()
        };
        assert_eq!(line("g", &["b", "other"]), "crm_resource --resource=b --clear");
        assert_eq!(line("a", &["g"]), "crm_resource --resource=g --clear");
        assert_eq!(line("other", &["g"]), "crm_resource --resource=other --clear");
        let both = line("g", &["g", "b", "other"]);
        assert!(both.contains("ban-g-") && both.contains("ban-b-") && !both.contains("other"), "{both}");
    }

    #[test]
    fn no_name_is_taken_for_an_option_or_for_more_than_a_name() {
        let action = Action::new("stop", Some("--delete; rm -rf '/'\n"), None).unwrap();
        assert_eq!(action.argv[1], "--resource=--delete; rm -rf '/'\n");
        assert_eq!(Action::of_command(&action.line()).unwrap(), action);
        assert!(Action::new("stop", Some("a\0b"), None).is_err());
    }
}
