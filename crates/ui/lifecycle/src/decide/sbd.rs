// SPDX-License-Identifier: GPL-2.0-or-later
//! SBD's settings file, in the form that pcs writes (`create_sbd_config` in its `lib/sbd.py`).

use super::facts::Machine;
use super::request::FORMER;
use model::NodeName;
use model::settings::values;

/// Debian's path, and that of the other distributions.
pub const FILES: [&str; 2] = ["/etc/default/sbd", "/etc/sysconfig/sbd"];

/// The values in the file that the distributions' package `sbd` installs, which nobody has chosen.
const SHIPPED: [(&str, &str); 7] = [
    ("SBD_DELAY_START", "no"),
    ("SBD_MOVE_TO_ROOT_CGROUP", "auto"),
    ("SBD_PACEMAKER", "yes"),
    ("SBD_STARTMODE", "always"),
    ("SBD_SYNC_RESOURCE_STARTUP", "yes"),
    ("SBD_TIMEOUT_ACTION", "flush,reboot"),
    ("SBD_WATCHDOG_TIMEOUT", "5"),
];

/// Returns the settings of a new cluster, which [`for_machine`] completes.
pub fn diskless(watchdog_s: u32) -> String {
    format!(
        "SBD_DELAY_START=no\nSBD_PACEMAKER=yes\nSBD_STARTMODE=always\nSBD_WATCHDOG_TIMEOUT={watchdog_s}\nSBD_OPTS=\"-n node\"\n"
    )
}

pub fn disks(settings: &str) -> Vec<String> {
    values(settings).get("SBD_DEVICE").map(|line| model::sbd::disks(line)).unwrap_or_default()
}

pub fn watchdog_s(settings: &str) -> u32 {
    model::sbd::watchdog_s(values(settings).get("SBD_WATCHDOG_TIMEOUT").map_or("", String::as_str))
}

/// Adapts another node's settings: the distribution's SBD resets its node when the one after `-n` fails.
pub fn for_machine(settings: &str, machine: &Machine) -> String {
    let named = with(settings, "SBD_OPTS", renamed(settings, &machine.name).as_deref());
    with(&named, "SBD_WATCHDOG_DEV", Some(&machine.facts.watchdog.device))
}

/// Returns a warning if new settings take the place of some that an administrator has made on the machine. They are not merged: an
/// option such as `-d` or `-1` would give one node other disks or timeouts than its peers count on.
pub fn check_replaced(settings: &str, machine: &Machine) -> Option<String> {
    let (own, new) = (machine.facts.sbd.as_ref().or(machine.facts.unused_sbd.as_ref())?, values(settings));
    let is_lost = |(name, value): &(String, String)| {
        !value.is_empty()
            && new.get(name) != Some(value)
            && !SHIPPED.iter().any(|it| it.0 == name && it.1 == value)
    };
    let lost = values(own).into_iter().filter(is_lost).map(|(name, value)| format!("{name}=\"{value}\""));
    let lost = Vec::from_iter(lost).join(", ");
    (!lost.is_empty()).then(|| {
        format!(
            "on {}, the cluster's settings for SBD replace {lost}; the old file goes to {FORMER}",
            machine.name
        )
    })
}

/// Returns `SBD_OPTS` with another node's name; `None` if it has none.
fn renamed(settings: &str, name: &NodeName) -> Option<String> {
    let options = values(settings).remove("SBD_OPTS")?;
    let mut words = Vec::from_iter(options.split_whitespace());
    let place = words.iter().position(|word| word.starts_with("-n"))?;
    let end = if words[place] == "-n" { place + 2 } else { place + 1 };
    words.splice(place..end.min(words.len()), ["-n", name.as_str()]);
    Some(words.join(" "))
}

/// Replaces a variable, unless the value is `None`.
fn with(settings: &str, name: &str, value: Option<&str>) -> String {
    let Some(value) = value else { return settings.to_owned() };
    let others = settings.lines().filter(|line| !values(line).contains_key(name));
    let escaped =
        ["\\", "\"", "$", "`"].iter().fold(value.to_owned(), |text, it| text.replace(it, &format!("\\{it}")));
    let quote =
        if value.chars().all(|it| it.is_ascii_alphanumeric() || "/_-.".contains(it)) { "" } else { "\"" };
    String::from_iter(others.map(|line| format!("{line}\n"))) + &format!("{name}={quote}{escaped}{quote}\n")
}
