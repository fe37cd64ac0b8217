// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab false-alarms`: routine administration of a service must not count as its failure.
//!
//! The monitors' interval is a day, so only a monitor that an event has triggered can report a failure. A cluster that
//! had stopped watching nginx would pass trivially. So each round has a new monitor, which keeps the executor from
//! falling back to polling after many events in a row, and nginx is killed after each series as a control.

use crate::journal::{Message, Record};
use crate::paths::LabPaths;
use crate::tour::DEBIAN;
use crate::tour::testbed::Testbed;
use crate::web_cluster::{self, Configuration, IPADDR2, KILL_NGINX, Nginx};
use crate::{trace, wait};
use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use std::time::Duration;

const MONITOR_INTERVAL: Duration = Duration::from_secs(86_400);
/// The pause before a round, for the executor to subscribe to events, and after it, for the reaction to them.
const PAUSE: Duration = Duration::from_millis(300);
/// The time that a delayed reaction to the last round gets to show. It exceeds `triggers::RESTART_GRACE`.
const FINAL_PAUSE: Duration = Duration::from_secs(7);
/// The timeout for a new monitor's result, and for recovering the killed nginx.
const REACTION_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Routine {
    /// Reload the configuration
    Reload,
    /// `systemctl restart`; only for systemd:nginx
    Restart,
    /// Rotate the log with logrotate
    Rotate,
    /// `systemctl daemon-reexec`
    Reexec,
    /// Replace the master process by SIGUSR2; only for ocf:heartbeat:nginx
    Upgrade,
}

#[derive(clap::Args)]
pub struct Options {
    /// The stack to test: a package (systole_*.deb), or `debian` for Debian's Pacemaker
    #[arg(long, value_name = "FILE.deb|debian")]
    stack: Option<String>,
    /// The number of rounds of each routine
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Run only this routine; may be repeated
    #[arg(long, value_name = "ROUTINE")]
    only: Vec<Routine>,
    /// Run nginx only in this resource class
    #[arg(long, value_name = "CLASS")]
    nginx: Option<Nginx>,
}

impl Routine {
    /// Returns a script that performs the routine and waits for its effect; `None` if it does not apply to the class.
    /// The signals are those of <https://nginx.org/en/docs/control.html>.
    fn script(self, nginx: Nginx) -> Option<String> {
        let reload = |command: &str| {
            format!("old=$(workers); {command}; until workers | grep -qvxF \"$old\"; do sleep 0.02; done")
        };
        let steps = match (self, nginx) {
            (Routine::Reload, Nginx::Systemd) => reload("systemctl reload nginx"),
            (Routine::Reload, Nginx::Ocf) => reload("nginx -s reload"),
            (Routine::Restart, Nginx::Systemd) => "systemctl restart nginx".to_owned(),
            // Debian's configuration skips empty logs.
            (Routine::Rotate, _) => "echo >> /var/log/nginx/error.log
                 logrotate --force /etc/logrotate.d/nginx
                 while ls -l /proc/$master/fd | grep -q error.log.1; do sleep 0.02; done"
                .to_owned(),
            (Routine::Reexec, _) => "systemctl daemon-reexec".to_owned(),
            (Routine::Upgrade, Nginx::Ocf) => "kill -USR2 $master
                 until [ -s /run/nginx.pid.oldbin ] && [ -s /run/nginx.pid ]; do sleep 0.02; done
                 kill -QUIT $master
                 while [ -e /proc/$master ]; do sleep 0.02; done"
                .to_owned(),
            (Routine::Restart, Nginx::Ocf) | (Routine::Upgrade, Nginx::Systemd) => return None,
        };
        Some(format!("master=$(cat /run/nginx.pid); workers() {{ pgrep --parent $master; }}\n{steps}"))
    }
}

/// The cluster's reactions to a series of rounds.
#[derive(Debug, Default, PartialEq, Eq)]
struct Alarms {
    failures: usize,
    restarts: usize,
}

impl Alarms {
    fn count(records: &[Record]) -> Alarms {
        let count = |is: fn(&Message) -> bool| records.iter().filter(|record| is(&record.message)).count();
        Alarms {
            failures: count(Message::is_failed_monitor),
            restarts: count(
                |message| matches!(message, Message::Requested { action, .. } if action == "start"),
            ),
        }
    }
}

