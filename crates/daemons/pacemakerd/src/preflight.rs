// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks before the daemons start that the node's neighbours can read the CIB at its compatibility level.

use compat::{Host, PIN_VARIABLE, Pin, Severity};
use messages::core::{Level, Service};
use model::CompatLevel;
use runtime::{Environment, Log};

/// Logs each problem, and returns whether the node may start.
pub(crate) fn may_start(environment: &Environment) -> bool {
    let findings = findings(&environment.host, &environment.pin, environment.level);
    if findings.is_empty() {
        return true;
    }
    let log = Log::open(&environment.log, &environment.local_node_name(), Service::Pacemakerd.program());
    for (level, text) in &findings {
        log.write("preflight", *level, text);
        if *level == Level::Critical {
            eprintln!("pacemakerd: {text}");
        }
    }
    findings.iter().all(|(level, _)| *level != Level::Critical)
}

fn findings(host: &Host, pin: &Pin, level: CompatLevel) -> Vec<(Level, String)> {
    let mut findings = Vec::new();
    if let Err(unknown) = pin {
        findings.push((Level::Warning, format!("Ignoring {PIN_VARIABLE}: {unknown}")));
    }
    let problems = host.neighbours().into_iter().filter_map(|neighbour| neighbour.problem(level));
    findings.extend(problems.map(|problem| match problem.severity {
        Severity::Unsafe => (Level::Critical, format!("Refusing to start: {problem}")),
        Severity::Degraded => (Level::Warning, problem.to_string()),
    }));
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_node_does_not_start_beside_an_sbd_that_cannot_read_its_cib() {
        let root = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        for (name, text) in [
            ("etc/os-release", "ID=debian\nVERSION_ID=12\n"),
            ("usr/sbin/sbd", ""),
            ("run/sbd.pid", "41"),
            ("proc/41/comm", "sbd"),
        ] {
            write(name, text);
        }
        let host = Host::new(root.path());
        let found = |value| {
            let pin = compat::parse_pin(value);
            findings(&host, &pin, pin.clone().unwrap_or_default().unwrap_or_else(|| host.level()))
        };
        let levels = |pin| found(pin).into_iter().map(|(level, _)| level).collect::<Vec<_>>();
        assert_eq!(levels(None), []);
        assert_eq!(levels(Some("4")), [Level::Warning]);
        assert_eq!(levels(Some("3.0")), [Level::Critical]);
        write("var/lib/pacemaker/cib/cib.xml", "<cib crm_feature_set=\"3.20.5\"/>");
        assert_eq!(levels(None), [Level::Critical]);
        assert!(found(None)[0].1.contains("systemctl enable systole-sbd"));
    }
}
