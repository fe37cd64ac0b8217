// SPDX-License-Identifier: GPL-2.0-or-later
//! All that agents and applications could notice during a step, and its comparison between the stacks.

use anyhow::Result;
use std::collections::{BTreeMap, BTreeSet};
use xml::Element;

/// A call of an agent, as recorder.sh and tool.sh have written it down.
#[derive(Debug, PartialEq)]
struct Call {
    /// Such as `pre-start` or `monitor (7)`.
    title: String,
    /// Each as `NAME=value`.
    variables: BTreeSet<String>,
    /// The commands that the agent has run, in order, with their results.
    answers: Vec<String>,
}

#[derive(Default)]
pub struct Record {
    /// For each resource on each node, all calls but the recurring monitors that succeed.
    calls: BTreeMap<String, Vec<Call>>,
    /// For each resource on each node, the last recurring monitor, if no other call has followed it.
    monitors: BTreeMap<String, Call>,
    /// The events of each application on each node, the fencing, and each node's transient attributes at the end.
    facts: BTreeMap<String, Vec<String>>,
}

impl Call {
    fn read(action: &str, code: &str, file: &str) -> Call {
        let exported = file.lines().filter_map(|line| line.strip_prefix("export ")?.split_once('='));
        let all = BTreeMap::from_iter(exported.map(|(name, value)| (name, value.trim_matches('\''))));
        let meta = |name: &str| all.get(&*format!("OCF_RESKEY_CRM_meta_{name}")).copied();
        let mut title = match (action, meta("notify_type"), meta("notify_operation")) {
            ("notify", Some(kind), Some(operation)) => format!("{kind}-{operation}"),
            ("monitor", ..) if meta("interval").is_none_or(|interval| interval == "0") => "probe".to_owned(),
            _ => action.to_owned(),
        };
        if code != "0" {
            title += &format!(" ({code})");
        }
        Call {
            title,
            variables: all.iter().filter_map(|(name, value)| comparable(name, value)).collect(),
            answers: file.lines().filter_map(|line| line.strip_prefix("asked ")).map(str::to_owned).collect(),
        }
    }

    fn is_routine(&self) -> bool {
        matches!(&*self.title, "monitor" | "monitor (8)")
    }

    fn differences(&self, theirs: &Call, subject: &str) -> Vec<String> {
        let subject = format!("{} of {subject}", self.title);
        let only =
            |one: &Call, other: &Call| Vec::from_iter(one.variables.difference(&other.variables).cloned());
        let variables = difference(&subject, &only(self, theirs), &only(theirs, self));
        variables.into_iter().chain(difference(&subject, &self.answers, &theirs.answers)).collect()
    }
}

/// Returns a variable in the form in which both stacks must agree on it, or `None` if they need not.
fn comparable(name: &str, value: &str) -> Option<String> {
    let meta = name.strip_prefix("OCF_RESKEY_CRM_meta_").unwrap_or_default();
    // The number of an anonymous instance, and so the order in a notification's lists, follows the order in which the nodes have joined.
    if !name.starts_with("OCF_") || meta.starts_with("systole_") || meta == "clone" {
        return None;
    }
    if !meta.starts_with("notify_") {
        return Some(format!("{name}={value}"));
    }
    let mut words = Vec::from_iter(value.split(' ').map(model::status::base_name));
    words.sort_unstable();
    Some(format!("{name}={}", words.join(" ")))
}

fn difference(subject: &str, ours: &[String], theirs: &[String]) -> Option<String> {
    let text = || format!("{subject}\n  Systole:   {}\n  Pacemaker: {}", ours.join(", "), theirs.join(", "));
    (ours != theirs).then(text)
}

