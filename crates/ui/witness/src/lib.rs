// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole witness`: a cluster's commands for its witness, and those of the witness's own machine.

mod change;
mod command;
mod host;
mod invitation;
mod key;
mod report;
mod ring;

pub use change::{accept, test_invitation};
pub use command::{command, main};
use diagnostics::Failure;
pub use invitation::Invitation;
use model::ExitCode;

const PROGRAM: &str = "systole-witness";

fn block_on<T>(work: impl Future<Output = T>) -> Result<T, Failure> {
    ipc::blocking::block_on(work).map_err(|error| Failure::new(ExitCode::OSERR, error))
}
