// SPDX-License-Identifier: GPL-2.0-or-later
//! A journal of release e0b7388, without leases or fields for maintenance and agents. Its demo has written it: its failover, and
//! then a move, a restart, a drain, its end, and five seconds of maintenance.

use crate::line::{self, Line};
use crate::timeline::Timeline;
use crate::{Fact, Fencing};
use model::OffEvidence;

#[test]
fn a_released_journal_opens_whole() {
    let lines: Vec<Line<'_>> = include_str!("released.v1").lines().skip(1).filter_map(Line::parse).collect();
    assert_eq!(lines.iter().filter_map(Line::fact).count(), 90);
    let timeline = Timeline::new(lines);
    let causes: Vec<&str> = timeline.incidents.iter().map(|it| it.cause.as_str()).collect();
    let expected =
        "cluster-start node-lost node-joined move restart standby unstandby maintenance maintenance";
    assert_eq!(causes.join(" "), expected);
    let web = timeline.resources.iter().find(|lane| lane.name == "shop-web").unwrap();
    let it = web.availability(0..timeline.events.last().unwrap().at_ms(), &timeline.incidents);
    assert_eq!(
        (it.outages, it.down_ms / 100, it.planned_down_ms / 100, it.unknown_ms / 1000),
        (4, 98, 78, 5)
    );
}

/// An earlier release skips a further field, and finds the others where they were.
#[test]
fn evidence_is_a_further_field_of_a_released_fencing() {
    let text = include_str!("released.v1").lines().find(|line| line.contains("\tsucceeded\t")).unwrap();
    let released = Line::parse(text).unwrap();
    let Some(Fact::Fencing(old @ Fencing { evidence: None, .. })) = released.fact() else { panic!("{text}") };
    let write = |fencing| line::write_with_id(released.at_us, released.id, &Fact::Fencing(fencing));
    assert_eq!(write(old), text);
    let new = Fencing { evidence: Some(OffEvidence::LeaseExpired), ..old };
    assert_eq!(write(new), format!("{text}\tlease-expired"));
    assert_eq!(Line::parse(&write(new)).unwrap().fact(), Some(Fact::Fencing(new)));
}
