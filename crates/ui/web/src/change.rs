// SPDX-License-Identifier: GPL-2.0-or-later
//! The changes that the API accepts, and the commands that preview and apply each.

use crate::bodies::ChangeRequest;
use crate::reply::ApiError;
use crate::session::Visitor;
use crate::tool;
use std::io::Write;
use tempfile::NamedTempFile;
use watch::{Action, KINDS, RunAs};
use xml::Element;

/// Actions that take time: the name, the subcommand, and the request's fields that are its operands. Their worker
/// finishes them even if the request or the command does not.
const OPERATIONS: [(&str, &[&str], &[&str]); 4] = [
    ("restart", &["restart"], &["resource"]),
    ("rolling-restart", &["restart", "--rolling"], &["resource"]),
    ("relocate", &["move"], &["resource", "node"]),
    ("drain", &["node", "drain"], &["node"]),
];

/// More of them, for a running cluster. On a CIB file or an earlier CIB, the tool of [`KINDS`] with that name takes their place.
const VERBS: [(&str, &[&str], &[&str]); 10] = [
    ("start", &["start"], &["resource"]),
    ("stop", &["stop"], &["resource"]),
    ("cleanup", &["cleanup"], &["resource"]),
    ("online", &["node", "undrain"], &["node"]),
    ("maintenance", &["maintenance", "on"], &["node"]),
    ("ready", &["maintenance", "off"], &["node"]),
    ("maintenance-all", &["maintenance", "on"], &[]),
    ("ready-all", &["maintenance", "off"], &[]),
    ("maintenance-resource", &["maintenance", "on"], &["resource"]),
    ("ready-resource", &["maintenance", "off"], &["resource"]),
];

/// The CIB that a change is for.
#[derive(Clone, Copy)]
pub struct Target<'c> {
    pub cib: Option<&'c Element>,
    /// A cluster acts on it: it is neither a file nor an earlier CIB.
    pub is_live: bool,
}

impl Target<'_> {
    /// Whether the verb for an action would do what the request asks for. `systole maintenance` takes the name of a remote
    /// node's connection for that node.
    fn takes_verb(self, action: &str, resource: Option<&str>) -> bool {
        let mut states = self.cib.and_then(|cib| cib.child("status")).into_iter().flat_map(Element::elements);
        let is_of_resource = matches!(action, "maintenance-resource" | "ready-resource");
        self.is_live
            && !(is_of_resource && resource.is_some() && states.any(|it| it.attr("uname") == resource))
    }
}

/// A requested change.
#[derive(Debug)]
pub enum Change {
    /// One of Pacemaker's tools. The preview runs `stand_in`, usually the same command, on a copy of the CIB.
    Simulated { action: Action, stand_in: Action },
    /// One of our commands, which has its own `--dry-run`.
    Planned(PlannedCommand),
}

/// A `systole` subcommand that plans before it acts.
#[derive(Debug)]
pub struct PlannedCommand {
    /// The command line up to the options, from `systole` on.
    words: Vec<String>,
    /// The options that the request has chosen.
    options: Vec<String>,
    operands: Vec<String>,
    is_operation: bool,
    edit: Option<Edit>,
}

/// The inputs of `systole config apply`.
#[derive(Debug)]
struct Edit {
    /// The configuration that the user started from. The file lasts as long as this value.
    base: NamedTempFile,
    text: String,
}

