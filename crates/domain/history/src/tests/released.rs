// SPDX-License-Identifier: GPL-2.0-or-later
//! A journal of release e0b7388, without leases or fields for maintenance and agents. Its demo has written it: its failover, and
//! then a move, a restart, a drain, its end, and five seconds of maintenance.

use crate::line::Line;
use crate::timeline::Timeline;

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
