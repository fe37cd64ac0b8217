// SPDX-License-Identifier: GPL-2.0-or-later
//! Drills of a database with its address, promoted on n1, in which all evidence is good until a test spoils it.

use super::*;
use advice::drill::inspection::{
    Checked, Fact, Inspection, Inspections, Kind, Need, Outline, Source, Validation,
};
use advice::drill::{FenceTests, Past, Ring, Votes};
use advice::rehearse::{Outcome, Trial};

const NODES: [&str; 3] = ["n1", "n2", "n3"];

fn cluster(edit: (&str, &str)) -> Cluster {
    let node = |(name, score)| {
        format!(
            "<node id='{name}' uname='{name}'><instance_attributes id='a{name}'><nvpair id='s{name}' name='master-db' value='{score}'/></instance_attributes></node>"
        )
    };
    let nodes: String = NODES.into_iter().zip([30, 12, 11]).map(node).collect();
    let text = format!(
        "<cib validate-with='pacemaker-4.0'><configuration><crm_config/><nodes>{nodes}</nodes><resources>\
         <primitive id='power' class='stonith' type='fence_apc'/>\
         <clone id='c'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/></meta_attributes>\
         <primitive id='db' class='ocf' provider='heartbeat' type='pgsqlms'>\
         <operations><op id='o' name='monitor' interval='5s' role='Promoted'/></operations></primitive></clone>\
         <primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'>\
         <operations><op id='v' name='monitor' interval='9s'/></operations></primitive></resources><constraints>\
         <rsc_colocation id='w' rsc='vip' with-rsc='c' with-rsc-role='Promoted' score='INFINITY'/>\
         </constraints></configuration><status/></cib>"
    );
    let (mut cib, now) =
        (xml::parse(&text.replace(edit.0, edit.1)).unwrap(), model::WallTime::from_secs(1_800_000_000));
    cib_client::status::assume_online(&mut cib);
    (0..3).fold(scheduler::unpack(&cib, now).0, |it, _| {
        scheduler::unpack(&status::dry_run::after_transition(&it, now), now).0
    })
}

fn evidence(cluster: &Cluster) -> Evidence {
    let trial = |target: &str, host: &str| Trial {
        target: target.into(),
        device: "power".into(),
        host: host.into(),
        took_ms: 1,
        outcome: Outcome::Works,
    };
    let inspection = |node: &str| {
        let need = Need::new(Kind::Configuration, "/etc/x", Source::Mentioned);
        let fact = Fact { digest: Some("a".into()), changed_s: Some(100), ..Fact::default() };
        let checked = Checked {
            is_active: node == "n1",
            validation: Validation::Passed,
            needs: [need.clone()].into(),
            ..Checked::default()
        };
        let report = Inspection {
            resources: ["db", "vip", "app"].map(|id| (id.into(), checked.clone())).into(),
            facts: [(need.thing, fact)].into(),
            dead_links: Some([].into()),
            ..Inspection::default()
        };
        (node.to_owned(), Ok(Inspection::from_xml(&report.to_xml())))
    };
    Evidence {
        ring: Ok(Ring { votes: Votes::majority(cluster), links: vec![0, 1], detection_ms: 6600 }),
        fence_tests: Ok(FenceTests {
            trials: NODES.map(|target| NODES.map(|host| trial(target, host))).concat(),
            ..FenceTests::default()
        }),
        inspections: Ok(Inspections(NODES.map(inspection).into())),
        answers: [].into(),
        past: Ok(Past::default()),
    }
}

fn of_node<'e>(evidence: &'e mut Evidence, node: &str) -> &'e mut Inspection {
    evidence.inspections.as_mut().unwrap().0.get_mut(node).unwrap().as_mut().unwrap()
}

fn path<'e>(evidence: &'e mut Evidence, node: &str) -> &'e mut Fact {
    of_node(evidence, node).facts.values_mut().next().unwrap()
}