impl Change {
    /// Parses a request body; 400 if it is incomplete. `is_offered` accepts the lines of the action `command`.
    pub fn parse(
        body: &ChangeRequest,
        target: Target<'_>,
        visitor: &Visitor,
        is_offered: impl Fn(&str) -> bool,
    ) -> Result<Change, ApiError> {
        let name = body.action.as_deref().unwrap_or_default();
        let required =
            |field: &str, value: &Option<String>| match value.as_deref().filter(|it| !it.is_empty()) {
                Some(text) if text.contains('\0') => {
                    Err(ApiError::bad_request(format!("'{field}' contains a NUL character")))
                }
                Some(text) => Ok(text.to_owned()),
                None => Err(ApiError::bad_request(format!("'{name}' needs a '{field}'"))),
            };
        let mut options = Vec::new();
        if name == "relocate" && body.from.is_some() {
            options.push(format!("--from={}", required("from", &body.from)?));
        }
        if name == "cleanup" && body.node.as_deref().is_some_and(|node| !node.is_empty()) {
            options.push(format!("--node={}", required("node", &body.node)?));
        }
        if body.force == Some(true) && matches!(name, "relocate" | "drain") {
            options.push("--force".to_owned());
        }
        let planned = |subcommand: &[&str], operands, is_operation, edit| {
            let words = Action::of_words(&[&["systole"], subcommand].concat()).argv;
            Ok(Change::Planned(PlannedCommand { words, options, operands, is_operation, edit }))
        };
        let verbs = VERBS.iter().filter(|_| target.takes_verb(name, body.resource.as_deref()));
        if let Some((_, subcommand, fields)) =
            OPERATIONS.iter().chain(verbs).find(|(known, ..)| *known == name)
        {
            let operands = [("resource", &body.resource), ("node", &body.node)]
                .into_iter()
                .filter(|(it, _)| fields.contains(it));
            let operands = operands.map(|(field, value)| required(field, value)).collect::<Result<_, _>>()?;
            return planned(subcommand, operands, true, None);
        }
        let action = match name {
            "undo" => {
                return planned(
                    &["config", "undo"],
                    vec![required("revision", &body.revision)?],
                    false,
                    None,
                );
            }
            "edit" => {
                let text = required("text", &body.text)?;
                let base = body.base.as_deref().ok_or_else(|| {
                    ApiError::bad_request(
                        "'edit' needs the configuration that you have read as 'base'; the action 'replace' overwrites \
                         the whole configuration instead, with the changes of others",
                    )
                })?;
                let base = private_file(base, &visitor.acts_as).map_err(tool::not_run)?;
                return planned(&["config", "apply"], vec!["-".into()], false, Some(Edit { base, text }));
            }
            "replace" => Action::replace(required("text", &body.text)?),
            "command" if !is_offered(&required("command", &body.command)?) => {
                Err("only commands offered by an explanation can be run: request the explanation again"
                    .into())
            }
            "command" => match Action::of_command(&required("command", &body.command)?) {
                Ok(Action { argv, .. }) if argv[0] == "systole" => {
                    return planned(
                        &Vec::from_iter(argv[1..].iter().map(String::as_str)),
                        Vec::new(),
                        true,
                        None,
                    );
                }
                tool => tool,
            },
            "clear" => Action::clear(target.cib, body.resource.as_deref()),
            _ if KINDS.iter().any(|kind| kind.name == name) => {
                Action::new(name, body.resource.as_deref(), body.node.as_deref())
            }
            _ => {
                let known = KINDS.iter().map(|kind| kind.name).chain(OPERATIONS.map(|(name, ..)| name));
                let known: Vec<&str> = known.chain(["edit", "undo"]).collect();
                Err(format!("unknown action '{name}'; expected one of: {}", known.join(", ")))
            }
        };
        let action = action.map_err(ApiError::bad_request)?;
        let stand_in = if name == "fence" {
            // A copy has no fencer, but its scheduler fences a node that has this attribute.
            let node = format!("--node={}", required("node", &body.node)?);
            Action::of_words(&["crm_attribute", &node, "--name=terminate", "--update=true"])
        } else {
            action.clone()
        };
        Ok(Change::Simulated { action, stand_in })
    }

    /// Returns the command that applies the change. Keep `self` until it has ended.
    pub fn action(&self) -> Action {
        match self {
            Change::Simulated { action, .. } => action.clone(),
            Change::Planned(command) => command.with(&["--yes", "--no-wait"]),
        }
    }

    /// Returns the command that carries out an operation to its end, and reports as JSON.
    pub fn operation(&self) -> Option<Action> {
        let Change::Planned(command) = self else { return None };
        command.is_operation.then(|| command.with(&["--yes", "--output-as=json"]))
    }

    /// Returns the command that an administrator would type.
    pub fn line(&self) -> String {
        match self {
            Change::Simulated { action, .. } => action.line(),
            Change::Planned(PlannedCommand { edit: Some(_), .. }) => {
                "systole config apply --base=old.xml new.xml".to_owned()
            }
            Change::Planned(command) => command.with(&[]).line(),
        }
    }
}

