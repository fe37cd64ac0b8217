// SPDX-License-Identifier: GPL-2.0-or-later
//! The disk commands: runs each on all disks, prints the progress, and combines the results.

use crate::Context;
use crate::core::disk::MessageType;
use crate::work::Task;
use crate::workers::{self, Outcome};
use std::io::{self, Write as _};

/// An error message for standard error.
pub type Problem = String;

/// Parses the command into a disk task; `None` if it is not a disk command.
pub fn task(context: &Context) -> Result<Option<Task>, Problem> {
    let line = &context.line;
    let argument = |place: usize, what: &str| {
        let missing = || format!("{}: expected {what}", line.command.as_deref().unwrap_or_default());
        line.arguments.get(place).cloned().ok_or_else(missing)
    };
    let node = || {
        let name = argument(0, "a node name")?;
        Ok::<String, Problem>(if name == "LOCAL" { context.node.clone() } else { name })
    };
    Ok(Some(match line.command.as_deref().unwrap_or_default() {
        "create" => Task::Create,
        "dump" => Task::Dump,
        "list" => Task::List,
        "allocate" => Task::Allocate(node()?),
        "ping" => Task::Ping(node()?),
        "message" => {
            const MESSAGE_TYPES: &str = "a message type: reset, off, crashdump, exit, test or clear";
            let word = argument(1, MESSAGE_TYPES)?;
            let known = MessageType::parse(&word)
                .ok_or_else(|| format!("message: '{word}' is not {MESSAGE_TYPES}"))?;
            Task::Message(node()?, known)
        }
        _ => return Ok(None),
    }))
}

/// Runs a task on all configured disks.
pub fn run(context: &Context, task: &Task) -> Result<(), Problem> {
    let disks = &context.settings.disks;
    if disks.is_empty() {
        return Err("no device given: use option -d, or set SBD_DEVICE in /etc/default/sbd".to_owned());
    }
    match task {
        Task::Create if !context.settings.disks_are_asked_for => {
            Err("create: option -d is required, because the device will be overwritten".to_owned())
        }
        Task::Create | Task::Allocate(_) => run_sequentially(context, task),
        Task::Dump | Task::List => show(context, task),
        Task::Message(..) | Task::Ping(_) => run_on_majority(context),
        Task::Times => Ok(()),
    }
}

fn print_line(line: &str) {
    // The reader may have closed the pipe.
    let _ = writeln!(io::stdout(), "{line}");
}

fn run_on_disk(context: &Context, disk: usize) -> bool {
    let mut is_good = false;
    workers::work(&context.settings, &[disk], &mut print_line, &mut |outcome| {
        is_good = outcome.is_good;
        false
    });
    is_good
}

/// Runs a task on each disk in turn, and stops at the first failure.
fn run_sequentially(context: &Context, task: &Task) -> Result<(), Problem> {
    for (disk, path) in context.settings.disks.iter().enumerate() {
        match task {
            Task::Allocate(name) => {
                print_line(&format!("Trying to allocate slot for {name} on device {path}."))
            }
            _ => print_line(&format!("Initializing device {path}")),
        }
        if !run_on_disk(context, disk) {
            return Err(match task {
                Task::Allocate(name) => format!("cannot allocate a slot for {name} on {path}"),
                _ => format!("Failed to init device {path}"),
            });
        }
        match task {
            Task::Allocate(name) => print_line(&format!("Slot for {name} has been allocated on {path}.")),
            _ => print_line(&format!("Device {path} is initialized.")),
        }
    }
    if *task == Task::Create {
        print_line(
            "Did you check sbd service down on all nodes before? If not do so now and restart afterwards.",
        );
    }
    Ok(())
}

/// Prints every readable disk. Fails if any is unreadable.
fn show(context: &Context, task: &Task) -> Result<(), Problem> {
    let mut failed = Vec::new();
    for (disk, path) in context.settings.disks.iter().enumerate() {
        if *task == Task::Dump {
            print_line(&format!("==Dumping header on disk {path}"));
        }
        let is_good = run_on_disk(context, disk);
        // Fence agents match these exact messages.
        match (task, is_good) {
            (Task::Dump, true) => print_line(&format!("==Header on disk {path} is dumped")),
            (Task::Dump, false) => eprintln!("==Header on disk {path} NOT dumped"),
            (_, false) => eprintln!("== Slots on disk {path} NOT dumped"),
            _ => {}
        }
        if !is_good {
            failed.push(path.as_str());
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(format!("cannot read {}", failed.join(", "))) }
}

/// Runs the task on all disks in parallel, until a majority has succeeded. A minority is not enough, because the target
/// can survive without reading those.
fn run_on_majority(context: &Context) -> Result<(), Problem> {
    let disks: Vec<usize> = (0..context.settings.disks.len()).collect();
    let mut good = 0;
    workers::work(&context.settings, &disks, &mut print_line, &mut |outcome: Outcome| {
        good += usize::from(outcome.is_good);
        good <= disks.len() / 2
    });
    if good > disks.len() / 2 {
        return Ok(());
    }
    Err(format!("succeeded on {good} of {} disks: expected more than half", disks.len()))
}
