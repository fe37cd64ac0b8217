// SPDX-License-Identifier: GPL-2.0-or-later
//! A database with two members. The tests write the rulings of a witness themselves.

use super::database::{Database, PAIR};
use super::kill_server;
use anyhow::{Context, Result, ensure};
use model::witness::{RULING_FILE, Ruling, Verdict};
use nix::sys::signal::{Signal, kill};
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Stdio};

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

#[test]
fn either_member_starts_while_the_other_is_drained() {
    Database::test_pair(
        |_| Ok(()),
        |database| {
            for (row, drains_primary) in [(1, false), (2, true)] {
                let primary = database.whole()?;
                let drained = if drains_primary { primary } else { other(primary) };
                database.run_all(false)?;
                database.set_standby(drained, true)?;
                database.run_all(true)?;
                insert(database, database.successor(drained)?, row)?;
                database.set_standby(drained, false)?;
            }
            database.all_have("1 2")
        },
    );
}

/// Returns superusers' sessions that sleep, until the server has room for no other.
fn take_all_connections(database: &Database, node: &str) -> Result<Vec<Child>> {
    let mut clients = Vec::new();
    database.until("the last connection", || {
        // The agent's own session has to go too.
        let script = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'systole' AND backend_type = 'client backend'";
        let sleeper = database.client("psql", node).and_then(|mut psql| {
            psql.args(["-Xq", "postgres", "-c", script, "-c", "SELECT pg_sleep(600)"]);
            Ok(psql.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?)
        });
        clients.extend(sleeper);
        clients.len() >= 25
    })?;
    Ok(clients)
}

#[test]
fn a_primary_goes_on_alone_although_clients_have_all_its_connections() {
    Database::test_pair(
        |_| Ok(()),
        |database| {
            let primary = database.whole()?;
            let receiver = database.process(other(primary), "walreceiver")?;
            let mut psql = database.client("psql", primary)?;
            let mut writer = psql.args(["-Xq", "postgres"]).stdin(Stdio::piped()).spawn()?;
            let writers =
                "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'psql' AND state = 'idle'";
            database.until_says(primary, writers, "1")?;
            let sleepers = take_all_connections(database, primary)?;
            kill(receiver, Signal::SIGSTOP)?;
            writer.stdin.take().context("no input")?.write_all(b"INSERT INTO t VALUES (1);")?;
            database.until("the commit", || writer.try_wait().is_ok_and(|status| status.is_some()))?;
            kill(receiver, Signal::SIGCONT)?;
            ensure!(database.log(primary).contains("too many clients"));
            database.until_says(other(primary), "TABLE t", "1")?;
            sleepers
                .into_iter()
                .try_for_each(|mut client| Ok(client.kill().and_then(|()| client.wait()).map(drop)?))
        },
    );
}

#[test]
fn a_paused_replay_holds_no_commit_up_that_waits_for_it() {
    Database::test_pair(
        |_| Ok(()),
        |database| {
            let primary = database.whole()?;
            database.sql(primary, "ALTER DATABASE postgres SET synchronous_commit = remote_apply")?;
            database.sql(other(primary), "SELECT pg_wal_replay_pause()")?;
            insert(database, primary, 1)?;
            database.until_status_has(ONE_COPY)?;
            database.sql(other(primary), "SELECT pg_wal_replay_resume()")?;
            ensure!(database.whole()? == primary);
            Ok(())
        },
    );
}

#[test]
fn commits_wait_for_a_second_copy_if_that_is_required() {
    Database::test_pair(
        |_| Ok(()),
        |database| {
            database.set("require_second_copy", "true")?;
            database.tool("crm_resource", &["--wait"])?;
            let primary = database.whole()?;
            database.expect(&format!("node drain {} --yes", other(primary)), 113, "require_second_copy")?;
            database.set_standby(other(primary), true)?;
            database.until("the primary alone", || {
                database.log(primary).trim_end().contains(&format!("The members are {primary}\n"))
            })?;
            let mut psql = database.client("psql", primary)?;
            let mut client = psql.args(["-Xq", "postgres", "-c", "INSERT INTO t VALUES (1)"]).spawn()?;
            database.until("the ailment", || database.log(primary).contains("too few standbys confirm"))?;
            database.expect("status", 2, "require_second_copy is set")?;
            ensure!(client.try_wait()?.is_none(), "the commit has one copy");
            database.set_standby(other(primary), false)?;
            ensure!(client.wait()?.success());
            database.all_have("1")
        },
    );
}
