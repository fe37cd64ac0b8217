// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads what saved inputs lack from log messages: every result with its exact time, fencing, and Corosync's detection time.
//!
//! The wording is that of Pacemaker 2.1 and 3.0 (`controld_execd.c`, `fenced_commands.c`, `fenced_remote.c`, `unpack.c`) and of
//! Corosync 3.1 (`totemsrp.c`).

use super::log_lines::{Message, SCHEDULER_RUN_S, saved_input};
use history::{Fact, Fencing, FencingStage, Operation};
use model::{ExecStatus, OcfCode};
use std::collections::BTreeMap;

/// The time within which a message and an input's entry are the same result, or two nodes' messages the same fencing, in
/// milliseconds.
const SAME_MS: i64 = 2000;
/// The time from the failure of a node to the first input without it, at most, in milliseconds.
const DETECTION_MS_MAX: i64 = 180_000;

/// The action, the resource and the node of an operation. A probe's action is `probe`.
type Key<'a> = (&'a str, &'a str, &'a str);

pub struct Log {
    messages: Vec<Message>,
    /// The times of each operation's results in order, and whether they are successes.
    results: BTreeMap<[String; 3], Vec<(i64, bool)>>,
}

fn owned(key: Key<'_>) -> [String; 3] {
    <[&str; 3]>::from(key).map(str::to_owned)
}

/// Splits `start operation for web on n1: ok` into its key and the rest.
fn operation(text: &str) -> Option<(Key<'_>, &str)> {
    let (action, rest) = text.split_once(" operation for ")?;
    let (resource, rest) = rest.split_once(" on ")?;
    let (node, outcome) = rest.split_once(": ").unwrap_or((rest, ""));
    Some(((action, resource, node), outcome))
}

/// Reads `Result of start operation for web on n1: ok`. The outcome is `None` unless the agent has run.
fn result(text: &str) -> Option<(Key<'_>, Option<(ExecStatus, OcfCode)>)> {
    let (key, outcome) = operation(text.strip_prefix("Result of ")?)?;
    Some((key, agent_outcome(outcome)))
}

fn agent_outcome(outcome: &str) -> Option<(ExecStatus, OcfCode)> {
    let begins = |name: &str| outcome.get(..name.len()).is_some_and(|it| it.eq_ignore_ascii_case(name));
    if begins(ExecStatus::Timeout.as_str()) {
        return Some((ExecStatus::Timeout, OcfCode::UNKNOWN_ERROR));
    }
    // An exit reason follows in parentheses, as does the name after a number.
    let is_named =
        |name: &str| outcome.strip_prefix(name).is_some_and(|it| it.is_empty() || it.starts_with(" ("));
    let mut codes = (0..=OcfCode::FAILED_PROMOTED.value()).rev().map(OcfCode::new);
    let rc =
        codes.find(|rc| [rc.as_str(), rc.legacy_str(), &rc.value().to_string()].into_iter().any(is_named))?;
    Some((ExecStatus::Done, rc))
}

fn changes_role(action: &str) -> bool {
    matches!(action, "start" | "stop" | "promote" | "demote" | "migrate_to" | "migrate_from")
}

fn without_pid(client: &str) -> &str {
    client.rsplit_once('.').map_or(client, |(name, _)| name)
}

/// Reads `Client NAME.PID wants to fence (reboot) n1 using any device`.
fn fencing_request(message: &Message) -> Option<Fencing<'_>> {
    let (client, rest) = message.text.strip_prefix("Client ")?.split_once(" wants to fence (")?;
    let (action, rest) = rest.split_once(") ")?;
    let (target, stage) = (rest.split(' ').next()?.trim_matches('\''), FencingStage::Requested);
    Some(Fencing {
        target,
        action,
        stage,
        client: without_pid(client),
        origin: &message.host,
        delegate: "",
        reason: "",
        error: "",
        evidence: None,
    })
}

/// Reads `Operation 'reboot' targeting n1 by n2 for NAME.PID@n3: OK (complete)`.
fn fencing_result(text: &str) -> Option<Fencing<'_>> {
    let (action, rest) = text.strip_prefix("Operation '")?.split_once("' targeting ")?;
    let (target, rest) = rest.split_once(" by ")?;
    let (delegate, rest) = rest.split_once(" for ")?;
    let (client, rest) = rest.split_once('@')?;
    let (origin, outcome) = rest
        .split_once(": ")
        .filter(|(origin, outcome)| !origin.contains(' ') && !outcome.contains("too late"))?;
    let (stage, error) = if outcome.starts_with("OK") {
        (FencingStage::Succeeded, "")
    } else {
        (FencingStage::Failed, outcome)
    };
    Some(Fencing {
        target,
        action,
        stage,
        client: without_pid(client),
        origin,
        delegate,
        reason: "",
        error,
        evidence: None,
    })
}

impl Log {
    pub fn new(messages: Vec<Message>) -> Log {
        let mut results = BTreeMap::<_, Vec<_>>::new();
        for message in &messages {
            if let Some((key, outcome)) = result(&message.text) {
                let is_ok = outcome == Some((ExecStatus::Done, OcfCode::OK));
                results.entry(owned(key)).or_default().push((message.at_ms, is_ok));
            }
        }
        Log { messages, results }
    }

    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    fn between(&self, from_ms: i64, to_ms: i64) -> impl DoubleEndedIterator<Item = &Message> {
        let before = |at_ms| self.messages.partition_point(|message| message.at_ms < at_ms);
        self.messages.get(before(from_ms)..before(to_ms)).unwrap_or_default().iter()
    }

