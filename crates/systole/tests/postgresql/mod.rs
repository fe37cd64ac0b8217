// SPDX-License-Identifier: GPL-2.0-or-later
//! `ocf:systole:postgresql` with real servers. The lab's suite `services` adds networks, fencing and a writing client.

mod actions;
mod archive;
mod clients;
mod database;
mod faults;
mod pair;
mod settings;
mod tablespaces;

use anyhow::{Context, Result, ensure};
use database::{Database, NODES};
use nix::sys::signal::{Signal, kill};
use std::time::{Duration, SystemTime};

fn standbys(primary: &str) -> [&'static str; 2] {
    Vec::from_iter(NODES.into_iter().filter(|node| *node != primary)).try_into().unwrap()
}

/// A frozen sender holds a shutdown up, so the server is still there.
fn kill_server(database: &Database, node: &str) -> Result<()> {
    Ok(kill(database.postmaster(node).context("no server")?, Signal::SIGKILL)?)
}

#[test]
fn a_primary_with_unsent_records_is_rewound_and_an_emptied_standby_is_copied() {
    Database::test(|database| {
        let old = database.whole()?;
        ensure!(database.sql(old, "SHOW max_connections")? == "20");
        database.sql(old, "INSERT INTO t VALUES (1)")?;
        database.all_have("1")?;
        standbys(old).into_iter().try_for_each(|standby| database.stall(old, standby))?;
        database.sql(old, "SET synchronous_commit = local; INSERT INTO t VALUES (2)")?;
        let note = database.pgdata(old).join("note");
        std::os::unix::fs::symlink("only here", &note)?;
        // It has this link if it has ever been a standby.
        let link = |node| database.pgdata(node).join("pgsql_tmp.password");
        if !link(old).is_symlink() {
            std::os::unix::fs::symlink(link(standbys(old)[0]).read_link()?, link(old))?;
        }
        // With this ban, the old primary cannot win although it has the most.
        database.tool("crm_resource", &["--resource", "db-clone", "--ban", "--promoted", "--node", old])?;
        kill_server(database, old)?;
        database.until("a successor", || database.primary().is_some_and(|node| node != old))?;
        database.tool("crm_resource", &["--resource", "db-clone", "--clear"])?;
        let primary = database.whole()?;
        let slots = database.sql(old, "SELECT count(*) FROM pg_replication_slots")?;
        ensure!(slots == "3", "the rewound member could be promoted with {slots} slots");
        database.sql(primary, "INSERT INTO t VALUES (3)")?;
        database.all_have("1 3")?;
        ensure!(note.is_symlink(), "the rewind has removed a file of the node's own");
        ensure!(
            matches!(&database.kept(old)[..], [name] if name.ends_with("-wal")),
            "{:?}",
            database.kept(old)
        );

        database.set_standby(old, true)?;
        std::fs::remove_dir_all(database.pgdata(old))?;
        database.set_standby(old, false)?;
        database.whole()?;
        ensure!(database.log(old).contains("because the data folder is empty"));
        for standby in standbys(primary) {
            database.sql(standby, "SELECT pg_wal_replay_pause()")?;
        }
        database.sql(primary, "CREATE TABLE unreplayed ()")?;
        database.expect(&format!("move db-clone {old} --yes"), 0, "is promoted")?;
        kill_server(database, database.whole()?)?;
        database.until("a successor", || database.primary().is_some())?;
        database.sql(database.whole()?, "INSERT INTO t VALUES (4)")?;
        database.all_have("1 3 4")
    });
}

