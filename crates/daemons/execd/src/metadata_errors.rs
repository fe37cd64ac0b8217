// SPDX-License-Identifier: GPL-2.0-or-later
//! Suppresses repeated warnings about agents whose metadata is unusable.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// The last metadata error of each agent.
#[derive(Default)]
pub(crate) struct MetadataErrors(Mutex<BTreeMap<String, String>>);

impl MetadataErrors {
    /// Records the result of a metadata request. Returns a warning if the error differs from the last one.
    pub fn record(&self, agent: String, error: Option<String>) -> Option<String> {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(error) = error else {
            known.remove(&agent);
            return None;
        };
        let text = format!(
            "Cannot get metadata of {agent}, so any parameter change restarts its resources: {error}"
        );
        (known.insert(agent, error.clone()) != Some(error)).then_some(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_metadata_error_is_reported_once() {
        let metadata_errors = MetadataErrors::default();
        let is_told = |error: Option<&str>| {
            metadata_errors.record("ocf:x:y".into(), error.map(str::to_owned)).is_some()
        };
        let errors = [Some("no XML"), Some("no XML"), Some("too long"), None, Some("too long")];
        assert_eq!(errors.map(is_told), [true, false, true, false, true]);
    }
}
