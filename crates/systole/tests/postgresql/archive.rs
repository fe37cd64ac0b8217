// SPDX-License-Identifier: GPL-2.0-or-later
//! The archive across promotions, and restores from it.

use super::database::{Database, NODES};
use super::{kill_server, standbys};
use anyhow::{Result, ensure};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Never overwrites. Files with these names in the archive change what it does.
const COMMAND: &str = r#"to=${0%/*}; [ ! -e "$to/fails" ] || exit 1
while [ -e "$to/hangs" ]; do sleep 0.1; done
if [ -e "$to/$2" ]; then [ ! -e "$to/strict" ] && cmp "$1" "$to/$2"; exit; fi
cp "$1" "$to/.$$" && mv "$to/.$$" "$to/$2""#;

struct Archive<'a> {
    database: &'a Database,
    folder: &'a Path,
}

impl Archive<'_> {
    /// Runs `test` on a whole cluster that has a base backup.
    fn test(test: impl FnOnce(&Database, &Archive<'_>) -> Result<()>) {
        let folder = tempfile::tempdir().unwrap();
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).unwrap();
        fs::write(folder.path().join("push"), COMMAND).unwrap();
        fs::set_permissions(folder.path().join("push"), fs::Permissions::from_mode(0o644)).unwrap();
        let settings = format!(
            "archive_mode = on\narchive_command = 'sh {}/push %p %f'\nrecovery_target_name = ''\n",
            folder.path().display()
        );
        Database::test_with(&settings, |database| {
            let archive = Archive { database, folder: folder.path() };
            let mut backup = database.client("pg_basebackup", database.whole()?)?;
            dev_support::check(backup.args(["--no-sync", "-c", "fast", "-D"]).arg(archive.backup()))?;
            test(database, &archive)
        });
    }

    fn backup(&self) -> PathBuf {
        self.database.pgdata("backup")
    }

    fn set(&self, fault: &str, is_on: bool) -> Result<()> {
        let file = self.folder.join(fault);
        Ok(if is_on { fs::write(file, "") } else { fs::remove_file(file) }?)
    }

    /// Commits a row, and ends its segment. Returns that segment's name.
    fn write(&self, primary: &str, row: u32) -> Result<String> {
        self.database.sql(primary, &format!("INSERT INTO t VALUES ({row})"))?;
        self.database.sql(primary, "SELECT pg_walfile_name(pg_switch_wal() - 1)")
    }

    fn until_it_has(&self, name: &str) -> Result<()> {
        self.database.until(&format!("{name} in the archive"), || self.folder.join(name).exists())
    }

    /// Starts or stops the server of n1 by hand.
    fn pg_ctl(&self, action: &str) -> Result<()> {
        let (data, config) = (self.database.pgdata("n1"), self.database.config("n1"));
        let mut pg_ctl = self.database.postgresql.program("pg_ctl");
        pg_ctl.args([action, "-s", "-o", &format!("--config-file={}", config.display()), "-D"]).arg(&data);
        dev_support::check(pg_ctl.arg("-l").arg(data.with_extension("systole").join("log")))
    }

    /// Does what a backup tool does on n1, after the database's stop.
    fn restore(&self, settings: &str) -> Result<()> {
        self.database.run_all(false)?;
        let data = self.database.pgdata("n1");
        fs::remove_dir_all(&data)?;
        dev_support::check(Command::new("cp").arg("-a").args([&self.backup(), &data]))?;
        let (file, folder) = (data.join("postgresql.auto.conf"), self.folder.display());
        fs::write(
            &file,
            format!("{}restore_command = 'cp {folder}/%f %p'\n{settings}", fs::read_to_string(&file)?),
        )?;
        dev_support::check(
            Command::new("cp").arg("-a").args(["PG_VERSION", "recovery.signal"].map(|it| data.join(it))),
        )
    }
}

