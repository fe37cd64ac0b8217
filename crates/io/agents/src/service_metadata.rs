// SPDX-License-Identifier: GPL-2.0-or-later
//! Generates metadata for init scripts and systemd units, which have none. The layout is fixed, because front-ends
//! parse it and users compare it.

use std::fmt::Write;

/// The contents of a service's generated metadata.
pub(crate) struct ServiceMetadata<'t> {
    /// The quote character for attribute values.
    pub quote: char,
    /// The agent's name.
    pub name: &'t str,
    /// The `longdesc` text, including newlines.
    pub long: &'t str,
    /// The `shortdesc` text.
    pub short: &'t str,
    /// Each action's name, advised timeout and interval.
    pub actions: &'t [(&'t str, &'t str, Option<&'t str>)],
    /// The `tag` of `<special>`, which names the class.
    pub special: &'t str,
    /// The names and texts of the children of `<special>`.
    pub details: &'t [(&'t str, &'t str)],
}

impl ServiceMetadata<'_> {
    /// Renders the XML document.
    pub fn text(&self) -> String {
        let q = self.quote;
        let entity = if q == '"' { "&quot;" } else { "&apos;" };
        let attribute =
            |name: &str, value: &str| format!(" {name}={q}{}{q}", escaped(value).replace(q, entity));
        let mut actions = String::new();
        for (name, timeout, interval) in self.actions {
            let interval = interval.map(|interval| attribute("interval", interval)).unwrap_or_default();
            let (name, timeout) = (attribute("name", name), attribute("timeout", timeout));
            let _ = writeln!(actions, "    <action{name}{timeout}{interval} />");
        }
        let mut special = format!("  <special{}", attribute("tag", self.special));
        if self.details.is_empty() {
            special.push_str("/>\n");
        } else {
            special.push_str(">\n");
            for (name, value) in self.details {
                let _ = writeln!(special, "    <{name}>{}</{name}>", escaped(value));
            }
            special.push_str("  </special>\n");
        }
        let (xml_version, lang) = (attribute("version", "1.0"), attribute("lang", "en"));
        let root = attribute("name", self.name) + &attribute("version", "0.1");
        let (long, short) = (escaped(self.long), escaped(self.short));
        format!(
            "<?xml{xml_version}?>\n<resource-agent{root}>\n  <version>1.1</version>\n  <longdesc{lang}>\n{long}  \
             </longdesc>\n  <shortdesc{lang}>{short}</shortdesc>\n  <parameters/>\n  <actions>\n{actions}  </actions>\n\
             {special}</resource-agent>\n"
        )
    }
}

/// Escapes `<`, `>` and `&`, and drops control characters other than newline and tab.
fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '&' => out.push_str("&amp;"),
            '\n' | '\t' => out.push(character),
            character if character.is_control() => {}
            character => out.push(character),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_in_attribute_values_are_escaped() {
        let name = "a'b\"c";
        for quote in ['"', '\''] {
            let metadata = ServiceMetadata {
                quote,
                name,
                long: "",
                short: "",
                actions: &[],
                special: "LSB",
                details: &[],
            };
            assert_eq!(xml::parse(&metadata.text()).unwrap().attr("name"), Some(name));
        }
    }
}
