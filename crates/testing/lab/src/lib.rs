// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab`: Debian machines in containers, for installing a cluster and injecting faults.
//!
//! Each machine boots its own systemd, has its own disk, network interface, D-Bus and journal, and can lose its power
//! or its network. The machines share a kernel and a power switch, and have no external network. `image` builds their
//! images, `supervisor` runs a lab in a separate process, and `handle` is its client. `runner` runs the cells of
//! every test suite.

mod automation;
mod base;
mod change_over;
mod constraints;
mod day_two;
mod drill;
mod false_alarms;
mod handle;
mod image;
pub mod journal;
mod kernel;
mod late_starts;
mod manual;
mod names;
pub mod paths;
mod plan;
mod power;
mod procedures;
mod race;
mod recipes;
mod release;
pub mod request;
mod root;
pub mod runner;
pub mod services;
mod setup;
mod sites;
mod soak;
pub mod stack;
mod storm;
mod subprocess;
mod supervisor;
pub mod table;
pub mod tools;
pub mod totem;
pub mod tour;
pub mod trace;
mod twin;
mod vm;
mod vm_pair;
pub mod wait;
pub mod web_cluster;

use anyhow::Result;
use handle::Lab;
use paths::LabPaths;
use release::Release;
use request::Request;
use runner::{Results, Runner};
use stack::Stack;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// The timeout for booting, long enough for virtual machines on a loaded host.
const BOOT_TIMEOUT: Duration = Duration::from_secs(420);

/// The default directory for images and labs.
pub const FOLDER: &str = "/var/tmp/systole-lab";

#[derive(clap::Args)]
pub struct Options {
    /// The directory for images and labs
    #[arg(long, value_name = "DIR", default_value = FOLDER)]
    folder: PathBuf,
    /// The lab's name; several labs can run at once and share images
    #[arg(long, default_value = "lab")]
    name: String,
    /// The machines' Debian release; each has its own images [default: bookworm; trixie for twin; both for change-over]
    #[arg(long)]
    release: Option<Release>,
    #[command(subcommand)]
    what: Action,
}

/// The arguments of a suite, whose own are `T`.
#[derive(clap::Args)]
struct Suite<T: clap::Args = ()> {
    #[command(flatten)]
    arguments: runner::Arguments,
    /// The package to test, instead of the newest in target/deb; `debian` for Debian's Pacemaker
    #[arg(long, value_name = "FILE.deb|debian")]
    stack: Option<String>,
    #[command(flatten)]
    own: T,
}

impl<T: clap::Args> Suite<T> {
    fn run(
        &self,
        name: &'static str,
        paths: LabPaths,
        suite: impl FnOnce(&Runner, &T) -> Result<Results>,
    ) -> Result<ExitCode> {
        let runner = Runner::new(name, self.arguments.clone(), Stack::new(paths, self.stack.as_deref()));
        Ok(runner.conclude(|runner| suite(runner, &self.own)))
    }
}

#[derive(clap::Subcommand)]
enum Action {
    /// Build an image: the given packages and files on a Debian base with Corosync, agents and ssh (built once, in two
    /// to three minutes)
    Image(image::Options),
    /// Boot machines node1, node2, ... from these images, on a private network
    Up(setup::Setup),
    /// Wait until all powered-on machines have booted
    Wait,
    /// Run a command on a machine
    Exec {
        /// The machine: 1 or node1
        node: String,
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<String>,
    },
    /// Cut a machine's power
    Crash { node: String },
    /// Power a machine on again; its disk is preserved
    Boot { node: String },
    /// Cut a machine off the network, or only the link between two
    Cut { node: String, other: Option<String> },
    /// Undo all network cuts
    Heal,
    /// Show a machine's journal, even while it is off; further arguments go to journalctl
    Log {
        node: String,
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        options: Vec<String>,
    },
    /// Set the failure mode of the power switch
    Switch { mode: request::SwitchMode },
    /// Inject faults into a three-node cluster, and check that its services recover and are never active twice
    Tour(Suite<tour::Options>),
    /// Put every recipe of the manual under random faults, and judge it from outside and beside Pacemaker or Patroni
    Storm(Suite<storm::Options>),
    /// Repeat a fence race between two nodes; exactly one must survive
    Race(Suite<race::Options>),
    /// Run administrative procedures in every topology, and compare the effects with those under Pacemaker
    Procedures(Suite<procedures::Options>),
    /// Change a serving cluster from Debian's Pacemaker to Systole and back, node by node
    ChangeOver(Suite<change_over::Options>),
    /// Reload, restart and upgrade nginx under the cluster; none of that may count as a failure
    FalseAlarms(Suite<false_alarms::Options>),
    /// Run CPU and disk load with the Corosync settings from `systole tune`; the membership must not change
    Soak(Suite<soak::Options>),
    /// Inject random faults; `systole history` must match what happens
    DayTwo(Suite<day_two::Options>),
    /// Make the same random edits, or run the same packages' services, under Pacemaker and Systole, and compare the effects
    Twin(Suite<twin::Options>),
    /// Inject faults into random configurations; the agents' trace must keep their constraints
    Constraints(Suite<constraints::Options>),
    /// Cross PostgreSQL, Galera and Redis with faults and commands; a writing client judges Systole's answers
    Services(Suite<services::Options>),
    /// Hide defects in clusters, and compare the answer of `systole drill` with the real fault
    Drill(Suite),
    /// Interrupt starts that systemd or podman may still complete; no service may run twice
    LateStarts(Suite),
    /// Time a watchdog, and end fencers whose agents wait for a dead BMC
    Power(Suite),
    /// Run two clusters with booth and an arbitrator; the service must never be active at both
    Sites(Suite),
    /// Have Puppet and Ansible manage a running cluster; nothing may be removed or interrupted
    Automation(Suite),
    /// Type the commands of the installation page and of the recipes, and cut the power
    Manual(Suite),
    /// Test storage, SBD and sick machines on kernels of their own, under QEMU
    Kernel(Suite),
    /// Stop the lab, and keep the images
    Down,
    /// Stop the lab, and remove all images
    Forget,
    /// For `image`: build the image in the current namespaces
    #[command(hide = true)]
    Make(image::Options),
    /// For `up`: run the lab's supervisor
    #[command(hide = true)]
    Keep(setup::Setup),
}