#[test]
fn a_backup_restores_every_row_after_a_lost_primary_and_a_switchover() {
    Archive::test(|database, archive| {
        let lost = database.whole()?;
        archive.set("fails", true)?;
        (1..=3).try_for_each(|row| archive.write(lost, row).map(drop))?;
        database.until_status_has("does not reach the archive")?;
        database.expect("status", 1, "fails")?;
        // The standbys must keep those segments through their restart points.
        for row in 4..=5 {
            database.sql(lost, "CHECKPOINT")?;
            archive.write(lost, row)?;
            let rows = Vec::from_iter((1..=row).map(|it| it.to_string())).join(" ");
            database.all_have(&rows)?;
            let slots = "SELECT count(*) > 0 FROM pg_replication_slots
                WHERE restart_lsn = (SELECT redo_lsn FROM pg_control_checkpoint())";
            for standby in standbys(lost) {
                let has_moved = || database.sql(standby, "CHECKPOINT").and(database.sql(standby, slots));
                database.until("the slots", || has_moved().is_ok_and(|it| it == "t"))?;
                database.sql(standby, "CHECKPOINT")?;
            }
        }
        kill_server(database, lost)?;
        database.set_standby(lost, true)?;
        let second = database.successor(lost)?;
        fs::remove_dir_all(database.pgdata(lost))?;
        archive.set("fails", false)?;
        database.set_standby(lost, false)?;
        ensure!(database.whole()? == second);

        archive.set("hangs", true)?;
        archive.write(second, 6)?;
        database.expect(&format!("move db-clone {lost} --yes"), 0, "is promoted")?;
        archive.set("hangs", false)?;
        archive.until_it_has(&archive.write(lost, 7)?)?;
        database.whole()?;
        let kept = database.pgdata(second).with_extension("systole").join("kept/unarchived");
        database.until("the end of the kept WAL", || kept.read_dir().is_ok_and(|it| it.count() == 0))?;

        archive.restore("")?;
        database.expect("postgresql restore db-clone n1 --yes", 0, "is restored")?;
        database.all_have("1 2 3 4 5 6 7")
    });
}

/// PostgreSQL's manual has such a command as its example.
#[test]
fn a_command_that_refuses_what_it_has_already_does_not_block_the_archive() {
    Archive::test(|database, archive| {
        let [old, new] = standbys(database.whole()?);
        archive.set("strict", true)?;
        archive.set("fails", true)?;
        database.expect(&format!("move db-clone {old} --yes"), 0, "is promoted")?;
        let segment = archive.write(old, 1)?;
        let twice = [format!("{}.history", &segment[..8]), segment];
        // As if the primary had ended between the copy and its mark.
        let files = twice.iter().map(|name| database.pgdata(old).join("pg_wal").join(name));
        dev_support::check(Command::new("cp").arg("-a").args(files).arg(archive.folder))?;
        database.expect(&format!("move db-clone {new} --yes"), 0, "is promoted")?;
        archive.set("fails", false)?;
        let kept = database.pgdata(new).with_extension("systole").join("kept/unarchived");
        let refused = twice.map(|name| kept.join(name + ".refused"));
        database.until("the refusals", || {
            archive.write(new, 2).and_then(|it| archive.until_it_has(&it)).is_ok()
                && refused.iter().all(|file| file.exists())
        })?;
        database.until_status_has(&format!("{new} has files in kept/unarchived"))?;
        refused.iter().try_for_each(fs::remove_file)?;
        database.whole().map(drop)
    });
}

#[test]
fn a_primary_that_does_not_archive_is_reported() {
    Archive::test(|database, archive| {
        let old = database.whole()?;
        let [new, _] = standbys(old);
        archive.until_it_has(&archive.write(old, 1)?)?;
        database.sql(new, "ALTER SYSTEM SET archive_mode = off")?;
        database.set_standby(new, true)?;
        database.tool("crm_resource", &["--wait"])?;
        database.set_standby(new, false)?;
        database.whole()?;
        database.expect(&format!("move db-clone {new} --yes"), 0, "is promoted")?;
        database.until_status_has("may have a gap")
    });
}