impl Record {
    /// Reads lines of the trace, and the CIB's status after them. `file` returns the text of a call's file.
    pub fn read(trace: &str, status: &Element, file: impl Fn(&str) -> Result<String>) -> Result<Record> {
        let mut record = Record::default();
        for line in trace.lines() {
            match Vec::from_iter(line.split(' '))[..] {
                [_, node, "vendor", name, resource, action, code] => {
                    record.add_call(format!("{resource} on {node}"), Call::read(action, code, &file(name)?));
                }
                [_, node, "application", name, ref event @ ..] => {
                    record.add_fact(&format!("{name} on {node}"), event.join(" ").trim_end().to_owned());
                }
                [_, _, "fenced", target, _, "done"] => record.add_fact("fencing", target.to_owned()),
                _ => {}
            }
        }
        for state in status.elements() {
            record.add_attributes(state);
        }
        Ok(record)
    }

    fn add_call(&mut self, subject: String, call: Call) {
        if call.is_routine() {
            self.monitors.insert(subject, call);
            return;
        }
        self.monitors.remove(&subject);
        let calls = self.calls.entry(subject).or_default();
        // A monitor goes on failing until it is cancelled, and an abort repeats a probe or the notification before an action.
        let may_repeat = ["monitor", "probe", "pre-"].iter().any(|start| call.title.starts_with(start));
        if !may_repeat || calls.last() != Some(&call) {
            calls.push(call);
        }
    }

    fn add_fact(&mut self, subject: &str, fact: String) {
        self.facts.entry(subject.to_owned()).or_default().push(fact);
    }

    fn add_attributes(&mut self, state: &Element) {
        let pairs = state.child("transient_attributes").into_iter().flat_map(Element::descendants);
        let pairs =
            BTreeMap::from_iter(pairs.filter_map(|pair| Some((pair.attr("name")?, pair.attr("value")?))));
        let subject = format!("the attributes of {}", state.attr("uname").unwrap_or_default());
        // The cluster's own attributes hold times and versions.
        for (name, value) in pairs {
            if !name.starts_with('#') && !name.starts_with("last-failure-") {
                self.add_fact(&subject, format!("{name}={value}"));
            }
        }
    }

    /// Forgets the notifications of a start if nothing has started.
    pub fn drop_unfounded_notifications(&mut self) {
        if self.all_calls().all(|call| !call.title.starts_with("start")) {
            self.calls
                .values_mut()
                .for_each(|calls| calls.retain(|call| !call.title.starts_with("pre-start")));
        }
    }

    fn all_calls(&self) -> impl Iterator<Item = &Call> {
        self.calls.values().flatten().chain(self.monitors.values())
    }

    pub fn calls(&self) -> usize {
        self.all_calls().count()
    }

    pub fn answers(&self) -> usize {
        self.all_calls().map(|call| call.answers.len()).sum()
    }

    /// Compares Systole's record with Pacemaker's.
    pub fn differences(&self, theirs: &Record) -> Vec<String> {
        let mut found = Vec::new();
        for (subject, ours, theirs) in side_by_side(&self.facts, &theirs.facts) {
            found.extend(difference(subject, ours, theirs));
        }
        for (subject, ours, theirs) in side_by_side(&self.calls, &theirs.calls) {
            let titles = |calls: &[Call]| Vec::from_iter(calls.iter().map(|call| call.title.clone()));
            match difference(subject, &titles(ours), &titles(theirs)) {
                Some(text) => found.push(text),
                None => found.extend(ours.iter().zip(theirs).flat_map(|(a, b)| a.differences(b, subject))),
            }
        }
        for (subject, ours) in &self.monitors {
            found.extend(
                theirs.monitors.get(subject).into_iter().flat_map(|it| ours.differences(it, subject)),
            );
        }
        found
    }
}

