// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates docs/lint.md and docs/options.md from the tables in the code. The text above [`MARKER`] is kept.

use dev_support::root;
use model::options::{
    Audience, CLUSTER_OPTIONS, FENCING_PARAMETERS, OptionInfo, PRIMITIVE_META_ATTRIBUTES,
    SYSTOLE_CLUSTER_OPTIONS, meta,
};
use std::fs;

const MARKER: &str =
    "<!-- The rest is generated: SYSTOLE_BLESS=1 cargo test -p systole manual::reference -->\n";

const CLONE_META_ATTRIBUTES: &[OptionInfo] = &[
    meta::CLONE_MAX.info,
    meta::CLONE_NODE_MAX.info,
    meta::CLONE_MIN.info,
    meta::GLOBALLY_UNIQUE.info,
    meta::INTERLEAVE.info,
    meta::CLONE_ORDERED.info,
    meta::NOTIFY.info,
    meta::PROMOTABLE.info,
    meta::PROMOTED_MAX.info,
    meta::PROMOTED_NODE_MAX.info,
];

#[test]
fn lint_page_is_current() {
    let mut text = "\n| ID | name | severity | risk | remedy |\n|---|---|---|---|---|\n".to_owned();
    for rule in advice::lint::rules() {
        let (risk, remedy) = (escape(rule.consequence), escape(rule.remedy));
        text +=
            &format!("| {} | `{}` | {} | {risk} | {remedy} |\n", rule.id, rule.name, rule.severity.as_str());
    }
    check_or_write("docs/lint.md", &text);
}

#[test]
fn options_page_is_current() {
    let mut text = String::new();
    for (title, options) in [
        ("Cluster options", CLUSTER_OPTIONS),
        ("Cluster options of Systole", SYSTOLE_CLUSTER_OPTIONS),
        ("Resource meta-attributes", PRIMITIVE_META_ATTRIBUTES),
        ("Meta-attributes of clones", CLONE_META_ATTRIBUTES),
        ("Fencing parameters", FENCING_PARAMETERS),
    ] {
        text += &format!("\n## {title}\n\n");
        text += "| name | old name | type or values | default | description |\n|---|---|---|---|---|\n";
        text.extend(options.iter().map(option_row));
    }
    check_or_write("docs/options.md", &text);
}

fn option_row(option: &OptionInfo) -> String {
    let code = |text: Option<&str>| {
        text.filter(|text| !text.is_empty()).map(|text| format!("`{text}`")).unwrap_or_default()
    };
    let kind = match option.kind.values() {
        [] => option.kind.as_str().replace('_', " "),
        values => format!("`{}`", values.join("`, `")),
    };
    let note = match option.audience {
        _ if option.generated => " (set by the cluster)",
        Audience::All => "",
        Audience::Advanced => " (advanced)",
        Audience::Deprecated => " (deprecated)",
    };
    let (alias, default, description) = (code(option.alias), code(option.default), escape(option.short));
    format!("| `{}` | {alias} | {kind} | {default} | {description}{note} |\n", option.name)
}

/// Escapes plain text for a cell of a Markdown table.
fn escape(text: &str) -> String {
    text.replace('|', "\\|").replace('*', "\\*").replace('<', "&lt;").replace('\n', " ")
}

/// Compares the generated part of a page, or replaces it if `SYSTOLE_BLESS` is set.
fn check_or_write(page: &str, expected: &str) {
    if !page.contains(&std::env::var("SYSTOLE_PAGE").unwrap_or_default()) {
        return;
    }
    let path = root().join(page);
    let text = fs::read_to_string(&path).unwrap();
    let (head, actual) = text.split_once(MARKER).unwrap();
    if actual != expected {
        assert!(dev_support::is_blessing(), "{page} is outdated; run this test with SYSTOLE_BLESS=1");
        // The other tests read the page concurrently, so replace it atomically.
        let temporary = path.with_extension("new");
        fs::write(&temporary, [head, MARKER, expected].concat()).unwrap();
        fs::rename(temporary, path).unwrap();
    }
}
