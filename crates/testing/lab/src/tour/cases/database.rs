// SPDX-License-Identifier: GPL-2.0-or-later
//! A site with its database on a shared disk, a replicated pair of databases, and a script: what runs them fails, and nothing that
//! a client was told to be written is lost.

use super::{Case, FENCED, power};
use crate::tour::scene::DATABASE;
use crate::tour::stage::{REST_LIMIT, Stage};
use anyhow::{Context, Result, ensure};

/// What asks the replicated database, from any machine.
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
            stage.until("it is started again", FENCED, |judge| judge.starts("web") > before)
        }),
        case("database-script", "what an init script has started is killed", |stage| {
            let node = stage.look()?.runs("counter").first().map(|node| (*node).to_owned());
            let before = stage.look()?.starts("counter");
            stage.run(&node.context("nobody runs it")?, "kill -KILL $(cat /run/counter.pid)")?;
            stage.until("it is started again", FENCED, |judge| judge.starts("counter") > before)
        }),
        case("database-move", "the site is moved to another machine", |stage| {
            let node = stage.owner()?;
            let target = stage.other(&[&node])?;
            stage.run(&node, &format!("crm resource move site {target}"))?;
            stage.until("it is there", FENCED, |judge| judge.runs("address") == [target.as_str()])?;
            stage.run(&node, "crm resource clear site").map(|_| ())
        }),
        case(
            "database-first-power",
            "the machine with the first of two databases loses its power",
            |stage| {
                let node = first(stage)?;
                power::lose(stage, &node)?;
                rebuild(stage, &node)
            },
        ),
        case("database-first-kill", "the first of two databases is killed", |stage| {
            let node = first(stage)?;
            stage.run(&node, "kill -KILL $(head -n 1 /var/lib/postgresql/pair/postmaster.pid)")?;
            rebuild(stage, &node)
        }),
        case("database-second-kill", "the second of two databases is killed", |stage| {
            let first = first(stage)?;
            let second =
                stage.look()?.runs("pair").into_iter().find(|node| *node != first).map(str::to_owned);
            kill(stage, &second.context("there is no second one")?, "pair", "/var/lib/postgresql/pair")
        }),
    ]
}

/// Kills a database and waits until it was started again.
fn kill(stage: &mut Stage, node: &str, resource: &str, folder: &str) -> Result<()> {
    let before = stage.look()?.starts(resource);
    stage.run(node, &format!("kill -KILL $(head -n 1 {folder}/postmaster.pid)"))?;
    stage.until("it is started again", FENCED, |judge| judge.starts(resource) > before)
}

/// The machine to whose database is written.
fn first(stage: &mut Stage) -> Result<String> {
    let first = stage.look()?.promoted("pair").first().map(|node| (*node).to_owned());
    first.context("neither database is the first")
}

/// Writes a note into the replicated database; says how many there are now.
fn write(stage: &Stage, note: &str) -> Result<String> {
    let node = stage.other(&[])?;
    // Not before the other database is told of everything.
    let state = format!("{ASK} 'select sync_state from pg_stat_replication'");
    stage.until_run(&node, &state, |answer| answer.trim() == "sync")?;
    let note = format!("create table if not exists notes (note text); insert into notes values ('{note}')");
    stage.run(&node, &format!("{ASK} \"{note}\""))?;
    Ok(stage.run(&node, &format!("{ASK} 'select count(*) from notes'"))?.trim().to_owned())
}

/// Has the one that was the first follow the other: its agent leaves that to the administrator, since it may have what nobody else
/// knows of.
fn rebuild(stage: &mut Stage, node: &str) -> Result<()> {
    stage.until("the other one is the first", REST_LIMIT, |judge| {
        judge.promoted("pair").iter().any(|first| *first != node)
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
