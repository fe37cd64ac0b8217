// SPDX-License-Identifier: GPL-2.0-or-later
//! Settings, access rules and unlogged tables.

use super::database::{Database, NODES};
use super::standbys;
use anyhow::ensure;
use std::os::unix::fs::OpenOptionsExt as _;

#[test]
fn settings_and_rules_reach_all_members_and_mistakes_reach_none() {
    Database::test(|database| {
        let primary = database.whole()?;
        let all_say = |question, answer| {
            NODES.into_iter().try_for_each(|node| database.until_says(node, question, answer))
        };
        let rules = "SELECT count(*) FROM pg_hba_file_rules WHERE address = '192.0.2.0'";
        database.set("settings", "work_mem=7MB search_path='a, b'")?;
        database.set("access", "host all all 192.0.2.0/24 reject")?;
        all_say("SHOW work_mem", "7MB")?;
        all_say(rules, "1")?;

        database.set("settings", "work_mem=much")?;
        database
            .until_status_has("refuses the parameter settings: invalid value for parameter \"work_mem\"")?;
        database.set("settings", "work_mem=7MB")?;
        database.set("access", "host all all 192.0.2.0/24 maybe")?;
        database.until_status_has("refuses the parameter access: invalid authentication method")?;
        database.set("access", "host all all 192.0.2.0/24 reject")?;
        all_say("SHOW search_path", "\"$user\", public")?;
        database.whole()?;

        database.sql(primary, "ALTER SYSTEM SET statement_timeout = '1h'")?;
        database.until_status_has("differs from the primary's: statement_timeout")?;
        database.sql(primary, "ALTER SYSTEM RESET statement_timeout")?;
        database.until_status_has("no problems")
    });
}

#[test]
fn a_limit_can_be_raised_and_lowered_in_any_order() {
    Database::test(|database| {
        let [raised, _] = standbys(database.whole()?);
        database.sql(raised, "ALTER SYSTEM SET max_connections = 40")?;
        database.set_standby(raised, true)?;
        database.set_standby(raised, false)?;
        database.whole()?;
        database.expect(&format!("move db-clone {raised} --yes"), 0, "is promoted")?;
        database.sql(raised, "INSERT INTO t VALUES (1)")?;
        database.all_have("1")?;
        database.until_status_has("differs from the primary's: max_connections")?;

        database.set("settings", "max_connections=25")?;
        database.until_status_has("wait for a restart")?;
        database.whole()?;
        database.expect("restart db-clone --rolling --yes", 0, "")?;
        database.until_says(database.whole()?, "SHOW max_connections", "25")?;
        database.until("the end of the note", || {
            database.systole("status").is_ok_and(|it| !it.1.contains("wait for a restart"))
        })
    });
}

#[test]
fn unlogged_tables_survive_a_clean_stop_but_no_switchover() {
    Database::test(|database| {
        let [primary, next] = standbys(database.whole()?);
        database.expect(&format!("move db-clone {primary} --yes"), 0, "is promoted")?;
        database.sql(primary, "CREATE UNLOGGED TABLE u (n serial PRIMARY KEY); INSERT INTO u VALUES (7)")?;
        database.run_all(false)?;
        database.run_all(true)?;
        ensure!(database.whole()? == primary && database.sql(primary, "SELECT n FROM u WHERE n = 7")? == "7");
        for node in [next, primary] {
            database.expect(&format!("move db-clone {node} --yes"), 0, "is promoted")?;
            ensure!(database.sql(node, "SELECT count(*) FROM u")? == "0");
        }
        Ok(())
    });
}

#[test]
fn settings_with_which_no_server_would_start_reach_no_member() {
    Database::test(|database| {
        for (settings, message) in [
            ("shared_preload_libraries=pg_stat_statments", "could not access file"),
            ("session_preload_libraries=auto_explian", "\"auto_explian\""),
            ("wal_level=minimal", "WAL streaming"),
            ("max_connections=2", "must be less than"),
        ] {
            database.set("settings", settings)?;
            database.until_status_has(message)?;
        }
        database.run_all(false)?;
        database.set("settings", "shared_preload_libraries=pg_stat_statments")?;
        database.run_all(true)?;
        database.until("a primary", || database.primary().is_some())
    });
}

#[test]
fn what_would_fail_the_next_start_or_copy_is_reported_now() {
    Database::test(|database| {
        let primary = database.whole()?;
        let [standby, _] = standbys(primary);
        let sound = std::fs::read_to_string(database.config(standby))?;
        std::fs::write(database.config(standby), format!("{sound}work_mem = 64mb\n"))?;
        database.until_status_has("would not start: invalid value for parameter \"work_mem\"")?;
        std::fs::write(database.config(standby), sound)?;

        let backup = database.pgdata(standby).join("backup.conf");
        std::fs::File::options().create_new(true).write(true).mode(0o0).open(&backup)?;
        database.until_status_has("no member could be copied from it")?;
        std::fs::remove_file(backup)?;

        database.set("access", "host postgres replicator 127.0.0.1/32 reject")?;
        database.until_status_has("could be neither rewound nor copied")?;

        database.sql(
            primary,
            "CREATE SUBSCRIPTION s CONNECTION 'host=/none' PUBLICATION p WITH (connect = false)",
        )?;
        database.sql(primary, "ALTER SUBSCRIPTION s ENABLE")?;
        database.until_status_has("synchronous_commit=off in the subscription s")?;

        // None of these is a problem.
        database.sql(primary, "ALTER SUBSCRIPTION s SET (synchronous_commit = on)")?;
        database.sql(primary, "REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")?;
        database.set("access", "hostssl all all 192.0.2.0/24 reject")?;
        // The test's members share one file, so a member reloads it only if it is the one that writes it.
        database.tool("crm_resource", &["--wait"])?;
        for node in standbys(primary).into_iter().chain([primary]) {
            database.until_says(
                node,
                "SELECT count(*) FROM pg_hba_file_rules WHERE type = 'hostssl'",
                "1",
            )?;
            database.sql(node, "SELECT pg_reload_conf()")?;
        }
        database.until_status_has("no problems")
    });
}

#[test]
fn settings_that_pass_the_check_but_cannot_start_fall_back() {
    Database::test(|database| {
        // No machine has this much memory, in huge pages or otherwise.
        database.set("settings", "shared_buffers=8000GB huge_pages=on work_mem=7MB")?;
        database.until_status_has("wait for a restart on n1, n2")?;
        database.run_all(false)?;
        database.run_all(true)?;
        database.until_status_has("runs with huge_pages=try shared_buffers=128 as before")?;
        database.until("a commit", || {
            database.primary().is_some_and(|node| database.sql(node, "INSERT INTO t VALUES (1)").is_ok())
        })?;
        NODES.into_iter().try_for_each(|node| database.until_says(node, "SHOW work_mem", "7MB"))?;
        database.all_have("1")
    });
}

#[test]
fn a_weak_commit_of_a_role_or_a_database_is_reported() {
    Database::test(|database| {
        let primary = database.whole()?;
        database.sql(primary, "CREATE ROLE app; ALTER ROLE app SET synchronous_commit = off")?;
        database.until_status_has("synchronous_commit=off for the role app")?;
        database.sql(primary, "DROP ROLE app; ALTER DATABASE template1 SET synchronous_commit = local")?;
        database.until_status_has("synchronous_commit=local in the database template1")
    });
}