/// Returns each subject of either map with its two lists.
fn side_by_side<'a, T>(
    ours: &'a BTreeMap<String, Vec<T>>,
    theirs: &'a BTreeMap<String, Vec<T>>,
) -> impl Iterator<Item = (&'a str, &'a [T], &'a [T])> {
    let subjects = BTreeSet::from_iter(ours.keys().chain(theirs.keys()));
    subjects.into_iter().map(move |subject| {
        let [ours, theirs] = [ours, theirs].map(|map| map.get(subject).map_or(&[][..], Vec::as_slice));
        (subject.as_str(), ours, theirs)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const RECURRING: &str = "export OCF_RESKEY_CRM_meta_interval='5000'";

    /// Reads calls of `db` on node1, each as its action and result, and its file.
    fn record(calls: &[(&str, &str)]) -> Record {
        let lines =
            calls.iter().enumerate().map(|(at, (call, _))| format!("1.5 node1 vendor {at} db {call}\n"));
        let file = |name: &str| Ok(calls[name.parse::<usize>()?].1.to_owned());
        Record::read(&String::from_iter(lines), &Element::new("status"), file).unwrap()
    }

    #[test]
    fn the_number_of_monitors_and_of_instances_is_no_difference() {
        let (failed, sound) = (("monitor 7", RECURRING), ("monitor 8", RECURRING));
        let ours = "export OCF_RESKEY_CRM_meta_notify_active_uname='node2 node1'\n\
                    export OCF_RESKEY_CRM_meta_notify_stop_resource='db:0'\nexport OCF_RESKEY_CRM_meta_clone='0'";
        let theirs = "export OCF_RESKEY_CRM_meta_notify_active_uname='node1 node2'\n\
                      export OCF_RESKEY_CRM_meta_notify_stop_resource='db:1'\nexport INVOCATION_ID='7'";
        let ours = record(&[sound, failed, failed, ("stop 0", ours), sound]);
        assert_eq!(ours.differences(&record(&[failed, ("stop 0", theirs)])), [""; 0]);
    }

    #[test]
    fn another_call_variable_or_answer_is_a_difference() {
        let start = ("start 0", "export OCF_RESKEY_a='1'\nasked crm_node -l -> 0 [1 node1 member|] []");
        let differences = |theirs: &[(&str, &str)]| record(&[start]).differences(&record(theirs));
        assert_eq!(
            differences(&[start, start]),
            ["db on node1\n  Systole:   start\n  Pacemaker: start, start"]
        );
        assert_eq!(
            differences(&[("start 0", &start.1.replace("'1'", "'2'"))]),
            ["start of db on node1\n  Systole:   OCF_RESKEY_a=1\n  Pacemaker: OCF_RESKEY_a=2"]
        );
        assert_eq!(differences(&[("start 0", &start.1.replace("member", "lost"))]).len(), 1);
    }

    #[test]
    fn only_the_notification_of_a_start_that_does_not_follow_is_unfounded() {
        let variables = "export OCF_RESKEY_CRM_meta_notify_type='pre'\nexport OCF_RESKEY_CRM_meta_notify_operation='start'";
        let remaining = |next| {
            let mut record = record(&[("notify 1", variables), (next, "")]);
            record.drop_unfounded_notifications();
            record.calls()
        };
        assert_eq!((remaining("monitor 8"), remaining("start 1")), (1, 2));
    }

    #[test]
    fn events_fencing_and_attributes_are_compared() {
        let status = r##"<status><node_state uname="node1"><transient_attributes><instance_attributes>
            <nvpair name="#feature-set" value="3"/><nvpair name="runs_ers_NW1" value="1"/>
            </instance_attributes></transient_attributes></node_state></status>"##;
        let trace = "1.5 node1 application sap ASCS00 runs twice\n2.5 node1 fenced node2 off done\n";
        let ours = Record::read(trace, &xml::parse(status).unwrap(), |_| Ok(String::new())).unwrap();
        let expected = [
            ("fencing", "node2"),
            ("sap on node1", "ASCS00 runs twice"),
            ("the attributes of node1", "runs_ers_NW1=1"),
        ];
        let expected =
            expected.map(|(subject, fact)| format!("{subject}\n  Systole:   {fact}\n  Pacemaker: "));
        assert_eq!(ours.differences(&Record::default()), expected);
    }
}
