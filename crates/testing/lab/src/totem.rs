// SPDX-License-Identifier: GPL-2.0-or-later
//! Settings for the `totem` section of corosync.conf, from `systole tune` or the command line.

use crate::tour::testbed::Testbed;
use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

const TUNE: &str = "systole tune --duration 20s --output-as=json";

/// At least one setting. The text form is `token=300,interface.0.knet_ping_timeout=100`, with a link's settings named
/// as in Corosync's cmap.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Totem(BTreeMap<String, String>);

impl Totem {
    /// Runs `systole tune` on the first member, and returns the settings that it recommends.
    pub fn tune(testbed: &Testbed) -> Result<Totem> {
        let output = testbed.run(&testbed.other(&[])?, TUNE)?;
        Totem::from_json(&output).with_context(|| format!("{TUNE}: unexpected output: {output}"))
    }

    fn from_json(text: &str) -> Result<Totem> {
        let output: Value = serde_json::from_str(text)?;
        let settings = output["totem"].as_object().context("expected a map under the key 'totem'")?;
        ensure!(!settings.is_empty(), "there is no recommendation");
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let own = settings.iter().filter(|(name, _)| *name != "interface");
        let mut all: BTreeMap<_, _> = own.map(|(name, value)| (name.clone(), text(value))).collect();
        for interface in output["totem"]["interface"].as_array().into_iter().flatten() {
            let link = text(&interface["linknumber"]);
            let settings =
                interface.as_object().into_iter().flatten().filter(|(name, _)| *name != "linknumber");
            all.extend(settings.map(|(name, value)| (format!("interface.{link}.{name}"), text(value))));
        }
        Totem::new(all)
    }

    fn new(settings: BTreeMap<String, String>) -> Result<Totem> {
        ensure!(!settings.is_empty(), "expected at least one totem setting");
        let is_word =
            |text: &str| !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let is_valid = |name: &str, value: &str| is_word(split_link(name).1) && is_word(value);
        if let Some((name, value)) = settings.iter().find(|(name, value)| !is_valid(name, value)) {
            bail!("invalid totem setting '{name}={value}': use letters, digits and '_'");
        }
        Ok(Totem(settings))
    }

    /// Returns a generated corosync.conf with these settings in place of its own.
    pub fn apply(&self, corosync_conf: &str) -> String {
        let mut text = String::new();
        let mut is_in_totem = false;
        for line in corosync_conf.lines() {
            let name = line.trim().split_once(':').map_or("", |(name, _)| name);
            if !(is_in_totem && self.0.contains_key(name)) {
                text += &format!("{line}\n");
            }
            if line == "totem {" {
                text += &self.lines();
            }
            is_in_totem = line == "totem {" || (is_in_totem && line != "}");
        }
        text
    }

    /// Returns the settings as lines of the `totem` section.
    fn lines(&self) -> String {
        let mut sections: BTreeMap<Option<u8>, String> = BTreeMap::new();
        for (name, value) in &self.0 {
            let (link, name) = split_link(name);
            *sections.entry(link).or_default() += &format!("\t{name}: {value}\n");
        }
        let section = |(link, lines)| match link {
            Some(link) => format!("\tinterface {{\n\tlinknumber: {link}\n{lines}\t}}\n"),
            None => lines,
        };
        sections.into_iter().map(section).collect()
    }
}

/// Splits `interface.LINK.NAME`. Any other name has no link.
fn split_link(name: &str) -> (Option<u8>, &str) {
    let split = || {
        let (link, name) = name.strip_prefix("interface.")?.split_once('.')?;
        Some((Some(link.parse().ok()?), name))
    };
    split().unwrap_or((None, name))
}

/// Describes the timeouts that Corosync uses, which it derives from the settings and the number of nodes.
pub fn effective_timeouts(testbed: &Testbed) -> Result<String> {
    let get = |name: &str| -> Result<String> {
        let line =
            testbed.run(&testbed.other(&[])?, &format!("corosync-cmapctl -g runtime.config.totem.{name}"))?;
        Ok(format!("{name} {} ms", line.split_whitespace().last().unwrap_or_default()))
    };
    Ok(format!("{}, {}", get("token")?, get("consensus")?))
}

impl FromStr for Totem {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Totem> {
        let setting = |item: &str| {
            let (name, value) = item
                .split_once('=')
                .with_context(|| format!("invalid totem setting '{item}': expected NAME=VALUE"))?;
            Ok((name.to_owned(), value.to_owned()))
        };
        Totem::new(text.split(',').map(setting).collect::<Result<_>>()?)
    }
}

impl fmt::Display for Totem {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let settings: Vec<String> = self.0.iter().map(|(name, value)| format!("{name}={value}")).collect();
        out.write_str(&settings.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_come_from_json_or_text() {
        let totem = Totem::from_json(r#"{"totem": {"token": 300, "join": "50"}, "margin": 3}"#).unwrap();
        assert_eq!(totem.to_string(), "join=50,token=300");
        assert_eq!(totem, "token=300,join=50".parse().unwrap());
        for wrong in ["", "[]", "{}", r#"{"totem": {}}"#, r#"{"totem": {"token": null, "a": [1]}}"#] {
            assert!(Totem::from_json(wrong).is_err(), "{wrong}");
        }
        for wrong in ["", "token", "token=", "=1", "token=1\n}"] {
            assert!(wrong.parse::<Totem>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_settings_of_a_link_share_a_subsection() {
        let json = r#"{"totem": {"token": 270, "interface": [{"linknumber": 0, "a": 1, "b": 2}]}}"#;
        let totem = Totem::from_json(json).unwrap();
        assert_eq!(totem, "interface.0.a=1,interface.0.b=2,token=270".parse().unwrap());
        assert_eq!(totem.lines(), "\ttoken: 270\n\tinterface {\n\tlinknumber: 0\n\ta: 1\n\tb: 2\n\t}\n");
        assert!("interface.x.a=1".parse::<Totem>().is_err());
    }

    #[test]
    fn settings_replace_those_of_the_totem_section_only() {
        let before = crate::setup::corosync_conf(1000, &[(1, "node1".to_owned())], None);
        let after = "token=300,name=x".parse::<Totem>().unwrap().apply(&before);
        assert!(after.starts_with("totem {\n\tname: x\n\ttoken: 300\n\tversion: 2\n"), "{after}");
        assert!(!after.contains("token: 1000") && after.contains("name: node1"), "{after}");
        assert_eq!(after.lines().count(), before.lines().count() + 1);
    }
}
