// SPDX-License-Identifier: GPL-2.0-or-later
//! LSB init scripts: maps their exit codes to OCF codes, and generates metadata from their comment header. Init
//! scripts take no parameters.
//!
//! See <https://refspecs.linuxbase.org/LSB_5.0.0/LSB-Core-generic/LSB-Core-generic/iniscrptact.html> and, for the
//! header, <https://refspecs.linuxbase.org/LSB_5.0.0/LSB-Core-generic/LSB-Core-generic/initscrcomconv.html>.

use crate::service_metadata::ServiceMetadata;
use crate::standard::Call;
use crate::{End, Finder, Invocation, Outcome, Verdict, find::BadName, verdict_without_code};
use model::{ExecStatus, OcfCode};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Cluster-specific extensions to the LSB `status` codes.
const STATUS_NOT_INSTALLED: i32 = 150;
const STATUS_INSUFFICIENT_PRIVILEGES: i32 = 151;

/// Limits how much of a script is searched for the header.
const HEAD_BYTES: u64 = 64 << 10;

/// Builds the command for a call. Fails if the script name is invalid.
pub fn invocation(finder: &Finder, call: &Call<'_>) -> Result<Invocation, BadName> {
    let argument = if call.action == "monitor" { "status" } else { call.action };
    Ok(call.command(finder.init_script(call.agent)?, vec![argument.to_owned()]))
}

/// Maps the process's outcome to an OCF result.
pub fn verdict(action: &str, invocation: &Invocation, outcome: &Outcome) -> Verdict {
    if let Some(verdict) = verdict_without_code("Resource agent", invocation, outcome) {
        return verdict;
    }
    let code = if let End::Exited(code) = outcome.end { code } else { -1 };
    let rc = match (action, code) {
        ("monitor" | "status", 0) => OcfCode::OK,
        // Not running, with or without a stale PID or lock file.
        ("monitor" | "status", 1..=3) => OcfCode::NOT_RUNNING,
        ("monitor" | "status", STATUS_NOT_INSTALLED) => OcfCode::NOT_INSTALLED,
        ("monitor" | "status", STATUS_INSUFFICIENT_PRIVILEGES) => OcfCode::INSUFFICIENT_PRIV,
        ("monitor" | "status", _) => OcfCode::UNKNOWN_ERROR,
        // For other actions, LSB codes 0 to 7 equal the OCF codes.
        (_, 0..=7) => OcfCode::new(code),
        _ => OcfCode::UNKNOWN_ERROR,
    };
    Verdict { rc, status: ExecStatus::Done, reason: None }
}

/// Reads the first 64 KiB of a script, for [`metadata`].
pub fn head_of(script: &Path) -> io::Result<String> {
    let mut head = Vec::new();
    File::open(script)?.take(HEAD_BYTES).read_to_end(&mut head)?;
    Ok(String::from_utf8_lossy(&head).into_owned())
}

/// Generates agent metadata from a script's LSB header.
pub fn metadata(name: &str, script: &str) -> String {
    let head = Head::read(script);
    let value = |key: &str| head.0.get(key).map(String::as_str);
    let details = DETAILS.map(|key| (key, value(key).unwrap_or_default()));
    ServiceMetadata {
        quote: '\'',
        name,
        long: value("Description").unwrap_or(name),
        short: value("Short-Description").unwrap_or(name),
        actions: &ACTIONS,
        special: "LSB",
        details: &details,
    }
    .text()
}

const DETAILS: [&str; 7] = [
    "Provides",
    "Required-Start",
    "Required-Stop",
    "Should-Start",
    "Should-Stop",
    "Default-Start",
    "Default-Stop",
];

const ACTIONS: [(&str, &str, Option<&str>); 7] = [
    ("meta-data", "5s", None),
    ("start", "15s", None),
    ("stop", "15s", None),
    ("status", "15s", None),
    ("restart", "15s", None),
    ("force-reload", "15s", None),
    ("monitor", "15s", Some("15s")),
];

/// The fields of an LSB header. Values are verbatim, including newlines.
struct Head(BTreeMap<String, String>);

