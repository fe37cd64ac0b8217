// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs alert agents, as specified under "Alert Agents" in Pacemaker Administration. Unlike resource agents, they
//! take no action argument.

use crate::standard::CallResult;
use crate::{AgentEnvironment, End, Invocation, Outcome, Verdict, run, verdict_without_code};
use model::{ExecStatus, OcfCode};
use nix::unistd::{Gid, Uid, User};
use std::collections::BTreeMap;

/// Alert agents run as this user, so that they need not be safe to run as root.
const CLUSTER_USER: &str = "hacluster";

/// An alert to be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call<'a> {
    /// The agent's path.
    pub path: &'a str,
    /// Environment variables, by full name.
    pub variables: &'a BTreeMap<String, String>,
    /// The agent's timeout; zero means none.
    pub timeout_ms: u64,
    /// Whether to run the agent as hacluster, which requires root.
    pub as_cluster_user: bool,
}

fn cluster_user() -> Result<(Uid, Gid), String> {
    match User::from_name(CLUSTER_USER) {
        Ok(Some(user)) => Ok((user.uid, user.gid)),
        Ok(None) => Err(format!("Cannot run alert agent: user {CLUSTER_USER} does not exist")),
        Err(error) => Err(format!("Cannot look up user {CLUSTER_USER}: {error}")),
    }
}

fn invocation(call: &Call<'_>, surroundings: &AgentEnvironment) -> Result<Invocation, String> {
    let is_valid_variable = |(name, value): &(&String, &String)| {
        let can = !name.is_empty() && !name.contains(['=', '\0']) && !value.contains('\0');
        if !can {
            tracing::warn!("Omitting invalid environment variable {name:?} for alert agent {}", call.path);
        }
        can
    };
    let variables = call.variables.iter().filter(is_valid_variable);
    let around = surroundings.apply(Invocation {
        program: call.path.into(),
        arguments: Vec::new(),
        environment: variables.map(|(name, value)| (name.clone(), value.clone())).collect(),
        folder: "/".into(),
        stdin: String::new(),
        timeout_ms: call.timeout_ms,
        spares_process_group: false,
        user: if call.as_cluster_user { Some(cluster_user()?) } else { None },
    });
    // Do not search `PATH` for a name without a directory.
    Ok(Invocation { program: around.folder.join(call.path), ..around })
}

fn verdict(invocation: &Invocation, outcome: &Outcome) -> Verdict {
    let code = if let End::Exited(code) = outcome.end { code } else { OcfCode::UNKNOWN_ERROR.value() };
    verdict_without_code("Alert agent", invocation, outcome).unwrap_or(Verdict {
        rc: OcfCode::new(code),
        status: ExecStatus::Done,
        reason: None,
    })
}

/// Runs an alert agent, and waits for it to exit.
pub async fn send(call: &Call<'_>, surroundings: &AgentEnvironment) -> CallResult {
    let invocation = match invocation(call, surroundings) {
        Ok(invocation) => invocation,
        Err(reason) => return CallResult::refused(OcfCode::INSUFFICIENT_PRIV, ExecStatus::Error, reason),
    };
    let outcome = run::run(&invocation, std::future::pending()).await;
    let verdict = verdict(&invocation, &outcome);
    let Outcome { pid, stdout, stderr, .. } = outcome;
    CallResult { verdict, pid, stdout, stderr, survivors: None }
}
