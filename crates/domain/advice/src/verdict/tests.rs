// SPDX-License-Identifier: GPL-2.0-or-later
//! Verdicts on a database that is promoted on n1, with the attributes that real agents set.

use super::*;
use crate::health::health;
use crate::tests::database::{NOW, database};
use xml::Element;

fn verdict(cib: &Element, sight: Sight) -> Verdict {
    let cluster = scheduler::unpack(cib, NOW).0;
    Verdict::of(&cluster, &health(&cluster, &[]), sight, &Default::default())
}

fn kinds(verdict: &Verdict) -> Vec<Kind> {
    verdict.concerns().iter().map(|concern| concern.kind).collect()
}

fn of(agent: &str, attributes: [&str; 3]) -> Vec<Kind> {
    kinds(&verdict(&database(agent, attributes), Sight::Whole))
}

const SOUND: [&str; 3] = ["master-db=1001", "master-db=1000", "master-db=990"];

#[test]
fn kinds_are_ordered_by_level_and_documented() {
    assert!(Kind::ALL.is_sorted_by_key(|kind| std::cmp::Reverse(kind.level())));
    let manual = include_str!("../../../../../docs/health.md");
    for kind in Kind::ALL {
        assert!(manual.contains(&format!("| `{}` | {} |", kind.as_str(), kind.level().as_str())), "{kind:?}");
    }
}

#[test]
fn a_node_that_has_never_joined_is_not_called_lost() {
    let mut cib = database("pgsqlms", SOUND);
    *cib.child_or_insert("status") = Element::new("status");
    let verdict = verdict(&cib, Sight::Whole);
    let unclean = verdict.concerns().iter().find(|concern| concern.kind == Kind::Lost).unwrap();
    assert_eq!(unclean.title, "n1 has not joined yet");
}

/// The database's cluster before anything was started, with only Corosync on n3.
fn corosync_only(constraints: &str) -> Element {
    let text = database("x", SOUND).to_string();
    let text = text.replace("<constraints/>", &format!("<constraints>{constraints}</constraints>"));
    let mut cib = xml::parse(&text).unwrap();
    for state in cib.child_or_insert("status").elements_mut() {
        state.clear();
    }
    let pending = "<node_state id='3' uname='n3' in_ccm='true' crmd='offline' join='down'/>";
    *node_state::find_mut(&mut cib, "3").unwrap() = xml::parse(pending).unwrap();
    cib
}

fn beside_corosync(constraints: &str) -> Verdict {
    verdict(&corosync_only(constraints), Sight::Whole)
}

#[test]
fn a_node_with_only_corosync_is_named_with_the_command() {
    let verdict = beside_corosync("");
    let of = |kind| verdict.concerns().iter().find(|concern| concern.kind == kind).unwrap();
    assert_eq!(of(Kind::Unavailable).title, "n3 is running only Corosync");
    assert_eq!(of(Kind::Unavailable).command.as_deref(), Some("ssh n3 systemctl start pacemaker"));
    assert_eq!(
        of(Kind::Stopped).detail.as_deref(),
        Some("it cannot be probed on n3, where only Corosync runs")
    );
}

#[test]
fn a_plan_names_the_node_whose_timeout_begins_with_the_end_of_maintenance() {
    let with = |maintenance: bool| {
        let mut cib = corosync_only("");
        let options = format!(
            "<cluster_property_set id='o'><nvpair id='t' name='node-pending-timeout' value='2min'/>\
             <nvpair id='m' name='maintenance-mode' value='{maintenance}'/></cluster_property_set>"
        );
        cib.child_or_insert("configuration")
            .child_or_insert("crm_config")
            .push(xml::parse(&options).unwrap());
        cib
    };
    let fenced = |old, new| crate::plan::plan(&with(old), &with(new), NOW, &mut |_, _, _| None).fences();
    assert_eq!([fenced(true, false), fenced(true, true), fenced(false, false)], [true, false, false]);
}

#[test]
fn a_node_that_is_meant_only_to_vote_is_no_concern() {
    let ban =
        "<rsc_location id='v' rsc-pattern='.*' node='n3' score='-INFINITY' resource-discovery='never'/>";
    assert!(!kinds(&beside_corosync(ban)).contains(&Kind::Unavailable));
    for partial in [ban.replace("never", "always"), ban.replace(".*", "^c"), ban.replace("n3", "n2")] {
        assert!(kinds(&beside_corosync(&partial)).contains(&Kind::Unavailable), "{partial}");
    }
}

