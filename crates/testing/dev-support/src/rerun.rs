// SPDX-License-Identifier: GPL-2.0-or-later
//! Running a test again in a process of its own, for what would affect the other tests: namespaces, limits, users, mutants.
//!
//! The test is identified by its thread, so these functions must be called on that thread.

use crate::skip::{Need, available, installed};
use std::ffi::OsStr;
use std::process::Command;

const INSIDE: &str = "SYSTOLE_TEST_RERUN";

/// Whether this process was started by [`rerun`].
pub fn is_rerun() -> bool {
    std::env::var_os(INSIDE).is_some()
}

/// Returns a command for the running test alone. `program` is this executable or a copy of it, and follows `wrapper`.
pub fn rerun_command(wrapper: &[&str], program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("env");
    command.args(wrapper).arg(program).args(["--exact", &crate::test_name(), "--nocapture"]).env(INSIDE, "1");
    command
}

/// Runs the running test again, and prints its output. `wrapper` is what `env` takes: settings, then a command such as `unshare`.
///
/// # Panics
///
/// Unless the test passes there.
#[expect(clippy::expect_used, reason = "a test fails by panicking")]
pub fn rerun(wrapper: &[&str]) {
    let own = std::env::current_exe().expect("the test's executable");
    let output = rerun_command(wrapper, own).output().expect("the program env");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    print!("{text}");
    // A name that selects no test gives exit code 0 too.
    assert!(
        output.status.success() && text.contains("ok. 1 passed"),
        "the test's own process: {}",
        output.status
    );
}

/// A command prefix that creates namespaces.
pub struct Namespaces(Vec<&'static str>);

impl Namespaces {
    /// Uses these options of `unshare`. Reports a skip, and returns `None`, if this user may not.
    pub fn as_root(options: &[&'static str]) -> Option<Namespaces> {
        Namespaces::first_allowed(options, &[None])
    }

    /// Like [`Namespaces::as_root`], but falls back to a user namespace. It has no users other than root.
    pub fn as_anyone(options: &[&'static str]) -> Option<Namespaces> {
        Namespaces::first_allowed(options, &[None, Some("--map-root-user")])
    }

    fn first_allowed(options: &[&'static str], extras: &[Option<&'static str>]) -> Option<Namespaces> {
        if !installed("unshare", "util-linux") {
            return None;
        }
        let mut prefixes = extras.iter().map(|extra| [&["unshare"], extra.as_slice(), options].concat());
        let allowed = prefixes.find(|prefix| {
            Command::new("env").args(prefix).arg("true").output().is_ok_and(|ended| ended.status.success())
        });
        available(allowed.is_some(), &Need::Root);
        allowed.map(Namespaces)
    }

    /// Runs the running test again in the namespaces, below `wrapper`. See [`rerun`].
    pub fn rerun(&self, wrapper: &[&str]) {
        rerun(&[&self.0[..], wrapper].concat());
    }
}