fn vip<'e>(evidence: &'e mut Evidence, node: &str) -> &'e mut Checked {
    of_node(evidence, node).resources.get_mut("vip").unwrap()
}

/// Adds a need to `vip` on n1, where the thing is sound. The other nodes have a problem with it.
fn lack(evidence: &mut Evidence, kind: Kind, name: &str) {
    let need = Need::new(kind, name, Source::Observed);
    vip(evidence, "n1").needs.insert(need.clone());
    for node in NODES {
        let fact = if node == "n1" { Fact::default() } else { Fact::problem("is bad") };
        of_node(evidence, node).facts.insert(need.thing.clone(), fact);
    }
}

#[track_caller]
fn assert_drill(name: &str, edit: (&str, &str), spoil: fn(&mut Evidence), expected: (Readiness, &str)) {
    assert_drill_of(cluster(edit), name, spoil, expected);
}

#[track_caller]
fn assert_drill_of(cluster: Cluster, name: &str, spoil: fn(&mut Evidence), expected: (Readiness, &str)) {
    let mut evidence = evidence(&cluster);
    spoil(&mut evidence);
    let mut faults = [Fault::singles(&cluster, &evidence), Fault::pairs(&cluster)].concat();
    faults.retain(|fault| fault.name(&cluster) == name);
    let report = Report::of(&cluster, &evidence, faults, Style::default(), |_, _| {}).detailed(true);
    assert!(
        report.readiness() == expected.0 && report.text(false).contains(expected.1),
        "{}",
        report.text(false)
    );
}

#[test]
fn the_plan_decides_where_the_evidence_is_good() {
    use Readiness::{NotReady, Ready, Unknown};
    let ban = "<constraints><rsc_location id='l' rsc='vip'><rule id='r' score='-INFINITY'>\
               <expression id='e' attribute='#uname' operation='ne' value='n1'/></rule></rsc_location>";
    for (name, edit, expected) in [
        (
            "n1",
            ("", ""),
            (Ready, "db is promoted on n2 (compared)\n  vip moves to n2 (compared)\n  noticed within 7s"),
        ),
        ("vip", ("", ""), (Ready, "vip restarts on n1 (compared)\n  noticed within 9s")),
        ("db", ("", ""), (NotReady, "db could end unnoticed, since no monitor runs")),
        ("n1+n2", ("", ""), (NotReady, "it needs 2 votes, and has 1")),
        ("n1", ("value='1", "value='-1"), (NotReady, "no replica of c can be promoted")),
        ("n2", ("value='11", "value='-1"), (Unknown, "without a working standby")),
        ("n1", ("fence_apc", "fence_ipmilan"), (NotReady, "shares its power")),
        ("n1", ("<constraints>", ban), (NotReady, "vip would stay down: ")),
        ("vip", ("id='v'", "id='v' on-fail='ignore'"), (NotReady, "vip would not be recovered")),
        ("vip", ("id='v'", "id='v' on-fail='block'"), (NotReady, "vip would not be recovered")),
        ("vip", ("id='v'", "id='v' on-fail='fence'"), (Ready, "vip moves to n2")),
    ] {
        assert_drill(name, edit, |_| {}, expected);
    }
}

#[test]
fn the_overview_has_each_problem_once() {
    let cluster = cluster((
        "</resources>",
        "<primitive id='app' class='ocf' provider='heartbeat' type='Dummy'/></resources>",
    ));
    let mut evidence = evidence(&cluster);
    evidence.fence_tests = Err("why".into());
    let faults =
        Vec::from_iter(Fault::singles(&cluster, &evidence).into_iter().filter(|it| it.kind() != "resource"));
    let text = Report::of(&cluster, &evidence, faults, Style::default(), |_, _| {}).text(true);
    let expected = "node n1, n2 or n3 fails: unknown\n  unknown: the fence devices were not tested: why\n";
    assert_eq!(text, format!("{expected}3 with no obstacle found, 0 not ready, 3 unknown\n"));
}