pub fn run(paths: &LabPaths, options: &Options) -> Result<()> {
    let image = web_cluster::image(paths, options.stack.as_deref())?;
    let (mut series, mut failed) = (0, 0);
    for nginx in options.nginx.as_ref().map_or(Nginx::value_variants(), std::slice::from_ref) {
        let configuration =
            Configuration { address_agent: IPADDR2, nginx: *nginx, monitor_interval: MONITOR_INTERVAL };
        let mut reusable = None;
        for routine in Routine::value_variants() {
            let is_selected = options.only.is_empty() || options.only.contains(routine);
            let Some(script) = routine.script(*nginx).filter(|_| is_selected) else { continue };
            let mut testbed = match reusable.take() {
                Some(testbed) => testbed,
                None => web_cluster::up(paths, &image, &configuration, None)?,
            };
            let name = format!("{nginx:?}-{routine:?}").to_lowercase();
            series += 1;
            match repeat(&mut testbed, &name, &script, options)
                .with_context(|| testbed.cite_evidence(&paths.evidence(&name)))
            {
                Ok(()) => reusable = Some(testbed),
                Err(error) => {
                    println!("    {error:#}");
                    failed += 1;
                }
            }
        }
    }
    ensure!(series > 0, "the selected routines do not apply to this class: see --help");
    ensure!(failed == 0, "{failed} of {series} series failed");
    println!("no false alarm in {series} series of {} rounds", options.rounds);
    Ok(())
}

/// Runs a series and its control, and prints the counts.
fn repeat(testbed: &mut Testbed, name: &str, script: &str, options: &Options) -> Result<()> {
    let begin = trace::now();
    let mut rounds = 0;
    let ran = (0..options.rounds).try_for_each(|_| -> Result<()> {
        let node = testbed.server()?;
        renew_monitor(testbed, &node)?;
        std::thread::sleep(PAUSE);
        testbed.run(&node, script)?;
        rounds += 1;
        std::thread::sleep(PAUSE);
        Ok(())
    });
    std::thread::sleep(FINAL_PAUSE);
    // A needless recovery can also make the script fail, so count in any case.
    let alarms = Alarms::count(&testbed.journal(begin)?);
    println!("{name:<16} {rounds} rounds: {} failures, {} restarts", alarms.failures, alarms.restarts);
    ran?;
    ensure!(alarms == Alarms::default(), "the cluster took the routine for a failure");
    let node = testbed.server()?;
    // The CIB confirms the journal, which can lose messages.
    let status = testbed.run(&node, "cibadmin --query --scope status")?;
    ensure!(!status.contains("fail-count-"), "the CIB has a fail count");
    if options.stack.as_deref() == Some(DEBIAN) { Ok(()) } else { control(testbed, &node) }
}

/// Replaces nginx's monitor by one with another long interval, and waits for its first result.
fn renew_monitor(testbed: &Testbed, node: &str) -> Result<()> {
    let begin = trace::now();
    let long_s = MONITOR_INTERVAL.as_secs();
    let script = format!(
        r#"interval={long_s}s
           if cibadmin --query --scope resources | grep web-monitor | grep -q $interval; then interval={}s; fi
           cibadmin --modify --xml-text "<op id='web-monitor' interval='$interval'/>""#,
        long_s - 1
    );
    testbed.run(node, &script)?;
    wait::until("the new monitor succeeds", REACTION_TIMEOUT, || {
        Ok(testbed.journal(begin)?.iter().any(|record| record.message.is_success_of("web", "monitor")))
    })
}

/// Kills nginx, waits for exactly one failure and one restart, and clears the failure.
fn control(testbed: &mut Testbed, node: &str) -> Result<()> {
    let begin = trace::now();
    testbed.run(node, KILL_NGINX)?;
    wait::until("control: a killed nginx causes one failure and one restart", REACTION_TIMEOUT, || {
        Ok(Alarms::count(&testbed.journal(begin)?) == Alarms { failures: 1, restarts: 1 })
    })?;
    testbed.settle_served()?;
    testbed.clean_up(node)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::parse;

    #[test]
    fn only_failed_monitors_and_starts_count() {
        let record =
            |text: &str| parse(&format!("1 node1 pacemaker-controld[7]:  notice: {text}"), Duration::ZERO);
        let records = [
            "Result of probe operation for web on node1: not running",
            "Result of monitor operation for web on node1: ok",
            "Result of monitor operation for web on node1: not running",
            "Requesting local execution of stop operation for web on node1",
            "Requesting local execution of start operation for web on node1",
        ]
        .map(|text| record(text).unwrap());
        assert_eq!(Alarms::count(&records[..2]), Alarms::default());
        assert_eq!(Alarms::count(&records), Alarms { failures: 1, restarts: 1 });
    }
}