    /// The exact time of an input.
    pub fn saved_ms(&self, name: &str, date_s: i64) -> Option<i64> {
        let mut nearby = self.between(date_s * 1000, (date_s + SCHEDULER_RUN_S) * 1000);
        nearby.find(|message| saved_input(&message.text) == Some(name)).map(|message| message.at_ms)
    }

    /// The logged times of an operation, and whether it succeeded. A slow node may log it as late as the first input that has it.
    fn results(&self, op: &Operation<'_>, near_ms: i64, input_ms: i64) -> impl Iterator<Item = (i64, bool)> {
        let key = (if op.is_probe() { "probe" } else { op.action }, op.resource, op.node);
        let all = self.results.get(&owned(key)).map(Vec::as_slice).unwrap_or_default();
        let before = |limit_ms| all.partition_point(|(at_ms, _)| *at_ms < limit_ms);
        all.get(before(near_ms - SAME_MS)..before(input_ms + SAME_MS)).unwrap_or_default().iter().copied()
    }

    /// Whether [`Log::emit`] has this successful result too.
    pub fn has_result(&self, op: &Operation<'_>, near_ms: i64, input_ms: i64) -> bool {
        changes_role(op.action) && self.results(op, near_ms, input_ms).any(|(_, is_ok)| is_ok)
    }

    /// The exact time of a result.
    pub fn result_ms(&self, op: &Operation<'_>, near_ms: i64, input_ms: i64) -> Option<i64> {
        let same = self.results(op, near_ms, input_ms).filter(|(_, is_ok)| *is_ok == (op.rc == OcfCode::OK));
        same.map(|(at_ms, _)| at_ms).min_by_key(|at_ms| at_ms.abs_diff(near_ms))
    }

    /// The time at which the loss of a node was detected, and the time that this took; both in milliseconds.
    pub fn loss(&self, node: &str, input_ms: i64) -> Option<(i64, i64)> {
        let text = format!("Node {node} state is now lost");
        let mut losses =
            self.between(input_ms - DETECTION_MS_MAX, input_ms + 1).filter(|message| message.text == text);
        let last_ms = losses.next_back()?.at_ms;
        let at_ms =
            losses.find(|message| last_ms - message.at_ms <= SAME_MS).map_or(last_ms, |first| first.at_ms);
        // A processor failed, forming new configuration: token timed out (3650ms), waiting 4380ms for consensus.
        let detection_ms = self.between(at_ms - DETECTION_MS_MAX, at_ms + 1).rev().find_map(|message| {
            let (token, rest) =
                message.text.split_once("token timed out (")?.1.split_once("ms), waiting ")?;
            let [token_ms, consensus_ms] =
                [token, rest.split_once("ms")?.0].map(|ms| ms.parse::<u32>().ok().map(i64::from));
            let waited_ms = at_ms - message.at_ms;
            consensus_ms.is_some_and(|it| waited_ms <= 2 * it + SAME_MS).then_some(token_ms? + waited_ms)
        });
        Some((at_ms, detection_ms.unwrap_or(0)))
    }

    /// Whether a node has entered the membership between these times.
    pub fn has_joined(&self, node: &str, from_ms: i64, to_ms: i64) -> bool {
        let text = format!("Node {node} state is now member");
        self.between(from_ms, to_ms + 1).any(|message| message.text == text)
    }

    /// Emits the results of changes of role, and the fencing operations, from a time on.
    pub fn emit(&self, since_ms: i64, emit: &mut dyn FnMut(i64, Fact<'_>)) {
        let (mut began, mut reasons, mut concluded) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for message in self.between(since_ms, i64::MAX) {
            let (at_ms, text) = (message.at_ms, message.text.as_str());
            if let Some((key, _)) = text.strip_prefix("Requesting local execution of ").and_then(operation) {
                began.insert(key, at_ms);
            } else if let Some((key, Some((status, rc)))) =
                result(text).filter(|((action, ..), ..)| changes_role(action))
            {
                let ((action, resource, node), began_ms) = (key, began.remove(&key).unwrap_or(at_ms));
                let op = Operation {
                    node,
                    resource,
                    action,
                    interval_ms: 0,
                    rc,
                    expected_rc: OcfCode::OK,
                    status,
                    began_s: began_ms / 1000,
                    exec_ms: at_ms - began_ms,
                    triggered_ms: None,
                    container: "",
                    exit_reason: "",
                };
                emit(at_ms, Fact::Operation(op));
            } else if let Some((node, reason)) = text.split_once(" will be fenced: ") {
                reasons.insert(node.rsplit(' ').next().unwrap_or(node), reason);
            } else if let Some(request) = fencing_request(message) {
                let reason = reasons.get(request.target).filter(|_| request.is_scheduled());
                emit(at_ms, Fact::Fencing(Fencing { reason: reason.unwrap_or(&""), ..request }));
            } else if let Some(result) = fencing_result(text)
                && concluded.insert(text, at_ms).is_none_or(|last_ms| at_ms - last_ms > SAME_MS)
            {
                emit(at_ms, Fact::Fencing(result));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_that_is_logged_late_is_that_of_the_next_input() {
        let text = "Result of stop operation for web on n1: error".to_owned();
        let log = Log::new(vec![Message { at_ms: 15_000, host: "n1".into(), text }]);
        let mut times = Vec::new();
        log.emit(0, &mut |_, fact| {
            if let Fact::Operation(op) = fact {
                times.extend([16_000, 11_000].map(|input_ms| log.result_ms(&op, 10_000, input_ms)));
            }
        });
        assert_eq!(times, [Some(15_000), None]);
    }
}