#[test]
fn what_the_running_service_uses_is_looked_for_on_the_target() {
    use Readiness::{NotReady, Ready, Unknown};
    let check = |spoil, expected| assert_drill("n1", ("", ""), spoil, expected);
    check(|it| lack(it, Kind::User, "web"), (NotReady, "vip would not start on n2: the user web is bad"));
    check(|it| lack(it, Kind::File, "/srv/a"), (Ready, "note: vip on n2: /srv/a is bad"));
    check(|it| lack(it, Kind::Code, "/srv/a.py"), (NotReady, "vip would not start on n2: /srv/a.py is bad"));
    check(|it| lack(it, Kind::Folder, "/run/a"), (NotReady, "vip would not start on n2: the folder /run/a"));
    check(
        |it| lack(it, Kind::Route, "10.1.0.1"),
        (NotReady, "vip would not serve on n2: the route to 10.1.0.1"),
    );
    check(|it| lack(it, Kind::Extension, "/a.so"), (NotReady, "vip would not serve on n2: the extension's"));
    check(
        |it| path(it, "n2").expired = Some("May 1".into()),
        (NotReady, "certificate /etc/x expired on May 1"),
    );
    check(
        |it| NODES.iter().for_each(|node| path(it, node).expired = Some("May 1".into())),
        (Ready, "vip moves"),
    );
    let on_shared_disk = |it: &mut Evidence| {
        lack(it, Kind::Program, "/srv/disk/run");
        of_node(it, "n2").later.insert("/srv/disk".into());
    };
    check(on_shared_disk, (Ready, "vip moves to n2"));
    // The agent would answer "not configured", so no other node is tried.
    let without_interface = |it: &mut Evidence| {
        lack(it, Kind::Interface, "eth1");
        of_node(it, "n3").facts.values_mut().for_each(|fact| fact.problem = None);
    };
    check(without_interface, (NotReady, "vip stays down"));
    let refuses = |it: &mut Evidence| vip(it, "n2").validation = Validation::Refused("no".into());
    check(refuses, (Unknown, "its own check refuses (no)"));
    let needs_more = |it: &mut Evidence| {
        NODES.iter().for_each(|node| vip(it, node).validation = Validation::Refused("no".into()))
    };
    check(needs_more, (Ready, "its own check says nothing"));
    let is_unobserved = |it: &mut Evidence| {
        NODES.iter().for_each(|node| vip(it, node).validation = Validation::Refused("no".into()));
        vip(it, "n1").lacks_processes = true;
    };
    check(is_unobserved, (Ready, "its own check says nothing"));
    fn spoil_all(evidence: &mut Evidence, why: &str) {
        NODES.iter().for_each(|node| vip(evidence, node).validation = Validation::Refused(why.into()));
        vip(evidence, "n1").unloaded = Some("/etc/x.conf".into());
    }
    check(|it| spoil_all(it, "typo in /etc/x.conf"), (Unknown, "refuses /etc/x.conf, which has changed"));
    check(|it| spoil_all(it, "no device"), (Ready, "its own check says nothing"));
    let mounts_at_boot = |it: &mut Evidence| {
        let need = Need::new(Kind::IdleMount, "/srv", Source::Mentioned);
        of_node(it, "n1").facts.insert(need.thing.clone(), Fact::problem("is in /etc/fstab"));
        vip(it, "n2").needs.insert(need);
    };
    check(mounts_at_boot, (NotReady, "vip would run twice when n1 boots"));
}

