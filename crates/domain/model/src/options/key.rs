// SPDX-License-Identifier: GPL-2.0-or-later
//! Typed access to option values.

use super::{Audience, Kind, OptionInfo, Reader};
use crate::{Interval, Score, lenient, parse_bool};
use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::marker::PhantomData;

/// An option whose value has the type `T`.
#[derive(Clone, Copy, Debug)]
pub struct Key<T> {
    pub info: OptionInfo,
    /// Computed at compile time, so that reading an unset option rarely parses its default.
    default_is_zero: bool,
    value: PhantomData<T>,
}

/// Marks an option that is read only as text, with [`Key::text`] or [`Key::configured`].
#[derive(Clone, Copy, Debug)]
pub enum Text {}

/// A set of configured name/value pairs.
pub trait Source {
    fn value(&self, name: &str) -> Option<&str>;
}

impl<K: Borrow<str> + Ord, V: AsRef<str>> Source for BTreeMap<K, V> {
    fn value(&self, name: &str) -> Option<&str> {
        self.get(name).map(V::as_ref)
    }
}

/// A type of option value, parsed as leniently as Pacemaker does.
pub trait Value: Default {
    /// Returns `None` for invalid text.
    fn parse(text: &str) -> Option<Self>;
}

impl Value for bool {
    fn parse(text: &str) -> Option<bool> {
        parse_bool(text)
    }
}

impl Value for i64 {
    fn parse(text: &str) -> Option<i64> {
        lenient::integer(text)
    }
}

impl Value for Score {
    fn parse(text: &str) -> Option<Score> {
        lenient::parse_score(text)
    }
}

impl Value for Interval {
    fn parse(text: &str) -> Option<Interval> {
        lenient::parse_interval(text)
    }
}

impl<T> Key<T> {
    pub const fn name(&self) -> &'static str {
        self.info.name
    }

    /// Returns the default as text, which is empty if there is no fixed default.
    pub const fn default_text(&self) -> &'static str {
        match self.info.default {
            Some(text) => text,
            None => "",
        }
    }

    /// Returns the unvalidated text set under the option's name, or else under its legacy name.
    #[inline]
    pub fn configured<'a>(&self, source: &'a impl Source) -> Option<&'a str> {
        source.value(self.info.name).or_else(|| source.value(self.info.alias?))
    }

    /// Returns the unvalidated configured text, or else the default.
    pub fn text<'a>(&self, source: &'a impl Source) -> &'a str {
        self.configured(source).unwrap_or(self.default_text())
    }
}

impl<T: Value> Key<T> {
    /// Returns the configured value, or the default if it is unset or invalid.
    pub fn get(&self, source: &impl Source) -> T {
        self.parsed(source).unwrap_or_else(|| self.default_value())
    }

    /// Like [`Key::get`], but an invalid value counts as zero or false, as it does for most meta-attributes.
    pub fn get_or_zero(&self, source: &impl Source) -> T {
        T::parse(self.text(source)).unwrap_or_default()
    }

    /// Returns the configured value, or `None` if it is unset or invalid.
    pub fn parsed(&self, source: &impl Source) -> Option<T> {
        self.configured(source).and_then(T::parse)
    }

    /// Returns the default, which is zero or false if there is no fixed default.
    pub fn default_value(&self) -> T {
        if self.default_is_zero { T::default() } else { T::parse(self.default_text()).unwrap_or_default() }
    }
}

// Builders for the tables.
impl<T> Key<T> {
    pub(super) const fn new(reader: Reader, name: &'static str, kind: Kind, short: &'static str) -> Self {
        let info = OptionInfo {
            name,
            alias: None,
            kind,
            default: None,
            reader,
            audience: Audience::All,
            generated: false,
            short,
            long: None,
        };
        Key { info, default_is_zero: true, value: PhantomData }
    }

    pub(super) const fn alias(mut self, name: &'static str) -> Self {
        self.info.alias = Some(name);
        self
    }

    pub(super) const fn default(mut self, value: &'static str) -> Self {
        self.info.default = Some(value);
        self.default_is_zero = matches!(value.as_bytes(), b"0" | b"false");
        self
    }

    pub(super) const fn long(mut self, text: &'static str) -> Self {
        self.info.long = Some(text);
        self
    }

    pub(super) const fn advanced(mut self) -> Self {
        self.info.audience = Audience::Advanced;
        self
    }

    pub(super) const fn deprecated(mut self) -> Self {
        self.info.audience = Audience::Deprecated;
        self
    }

    pub(super) const fn generated(mut self) -> Self {
        self.info.generated = true;
        self
    }
}
