// SPDX-License-Identifier: GPL-2.0-or-later
//! Compares what Systole has said with what the agents and the client have seen.

use super::cell::{Condition, Fault};
use super::client::{WRITE_INTERVAL, WRITE_TIMEOUT};
use super::cluster::Answers;
use super::command::{Command, Promise};
use super::course::{Course, Invocation, REFUSED};
use super::database::{Database, MONITOR_INTERVAL_S};
use crate::plan;
use crate::tour::event::{Entry, Event};
use checker::{Checker, Configuration, Role, Rule};
use serde_json::Value;
use std::ops::Range;
use std::time::Duration;
use xml::Element;

/// The precision of the history's times, on a busy host.
const TOLERANCE: Duration = Duration::from_secs(2);

/// Whether the same steps by hand explain an asynchronous database's loss. Its size follows the length of the steps, which varies between runs.
pub(super) fn is_same_loss(lost: usize, by_hand: usize) -> bool {
    by_hand > 0 && lost <= 2 * by_hand + TOLERANCE.div_duration_f64(WRITE_INTERVAL) as usize
}

pub(super) fn problems(course: &Course, answers: &Answers) -> Vec<String> {
    let mut problems = safety(course);
    if let Some(invocation) = &course.invocation {
        problems.extend(unplanned(course, invocation));
        problems.extend(exit_code(course, invocation));
    }
    problems.extend(drill(course));
    problems.extend(health(course, answers));
    problems.extend(history(course, answers));
    problems
}

/// Replays the trace up to a time.
fn replay(course: &Course, until: Duration) -> Checker {
    check(course.cell.database, course.trace.iter().filter(|entry| entry.at <= until))
}

fn check<'a>(database: Database, trace: impl IntoIterator<Item = &'a Entry>) -> Checker {
    let mut configuration = Configuration::default();
    let limits = configuration.resource_mut("db");
    limits.instances_max = usize::MAX;
    limits.promoted_max = if database == Database::Galera { 3 } else { 1 };
    let mut checker = Checker::new(configuration, Duration::ZERO);
    for entry in trace {
        entry.judged.iter().for_each(|event| checker.observe(entry.at, event));
    }
    checker
}

/// Describes each time that two nodes may have been primary, or have had the address.
pub(super) fn double_runs(database: Database, trace: &[Entry]) -> Vec<String> {
    let violations = check(database, trace).take_violations().into_iter();
    violations.filter(|it| it.rule == Rule::Instances).map(|it| it.text).collect()
}

/// Returns the node that has both the address and a promoted instance.
fn server(checker: &Checker) -> Option<&str> {
    let promoted = checker.instances().confirmed("db", Role::Promoted);
    checker.instances().confirmed("vip", Role::Started).into_iter().find(|node| promoted.contains(node))
}

/// Whether a command has left the cluster in the cell's condition, so that the next cell can use it.
pub(super) fn is_reusable(course: &Course) -> bool {
    let is_as_before = match course.cell.condition {
        Condition::Healthy => course.is_replicating,
        Condition::Degraded => {
            plan::traced(during(course, course.period.clone())).iter().all(|step| step.resource == "vip")
                && server(&replay(course, Duration::MAX)) == Some(&course.roles.primary)
        }
    };
    is_as_before && course.is_serving && first_failure(course).is_none()
}

fn during(course: &Course, period: Range<Duration>) -> impl Iterator<Item = &Entry> {
    course.trace.iter().filter(move |entry| period.contains(&entry.at))
}

/// Returns the time of the cell's fault, or of an agent's earlier failure.
fn first_failure(course: &Course) -> Option<Duration> {
    let has_failed = |entry: &&Entry| match &entry.event {
        // A probe may find nothing where nothing was started.
        Event::Done { node, resource, action, code: 7 } if action == "monitor" => {
            let before = replay(course, entry.at - Duration::from_millis(1));
            before.instances().confirmed(resource, Role::Started).contains(&node.as_str())
        }
        Event::Done { code, .. } => ![0, 8].contains(code),
        _ => false,
    };
    let failed_at = during(course, course.period.clone()).find(has_failed).map(|entry| entry.at);
    failed_at.into_iter().chain(course.fault_at).min()
}

