// SPDX-License-Identifier: GPL-2.0-or-later
//! `fence_disks`: the fence agent for nodes that run SBD with shared disks.
//!
//! `fence_sbd` of ClusterLabs' fence-agents refuses to fence as soon as one of its disks has failed. This agent needs
//! only a majority of the disks, as the nodes do.

use crate::core::disk::MessageType;
use compat::sbd_disks;
use model::sbd::disks;
use model::{ExitCode, NodeName};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{Read as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Output, Stdio};

/// Exit code of `status` for a node that is off.
const STATUS_OFF: ExitCode = ExitCode::new(2);
/// Limit on the options read from standard input.
const OPTIONS_BYTES_MAX: u64 = 1 << 16;

/// Runs the agent: options are lines `NAME=VALUE` on the standard input, or arguments `--NAME=VALUE`.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let mut options: BTreeMap<String, String> = BTreeMap::new();
    let given = arguments.iter().skip(1).map(|argument| argument.to_string_lossy().into_owned());
    let text = if arguments.len() > 1 {
        given.map(|argument| argument.trim_start_matches('-').to_owned() + "\n").collect()
    } else {
        let mut text = String::new();
        // Unreadable options count as missing.
        let _ = std::io::stdin().take(OPTIONS_BYTES_MAX).read_to_string(&mut text);
        text
    };
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    options.extend(pairs.map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned())));
    match Agent::new(options).and_then(|agent| agent.perform()) {
        Ok(code) => code,
        Err(problem) => {
            eprintln!("fence_disks: {problem}");
            ExitCode::ERROR
        }
    }
}

struct Agent {
    action: String,
    node: Option<String>,
    disks: Vec<String>,
}

/// A slot's node name and message; `None` for an undefined message.
type Slot = (String, Option<MessageType>);

impl Agent {
    fn new(options: BTreeMap<String, String>) -> Result<Agent, String> {
        let text =
            |names: &[&str]| names.iter().find_map(|name| options.get(*name)).filter(|text| !text.is_empty());
        let action = text(&["action", "o"]).map_or("reboot", String::as_str).to_owned();
        let given = text(&["devices", "sbd_device"]).map(|line| disks(&line.replace(',', ";")));
        let agent = Agent {
            node: text(&["plug", "port", "nodename", "n"]).cloned(),
            disks: given.unwrap_or_else(sbd_disks),
            action,
        };
        if agent.disks.is_empty() && !matches!(agent.action.as_str(), "metadata" | "meta-data") {
            return Err(
                "no device given: set parameter 'devices', or SBD_DEVICE in /etc/default/sbd".to_owned()
            );
        }
        Ok(agent)
    }

    fn perform(&self) -> Result<ExitCode, String> {
        match self.action.as_str() {
            "off" => self.send_message(MessageType::Off),
            "reboot" => self.send_message(MessageType::Reset),
            "on" => self.send_message(MessageType::Clear),
            "status" => {
                let node = self.node()?;
                let slots = self.slots()?;
                let own: Vec<&Slot> = slots.iter().filter(|(name, _)| NodeName::same(name, node)).collect();
                if own.is_empty() {
                    return Err(format!("{node} has no slot: SBD has not run on that node yet"));
                }
                // A node clears its slot when it restarts.
                let ends = |word: &Option<MessageType>| {
                    matches!(word, Some(MessageType::Off | MessageType::Reset | MessageType::Crashdump))
                };
                Ok(if own.iter().any(|(_, word)| ends(word)) { STATUS_OFF } else { ExitCode::OK })
            }
            "monitor" | "validate-all" => self.slots().map(|_| ExitCode::OK),
            "list" | "list-status" => {
                let mut names: Vec<String> = self.slots()?.into_iter().map(|(name, _)| name).collect();
                names.sort();
                names.dedup();
                print(&names.iter().map(|name| format!("{name},\n")).collect::<String>());
                Ok(ExitCode::OK)
            }
            "metadata" | "meta-data" => {
                print(METADATA);
                Ok(ExitCode::OK)
            }
            other => Err(format!(
                "unknown action '{other}' (expected off, reboot, on, status, monitor, list or metadata)"
            )),
        }
    }

    fn node(&self) -> Result<&str, String> {
        self.node.as_deref().ok_or_else(|| "no target node given: set parameter 'plug'".to_owned())
    }

    fn send_message(&self, word: MessageType) -> Result<ExitCode, String> {
        let output = sbd(&self.disks, &["message", self.node()?, word.as_str()])?;
        if output.status.success() {
            return Ok(ExitCode::OK);
        }
        Err(String::from_utf8_lossy(&output.stderr).trim().replace('\n', "; "))
    }

    /// Returns the slots of all readable disks. Fails unless those are a majority.
    fn slots(&self) -> Result<Vec<Slot>, String> {
        let (mut slots, mut good, mut problems) = (Vec::new(), 0, String::new());
        for disk in &self.disks {
            let output = sbd(std::slice::from_ref(disk), &["list"])?;
            if !output.status.success() {
                problems += &String::from_utf8_lossy(&output.stderr);
                continue;
            }
            good += 1;
            for line in String::from_utf8_lossy(&output.stdout).lines() {
                let mut fields = line.split('\t').skip(1);
                if let (Some(name), Some(word)) = (fields.next(), fields.next()) {
                    slots.push((name.to_owned(), MessageType::parse(word)));
                }
            }
        }
        if good > self.disks.len() / 2 {
            return Ok(slots);
        }
        let count = self.disks.len();
        Err(format!(
            "{good} of {count} disks can be read, expected more than half: {}",
            problems.trim().replace('\n', "; ")
        ))
    }
}

fn sbd(disks: &[String], command: &[&str]) -> Result<Output, String> {
    let mut sbd = Command::new("/proc/self/exe");
    sbd.arg0("sbd: agent").arg("sbd").args(disks.iter().flat_map(|disk| ["-d", disk.as_str()])).args(command);
    sbd.stdin(Stdio::null()).output().map_err(|error| format!("cannot run sbd: {error}"))
}

/// Prints to standard output. A closed pipe does not change the action's result.
fn print(text: &str) {
    let _ = std::io::stdout().write_all(text.as_bytes());
}

const METADATA: &str = r#"<?xml version="1.0"?>
<resource-agent name="fence_disks" shortdesc="Fence agent for shared disks (SBD)">
<longdesc>
Writes a reset or power-off message to the target's slot on each disk, and waits for msgwait, by which time
the target has acted on it or its watchdog has fired. The write must succeed on a majority of the disks.
SBD must run on every node, and fencing-timeout must be longer than the disks' msgwait.
</longdesc>
<parameters>
<parameter name="action" required="1">
<getopt mixed="--action=[action]"/>
<content type="string" default="reboot"/>
<shortdesc lang="en">Fencing action</shortdesc>
</parameter>
<parameter name="devices" required="0">
<getopt mixed="--devices=[devices]"/>
<content type="string"/>
<shortdesc lang="en">Comma-separated disks (default: SBD_DEVICE in /etc/default/sbd)</shortdesc>
</parameter>
<parameter name="plug" required="1">
<getopt mixed="--plug=[node]"/>
<content type="string"/>
<shortdesc lang="en">Name of the target node</shortdesc>
</parameter>
</parameters>
<actions>
<action name="on" automatic="0"/>
<action name="off"/>
<action name="reboot"/>
<action name="status"/>
<action name="monitor"/>
<action name="list"/>
<action name="metadata"/>
<action name="validate-all"/>
</actions>
</resource-agent>
"#;
