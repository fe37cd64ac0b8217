// SPDX-License-Identifier: GPL-2.0-or-later
//! The program behind `cargo xtask lab`.

use clap::Parser;

#[derive(Parser)]
#[command(bin_name = "cargo xtask")]
enum Task {
    /// Boot Debian machines on this host, install a cluster and inject faults (as root)
    Lab(lab::Options),
}

fn main() -> anyhow::Result<std::process::ExitCode> {
    let Task::Lab(options) = Task::parse();
    lab::run(&options)
}