#[test]
fn the_history_is_evidence_until_something_changes() {
    fn ran(evidence: &mut Evidence, at_s: i64) {
        evidence.past.as_mut().unwrap().ran.insert(("vip".into(), "n2".into(), false), at_s);
    }
    let check = |spoil, text| assert_drill("n1", ("", ""), spoil, (Readiness::Ready, text));
    check(|it| ran(it, 100), "vip moves to n2 (ran there on 1970-01-01)");
    check(|it| ran(it, 99), "vip moves to n2 (compared)");
    check(|_| {}, "n1 may never have been fenced by power");
    check(
        |it| _ = it.past.as_mut().unwrap().fenced.insert(("power".into(), "n1".into()), (0, true)),
        "have changed since",
    );
}

#[test]
fn an_accepted_risk_is_shown_and_hides_no_other() {
    let accepts = "<crm_config><cluster_property_set id='s'><nvpair id='r' name='accept-risk.user.vip' value='made at start'/>\
                   </cluster_property_set></crm_config>";
    let check = |spoil, expected| assert_drill("n1", ("<crm_config/>", accepts), spoil, expected);
    check(|it| lack(it, Kind::User, "web"), (Readiness::Ready, "reason: made at start"));
    check(
        |it| [Kind::User, Kind::Group].into_iter().for_each(|kind| lack(it, kind, "web")),
        (Readiness::NotReady, "the group web"),
    );
}

#[test]
fn the_time_includes_the_priority_fencing_delay() {
    let limit_ms = |delay_s: u32| {
        let options = format!(
            "<rsc_defaults><meta_attributes id='d'><nvpair id='dp' name='priority' value='1'/></meta_attributes></rsc_defaults>\
             <crm_config><cluster_property_set id='s'><nvpair id='r' name='priority-fencing-delay' value='{delay_s}'/>\
             </cluster_property_set></crm_config>"
        );
        let cluster = cluster(("<crm_config/>", &options));
        // The delay applies only if no majority is left.
        let mut evidence = evidence(&cluster);
        evidence.ring.as_mut().unwrap().votes.needed = 1;
        let report = Report::of(&cluster, &evidence, Fault::pairs(&cluster), Style::default(), |_, _| {});
        report.rows[0].prediction.estimate.unwrap().limit_ms
    };
    assert_eq!(limit_ms(15), limit_ms(0) + 15_000);
}

#[test]
fn a_step_without_good_evidence_is_never_ready() {
    use Readiness::{NotReady, Unknown};
    let check = |name, spoil, expected| assert_drill(name, ("", ""), spoil, expected);
    check("n1", |it| it.ring = Err("why".into()), (Unknown, "votes were not read: why"));
    check("n1", |it| it.fence_tests = Err("why".into()), (Unknown, "not tested: why"));
    check("n1", |it| it.inspections = Err("why".into()), (Unknown, "not checked: why"));
    check("n1", |it| of_node(it, "n2").resources.clear(), (Unknown, "vip could not be checked on n2"));
    check(
        "n1",
        |it| it.fence_tests.as_mut().unwrap().trials.retain(|it| it.host == "n1"),
        (NotReady, "only n1 itself"),
    );
    check("n1", |it| path(it, "n2").problem = Some("is missing".into()), (Unknown, "vip moves to n3"));
    check(
        "n1",
        |it| NODES[1..].iter().for_each(|node| path(it, node).problem = Some("is missing".into())),
        (NotReady, "/etc/x is missing"),
    );
    check("0", |it| of_node(it, "n3").dead_links = Some([1].into()), (NotReady, "the cluster splits"));
    check("0", |it| of_node(it, "n3").dead_links = None, (Unknown, "other links"));
}

