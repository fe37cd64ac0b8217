// SPDX-License-Identifier: GPL-2.0-or-later
//! Operations on a database whose cluster acts at once, and whose agent is a script of attributes. The simulator has the
//! tests with daemons and faults.

use super::hold::{Hold, Holds};
use super::snapshot::Snapshot;
use super::*;
use advice::replicated::Question;
use advice::verdict::Probes;
use model::{Instant, Now, WallTime};
use std::time::Duration;
use xml::Element;

const EPOCH: WallTime = WallTime::from_secs(1_800_000_000);

struct Site {
    cib: Element,
    elapsed: Duration,
    /// Runs before the cluster acts.
    agent: fn(&mut Site),
    /// Each state that the database has had, as `PROMOTED/ACTIVE`, with its time in seconds.
    states: Vec<(String, u64)>,
    command_end: Option<CommandEnd>,
    /// The answer of Redis.
    following: Result<usize, String>,
}

impl Site {
    fn new(agent: &str, scores: [&str; 3]) -> Site {
        let each = |text: &str| ["1", "2", "3"].map(|number| text.replace('#', number)).concat();
        let pair = |name: &str, value: &str| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
        let text = format!(
            "<cib validate-with='pacemaker-4.0' admin_epoch='0' epoch='1' num_updates='0' have-quorum='1' dc-uuid='1'>\
             <configuration><crm_config><cluster_property_set id='o'>{}</cluster_property_set></crm_config><nodes>{}</nodes>\
             <resources><clone id='c'><meta_attributes id='m'>{}{}</meta_attributes>\
             <primitive id='db' class='ocf' provider='heartbeat' type='{agent}'><operations>\
             <op id='p' name='monitor' interval='4s' role='Promoted'/></operations></primitive></clone></resources>\
             <constraints/></configuration><status>{}</status></cib>",
            pair("stonith-enabled", "false"),
            each("<node id='#' uname='n#'/>"),
            pair("promotable", "true"),
            pair("resource-stickiness", "10"),
            each(
                "<node_state id='#' uname='n#' in_ccm='true' crmd='online' join='member' expected='member'/>"
            ),
        );
        let cib = xml::parse(&text).unwrap();
        let mut site = Site {
            cib,
            elapsed: Duration::ZERO,
            agent: |_| {},
            states: Vec::new(),
            command_end: None,
            following: Ok(2),
        };
        ["n1", "n2", "n3"].iter().zip(scores).for_each(|(node, score)| site.set(node, "master-db", score));
        site.sleep(Duration::ZERO);
        site
    }

    fn node(&mut self, name: &str) -> &mut Element {
        standby::node_entry(self.cib.child_or_insert("configuration"), name).unwrap()
    }

    fn set(&mut self, node: &str, name: &str, value: &str) {
        merge::hold::set_attribute(self.node(node), name, value);
    }

    fn is(&self, state: &str) -> bool {
        self.states.last().is_some_and(|(last, _)| last == state)
    }

    fn course(&self) -> String {
        self.states.iter().map(|(state, _)| &**state).collect::<Vec<_>>().join(" ")
    }

    fn preview(&mut self, operation: Operation) -> Result<Preview, Failure> {
        preview(&Job { operation, timeout: None }, self)
    }

    fn run(&mut self, operation: Operation) -> Result<(), Failure> {
        let result = execute(&Job { operation, timeout: Some(Duration::from_secs(30)) }, 1, self);
        assert_eq!(merge::hold::all(&self.cib).count(), 0);
        result
    }
}

impl Environment for Site {
    fn now(&self) -> Now {
        Now { instant: Instant::since_origin(self.elapsed), wall: EPOCH + self.elapsed, ..Now::default() }
    }

    fn sleep(&mut self, duration: Duration) {
        self.elapsed += duration.max(Duration::from_secs(1));
        (self.agent)(self);
        let settled = Snapshot::settled(&self.cib, self.now().wall);
        let state =
            [true, false].map(|role| String::from_iter(settled.hosts("c", role))).join("/").replace('n', "");
        if !self.is(&state) {
            self.states.push((state, self.elapsed.as_secs()));
        }
        self.cib = settled.raw;
    }