#[test]
fn a_negative_or_missing_score_marks_a_replica() {
    assert_eq!(of("pgsqlms", SOUND), []);
    assert_eq!(of("pgsqlms", [SOUND[0], SOUND[1], "master-db=-1000"]), [Kind::Replica, Kind::Unchecked]);
    assert_eq!(
        of("pgsqlms", [SOUND[0], "", "master-db=-1"]),
        [Kind::NoSuccessor, Kind::Replica, Kind::Replica, Kind::Unchecked]
    );
    assert_eq!(of("Unscored", [""; 3]), []);
}

#[test]
fn an_asynchronous_pgsql_replica_is_sound_but_no_successor() {
    let primary = "master-db=1000 db-data-status=LATEST";
    let synchronous = "master-db=100 db-data-status=STREAMING|SYNC";
    let following = "master-db=-INFINITY db-data-status=STREAMING|ASYNC";
    let broken = "master-db=-INFINITY db-data-status=DISCONNECT";
    assert_eq!(of("pgsql rep_mode=sync", [primary, synchronous, following]), []);
    assert_eq!(of("pgsql rep_mode=sync", [primary, synchronous, broken]), [Kind::Replica]);
    assert_eq!(of("pgsql rep_mode=sync", [primary, broken, following]), [Kind::NoSuccessor, Kind::Replica]);
    assert_eq!(of("pgsql rep_mode=async", [primary, following, following]), []);
}

#[test]
fn a_drbd_constraint_marks_a_replica_and_an_administrators_does_not() {
    for (id, expected) in [("drbd-fence-by-handler-r0-c", &[Kind::Replica][..]), ("not-there", &[])] {
        let ban = format!("<rsc_location id='{id}' rsc='c' role='Promoted' node='n2' score='-INFINITY'/>");
        let cib = crate::edit::with_constraint(&database("drbd", SOUND), xml::parse(&ban).unwrap()).unwrap();
        assert_eq!(kinds(&verdict(&cib, Sight::Whole)), expected);
    }
}

fn redis() -> Element {
    let threshold = "<nvpair id='t' name='migration-threshold' value='1'/></meta_attributes>";
    xml::parse(&database("redis", SOUND).to_string().replace("</meta_attributes>", threshold)).unwrap()
}

#[test]
fn redis_is_unchecked_until_it_answers() {
    let unchecked = verdict(&redis(), Sight::Whole);
    let with = |answer| {
        let answers = [(unchecked.questions().remove(0), answer)].into();
        kinds(&unchecked.clone().with_probes(&Probes { answers, ..Probes::default() }))
    };
    assert_eq!(kinds(&unchecked), [Kind::Unchecked]);
    assert_eq!(with(Ok(2)), []);
    assert_eq!(with(Ok(1)), [Kind::Replica]);
    assert_eq!(with(Err("NOAUTH".into())), [Kind::Unchecked]);
}

#[test]
fn node_attributes_that_hinder_recovery_are_warnings() {
    for (agent, attribute, expected) in [
        ("x", "#health_disk=red", &[Kind::NodeHealth][..]),
        ("x", "#disk-problem=hang", &[Kind::NodeHealth]),
        ("x", "#memory-problem=killed", &[Kind::NodeHealth]),
        ("x", "#clock-problem=ahead", &[Kind::NodeHealth]),
        ("x", "#sbd-problem=short", &[Kind::SbdTimeouts]),
        ("x", "#softdog-problem=soft", &[Kind::Softdog]),
        ("x", "watchdog-proof=0", &[Kind::Unfenceable]),
        ("x", "fencing-proof=0", &[Kind::Unfenceable]),
        ("x", "fencing-proof=1699999999", &[]),
        ("x", "#watchdog-lease=unanswered", &[]),
        ("x", "#node-list-problem=differs", &[Kind::SplitQuorum]),
        ("x", "#quorum-device-problem=dead", &[Kind::QuorumDevice]),
        ("x", "#health_disk=green", &[]),
        ("x", "maintenance=true", &[Kind::Maintenance]),
        ("x", "standby=on", &[Kind::Standby]),
        ("x", "fail-count-db#start_0=INFINITY", &[Kind::Banned]),
        ("x", "fail-count-power#start_0=INFINITY", &[Kind::Banned]),
        ("x", "fail-count-db#monitor_1000=1", &[]),
        ("ethmonitor interface=e0", "ethmonitor-e0=0", &[Kind::Connectivity]),
        ("ping name=gateway", "gateway=1000", &[]),
    ] {
        assert_eq!(
            of(agent, [SOUND[0], SOUND[1], &format!("master-db=5 {attribute}")]),
            expected,
            "{attribute}"
        );
    }
}

