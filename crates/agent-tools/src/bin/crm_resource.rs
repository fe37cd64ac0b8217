// SPDX-License-Identifier: GPL-2.0-or-later
//! `crm_resource` alone, because the scheduler that it contains would slow down the start of the other tools.

fn main() {
    let arguments = Vec::from_iter(std::env::args_os());
    // `--restart` runs its worker from this file.
    let main =
        if arguments == operations::WORKER_COMMAND { operations::worker } else { tools::crm_resource::main };
    std::process::exit(main(arguments).value());
}
