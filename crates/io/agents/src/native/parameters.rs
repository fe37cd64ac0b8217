// SPDX-License-Identifier: GPL-2.0-or-later
//! The parameters of an action.

use super::{Error, Result};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The characters of a value that an exit reason quotes.
const QUOTED_MAX: usize = 60;

/// The `OCF_RESKEY_` variables, without that prefix.
#[derive(Debug)]
pub struct Parameters(BTreeMap<String, String>);

impl Parameters {
    /// Selects the parameters from an environment. An empty value counts as unset.
    pub fn new(environment: impl IntoIterator<Item = (String, String)>) -> Parameters {
        let set = environment.into_iter().filter(|(_, value)| !value.is_empty());
        Parameters(
            set.filter_map(|(name, value)| Some((name.strip_prefix("OCF_RESKEY_")?.into(), value))).collect(),
        )
    }

    /// Returns those of this process.
    pub fn from_environment() -> Parameters {
        let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
        Parameters::new(std::env::vars_os().map(|(name, value)| (text(name), text(value))))
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Whether a monitor is a probe. Without an interval it comes from a tool, not from a recurring operation.
    pub fn is_probe(&self) -> bool {
        self.get("CRM_meta_interval").is_none_or(|interval| interval == "0")
    }

    /// Converts a value; `None` if it is unset. `expected` describes what `convert` accepts.
    pub fn parse<T>(
        &self,
        name: &str,
        expected: &str,
        convert: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>> {
        let invalid = |value: &str| {
            let value: String = value.chars().take(QUOTED_MAX).collect();
            Error::configuration(format!("Parameter {name} is {value:?}, expected {expected}"))
        };
        self.get(name).map(|value| convert(value).ok_or_else(|| invalid(value))).transpose()
    }

    pub fn number(&self, name: &str, range: RangeInclusive<u32>) -> Result<Option<u32>> {
        let expected = format!("a number from {} to {}", range.start(), range.end());
        self.parse(name, &expected, |value| value.parse().ok().filter(|number| range.contains(number)))
    }

    /// Reads a boolean as `ocf_is_true` in `ocf-shellfuncs` does. That function treats all other words as false, even
    /// `Yes`, so those that do not mean false are refused.
    pub fn flag(&self, name: &str) -> Result<Option<bool>> {
        self.parse(name, "true or false", |value| match value {
            "yes" | "true" | "1" | "YES" | "TRUE" | "True" | "ja" | "on" | "ON" => Some(true),
            _ => model::parse_bool(value).filter(|is_true| !is_true),
        })
    }
}
