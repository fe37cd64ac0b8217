// SPDX-License-Identifier: GPL-2.0-or-later
//! Alert agents: programs that tell people of events. They are no resources: nothing is started or stopped, so there is only one
//! thing that they can be asked.
//!
//! Decides: what one is told, as whom it runs, what its end means. Given: its file and variables. Leaves to others: which events
//! are told. The rules are those of "Alert Agents" in Pacemaker Administration.

use crate::standard::Ended;
use crate::{End, Invocation, Outcome, Surroundings, Verdict, run, verdict_without_code};
use model::{ExecStatus, OcfCode};
use nix::unistd::{Gid, Uid, User};
use std::collections::BTreeMap;

/// The cluster's own user: whoever writes an agent need not think of what root could do.
const CLUSTER_USER: &str = "hacluster";

/// An alert to be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call<'a> {
    /// The agent's file.
    pub path: &'a str,
    /// Its variables, by their whole names.
    pub variables: &'a BTreeMap<String, String>,
    /// How long it may take; zero for no limit.
    pub timeout_ms: u64,
    /// Whether it runs as the cluster's user. Only root can change to that.
    pub as_cluster_user: bool,
}

fn cluster_user() -> Result<(Uid, Gid), String> {
    match User::from_name(CLUSTER_USER) {
        Ok(Some(user)) => Ok((user.uid, user.gid)),
        Ok(None) => Err(format!("There is no user {CLUSTER_USER} to run it as")),
        Err(error) => Err(format!("Cannot look up user {CLUSTER_USER}: {error}")),
    }
}

fn invocation(call: &Call<'_>, surroundings: &Surroundings) -> Result<Invocation, String> {
    let can_be_told = |(name, value): &(&String, &String)| {
        let can = !name.is_empty() && !name.contains(['=', '\0']) && !value.contains('\0');
        if !can {
            tracing::warn!("variable {name:?} cannot be passed to alert agent {}: left out", call.path);
        }
        can
    };
    let variables = call.variables.iter().filter(can_be_told);
    let around = surroundings.around(Invocation {
        program: call.path.into(),
        arguments: Vec::new(),
        environment: variables.map(|(name, value)| (name.clone(), value.clone())).collect(),
        folder: "/".into(),
        stdin: String::new(),
        timeout_ms: call.timeout_ms,
        dies_alone: false,
        user: if call.as_cluster_user { Some(cluster_user()?) } else { None },
    });
    // A name without a folder is none to be searched for.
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

/// Sends an alert, and waits until the agent has ended.
pub async fn send(call: &Call<'_>, surroundings: &Surroundings) -> Ended {
    let invocation = match invocation(call, surroundings) {
        Ok(invocation) => invocation,
        Err(reason) => return Ended::refused(OcfCode::INSUFFICIENT_PRIV, ExecStatus::Error, reason),
    };
    let outcome = run::run(&invocation, std::future::pending()).await;
    let verdict = verdict(&invocation, &outcome);
    let Outcome { pid, stdout, stderr, .. } = outcome;
    Ended { verdict, pid, stdout, stderr, left: None }
}
