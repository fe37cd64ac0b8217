// SPDX-License-Identifier: GPL-2.0-or-later
//! The scenarios: a name and steps. Each ends with the step `whole`.

/// PAF loses rows in these, so they also run with it as controls.
pub(super) const LOSSES: [(&str, &str); 4] = [
    ("loss/stale-standby", "stall B; writes; standby A; crash P; mend B; awaits P A; online A; writes"),
    ("loss/old-primary", "crash P; failover; crash N O; boot P O; writes"),
    ("loss/same-position", "stall B; writes; alarm; crash P A B; boot A B; writes"),
    ("loss/any-receiver", "receiver; writes; stall A B; blocked; crash P; mend A B; failover"),
];

const OTHERS: &[(&str, &str)] = &[
    ("stall/one", "stall B; writes; alarm; refuses-move B; refuses-drain A"),
    ("stall/both", "stall A B; blocked; alarm; mend A; writes"),
    ("stall/kill", "stall B; writes; kill P; writes"),
    ("stall/power", "stall A; writes; crash P; mend A; failover"),
    ("stall/cable", "stall B; writes; cut P; mend B; failover"),
    ("stall/in-turn", "stall B; writes; stall A; mend B; writes; crash P; mend A; failover"),
    ("double/kills", "stall B; writes; kill P A; mend B; writes"),
    ("double/all-killed", "kill P A B; writes"),
    ("double/standby-lost", "crash A; fenced A; writes; kill P; writes"),
    ("double/standby-late", "crash B; fenced B; writes; crash P; boot B; failover"),
    ("double/successor-lost", "crash P; failover; crash N; boot P; writes"),
    ("double/paused", "pause A; stall B; churn P; writes; crash P; mend B; failover"),
    ("double/backlog", "pause A; stall B; churn P; writes; crash P A; mend B; boot A; failover"),
    ("double/emptied", "stall B; writes; standby A; empty A; crash P; mend B; online A; awaits P"),
    ("double/new-disk", "stall B; writes; standby A; replace A; crash P; mend B; online A; awaits P"),
    ("frozen/primary", "freeze P; blocked; writes"),
    ("frozen/standby", "freeze A; writes; alarm; crash P; failover"),
    ("full/primary", "fill P; churn P; writes"),
    ("full/standby", "fill A; churn P; writes; alarm"),
    ("return/before", "crash P; boot P; writes"),
    ("return/election", "close election; crash P; reached; boot P; open; writes"),
    ("return/promotion", "close promotion; crash P; reached; boot P; open; writes"),
    ("return/after", "crash P; failover"),
    ("return/diverged", "stall A B; blocked; crash P; mend A B; failover; whole; rewound P"),
    ("return/diverged-voter", "stall A B; blocked; crash P; mend A B; failover; crash N O; boot P O; writes"),
    ("return/expired-wal", "standby A; churn P; writes; expire-wal P; whole; copied A"),
    ("return/deleted-wal", "standby A; churn P; writes; delete-wal P; whole; copied A"),
    ("return/emptied", "standby A; empty A; whole; copied A"),
    ("return/new-disk", "standby A; replace A; whole; copied A"),
    ("interrupted/candidate", "close election; crash P; reached; crash N; open; boot P; writes"),
    ("interrupted/voter", "close election; crash P; reached; crash O; open; boot P; writes"),
    ("interrupted/promotion", "close promotion; crash P; reached; crash N; open; boot P; writes"),
    (
        "interrupted/promotions",
        "close promotion; crash P; reached; crash N; boot P; reached; crash N; open; boot F; writes",
    ),
    (
        "interrupted/rewind",
        "stall A B; blocked; crash P; mend A B; failover; close rewind; boot P; reached; crash P; open; whole; copied P",
    ),
    ("interrupted/copy", "standby A; empty A; close copy; online A; reached; crash A; open; whole; copied A"),
    (
        "interrupted/source",
        "standby A; empty A; close copy; online A; reached; crash P; open; awaits P; whole; copied A",
    ),
    ("switchover/load", "load; writes; move A"),
    ("switchover/bystander", "load; stall B; churn P; writes; move A"),
    ("switchover/archiver", "close archive; load; reached; move A"),
    ("switchover/receiver", "receiver; writes; move A"),
    ("cluster/dc-primary", "dc P; crash P; failover"),
    ("cluster/dc-standby", "dc A; crash A; fenced A; writes; undisturbed"),
    ("cluster/dc-election", "dc A; close election; kill P; reached; crash A; open; writes"),
    ("cluster/restored", "backup; crash P; failover; whole; restore; writes"),
    ("cluster/restored-cold", "backup; crash P; failover; restore; writes; crash N O; boot P O; writes"),
    ("cluster/maintenance", "maintenance; restart-pacemaker P A; writes; whole; undisturbed"),
    ("cluster/maintenance-kill", "maintenance; kill P; blocked"),
];