#[test]
fn crashes_that_share_a_simulation_have_the_results_of_single_ones() {
    let primitive = |id: String, operation: &str| {
        format!(
            "<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'><operations>\
             <op id='{id}-m' name='monitor' interval='7s' {operation}/></operations></primitive>"
        )
    };
    let group = |(index, operation)| {
        format!(
            "<group id='g{index}'>{}{}</group>",
            primitive(format!("a{index}"), ""),
            primitive(format!("b{index}"), operation)
        )
    };
    let groups = String::from_iter(
        ["", "", "on-fail='ignore'", "enabled='false'", "on-fail='stop'"].into_iter().enumerate().map(group),
    );
    let cluster = cluster((
        "</resources><constraints>",
        &format!("{groups}</resources><constraints><rsc_order id='x' first='b0' then='g1'/>"),
    ));
    let evidence = Evidence::missing("why");
    let (drill, faults) = (Drill::new(&cluster, &evidence), Fault::singles(&cluster, &evidence));
    let execute =
        &mut |cluster: &Cluster, graph, cib| status::dry_run::executed(cluster, graph, cib, cluster.now);
    let together = drill.predict_together(&faults, execute);
    let names = Vec::from_iter(together.keys().map(|&index| faults[index].name(&cluster)));
    assert_eq!(names, ["a0", "b0", "a1", "b1", "a2", "a3", "b3", "a4"]);
    for (index, prediction) in together {
        assert_eq!(format!("{prediction:?}"), format!("{:?}", drill.predict(&faults[index], execute)));
    }
}

#[test]
fn one_services_problem_hides_no_other_ones() {
    let pinned = "<primitive id='app' class='ocf' provider='heartbeat' type='Dummy'/></resources><constraints>\
                  <rsc_location id='l' rsc='app'><rule id='r' score='-INFINITY'>\
                  <expression id='e' attribute='#uname' operation='ne' value='n1'/></rule></rsc_location>";
    let spoil = |it: &mut Evidence| vip(it, "n2").validation = Validation::Refused("no".into());
    for text in ["  not ready: app would stay down: ", "  unknown: vip would not start on n2"] {
        assert_drill("n1", ("</resources><constraints>", pinned), spoil, (Readiness::NotReady, text));
    }
}

#[test]
fn a_closed_port_does_not_move_the_service_on() {
    let spoil = |it: &mut Evidence| lack(it, Kind::Firewall, "tcp/80");
    assert_drill("n1", ("", ""), spoil, (Readiness::NotReady, "vip would not serve on n2"));
    assert_drill("n1", ("", ""), spoil, (Readiness::NotReady, "vip moves to n2"));
}

#[test]
fn each_standby_that_could_be_elected_is_checked() {
    fn differ(evidence: &mut Evidence, odd: &str) {
        let need = Need::new(Kind::Replication, "/etc/pg_hba.conf", Source::Mentioned);
        for node in NODES {
            let digest = Some(if node == odd { "b" } else { "a" }.into());
            let report = of_node(evidence, node);
            report.facts.insert(need.thing.clone(), Fact { digest, ..Fact::default() });
            report.resources.get_mut("db").unwrap().needs.insert(need.clone());
        }
    }
    assert_drill("n1", ("", ""), |it| differ(it, "n2"), (Readiness::Unknown, "db may not serve on n2"));
    assert_drill("n1", ("", ""), |it| differ(it, "n3"), (Readiness::Unknown, "db may not serve on n3"));
}

#[test]
fn a_mere_difference_is_a_note_that_names_the_line() {
    fn differ(evidence: &mut Evidence, standby: &str) {
        for (node, text) in [("n1", "port 80\nworkers 4"), ("n2", standby)] {
            let fact = path(evidence, node);
            (fact.digest, fact.outline) = (Some(node.into()), Outline::of_lines((1..).zip(text.lines())));
            *of_node(evidence, node) = Inspection::from_xml(&of_node(evidence, node).to_xml());
        }
    }
    let check = |spoil, text| assert_drill("n1", ("", ""), spoil, (Readiness::Ready, text));
    check(
        |it| differ(it, "port 80\nworkers 8"),
        "note: vip on n2: /etc/x differs from that on n1 in line 2 (workers)",
    );
    check(|it| differ(it, "workers 4"), "/etc/x lacks line 1 (port) of that on n1");
    check(|it| path(it, "n2").real_path = Some("/v1/x".into()), "/etc/x leads to /v1/x, and on n1 to /etc/x");
}

