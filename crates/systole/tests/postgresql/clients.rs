// SPDX-License-Identifier: GPL-2.0-or-later
//! Load balancers, replicas, the administrator's slots, and TLS.

use super::database::{Database, NODES, REPLICA};
use super::{kill_server, standbys};
use anyhow::{Context, Result, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;

fn role_check(port: u16, path: &str) -> Result<u16> {
    let (mut stream, mut answer) = (TcpStream::connect(("127.0.0.1", port))?, String::new());
    stream.write_all(format!("OPTIONS {path} HTTP/1.0\r\n\r\n").as_bytes())?;
    stream.read_to_string(&mut answer)?;
    Ok(answer.split(' ').nth(1).context("no status")?.parse()?)
}

#[test]
fn role_checks_and_ratings_follow_the_primary() {
    Database::test(|database| {
        let old = database.whole()?;
        let [new, other] = standbys(old);
        let ports = [dev_support::reserve_port()?, dev_support::reserve_port()?];
        for (node, port) in [old, new].into_iter().zip(ports) {
            let pair = format!(r#"<nvpair id="checks-{node}" name="role_checks" value="127.0.0.1:{port}"/>"#);
            let set = format!(r#"<instance_attributes id="db-{node}">{pair}</instance_attributes>"#);
            database.tool("cibadmin", &["--modify", "--xml-text", &set])?;
        }
        let answers = |path| ports.map(|port| role_check(port, path).unwrap_or(0));
        database.until("the roles", || {
            answers("/primary") == [200, 503] && answers("/replica?lag=16MB") == [503, 200]
        })?;
        // The reload is followed by a promotion.
        database.tool("crm_resource", &["--wait"]).and_then(|_| database.whole())?;
        ensure!(answers("/restart") == [404; 2] && answers("/replica?lag=some") == [400; 2]);
        database.expect(&format!("move db-clone {new} --yes"), 0, "is promoted")?;
        database.until("the new roles", || answers("/") == [503, 200] && answers("/sync") == [200, 503])?;

        // No monitor replaces the worker meanwhile.
        let maintain =
            |value| database.tool("crm_attribute", &["--name", "maintenance-mode", "--update", value]);
        maintain("true").and_then(|_| database.tool("crm_resource", &["--wait"]))?;
        let file =
            database.town.cluster.layout().node(new).join("run/resource-agents/postgresql-db/worker.pid");
        let worker = process_table::Process::new(std::fs::read_to_string(file)?.trim().parse()?);
        kill(Pid::from_raw(worker.pid), Signal::SIGKILL)?;
        database.until("the worker's end", || worker.has_ended())?;
        ensure!((0..50).all(|_| answers("/") == [503, 200]));
        maintain("false")?;
        database.until_status_has("no problems")?;

        database.sql(other, "SELECT pg_wal_replay_pause()")?;
        let rating = |node| {
            database
                .tool("crm_attribute", &["-q", "-l", "reboot", "-N", node, "-n", "db-readable"])
                .unwrap_or_default()
        };
        database.until("the ratings", || {
            [old, new, other].map(rating).map(|it| it.trim().to_owned()) == ["2000", "1000", "0"]
        })
    });
}

#[test]
fn a_physical_slot_survives_a_failover_and_a_plan_names_a_logical_one() {
    Database::test_with("wal_level = logical\n", |database| {
        let old = database.whole()?;
        let slot = "SELECT restart_lsn IS NOT NULL FROM pg_replication_slots WHERE slot_name = 'outside'";
        database.sql(old, "SELECT pg_create_physical_replication_slot('outside', true)")?;
        standbys(old).into_iter().try_for_each(|node| database.until_says(node, slot, "t"))?;
        database.whole()?;
        kill_server(database, old)?;
        database.until("the server's end", || database.sql(old, "SELECT").is_err())?;
        let primary = database.whole()?;
        ensure!(database.sql(primary, slot)? == "t");
        database.sql(primary, "SELECT pg_drop_replication_slot('outside')")?;
        NODES.into_iter().try_for_each(|node| database.until_says(node, slot, ""))?;

        database.sql(primary, "SELECT pg_create_logical_replication_slot('feed', 'pgoutput')")?;
        database.until_status_has("would lose replication slots: feed")?;
        let [next, _] = standbys(primary);
        database.expect(&format!("move db-clone {next}"), 107, "loses the replication slots feed")
    });
}

#[test]
fn members_verify_each_others_certificates() {
    Database::test(|database| {
        let primary = database.whole()?;
        let [own, foreign] = ["own", "foreign"].map(|name| database.pgdata(name).with_extension("pem"));
        for file in [&own, &foreign] {
            let certified = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
            std::fs::write(file, certified.cert.pem() + &certified.signing_key.serialize_pem())?;
            std::fs::set_permissions(file, std::fs::Permissions::from_mode(0o600))?;
            database.postgresql.take(file)?;
        }
        database.set("settings", &format!("ssl=on ssl_cert_file={0} ssl_key_file={0}", own.display()))?;
        NODES.into_iter().try_for_each(|node| database.until_says(node, "SHOW ssl", "on"))?;
        database.set("tls_authority", &own.to_string_lossy())?;
        database.until_says(
            primary,
            "SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE ssl",
            "2",
        )?;
        database.whole()?;
        database.set("tls_authority", &foreign.to_string_lossy())?;
        database.until_status_has("certificate verify failed")?;
        ensure!(
            database.sql(primary, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")?
                == "2"
        );
        database.set("tls_authority", &own.to_string_lossy())?;
        ensure!(database.whole()? == primary);
        Ok(())
    });
}

#[test]
fn a_replica_follows_each_primary_but_neither_confirms_nor_wins() {
    Database::test_on(&["n1", "n2", "n3", REPLICA], "", |database| {
        let old = database.whole()?;
        let [new, other] = standbys(old);
        database.expect(&format!("move db-clone {REPLICA} --yes"), 113, "")?;
        database.expect(&format!("move db-clone {new} --yes"), 0, "is promoted")?;
        database.sql(new, "INSERT INTO t VALUES (1)")?;
        database.until_says(REPLICA, "TABLE t", "1")?;
        ensure!(!database.sql(new, "SHOW synchronous_standby_names")?.contains(REPLICA));

        database.set("replicas", "n4=127.0.0.1+1h")?;
        database.until_says(REPLICA, "SHOW recovery_min_apply_delay", "1h")?;
        database.sql(new, "DELETE FROM t")?;
        database.until_status_has("n4 delayed")?;
        database.set("replicas", "n4=127.0.0.1+soon")?;
        database.until_says(REPLICA, "SHOW primary_conninfo", "")?;
        ensure!(database.sql(REPLICA, "SHOW recovery_min_apply_delay")? == "1h");
        database.set("replicas", "n4=127.0.0.1+1d")?;
        database.until_says(REPLICA, "SHOW recovery_min_apply_delay", "1d")?;
        database.tool("crm_resource", &["--wait"]).and_then(|_| database.whole())?;
        database.expect(&format!("move db-clone {old} --yes"), 0, "is promoted")?;
        database.whole()?;
        ensure!(database.sql(REPLICA, "TABLE t")? == "1");

        [other, old].into_iter().try_for_each(|node| database.set_standby(node, true))?;
        database.until_status_has("an election needs the vote of")?;
        ensure!(database.primary().is_none() && database.sql(REPLICA, "SELECT pg_is_in_recovery()")? == "t");
        Ok(())
    });
}

/// Before version 17, PostgreSQL has neither such slots nor the setting, and must not be given that.
#[test]
fn subscribers_wait_for_the_standbys_that_stream() {
    Database::test_with("wal_level = logical\n", |database| {
        let primary = database.whole()?;
        let has_failover = database.sql(primary, "SHOW server_version_num")?.parse::<u32>()? >= 170_000;
        let option = if has_failover { ", failover => true" } else { "" };
        database.sql(
            primary,
            &format!("SELECT pg_create_logical_replication_slot('feed', 'pgoutput'{option})"),
        )?;
        let awaited = "SELECT setting FROM pg_file_settings WHERE name = 'synchronized_standby_slots'";
        let [one, other] = standbys(primary);
        let until_awaits =
            |node, slots: String| database.until_says(node, awaited, if has_failover { &slots } else { "" });
        until_awaits(primary, format!("systole_{one},systole_{other}"))?;
        database.set_standby(other, true)?;
        until_awaits(primary, format!("systole_{one}"))?;
        let of_standby = Vec::from_iter(standbys(one).map(|node| format!("systole_{node}")));
        until_awaits(one, of_standby.join(","))
    });
}
