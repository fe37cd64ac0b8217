// SPDX-License-Identifier: GPL-2.0-or-later
//! Nagios plugins as resources, which only watch a service. Arguments and results follow Pacemaker 2.1's
//! `services_nagios.c` and `execd_commands.c`.

use crate::{Call, End, Execution, Finder, Invocation, Outcome, Verdict, verdict_without_code};
use model::{ExecStatus, OcfCode};

/// A probe only shows that the plugin runs: the watched service would answer to every node.
const PROBE: &str = "--version";

/// Returns the command for a call, or the result of one that needs none.
pub(crate) fn execution(finder: &Finder, call: &Call<'_>) -> Result<Execution, Verdict> {
    let is_recurring = call.parameters.get("CRM_meta_interval").is_some_and(|interval| interval != "0");
    let arguments = match call.action {
        "stop" => return Err(Verdict { rc: OcfCode::OK, status: ExecStatus::Done, reason: None }),
        "monitor" if !is_recurring => vec![PROBE.to_owned()],
        _ => {
            let own = call
                .parameters
                .iter()
                .filter(|(name, _)| !model::is_meta(name) && *name != "crm_feature_set");
            own.flat_map(|(name, value)| [format!("--{name}"), value.clone()]).collect()
        }
    };
    Ok(Execution::Program(call.command(finder.nagios_plugin(call.agent)?, arguments), verdict))
}

fn verdict(_action: &str, invocation: &Invocation, outcome: &Outcome) -> Verdict {
    let rc = match outcome.end {
        End::Exited(0) if invocation.arguments == [PROBE] => OcfCode::NOT_RUNNING,
        End::Exited(0) => OcfCode::OK,
        End::Exited(1) => OcfCode::DEGRADED,
        End::Exited(100) => OcfCode::INSUFFICIENT_PRIV,
        _ => OcfCode::UNKNOWN_ERROR,
    };
    verdict_without_code("Nagios plugin", invocation, outcome).unwrap_or(Verdict {
        rc,
        status: ExecStatus::Done,
        reason: None,
    })
}
