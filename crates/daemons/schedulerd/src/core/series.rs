// SPDX-License-Identifier: GPL-2.0-or-later
//! The series of saved inputs: file names, sequence numbers and retention.

use model::options::{Key, cluster as option};

/// A series of saved inputs. Inputs are separated by severity, so that those with problems are kept longer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Series {
    /// The run had errors.
    Error,
    /// The run had warnings, or a node has to be fenced.
    Warn,
    /// The run had neither errors nor warnings.
    Input,
}

impl Series {
    pub const ALL: [Series; 3] = [Series::Error, Series::Warn, Series::Input];

    /// Returns the file name prefix.
    pub const fn name(self) -> &'static str {
        match self {
            Series::Error => "pe-error",
            Series::Warn => "pe-warn",
            Series::Input => "pe-input",
        }
    }

    /// Returns the cluster option that limits the number of files.
    pub const fn option(self) -> &'static str {
        self.key().name()
    }

    const fn key(self) -> &'static Key<i64> {
        match self {
            Series::Error => &option::PE_ERROR_SERIES_MAX,
            Series::Warn => &option::PE_WARN_SERIES_MAX,
            Series::Input => &option::PE_INPUT_SERIES_MAX,
        }
    }

    /// The file that holds the number of the next input.
    pub fn counter_file(self) -> String {
        format!("{}.last", self.name())
    }

    /// The file of an input.
    pub fn input_file(self, number: u32) -> String {
        format!("{}-{number}.bz2", self.name())
    }
}

/// The retention of a series.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keep {
    All,
    /// Saving is disabled.
    None,
    /// The sequence number wraps after this many inputs.
    Last(u32),
}

impl Keep {
    /// Parses the option's value. A missing or non-numeric value gives the default.
    pub fn from_option(value: Option<&str>, series: Series) -> Keep {
        match value
            .and_then(|value| value.trim().parse().ok())
            .unwrap_or_else(|| series.key().default_value())
        {
            0 => Keep::None,
            number => u32::try_from(number).map_or(Keep::All, Keep::Last),
        }
    }

    /// Returns the next sequence number, wrapping at the limit.
    pub fn next(self, number: u32) -> u32 {
        let next = number.wrapping_add(1);
        match self {
            Keep::Last(last) if next >= last => 0,
            Keep::All | Keep::None | Keep::Last(_) => next,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_wrap_where_the_option_says() {
        let keep = |value: Option<&str>| Keep::from_option(value, Series::Input);
        assert_eq!(keep(None), Keep::Last(4000));
        assert_eq!(keep(Some("many")), Keep::Last(4000));
        assert_eq!(keep(Some("0")), Keep::None);
        assert_eq!(keep(Some("-1")), Keep::All);
        assert_eq!(Keep::Last(3).next(0), 1);
        assert_eq!(Keep::Last(3).next(2), 0);
        assert_eq!(Keep::Last(3).next(100), 0);
        assert_eq!(Keep::All.next(4_000_000), 4_000_001);
        assert_eq!(Keep::from_option(None, Series::Error), Keep::All);
    }
}
