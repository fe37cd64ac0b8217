// SPDX-License-Identifier: GPL-2.0-or-later
//! The everyday commands: each waits, says how it has ended, and changes nothing when it is repeated.

use super::{Site, thing};
use anyhow::{Result, ensure};

fn resources() -> String {
    let promotable =
        "<meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/></meta_attributes>";
    let monitored = "<primitive id='web' class='ocf' provider='test' type='thing'>\
                     <operations><op id='web-monitor' name='monitor' interval='1s'/></operations></primitive>";
    format!(
        "{monitored}<group id='pair'>{}{}</group><clone id='db-clone'>{promotable}{}</clone>",
        thing("a"),
        thing("b"),
        thing("db")
    )
}

#[test]
fn services_are_stopped_started_and_repaired() {
    Site::test(
        &resources(),
        &[
            status_says_what_runs_where,
            a_stop_and_a_start_wait_for_their_effect,
            a_clean_up_lifts_a_ban,
            maintenance_leaves_a_service_alone,
            a_node_that_is_heard_is_not_off,
            a_deleted_group_is_stopped_in_its_order,
            a_node_that_has_left_a_service_behind_is_confirmed_off,
            a_minority_begins_no_maintenance,
        ],
    );
}

fn json(site: &Site, code: i32, line: &str) -> Result<serde_json::Value> {
    Ok(serde_json::from_str(&site.exits(code, &format!("{line} --json"))?)?)
}

fn status_says_what_runs_where(site: &Site) -> Result<()> {
    site.ok("systole move web n1 && systole move pair n2 && systole move db n3")?;
    let text = site.ok("systole status")?;
    ensure!(text.contains("\nweb: n1\npair: n2\ndb-clone: n1, n2, n3 (promoted)\n"), "{text}");
    let text = site.ok("systole status b")?;
    ensure!(text.ends_with("\npair: n2\n  a: n2\n  b: n2\n") && !text.contains("web"), "{text}");
    let text = site.ok("systole status n1")?;
    ensure!(
        text.contains("node n1 is online\n") && text.contains("\nweb: n1") && !text.contains("pair"),
        "{text}"
    );
    site.prints(3, "systole status wbe", "did you mean web?")?;
    let service = &json(site, 0, "systole status web")?["health"]["service"][0];
    ensure!(service["id"] == "web" && service["node"][0]["name"] == "n1", "{service}");
    site.prints(0, "systole node list | grep '^n2  *online '", "pair, db-clone")?;
    site.calls().map(drop)
}

fn a_stop_and_a_start_wait_for_their_effect(site: &Site) -> Result<()> {
    site.prints(107, "systole stop a", "this also interrupts b")?;
    site.prints(0, "systole stop pair --dry-run", "STOP")?;
    site.expect_calls("")?;
    // The calls are read at once, without waiting for the cluster.
    site.prints(0, "systole stop pair && cat calls", "Done\nstop b n2\nstop a n2\n")?;
    site.prints(0, "systole stop pair", "Nothing to do")?;
    site.prints(1, "systole status pair", "pair: disabled")?;
    site.prints(113, "systole start b", "b is part of pair, which is stopped")?;
    site.ok("systole stop db")?;
    site.calls()?;
    site.prints(0, "systole start pair db && grep promote calls", "Done\npromote db")?;
    ensure!(json(site, 0, "systole start pair")?["operation"]["result"] == "unchanged");
    site.prints(105, "systole stop wbe", "did you mean web?")?;
    site.calls().map(drop)
}

fn a_deleted_group_is_stopped_in_its_order(site: &Site) -> Result<()> {
    site.ok("systole move pair n2 && systole config backup > whole.xml")?;
    site.ok("sed '/<group id=\"pair\"/,/<\\/group>/d' whole.xml > less.xml")?;
    site.calls()?;
    site.prints(0, "systole config apply less.xml --yes", "Waiting for pair to stop")?;
    site.expect_calls("stop b n2, stop a n2")?;
    site.prints(3, "systole status pair", "there is no service").map(drop)
}

fn a_clean_up_lifts_a_ban(site: &Site) -> Result<()> {
    site.prints(0, "systole cleanup", "Nothing to do")?;
    site.ok("systole stop web && touch fail.web.start.n1 fail.web.start.n2 fail.web.start.n3")?;
    site.prints(1, "systole start web", "web has failed on n")?;
    site.calls()?;
    site.prints(2, "systole status", "systole cleanup web --node n")?;
    // The cause is still there.
    site.prints(1, "systole cleanup web", "web has failed on n")?;
    site.calls()?;
    site.prints(0, "rm fail.*; systole cleanup web --node n3", "web runs on n3")?;
    site.ok("systole cleanup && systole status")?;
    site.calls()?;
    site.prints(0, "systole cleanup pair --refresh", "pair runs on")?;
    site.expect_calls("")
}

fn maintenance_leaves_a_service_alone(site: &Site) -> Result<()> {
    for name in ["", "n3", "web"] {
        site.prints(0, &format!("systole maintenance on {name}"), "has begun")?;
        site.prints(0, &format!("systole maintenance on {name}"), "Nothing to do")?;
        site.prints(113, "systole stop web", "web is in maintenance")?;
        site.prints(0, &format!("systole maintenance off {name}"), "has ended")?;
        site.ok("systole status")?;
        site.expect_calls("")?;
    }
    // A move by hand, of which a probe tells the cluster.
    site.ok("systole maintenance on && systole maintenance on pair")?;
    let state = |node| site.town.cluster.layout().node(node).join("run/thing.web");
    std::fs::rename(state("n3"), state("n1"))?;
    site.prints(0, "systole cleanup web --refresh", "web runs on n1")?;
    std::fs::rename(state("n1"), state("n2"))?;
    site.prints(0, "systole maintenance off", "still in maintenance: pair")?;
    ensure!(site.node_of("web")? == "n2");
    site.ok("systole maintenance off pair && systole status")?;
    site.expect_calls("")
}

fn a_node_that_is_heard_is_not_off(site: &Site) -> Result<()> {
    site.prints(113, "systole node confirm-off n2 --yes", "n2 is not off")?;
    site.prints(64, "systole node off n2", "(available: list, drain, undrain, restart, confirm-off)")
}

fn a_node_that_has_left_a_service_behind_is_confirmed_off(site: &Site) -> Result<()> {
    site.ok("systole move web n3 && systole maintenance on web")?;
    site.town.cluster.stop("n3")?;
    site.town.cluster.settle(super::TIMEOUT)?;
    site.prints(0, "systole node confirm-off n3 --yes", "n3 counts as fenced")?;
    site.prints(0, "systole node confirm-off n3 --yes", "Nothing to do")
}

fn a_minority_begins_no_maintenance(site: &Site) -> Result<()> {
    site.town.cluster.stop("n2")?;
    site.ok("timeout 60 sh -c 'while cibadmin -Q | grep -q have-quorum=.1; do sleep 0.2; done'")?;
    site.prints(113, "systole maintenance on", "no quorum")
}
