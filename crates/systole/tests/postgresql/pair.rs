// SPDX-License-Identifier: GPL-2.0-or-later
//! A database with two members. The tests write the rulings of a witness themselves.

use super::database::{Database, PAIR};
use super::kill_server;
use anyhow::{Context, Result, ensure};
use model::witness::{RULING_FILE, Ruling, Verdict};
use nix::sys::signal::{Signal, kill};
use std::os::unix::process::CommandExt as _;

const ONE_COPY: &str = "has only one copy";

fn other(node: &str) -> &'static str {
    PAIR[usize::from(node == PAIR[0])]
}

/// Fails if the commit does not complete.
fn insert(database: &Database, node: &str, row: u32) -> Result<()> {
    std::thread::scope(|scope| {
        let mut psql = database.client("psql", node)?;
        psql.args(["-Xq", "-d", "postgres", "-c", &format!("INSERT INTO t VALUES ({row})")]);
        let commit = scope.spawn(move || dev_support::output(&mut psql));
        database
            .until("the commit", || commit.is_finished())
            .or_else(|error| kill_server(database, node).and(Err(error)))?;
        commit.join().ok().context("the client has panicked")?.map(drop)
    })
}

fn rule(database: &Database, node: &str, verdict: Option<Verdict>, meeting: u64) -> Result<()> {
    let ruling = Ruling { alone: verdict.map(|it| (1, it)), is_current: true, meeting, ..Ruling::default() };
    let path = database.town.cluster.layout().node(node).join(RULING_FILE);
    let new = path.with_extension("new");
    std::fs::create_dir_all(path.parent().context("no folder")?)?;
    std::fs::write(&new, serde_json::to_vec(&ruling)?)?;
    Ok(std::fs::rename(new, path)?)
}

/// The node stays off after its fencing.
fn cut_power(database: &Database, node: &str) -> Result<()> {
    database.tool("crm_attribute", &["--name", "stonith-action", "--update", "off"])?;
    database.town.cluster.crash(node)?;
    database.until("the fencing", || {
        database.tool("crm_mon", &["-1"]).is_ok_and(|it| it.contains(&format!("OFFLINE: [ {node} ]")))
    })
}

#[test]
fn a_standby_that_cannot_store_its_waiver_is_fenced() {
    Database::test_pair(
        |_| Ok(()),
        |database| {
            let primary = database.whole()?;
            database.tool("crm_attribute", &["--name", "stonith-action", "--update", "off"])?;
            let folder = database.town.cluster.layout().node(other(primary)).join("var/lib/systole");
            let mut files = std::fs::read_dir(&folder)?
                .flatten()
                .map(|entry| entry.file_name().to_string_lossy().into_owned());
            let mandate = files.find(|name| name.ends_with(".mandate")).context("no mandate")?;
            // This is in the way of the file's next version.
            std::fs::create_dir_all(folder.join(format!(".{mandate}.new/x")))?;
            kill(database.process(other(primary), "walreceiver")?, Signal::SIGSTOP)?;
            insert(database, primary, 1)?;
            database.until_status_has(&format!("{} is offline", other(primary)))
        },
    );
}

#[test]
fn one_of_a_pair_goes_on_when_the_other_hangs_crashes_is_drained_or_is_fenced() {
    Database::test_pair(
        |_| Ok(()),
        |database| {
            let primary = database.whole()?;
            let receiver = database.process(other(primary), "walreceiver")?;
            kill(receiver, Signal::SIGSTOP)?;
            insert(database, primary, 1)?;
            database.until_status_has(ONE_COPY)?;
            kill(receiver, Signal::SIGCONT)?;

            kill_server(database, database.whole()?)?;
            insert(database, database.successor(primary)?, 2)?;

            let primary = database.whole()?;
            database.expect(&format!("node drain {primary} --yes"), 0, "")?;
            insert(database, database.successor(primary)?, 3)?;
            database.until_status_has(ONE_COPY)?;
            database.expect(&format!("node drain {} --yes", other(primary)), 113, "")?;
            database.expect(&format!("node undrain {primary} --yes"), 0, "")?;
            database.whole()?;
            database.expect("restart db-clone --rolling --yes", 0, "")?;

            let primary = database.whole()?;
            cut_power(database, primary)?;
            insert(database, database.successor(primary)?, 4)?;
            database.town.cluster.boot(primary)?;
            database.all_have("1 2 3 4")
        },
    );
}

