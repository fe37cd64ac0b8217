// SPDX-License-Identifier: GPL-2.0-or-later
//! The risks of a database, beyond the fitness of each standby.

use super::{Database, Placement};
use crate::failure::one_line;
use crate::health::Subject;
use crate::replicas::replicas;
use crate::replicated::Service;
use crate::risks::{Hazard, Risk};
use model::NodeName;
use replication::tuning::{Tuning, access_rules};
use replication::{Hosts, Names, Replicas, Report, State};
use std::collections::BTreeMap;

pub(super) fn of(service: &Service<'_>) -> Vec<Hazard> {
    let database = Database::read(service);
    let now = Placement::of(service.cluster, service.root);
    let mut found = Vec::from_iter(wrong_members(service, &database));
    found.extend(wrong_settings(service, &database));
    found.extend(member_errors(service, &database).chain(beside_primary(&database, &now)));
    found.extend(troubles(&database));
    found
}

fn wrong_members(service: &Service<'_>, database: &Database) -> Option<Hazard> {
    let cluster = service.cluster;
    let problem = match database.wanted.iter().find(|node| cluster.node_named(node).is_none()) {
        _ if database.wanted.is_empty() => format!("is not {}", Hosts::EXPECTED),
        Some(node) if !cluster.nodes.is_empty() => format!("has {node}, which is not a node"),
        _ => return None,
    };
    Some(service.hazard(Risk::WrongMembers, format!("the parameter members of {} {problem}", service.name)))
}

fn wrong_settings(service: &Service<'_>, database: &Database) -> Vec<Hazard> {
    let text = |name| service.parameter(name, None).unwrap_or_default();
    let replicas = Replicas::parse(&text("replicas"), &database.wanted);
    let problems = [
        ("settings", Tuning::parse(&text("settings")).err()),
        ("access", access_rules(&text("access")).err()),
        ("replicas", replicas.is_none().then(|| format!("is not {}", Replicas::EXPECTED))),
    ];
    let hazard = |(name, problem): (&str, Option<String>)| {
        let text = format!("the parameter {name} of {} {}", service.name, one_line(&problem?));
        Some(service.hazard(Risk::WrongSettings, text))
    };
    problems.into_iter().filter_map(hazard).collect()
}

/// Returns each text with the nodes whose reports have it, so that one cause gives one warning.
fn grouped(
    database: &Database,
    text: impl Fn(&Report) -> Option<String>,
) -> impl Iterator<Item = (String, String)> {
    let mut groups: BTreeMap<String, Names> = BTreeMap::new();
    for (node, text) in database.reports.iter().filter_map(|(node, report)| Some((node, text(report)?))) {
        groups.entry(one_line(&text)).or_default().insert(node.clone());
    }
    groups.into_iter().map(|(text, nodes)| (text, NodeName::list(&nodes)))
}

/// Finds what the members report of themselves beside their state.
fn troubles(database: &Database) -> Vec<Hazard> {
    let (name, mut found) = (&database.root, Vec::new());
    let mut add = |risk: Risk, title: String, detail: String| {
        found.push(risk.about(Subject::Resource(name.clone()), title).with_detail(detail));
    };
    let listed = |names: &[String]| (!names.is_empty()).then(|| names.join(", "));
    for (text, nodes) in grouped(database, |it| it.trouble.clone()) {
        add(Risk::MemberTrouble, format!("the agent of {name} has an error on {nodes}"), text);
    }
    for (text, nodes) in grouped(database, |it| {
        (it.is_paused && it.state == State::Streaming).then(|| replication::describe(it))
    }) {
        add(Risk::MemberTrouble, format!("{name} falls behind on {nodes}"), text);
    }
    for (names, nodes) in grouped(database, |it| listed(&it.drift)) {
        let detail =
            format!("{names}; give them the same values, best in the parameters settings and access");
        add(
            Risk::Drift,
            format!("the configuration of {name} on {nodes} differs from the primary's"),
            detail,
        );
    }
    for (names, nodes) in grouped(database, |it| listed(&it.pending_restart)) {
        let detail = format!("{names}; run 'systole restart {name} --rolling'");
        add(Risk::PendingRestart, format!("settings of {name} wait for a restart on {nodes}"), detail);
    }
    for (names, nodes) in grouped(database, |it| listed(&it.heavy_slots)) {
        let detail = format!(
            "{names}; let their clients catch up, or remove unused ones with pg_drop_replication_slot()"
        );
        add(Risk::IdleSlot, format!("replication slots of {name} keep much WAL on {nodes}"), detail);
    }
    for (_, nodes) in grouped(database, |it| it.keeps_too_much.then(String::new)) {
        let detail = "it may have the only copy of a commit; look at it, and remove it yourself".to_owned();
        add(Risk::KeptData, format!("the folder kept of {name} exceeds its limit on {nodes}"), detail);
    }
    found
}

