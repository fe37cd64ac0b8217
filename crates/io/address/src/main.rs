// SPDX-License-Identifier: GPL-2.0-or-later
//! The agent as a program of its own, so that its tests need not build `systole`.

fn main() {
    std::process::exit(address::main(std::env::args_os().collect()).value());
}