#[test]
fn with_a_witness_only_the_winner_that_has_missed_no_meeting_goes_on() {
    let meet = |database: &Database, meeting| {
        PAIR.into_iter().try_for_each(|node| rule(database, node, None, meeting))
    };
    Database::test_pair(
        |database| meet(database, 1),
        |database| {
            let primary = database.whole()?;
            let standby = other(primary);
            cut_power(database, standby)?;
            database.until_status_has("neither agreed that it is out of date")?;
            rule(database, primary, Some(Verdict::Won), 1)?;
            insert(database, primary, 1)?;

            // The nodes have met, and the standby has heard nothing of the primary since.
            database.set_standby(primary, true)?;
            database.town.cluster.boot(standby)?;
            database.town.cluster.settle(std::time::Duration::from_secs(60))?;
            rule(database, standby, Some(Verdict::Won), 2)?;
            database.until_status_has(&format!("needs the vote of {primary}"))?;
            ensure!(database.primary().is_none());

            meet(database, 2)?;
            database.set_standby(primary, false)?;
            let primary = database.whole()?;
            insert(database, primary, 2)?;
            cut_power(database, primary)?;
            rule(database, other(primary), Some(Verdict::Won), 2)?;
            let rows = database.sql(database.successor(primary)?, "SELECT count(*) FROM t")?;
            ensure!(rows == "2", "the successor has {rows} rows");
            Ok(())
        },
    );
}

/// Starts a primary and a synchronous standby as PAF would leave them.
fn start_by_hand(database: &Database) -> Result<()> {
    let start = |node: &str| {
        let config = database.config(node);
        std::fs::write(&config, std::fs::read_to_string(&config)?.replace("recovery_target_name", "#"))?;
        let options = format!("-c config_file={}", config.display());
        let mut control = database.postgresql.program("pg_ctl");
        // The agent can read the folder of a process only if it has the same group (ptrace(2)).
        control.gid(database.postgresql.user.gid.as_raw());
        control.args(["start", "-o", &options, "-l"]).arg(database.pgdata(node).with_extension("log"));
        dev_support::output(control.arg("-D").arg(database.pgdata(node)))
    };
    start("n1")?;
    let mut copy = database.client("pg_basebackup", "n1")?;
    dev_support::output(
        copy.args(["-NR", "-c", "fast", "-d", "application_name=n2", "-D"]).arg(database.pgdata("n2")),
    )?;
    start("n2")?;
    database.sql("n1", "ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (n1, n2)'")?;
    database.sql("n1", "SELECT pg_reload_conf()")?;
    database.tool("crm_attribute", &["--name", "maintenance-mode", "--update", "true"]).map(drop)
}

#[test]
fn a_running_pair_is_taken_over_and_grows_to_three_without_a_restart() {
    let servers = std::cell::Cell::new([None; 2]);
    let prepare = |database: &Database| {
        start_by_hand(database)?;
        servers.set(PAIR.map(|node| database.postmaster(node)));
        Ok(())
    };
    Database::test_pair(prepare, |database| {
        database.tool("crm_attribute", &["--name", "maintenance-mode", "--delete"])?;
        insert(database, "n1", 1)?;
        database.grow()?;
        ensure!(database.whole()? == "n1");
        insert(database, "n1", 2)?;
        database.all_have("1 2")?;
        ensure!(PAIR.map(|node| database.postmaster(node)) == servers.get(), "a server was restarted");
        let times_alone = database.log("n1").matches("The members are n1\n").count();
        ensure!(times_alone == 1, "the primary was alone again after the take-over");
        Ok(())
    });
}
