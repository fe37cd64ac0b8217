// SPDX-License-Identifier: GPL-2.0-or-later
//! Command line of `systole fence`.

use super::device::{self, Target};
use super::find::Sort;
use super::{Session, SharedOptions, remove, setting};
use clap::Parser;
use diagnostics::Failure;
use model::ExitCode;
use output::Output;
use output::command_line::Tool;

/// Add, change or remove a fence device
///
/// 'add NAME AGENT --node NODE' adds a device that can switch NODE off, with a monitor. If the watchdog counts as fencing,
/// it becomes the node's last resort after the device. Of two nodes, the one with the services gets a head start.
/// No subcommand fences a node; 'systole cluster prove' tests the devices for real.
///
/// 'set NAME' changes a device's settings or nodes, and 'remove NAME' deletes it with its fencing levels.
///
/// A SETTING is name=value, for a parameter of the agent or one such as pcmk_delay_base. An empty value removes it. A
/// password is never given on the command line: password=@FILE reads it from a file, and password=- from standard input
/// or a prompt.
///
/// Nothing is changed unless the settings fit the agent, and each node has the agent. A second run does nothing, and
/// 'systole config undo' takes a change back.
///
/// Exit codes: 0 if it is done, or there is nothing to do; 1 or 124 if the change was made but the device does not work; 4 if
/// ACLs forbid it; 105 for an unknown name; 107 if it was not confirmed; 113 if it was refused before any change.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Fence node1 by IPMI, and ask for the password:

\tsystole fence add power1 fence_ipmilan --node node1 \\
\t    ip=10.0.0.101 username=admin lanplus=1 password=-

Change the password:

\tsystole fence set power1 password=-")]
struct Options {
    #[command(flatten)]
    shared: SharedOptions,
    /// A node that the device can fence, with its outlet or guest if that has another name (repeatable)
    #[arg(long, value_name = "NODE[=PLUG]", value_parser = Target::parse)]
    node: Vec<Target>,
    /// The subcommand
    #[arg(value_name = "SUBCOMMAND", value_parser = ["add", "set", "remove"])]
    subcommand: Option<String>,
    /// The device's name
    #[arg(value_name = "NAME")]
    name: Option<String>,
    /// With add, first the agent; then name=value, name=@FILE or name=-
    #[arg(value_name = "SETTING")]
    words: Vec<String>,
}

impl Tool for Options {
    const NAME: &'static str = "fence";
    const CALL: &'static str = "systole fence";
    const USAGE: &'static str = "[OPTION...] add|set|remove NAME [AGENT] [SETTING...]";
    output::shared_options!(shared.change.common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let (targets, now) = (options.node.as_slice(), reports::now());
    let takes_new_nodes = options.shared.force;
    match (options.subcommand.as_deref(), options.name.as_deref(), options.words.as_slice()) {
        (Some("add"), Some(name), [agent, words @ ..]) if !agent.contains('=') && !targets.is_empty() => {
            let agent = agent.strip_prefix("stonith:").unwrap_or(agent);
            let session = Session::open(Sort::Device, |_| Ok(vec![device::agent_named(agent)]))?;
            let settings = setting::read(words, &session.agents)?;
            let device = device::Device {
                name,
                targets,
                settings: &settings,
                agents: &session.agents,
                takes_new_nodes,
            };
            session.change(|cib| device.added(cib, agent, now), &options.shared, out)
        }
        (Some("set"), Some(name), words) if !words.is_empty() || !targets.is_empty() => {
            let session = Session::for_resource(Sort::Device, name)?;
            let settings = setting::read(words, &session.agents)?;
            let device = device::Device {
                name,
                targets,
                settings: &settings,
                agents: &session.agents,
                takes_new_nodes,
            };
            session.change(|cib| device.changed(cib, now), &options.shared, out)
        }
        (Some("remove"), Some(name), []) if targets.is_empty() => {
            remove(Sort::Device, name, &options.shared, out)
        }
        _ => Err(Failure::usage(
            "expected 'add NAME AGENT --node NODE name=value...', 'set NAME name=value...' or 'remove NAME'",
        )),
    }
}