/// One wrong password or rule fails many connections alike.
fn unreachable(database: &Database) -> Option<Hazard> {
    let failures = || {
        database
            .reports
            .iter()
            .flat_map(|(node, it)| it.unreachable.iter().map(move |(other, error)| (node, other, error)))
    };
    let (_, _, error) = failures().next()?;
    let (from, to): (Names, Names) = failures().map(|(node, other, _)| (node.clone(), other.clone())).unzip();
    let (name, from, to) = (&database.root, NodeName::list(&from), NodeName::list(&to));
    let title = match from == to {
        true => format!("{name} cannot replicate between {from}"),
        false => format!("{name} on {from} cannot replicate from {to}"),
    };
    Some(Risk::UnfitReplica.about(Subject::Resource(name.clone()), title).with_detail(one_line(error)))
}

/// Leaves out the errors that are part of the objection to a standby.
fn member_errors<'a>(service: &'a Service<'_>, database: &'a Database) -> impl Iterator<Item = Hazard> + 'a {
    let (cluster, root) = (service.cluster, service.root);
    replicas(cluster, cluster.root_of(service.id)).into_iter().filter_map(move |replica| {
        let node = &cluster.node(replica.node).name;
        let report = database.reports.get(node)?;
        let serves = replica.is_promoted || report.state == State::Streaming;
        let error = report.error.as_ref().filter(|_| serves || replica.fitness.objection().is_none())?;
        let title = format!("the agent of {root} cannot manage the server on {node}");
        let hazard = Risk::MemberError.about(Subject::Resource(root.to_owned()), title);
        Some(hazard.on([node.clone()]).with_detail(one_line(error)))
    })
}

fn beside_primary(database: &Database, now: &Placement) -> Vec<Hazard> {
    let name = &database.root;
    let hazard = |risk: Risk, title: String, detail: String| {
        risk.about(Subject::Resource(name.clone()), title).with_detail(one_line(&detail))
    };
    let mut found = Vec::new();
    let Some(node) = &now.promoted else { return found };
    if database.primary().is_none_or(|(reported, _)| reported != node) {
        let title = format!("the agent of {name} has not confirmed the primary on {node}");
        found.push(hazard(
            Risk::UnfitReplica,
            title,
            database.objection(node).unwrap_or_else(|| "it has not reported yet".into()),
        ));
        return found;
    }
    let waiting = database.missing_for_commits(&now.running);
    found.extend(
        waiting.map(|why| hazard(Risk::CommitsWait, format!("the commits of {name} cannot complete"), why)),
    );
    for (node, report) in &database.reports {
        if !report.idle_slots.is_empty() {
            let title = format!("the standby of {name} on {node} has slots that keep its WAL for ever");
            let detail = format!(
                "{}; remove them there with pg_drop_replication_slot()",
                report.idle_slots.join(", ")
            );
            found.push(hazard(Risk::IdleSlot, title, detail));
        }
        if let Some(error) = &report.archive_error {
            let title = format!("the WAL of {name} on {node} does not reach the archive");
            found.push(hazard(Risk::Unarchived, title, error.clone()));
        }
        if report.has_unarchived {
            let detail = format!(
                "{node} has files in kept/unarchived; archive that WAL or take a new base backup, and remove them"
            );
            found.push(hazard(Risk::Unarchived, format!("the archive of {name} may have a gap"), detail));
        }
    }
    found.extend(unreachable(database));
    if database.has_one_copy() {
        let others = NodeName::list(database.wanted.iter().filter(|other| *other != node));
        let detail = format!("only {node} stores new commits, until {others} runs it and has caught up");
        found.push(hazard(Risk::MembersChanging, format!("{name} has only one copy"), detail));
    } else if let Some(members) =
        database.members().filter(|it| !database.wanted.is_empty() && it.names != database.wanted)
    {
        let detail = match &database.wanted - &members.names {
            joiners if !joiners.is_empty() => {
                format!("{} must run it and catch up, while most members stream", NodeName::list(&joiners))
            }
            _ if !database.wanted.contains(node) => {
                format!("{node} can leave only after the promoted role has moved")
            }
            _ => "a member leaves only while most of the others stream".to_owned(),
        };
        found.push(hazard(
            Risk::MembersChanging,
            format!("the members of {name} are {} so far", NodeName::list(&members.names)),
            detail,
        ));
    }
    if let Some(setting) = database.unsafe_setting() {
        let detail = format!("it has {setting}; turn that setting on");
        found.push(hazard(Risk::Asynchronous, format!("a failover of {name} can lose commits"), detail));
    }
    let lost = database.slots_missing_on(now.running.iter());
    if !lost.is_empty() {
        let title = format!("a failover of {name} would lose replication slots");
        found.push(hazard(Risk::LogicalSlot, title, lost.join(", ")));
    }
    found
}

