// SPDX-License-Identifier: GPL-2.0-or-later
//! Mutations that change, add or remove operation history. The result need not be reachable in a real cluster.

use super::super::random_cib::{Choices, status};
use super::editor::Editor;

/// Changes a recorded operation.
pub fn result(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["lrm_rsc_op"])?;
    let now: i64 = editor.cib.attr("execution-date")?.parse().ok()?;
    let node = choices.pick(&editor.known.nodes).cloned()?;
    let operation = editor.at(&path)?;
    match choices.next(12) {
        0..=5 => {
            let rc =
                choices.of(&["0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "190", "191", "193", "198"]);
            let status = match rc {
                "193" => "-1",
                "198" => "2",
                _ => choices.of(&["0", "0", "4", "4", "1", "2", "3", "5", "6", "7", "8", "9", "10", "-1"]),
            };
            let magic = operation.attr("transition-magic")?.to_owned();
            let (_, key) = magic.split_once(';')?;
            operation.set_attr("transition-magic", format!("{status}:{rc};{key}"));
            operation.set_attr("rc-code", rc);
            operation.set_attr("op-status", status);
            if choices.chance(40) {
                let (_, name) = (operation.id()?.to_owned(), operation.attr("operation")?.to_owned());
                let resource =
                    operation.attr("operation_key")?.split(&format!("_{name}_")).next()?.to_owned();
                let id = format!("{resource}_last_failure_0");
                operation.set_attr("id", &id);
                // IDs must be unique within a resource's history.
                let (last, history) = path.split_last()?;
                let known = editor.at(history)?;
                let others = known.children().iter().enumerate().filter(|(place, _)| place != last);
                let twice =
                    others.filter_map(|(_, node)| node.element()).any(|other| other.id() == Some(&*id));
                if twice {
                    known.remove(*last);
                }
            }
        }
        6 => operation.set_attr("last-rc-change", now - [5, 1_000, 200_000][choices.next(3)]),
        7 => {
            let digest = choices.of(&["op-digest", "op-restart-digest", "op-secure-digest"]);
            operation.set_attr(digest, choices.of(&["f2317cad3d54cec5d7d7aa7d0bf35cf8", "changed"]));
        }
        8 => operation.set_attr("call-id", choices.of(&["-1", "1", "50", "1000"])),
        9 => {
            let task =
                choices.of(&["start", "stop", "monitor", "promote", "demote", "migrate_to", "migrate_from"]);
            if task.starts_with("migrate") {
                let here = operation.attr("on_node").unwrap_or(&node).to_owned();
                let (source, target) = if task == "migrate_to" { (&here, &node) } else { (&node, &here) };
                operation.set_attr("migrate_source", source);
                operation.set_attr("migrate_target", target);
            }
            operation.set_attr("operation", task);
        }
        10 => operation.set_attr("interval", choices.of(&["0", "10000", "20000"])),
        _ => {
            operation.remove_attr("on_node");
        }
    }
    Some(())
}

/// Adds or replaces the history of a resource on a node.
pub fn more(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["lrm_resources"])?;
    let primitive = choices.pick_any(&editor.known.primitives)?;
    let node = choices.pick(&editor.known.nodes)?;
    let here = choices.chance(70);
    let history = xml::parse(&status::history(choices, &editor.known, primitive, node, here)).ok()?;
    let histories = editor.at(&path)?;
    let id = history.id()?.to_owned();
    histories.remove_elements(|old| old.id() == Some(&id));
    histories.push(history);
    Some(())
}

pub fn gone(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["lrm_rsc_op", "lrm_resource", "lrm_resource"])?;
    editor.remove(&path)
}
