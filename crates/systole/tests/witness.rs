// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests `systole witness` on real daemons and a real server. The test writes the arbiters' reports.

use crate::common::Town;
use anyhow::{Context, Result, ensure};
use demo::cluster::wait_for;
use model::witness::{Condition, OVERRIDE_ATTRIBUTE, Place, REPORT_ATTRIBUTE, Report};
use std::io::{BufRead, BufReader};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);

/// The witness's machine.
struct Host {
    server: Child,
    folder: PathBuf,
    _root: tempfile::TempDir,
}

fn witness(folder: &Path, arguments: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_systole"));
    command.arg("witness").args(arguments.split(' ')).arg("--folder").arg(folder);
    command
}

fn spawn(mut command: Command) -> Result<Child> {
    Ok(command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?)
}

/// Checks a command's exit code and a part of its output, and returns all of that.
fn ends(command: Child, code: i32, expected: &str) -> Result<String> {
    let output = command.wait_with_output()?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    ensure!(
        output.status.code() == Some(code) && text.contains(expected),
        "{}, or no '{expected}':\n{text}",
        output.status
    );
    Ok(text)
}

impl Host {
    fn start(owner: Option<u32>) -> Result<Host> {
        let root = tempfile::Builder::new().permissions(PermissionsExt::from_mode(0o700)).tempdir()?;
        let folder = root.path().join("state");
        std::fs::create_dir(&folder)?;
        chown(&folder, owner, owner)?;
        let server = witness(&folder, "serve --listen=127.0.0.1:0").stdout(Stdio::piped()).spawn()?;
        let mut host = Host { server, folder, _root: root };
        let greeting = BufReader::new(host.server.stdout.take().context("no pipe")?).lines().next();
        ensure!(greeting.context("the server has ended")??.starts_with("Listening on 127.0.0.1:"));
        Ok(host)
    }

    fn prints(&self, arguments: &str, code: i32, expected: &str) -> Result<String> {
        ends(spawn(witness(&self.folder, arguments))?, code, expected)
    }

    fn invite(&self, name: &str) -> Result<String> {
        let text = self.prints(&format!("invite {name} --address 127.0.0.1"), 0, "Run this")?;
        Ok(text.lines().last().context("no line")?.to_owned())
    }

    fn record(&self, place: &Place) -> PathBuf {
        let names: Vec<&str> = place.url.rsplit('/').collect();
        self.folder.join("clusters").join(names[1]).join("records").join(names[0])
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        let _ended = self.server.kill().and_then(|()| self.server.wait());
    }
}

struct Pair(Town);

impl Pair {
    fn begin(&self, line: &str) -> Result<Child> {
        let mut command = Command::new(self.0.cluster.layout().on());
        command.args(["n1", "sh", "-c", line]).current_dir(self.0.root());
        spawn(command)
    }

    fn prints(&self, line: &str, code: i32, expected: &str) -> Result<String> {
        ends(self.begin(line)?, code, expected).context(line.to_owned())
    }

    fn place(&self) -> Result<Option<Place>> {
        let cib = self.0.cluster.cib("n1")?;
        let options = cib.descend(&["configuration", "crm_config"]).context("no options")?;
        Ok(Place::read(|name| {
            options.descendants().find(|pair| pair.attr("name") == Some(name))?.attr("value")
        }))
    }

    fn next_place(&self, old: Option<&Place>) -> Result<Place> {
        wait_for("a new witness", TIMEOUT, || Ok(self.place()?.filter(|new| Some(new) != old)))
    }

    fn report(&self, node: &str, condition: Condition, place: &Place, error: &str) -> Result<()> {
        let report = Report { condition, place: place.id(), error: error.to_owned() };
        self.prints(&format!("attrd_updater -N {node} -n '{REPORT_ATTRIBUTE}' -U '{report}'"), 0, "")
            .map(drop)
    }

    fn get_ready(&self, host: &Host, place: &Place) -> Result<()> {
        std::fs::write(host.record(place), "systole-witness 1 1\n")?;
        ["n1", "n2"].iter().try_for_each(|node| self.report(node, Condition::Ready, place, ""))
    }
}