/// The database's cluster with further resources and constraints, and with nothing promoted.
fn site(resources: &str, constraints: &str, ticket: &str) -> Element {
    let text =
        database("x", SOUND).to_string().replace("promote\"", "start\"").replace("_promote_", "_start_");
    let text = text
        .replace("</resources>", &format!("{resources}</resources>"))
        .replace("<constraints/>", &format!("<constraints>{constraints}</constraints>"))
        .replace("</status>", &format!("<tickets><ticket_state id='t' {ticket}/></tickets></status>"));
    xml::parse(&text).unwrap()
}

#[test]
fn a_site_without_its_ticket_is_healthy() {
    let primitive =
        |id: &str| format!("<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'/>");
    let resources = format!("{}<group id='g'>{}{}</group>", primitive("ip"), primitive("a"), primitive("b"));
    let constraints = "<rsc_ticket id='needs' ticket='t' rsc='c' rsc-role='Promoted' loss-policy='demote'/>\
        <rsc_colocation id='with' rsc='ip' with-rsc='c' with-rsc-role='Promoted' score='INFINITY'/>\
        <rsc_order id='after' first='ip' then='a'/>";
    let judged = |resources: &str, ticket| verdict(&site(resources, constraints, ticket), Sight::Whole);
    for ticket in ["granted='false'", "granted='true' standby='true'"] {
        let verdict = judged(&resources, ticket);
        assert_eq!((kinds(&verdict), verdict.level()), (vec![Kind::NoTicket; 3], Level::Ok), "{verdict:?}");
    }
    let expected = "c is not promoted at this site: ticket t is not granted (constraint needs)";
    assert_eq!(judged(&resources, "").concerns()[0].to_string(), expected);
    assert_eq!(
        kinds(&judged(&resources, "granted='true'")),
        [Kind::Stopped, Kind::Stopped, Kind::Unpromoted]
    );
    assert_eq!(judged(&(resources + &primitive("free")), "").concerns()[0].title, "free does not run");
}

#[test]
fn a_ticket_that_is_granted_beyond_its_expiry_is_critical() {
    let is_reported =
        |ticket| kinds(&verdict(&site("", "", ticket), Sight::Whole)).contains(&Kind::ExpiredTicket);
    assert!(is_reported("granted='true' expires='1'"));
    assert!(is_reported("granted='false' expires='9999999999' systole-grant='1:9999999999:0'"));
    for ticket in [
        "granted='true' expires='1' systole-grant='1:1:59'",
        "granted='true' expires='5' last-granted='5'",
        "granted='true' expires='9999999999'",
        "granted='true' expires='0'",
        "granted='true'",
        "granted='true' standby='true' expires='1'",
        "granted='false' expires='1'",
    ] {
        assert!(!is_reported(ticket), "{ticket}");
    }
}

#[test]
fn a_guest_and_what_is_bound_to_it_wait_for_its_ticket() {
    let resources = "<primitive id='vm' class='ocf' provider='heartbeat' type='Dummy'><meta_attributes id='v'>\
        <nvpair id='v1' name='remote-node' value='guest'/></meta_attributes></primitive>\
        <primitive id='app' class='ocf' provider='heartbeat' type='Dummy'/>";
    let constraints = "<rsc_ticket id='t1' ticket='t' rsc='vm'/><rsc_ticket id='t2' ticket='t' rsc='c' rsc-role='Promoted' loss-policy='demote'/>\
        <rsc_location id='l' rsc='app' node='guest' score='INFINITY' resource-discovery='exclusive'/>";
    assert_eq!(kinds(&verdict(&site(resources, constraints, ""), Sight::Whole)), [Kind::NoTicket; 4]);
}

#[test]
fn an_instance_that_is_promoted_without_its_ticket_is_a_concern() {
    let needs = "<rsc_ticket id='needs' ticket='t' rsc='c' rsc-role='Promoted' loss-policy='demote'/>";
    let cib = crate::edit::with_constraint(&database("x", SOUND), xml::parse(needs).unwrap()).unwrap();
    assert_eq!(kinds(&verdict(&cib, Sight::Whole)), [Kind::InTransition]);
}