#[cfg(test)]
mod tests {
    use crate::health::health;
    use crate::tests::database::{NOW, native};
    use crate::verdict::{Kind, Sight, Verdict};
    use replication::{Proof, Report, State};

    /// Returns the concerns after a change to the reports of n1 to n3; `None` is a node that has stopped the resource.
    fn after(change: impl FnOnce(&mut [Option<Report>; 3])) -> Vec<(Kind, String)> {
        concerns(&native(change))
    }

    fn concerns(cib: &xml::Element) -> Vec<(Kind, String)> {
        let cluster = scheduler::unpack(cib, NOW).0;
        let verdict = Verdict::of(&cluster, &health(&cluster, &[]), Sight::Whole, &Default::default());
        let of_database = verdict.concerns().iter().filter(|it| it.kind != Kind::Incomplete);
        of_database.map(|it| (it.kind, it.to_string())).collect()
    }

    fn primary(reports: &mut [Option<Report>; 3]) -> &mut replication::Primary {
        let Some(Report { state: State::Primary(primary), .. }) = &mut reports[0] else { panic!() };
        primary
    }

    /// Like [`after`], for a pair of n1 and n2.
    fn of_pair(change: impl FnOnce(&mut [Option<Report>; 3])) -> Vec<(Kind, String)> {
        let cib = native(|reports| {
            reports[2] = None;
            for report in reports.iter_mut().flatten() {
                let members = report.members.as_mut().unwrap();
                (members.is_pair, report.proof) = (members.names.remove(&"n3".into()), Proof::Present);
            }
            change(reports);
        });
        concerns(&xml::parse(&cib.to_string().replace("n1,n2,n3", "n1,n2")).unwrap())
    }