#[test]
fn an_image_must_be_there_and_be_the_same() {
    fn image(evidence: &mut Evidence, source: &Source, on_standby: &Fact) {
        let need = Need::new(Kind::Image, "podman box:1", source.clone());
        for node in NODES {
            let fact = if node == "n1" { with_id("a") } else { on_standby.clone() };
            of_node(evidence, node).facts.insert(need.thing.clone(), fact);
            vip(evidence, node).needs.insert(need.clone());
        }
    }
    fn with_id(id: &str) -> Fact {
        Fact { version: Some(format!("the ID {id}")), ..Fact::default() }
    }
    use Readiness::{NotReady, Ready, Unknown};
    let check = |spoil, expected| assert_drill("n1", ("", ""), spoil, expected);
    check(|it| image(it, &Source::Required, &with_id("a")), (Ready, "vip moves to n2"));
    check(|it| image(it, &Source::Required, &with_id("b")), (Unknown, "has the ID b, and on n1 the ID a"));
    check(
        |it| image(it, &Source::Required, &Fact::problem("is missing")),
        (NotReady, "image box:1 of podman is"),
    );
    check(
        |it| image(it, &Source::Mentioned, &Fact::problem("is missing")),
        (Ready, "note: vip on n2: the image"),
    );
}

#[test]
fn the_plan_must_not_part_a_server_from_its_address_or_its_files() {
    use Readiness::{NotReady, Ready, Unknown};
    fn uses(evidence: &mut Evidence, kind: Kind, name: &str) {
        let need = Need::new(kind, name, Source::Observed);
        for node in NODES {
            let report = of_node(evidence, node);
            report.facts.insert(need.thing.clone(), Fact::default());
            report.resources.insert("own".into(), Checked { is_active: node == "n1", ..Checked::default() });
        }
        of_node(evidence, "n1").resources.get_mut("app").unwrap().needs.insert(need);
    }
    let check = |(agent, name, value), app_to, spoil, expected| {
        let prefers = |(index, (id, node, score))| {
            format!("<rsc_location id='l{index}' rsc='{id}' node='{node}' score='{score}'/>")
        };
        let places = [("own", "n1", 9), ("app", "n1", 9), ("own", "n2", 5), ("app", app_to, 5)];
        let added = format!(
            "<primitive id='app' class='ocf' provider='heartbeat' type='Dummy'/>\
             <primitive id='own' class='ocf' provider='heartbeat' type='{agent}'><instance_attributes id='i'>\
             <nvpair id='j' name='{name}' value='{value}'/></instance_attributes></primitive></resources><constraints>{}",
            String::from_iter(places.into_iter().enumerate().map(prefers))
        );
        assert_drill("n1", ("</resources><constraints>", &added), spoil, expected);
    };
    let (address, disk) = (("IPaddr2", "ip", "10.0.0.9"), ("Filesystem", "directory", "/srv/a"));
    let bound = "app would run on n3, and own, whose address it listens on, on n2";
    check(address, "n3", |it| uses(it, Kind::Port, "tcp/10.0.0.9:80"), (NotReady, bound));
    check(address, "n3", |it| uses(it, Kind::Port, "tcp/0.0.0.0:80"), (Unknown, "clients can reach it now"));
    check(address, "n3", |it| uses(it, Kind::Port, "tcp/127.0.0.1:80"), (Ready, "app moves to n3"));
    check(
        address,
        "n2",
        |it| uses(it, Kind::Port, "tcp/10.0.0.9:80"),
        (Ready, "app, own and vip move to n2"),
    );
    check(disk, "n3", |it| uses(it, Kind::Folder, "/srv/a/data"), (NotReady, "whose files it uses"));
    check(disk, "n3", |it| uses(it, Kind::Folder, "/srv/ab"), (Ready, "app moves to n3"));
}

