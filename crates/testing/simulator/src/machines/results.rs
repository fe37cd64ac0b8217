// SPDX-License-Identifier: GPL-2.0-or-later
//! Converts a simulated action's outcome to an exit code or unit state, and interprets that with the executor's rules
//! (`agents::Standard`).

use agents::ocf::EXIT_REASON_PREFIX;
use agents::{Call, End, Execution, Finder, Outcome, Standard, Verdict, systemd};
use execd::core::Run;
use model::OcfCode;

/// The exit reason of a failed action.
const REASON: &str = "it would not";

/// LSB status codes for a stopped service and an unknown state.
const LSB_NOT_RUNNING: i32 = 3;
const LSB_UNKNOWN: i32 = 4;

/// The outcome of an agent action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Did {
    /// Completed with this OCF code.
    This(OcfCode),
    /// Timed out.
    Late,
}

/// Whether a resource is a unit of systemd.
pub(super) fn is_unit(run: &Run) -> bool {
    Standard::named(&run.agent.class) == Some(Standard::Systemd)
}

/// Returns the result as the executor interprets it.
pub(super) fn verdict(finder: &Finder, run: &Run, did: Did) -> Verdict {
    let call = Call {
        provider: run.agent.provider.as_deref().unwrap_or_default(),
        agent: &run.agent.kind,
        resource: &run.resource,
        action: &run.action,
        parameters: &run.parameters,
        timeout_ms: run.timeout_ms,
    };
    // The workload has no others.
    let standard = Standard::named(&run.agent.class).unwrap_or(Standard::Ocf);
    match (standard.execution(finder, &call), did) {
        (Err(refusal), _) => refusal,
        (Ok(Execution::Program(invocation, judge)), did) => {
            let end = match did {
                Did::This(rc) => End::Exited(exit_code(standard, &run.action, rc)),
                Did::Late => End::TimedOut,
            };
            let says_why = did == Did::This(OcfCode::UNKNOWN_ERROR);
            let stderr = if says_why { format!("{EXIT_REASON_PREFIX}{REASON}\n") } else { String::new() };
            judge(&run.action, &invocation, &Outcome { pid: None, end, stdout: String::new(), stderr })
        }
        (Ok(Execution::Unit), Did::Late) => systemd::timed_out(&call),
        (Ok(Execution::Unit), Did::This(rc)) => {
            systemd::verdict(&run.action, &run.agent.kind, state(&run.action, rc), "forking")
        }
    }
}

fn exit_code(standard: Standard, action: &str, rc: OcfCode) -> i32 {
    match (standard, action, rc) {
        (Standard::Lsb, "monitor", OcfCode::NOT_RUNNING) => LSB_NOT_RUNNING,
        (Standard::Lsb, "monitor", OcfCode::UNKNOWN_ERROR) => LSB_UNKNOWN,
        (_, _, rc) => rc.value(),
    }
}

/// The state that a unit is in.
fn state(action: &str, rc: OcfCode) -> &'static str {
    let is_done = rc == OcfCode::OK;
    match action {
        // A unit stays active after a failed stop.
        "stop" if !is_done => "active",
        "stop" => "inactive",
        _ if is_done => "active",
        _ if rc == OcfCode::NOT_RUNNING => "inactive",
        _ => "failed",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use messages::execd::Agent;
    use model::ExecStatus;

    #[test]
    fn every_standard_says_the_same_in_its_own_words() {
        let finder = Finder::default();
        for (class, provider) in [("ocf", Some("pacemaker")), ("lsb", None), ("systemd", None)] {
            let told = |action: &str, did| {
                let agent =
                    Agent { class: class.into(), provider: provider.map(str::to_owned), kind: "web".into() };
                let (resource, parameters) = ("web".into(), [].into());
                let run = Run { agent, resource, action: action.into(), parameters, timeout_ms: 20_000 };
                let verdict = verdict(&finder, &run, did);
                (verdict.rc, verdict.status)
            };
            for (action, rc) in [
                ("start", OcfCode::OK),
                ("stop", OcfCode::OK),
                ("monitor", OcfCode::OK),
                ("monitor", OcfCode::NOT_RUNNING),
            ] {
                assert_eq!(told(action, Did::This(rc)), (rc, ExecStatus::Done), "{class} {action}");
            }
            for action in ["start", "stop"] {
                let (rc, _) = told(action, Did::This(OcfCode::UNKNOWN_ERROR));
                assert_eq!(rc, OcfCode::UNKNOWN_ERROR, "{class} {action}");
                let late = (OcfCode::UNKNOWN_ERROR, ExecStatus::Timeout);
                assert_eq!(told(action, Did::Late), late, "{class} {action}");
            }
        }
    }
}