impl Head {
    fn read(script: &str) -> Head {
        let mut values: BTreeMap<String, String> = BTreeMap::new();
        let mut lines = script.lines().skip_while(|line| !line.starts_with("### BEGIN INIT INFO")).skip(1);
        let mut description = false;
        while let Some(line) =
            lines.next().filter(|line| line.starts_with('#') && *line != "### END INIT INFO")
        {
            let continued =
                line.strip_prefix('#').filter(|rest| rest.starts_with("  ") || rest.starts_with('\t'));
            if let Some(rest) = continued.filter(|_| description) {
                if let Some(text) = values.get_mut("Description") {
                    text.push_str(&format!("{rest}\n"));
                }
                continue;
            }
            description = false;
            let Some((key, value)) = line.strip_prefix("# ").and_then(|line| line.split_once(':')) else {
                continue;
            };
            if !values.contains_key(key) {
                // Only this field may have continuation lines.
                description = key == "Description";
                values.insert(key.to_owned(), format!("{value}\n"));
            }
        }
        Head(values)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn invoked(script: &str, action: &str) -> Result<Invocation, BadName> {
        let parameters = BTreeMap::new();
        let call = Call {
            provider: "",
            agent: script,
            resource: "r",
            action,
            parameters: &parameters,
            timeout_ms: 1,
        };
        invocation(&Finder::default(), &call)
    }

    fn judged(action: &str, code: i32) -> OcfCode {
        let outcome =
            Outcome { pid: None, end: End::Exited(code), stdout: String::new(), stderr: String::new() };
        verdict(action, &invoked("x", action).unwrap(), &outcome).rc
    }

    #[test]
    fn status_has_codes_of_its_own() {
        assert_eq!([1, 2, 3].map(|code| judged("monitor", code)), [OcfCode::NOT_RUNNING; 3]);
        assert_eq!(judged("status", 1), OcfCode::NOT_RUNNING);
        assert_eq!(judged("monitor", 4), OcfCode::UNKNOWN_ERROR);
        assert_eq!(judged("monitor", 151), OcfCode::INSUFFICIENT_PRIV);
        assert_eq!(judged("start", 3), OcfCode::new(3));
        assert_eq!(judged("start", 8), OcfCode::UNKNOWN_ERROR);
    }

    #[test]
    fn a_script_is_asked_for_its_status() {
        let invocation = invoked("x", "monitor").unwrap();
        assert_eq!(invocation.arguments, ["status"]);
        assert_eq!(invocation.program, std::path::Path::new("/etc/init.d/x"));
        assert_eq!(invoked("/opt/x", "stop").unwrap().program, std::path::Path::new("/opt/x"));
        assert!(invoked("../x", "stop").is_err());
    }

    #[test]
    fn a_head_becomes_a_description() {
        let script = "#!/bin/sh\n# Provides: nothing\n### BEGIN INIT INFO\n# Provides:  web\n# Provides: more\n\
                      # Required-Start: $network\n# Description: Serves <pages>\n#  & pictures\n#\tand films\n\
                      # Short-Description: Web\n### END INIT INFO\n# Default-Stop: 1\n";
        let text = metadata("web", script);
        let agent = crate::Description::parse(&text).unwrap();
        assert_eq!((agent.name.as_str(), agent.short.as_deref()), ("web", Some("Web")));
        assert_eq!(agent.long.as_deref(), Some("Serves <pages>\n  & pictures\n\tand films"));
        let special = agent.xml.child("special").unwrap();
        let detail = |name| special.child(name).unwrap().text().trim().to_owned();
        assert_eq!((detail("Provides"), detail("Default-Stop")), ("web".to_owned(), String::new()));
        assert_eq!(agent.action("monitor").unwrap().interval, Some(model::Interval::from_secs(15)));
        assert!(text.contains("    <action name='monitor' timeout='15s' interval='15s' />\n"), "{text}");
        let bare = crate::Description::parse(&metadata("x", "#!/bin/sh\n")).unwrap();
        assert_eq!((bare.long.as_deref(), bare.short.as_deref()), (Some("x"), Some("x")));
    }
}
