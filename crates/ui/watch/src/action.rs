// SPDX-License-Identifier: GPL-2.0-or-later
//! What people want done, and the command of ours that does it: the same that they would type.
//!
//! Decides: the commands. Given: a wish with its names, which may be anything. Leaves to others: whether it may be done (the
//! daemons), what it would do (`plan`).

use shell_quoting::quote;

/// What a wish needs to be told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Needs {
    /// A resource.
    Resource,
    /// A resource and a node.
    Both,
    /// A resource, and a node if it is about one alone.
    ResourceMaybeNode,
    /// A node.
    Node,
    /// Nothing: it is about the whole cluster.
    Nothing,
}

/// A kind of wish.
#[derive(Debug)]
pub struct Kind {
    /// Its name.
    pub name: &'static str,
    /// What it needs.
    pub needs: Needs,
    /// What it does, for people.
    pub about: &'static str,
    /// The words of its command; `{rsc}` and `{node}` stand for names.
    words: &'static [&'static str],
}

const fn kind(name: &'static str, needs: Needs, words: &'static [&'static str], about: &'static str) -> Kind {
    Kind { name, needs, about, words }
}

/// Names stand behind `=`, so that none is taken for an option.
const RSC: &str = "--resource={rsc}";
const NODE: &str = "--node={node}";

/// All of them.
pub const KINDS: [Kind; 16] = [
    kind("move", Needs::Both, &["crm_resource", RSC, "--move", NODE], "Run it on this node, and stay there"),
    kind("ban", Needs::Both, &["crm_resource", RSC, "--ban", NODE], "Keep it off this node"),
    kind("clear", Needs::Resource, &["crm_resource", RSC, "--clear"], "Forget moves and bans of it"),
    kind(
        "cleanup",
        Needs::ResourceMaybeNode,
        &["crm_resource", RSC, "--cleanup", NODE],
        "Forget its failures, and look again how it is",
    ),
    kind(
        "start",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--set-parameter=target-role", "--parameter-value=Started"],
        "Have it run",
    ),
    kind(
        "stop",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--set-parameter=target-role", "--parameter-value=Stopped"],
        "Stop it, and keep it stopped",
    ),
    kind(
        "unmanage",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--set-parameter=is-managed", "--parameter-value=false"],
        "Leave it as it is, whatever happens",
    ),
    kind(
        "manage",
        Needs::Resource,
        &["crm_resource", RSC, "--meta", "--delete-parameter=is-managed"],
        "Have the cluster care for it again",
    ),
    kind(
        "standby",
        Needs::Node,
        &["crm_attribute", NODE, "--name=standby", "--update=on"],
        "Run nothing on this node",
    ),
    kind(
        "online",
        Needs::Node,
        &["crm_attribute", NODE, "--name=standby", "--delete"],
        "Let this node run resources again",
    ),
    kind(
        "maintenance",
        Needs::Node,
        &["crm_attribute", NODE, "--name=maintenance", "--update=true"],
        "Leave all on this node as it is",
    ),
    kind(
        "ready",
        Needs::Node,
        &["crm_attribute", NODE, "--name=maintenance", "--delete"],
        "Care for what is on this node again",
    ),
    kind(
        "maintenance-all",
        Needs::Nothing,
        &["crm_attribute", "--name=maintenance-mode", "--update=true"],
        "Leave all as it is, on all nodes",
    ),
    kind(
        "ready-all",
        Needs::Nothing,
        &["crm_attribute", "--name=maintenance-mode", "--delete"],
        "Care for everything again",
    ),
    kind(
        "edit",
        Needs::Nothing,
        &["cibadmin", "--replace", "--scope=configuration", "--xml-pipe"],
        "Replace the configuration",
    ),
    kind("command", Needs::Nothing, &[], "Do what explain has offered"),
];

/// A wish with all it needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deed {
    /// The words of its command.
    pub words: Vec<String>,
    /// What the command reads.
    pub input: Option<String>,
}

impl Deed {
    /// A wish by name; if it makes no sense, why.
    pub fn new(kind: &str, resource: Option<&str>, node: Option<&str>) -> Result<Deed, String> {
        let named = KINDS.iter().find(|known| known.name == kind && !known.words.is_empty());
        let Some(kind) = named else {
            let known: Vec<&str> = KINDS.iter().map(|kind| kind.name).collect();
            return Err(format!(
                "'{kind}' is nothing that can be done; expected one of: {}",
                known.join(", ")
            ));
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
            return Err("no name has a NUL in it".to_owned());
        }
        let word = |word: &&str| match (word.strip_suffix("{rsc}"), word.strip_suffix("{node}")) {
            (Some(option), _) => resource.map(|name| format!("{option}{name}")),
            (_, Some(option)) => node.filter(|node| !node.is_empty()).map(|name| format!("{option}{name}")),
            _ => Some((*word).to_owned()),
        };
        Ok(Deed { words: kind.words.iter().filter_map(word).collect(), input: None })
    }

    /// What would replace the configuration.
    pub fn edit(configuration: String) -> Result<Deed, String> {
        Ok(Deed { input: Some(configuration), ..Deed::new("edit", None, None)? })
    }

    /// A command line as `explain` tells it.
    pub fn of_command(line: &str) -> Result<Deed, String> {
        let words = shell_quoting::split(line).filter(|words| !words.is_empty());
        Ok(Deed { words: words.ok_or("a quote in the command is not ended")?, input: None })
    }

    /// The command as a shell has to be told it.
    pub fn line(&self) -> String {
        self.words.iter().map(|word| quote(word)).collect::<Vec<String>>().join(" ")
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;

    #[test]
    fn a_wish_becomes_the_command_that_people_would_type() {
        let line = |kind, resource, node| Deed::new(kind, resource, node).map(|deed| deed.line());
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
    fn no_name_is_taken_for_an_option_or_for_more_than_a_name() {
        let deed = Deed::new("stop", Some("--delete; rm -rf '/'\n"), None).unwrap();
        assert_eq!(deed.words[1], "--resource=--delete; rm -rf '/'\n");
        assert_eq!(Deed::of_command(&deed.line()).unwrap(), deed);
        assert!(Deed::new("stop", Some("a\0b"), None).is_err());
    }
}
