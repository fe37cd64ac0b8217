// SPDX-License-Identifier: GPL-2.0-or-later
//! Members that run, but do not do their part. The storm adds disks that hang or fail, and networks.

use super::database::{Database, NODES};
use super::{kill_server, standbys};
use anyhow::{Context, ensure};
use nix::sys::signal::{Signal, kill};
use std::process::Stdio;

#[test]
fn a_primary_that_cannot_commit_gives_way_only_if_a_majority_can_go_on() {
    Database::test(|database| {
        let old = database.whole()?;
        let [one, other] = standbys(old);
        database.set_standby(other, true)?;
        database.stall(old, one)?;
        database.sql(old, "SET synchronous_commit = local; INSERT INTO t VALUES (1)")?;
        let is_ailing = || database.tool("cibadmin", &["--query"]).is_ok_and(|cib| cib.contains("ailment"));
        database.until("the ailment", is_ailing)?;
        database.expect("status", 2, "cannot complete")?;
        ensure!(database.primary() == Some(old));
        // The second standby cures it.
        database.set_standby(other, false)?;
        database.sql(old, "INSERT INTO t VALUES (2)")?;
        database.until("the recovery", || !is_ailing())?;
        ensure!(database.primary() == Some(old));

        database.stall(old, other)?;
        database.sql(old, "SET synchronous_commit = local; INSERT INTO t VALUES (3)")?;
        database.sql(database.successor(old)?, "INSERT INTO t VALUES (4)")?;
        database.whole()?;
        database.all_have("1 2 4")
    });
}

#[test]
fn no_stopped_process_holds_a_failover_up() {
    Database::test(|database| {
        let old = database.whole()?;
        database.sql(old, "INSERT INTO t VALUES (1)")?;
        for standby in standbys(old) {
            kill(database.process(standby, "walreceiver")?, Signal::SIGSTOP)?;
        }
        kill(database.postmaster(old).context("no server")?, Signal::SIGSTOP)?;
        let insert = |node| database.sql(node, "INSERT INTO t VALUES (2)").is_ok();
        database.until("a commit", || standbys(old).into_iter().any(insert))?;
        database.all_have("1 2")
    });
}

/// Begins a transaction with too many subtransactions for a server that recovers from this checkpoint to open.
fn overflow_checkpoint(database: &Database, primary: &str) -> anyhow::Result<std::process::Child> {
    let savepoints = "SAVEPOINT s; INSERT INTO t VALUES (0);".repeat(100);
    let mut client = database.client("psql", primary)?;
    client.args(["-Xq", "postgres", "-c", &format!("BEGIN; {savepoints} SELECT pg_sleep(600)")]);
    let client = client.stderr(Stdio::null()).spawn()?;
    database.until_says(
        primary,
        "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'",
        "1",
    )?;
    database.sql(primary, "CHECKPOINT").map(|_| client)
}

#[test]
fn a_former_primary_that_never_opens_for_sql_is_rewound() {
    Database::test(|database| {
        let old = database.whole()?;
        let mut client = overflow_checkpoint(database, old)?;
        database.sql(old, "INSERT INTO t VALUES (1)")?;
        standbys(old).into_iter().try_for_each(|standby| database.stall(old, standby))?;
        database.sql(old, "SET synchronous_commit = local; INSERT INTO t VALUES (2)")?;
        database.tool("crm_resource", &["--resource", "db-clone", "--ban", "--promoted", "--node", old])?;
        kill_server(database, old)?;
        client.kill().and_then(|()| client.wait())?;
        database.successor(old)?;
        database.tool("crm_resource", &["--resource", "db-clone", "--clear"])?;
        database.whole()?;
        database.all_have("1")
    });
}

#[test]
fn a_lock_on_a_catalog_of_the_agents_database_is_no_failure() {
    Database::test(|database| {
        let primary = database.whole()?;
        let mut client = database.client("psql", primary)?;
        let lock = "BEGIN; LOCK pg_proc; SELECT pg_sleep(45)";
        dev_support::check(client.args(["-Xq", "postgres", "-c", lock]))?;
        ensure!(database.whole()? == primary);
        Ok(())
    });
}

#[test]
fn members_that_never_open_for_sql_elect_a_primary() {
    Database::test(|database| {
        let old = database.whole()?;
        let mut client = overflow_checkpoint(database, old)?;
        database.sql(old, "INSERT INTO t VALUES (1)")?;
        database.all_have("1")?;
        standbys(old).into_iter().try_for_each(|node| database.sql(node, "CHECKPOINT").map(drop))?;
        let servers = NODES.map(|node| database.postmaster(node));
        servers.into_iter().flatten().try_for_each(|server| kill(server, Signal::SIGKILL))?;
        client.kill().and_then(|()| client.wait())?;
        database.until("a commit", || {
            database.primary().is_some_and(|it| database.sql(it, "INSERT INTO t VALUES (2)").is_ok())
        })?;
        database.all_have("1 2")
    });
}

#[test]
fn a_server_that_cannot_start_is_reported_with_its_own_message() {
    Database::test(|database| {
        let [standby, paused] = standbys(database.whole()?);
        database.sql(paused, "SELECT pg_wal_replay_pause()")?;
        database.until_status_has(&format!("{paused} paused"))?;
        database.expect("status", 1, "its replay is paused")?;
        let sound = std::fs::read_to_string(database.config(standby))?;
        std::fs::write(database.config(standby), sound + "shared_preload_libraries = 'missing'\n")?;
        kill_server(database, standby)?;
        database.until_status_has("as before; correct the configuration")?;
        database.until_status_has("could not access file \"missing\"")
    });
}

