// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates constraints of every kind, satisfiable or not.

use super::{Choices, Made};
use std::fmt::Write as _;

const SCORES: [&str; 8] = ["100", "INFINITY", "-INFINITY", "-100", "1", "0", "5000", "-1"];

/// Generates all constraints.
pub fn constraints(choices: &mut Choices, made: &mut Made) -> String {
    let mut out = String::new();
    let mut targets = made.ids.clone();
    targets.extend(made.tags.iter().cloned());
    let count = made.ids.len();
    for number in 0..choices.next(count + 2) {
        out.push_str(&location(choices, made, &targets, &format!("location{number}")));
    }
    for number in 0..choices.rarely(count + 2) {
        out.push_str(&colocation(choices, &targets, &format!("colocation{number}")));
    }
    for number in 0..choices.rarely(count + 2) {
        out.push_str(&order(choices, &targets, &format!("order{number}")));
    }
    for number in 0..choices.rarely(3) {
        out.push_str(&ticket(choices, &targets, &format!("ticket{number}")));
    }
    out
}

/// Generates one constraint of any kind; empty if there are no resources.
#[allow(dead_code)] // used where CIBs are changed
pub fn any(choices: &mut Choices, made: &Made, id: &str) -> String {
    let mut targets = made.ids.clone();
    targets.extend(made.tags.iter().cloned());
    match choices.next(9) {
        0..=2 => location(choices, made, &targets, id),
        3..=5 => colocation(choices, &targets, id),
        6 | 7 => order(choices, &targets, id),
        _ => ticket(choices, &targets, id),
    }
}

fn ticket(choices: &mut Choices, targets: &[String], id: &str) -> String {
    let Some(resource) = choices.pick(targets) else { return String::new() };
    let ticket = choices.of(&["t1", "t2"]);
    let role = if choices.chance(30) { " rsc-role=\"Promoted\"" } else { "" };
    let loss = choices.of(&["stop", "demote", "fence", "freeze"]);
    if choices.chance(15) {
        let members = sets(choices, targets, id, &|choices| {
            if choices.chance(40) { " role=\"Promoted\"".to_owned() } else { String::new() }
        });
        if !members.is_empty() {
            return format!(
                "<rsc_ticket id=\"{id}\" ticket=\"{ticket}\" loss-policy=\"{loss}\">{members}</rsc_ticket>\n"
            );
        }
    }
    format!("<rsc_ticket id=\"{id}\" rsc=\"{resource}\" ticket=\"{ticket}\"{role} loss-policy=\"{loss}\"/>\n")
}

fn expression(choices: &mut Choices, id: &str) -> String {
    let attribute = |rest: &str| format!("<expression id=\"{id}\" attribute={rest}/>");
    let date = |rest: &str| format!("<date_expression id=\"{id}\" operation={rest}</date_expression>");
    match choices.next(16) {
        0 => attribute("\"site\" operation=\"eq\" value=\"a\""),
        1 => attribute("\"site\" operation=\"not_defined\""),
        2 => attribute("\"#uname\" operation=\"ne\" value=\"n1\""),
        3 => attribute("\"#kind\" operation=\"eq\" value=\"remote\""),
        4 => date("\"gt\" start=\"2020-01-01\">"),
        5 => attribute("\"pingd\" operation=\"gt\" type=\"number\" value=\"5\""),
        6 => attribute("\"pingd\" operation=\"lte\" type=\"integer\" value=\"1\""),
        7 => attribute("\"site\" operation=\"gte\" type=\"version\" value=\"1.2\""),
        8 => attribute("\"site\" operation=\"eq\" value-source=\"param\" value=\"state\""),
        9 => attribute("\"pingd\" operation=\"lt\" value-source=\"meta\" value=\"priority\""),
        10 => attribute("\"pingd\" operation=\"defined\""),
        11 => date("\"lt\" end=\"2023-11-14 22:00:00Z\">"),
        12 => date(&format!(
            "\"in_range\" start=\"2023-11-01\"><duration id=\"{id}-d\" weeks=\"{}\"/>",
            1 + choices.next(3)
        )),
        13 => {
            date(&format!("\"date_spec\"><date_spec id=\"{id}-s\" hours=\"{}-23\"/>", 10 + choices.next(14)))
        }
        14 => {
            let inner = expression(choices, &format!("{id}-i"));
            format!("<rule id=\"{id}\" boolean-op=\"or\">{inner}</rule>")
        }
        _ => date("\"date_spec\"><date_spec id=\"ID-s\" weekdays=\"1-2\" months=\"11\"/>").replace("ID", id),
    }
}