#[test]
fn a_witness_is_added_replaced_and_removed() -> Result<()> {
    let pair = Pair(Town::of(2, "")?);
    let (first, second) = (Host::start(None)?, Host::start(None)?);
    let (add, replace) = (first.invite("shop")?, second.invite("shop")?.replace(" add ", " replace "));
    pair.prints("systole witness", 0, "The cluster has no witness")?;
    pair.prints("systole witness override --force", 113, "has no witness")?;
    pair.prints(&replace, 113, "use add")?;
    pair.prints(&add.replacen("echo ", "echo 0", 1), 69, "the key is wrong")?;
    pair.prints(add.split_once("| ").context("no pipe")?.1, 64, "expected the key")?;
    pair.prints(&add.replace(" add ", " test "), 0, "refuses stale writes")?;
    pair.prints(&add.replace(" add ", " test ").replacen("echo ", "echo 0", 1), 69, "the key is wrong")?;
    pair.prints("systole witness test", 113, "has no witness")?;
    std::fs::write(pair.0.root().join("shop.invitation"), format!("\u{feff}{add}\r\n"))?;
    pair.prints("systole witness add shop.invitation --dry-run --json", 0, "\"result\": \"dry-run\"")?;
    pair.prints("systole witness test - < shop.invitation", 0, "refuses stale writes")?;
    pair.prints("systole witness add missing.invitation", 64, "a file with the invitation")?;
    ensure!(pair.place()?.is_none());

    let adding = pair.begin(&add)?;
    let place = pair.next_place(None)?;
    pair.prints("systole witness test", 0, "refuses stale writes")?;
    pair.get_ready(&first, &place)?;
    ends(adding, 0, "n2 is ready")?;
    pair.prints("systole witness add shop.invitation --json", 0, "\"result\": \"unchanged\"")?;
    pair.prints(&add.replacen("echo ", "echo 0", 1), 113, "has a witness already")?;
    pair.prints("systole witness override --force", 113, "n2 is a member too")?;
    for (line, expected) in [
        ("systole witness", &*place.url),
        ("systole witness --output-as=json", "\"condition\": \"ready\""),
        ("systole history", "witness"),
        ("systole history --output-as=json", "witness"),
    ] {
        let text = wait_for(line, TIMEOUT, || Ok(pair.prints(line, 0, expected).ok()))?;
        ensure!(!text.contains(&place.secret), "{line} shows the key");
    }

    pair.report("n2", Condition::Unreachable, &place, "no route")?;
    wait_for("the report", TIMEOUT, || Ok(pair.prints("systole witness", 0, "no route").ok()))?;
    // Unlike a first attempt, a second one takes nothing back.
    pair.prints(&format!("{add} --timeout 1s"), 124, "no route")?;
    let expected = "n2 cannot use the witness (it still uses the earlier witness): no route";
    pair.prints(&format!("{replace} --timeout 1s"), 124, expected)?;
    ensure!(pair.place()?.as_ref() == Some(&place) && first.record(&place).exists());

    drop(first);
    let (key, command) =
        replace.strip_prefix("echo ").and_then(|rest| rest.split_once(" | ")).context("no key")?;
    let replacing = pair.begin(&format!("SYSTOLE_WITNESS_KEY={key} {command} --key-from-env"))?;
    let place = pair.next_place(Some(&place))?;
    pair.get_ready(&second, &place)?;
    ends(replacing, 0, "could not be deleted")?;
    second.prints("revoke shop", 107, "will lose its witness")?;

    diskless_sbd_keeps_the_witness(&pair)?;
    let removing = pair.begin("systole witness remove")?;
    wait_for("no options", TIMEOUT, || Ok(pair.place()?.is_none().then_some(())))?;
    for node in ["n1", "n2"] {
        ensure!(second.record(&place).exists());
        pair.prints(&format!("attrd_updater -N {node} -n '{REPORT_ATTRIBUTE}' -D"), 0, "")?;
    }
    ends(removing, 0, "The cluster has no witness")?;
    second.prints("list", 0, "shop: no record")?;
    ensure!(!pair.prints("cibadmin --query -o crm_config", 0, "")?.contains("witness"));

    pair.0.cluster.stop("n2")?;
    pair.prints(&replace.replace(" replace ", " add "), 113, "n2 is not")?;
    a_lone_node_is_let_go_on(&pair, &place)
}

fn diskless_sbd_keeps_the_witness(pair: &Pair) -> Result<()> {
    let root = pair.0.cluster.layout().node("n1");
    std::os::unix::fs::symlink("/bin/cat", root.join("sbd"))?;
    // It ends with its input.
    let mut sbd = Command::new(root.join("sbd")).stdin(Stdio::piped()).spawn()?;
    std::fs::write(root.join("run/crm/sbd.pid"), sbd.id().to_string())?;
    pair.prints("systole witness remove", 113, "first turn SBD off")?;
    ensure!(sbd.wait()?.success() && pair.place()?.is_some());
    Ok(())
}