#[test]
fn a_member_with_a_tablespace_is_copied_and_its_old_data_is_kept() {
    // The members share one machine, so no two can use the same folder.
    Database::test_with("allow_in_place_tablespaces = on\n", |database| {
        let primary = database.whole()?;
        let [copied, _] = standbys(primary);
        database.sql(primary, "CREATE TABLESPACE space LOCATION ''")?;
        database.sql(primary, "ALTER TABLE t SET TABLESPACE space; INSERT INTO t VALUES (1)")?;
        database.set("kept_limit", "1kB")?;
        database.set("settings", "max_slot_wal_keep_size=0")?;
        database.until_says(primary, "SHOW max_slot_wal_keep_size", "0")?;
        for copies in 2..=3 {
            database.set_standby(copied, true)?;
            for _ in 0..4 {
                database.sql(primary, "UPDATE t SET n = n; SELECT pg_switch_wal(); CHECKPOINT")?;
            }
            database.set_standby(copied, false)?;
            database.whole()?;
            ensure!(
                database.log(copied).matches("Copying the database").count()
                    >= copies - usize::from(copied == "n1")
            );
        }
        database.until("the limit", || {
            database.log(copied).contains("Deleting") && database.kept(copied).len() == 1
        })?;
        database.all_have("1")
    });
}

#[test]
fn the_primary_repairs_the_replication_role() {
    Database::test(|database| {
        let primary = database.whole()?;
        database.sql(primary, "ALTER ROLE replicator PASSWORD 'of a restored dump'")?;
        database.sql(primary, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")?;
        database.sql(primary, "SET synchronous_commit = local; INSERT INTO t VALUES (1)")?;
        database.all_have("1")
    });
}

/// As after a reboot, when the IDs of processes repeat.
#[test]
fn a_server_starts_although_its_old_pid_belongs_to_another_process() {
    Database::test(|database| {
        let primary = database.whole()?;
        let [standby, _] = standbys(primary);
        let file = database.pgdata(standby).join("postmaster.pid");
        let text = std::fs::read_to_string(&file)?;
        database.set_standby(standby, true)?;
        // It runs as the server's user until its input is closed.
        let mut psql = database.client("psql", primary)?;
        let mut other = psql.args(["-X", "postgres"]).stdin(Stdio::piped()).stdout(Stdio::null()).spawn()?;
        std::fs::write(&file, format!("{}\n{}", other.id(), text.split_once('\n').context("no lines")?.1))?;
        database.set_standby(standby, false)?;
        database.whole()?;
        ensure!(other.try_wait()?.is_none(), "the other process has ended too soon");
        Ok(other.wait().map(drop)?)
    });
}

/// Opening a pipe without a writer stands for a hung mount, or a loop in an extension.
#[test]
fn a_session_that_ignores_the_shutdown_does_not_hold_a_switchover_up() {
    Database::test(|database| {
        let old = database.whole()?;
        let ([new, _], pipe) = (standbys(old), database.pgdata("pipe"));
        nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU)?;
        database.postgresql.take(&pipe)?;
        let copy = format!("COPY t FROM '{}'", pipe.display());
        let mut client = database
            .client("psql", old)?
            .args(["-Xq", "postgres", "-c", &copy])
            .stderr(Stdio::null())
            .spawn()?;
        database.until_says(old, "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'COPY%'", "1")?;
        database.expect(&format!("move db-clone {new} --yes"), 0, "is promoted")?;
        client.wait()?;
        ensure!(
            std::fs::read_to_string(database.town.cluster.layout().log(old))?
                .contains("A session does not end")
        );
        Ok(())
    });
}

#[test]
fn a_backup_of_a_standby_cannot_log_in_as_that_member() {
    Database::test(|database| {
        let ([standby, _], copy) = (standbys(database.whole()?), database.pgdata("copy"));
        dev_support::check(
            database.client("pg_basebackup", standby)?.args(["--no-sync", "-cfast", "-D"]).arg(&copy),
        )?;
        let conninfo = database.sql(standby, "SHOW primary_conninfo")?;
        let file = conninfo
            .split("passfile='")
            .nth(1)
            .and_then(|rest| rest.split('\'').next())
            .context("no passfile")?;
        ensure!(database.pgdata(standby).join(file).exists() && !copy.join(file).exists(), "{conninfo}");
        Ok(())
    });
}

#[test]
fn a_transaction_that_runs_long_gets_trial_commits_and_an_idle_database_none() {
    Database::test(|database| {
        let primary = database.whole()?;
        let next_id = || {
            Ok::<u64, anyhow::Error>(
                database.sql(primary, "SELECT pg_snapshot_xmax(pg_current_snapshot())")?.parse()?,
            )
        };
        let idle = next_id()?;
        database.sql(primary, "SELECT pg_sleep(5)")?;
        ensure!(next_id()? == idle, "an idle database was written to");
        let mut psql = database.client("psql", primary)?;
        let writes = "INSERT INTO t VALUES (1); SELECT pg_sleep(600)";
        let mut client = psql.args(["-Xq", "postgres", "-c", writes]).stderr(Stdio::null()).spawn()?;
        database.until("two trial commits", || next_id().is_ok_and(|id| id > idle + 2))?;
        client.kill().and_then(|()| client.wait())?;
        ensure!(database.sql(primary, "SELECT count(*) FROM pg_largeobject_metadata")? == "0");
        ensure!(database.whole()? == primary);
        Ok(())
    });
}