    fn read(&mut self) -> Result<Reading, Failure> {
        Ok(Reading { cib: self.cib.clone(), is_partial: false })
    }

    fn write(&mut self, _: &Element, new: &Element, _: Guard) -> Result<bool, Failure> {
        self.cib = new.clone();
        Ok(true)
    }

    fn is_live(&self) -> bool {
        true
    }

    fn probe(&mut self, questions: Vec<Question>) -> Probes {
        Probes {
            answers: questions.into_iter().map(|it| (it, self.following.clone())).collect(),
            ..Probes::default()
        }
    }

    fn local_node(&self) -> Option<String> {
        None
    }

    fn interruption(&self) -> Option<Interruption> {
        None
    }

    fn report(&mut self, _: Event) {}

    fn start_command(&mut self, command: &str, _: &str) -> Result<(), Failure> {
        self.command_end = command.parse().ok().map(CommandEnd::Exit);
        Ok(())
    }

    fn poll_command(&mut self) -> Result<(String, Option<CommandEnd>), Failure> {
        Ok((String::new(), self.command_end))
    }
}

fn move_to(node: &str, force: bool) -> Operation {
    Operation::Move { resource: "c".into(), to: Some(node.into()), from: None, force }
}

fn rolling() -> Operation {
    Operation::RollingRestart { resource: "c".into() }
}

#[test]
fn force_does_not_overrule_the_agent() {
    let mut site = Site::new("pgsqlms", ["1001", "1000", "-1000"]);
    for operation in [move_to("n3", true), rolling()] {
        let failure = site.run(operation).unwrap_err();
        assert_eq!(failure.code, ExitCode::UNSATISFIED);
        assert!(failure.text.is_some_and(|text| text.contains("agent") && !text.contains("--force")));
    }
}

#[test]
fn only_force_drains_the_last_working_replica() {
    let mut site = Site::new("pgsqlms", ["1001", "1000", "-1000"]);
    let drain = |node: &str, force| Operation::Drain { node: node.into(), force };
    for node in ["n1", "n2"] {
        assert_eq!(site.run(drain(node, false)).unwrap_err().code, ExitCode::UNSATISFIED);
        let forced = site.preview(drain(node, true)).unwrap();
        assert_eq!(
            (forced.risks.concat(), forced.refusal),
            ("c is left without a working replica".into(), None)
        );
    }
    site.run(drain("n3", false)).unwrap();
}

#[test]
fn a_veto_during_a_move_returns_the_role() {
    let mut site = Site::new("pgsqlms", ["1001", "1000", "990"]);
    site.agent = |site| site.set("n3", "master-db", "-1");
    let failure = site.run(move_to("n3", false)).unwrap_err();
    assert_eq!((failure.code, site.course()), (ExitCode::ERROR, "1/123 /123 1/123".to_owned()));
    assert_eq!(failure.details.last().unwrap(), "  c runs on n1, n2, n3, promoted on n1");
}

#[test]
fn a_failed_drain_says_that_it_has_removed_its_standby() {
    let mut site = Site::new("pgsqlms", ["1001", "1000", "990"]);
    site.agent = |site| ["n2", "n3"].iter().for_each(|node| site.set(node, "master-db", "-1"));
    let failure = site.run(Operation::Drain { node: "n1".into(), force: false }).unwrap_err();
    assert_eq!(failure.details[0], "The temporary standby of n1 was removed");
}

#[test]
fn a_rolling_restart_waits_for_each_replica_and_hands_the_role_over() {
    let mut site = Site::new("pgsqlms", ["1001", "1000", "990"]);
    // The old score of n2 outlives its restart, until the primary's next monitor.
    site.agent = |site| match site.elapsed.as_secs() {
        6 => site.set("n2", "master-db", "-1000"),
        25 => site.set("n2", "master-db", "1000"),
        _ if site.is("2/123") => site.set("n2", "master-db", "1002"),
        _ => {}
    };
    site.run(rolling()).unwrap();
    assert_eq!(site.course(), "1/123 1/13 1/123 1/12 1/123 2/123 2/23 2/123");
    assert!(site.states[3].1 > 25, "{:?}", site.states);
}