fn a_lone_node_is_let_go_on(pair: &Pair, place: &Place) -> Result<()> {
    pair.report("n1", Condition::Outrun, place, "")?;
    wait_for("the report", TIMEOUT, || Ok(pair.prints("systole witness", 0, "n1 waits").ok()))?;
    pair.prints("systole witness override", 107, "n2 has gone on without n1")?;
    let query = format!("attrd_updater -n '{OVERRIDE_ATTRIBUTE}' -Q");
    // The engine `local` numbers no rings.
    let is_set = || pair.prints(&query, 0, "value=\"0\"").is_ok();
    pair.prints("systole witness override --yes --timeout 1s", 124, "the override is withdrawn")?;
    ensure!(!is_set());
    let overriding = pair.begin("systole witness override --force")?;
    wait_for("the override", TIMEOUT, || Ok(is_set().then_some(())))?;
    pair.report("n1", Condition::Holding, place, "")?;
    ends(overriding, 0, "n1 goes on alone").map(drop)
}

#[test]
fn clusters_are_invited_listed_and_revoked() -> Result<()> {
    let host = Host::start(None)?;
    host.prints("list", 0, "No cluster")?;
    host.invite("shop")?;
    host.prints("invite shop --address 127.0.0.1", 108, "already")?;
    host.prints("invite ../shop --address 127.0.0.1", 64, "a name has")?;
    host.prints("list --output-as=json", 0, "\"name\": \"shop\"")?;
    host.prints("serve --listen=127.0.0.1:0", 1, "another witness")?;
    host.prints("revoke shop", 0, "deleted")?;
    host.prints("revoke shop", 105, "has not been invited")?;
    ends(spawn(witness(&host.folder.join("missing"), "list"))?, 69, "no witness has run").map(drop)
}

/// Runs `invite` in `folder` with a terminal as its output, and returns what that has shown.
fn invite_at_a_terminal(host: &Host, folder: &Path, name: &str, code: i32) -> Result<String> {
    let terminal = nix::pty::openpty(None, None)?;
    let mut command = witness(&host.folder, &format!("invite {name} --address 127.0.0.1"));
    let status = command.current_dir(folder).stdout(terminal.slave).stderr(Stdio::null()).status()?;
    drop(command);
    ensure!(status.code() == Some(code), "{status}");
    // The end of a terminal's output is an error.
    Ok(BufReader::new(std::fs::File::from(terminal.master)).lines().map_while(Result::ok).collect())
}

#[test]
fn a_terminal_is_not_shown_the_key() -> Result<()> {
    let (host, folder) = (Host::start(None)?, tempfile::tempdir()?);
    let shown = invite_at_a_terminal(&host, folder.path(), "shop", 0)?;
    let file = folder.path().join("shop.invitation");
    let invitation = std::fs::read_to_string(&file)?;
    let key = invitation.split(' ').nth(1).context("no key")?;
    ensure!(shown.contains("systole witness add shop.invitation") && !shown.contains(key), "{shown}");
    ensure!(file.metadata()?.mode() & 0o777 == 0o600);
    invite_at_a_terminal(&host, folder.path(), "shop", 73)?;
    ensure!(std::fs::read_to_string(&file)? == invitation);
    std::fs::remove_file(&file)?;
    invite_at_a_terminal(&host, folder.path(), "shop", 108)?;
    ensure!(!file.exists());
    Ok(())
}

/// As with systemd's `DynamicUser=`, the owner cannot pass through the parent folder.
#[test]
fn root_acts_as_the_owner_of_the_folder() -> Result<()> {
    const NOBODY: u32 = 65534;
    if !dev_support::is_root() {
        return Ok(());
    }
    let host = Host::start(Some(NOBODY))?;
    let own = tempfile::tempdir()?;
    invite_at_a_terminal(&host, own.path(), "shop", 0)?;
    std::fs::remove_file(own.path().join("shop.invitation"))?;
    invite_at_a_terminal(&host, own.path(), "shop", 108)?;
    ensure!(own.path().read_dir()?.next().is_none());
    for file in ["witness.key", "clusters/shop/key"] {
        ensure!(host.folder.join(file).metadata()?.uid() == NOBODY, "{file}");
    }
    Ok(())
}
