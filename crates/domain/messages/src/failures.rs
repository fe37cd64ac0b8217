// SPDX-License-Identifier: GPL-2.0-or-later
//! Matches the node attributes that record resource failures.

use crate::attrd::ClearFailure;
use model::{Interval, OpKey};

/// Whether `clear` applies to the attribute `name` (`fail-count-RESOURCE#OPERATION_INTERVAL` or `last-failure-…`).
pub fn is_failure(name: &str, clear: &ClearFailure) -> bool {
    let Some(of) = name.strip_prefix("fail-count-").or_else(|| name.strip_prefix("last-failure-")) else {
        return false;
    };
    let Some(resource) = &clear.resource else {
        return true;
    };
    let Some(operation) = of.strip_prefix(resource.as_str()).and_then(|rest| rest.strip_prefix('#')) else {
        return false;
    };
    match &clear.operation {
        None => {
            // Any operation matches, provided that it has the form NAME_INTERVAL.
            let interval = operation.rsplit_once('_').filter(|(name, _)| !name.is_empty());
            interval.is_some_and(|(_, ms)| !ms.is_empty() && ms.bytes().all(|byte| byte.is_ascii_digit()))
        }
        Some(wanted) => {
            let interval = clear.interval.as_deref().and_then(|text| text.parse::<Interval>().ok());
            let key = OpKey::new("", wanted, interval.unwrap_or_default());
            key.to_string().strip_prefix('_') == Some(operation)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_are_told_by_resource_operation_and_interval() {
        let of = |resource: Option<&str>, operation: Option<&str>, interval: Option<&str>| ClearFailure {
            resource: resource.map(str::to_owned),
            operation: operation.map(str::to_owned),
            interval: interval.map(str::to_owned),
            ..ClearFailure::default()
        };
        let name = "fail-count-db#monitor_10000";
        assert!(is_failure(name, &of(None, None, None)));
        assert!(is_failure(name, &of(Some("db"), None, None)));
        assert!(is_failure(name, &of(Some("db"), Some("monitor"), Some("10s"))));
        assert!(!is_failure(name, &of(Some("db"), Some("monitor"), None)));
        assert!(!is_failure(name, &of(Some("d"), None, None)));
        assert!(is_failure("last-failure-db:1#start_0", &of(Some("db:1"), Some("start"), None)));
        assert!(!is_failure("fail-count-db", &of(Some("db"), None, None)));
        assert!(!is_failure("pingd", &of(None, None, None)));
    }
}