#[test]
fn a_restart_leaves_an_address_with_the_instance_that_is_promoted_first() {
    let mut site = Site::new("galera", ["100", "100", "100"]);
    let [resources, constraints] = [
        "<primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'><meta_attributes id='v'>\
         <nvpair id='v-s' name='resource-stickiness' value='10'/></meta_attributes></primitive>",
        "<rsc_colocation id='with' rsc='vip' with-rsc='c' with-rsc-role='Promoted' score='INFINITY'/>",
    ]
    .map(|text| xml::parse(text).unwrap());
    let configuration = site.cib.child_or_insert("configuration");
    let options = configuration.child_or_insert("resources").child_or_insert("clone");
    let limit = xml::parse("<nvpair id='max' name='promoted-max' value='3'/>").unwrap();
    options.child_or_insert("meta_attributes").push(limit);
    configuration.child_or_insert("resources").push(resources);
    configuration.child_or_insert("constraints").push(constraints);
    let score = |site: &mut Site, value| ["n1", "n2"].map(|node| site.set(node, "master-db", value));
    for value in ["-1", "100"] {
        score(&mut site, value);
        site.sleep(Duration::ZERO);
    }
    let address = |site: &Site| Snapshot::settled(&site.cib, EPOCH).hosts("vip", false);
    assert_eq!(Vec::from_iter(address(&site)), ["n3"]);

    // The agent bootstraps on n2, and then lets the others join.
    site.agent = |site| {
        let scores = if site.is("/") { ["-1", "100", "-1"] } else { ["100"; 3] };
        ["n1", "n2", "n3"].iter().zip(scores).for_each(|(node, score)| site.set(node, "master-db", score));
    };
    site.states.clear();
    let (resource, care) = ("c".to_owned(), Care::Full);
    let restart = Restart { resource, node: None, is_demotion: false, care, role_holders: Vec::new() };
    site.run(Operation::Restart(restart)).unwrap();
    assert!(site.course().ends_with("/ 2/123 123/123"), "{}", site.course());
    assert_eq!(Vec::from_iter(address(&site)), ["n2"]);
}

#[test]
fn redis_loses_its_old_score_by_a_restart_after_the_handover() {
    let mut site = Site::new("redis", ["1001", "2", "2"]);
    site.agent = |site| {
        if site.is("2/23") {
            site.set("n1", "master-db", "2");
        }
    };
    site.run(move_to("n2", false)).unwrap();
    assert_eq!(site.course(), "1/123 2/123 2/23 2/123");
    let unknown = Site::new("other", ["1001", "2", "2"]).run(move_to("n2", false));
    assert_eq!(unknown.unwrap_err().code, ExitCode::UNSATISFIED);
}

#[test]
fn plans_that_demote_pgsql_warn_of_its_lock() {
    let mut site = Site::new("pgsql", ["1000", "100", "-INFINITY"]);
    site.set("n2", "db-data-status", "STREAMING|SYNC");
    site.set("n3", "db-data-status", "STREAMING|POTENTIAL");
    let drain = |node: &str| Operation::Drain { node: node.into(), force: false };
    for operation in [move_to("n2", false), rolling(), drain("n1")] {
        let preview = site.preview(operation).unwrap();
        assert_eq!(
            (preview.risks.join("; "), preview.refusal),
            ("c will fail to start again on n1".to_owned(), None)
        );
        assert!(preview.notes.concat().contains("/var/lib/pgsql/tmp/PGSQL.lock"));
    }
    assert!(site.preview(drain("n2")).unwrap().risks.is_empty());
}

