// SPDX-License-Identifier: GPL-2.0-or-later
//! A node's part of `systole cluster`: it answers each line of JSON on its standard input with one on its standard output.
//!
//! The agent finishes the request that it has begun even if the command is killed, and holds the node's lock until then. A command that
//! has lost its machine closes no connection, so the agent also ends when the command's heartbeats do.

mod attributes;
mod facts;
pub(crate) mod files;
mod join;
pub(crate) mod journal;
mod keys;
mod orders;
mod programs;
mod ring;
mod services;
mod udp;
mod units;

use crate::decide::request::{Join, Request};
use crate::wire::{self, SILENCE_MAX};
use diagnostics::Failure;
use model::ExitCode;
use operations::core::witness::Intent;
use operations::{Forgotten, Operation};
pub(crate) use programs::PATH;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::ffi::OsString;
use std::io::{self, Write};
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::time::Duration;

/// The name of this program.
pub const AGENT: &str = "cluster-agent";
/// The first line. Its number changes whenever an older agent would misunderstand a request.
pub(crate) const GREETING: &str = "systole-cluster-agent 1";
const LOCK_FILE: &str = "/run/systole-cluster.lock";

/// Why a request has failed.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Fault {
    pub code: i32,
    pub text: String,
}

impl From<String> for Fault {
    fn from(text: String) -> Fault {
        Fault { code: ExitCode::ERROR.value(), text }
    }
}

impl From<Failure> for Fault {
    fn from(Failure { code, text, details }: Failure) -> Fault {
        let lines = Vec::from_iter([text.unwrap_or_else(|| code.to_string())].into_iter().chain(details));
        Fault { code: code.value(), text: lines.join("\n") }
    }
}

#[derive(Default)]
struct Agent {
    lock: Option<std::fs::File>,
    ports: udp::Ports,
    /// Set from the time when the others may count its vote until this node runs Pacemaker.
    joining: Option<Join>,
}

/// Serves requests. With an argument, it carries out the steps in that instead: see `Request::Detach`.
pub fn agent(args: Vec<OsString>) -> ExitCode {
    let ended = match &args[..] {
        [_, steps] => crate::course::detached(&steps.to_string_lossy()),
        [_] if nix::unistd::geteuid().is_root() => serve().map_err(Failure::unwritable),
        [_] => Err(Failure::new(
            ExitCode::INSUFFICIENT_PRIV,
            format_args!("needs root, and cannot run sudo: {}", as_root()),
        )),
        _ => Err(Failure::usage("this program is run by the command cluster")),
    };
    ended.map_or_else(
        |failure| {
            eprintln!("{}", failure.error_line(AGENT));
            failure.code
        },
        |()| ExitCode::OK,
    )
}

/// Returns only if it fails.
fn as_root() -> io::Error {
    std::env::current_exe()
        .map_or_else(|error| error, |own| Command::new("sudo").args(["-n", "--"]).arg(own).arg(AGENT).exec())
}

fn serve() -> io::Result<()> {
    let mut agent = Agent::default();
    let ended = agent.converse(&wire::lines(io::stdin())?, &mut io::stdout(), SILENCE_MAX);
    let finished = agent.joining.take().map_or(Ok(()), |join| join::finish_alone(&join));
    ended.and(finished.map_err(|fault| io::Error::other(fault.text)))
}

impl Agent {
    fn converse(
        &mut self,
        input: &wire::Lines,
        output: &mut impl Write,
        patience: Duration,
    ) -> io::Result<()> {
        // A login script's output may lack its newline.
        writeln!(output, "\n{GREETING}")?;
        while let Ok(line) = input.recv_timeout(patience) {
            let line = line?;
            if line.is_empty() {
                continue;
            }
            let request = serde_json::from_slice(&line).map_err(|_| {
                Fault::from("the request is not understood: install the same release of Systole".to_owned())
            });
            let reply = serde_json::to_string(&request.and_then(|request| self.handle(request)))?;
            writeln!(output, "{reply}")?;
        }
        Ok(())
    }

