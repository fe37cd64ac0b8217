// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab false-alarms`: routine administration of a service must not count as its failure.
//!
//! The monitors' interval is a day, so only a monitor that an event has triggered can report a failure. A cluster that
//! had stopped watching nginx would pass trivially. So each round has a new monitor, which keeps the executor from
//! falling back to polling after many events in a row, and nginx is killed after each series as a control.

use crate::journal::{Message, Record};
use crate::runner::{Cell, Results, Runner};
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
    /// The number of rounds of each routine
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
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

pub fn run(runner: &Runner, options: &Options) -> Result<Results> {
    let mut cells = Vec::new();
    for &nginx in options.nginx.as_ref().map_or(Nginx::value_variants(), std::slice::from_ref) {
        for routine in Routine::value_variants() {
            let Some(script) = routine.script(nginx) else { continue };
            let configuration =
                Configuration { address_agent: IPADDR2, nginx, monitor_interval: MONITOR_INTERVAL };
            let cell = Cell::new(format!("{nginx:?}/{routine:?}").to_lowercase(), move |slot| {
                let testbed = web_cluster::serving(slot, &runner.stack, &configuration, None)?;
                repeat(testbed, &script, options.rounds)?;
                if !runner.stack.is_debian() {
                    control(testbed)?;
                }
                Ok(format!("none in {} rounds", options.rounds))
            });
            cells.push(cell.sharing(nginx.agent()));
        }
    }
    runner.run(cells)
}

/// Runs a series, and fails if the cluster has reacted.
fn repeat(testbed: &mut Testbed, script: &str, count: u16) -> Result<()> {
    let begin = trace::now();
    let mut rounds = 0;
    let ran = (0..count).try_for_each(|_| -> Result<()> {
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
    let counts = format!("{} failures and {} restarts in {rounds} rounds", alarms.failures, alarms.restarts);
    ran.context(counts.clone())?;
    ensure!(alarms == Alarms::default(), "the cluster took the routine for a failure: {counts}");
    let node = testbed.server()?;
    // The CIB confirms the journal, which can lose messages.
    let status = testbed.run(&node, "cibadmin --query --scope status")?;
    ensure!(!status.contains("fail-count-"), "the CIB has a fail count");
    Ok(())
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
fn control(testbed: &mut Testbed) -> Result<()> {
    let (node, begin) = (testbed.server()?, trace::now());
    testbed.run(&node, KILL_NGINX)?;
    wait::until("control: a killed nginx causes one failure and one restart", REACTION_TIMEOUT, || {
        Ok(Alarms::count(&testbed.journal(begin)?) == Alarms { failures: 1, restarts: 1 })
    })?;
    testbed.settle_served()?;
    testbed.clean_up(&node)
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
