// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks before the daemons start that the node's neighbours can read the CIB at its compatibility level.

use compat::{Host, PIN_VARIABLE, Severity};
use messages::core::{Level, Service};
use shell::{Environment, Log};

/// Logs each problem, and returns whether the node may start.
pub(crate) fn may_start(environment: &Environment) -> bool {
    let pin = std::env::var(PIN_VARIABLE).ok().filter(|pin| !pin.is_empty());
    let findings = findings(&Host::new(&environment.paths.root), pin.as_deref());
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

fn findings(host: &Host, pin: Option<&str>) -> Vec<(Level, String)> {
    let mut findings = Vec::new();
    let level = host.node_compat(pin).map_or_else(
        |unknown| {
            findings.push((Level::Warning, format!("Ignoring {PIN_VARIABLE}: {unknown}")));
            host.level()
        },
        model::NodeCompat::level,
    );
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
        let levels = |pin| findings(&host, pin).into_iter().map(|(level, _)| level).collect::<Vec<_>>();
        assert_eq!(levels(None), []);
        assert_eq!(levels(Some("4")), [Level::Warning]);
        assert_eq!(levels(Some("3.0")), [Level::Critical]);
        write("var/lib/pacemaker/cib/cib.xml", "<cib crm_feature_set=\"3.20.5\"/>");
        assert_eq!(levels(None), [Level::Critical]);
        assert!(findings(&host, None)[0].1.contains("systemctl enable systole-sbd"));
    }
}