fn safety(course: &Course) -> Vec<String> {
    let mut problems = double_runs(course.cell.database, &course.trace);
    if course.lost > 0 && course.cell.database.is_synchronous() {
        problems.push(format!("{} acknowledged rows are lost", course.lost));
    }
    problems.extend(course.breaches.iter().cloned());
    let victim =
        course.cell.fault.filter(|fault| *fault != Fault::BrokenReplication).map(|_| &course.roles.primary);
    problems.extend(course.trace.iter().filter_map(|entry| match &entry.event {
        Event::Off { node, .. } if Some(node) != victim => Some(format!("{node} was fenced")),
        _ => None,
    }));
    let mut ids = course.configurations[1].descendants().filter_map(Element::id);
    problems.extend(ids.find(|id| id.starts_with("systole-hold-")).map(|id| format!("{id} is left over")));
    if course.cell.condition == Condition::Healthy && course.invocation.is_none() && !course.is_serving {
        problems.push("the database has not survived a single fault".to_owned());
    }
    problems
}

/// Until something fails, only what the plan names may stop. After a refusal, nothing may.
fn unplanned(course: &Course, invocation: &Invocation) -> Vec<String> {
    let planned = if invocation.code == REFUSED { Vec::new() } else { plan::planned(&invocation.output) };
    // An agent's failure in a cell without a fault is the command's doing.
    let end = course.fault_at.or(first_failure(course).filter(|_| invocation.code != 0));
    let ran = plan::traced(during(course, course.period.start..end.unwrap_or(course.period.end)));
    let stops = ran.into_iter().filter(|step| matches!(step.action.as_str(), "stop" | "demote"));
    // A refresh lifts the ban of a broken replica, which then fails and stops again, as under Pacemaker.
    let before = replay(course, course.period.start);
    let is_retry = |step: &plan::Step| {
        course.cell.command == Some(Command::Refresh)
            && !before.instances().confirmed(&step.resource, Role::Started).contains(&step.node.as_str())
    };
    stops
        .filter(|step| !is_retry(step) && !planned.contains(step))
        .map(|step| format!("the plan does not name the {step}"))
        .collect()
}

fn exit_code(course: &Course, invocation: &Invocation) -> Option<String> {
    let code = invocation.code;
    if code == 0 && !is_kept(course, invocation) {
        return Some(format!("exit code 0, but not {:?}", invocation.promise));
    }
    if code == 0 && course.fault_at.is_none() && !course.is_serving {
        return Some("exit code 0, but the client cannot write".to_owned());
    }
    let has_failed = first_failure(course).is_some_and(|at| at < invocation.ended_at);
    let has_reason = has_failed || course.cell.condition == Condition::Degraded;
    (code != 0 && !has_reason).then(|| format!("exit code {code}, but nothing was wrong"))
}

/// Whether the promised state held when the command ended.
fn is_kept(course: &Course, invocation: &Invocation) -> bool {
    let checker = replay(course, invocation.ended_at);
    let on = |resource, role| checker.instances().confirmed(resource, role);
    let server = server(&checker);
    match &invocation.promise {
        Promise::ServedBy(node) => server == Some(node),
        Promise::Empty(node) => server.is_some() && !on("db", Role::Started).contains(&node.as_str()),
        Promise::Restarted(nodes) => {
            let ran = plan::traced(during(course, course.period.start..invocation.ended_at));
            let is_back = |node: &String| {
                ran.contains(&plan::Step::new("start", "db", node))
                    && on("db", Role::Started).contains(&node.as_str())
            };
            server.is_some() && nodes.iter().all(is_back)
        }
        Promise::Reverted => {
            let [before, after] = &course.configurations;
            // The scores of healthy replicas change by themselves.
            let is_steady = course.cell.condition == Condition::Degraded && course.fault_at.is_none();
            find(after, "name", "arp_count").and_then(|it| it.attr("value")) == Some("5")
                && (!is_steady
                    || find(before, "uname", &course.roles.spare)
                        == find(after, "uname", &course.roles.spare))
        }
        Promise::Nothing => true,
    }
}