#[test]
fn a_fencing_that_did_not_restart_its_node_proves_nothing() {
    let spoil = |it: &mut Evidence| {
        it.past.as_mut().unwrap().fenced.insert(("power".into(), "n1".into()), (1000, false));
        of_node(it, "n1").booted_s = Some(500);
    };
    assert_drill("n1", ("", ""), spoil, (Readiness::Unknown, "n1 did not restart when power reported"));
}

#[test]
fn commits_need_as_many_standbys_as_postgresql_asks_for() {
    assert_drill(
        "n3",
        ("", ""),
        |it| it.answers = [("c".into(), Ok(2))].into(),
        (Readiness::NotReady, "complete no commit"),
    );
    assert_drill(
        "n3",
        ("", ""),
        |it| it.answers = [("c".into(), Ok(1))].into(),
        (Readiness::Ready, "db runs on n1, n2"),
    );
}

#[test]
fn a_quorum_device_counts_only_if_it_votes_for_a_survivor() {
    fn lacks(evidence: &mut Evidence, nodes: &[&str]) {
        let without_device = nodes.iter().map(Into::into).collect();
        let votes = Votes { device: Some(1), without_device, present: 4, needed: 3, ..Votes::default() };
        evidence.ring.as_mut().unwrap().votes = votes;
    }
    assert_drill("n3", ("", ""), |it| lacks(it, &["n3"]), (Readiness::Ready, "db runs on n1, n2"));
    assert_drill(
        "n3",
        ("", ""),
        |it| lacks(it, &["n1", "n2"]),
        (Readiness::NotReady, "repair the quorum device"),
    );
}

#[test]
fn the_drill_shows_the_risks_of_each_step() {
    let ignored = "<op id='s' name='stop' interval='0' on-fail='ignore'/><op id='v'";
    assert_drill(
        "n1",
        ("<op id='v'", ignored),
        |_| {},
        (Readiness::Ready, "note: vip: stop with on-fail=ignore"),
    );
    let shared = "type='fence_apc'><instance_attributes id='i'><nvpair id='h' name='pcmk_host_map' value='n1:1;n2:1;n3:3'/>\
                    </instance_attributes></primitive>";
    assert_drill(
        "n1",
        ("type='fence_apc'/>", shared),
        |_| {},
        (Readiness::NotReady, "n1 and n2 have the same plug"),
    );
}

#[test]
fn a_check_that_has_never_passed_defeats_the_recoveries_that_wait_for_it() {
    use Readiness::{NotReady, Ready};
    for (checked, fault, expected) in [
        ("vip", "n1", (NotReady, "the check of vip has never passed on n1")),
        ("vip", "vip", (NotReady, "fails on every node")),
        ("vip", "n2", (Ready, "")),
        ("db", "n1", (NotReady, "the check of db has never passed on n1")),
        ("db", "vip", (Ready, "vip restarts on n1")),
    ] {
        let operation = if checked == "db" { "<operations><op id='o'" } else { "<operations><op id='v'" };
        let check = "<meta_attributes id='x'><nvpair id='y' name='check' value='80'/></meta_attributes>";
        let mut cluster = cluster((operation, &format!("{check}{operation}")));
        let state = node_state::find_mut(&mut cluster.cib, "n1").unwrap();
        let mut entries = state.child_or_insert("lrm").child_or_insert("lrm_resources").elements_mut();
        let records = entries.find(|it| it.id() == Some(checked)).unwrap().elements_mut();
        for monitor in records.filter(|it| it.attr("interval") != Some("0")) {
            let mark =
                format!("{} {}refused", monitor.attr("call-id").unwrap(), model::check::NEVER_PASSED_REASON);
            monitor.set_attr(model::status::DOUBT, mark);
        }
        drop(entries);
        assert_drill_of(scheduler::unpack(&cluster.cib, cluster.now).0, fault, |_| {}, expected);
    }
}
