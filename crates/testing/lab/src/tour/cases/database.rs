// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of a site with a database on a shared disk, a replicated pair of databases, and an init script. No
//! acknowledged write may be lost.

use super::{Case, FENCING_TIMEOUT, power};
use crate::tour::testbed::{SETTLE_TIMEOUT, Testbed};
use crate::tour::workload::DATABASE;
use anyhow::{Context, Result, ensure};

/// The command that queries the replicated database, from any machine.
const ASK: &str =
    "psql --host=10.99.0.101 --port=5433 --username=postgres --no-align --tuples-only --command";

pub fn cases() -> Vec<Case> {
    let case = |name: &str, about: &str, run: fn(&mut Testbed) -> Result<()>| {
        let note = name.to_owned();
        let run = move |testbed: &mut Testbed| {
            let written = write(testbed, &note)?;
            run(testbed)?;
            testbed.settle()?;
            let node = testbed.owner()?;
            let read = testbed.run(&node, &format!("{ASK} 'select count(*) from notes'"))?;
            ensure!(read.trim() == written, "the database has {} notes, not {written}", read.trim());
            testbed.run(&node, "crm_resource --cleanup").map(|_| ())
        };
        Case::new(name, about, run).of(&DATABASE)
    };
    vec![
        case("database-power", "the machine with site and database loses its power", |testbed| {
            let node = testbed.owner()?;
            let was_first = testbed.read_trace()?.promoted("pair") == [node.as_str()];
            power::lose(testbed, &node)?;
            if was_first { rebuild(testbed, &node) } else { Ok(()) }
        }),
        case("database-kill", "the database on the shared disk is killed", |testbed| {
            let node = testbed.owner()?;
            kill(testbed, &node, "data", "/srv/data/single")
        }),
        case("database-web", "the site's systemd unit is killed", |testbed| {
            let node = testbed.owner()?;
            let before = testbed.read_trace()?.starts("web");
            testbed.run(&node, "systemctl kill --signal=KILL nginx")?;
            testbed
                .until("the resource is restarted", FENCING_TIMEOUT, |checker| checker.starts("web") > before)
        }),
        case("database-script", "the daemon of an init script is killed", |testbed| {
            let node = testbed.read_trace()?.runs("counter").first().map(|node| (*node).to_owned());
            let before = testbed.read_trace()?.starts("counter");
            testbed.run(&node.context("counter is not running")?, "kill -KILL $(cat /run/counter.pid)")?;
            testbed.until("the resource is restarted", FENCING_TIMEOUT, |checker| {
                checker.starts("counter") > before
            })
        }),
        case("database-move", "the site is moved to another machine", |testbed| {
            let node = testbed.owner()?;
            let target = testbed.other(&[&node])?;
            testbed.run(&node, &format!("crm resource move site {target}"))?;
            testbed.until("the site moves", FENCING_TIMEOUT, |checker| {
                checker.runs("address") == [target.as_str()]
            })?;
            testbed.run(&node, "crm resource clear site").map(|_| ())
        }),
        case("database-first-power", "the machine with the primary database loses its power", |testbed| {
            let node = first(testbed)?;
            power::lose(testbed, &node)?;
            rebuild(testbed, &node)
        }),
        case("database-first-kill", "the primary database is killed", |testbed| {
            let node = first(testbed)?;
            testbed.run(&node, "kill -KILL $(head -n 1 /var/lib/postgresql/pair/postmaster.pid)")?;
            rebuild(testbed, &node)
        }),
        case("database-second-kill", "the standby database is killed", |testbed| {
            let first = first(testbed)?;
            let second =
                testbed.read_trace()?.runs("pair").into_iter().find(|node| *node != first).map(str::to_owned);
            kill(
                testbed,
                &second.context("there is no standby database")?,
                "pair",
                "/var/lib/postgresql/pair",
            )
        }),
    ]
}

/// Kills a database, and waits until it has been restarted.
fn kill(testbed: &mut Testbed, node: &str, resource: &str, folder: &str) -> Result<()> {
    let before = testbed.read_trace()?.starts(resource);
    testbed.run(node, &format!("kill -KILL $(head -n 1 {folder}/postmaster.pid)"))?;
    testbed.until("the resource is restarted", FENCING_TIMEOUT, |checker| checker.starts(resource) > before)
}

/// Returns the node with the primary database.
fn first(testbed: &mut Testbed) -> Result<String> {
    let first = testbed.read_trace()?.promoted("pair").first().map(|node| (*node).to_owned());
    first.context("neither database is promoted")
}

/// Inserts a row into the replicated database, and returns the row count.
fn write(testbed: &Testbed, note: &str) -> Result<String> {
    let node = testbed.other(&[])?;
    // Wait for synchronous replication first.
    let state = format!("{ASK} 'select sync_state from pg_stat_replication'");
    testbed.until_run(&node, &state, |answer| answer.trim() == "sync")?;
    let note = format!("create table if not exists notes (note text); insert into notes values ('{note}')");
    testbed.run(&node, &format!("{ASK} \"{note}\""))?;
    Ok(testbed.run(&node, &format!("{ASK} 'select count(*) from notes'"))?.trim().to_owned())
}

/// Rebuilds the former primary as a standby. The agent leaves that to the administrator, because the node may have
/// unreplicated data.
fn rebuild(testbed: &mut Testbed, node: &str) -> Result<()> {
    testbed.until("the standby database is promoted", SETTLE_TIMEOUT, |checker| {
        checker.promoted("pair").iter().any(|first| *first != node)
    })?;
    testbed.until_run(node, &format!("{ASK} 'select 1'"), |answer| answer.trim() == "1")?;
    testbed.until_run(node, "crm_mon -1", |answer| answer.contains(node))?;
    testbed.run(
        node,
        "cd /var/lib/postgresql\n\
         rm -rf pair pair-state/PGSQL.lock\n\
         runuser -u postgres -- pg_basebackup --host=10.99.0.101 --port=5433 --pgdata=pair --checkpoint=fast --no-sync\n\
         crm_resource --cleanup --resource pairs",
    )
    .map(|_| ())
}