#[test]
fn maintenance_at_the_active_site_is_a_danger_and_critical_without_the_ticket() {
    let site = |maintenance: &str, ticket: &str| {
        let needs = "<rsc_ticket id='needs' ticket='t' rsc='c' rsc-role='Promoted' loss-policy='demote'/>";
        let mut cib =
            crate::edit::with_constraint(&database("x", SOUND), xml::parse(needs).unwrap()).unwrap();
        let tickets = format!("<tickets><ticket_state id='t' {ticket}/></tickets>");
        cib.child_or_insert("status").push(xml::parse(&tickets).unwrap());
        let (section, set, name) = match maintenance {
            "cluster" => ("crm_config", "cluster_property_set", "maintenance-mode"),
            "resource" => ("rsc_defaults", "meta_attributes", "maintenance"),
            _ => ("nodes", "instance_attributes", "maintenance"),
        };
        let set = format!("<{set} id='ms'><nvpair id='mp' name='{name}' value='true'/></{set}>");
        let section = cib.child_or_insert("configuration").child_or_insert(section);
        let holder = match section.name() {
            "nodes" => section.elements_mut().find(|node| node.attr("uname") == Some(maintenance)),
            _ => Some(section),
        };
        holder.into_iter().for_each(|holder| holder.push(xml::parse(&set).unwrap()));
        cib
    };
    const GRANTED: &str = "granted='true'";
    for (maintenance, is_unguarded) in [("cluster", true), ("resource", true), ("n1", true), ("n2", false)] {
        let (old, new) = (site("", GRANTED), site(maintenance, GRANTED));
        let plan = crate::plan::plan(&old, &new, NOW, &mut |_, _, cib| Some(cib));
        assert_eq!(plan.unguarded.len(), usize::from(is_unguarded), "{maintenance}");
        let has = |ticket, kind| {
            let verdict = verdict(&site(maintenance, ticket), Sight::Whole);
            verdict.concerns().iter().any(|it| it.kind == kind && it.title.contains("ticket t"))
        };
        assert_eq!(has(GRANTED, Kind::Maintenance), is_unguarded, "{maintenance}");
        assert_eq!(has("granted='false'", Kind::TwoSites), is_unguarded, "{maintenance}");
        assert!(!has(GRANTED, Kind::TwoSites) && !has("granted='true' standby='true'", Kind::TwoSites));
    }
}

#[test]
fn nothing_is_concluded_from_what_acls_hide() {
    let mut cib = crate::edit::without(&database("x", SOUND), "power").unwrap();
    cib.remove_attr("have-quorum");
    cib.child_or_insert("status").clear();
    assert_eq!(verdict(&cib, Sight::Whole).level(), Level::Critical);
    let filtered = verdict(&cib, Sight::Filtered);
    assert_eq!((kinds(&filtered), filtered.level()), (vec![Kind::Hidden], Level::Unknown));
    assert!(scheduler::unpack(&Sight::Filtered.completed(&cib), NOW).0.has_fencing());

    let links = Links::Known(vec![DeadLink { number: 1, peer: Some("hidden".into()) }]);
    let probed = filtered.with_probes(&Probes { links, ..Probes::default() });
    assert_eq!(probed.concerns()[0].title, "Corosync's link 1 is down");
}

#[test]
fn a_ring_that_delivers_nothing_is_no_sound_cluster() {
    let verdict = Verdict::default().with_probes(&Probes { is_undelivered: true, ..Probes::default() });
    assert_eq!((kinds(&verdict), verdict.level()), (vec![Kind::Link], Level::Warning));
}

#[test]
fn an_interrupted_change_of_addresses_is_reported() {
    let of = |links: &[u8]| {
        kinds(
            &Verdict::default()
                .with_probes(&Probes { configured_links: links.to_vec(), ..Probes::default() }),
        )
    };
    assert_eq!([of(&[0, 7]), of(&[7])], [[Kind::Link]; 2]);
    assert_eq!([of(&[0, 1]), of(&[0, 1, 2, 3, 4, 5, 6, 7])], [[]; 2]);
}

#[test]
fn a_quorum_of_half_the_votes_needs_wait_for_all() {
    for (total, needed, waits_for_all, is_reported) in [
        (2, 1, true, false),
        (2, 1, false, true),
        (1, 1, false, false),
        (3, 2, false, false),
        (3, 1, false, true),
        (4, 3, false, false),
        (4, 2, false, true),
    ] {
        let quorum = Some(QuorumRule { total, needed, waits_for_all, ..QuorumRule::default() });
        let verdict = Verdict::default().with_probes(&Probes { quorum: quorum.clone(), ..Probes::default() });
        assert_eq!(kinds(&verdict), Vec::from_iter(is_reported.then_some(Kind::SplitQuorum)), "{quorum:?}");
    }
}