#[test]
fn a_recovery_is_not_taken_past_its_target() {
    Archive::test(|database, archive| {
        let primary = database.whole()?;
        archive.write(primary, 1)?;
        database.sql(primary, "SELECT pg_create_restore_point('before'); DELETE FROM t")?;
        archive.until_it_has(&archive.write(primary, 2)?)?;
        archive.restore("recovery_target_name = 'before'\n")?;
        // The steps by hand, for which the other members must be empty.
        for data in NODES.map(|node| database.pgdata(node)) {
            fs::remove_file(data.with_extension("systole").join("record"))?;
        }
        standbys("n1").into_iter().try_for_each(|node| fs::remove_dir_all(database.pgdata(node)))?;
        archive.pg_ctl("start")?;
        let until_paused = || database.until_says("n1", "SELECT pg_get_wal_replay_pause_state()", "paused");
        let is_refused = || {
            database.run_all(true)?;
            database.until_status_has("its recovery from a backup has not ended")?;
            ensure!(database.primary().is_none());
            database.run_all(false)
        };
        until_paused()?;
        archive.pg_ctl("stop")?;
        is_refused()?;

        let signal = database.pgdata("n1").join("recovery.signal");
        for name in ["standby.signal", "no signal"] {
            let renamed = signal.with_file_name(name);
            fs::rename(&signal, &renamed)?;
            is_refused()?;
            fs::rename(renamed, &signal)?;
        }

        archive.pg_ctl("start")?;
        until_paused()?;
        database.sql("n1", "SELECT pg_wal_replay_resume()")?;
        database.until_says("n1", "SELECT pg_is_in_recovery()", "f")?;
        archive.pg_ctl("stop")?;
        database.run_all(true)?;
        database.whole()?;
        database.all_have("1")
    });
}

#[test]
fn one_command_restores_all_members_to_a_point_and_a_failed_attempt_costs_nothing() {
    Archive::test(|database, archive| {
        database.expect("postgresql restore db-clone n1 --yes", 113, "must be stopped")?;
        // A standby could not replay this WAL with the configured limit.
        database.set("settings", "max_connections=30")?;
        database.until_status_has("wait for a restart on n1, n2")?;
        database.expect("restart db-clone --rolling --yes", 0, "")?;
        let primary = database.whole()?;
        archive.write(primary, 1)?;
        database.sql(primary, "SELECT pg_create_restore_point('before'); DELETE FROM t")?;
        archive.until_it_has(&archive.write(primary, 2)?)?;

        archive.restore("recovery_target_name = 'never'\n")?;
        database.expect("postgresql restore db-clone n2 --yes", 1, "has no restored backup")?;
        database.tool("crm_resource", &["--wait"])?;
        database.expect(
            "postgresql restore db-clone n1 --yes",
            1,
            "recovery ended before configured recovery target",
        )?;
        archive.restore("recovery_target_name = 'before'\n")?;
        ensure!(database.kept("n2").is_empty() && database.kept("n3").is_empty());
        database.expect("postgresql restore db-clone n1 --yes", 0, "is restored")?;
        ensure!(database.whole()? == "n1");
        database.all_have("1")?;
        ensure!(matches!(&database.kept("n2")[..], [name] if name.ends_with("-data")));
        archive.until_it_has(&archive.write("n1", 3)?)
    });
}

#[test]
fn members_catch_up_from_the_archive_and_are_copied_from_a_backup() {
    Archive::test(|database, archive| {
        let primary = database.whole()?;
        let [behind, emptied] = standbys(primary);
        database.set("restore_command", &format!("cp {}/%f %p", archive.folder.display()))?;
        database.set("copy_command", &format!("cp -aT {} %p", archive.backup().display()))?;
        database.set("settings", "max_slot_wal_keep_size=0")?;
        database.until_says(primary, "SHOW max_slot_wal_keep_size", "0")?;
        database.set_standby(behind, true)?;
        for row in 1..=4 {
            archive.until_it_has(&archive.write(primary, row)?)?;
            database.sql(primary, "CHECKPOINT")?;
        }
        database.set_standby(behind, false)?;
        database.whole()?;
        ensure!(
            database.log(behind).contains("Getting WAL from the archive") && database.kept(behind).is_empty()
        );

        database.set_standby(emptied, true)?;
        fs::remove_dir_all(database.pgdata(emptied))?;
        let copies = database.log(emptied).matches("Copying the database from n").count();
        database.set_standby(emptied, false)?;
        database.whole()?;
        let log = database.log(emptied);
        ensure!(
            log.contains("from a backup") && log.matches("Copying the database from n").count() == copies
        );
        database.all_have("1 2 3 4")
    });
}