/// These need the native agent.
const NATIVE: [(&str, &str); 7] = [
    ("worker/all", "kill-worker P A B; writes; whole; undisturbed; crash P; failover"),
    ("worker/frozen-primary", "kill-worker P; freeze P; blocked; writes"),
    ("worker/voter", "kill-worker A; crash P; failover"),
    ("worker/election", "close election; crash P; reached; kill-worker N O; open; writes"),
    ("admin/members", "add X; whole; undisturbed; move X; whole; remove A; whole; kill P; writes"),
    (
        "admin/accept-loss",
        "stall B; writes; standby A; crash P; mend B; awaits P A; force B; writes; whole; set-aside",
    ),
    ("admin/adopt", "adopt; whole; undisturbed; crash P; failover"),
];

/// For virtual machines, whose unsynced writes are lost with their power.
pub(super) const UNSYNCED: [(&str, &str); 3] = [
    ("blackout", "stall B; writes; crash P A B; boot A B; writes"),
    ("old-primary", "crash P; failover; crash N O; boot P O; writes"),
    ("promotion", "close promotion; crash P; reached; crash P A B; open; boot P O; writes"),
];

/// A blackout, after which two nodes boot in turn and must serve, or all three boot at once.
fn cold_starts() -> Vec<(String, String)> {
    let mut all = Vec::new();
    for (time, before, roles) in [
        ("before", "stall B; writes; crash P A B", ["P", "A", "B"]),
        ("after", "crash P; failover; crash N O", ["P", "N", "O"]),
    ] {
        let mut add = |name: &str, boots: String| {
            all.push((format!("cold/{time}-{}", name.to_lowercase()), format!("{before}; {boots}; writes")));
        };
        for (first, second) in roles.iter().flat_map(|first| roles.map(|second| (*first, second))) {
            if first != second {
                add(&format!("{first}{second}"), format!("boot {first}; boot {second}"));
            }
        }
        add("all", format!("boot {}", roles.join(" ")));
    }
    all
}

/// Returns the scenarios that any agent can run, and with `is_native` the others too.
pub(super) fn all(is_native: bool) -> Vec<(String, String)> {
    let listed = LOSSES.iter().chain(OTHERS).chain(NATIVE.iter().filter(|_| is_native));
    listed.map(|(name, steps)| ((*name).to_owned(), (*steps).to_owned())).chain(cold_starts()).collect()
}

#[cfg(test)]
mod tests {
    use super::super::step::parse;
    use super::*;

    #[test]
    fn all_scenarios_parse() {
        let all = all(true);
        for steps in all.iter().map(|(_, steps)| steps.as_str()).chain(UNSYNCED.map(|(_, steps)| steps)) {
            parse(steps).unwrap();
        }
        assert_eq!(all.iter().filter(|(name, _)| name.starts_with("cold/")).count(), 14);
    }
}
