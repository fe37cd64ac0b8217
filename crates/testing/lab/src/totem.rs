// SPDX-License-Identifier: GPL-2.0-or-later
//! Settings for the `totem` section of corosync.conf, from `systole tune` or the command line.

use crate::tour::testbed::Testbed;
use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

const TUNE: &str = "systole tune --duration 20s --output-as=json";

/// At least one setting. The text form is `token=300,token_coefficient=0`.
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
        let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        Totem::new(settings.iter().map(|(name, value)| (name.clone(), text(value))).collect())
    }

    fn new(settings: BTreeMap<String, String>) -> Result<Totem> {
        ensure!(!settings.is_empty(), "expected at least one totem setting");
        let is_word =
            |text: &str| !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if let Some((name, value)) = settings.iter().find(|(name, value)| !is_word(name) || !is_word(value)) {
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
                text.extend(self.0.iter().map(|(name, value)| format!("\t{name}: {value}\n")));
            }
            is_in_totem = line == "totem {" || (is_in_totem && line != "}");
        }
        text
    }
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
    fn settings_replace_those_of_the_totem_section_only() {
        let before = crate::setup::corosync_conf(1000, &[(1, "node1".to_owned())], None);
        let after = "token=300,name=x".parse::<Totem>().unwrap().apply(&before);
        assert!(after.starts_with("totem {\n\tname: x\n\ttoken: 300\n\tversion: 2\n"), "{after}");
        assert!(!after.contains("token: 1000") && after.contains("name: node1"), "{after}");
        assert_eq!(after.lines().count(), before.lines().count() + 1);
    }
}