#[test]
fn a_node_stays_drained_if_its_command_fails_hangs_or_restarts_nothing() {
    for (command, code) in [("100", ExitCode::ERROR), ("hang", ExitCode::TIMEOUT), ("255", ExitCode::TIMEOUT)]
    {
        let mut site = Site::new("other", ["10", "5", "5"]);
        let nodes = vec!["n2".into(), "n3".into()];
        let failure =
            site.run(Operation::RestartNodes { nodes, command: command.into(), force: false }).unwrap_err();
        assert_eq!((failure.code, standby::value(&site.cib, "n2")), (code, Some("on")));
        assert_eq!(site.course(), "1/123 1/13");
    }
}

#[test]
fn only_a_new_boot_ends_an_update_at_once() {
    fn rejoin(site: &mut Site, incarnation: &str) {
        let state = node_state::find_mut(&mut site.cib, "2").unwrap();
        state.set_attr(model::status::INCARNATION, incarnation);
        state.set_attr("crmd", 1000 + site.elapsed.as_secs());
    }
    fn rejoin_at(site: &mut Site, events: &[(u64, &str)]) {
        let due = events.iter().filter(|(at_s, _)| *at_s == site.elapsed.as_secs()).collect::<Vec<_>>();
        due.into_iter().for_each(|(_, incarnation)| rejoin(site, incarnation));
    }
    // The time at which n2 is in service again.
    let update = |agent: fn(&mut Site)| {
        let mut site = Site::new("other", ["10", "5", "5"]);
        rejoin(&mut site, "first/7");
        site.agent = agent;
        let operation =
            Operation::RestartNodes { nodes: vec!["n2".into()], command: "0".into(), force: false };
        let result = execute(&Job { operation, timeout: None }, 1, &mut site);
        assert_eq!(result.is_ok(), site.is("1/123"));
        result.ok().map(|()| site.states.last().unwrap().1)
    };
    assert_eq!(update(|site| rejoin_at(site, &[(30, "first/7")])), None, "the controller has crashed");
    assert!(matches!(update(|site| rejoin_at(site, &[(30, "second/7")])), Some(30..35)));
    assert!(matches!(update(|site| rejoin_at(site, &[(30, "first/7"), (60, "second/7")])), Some(60..65)));
    assert!(matches!(update(|site| rejoin_at(site, &[(30, "first/8"), (60, "second/7")])), Some(60..65)));
    assert!(matches!(update(|site| rejoin_at(site, &[(30, "first/8")])), Some(70..100)));
}

#[test]
fn an_old_failure_is_not_new_under_another_instance_number() {
    let mut snapshot = Snapshot::read(&mut Site::new("other", ["10", "5", "5"])).unwrap();
    let operation = Element::new("lrm_rsc_op").with_attr("operation", "monitor").with_attr("call-id", 7);
    snapshot.cluster.failed.push(scheduler::FailedOperation {
        node: "n3".into(),
        resource: "db:2".into(),
        operation,
    });
    let mut vigil = vigil::Vigil::new(&snapshot);
    vigil.add(snapshot.roots());
    snapshot.cluster.failed[0].resource = "db:1".into();
    assert_eq!(vigil.check(&snapshot), Ok(()));
    snapshot.cluster.failed[0].operation.set_attr("call-id", 9);
    assert!(vigil.check(&snapshot).is_err());
}

#[test]
fn what_other_tools_write_into_a_hold_outlasts_it() {
    let mut site = Site::new("other", ["10", "5", "5"]);
    let holds = Holds::none("drain").replaced_by(vec![Hold::Standby { node: "n2".into() }]);
    let (original, held) = (site.cib.clone(), holds.placed_in(&site.cib, Duration::from_secs(9), EPOCH));
    assert_eq!(holds.removed_from(&held), original);
    for (value, is_intact) in [("on", true), ("yes", true), ("off", false)] {
        site.cib = held.clone();
        merge::hold::edit_all(&mut site.cib, |hold| {
            hold.child_mut("nvpair").unwrap().set_attr("value", value);
            hold.push(xml::parse("<nvpair id='x' name='site' value='east'/>").unwrap());
        });
        let renewed = holds.renewed_in(&site.cib, EPOCH);
        assert_eq!(holds.are_intact(&renewed), is_intact);
        site.cib = holds.removed_from(&renewed);
        assert_eq!(standby::value(&site.cib, "n2"), Some(value));
        assert!(site.node("n2").descendants().any(|pair| pair.attr("value") == Some("east")));
    }
}

