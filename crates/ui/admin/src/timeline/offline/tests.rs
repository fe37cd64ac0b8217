// SPDX-License-Identifier: GPL-2.0-or-later
//! Reads a report in the layout and wording of Pacemaker 2.1 with Corosync 3.1.

use history::line::Line;
use history::timeline::{Cause, Timeline};
use history::{Fact, Fencing};
use model::ExitCode;
use std::fs;

/// 2026-01-31T11:00:00Z. The logs are two hours ahead of UTC.
const START_S: i64 = 1_769_857_200;

const DETAIL_LOG: &str = "\
Jan 31 13:00:00.020 n2 pacemaker-schedulerd[9] (pcmk__log_transition_summary) \tnotice: Calculated transition 0, saving inputs in /p/pe-input-0.bz2
Jan 31 13:01:08.100 n2 pacemaker-controld  [8] (update_peer_state_iter) \tnotice: Node n1 state is now lost | nodeid=1 previous=member
Jan 31 13:01:09.100 n2 pacemaker-schedulerd[9] (pe_fence_node) \twarning: Cluster node n1 will be fenced: peer is no longer part of the cluster
Jan 31 13:01:09.150 n2 pacemaker-schedulerd[9] (pcmk__log_transition_summary) \twarning: Calculated transition 1 (with warnings), saving inputs in /p/pe-warn-0.bz2
Jan 31 13:01:09.200 n2 pacemaker-fenced    [7] (handle_fence_request) \tnotice: Client pacemaker-controld.8 wants to fence (reboot) n1 using any device
Jan 31 13:01:11.300 n2 pacemaker-fenced    [7] (finalize_op) \tnotice: Operation 'reboot' targeting n1 by n2 for pacemaker-controld.8@n2: OK (complete) | id=1
Jan 31 13:01:11.400 n2 pacemaker-controld  [8] (do_lrm_rsc_op) \tnotice: Requesting local execution of start operation for web on n2 | transition_key=1
Jan 31 13:01:12.500 n2 pacemaker-controld  [8] (log_executor_event) \tnotice: Result of start operation for web on n2: ok | CIB update 3
";
const SYSLOG: &str = "\
Jan 31 13:01:03 n2 corosync[5]:   [TOTEM ] A processor failed, forming new configuration: token timed out (3650ms), waiting 4380ms for consensus.
Jan 31 13:01:12 n2 pacemaker-controld[8]:  notice: Result of start operation for web on n2: ok
";

fn input(after_s: i64, n1: &str) -> String {
    format!(
        "<cib epoch='1' have-quorum='1' dc-uuid='2' execution-date='{}'><configuration/><status>\
         <node_state id='1' uname='n1' {n1} expected='member'><lrm><lrm_resources><lrm_resource id='web'>\
         <lrm_rsc_op id='web_last_0' operation='start' call-id='5' rc-code='0' op-status='0'/></lrm_resource></lrm_resources></lrm></node_state>\
         <node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>",
        START_S + after_s
    )
}

#[test]
fn a_failover_is_reconstructed_from_inputs_and_logs() {
    let report = tempfile::tempdir().unwrap();
    assert_eq!(super::read(report.path()).unwrap_err().code, ExitCode::DATAERR);
    fs::create_dir_all(report.path().join("n2/pengine")).unwrap();
    for (name, text) in [
        ("pengine/pe-input-0", &*input(0, "in_ccm='true' crmd='online' join='member'")),
        ("pengine/pe-warn-0", &input(69, "in_ccm='false' crmd='offline' join='down'")),
        ("pengine/pe-error-0", "<cib"),
        ("pacemaker.log.extract.txt", DETAIL_LOG),
        ("journal.log", SYSLOG),
    ] {
        let name = if name.starts_with("pengine") { format!("{name}.bz2") } else { name.to_owned() };
        fs::write(report.path().join("n2").join(name), text).unwrap();
    }
    let events = super::read(report.path()).unwrap();
    assert!(events.notes[1].contains("pe-error-0.bz2"), "{:?}", events.notes);
    let timeline = Timeline::new(events.text.lines().map(|text| Line::parse(text).unwrap()).collect());
    let ([incident], [outage]) = (&timeline.incidents[..], &timeline.outages[..]) else {
        panic!("{timeline:#?}")
    };
    assert_eq!((incident.cause, incident.events.len()), (Cause::NodeLost, 4));
    assert_eq!(
        (outage.start_ms - START_S * 1000, outage.end_ms),
        (63_000 - 3650, Some(START_S * 1000 + 72_500))
    );
    let request = timeline.events[incident.events[1]].fact();
    assert!(matches!(
        request,
        Some(Fact::Fencing(Fencing { reason: "peer is no longer part of the cluster", .. }))
    ));
}

const REBOOT_LOG: &str = "\
Jan 31 13:00:00.020 n2 pacemaker-schedulerd[9] notice: Calculated transition 0, saving inputs in /p/pe-input-0.bz2
Jan 31 13:01:00.100 n2 pacemaker-fenced[7] notice: Client stonith_admin.8 wants to fence (reboot) n1 using any device
Jan 31 13:01:01.100 n2 pacemaker-fenced[7] notice: Operation 'reboot' targeting n1 by n2 for stonith_admin.8@n2: OK (complete)
Jan 31 13:01:30.100 n2 pacemaker-controld[8] notice: Node n1 state is now member | nodeid=1 previous=lost
Jan 31 13:01:31.100 n2 pacemaker-schedulerd[9] notice: Calculated transition 1, saving inputs in /p/pe-input-1.bz2
Jan 31 13:05:00.100 n1 pacemaker-fenced[7] notice: Client stonith_admin.9 wants to fence (reboot) n2 using any device
";

#[test]
fn a_node_that_is_fenced_and_returns_between_two_inputs_is_online_again() {
    let report = tempfile::tempdir().unwrap();
    let online = "in_ccm='true' crmd='online' join='member'";
    fs::create_dir_all(report.path().join("n2/pengine")).unwrap();
    for (name, text) in [
        ("pengine/pe-input-0.bz2", &*input(0, online)),
        ("pengine/pe-input-1.bz2", &input(91, online)),
        ("pacemaker.log.extract.txt", REBOOT_LOG),
    ] {
        fs::write(report.path().join("n2").join(name), text).unwrap();
    }
    let events = super::read(report.path()).unwrap();
    let timeline = Timeline::new(events.text.lines().map(|text| Line::parse(text).unwrap()).collect());
    let causes: Vec<Cause> = timeline.incidents.iter().map(|incident| incident.cause).collect();
    assert_eq!(causes, [Cause::FencingRequest, Cause::NodeJoined, Cause::FencingRequest]);
}
