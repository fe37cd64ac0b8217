// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests the commands that change a running cluster on real daemons, by the calls that an agent records.

mod attributes;
mod config;
mod everyday;
mod operations;
mod page;
mod service;
mod set_aside;
mod state;
mod suggestions;
mod viewer;

use crate::common::Town;
use anyhow::{Result, ensure};
use demo::cluster::wait_for;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Records each action but monitors. An action waits while the file `gate.RESOURCE.ACTION` exists, and fails if
/// `fail.RESOURCE.ACTION.NODE` does.
const AGENT: &str = r#"#!/bin/sh
name=${OCF_RESOURCE_INSTANCE%:*} shared=$SYSTOLE_ROOT/../shared
state=$SYSTOLE_ROOT/run/thing.$name
case $1 in
meta-data) echo '<resource-agent name="thing"><version>1.1</version><parameters/><actions/></resource-agent>'; exit ;;
monitor) [ -e "$state.promoted" ] && exit 8; [ -e "$state" ] || exit 7; exit ;;
esac
echo "$1 $name $SYSTOLE_NODE" >> "$shared/calls"
while [ -e "$shared/gate.$name.$1" ]; do sleep 0.1; done
[ -e "$shared/fail.$name.$1.$SYSTOLE_NODE" ] && exit 1
case $1 in
start) : > "$state"; [ -z "$OCF_RESKEY_CRM_meta_promoted_max" ] || crm_attribute --promotion="$name" -v 10 ;;
stop) rm -f "$state" "$state.promoted" ;;
promote) : > "$state.promoted" ;;
demote) rm -f "$state.promoted" ;;
esac
"#;

fn thing(id: &str) -> String {
    format!("<primitive id='{id}' class='ocf' provider='test' type='thing'/>")
}

struct Site {
    town: Town,
}

impl Site {
    /// Starts a cluster with these further resources, and runs the steps in order.
    fn test(resources: &str, steps: &[fn(&Site) -> Result<()>]) {
        let site = Site { town: Town::new("").expect("a whole cluster") };
        let prepare = || {
            demo::layout::write_executable(
                &site.town.cluster.layout().ocf().join("resource.d/test/thing"),
                AGENT,
            )?;
            site.ok(&format!("cibadmin --modify -o resources -X \"<resources>{resources}</resources>\""))?;
            site.calls().map(drop)
        };
        let result = prepare().and_then(|()| steps.iter().try_for_each(|step| step(&site)));
        result.unwrap_or_else(|error| panic!("{}\n{error:#}", site.town.logs()));
    }

    fn shared(&self, name: &str) -> PathBuf {
        self.town.cluster.layout().shared(name)
    }

    /// Prepares a shell command on a node, in the shared folder.
    fn shell(&self, node: &str, line: &str) -> Command {
        let mut command = Command::new(self.town.cluster.layout().on());
        command.args([node, "sh", "-c", line]).current_dir(self.shared("")).stdin(Stdio::null());
        command
    }

    /// Runs a command on n1, checks its exit code, and returns both of its output streams.
    fn exits(&self, code: i32, line: &str) -> Result<String> {
        let output = self.shell("n1", line).output()?;
        let text = String::from_utf8([output.stdout, output.stderr].concat())?;
        ensure!(output.status.code() == Some(code), "{line}: {}, expected {code}:\n{text}", output.status);
        Ok(text)
    }

    fn ok(&self, line: &str) -> Result<String> {
        self.exits(0, line)
    }

    /// Like [`Site::exits`], and checks that the output has `expected`.
    fn prints(&self, code: i32, line: &str, expected: &str) -> Result<()> {
        let text = self.exits(code, line)?;
        ensure!(text.contains(expected), "{line}: no '{expected}' in:\n{text}");
        Ok(())
    }

    /// Returns the configuration, without the time of the last clean-up.
    fn configuration(&self) -> Result<String> {
        self.ok("cibadmin --query --scope configuration | grep -v last-lrm-refresh")
    }

    fn expect_configuration(&self, expected: &str) -> Result<()> {
        let actual = self.configuration()?;
        let added: Vec<&str> = actual.lines().filter(|line| !expected.contains(line)).collect();
        ensure!(actual == expected, "the configuration has changed:\n{}", added.join("\n"));
        Ok(())
    }

    /// Waits until the agent has been called with `call`, such as `stop web`.
    fn await_call(&self, call: &str) -> Result<()> {
        wait_for(call, TIMEOUT, || {
            let calls = std::fs::read_to_string(self.shared("calls")).unwrap_or_default();
            Ok(calls.lines().any(|line| line.starts_with(call)).then_some(()))
        })
    }

    /// Waits until the cluster is idle, and returns the agent's calls since the last time.
    fn calls(&self) -> Result<Vec<String>> {
        wait_for("no due actions", TIMEOUT, || {
            self.town.cluster.settle(TIMEOUT)?;
            Ok((!self.ok("crm_simulate --live-check --run")?.contains("Resource action:")).then_some(()))
        })?;
        let calls = self.ok("touch calls; cat calls; : > calls")?;
        Ok(calls.lines().map(str::to_owned).collect())
    }

    fn expect_calls(&self, expected: &str) -> Result<()> {
        let calls = self.calls()?.join(", ");
        ensure!(calls == expected, "the agent's calls were '{calls}', expected '{expected}'");
        Ok(())
    }

    /// Returns the node of a resource that runs once.
    fn node_of(&self, resource: &str) -> Result<String> {
        Ok(self.ok(&format!("crm_resource --locate --quiet -r {resource}"))?.trim().to_owned())
    }
}