#[test]
fn the_replaced_database_does_not_return_if_the_restored_member_fails() {
    Archive::test(|database, archive| {
        let primary = database.whole()?;
        archive.write(primary, 1)?;
        database.sql(primary, "SELECT pg_create_restore_point('before'); DELETE FROM t")?;
        archive.until_it_has(&archive.write(primary, 2)?)?;
        archive.restore("recovery_target_name = 'before'\n")?;
        // Copies that are refused stand for ones that take hours.
        let (hba, rules) = (database.pgdata("hba"), fs::read_to_string(database.pgdata("hba"))?);
        fs::write(&hba, "local all all peer\n")?;
        database.expect("postgresql restore db-clone n1 --yes", 0, "is restored")?;
        database.until("the copies", || database.log("n1").matches("no pg_hba.conf entry").count() > 4)?;
        fs::write(&hba, rules)?;
        database.set_standby("n1", true)?;
        let waits = || {
            database
                .systole("status")
                .is_ok_and(|it| it.1.contains("may be incomplete") || it.1.contains("has replaced its data"))
        };
        database.until("an election's outcome", || database.primary().is_some() || waits())?;
        ensure!(database.primary().is_none(), "the database with the DELETE serves again");
        database.set_standby("n1", false)?;
        ensure!(database.whole()? == "n1");
        database.all_have("1")
    });
}

#[test]
fn members_that_have_missed_a_restore_are_promoted_only_with_consent() {
    Archive::test(|database, archive| {
        let primary = database.whole()?;
        archive.write(primary, 1)?;
        database.sql(primary, "SELECT pg_create_restore_point('before'); DELETE FROM t")?;
        archive.until_it_has(&archive.write(primary, 2)?)?;
        database.all_have("2")?;
        archive.restore("recovery_target_name = 'before'\n")?;
        ["n2", "n3"].into_iter().try_for_each(|node| database.set_standby(node, true))?;
        database.expect("postgresql restore db-clone n1 --yes", 0, "is restored")?;
        database.set_standby("n1", true)?;
        database.set_standby("n2", false)?;
        database.set_standby("n3", false)?;
        let waits = || database.systole("status").is_ok_and(|it| it.1.contains("has replaced its data"));
        database.until("an election's outcome", || database.primary().is_some() || waits())?;
        ensure!(database.primary().is_none(), "the database with the DELETE serves again");
        // The command refuses a member that is still starting, or has less WAL than the other.
        database.until("a forced promotion", || {
            ["n2", "n3"].iter().any(|node| {
                database
                    .systole(&format!("postgresql promote db-clone {node} --accept-loss --yes"))
                    .is_ok_and(|it| it.0 == 0)
            })
        })?;
        database.set_standby("n1", false)?;
        database.all_have("2")
    });
}

/// Leaves one member with the rows up to 1, and the archive with row 2 on a later timeline. Returns that member and timeline.
fn lose_all_but_one(
    database: &Database,
    archive: &Archive<'_>,
    diverges: bool,
) -> Result<(&'static str, String)> {
    database.set("restore_command", &format!("cp {}/%f %p", archive.folder.display()))?;
    database.set("copy_command", &format!("cp -aT {} %p", archive.backup().display()))?;
    database.tool("crm_resource", &["--wait"])?;
    let first = database.whole()?;
    archive.write(first, 1)?;
    database.all_have("1")?;
    if diverges {
        standbys(first).into_iter().try_for_each(|standby| database.set_standby(standby, true))?;
        archive.set("fails", true)?;
        database.sql(first, "SET synchronous_commit = local; INSERT INTO t VALUES (9)")?;
    }
    database.set_standby(first, true)?;
    if diverges {
        archive.set("fails", false)?;
        standbys(first).into_iter().try_for_each(|standby| database.set_standby(standby, false))?;
    }
    let second = database.successor(first)?;
    let segment = archive.write(second, 2)?;
    archive.until_it_has(&segment)?;
    standbys(first)
        .into_iter()
        .try_for_each(|node| database.tool("crm_standby", &["-N", node, "-v", "on"]).map(drop))?;
    database.until("the stops", || NODES.iter().all(|node| database.postmaster(node).is_none()))?;
    database.set_standby(first, false)?;
    database.until_status_has(&format!("{first} waiting"))?;
    Ok((first, segment[..8].to_owned()))
}

