// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs a check's command. ACLs often let an operator write meta-attributes, so it does not run as root.

use crate::{Answer, cancelled, milliseconds, readable};
use agents::{End, Invocation};
use model::secret::mask_by_form;
use nix::unistd::{Gid, Uid, geteuid};
use std::time::Duration;

/// The ID of `nobody` and of its group on Debian, RHEL and SLES. A container may have no name for it.
const NOBODY: u32 = 65534;
/// Limit on the output that an answer quotes.
const QUOTED_CHARS_MAX: usize = 200;
/// The exit codes of a shell, and of the dynamic linker, for a program that cannot be executed or found (POSIX, "Exit Status for
/// Commands"). An upgrade can take a program away under a sound service.
const NOT_RUN: [i32; 2] = [126, 127];

/// Returns the user and group of a check's process; `None` if it keeps ours.
pub(crate) fn unprivileged() -> Option<(Uid, Gid)> {
    geteuid().is_root().then_some((Uid::from_raw(NOBODY), Gid::from_raw(NOBODY)))
}

pub(crate) async fn run(line: &str, timeout: Duration, cancel: impl Future<Output = ()> + Send) -> Answer {
    let invocation = Invocation {
        program: "/bin/sh".into(),
        arguments: vec!["-c".to_owned(), line.to_owned()],
        environment: vec![("HOME".to_owned(), "/nonexistent".to_owned())],
        folder: "/".into(),
        stdin: String::new(),
        timeout_ms: milliseconds(timeout),
        spares_process_group: false,
        user: unprivileged(),
    };
    let outcome = agents::run::run(&invocation, cancel).await;
    let result = match &outcome.end {
        End::Exited(0) => return Answer::Passed,
        End::Exited(code) => format!("exit code {code}"),
        End::Signalled(signal) => format!("ended by {signal}"),
        End::TimedOut => format!("no result within {}", readable(timeout)),
        End::Cancelled => return cancelled(),
        End::NotStarted { message, .. } => {
            return Answer::Unknown(format!("no shell can be started: {message}"));
        }
    };
    let reason = match last_line([&outcome.stdout, &outcome.stderr]) {
        Some(line) => format!("{result}: {line}"),
        None => result,
    };
    match outcome.end {
        End::Exited(code) if NOT_RUN.contains(&code) => Answer::Unknown(reason),
        _ => Answer::Failed(reason),
    }
}

/// Returns the last line of a program's outputs, fit for an answer.
pub(crate) fn last_line<const N: usize>(outputs: [&str; N]) -> Option<String> {
    let last = outputs.into_iter().flat_map(str::lines).map(str::trim).rfind(|line| !line.is_empty())?;
    Some(mask_by_form(last, &['=']).chars().take(QUOTED_CHARS_MAX).collect())
}