#[test]
fn redis_keeps_its_primary_while_a_replica_does_not_follow() {
    for (answer, expected) in
        [(Ok(2), (false, false)), (Ok(1), (true, false)), (Err("no".to_owned()), (false, true))]
    {
        let mut site = Site::new("redis", ["3", "2", "2"]);
        site.following = answer;
        let preview = site.preview(Operation::Drain { node: "n1".into(), force: false }).unwrap();
        let is_unknown = preview.notes.iter().any(|note| note.contains("not checked"));
        assert_eq!((preview.refusal.is_some(), is_unknown), expected);
    }
}

#[test]
fn a_rolling_restart_of_redis_ends_at_a_replica_that_does_not_follow_again() {
    let mut site = Site::new("redis", ["3", "2", "2"]);
    site.agent = |site| site.following = Ok(1);
    let failure = site.run(rolling()).unwrap_err();
    assert_eq!((failure.code, site.course()), (ExitCode::ERROR, "1/123 1/13 1/123".to_owned()));
}

#[test]
fn one_of_two_nodes_is_not_restarted_while_the_other_lacks_the_quorum_device() {
    let mut site = Site::new("other", ["10", "5", "5"]);
    site.cib
        .child_or_insert("configuration")
        .child_or_insert("nodes")
        .remove_elements(|it| it.id() == Some("3"));
    site.cib.child_or_insert("status").remove_elements(|it| it.id() == Some("3"));
    site.set("n1", model::sickness::QUORUM_DEVICE_PROBLEM, "dead");
    let restart =
        |node: &str, force| Operation::RestartNodes { nodes: vec![node.into()], command: "0".into(), force };
    let mut is_refused = |node, force| site.preview(restart(node, force)).unwrap().refusal.is_some();
    assert_eq!(
        [is_refused("n2", false), is_refused("n2", true), is_refused("n1", false)],
        [true, false, false]
    );
    let failure = site.run(restart("n2", false)).unwrap_err();
    assert_eq!((failure.code, site.command_end), (ExitCode::UNSATISFIED, None));
    assert!(failure.text.is_some_and(|text| text.contains("the quorum device casts no vote for n1")));
}

#[test]
fn every_operation_that_promotes_asks_about_a_check_that_has_never_passed() {
    let mut site = Site::new("pgsqlms", ["1001", "1000", "990"]);
    let text = site.cib.to_string().replacen(
        "</meta_attributes>",
        "<nvpair id='k' name='check' value='80'/></meta_attributes>",
        1,
    );
    site.cib = xml::parse(&text).unwrap();
    let history = node_state::find_mut(&mut site.cib, "1").unwrap().child_or_insert("lrm");
    let records = history.child_or_insert("lrm_resources").child_or_insert("lrm_resource").elements_mut();
    for monitor in records.filter(|it| it.attr("interval") != Some("0")) {
        let mark =
            format!("{} {}refused", monitor.attr("call-id").unwrap(), model::check::NEVER_PASSED_REASON);
        monitor.set_attr(model::status::DOUBT, mark);
    }
    let drain = |node: &str| Operation::Drain { node: node.into(), force: false };
    let restart = Restart { resource: "c".into(), ..Restart::default() };
    for (operation, is_risky) in [
        (Operation::Move { resource: "c".into(), to: Some("n2".into()), from: None, force: false }, true),
        (Operation::RollingRestart { resource: "c".into() }, true),
        (Operation::Restart(restart), true),
        (drain("n1"), true),
        (drain("n3"), false),
    ] {
        let risks = site.preview(operation.clone()).unwrap().risks.concat();
        assert_eq!(
            risks.contains("the check of db has never passed on n1"),
            is_risky,
            "{operation:?}: {risks}"
        );
    }
}
