// SPDX-License-Identifier: GPL-2.0-or-later
//! OCF resource agents: builds their environment and arguments, and interprets their exit codes and exit reasons.
//!
//! See <https://github.com/ClusterLabs/OCF-spec/blob/main/ra/1.1/resource-agent-api.md>.

use crate::standard::Call;
use crate::{End, Finder, Invocation, Outcome, Verdict, find::BadName, verdict_without_code};
use model::{ExecStatus, OcfCode};
use std::collections::BTreeMap;

/// The marker that precedes an exit reason on stderr.
pub const EXIT_REASON_PREFIX: &str = "ocf-exit-reason:";

/// The implemented OCF version, as major and minor number.
const VERSION: (&str, &str) = ("1", "1");

/// Exit reasons are truncated at about this many bytes, because they are stored in the CIB.
const REASON_LIMIT: usize = 1024;

/// Builds the command for a call. Fails if the agent or provider name is invalid.
pub fn invocation(finder: &Finder, call: &Call<'_>) -> Result<Invocation, BadName> {
    let mut environment: Vec<(String, String)> = Vec::new();
    for (name, value) in call.parameters {
        if name.is_empty() || name.contains(['=', '\0']) || value.contains('\0') {
            tracing::warn!(
                "Omitting parameter {name:?} of {}: not valid as an environment variable",
                call.resource
            );
        } else if name == "OCF_CHECK_LEVEL" {
            environment.push((name.clone(), value.clone()));
        } else {
            environment.push((format!("OCF_RESKEY_{name}"), value.clone()));
        }
    }
    let root = finder.ocf_root.to_string_lossy().into_owned();
    for (name, value) in [
        ("OCF_RA_VERSION_MAJOR", VERSION.0),
        ("OCF_RA_VERSION_MINOR", VERSION.1),
        ("OCF_ROOT", &root),
        ("OCF_EXIT_REASON_PREFIX", EXIT_REASON_PREFIX),
        ("OCF_RESOURCE_INSTANCE", call.resource),
        ("OCF_RESOURCE_TYPE", call.agent),
        ("OCF_RESOURCE_PROVIDER", call.provider),
    ] {
        environment.push((name.to_owned(), value.to_owned()));
    }
    Ok(Invocation {
        program: finder.ocf_agent(call.provider, call.agent)?,
        arguments: vec![call.action.to_owned()],
        environment,
        folder: "/".into(),
        stdin: String::new(),
        timeout_ms: call.timeout_ms,
        spares_process_group: call.spares_process_group(),
        user: None,
    })
}

/// Builds the command for the `meta-data` action.
pub fn describe(finder: &Finder, provider: &str, agent: &str) -> Result<Invocation, BadName> {
    let parameters = BTreeMap::new();
    let call = Call {
        provider,
        agent,
        resource: agent,
        action: "meta-data",
        parameters: &parameters,
        timeout_ms: 30_000,
    };
    invocation(finder, &call)
}

/// Interprets the process's outcome. Non-OCF exit codes become a generic error.
pub fn verdict(invocation: &Invocation, outcome: &Outcome) -> Verdict {
    if let Some(verdict) = verdict_without_code("Resource agent", invocation, outcome) {
        return verdict;
    }
    let End::Exited(code) = outcome.end else {
        return Verdict { rc: OcfCode::UNKNOWN_ERROR, status: ExecStatus::Error, reason: None };
    };
    let reason = exit_reason(&outcome.stderr);
    let (rc, reason) = match code {
        0..=9 | 190 | 191 => (OcfCode::new(code), reason),
        // Report the original code, which would otherwise look like an ordinary failure.
        _ => {
            let unknown = || format!("Resource agent returned {code}, which is not an OCF exit code");
            (OcfCode::UNKNOWN_ERROR, reason.or_else(|| Some(unknown())))
        }
    };
    Verdict { rc, status: ExecStatus::Done, reason }
}

/// Extracts the rest of the line after the last [`EXIT_REASON_PREFIX`]; `None` if it is missing or empty.
pub fn exit_reason(stderr: &str) -> Option<String> {
    let (_, rest) = stderr.rsplit_once(EXIT_REASON_PREFIX)?;
    let reason = rest.lines().next().unwrap_or_default();
    let cut = reason.char_indices().map(|(at, _)| at).find(|at| *at >= REASON_LIMIT).unwrap_or(reason.len());
    (!reason.is_empty()).then(|| reason[..cut].to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_reason_counts() {
        assert_eq!(
            exit_reason("ocf-exit-reason:one\nnoise\nerr: ocf-exit-reason:two three\nx").as_deref(),
            Some("two three")
        );
        assert_eq!(exit_reason("ocf-exit-reason:\nx"), None);
        assert_eq!(exit_reason("nothing"), None);
        let long = format!("{EXIT_REASON_PREFIX}{}", "ä".repeat(2000));
        assert!(exit_reason(&long).is_some_and(|reason| reason.len() <= REASON_LIMIT + 1));
    }

    #[test]
    fn parameters_become_environment() {
        let parameters = BTreeMap::from(
            [("state", "/x"), ("CRM_meta_timeout", "20000"), ("OCF_CHECK_LEVEL", "10"), ("a=b", "no")]
                .map(|(name, value)| (name.to_owned(), value.to_owned())),
        );
        let call = Call {
            provider: "pacemaker",
            agent: "Dummy",
            resource: "d:1",
            action: "monitor",
            parameters: &parameters,
            timeout_ms: 1,
        };
        let invocation = invocation(&Finder::default(), &call).unwrap();
        let has =
            |name: &str, value: &str| invocation.environment.contains(&(name.to_owned(), value.to_owned()));
        assert!(has("OCF_RESKEY_state", "/x") && has("OCF_RESKEY_CRM_meta_timeout", "20000"));
        assert!(has("OCF_CHECK_LEVEL", "10") && has("OCF_RESOURCE_INSTANCE", "d:1"));
        assert!(!invocation.environment.iter().any(|(name, _)| name.contains('=')));
        assert_eq!(invocation.arguments, ["monitor"]);
    }
}
