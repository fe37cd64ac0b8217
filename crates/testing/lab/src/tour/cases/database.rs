// SPDX-License-Identifier: GPL-2.0-or-later
//! Failures of a site with a database on a shared disk, a replicated pair of databases, and an init script. No
//! acknowledged write may be lost.

use super::{Case, FENCED, power};
use crate::tour::scene::DATABASE;
use crate::tour::stage::{REST_LIMIT, Stage};
use anyhow::{Context, Result, ensure};

/// The command that queries the replicated database, from any machine.
const ASK: &str =
    "psql --host=10.99.0.101 --port=5433 --username=postgres --no-align --tuples-only --command";

pub fn cases() -> Vec<Case> {
    let case = |name: &str, about: &str, run: fn(&mut Stage) -> Result<()>| {
        let note = name.to_owned();
        let run = move |stage: &mut Stage| {
            let written = write(stage, &note)?;
            run(stage)?;
            stage.come_to_rest()?;
            let node = stage.owner()?;
            let read = stage.run(&node, &format!("{ASK} 'select count(*) from notes'"))?;
            ensure!(read.trim() == written, "the database has {} notes, not {written}", read.trim());
            stage.run(&node, "crm_resource --cleanup").map(|_| ())
        };
        Case::new(name, about, run).of(&DATABASE)
    };
    vec![
        case("database-power", "the machine with site and database loses its power", |stage| {
            let node = stage.owner()?;
            let was_first = stage.look()?.promoted("pair") == [node.as_str()];
            power::lose(stage, &node)?;
            if was_first { rebuild(stage, &node) } else { Ok(()) }
        }),
        case("database-kill", "the database on the shared disk is killed", |stage| {
            let node = stage.owner()?;
            kill(stage, &node, "data", "/srv/data/single")
        }),
        case("database-web", "the site's systemd unit is killed", |stage| {
            let node = stage.owner()?;
            let before = stage.look()?.starts("web");
            stage.run(&node, "systemctl kill --signal=KILL nginx")?;
            stage.until("the resource is restarted", FENCED, |checker| checker.starts("web") > before)
        }),
        case("database-script", "the daemon of an init script is killed", |stage| {
            let node = stage.look()?.runs("counter").first().map(|node| (*node).to_owned());
            let before = stage.look()?.starts("counter");
            stage.run(&node.context("counter is not running")?, "kill -KILL $(cat /run/counter.pid)")?;
            stage.until("the resource is restarted", FENCED, |checker| checker.starts("counter") > before)
        }),
        case("database-move", "the site is moved to another machine", |stage| {
            let node = stage.owner()?;
            let target = stage.other(&[&node])?;
            stage.run(&node, &format!("crm resource move site {target}"))?;
            stage.until("the site moves", FENCED, |checker| checker.runs("address") == [target.as_str()])?;
            stage.run(&node, "crm resource clear site").map(|_| ())
        }),
        case("database-first-power", "the machine with the primary database loses its power", |stage| {
            let node = first(stage)?;
            power::lose(stage, &node)?;
            rebuild(stage, &node)
        }),
        case("database-first-kill", "the primary database is killed", |stage| {
            let node = first(stage)?;
            stage.run(&node, "kill -KILL $(head -n 1 /var/lib/postgresql/pair/postmaster.pid)")?;
            rebuild(stage, &node)
        }),
        case("database-second-kill", "the standby database is killed", |stage| {
            let first = first(stage)?;
            let second =
                stage.look()?.runs("pair").into_iter().find(|node| *node != first).map(str::to_owned);
            kill(stage, &second.context("there is no standby database")?, "pair", "/var/lib/postgresql/pair")
        }),
    ]
}

/// Kills a database, and waits until it has been restarted.
fn kill(stage: &mut Stage, node: &str, resource: &str, folder: &str) -> Result<()> {
    let before = stage.look()?.starts(resource);
    stage.run(node, &format!("kill -KILL $(head -n 1 {folder}/postmaster.pid)"))?;
    stage.until("the resource is restarted", FENCED, |checker| checker.starts(resource) > before)
}

/// Returns the node with the primary database.
fn first(stage: &mut Stage) -> Result<String> {
    let first = stage.look()?.promoted("pair").first().map(|node| (*node).to_owned());
    first.context("neither database is promoted")
}

/// Inserts a row into the replicated database, and returns the row count.
fn write(stage: &Stage, note: &str) -> Result<String> {
    let node = stage.other(&[])?;
    // Wait for synchronous replication first.
    let state = format!("{ASK} 'select sync_state from pg_stat_replication'");
    stage.until_run(&node, &state, |answer| answer.trim() == "sync")?;
    let note = format!("create table if not exists notes (note text); insert into notes values ('{note}')");
    stage.run(&node, &format!("{ASK} \"{note}\""))?;
    Ok(stage.run(&node, &format!("{ASK} 'select count(*) from notes'"))?.trim().to_owned())
}

/// Rebuilds the former primary as a standby. The agent leaves that to the administrator, because the node may have
/// unreplicated data.
fn rebuild(stage: &mut Stage, node: &str) -> Result<()> {
    stage.until("the standby database is promoted", REST_LIMIT, |checker| {
        checker.promoted("pair").iter().any(|first| *first != node)
    })?;
    stage.until_run(node, &format!("{ASK} 'select 1'"), |answer| answer.trim() == "1")?;
    stage.until_run(node, "crm_mon -1", |answer| answer.contains(node))?;
    stage.run(
        node,
        "cd /var/lib/postgresql\n\
         rm -rf pair pair-state/PGSQL.lock\n\
         runuser -u postgres -- pg_basebackup --host=10.99.0.101 --port=5433 --pgdata=pair --checkpoint=fast --no-sync\n\
         crm_resource --cleanup --resource pairs",
    )
    .map(|_| ())
}
