// SPDX-License-Identifier: GPL-2.0-or-later
//! Drills of a database with its address, promoted on n1, in which all evidence is good until a test spoils it.

use super::*;
use advice::drill::inspection::{Checked, Inspection, Inspections, Path};
use advice::drill::{FenceTests, Ring, Votes};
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
        let path = Path { name: "/etc/x".into(), exists: true, digest: Some("a".into()) };
        let checked = Checked {
            is_active: node == "n1",
            paths: [("config".into(), path)].into(),
            ..Checked::default()
        };
        let report = Inspection {
            resources: ["db", "vip"].map(|id| (id.into(), checked.clone())).into(),
            dead_links: Some([].into()),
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
        replication: Verdict::default(),
    }
}

fn of_node<'e>(evidence: &'e mut Evidence, node: &str) -> &'e mut Inspection {
    evidence.inspections.as_mut().unwrap().0.get_mut(node).unwrap().as_mut().unwrap()
}

fn path<'e>(evidence: &'e mut Evidence, node: &str) -> &'e mut Path {
    of_node(evidence, node).resources.get_mut("vip").unwrap().paths.get_mut("config").unwrap()
}

#[track_caller]
fn assert_drill(name: &str, edit: (&str, &str), spoil: fn(&mut Evidence), expected: (Readiness, &str)) {
    let cluster = cluster(edit);
    let mut evidence = evidence(&cluster);
    spoil(&mut evidence);
    let mut faults = [Fault::singles(&cluster, &evidence), Fault::pairs(&cluster)].concat();
    faults.retain(|fault| fault.name(&cluster) == name);
    let report = Report::of(&cluster, &evidence, faults, Style::default(), |_, _| {});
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
        ("n1", ("", ""), (Ready, "db is promoted on n2\n  vip moves to n2\n  noticed within 7s")),
        ("vip", ("", ""), (Ready, "vip restarts on n1\n  noticed within 9s")),
        ("db", ("", ""), (NotReady, "no monitor would notice that db has ended on n2")),
        ("n1+n2", ("", ""), (NotReady, "it needs 2 votes, and has 1")),
        ("n1", ("value='1", "value='-1"), (NotReady, "no replica of c can be promoted")),
        ("n2", ("value='11", "value='-1"), (Unknown, "without a working standby")),
        ("n1", ("fence_apc", "fence_ipmilan"), (NotReady, "shares its power")),
        ("n1", ("<constraints>", ban), (NotReady, "vip stays down: ")),
        ("vip", ("id='v'", "id='v' on-fail='ignore'"), (NotReady, "would not recover vip")),
        ("vip", ("id='v'", "id='v' on-fail='block'"), (NotReady, "would not recover vip")),
        ("vip", ("id='v'", "id='v' on-fail='fence'"), (Ready, "vip moves to n2")),
    ] {
        assert_drill(name, edit, |_| {}, expected);
    }
}

#[test]
fn untested_starts_are_unknown_once_for_each_node() {
    let cluster = cluster((
        "</resources>",
        "<primitive id='app' class='ocf' provider='heartbeat' type='Dummy'/></resources>",
    ));
    let mut evidence = evidence(&cluster);
    let untested =
        Checked { is_untested: true, obstacle: Some(Finding::unknown("untested")), ..Checked::default() };
    for node in NODES {
        let report = Inspection {
            resources: ["db", "vip", "app"].map(|id| (id.into(), untested.clone())).into(),
            dead_links: Some([].into()),
        };
        *of_node(&mut evidence, node) = Inspection::from_xml(&report.to_xml());
    }
    let mut faults = Fault::singles(&cluster, &evidence);
    faults.retain(|fault| fault.name(&cluster) == "n1");
    let report = Report::of(&cluster, &evidence, faults, Style::default(), |_, _| {});
    let text = report.text(false);
    assert_eq!(report.readiness(), Readiness::Unknown, "{text}");
    assert_eq!(text.matches("no start was tested on n2").count(), 1, "{text}");
    assert!(!text.contains("may not start"), "{text}");
}

#[test]
fn a_step_without_good_evidence_is_never_ready() {
    use Readiness::{NotReady, Unknown};
    let check = |name, spoil, expected| assert_drill(name, ("", ""), spoil, expected);
    check("n1", |it| it.ring = Err("why".into()), (Unknown, "votes were not read: why"));
    check("n1", |it| it.fence_tests = Err("why".into()), (Unknown, "not tested: why"));
    check("n1", |it| it.inspections = Err("why".into()), (Unknown, "not checked: why"));
    check("n1", |it| of_node(it, "n2").resources.clear(), (Unknown, "vip was not checked on n2"));
    check(
        "n1",
        |it| it.fence_tests.as_mut().unwrap().trials.retain(|it| it.host == "n1"),
        (NotReady, "only n1 itself"),
    );
    check("n1", |it| path(it, "n2").digest = Some("b".into()), (Unknown, "/etc/x differs from that on n1"));
    check("n1", |it| path(it, "n2").exists = false, (Unknown, "vip moves to n3"));
    check(
        "n1",
        |it| NODES[1..].iter().for_each(|node| path(it, node).exists = false),
        (NotReady, "/etc/x is missing"),
    );
    check("0", |it| of_node(it, "n3").dead_links = Some([1].into()), (NotReady, "the cluster splits"));
    check("0", |it| of_node(it, "n3").dead_links = None, (Unknown, "other links"));
}