    #[test]
    fn the_standby_of_a_pair_is_a_successor_only_with_its_mandate() {
        assert_eq!(of_pair(|_| {}), []);
        let found = of_pair(|reports| reports[1].as_mut().unwrap().proof = Proof::Earlier);
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.0)), [Kind::NoSuccessor]);
    }

    #[test]
    fn a_primary_that_is_alone_or_cannot_be_says_so() {
        let found = of_pair(|reports| {
            let members = reports[0].as_mut().unwrap().members.as_mut().unwrap();
            (members.names, members.is_pair) = (["n1".into()].into(), false);
            reports[1] = None;
        });
        let text = "c has only one copy: only n1 stores new commits, until n2 runs it and has caught up";
        assert_eq!(found, [(Kind::Members, text.to_owned())]);
        let found = of_pair(|reports| {
            (reports[0].as_mut().unwrap().ailment, reports[1]) =
                (Some(replication::Ailment::Unconfirmed), None);
        });
        assert!(found[0].0 == Kind::CommitsWait && found[0].1.contains("n2 confirms none"), "{found:?}");
    }

    #[test]
    fn one_standby_is_no_successor() {
        assert_eq!(after(|_| {}), []);
        let [(Kind::NoSuccessor, text)] = &after(|reports| reports[2] = None)[..] else { panic!() };
        assert!(
            text.ends_with("the vote of n1 (it would be down) or n3 (it does not run the resource)"),
            "{text}"
        );
    }

    /// The summaries of a switchover arrive in any order, and a veto would cancel it.
    #[test]
    fn an_outdated_summary_does_not_overrule_a_score() {
        let found = after(|reports| reports[1].as_mut().unwrap().state = State::Waiting);
        assert_eq!(found, []);
    }

    #[test]
    fn commits_wait_if_the_last_standby_has_stalled() {
        let found = after(|reports| {
            reports[2] = None;
            primary(reports).followers.get_mut(&"n2".into()).unwrap().is_stalled = true;
        });
        assert_eq!(
            Vec::from_iter(found.iter().map(|it| it.0)),
            [Kind::CommitsWait, Kind::NoSuccessor, Kind::Replica]
        );
        assert_eq!(found[2].1, "c cannot be promoted on n2: its replication has stalled");
    }

    #[test]
    fn the_primary_counts_its_own_members() {
        let found = after(|reports| {
            let members = reports[1].as_mut().unwrap().members.as_mut().unwrap();
            (members.version, members.names) = (9, ["n4".into()].into());
        });
        // The commits complete. Only the next election would go by the newer set.
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.0)), [Kind::NoSuccessor]);
    }

    #[test]
    fn a_blocked_election_names_the_missing_votes() {
        let found = after(|reports| {
            (reports[0], reports[1].as_mut().unwrap().state) = (None, State::Waiting);
            reports[2] = Some(Report { state: State::Empty, ..Report::default() });
        });
        let reason = "an election needs the vote of n1 (it does not run the resource) or n3 (its data folder is empty)";
        assert!(found[0].0 == Kind::Unpromoted && found[0].1.ends_with(reason), "{found:?}");
    }

    #[test]
    fn explain_names_the_missing_votes_too() {
        let cib = native(|reports| {
            (reports[0], reports[2]) = (None, None);
            reports[1].as_mut().unwrap().state = State::Waiting;
        });
        let cib = xml::parse(&cib.to_string().replace("\"900\"", "\"-1\"")).unwrap();
        let cluster = scheduler::unpack_with_reasons(&cib, NOW).0;
        let schedule = scheduler::plan(&cluster, &scheduler::Options::default());
        let clone = cluster.resource_named("c").unwrap();
        let notes = crate::explain::explain(&cluster, &schedule, clone, &Default::default()).notes;
        assert!(notes.iter().any(|note| note.contains("an election needs the vote of n1")), "{notes:?}");
    }

    #[test]
    fn an_error_of_any_member_is_shown_once() {
        let states: [fn(&mut [Option<Report>; 3]); 3] = [
            |_| {},
            |reports| reports[1].as_mut().unwrap().state = State::Waiting,
            |reports| reports[0].as_mut().unwrap().state = State::Waiting,
        ];
        for change in states {
            let found = after(|reports| {
                change(reports);
                reports[1].as_mut().unwrap().error = Some("record:ENOSPC".to_owned());
            });
            let shown =
                found.iter().filter(|(kind, text)| *kind == Kind::Replica && text.ends_with("record:ENOSPC"));
            assert_eq!(shown.count(), 1, "{found:?}");
        }
    }

    #[test]
    fn a_failing_archive_and_a_gap_are_warnings() {
        let found = after(|reports| {
            reports[0].as_mut().unwrap().archive_error = Some("fails".to_owned());
            reports[1].as_mut().unwrap().has_unarchived = true;
        });
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.0)), [Kind::Unarchived; 2]);
        assert_eq!(Kind::Unarchived.level(), crate::verdict::Level::Warning);
    }

    #[test]
    fn one_cause_gives_one_concern() {
        let found = after(|reports| {
            for (report, own) in reports.iter_mut().flatten().zip(["n1", "n2", "n3"]) {
                let others = ["n1", "n2", "n3"].into_iter().filter(|node| *node != own);
                report.unreachable = others.map(|node| (node.into(), "28P01".to_owned())).collect();
                (report.trouble, report.pending_restart) =
                    (Some("53400".to_owned()), vec!["port".to_owned()]);
            }
            reports[1].as_mut().unwrap().drift = vec!["work_mem".to_owned()];
            reports[2].as_mut().unwrap().keeps_too_much = true;
        });
        assert_eq!(
            Vec::from_iter(found.iter().map(|it| it.0)),
            [Kind::Replica, Kind::Replica, Kind::Drift, Kind::KeptData, Kind::PendingRestart],
            "{found:?}"
        );
        assert!(found[2].1.contains("on n2 differs from the primary's: work_mem"), "{found:?}");
    }

    #[test]
    fn an_ailing_primary_is_named_and_its_standbys_are_not_blamed() {
        let found = after(|reports| {
            reports[0].as_mut().unwrap().ailment = Some(replication::Ailment::DiskHangs("/srv".to_owned()));
            primary(reports).followers.values_mut().for_each(|it| it.is_stalled = true);
        });
        let [(Kind::CommitsWait, text)] = &found[..] else { panic!("{found:?}") };
        assert!(text.ends_with("on n1, the disk of /srv completes no write"), "{text}");
    }

    #[test]
    fn what_a_failover_would_lose_is_a_warning() {
        let found = after(|reports| {
            reports.iter_mut().flatten().for_each(|report| report.logical_slots = vec!["copied".to_owned()]);
            reports[0].as_mut().unwrap().logical_slots.push("feed".to_owned());
            reports[1].as_mut().unwrap().idle_slots.push("old".to_owned());
            reports[2].as_mut().unwrap().unsafe_setting = Some("fsync=off".to_owned());
        });
        assert_eq!(
            Vec::from_iter(found.iter().map(|it| it.0)),
            [Kind::Asynchronous, Kind::LogicalSlot, Kind::IdleSlot]
        );
        assert!(found[1].1.ends_with("slots: feed"), "{found:?}");
    }
}