fn location(choices: &mut Choices, made: &Made, targets: &[String], id: &str) -> String {
    let (Some(resource), Some(node)) = (choices.pick(targets), choices.pick(&made.nodes)) else {
        return String::new();
    };
    let reached = if choices.chance(15) { choices.pick(&made.reached) } else { None };
    let node = reached.unwrap_or(node);
    if choices.chance(8) {
        let members = sets(choices, targets, id, &|choices| match choices.next(3) {
            0 => String::new(),
            1 => " role=\"Promoted\"".to_owned(),
            _ => format!(" score=\"{}\"", choices.of(&SCORES)),
        });
        let score = choices.of(&SCORES);
        if !members.is_empty() {
            return format!(
                "<rsc_location id=\"{id}\" node=\"{node}\" score=\"{score}\">{members}</rsc_location>\n"
            );
        }
    }
    let what = match choices.next(10) {
        9 => "rsc-pattern=\"^r[0-2]\"".to_owned(),
        _ => format!("rsc=\"{resource}\""),
    };
    if choices.chance(25) {
        let score = choices.of(&SCORES);
        let score = match choices.next(8) {
            7 => "score-attribute=\"weight\"".to_owned(),
            _ => format!("score=\"{score}\""),
        };
        let role = if choices.chance(20) { " role=\"Promoted\"" } else { "" };
        let both = if choices.chance(30) { " boolean-op=\"or\"" } else { "" };
        let mut inner = expression(choices, &format!("{id}-e0"));
        if choices.chance(30) {
            inner += &expression(choices, &format!("{id}-e1"));
        }
        return format!(
            "<rsc_location id=\"{id}\" {what}><rule id=\"{id}-rule\" {score}{role}{both}>{inner}</rule></rsc_location>\n"
        );
    }
    let score = choices.of(&SCORES);
    let mut more = String::new();
    if choices.chance(15) {
        more += &format!(" role=\"{}\"", choices.of(&["Promoted", "Started", "Unpromoted"]));
    }
    if choices.chance(10) {
        more += &format!(" resource-discovery=\"{}\"", choices.of(&["never", "exclusive", "always"]));
    }
    format!("<rsc_location id=\"{id}\" {what} node=\"{node}\" score=\"{score}\"{more}/>\n")
}

/// Generates resource sets.
fn sets(
    choices: &mut Choices,
    targets: &[String],
    id: &str,
    attributes: &dyn Fn(&mut Choices) -> String,
) -> String {
    let mut out = String::new();
    let mut used: Vec<&String> = Vec::new();
    for set in 0..1 + choices.next(3) {
        let mut members = String::new();
        for _ in 0..1 + choices.next(3) {
            let Some(member) = choices.pick(targets) else { continue };
            if !used.contains(&member) {
                used.push(member);
                write!(members, "<resource_ref id=\"{member}\"/>").unwrap();
            }
        }
        if !members.is_empty() {
            let attributes = attributes(choices);
            write!(out, "<resource_set id=\"{id}-s{set}\"{attributes}>{members}</resource_set>").unwrap();
        }
    }
    out
}

fn colocation(choices: &mut Choices, targets: &[String], id: &str) -> String {
    let score = choices.of(&SCORES);
    if choices.chance(20) {
        let sets = sets(choices, targets, id, &|choices| {
            let mut out = String::new();
            if choices.chance(25) {
                out += " sequential=\"false\"";
            }
            if choices.chance(20) {
                out += &format!(" role=\"{}\"", choices.of(&["Promoted", "Started", "Unpromoted"]));
            }
            out
        });
        if sets.is_empty() {
            return String::new();
        }
        return format!("<rsc_colocation id=\"{id}\" score=\"{score}\">{sets}</rsc_colocation>\n");
    }
    let (Some(one), Some(other)) = (choices.pick(targets), choices.pick(targets)) else {
        return String::new();
    };
    if one == other {
        return String::new();
    }
    let mut more = String::new();
    if choices.chance(20) {
        more += &format!(" rsc-role=\"{}\"", choices.of(&["Promoted", "Started", "Unpromoted"]));
    }
    if choices.chance(25) {
        more += &format!(" with-rsc-role=\"{}\"", choices.of(&["Promoted", "Started", "Unpromoted"]));
    }
    if choices.chance(10) {
        more += " node-attribute=\"site\"";
    }
    if choices.chance(10) {
        more += &format!(" influence=\"{}\"", choices.of(&["false", "true"]));
    }
    format!("<rsc_colocation id=\"{id}\" rsc=\"{one}\" with-rsc=\"{other}\" score=\"{score}\"{more}/>\n")
}

fn order(choices: &mut Choices, targets: &[String], id: &str) -> String {
    let mut more = String::new();
    if choices.chance(35) {
        more += &format!(" kind=\"{}\"", choices.of(&["Mandatory", "Optional", "Serialize"]));
    }
    let serialize = more.contains("Serialize");
    if choices.chance(15) && !serialize {
        more += " symmetrical=\"false\"";
    }
    if choices.chance(20) {
        let sets = sets(choices, targets, id, &|choices| {
            let mut out = String::new();
            if choices.chance(30) {
                out += " sequential=\"false\"";
                if choices.chance(40) {
                    out += " require-all=\"false\"";
                }
            }
            if choices.chance(12) {
                out += &format!(" action=\"{}\"", choices.of(&["start", "promote", "stop", "demote"]));
            }
            out
        });
        if sets.is_empty() {
            return String::new();
        }
        return format!("<rsc_order id=\"{id}\"{more}>{sets}</rsc_order>\n");
    }
    let (Some(first), Some(then)) = (choices.pick(targets), choices.pick(targets)) else {
        return String::new();
    };
    if first == then {
        return String::new();
    }
    if choices.chance(25) {
        more += &format!(" first-action=\"{}\"", choices.of(&["start", "promote", "stop", "demote"]));
    }
    if choices.chance(15) {
        more += &format!(" then-action=\"{}\"", choices.of(&["start", "promote", "stop", "demote"]));
    }
    if choices.chance(8) {
        more += " require-all=\"false\"";
    }
    format!("<rsc_order id=\"{id}\" first=\"{first}\" then=\"{then}\"{more}/>\n")
}
