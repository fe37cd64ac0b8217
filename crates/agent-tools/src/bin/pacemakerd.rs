// SPDX-License-Identifier: GPL-2.0-or-later
//! `pacemakerd` alone, because agents ask it for Pacemaker's version in each action.

fn main() {
    std::process::exit(pacemakerd::main(std::env::args_os().collect()).value());
}
