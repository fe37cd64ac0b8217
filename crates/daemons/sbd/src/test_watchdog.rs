// SPDX-License-Identifier: GPL-2.0-or-later
//! The commands `query-watchdog` and `test-watchdog`.

use crate::Context;
use crate::watchdog::{self, Found, Watchdog};
use std::io::{self, IsTerminal as _, Write as _};
use std::path::Path;
use std::time::Duration;

/// Prints the watchdog devices.
pub fn query() {
    let _ = io::stdout().write_all(describe(&watchdog::find()).as_bytes());
}

fn describe(all: &[Found]) -> String {
    let mut text = format!("\nDiscovered {} watchdog devices:\n", all.len());
    for (place, one) in all.iter().enumerate() {
        let identity = match &one.identity {
            Ok(name) if name.is_empty() => "<unknown>".to_owned(),
            Ok(name) => name.clone(),
            Err((pid, name)) => format!("Busy: PID {pid} ({name})"),
        };
        let driver = one.driver.as_deref().unwrap_or("<unknown>");
        text +=
            &format!("\n[{}] {}\nIdentity: {identity}\nDriver: {driver}\n", place + 1, one.path.display());
        if driver == "softdog" {
            text += "CAUTION: Not recommended for use with sbd.\n";
        }
    }
    text
}

/// Arms the watchdog and lets it expire. Returns only if the test fails or the user cancels it.
pub fn test(context: &Context) -> Result<(), String> {
    let settings = &context.settings;
    let Some(path) = settings.watchdog.as_deref().filter(|_| settings.sets_watchdog_time) else {
        return Err("the watchdog is not used (options -W, -T, -w): there is nothing to test".to_owned());
    };
    let found = if settings.watchdog_is_chosen { Vec::new() } else { watchdog::find() };
    if found.len() > 1 {
        query();
        return Err("found several watchdog devices: select one with option -w".to_owned());
    }
    if io::stdin().is_terminal() {
        print!(
            "WARNING: a working watchdog resets this machine now, without a clean shutdown.\n\nProceed? [NO/Proceed] "
        );
        let _ = io::stdout().flush();
        let mut answer = String::new();
        if io::stdin().read_line(&mut answer).is_err() || answer.trim_end() != "Proceed" {
            println!("\nNot tested.");
            return Ok(());
        }
    }
    let seconds = settings.timeouts.watchdog;
    let watchdog = Watchdog::arm(Path::new(path), Some(seconds))?;
    println!("{path} is armed: this machine should reset in {seconds}s.");
    for left in (1..=seconds).rev() {
        println!("Reset countdown ... {left} seconds");
        std::thread::sleep(Duration::from_secs(1));
    }
    println!("System expected to reset any moment ...");
    std::thread::sleep(Duration::from_secs(7));
    watchdog.disarm();
    Err(format!("{path} has not reset this machine: sbd cannot rely on it"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn watchdogs_are_described() {
        let soft = Found {
            path: "/dev/watchdog0".into(),
            identity: Ok("Software Watchdog".into()),
            driver: Some("softdog".into()),
        };
        let busy =
            Found { path: "/dev/watchdog1".into(), identity: Err((7, "systemd".into())), driver: None };
        assert_eq!(
            describe(&[soft, busy]),
            "\nDiscovered 2 watchdog devices:\n\n[1] /dev/watchdog0\nIdentity: Software Watchdog\nDriver: softdog\nCAUTION: \
             Not recommended for use with sbd.\n\n[2] /dev/watchdog1\nIdentity: Busy: PID 7 (systemd)\nDriver: <unknown>\n"
        );
    }
}