pub fn run(options: &Options) -> Result<ExitCode> {
    tools::verify()?;
    let release = options.release;
    let paths = LabPaths::new(&options.folder, &options.name)?.with_release(release.unwrap_or_default());
    let lab = Lab::new(paths.clone());
    let node = |text: &str| names::read(text);
    let done = match &options.what {
        Action::Image(options) => image::make(&paths, options),
        Action::Make(options) => image::make_here(&paths, options),
        Action::Up(setup) => lab.up(setup)?.detach(),
        Action::Keep(setup) => supervisor::run(&paths, setup),
        Action::Wait => lab.wait_until_booted(BOOT_TIMEOUT),
        Action::Exec { node: name, command } => Err(lab.inside(&node(name)?)?.args(command).exec().into()),
        Action::Crash { node: name } => lab.ask(&Request::Crash(node(name)?)).map(|_| ()),
        Action::Boot { node: name } => lab.ask(&Request::Boot(node(name)?)).map(|_| ()),
        Action::Cut { node: name, other: None } => lab.ask(&Request::Cut(node(name)?)).map(|_| ()),
        Action::Cut { node: name, other: Some(other) } => {
            lab.ask(&Request::CutLink(node(name)?, node(other)?)).map(|_| ())
        }
        Action::Heal => lab.ask(&Request::Heal).map(|_| ()),
        Action::Switch { mode } => lab.ask(&Request::Switch(*mode)).map(|_| ()),
        Action::Tour(suite) => return suite.run("tour", paths, tour::run),
        Action::Storm(suite) => return suite.run("storm", paths, storm::run),
        Action::Race(suite) => return suite.run("race", paths, race::run),
        Action::Procedures(suite) => return suite.run("procedures", paths, procedures::run),
        Action::ChangeOver(suite) => {
            return suite.run("change-over", paths, |runner, own| change_over::run(runner, release, own));
        }
        Action::FalseAlarms(suite) => return suite.run("false-alarms", paths, false_alarms::run),
        Action::Soak(suite) => return suite.run("soak", paths, soak::run),
        Action::DayTwo(suite) => return suite.run("day-two", paths, day_two::run),
        Action::Twin(suite) => {
            return suite.run("twin", paths.with_release(release.unwrap_or(twin::RELEASE)), twin::run);
        }
        Action::Drill(suite) => return suite.run("drill", paths, |runner, ()| drill::run(runner)),
        Action::Kernel(suite) => return suite.run("kernel", paths, |runner, ()| kernel::run(runner)),
        Action::LateStarts(suite) => {
            return suite.run("late-starts", paths, |runner, ()| late_starts::run(runner));
        }
        Action::Power(suite) => return suite.run("power", paths, |runner, ()| power::run(runner)),
        Action::Sites(suite) => return suite.run("sites", paths, |runner, ()| sites::run(runner)),
        Action::Automation(suite) => {
            return suite.run("automation", paths, |runner, ()| automation::run(runner));
        }
        Action::Manual(suite) => return suite.run("manual", paths, |runner, ()| manual::run(runner)),
        Action::Services(suite) => return suite.run("services", paths, services::run),
        Action::Constraints(suite) => return suite.run("constraints", paths, constraints::run),
        Action::Log { node: name, options } => Err(lab.journal(&node(name)?).args(options).exec().into()),
        Action::Down => lab.down(),
        Action::Forget => {
            lab.down()?;
            Release::ALL.into_iter().try_for_each(|release| image::forget(&paths.with_release(release)))
        }
    };
    done.map(|()| ExitCode::SUCCESS)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_arguments_of_the_runner_and_of_the_suites_do_not_collide() {
        <super::Options as clap::Args>::augment_args(clap::Command::new("lab")).debug_assert();
    }
}
