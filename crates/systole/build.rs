// SPDX-License-Identifier: GPL-2.0-or-later
//! Links the development binary at a fixed address. Without optimization it has 300,000 relocations, which the loader would
//! apply each time that a test or an agent runs a tool. The optimized binary stays position-independent.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}