#[test]
fn corosync_overrules_the_reports_of_a_dead_quorum_device() {
    let reported = verdict(
        &database("x", [SOUND[0], SOUND[1], "master-db=5 #quorum-device-problem=dead"]),
        Sight::Whole,
    );
    let titles = |without_device: Option<Vec<&str>>| {
        let rule = |nodes: Vec<&str>| QuorumRule {
            total: 4,
            needed: 3,
            waits_for_all: false,
            without_device: nodes.into_iter().map(Into::into).collect(),
        };
        let probed =
            reported.clone().with_probes(&Probes { quorum: without_device.map(rule), ..Probes::default() });
        Vec::from_iter(probed.concerns().iter().map(|it| it.title.clone()))
    };
    assert_eq!(titles(None), ["the quorum device casts no vote for n3"]);
    assert_eq!(titles(Some(vec!["n1"])), ["the quorum device casts no vote for n1"]);
    assert_eq!(titles(Some(vec![])), [""; 0]);
}

#[test]
fn a_primary_without_a_standby_is_critical_if_its_commits_need_one() {
    let alone = verdict(&database("pgsqlms", [SOUND[0], "master-db=-1000", "master-db=-1000"]), Sight::Whole);
    let level = |needed| {
        let answers = [(alone.questions().remove(0), Ok(needed))].into();
        alone.clone().with_probes(&Probes { answers, ..Probes::default() }).level()
    };
    assert_eq!([level(0), level(1)], [Level::Warning, Level::Critical]);
}

#[test]
fn a_service_without_another_node_is_a_concern_unless_that_is_accepted() {
    let stranded = |constraint: &str, property: &str| {
        let mut cib = database("Stateful", SOUND);
        let db = cib.descendants().find(|it| it.name() == "lrm_resource").map(xml::write_compact).unwrap();
        let history = xml::parse(&db.replace("db", "app").replace("promote", "start")).unwrap();
        node_state::find_mut(&mut cib, "1")
            .unwrap()
            .child_or_insert("lrm")
            .child_or_insert("lrm_resources")
            .push(history);
        let options = format!(
            "<crm_config><cluster_property_set id='o'>{property}</cluster_property_set></crm_config>"
        );
        let text = xml::write_compact(&cib)
            .replace(
                "</resources>",
                "<primitive id='app' class='ocf' provider='heartbeat' type='Stateful'/></resources>",
            )
            .replace("<constraints/>", &format!("<constraints>{constraint}</constraints>"))
            .replace("<crm_config/>", &options);
        let cib = xml::parse(&text).unwrap();
        kinds(&verdict(&cib, Sight::Whole).with_stranded(&scheduler::unpack(&cib, NOW).0, Sight::Whole))
    };
    let rule = "<rsc_location id='l' rsc='app'><rule id='r' score='-INFINITY'>\
                <expression id='e' attribute='#uname' operation='ne' value='n1'/></rule></rsc_location>";
    assert_eq!(stranded("", ""), []);
    assert_eq!(stranded(rule, ""), [Kind::NoNode]);
    assert_eq!(
        stranded(rule, "<nvpair id='a' name='accept-risk.no-node.app' value='one licence'/>"),
        [Kind::Accepted]
    );
}

#[test]
fn status_says_why_nodes_have_no_lease() {
    let with = |standings: [&str; 3]| {
        let attributes = standings.map(|standing| format!("master-db=5 #watchdog-lease={standing}"));
        let mut cib = database("x", attributes.each_ref().map(String::as_str));
        let pair = |name, value| {
            Element::new("nvpair").with_attr("id", name).with_attr("name", name).with_attr("value", value)
        };
        let pairs = [
            pair("stonith-watchdog-timeout", "25s"),
            pair("fencing-watchdog-lease", "true"),
            pair("have-watchdog", "true"),
        ];
        let options = Element::new("cluster_property_set").with_attr("id", "leases").with_children(pairs);
        cib.child_or_insert("configuration").child_or_insert("crm_config").push(options);
        let titles = |concern: &Concern| format!("{}: {}", concern.kind.as_str(), concern.title);
        let found = Vec::from_iter(verdict(&cib, Sight::Whole).concerns().iter().map(titles));
        (found, crate::leases::longest_wait_ms(&scheduler::unpack(&cib, NOW).0))
    };
    assert_eq!(with(["wait=9000", "wait=9400", "wait=9000"]), (Vec::new(), Some(9400)));
    let expected = [
        "lease-blocked: no lease on n2: other nodes do not answer directly",
        "no-lease: no lease on n1, n3: the watchdog is untested",
    ];
    assert_eq!(with(["untested", "unanswered", "untested"]), (expected.map(str::to_owned).to_vec(), None));
}