fn find<'a>(configuration: &'a Element, attribute: &str, value: &str) -> Option<&'a Element> {
    configuration.descendants().find(|it| it.attr(attribute) == Some(value))
}

/// "Ready" needs a client that writes again, and has lost nothing. "Not ready" needs a degraded cluster.
fn drill(course: &Course) -> Option<String> {
    let forecast = course.forecast.as_ref()?;
    let is_right = match forecast.is_ready()? {
        // An asynchronous replica may lack the last write.
        true => course.is_serving && course.lost <= usize::from(!course.cell.database.is_synchronous()),
        false => course.cell.condition == Condition::Degraded,
    };
    (!is_right).then(|| format!("the drill was wrong: {forecast}"))
}

/// "No problems" needs a client that writes to all members. A cluster in which nothing has failed deserves it then.
fn health(course: &Course, answers: &Answers) -> Option<String> {
    let is_reassuring = answers.explanation.to_lowercase().contains("no problems");
    let has_failed = course.cell.condition == Condition::Degraded || first_failure(course).is_some();
    let problem = match (is_reassuring, course.is_replicating) {
        _ if is_reassuring != (answers.status == 0) => "explain and status disagree",
        (true, false) => "explain sees no problems, but the client's rows do not reach all members",
        (false, true) if !has_failed => "explain sees a problem in a healthy cluster",
        _ => return None,
    };
    Some(problem.to_owned())
}

