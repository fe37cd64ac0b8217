// SPDX-License-Identifier: GPL-2.0-or-later
//! Mutations that keep the cluster from acting on a resource (unmanaged, blocked, in maintenance, disabled, or without
//! fencing), and that make other resources depend on it.

use super::super::random_cib::Choices;
use super::editor::{Editor, Path};
use xml::{Element, Name};

/// Applies several such mutations to one resource, since one alone rarely exposes a difference.
pub fn restrict_resource(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let path = editor.one(choices, &["clone", "clone", "group", "primitive"])?;
    for _ in 0..=choices.next(3) {
        reason(editor, choices, &path)?;
    }
    if choices.chance(60) {
        fencing(editor, choices)?;
    }
    for _ in 0..choices.next(3) {
        companion(editor, choices, &path)?;
    }
    Some(())
}

/// Adds a failed stop, a node's maintenance attribute, or a meta-attribute of the resource or a descendant.
fn reason(editor: &mut Editor, choices: &mut Choices, path: &[usize]) -> Option<()> {
    const SETTINGS: [(&str, &str); 6] = [
        ("is-managed", "false"),
        ("is-managed", "false"),
        ("target-role", "Stopped"),
        ("target-role", "Unpromoted"),
        ("maintenance", "true"),
        ("multiple-active", "block"),
    ];
    if choices.chance(25) {
        return failed_stop(editor, choices, path);
    }
    if choices.chance(15) {
        let node = editor.one(choices, &["node"])?;
        return editor.set(&node, "instance_attributes", "maintenance", choices.of(&["true", "false"]));
    }
    let &(name, value) = choices.pick_any(&SETTINGS)?;
    let within: Vec<Path> =
        editor.all(&["primitive", "group"]).into_iter().filter(|part| part.starts_with(path)).collect();
    let part = choices.pick_any(&within).filter(|_| choices.chance(40)).cloned();
    editor.set(&part.unwrap_or(path.to_vec()), "meta_attributes", name, value)
}

/// Records a failed stop as the resource's latest operation on one node.
fn failed_stop(editor: &mut Editor, choices: &mut Choices, path: &[usize]) -> Option<()> {
    let ids: Vec<String> =
        editor.at(path)?.descendants().filter_map(Element::id).map(str::to_owned).collect();
    let histories: Vec<Path> = editor.all(&["lrm_resource"]);
    let ours = |path: &Path, editor: &mut Editor| {
        let id = editor.at(path).and_then(|history| history.id().map(str::to_owned));
        id.is_some_and(|id| ids.iter().any(|known| id.split(':').next() == Some(known)))
    };
    let histories: Vec<Path> = histories.into_iter().filter(|path| ours(path, editor)).collect();
    let history = choices.pick_any(&histories)?;
    let now: i64 = editor.cib.attr("execution-date")?.parse().ok()?;
    let history = editor.at(history)?;
    let id = history.id()?.to_owned();
    let key = "9:1:0:11111111-2222-3333-4444-555555555555";
    let rc = choices.of(&["1", "1", "5"]);
    let mut stop = Element::new("lrm_rsc_op").with_attr("id", format!("{id}_last_failure_0"));
    for (name, value) in [
        ("operation_key", format!("{id}_stop_0")),
        ("operation", "stop".to_owned()),
        ("transition-key", key.to_owned()),
        ("transition-magic", format!("0:{rc};{key}")),
        ("call-id", "900".to_owned()),
        ("rc-code", rc.to_owned()),
        ("op-status", "0".to_owned()),
        ("interval", "0".to_owned()),
        ("last-rc-change", (now - 20).to_string()),
        ("op-digest", "f2317cad3d54cec5d7d7aa7d0bf35cf8".to_owned()),
    ] {
        stop.set_attr(Name::new(name), value);
    }
    history.remove_elements(|old| old.id() == stop.id());
    history.push(stop);
    Some(())
}

/// Disables or enables fencing, and may remove the fence devices.
fn fencing(editor: &mut Editor, choices: &mut Choices) -> Option<()> {
    let options = editor.one(choices, &["cluster_property_set"])?;
    let set = editor.at(&options)?;
    set.remove_elements(|pair| matches!(pair.attr("name"), Some("stonith-enabled" | "fencing-enabled")));
    let id = editor.id("fencing");
    let pair = Element::new("nvpair").with_attr("id", id).with_attr("name", "stonith-enabled");
    editor.at(&options)?.push(pair.with_attr("value", choices.of(&["false", "false", "true"])));
    if choices.chance(50) {
        let devices = editor.all(&["primitive"]);
        for path in devices.into_iter().rev() {
            let is_device = editor.at(&path)?.attr("class") == Some("stonith");
            let (_, parent) = path.split_last()?;
            if is_device && editor.at(parent)?.name() == "resources" {
                editor.remove(&path)?;
            }
        }
    }
    Some(())
}

/// Colocates the resource with a random one, in either direction.
fn companion(editor: &mut Editor, choices: &mut Choices, path: &[usize]) -> Option<()> {
    let id = editor.at(path).and_then(|resource| resource.id().map(str::to_owned))?;
    let other = choices.pick(&editor.known.ids)?.clone();
    let (rsc, with) = if choices.chance(80) { (other, id) } else { (id, other) };
    let mut colocation = Element::new("rsc_colocation").with_attr("id", editor.id("with"));
    colocation.set_attr("rsc", rsc);
    colocation.set_attr("with-rsc", with);
    colocation.set_attr("score", choices.of(&["INFINITY", "INFINITY", "100", "-INFINITY", "-50"]));
    if choices.chance(70) {
        colocation.set_attr("with-rsc-role", choices.of(&["Promoted", "Promoted", "Unpromoted", "Started"]));
    }
    if choices.chance(20) {
        colocation.set_attr("rsc-role", choices.of(&["Promoted", "Unpromoted"]));
    }
    editor.cib.child_mut("configuration")?.child_or_insert("constraints").push(colocation);
    Some(())
}
