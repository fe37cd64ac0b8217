// SPDX-License-Identifier: GPL-2.0-or-later
//! Meta-data for agents that have none: services of the machine, which know nothing of clusters.
//!
//! Decides: the form, which front-ends read and people compare. Given: what is known of the service. Leaves to others:
//! where that comes from ([`crate::lsb`]).

use std::fmt::Write;

/// What is known of a service.
pub(crate) struct Sheet<'t> {
    /// Around values of attributes.
    pub quote: char,
    /// The agent's name.
    pub name: &'t str,
    /// What it is, in full, with its line ends.
    pub long: &'t str,
    /// What it is, in a line.
    pub short: &'t str,
    /// What it can do, with the advised timeout and interval.
    pub actions: &'t [(&'t str, &'t str, Option<&'t str>)],
    /// The standard.
    pub special: &'t str,
    /// What only this standard knows.
    pub details: &'t [(&'t str, &'t str)],
}

impl Sheet<'_> {
    /// As text, which is how agents describe themselves.
    pub fn text(&self) -> String {
        let q = self.quote;
        let attribute = |name: &str, value: &str| format!(" {name}={q}{}{q}", escaped(value));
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

/// For texts and attributes alike. What XML has no way to say is left out.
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