/// The history has an incident for each long pause of the client, an outage for each time without the address, and none while
/// the client was served.
fn history(course: &Course, answers: &Answers) -> Vec<String> {
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let period = |value: &Value| {
        let time =
            |name: &str| Some(Duration::from_millis(value[name].as_u64()?).saturating_sub(answers.booted_at));
        time("start_ms").unwrap_or_default()..time("end_ms").unwrap_or(course.period.end)
    };
    let incidents = list(&answers.history["history"]["incident"]);
    let outages = incidents.iter().flat_map(|incident| list(&incident["outage"]));
    let outages: Vec<_> = outages.filter(|it| it["resource"] != "power").map(|it| period(&it)).collect();
    let meets = |one: &Range<Duration>, other: &Range<Duration>, margin| {
        one.start < other.end + margin && other.start < one.end + margin
    };
    let mut problems = Vec::new();
    for pause in course.pauses().filter(|pause| pause.end > pause.start + WRITE_TIMEOUT + TOLERANCE) {
        let has_lost_address = during(course, pause.clone())
            .any(|entry| replay(course, entry.at).instances().confirmed("vip", Role::Started).is_empty());
        let is_recorded = if has_lost_address {
            outages.iter().any(|outage| meets(outage, &pause, TOLERANCE))
        } else {
            incidents.iter().any(|it| meets(&period(it), &pause, Duration::from_secs(MONITOR_INTERVAL_S)))
        };
        problems
            .extend((!is_recorded).then(|| format!("the history lacks the client's pause of {pause:.1?}")));
    }
    // A server answers while its agent is still stopping or starting it.
    let is_steady = |at: Duration| {
        let server = server(&replay(course, at)).map(str::to_owned);
        let balance = during(course, course.period.start..at).map(|entry| match &entry.event {
            Event::Asked { node, .. } if Some(node) == server.as_ref() => 1,
            Event::Done { node, action, .. } if Some(node) == server.as_ref() && action != "monitor" => -1,
            _ => 0,
        });
        balance.sum::<i32>() == 0 && server.is_some()
    };
    for outage in &outages {
        let core = outage.start + TOLERANCE..outage.end.saturating_sub(TOLERANCE);
        if course.writes.iter().any(|at| core.contains(at) && is_steady(*at)) {
            problems.push(format!("the client wrote during the history's outage of {outage:.1?}"));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::super::cell::Cell;
    use super::super::cluster::Roles;
    use super::*;
    use crate::tour::event::parse;
    use serde_json::json;

    /// Returns a move from node1 to node2, in which the client pauses from second 10 to 20.
    fn moved() -> (Course, Answers) {
        let actions = [
            (1, "node1 agent db start"),
            (1, "node2 agent db start"),
            (2, "node1 agent db promote"),
            (3, "node1 agent vip start"),
            (10, "node1 agent db demote"),
            (11, "node1 agent vip stop"),
            (18, "node2 agent db promote"),
            (19, "node2 agent vip start"),
        ];
        let lines =
            actions.map(|(at, action)| [format!("{at} {action}"), format!("{at}.5 {action} 0")]).concat();
        let [primary, successor, spare, target] = ["node1", "node2", "node3", "node2"].map(str::to_owned);
        let course = Course {
            cell: Cell {
                condition: Condition::Healthy,
                command: Some(Command::Move),
                fault: None,
                database: Database::Paf,
            },
            invocation: Some(Invocation {
                code: 0,
                output: json!({"plan": {"step": ["demote of db:0 on node1", "stop of vip on node1"]}}),
                ended_at: Duration::from_secs(21),
                promise: Promise::ServedBy(target.clone()),
            }),
            roles: Roles { primary, successor, spare, target },
            period: Duration::from_secs(5)..Duration::from_secs(40),
            forecast: None,
            fault_at: None,
            trace: lines.iter().map(|line| parse(line).unwrap()).collect(),
            breaches: Vec::new(),
            writes: (5..=10).chain(20..40).map(Duration::from_secs).collect(),
            configurations: ["configuration"; 2].map(Element::new),
            is_serving: true,
            is_replicating: true,
            lost: 0,
        };
        let history = json!({"history": {"incident": [{"outage": [{"resource": "vip", "start_ms": 11_000, "end_ms": 19_500}]}]}});
        (course, Answers { explanation: "no problems".to_owned(), history, ..Answers::default() })
    }

    #[test]
    fn each_false_answer_fails_a_cell() {
        let assert_finds = |expected: &str, falsify: fn(&mut Course, &mut Answers)| {
            let (mut course, mut answers) = moved();
            assert_eq!(problems(&course, &answers), [""; 0]);
            falsify(&mut course, &mut answers);
            let found = problems(&course, &answers).join("\n");
            assert!(found.contains(expected), "{expected}: {found}");
        };
        assert_finds("but not ServedBy", |course, _| course.invocation.as_mut().unwrap().ended_at /= 2);
        assert_finds("nothing was wrong", |course, _| course.invocation.as_mut().unwrap().code = 1);
        assert_finds("name the stop of vip", |course, _| course.invocation.as_mut().unwrap().code = REFUSED);
        assert_finds("name the stop of db on node1", |course, _| {
            course.trace.extend(parse("30 node1 agent db stop"))
        });
        assert_finds("may still run", |course, _| course.trace.extend(parse("30 node1 agent db promote")));
        assert_finds("node3 was fenced", |course, _| course.trace.extend(parse("30 node3 power off fenced")));
        assert_finds("1 acknowledged rows are lost", |course, _| course.lost = 1);
        assert_finds("cannot write", |course, _| course.is_serving = false);
        assert_finds("sees no problems", |course, _| course.is_replicating = false);
        assert_finds("disagree", |_, answers| answers.status = 1);
        assert_finds("lacks the client's pause", |_, answers| answers.history = Value::Null);
        assert_finds("wrote during", |_, answers| {
            answers.history["history"]["incident"][0]["outage"][0]["end_ms"] = json!(30_000)
        });
    }

    #[test]
    fn only_a_similar_loss_by_hand_excuses_one() {
        assert_eq!(
            [(1, 0), (500, 3), (120, 90)].map(|(lost, by_hand)| is_same_loss(lost, by_hand)),
            [false, false, true]
        );
    }
}