#[test]
fn a_stale_standby_is_promoted_only_with_a_vote_or_with_consent() {
    Database::test(|database| {
        // Leaves the stale standby alone, and returns it.
        let isolate = |row: u32| -> Result<&str> {
            let primary = database.whole()?;
            let [current, stale] = standbys(primary);
            database.stall(primary, stale)?;
            database.sql(primary, &format!("INSERT INTO t VALUES ({row})"))?;
            database.until_status_has("has stalled")?;
            database.expect(&format!("move db-clone {stale} --yes"), 113, "has stalled")?;
            database.expect(&format!("node drain {current} --yes"), 113, "commits")?;
            database.set_standby(current, true)?;
            database.tool("crm_standby", &["--node", primary, "--update", "on"])?;
            kill_server(database, primary)?;
            // The CIB has it as promoted until the cluster has settled.
            database.set_standby(primary, true)?;
            database.until_status_has(&format!("{stale} waiting"))?;
            database.expect("status", 2, &format!("{current} (it does not run the resource)"))?;
            ensure!(database.primary().is_none());
            Ok(stale)
        };
        let [one, other] = standbys(isolate(1)?);
        database.set_standby(one, false)?;
        database.until("an election", || database.primary().is_some())?;
        database.set_standby(other, false)?;
        database.all_have("1")?;

        let stale = isolate(2)?;
        database.expect(&format!("postgresql promote db-clone {stale}"), 113, "--accept-loss")?;
        database.expect(
            &format!("postgresql promote db-clone {stale} --accept-loss --yes"),
            0,
            "is promoted",
        )?;
        database.sql(stale, "INSERT INTO t VALUES (3)")?;
        standbys(stale).into_iter().try_for_each(|node| database.set_standby(node, false))?;
        database.whole()?;
        database.all_have("1 3")?;
        let has_kept_data = |node| database.kept(node).iter().any(|name| name.ends_with("-data"));
        ensure!(standbys(stale).into_iter().all(has_kept_data));
        Ok(())
    });
}

#[test]
fn a_restored_older_copy_has_no_vote() {
    Database::test(|database| {
        let primary = database.whole()?;
        let [restored, stale] = standbys(primary);
        let (data, backup) = (database.pgdata(restored), database.pgdata("backup"));
        database.set_standby(restored, true)?;
        dev_support::check(std::process::Command::new("cp").arg("-a").args([&data, &backup]))?;
        database.set_standby(restored, false)?;
        database.whole()?;
        database.set_standby(stale, true)?;
        database.sql(primary, "INSERT INTO t VALUES (1)")?;
        [restored, primary].into_iter().try_for_each(|node| database.set_standby(node, true))?;
        std::fs::remove_dir_all(&data).and_then(|()| std::fs::rename(backup, data))?;
        [restored, stale].into_iter().try_for_each(|node| database.set_standby(node, false))?;
        database.until_status_has(&format!("{restored} (its data may be incomplete)"))?;
        ensure!(database.primary().is_none());
        database.set_standby(primary, false)?;
        database.all_have("1")
    });
}

/// The other voter is down before the snapshot is taken, so only the node's own stamp can tell.
#[test]
fn an_older_snapshot_with_its_record_has_no_vote() {
    Database::test(|database| {
        let primary = database.whole()?;
        let [restored, stale] = standbys(primary);
        let (data, snapshot) = (database.pgdata(restored), database.pgdata("snapshot"));
        let volume = [data.with_extension("systole"), data];
        [stale, restored].into_iter().try_for_each(|node| database.set_standby(node, true))?;
        std::fs::create_dir(&snapshot)?;
        dev_support::check(std::process::Command::new("cp").arg("-a").args(&volume).arg(&snapshot))?;
        database.set_standby(restored, false)?;
        database.sql(primary, "INSERT INTO t VALUES (1)")?;
        [restored, primary].into_iter().try_for_each(|node| database.set_standby(node, true))?;
        for folder in volume {
            std::fs::remove_dir_all(&folder)?;
            std::fs::rename(snapshot.join(folder.file_name().context("no name")?), folder)?;
        }
        [restored, stale].into_iter().try_for_each(|node| database.set_standby(node, false))?;
        database.until_status_has(&format!("{restored} (its data may be incomplete)"))?;
        ensure!(database.primary().is_none());
        database.set_standby(primary, false)?;
        database.whole()?;
        database.all_have("1")
    });
}