impl PlannedCommand {
    /// Returns the command that prints the plan as JSON. Keep `self` until it has ended.
    pub fn dry_run(&self) -> Action {
        self.with(&["--dry-run", "--output-as=json"])
    }

    fn with(&self, options: &[&str]) -> Action {
        let options = options.iter().map(|option| (*option).to_owned()).chain(self.options.iter().cloned());
        let mut action = Action { argv: self.words.iter().cloned().chain(options).collect(), input: None };
        if let Some(edit) = &self.edit {
            action.argv.push(format!("--base={}", edit.base.path().display()));
            action.input = Some(edit.text.clone());
        }
        if self.operands.iter().any(|operand| operand.starts_with('-')) {
            action.argv.push("--".into());
        }
        action.argv.extend(self.operands.iter().cloned());
        action
    }
}

/// Writes a temporary file that only `user` can read: a configuration may contain passwords.
fn private_file(text: &str, user: &RunAs) -> std::io::Result<NamedTempFile> {
    let mut file = NamedTempFile::new()?;
    file.write_all(text.as_bytes())?;
    if let RunAs::User(name) = user {
        let account = nix::unistd::User::from_name(name)?;
        let account = account.ok_or_else(|| std::io::Error::other(format!("there is no user {name}")))?;
        std::os::unix::fs::fchown(file.as_file(), Some(account.uid.as_raw()), None)?;
    }
    Ok(file)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn parse_for(target: Target<'_>, body: &Value) -> Result<Change, ApiError> {
        let body = &serde_json::from_value(body.clone()).unwrap();
        Change::parse(body, target, &Visitor { name: "root".into(), acts_as: RunAs::CurrentUser }, |_| true)
    }

    fn parse(body: &Value) -> Result<Change, ApiError> {
        parse_for(Target { cib: None, is_live: true }, body)
    }

    #[test]
    fn a_running_cluster_gets_our_commands_and_a_file_gets_a_tool() {
        let cib = xml::parse("<cib><status><node_state uname='far'/></status></cib>").unwrap();
        let line = |is_live, action: &str, resource: &str| {
            let body = json!({"action": action, "resource": resource, "node": "n1"});
            parse_for(Target { cib: Some(&cib), is_live }, &body).unwrap().line()
        };
        assert_eq!(line(true, "cleanup", "web"), "systole cleanup --node=n1 web");
        assert_eq!(line(true, "ready", "web"), "systole maintenance off n1");
        assert_eq!(line(true, "ready-resource", "web"), "systole maintenance off web");
        assert!(line(true, "ready-resource", "far").starts_with("crm_resource"));
        for (action, ..) in VERBS {
            assert!(
                line(true, action, "web").starts_with("systole ")
                    && line(false, action, "web").starts_with("crm_")
            );
        }
    }

    #[test]
    fn a_suggested_command_of_ours_is_previewed_by_its_dry_run() {
        let of = |line: &str| parse(&json!({"action": "command", "command": line})).unwrap();
        let Change::Planned(command) = of("systole start disk") else { panic!("it would run on a copy") };
        assert_eq!(command.dry_run().line(), "systole start disk --dry-run --output-as=json");
        assert!(matches!(of("crm_ticket --ticket a --grant"), Change::Simulated { .. }));
    }

    #[test]
    fn an_operand_cannot_turn_a_preview_into_a_change() {
        let body = json!({"action": "relocate", "resource": "--yes", "node": "n1", "from": "n2"});
        let Change::Planned(command) = parse(&body).unwrap() else { panic!("{body}") };
        assert_eq!(command.dry_run().line(), "systole move --dry-run --output-as=json --from=n2 -- --yes n1");
    }

    #[test]
    fn a_missing_operand_is_named() {
        let why = |body| parse(&body).unwrap_err().why;
        assert_eq!(why(json!({"action": "relocate", "resource": "web"})), "'relocate' needs a 'node'");
        assert_eq!(why(json!({"action": "undo"})), "'undo' needs a 'revision'");
        assert_eq!(
            why(json!({"action": "restart", "resource": "a\0"})),
            "'resource' contains a NUL character"
        );
        assert!(why(json!({})).ends_with("drain, edit, undo"));
    }
}