    fn handle(&mut self, request: Request) -> Result<Value, Fault> {
        match request {
            Request::Lock => reply(self.lock().map_err(|error| format!("cannot lock {LOCK_FILE}: {error}"))),
            Request::Facts { nodes, hosts, paths } => reply(facts::all(&nodes, &hosts, &paths)),
            Request::Journal(query) => reply(journal::read(&query)),
            Request::Clock => reply(Ok::<_, Fault>(crate::fleet::now_ms())),
            Request::Live => reply(Ok::<_, Fault>(facts::live(&[]))),
            Request::Listen(addresses) => reply(self.ports.listen(&addresses)),
            Request::Send(paths) => reply(udp::send(&paths)),
            Request::Heard => reply(std::mem::take(&mut self.ports).heard()),
            Request::SharedFiles => reply(files::shared()),
            Request::Backup => reply(facts::backup()),
            Request::Stamps(paths) => {
                reply(paths.iter().map(|path| files::stamp(path)).collect::<Result<Vec<_>, _>>())
            }
            Request::Write(all) => reply(all.iter().try_for_each(files::write)),
            Request::Install { files, sbd, conf } => reply(units::install(&files, sbd.as_deref(), &conf)),
            Request::Retire => reply(units::retire().map(drop)),
            Request::Configure(conf) => reply(files::write_conf(&conf)),
            Request::Reload => reply(units::reload()),
            Request::NextKey => reply(keys::next()),
            Request::SwitchKey => reply(keys::switch()),
            Request::DropNextKey => reply(keys::drop_next()),
            Request::ChangeWitnessKey(given) => reply(keys::change_witness_key(given)),
            Request::RetireWitnessKey => reply(keys::retire_witness_key()),
            Request::StartCorosync { has_quorum_device } => reply(units::start_corosync(has_quorum_device)),
            Request::ExpectJoin(join) => {
                self.joining = Some(join);
                Ok(Value::Null)
            }
            Request::StartPacemaker { at_boot } => {
                self.joining = None;
                reply(units::start_pacemaker(at_boot))
            }
            Request::StopPacemaker => reply(units::stop_pacemaker()),
            Request::StopCorosync => reply(units::stop_corosync()),
            Request::Halt => reply(units::halt()),
            Request::Pause => reply(services::pause()),
            Request::Unpause => reply(services::unpause()),
            Request::BeginStopStandby(nodes) => reply(services::begin_standby(&nodes)),
            Request::EndStopStandby(nodes) => reply(services::end_standby(&nodes)),
            Request::RestartWithoutSbd => reply(units::restart_without_sbd()),
            Request::SetOption { name, value } => {
                reply(orders::perform(Operation::SetOption { name, value }))
            }
            Request::TestWitness(invitation) => reply(witness::test_invitation(invitation.as_ref())),
            Request::TestPlace(place) => reply(keys::test_witness(&place)),
            Request::AddWitness(invitation) => reply(witness::accept(Intent::Add, &invitation)),
            Request::ReplaceWitness(invitation) => reply(witness::accept(Intent::Replace, &invitation)),
            Request::Hold(node, purpose) => reply(orders::hold(&node, purpose)),
            Request::Release(node) => reply(orders::release(&node)),
            Request::Forget(node) => reply(Forgotten::named(&node).purge("crm_node")),
            Request::ForgetProofs(node) => reply(orders::forget_proofs(&node)),
            Request::Settle => reply(orders::perform(Operation::Rest)),
            Request::QueryDevices(node) => reply(orders::query_devices(&node)),
            Request::TestWatchdog(node) => reply(orders::test_watchdog(&node)),
            Request::TestDevice(node) => reply(orders::test_device(&node)),
            Request::Drill { skips_links } => reply(orders::drill(skips_links)),
            Request::Detach(steps) => reply(orders::detach(&steps)),
        }
    }

    fn lock(&mut self) -> io::Result<bool> {
        use std::os::unix::fs::OpenOptionsExt as _;
        if self.lock.is_none() {
            let file = std::fs::File::options().create(true).append(true).mode(0o600).open(LOCK_FILE)?;
            match file.try_lock() {
                Ok(()) => self.lock = Some(file),
                Err(std::fs::TryLockError::WouldBlock) => {}
                Err(std::fs::TryLockError::Error(error)) => return Err(error),
            }
        }
        Ok(self.lock.is_some())
    }
}

fn reply(result: Result<impl Serialize, impl Into<Fault>>) -> Result<Value, Fault> {
    serde_json::to_value(result.map_err(Into::into)?).map_err(|error| error.to_string().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heartbeats_get_no_answer_and_silence_ends_the_session() {
        // The sender stays, like a connection to a machine without power.
        let ((sender, lines), mut output) = (std::sync::mpsc::channel(), Vec::new());
        ["", "\"Clock\"", ""].into_iter().for_each(|line| sender.send(Ok(line.into())).unwrap());
        Agent::default().converse(&lines, &mut output, Duration::from_millis(10)).unwrap();
        let output = String::from_utf8(output).unwrap();
        assert!(matches!(Vec::from_iter(output.lines())[..], ["", GREETING, clock] if clock.contains("Ok")));
    }
}