#[test]
fn an_administrators_mistakes_are_reported() {
    Database::test(|database| {
        let primary = database.whole()?;
        let [standby, _] = standbys(primary);
        database.sql(primary, "ALTER SYSTEM SET synchronous_standby_names = ''")?;
        database.sql(primary, "SELECT pg_reload_conf()")?;
        database.until("the warning", || database.log(primary).contains("which was emptied"))?;
        database.whole()?;
        // The worker cannot tell whether the server has loaded a wrong file, so a reload follows each repair.
        let loaded = database.sql(primary, "SELECT pg_conf_load_time()")?;
        database.sql(primary, "ALTER SYSTEM RESET ALL")?;
        database.until_says(primary, &format!("SELECT pg_conf_load_time() > '{loaded}'"), "t")?;
        let in_file = "SELECT count(*) FROM pg_file_settings WHERE name = 'synchronous_standby_names' AND setting LIKE 'ANY 1%'";
        database.until_says(primary, in_file, "1")?;
        database.whole()?;

        let sound = std::fs::read_to_string(database.config(standby))?;
        std::fs::write(database.config(standby), format!("{sound}no_such_setting = 1\n"))?;
        database.until_status_has("its configuration cannot be reloaded")?;
        std::fs::write(database.config(standby), sound)?;
        database.whole()?;

        // Without its record, the member could not vote in the next election.
        let obstacle =
            std::path::PathBuf::from(format!("{}.systole/.record.new", database.pgdata(standby).display()));
        database
            .until("a folder in the record's way", || std::fs::create_dir_all(obstacle.join("x")).is_ok())?;
        database.sql(primary, "CREATE TABLE progress ()")?;
        database.until_status_has("/record")?;
        std::fs::remove_dir_all(obstacle)?;
        database.whole()?;

        // A mistake in a parameter must not hide a running server.
        let server = database.postmaster(standby);
        let run = |action, more: &str| {
            actions::run(action, &format!("pgdata={};{more}", database.pgdata(standby).display())).0
        };
        let relative = format!("system_user={};bindir=bin", database.system_user());
        ensure!(run("monitor", &relative) == 6);
        ensure!(["monitor", "stop"].map(|action| run(action, "system_user=no-such-user")) == [5, 5]);
        ensure!(database.postmaster(standby) == server);
        ensure!(run("stop", &relative) == 0 && database.postmaster(standby) != server);
        Ok(())
    });
}

/// With archiving, a promotion renames the last segment of the old timeline, which here is also its first.
#[test]
fn a_standby_follows_two_promotions_within_one_segment() {
    Database::test_with("archive_mode = on\narchive_command = 'true'\n", |database| {
        let [absent, _] = standbys(database.whole()?);
        database.sql(database.whole()?, "SELECT pg_switch_wal(); INSERT INTO t VALUES (1)")?;
        database.all_have("1")?;
        database.set_standby(absent, true)?;
        database.sql(database.primary().context("no primary")?, "INSERT INTO t VALUES (2)")?;
        for row in [3, 4] {
            let old = database.primary().context("no primary")?;
            kill_server(database, old)?;
            database.until("the server's end", || database.sql(old, "SELECT").is_err())?;
            let insert = format!("INSERT INTO t VALUES ({row})");
            database.until("a commit", || {
                database.primary().is_some_and(|node| database.sql(node, &insert).is_ok())
            })?;
        }
        database.set_standby(absent, false)?;
        database.all_have("1 2 3 4")?;
        ensure!(database.kept(absent).is_empty(), "it was copied");
        Ok(())
    });
}

#[test]
fn a_member_whose_promotion_has_failed_takes_over_once_another_has_won() {
    Database::test(|database| {
        let [failed, winner] = standbys(database.whole()?);
        // The note of a failed promotion. Its date keeps the pause from running out on a slow machine.
        let node = database.town.cluster.layout().node(failed);
        std::fs::File::create(node.join("run/resource-agents/postgresql-db/not-promoted"))?
            .set_modified(SystemTime::now() + Duration::from_secs(3600))?;
        for node in [winner, failed] {
            database.expect(&format!("move db-clone {node} --yes"), 0, "is promoted")?;
            database.expect("status", 0, &format!("{node} primary"))?;
        }
        Ok(())
    });
}