#[test]
fn a_forced_promotion_replays_the_archive_and_takes_a_later_timeline() {
    for (diverges, option, says, rows) in [
        (false, "", "replays first", "1 2 3"),
        (true, "", "restores a backup", "1 2 3"),
        (false, " --ignore-archive", "are lost too", "1 3"),
    ] {
        Archive::test(|database, archive| {
            archive.set("strict", true)?;
            let (last, used) = lose_all_but_one(database, archive, diverges)?;
            let command = format!("postgresql promote db-clone {last} --accept-loss{option}");
            // The divergence was made with an archive that fails.
            let failures = || database.log(last).matches("archive command failed").count();
            let earlier = failures();
            database.expect(&format!("{command} --dry-run"), 0, says)?;
            database.expect(&format!("{command} --yes"), 0, "is promoted")?;
            let segment = archive.write(last, 3)?;
            ensure!(segment[..8] > *used, "{segment} follows the timeline {used}");
            archive.until_it_has(&segment)?;
            ensure!(database.kept(last).iter().any(|name| name.ends_with("-data")) == diverges);
            // Without the archive, it ends the same timeline again, and offers its last segment a second time.
            ensure!(!option.is_empty() || failures() == earlier);
            standbys(last).into_iter().try_for_each(|node| database.set_standby(node, false))?;
            database.all_have(rows)
        });
    }
}

#[test]
fn a_forced_promotion_is_repeated_after_the_archive_was_away() {
    Archive::test(|database, archive| {
        let (last, _) = lose_all_but_one(database, archive, true)?;
        let folder = archive.folder.display();
        database.set("restore_command", &format!("test ! -e {folder}/away && cp {folder}/%f %p"))?;
        database.set(
            "copy_command",
            &format!("cp -aT {} %p && rm %p/pg_wal/0* && touch {folder}/away", archive.backup().display()),
        )?;
        database.tool("crm_resource", &["--wait"])?;
        let command = format!("postgresql promote db-clone {last} --accept-loss --yes");
        database.expect(&command, 1, "cannot replay the archive")?;
        archive.set("away", false)?;
        database.until("the promotion", || database.systole(&command).is_ok_and(|(code, _)| code == 0))?;
        database.until_says(last, "SELECT string_agg(n::text, ' ' ORDER BY n) FROM t", "1 2")
    });
}

#[test]
fn a_second_forced_promotion_replaces_the_consent_of_the_first() {
    Archive::test(|database, archive| {
        let (last, _) = lose_all_but_one(database, archive, false)?;
        let folder = archive.folder.display();
        let hang = format!(
            "case %p in *fetched) touch {folder}/begun; while test -e {folder}/slow; do sleep 1; done;; esac"
        );
        archive.set("slow", true)?;
        database.set("restore_command", &format!("{hang}; cp {folder}/%f %p"))?;
        database.tool("crm_resource", &["--wait"])?;
        let command = format!("postgresql promote db-clone {last} --accept-loss --yes");
        database.expect(&format!("{command} --no-wait"), 0, "Begun")?;
        database.until("the replay", || archive.folder.join("begun").exists())?;
        database.until_status_has(&format!("{last} recovering"))?;
        database.expect(&format!("{command} --ignore-archive"), 0, "Withdrawing the consent")?;
        archive.set("slow", false)?;
        database.until_says(last, "SELECT string_agg(n::text, ' ' ORDER BY n) FROM t", "1")
    });
}
