// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab`: whole Debian machines on this one, to install the cluster on and to break.
//!
//! Each machine boots its own systemd, has its own disk, network card, D-Bus and log, and can lose its power or its network.
//! They share a kernel and a switched power supply, and have no way out. Decides: what the command line means. Leaves to
//! others: images (`image`), a running lab (`keeper`, a process of its own), talking to it (`handle`).

mod base;
mod change_over;
mod handle;
mod image;
mod keeper;
mod leash;
mod names;
pub mod place;
mod procedures;
mod race;
mod release;
pub mod request;
mod root;
mod setup;
mod table;
pub mod tools;
pub mod tour;
mod trace;

use anyhow::Result;
use handle::Lab;
use place::Place;
use release::Release;
use request::Request;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::time::Duration;

/// How long machines may take to boot on a busy host.
const BOOT_LIMIT: Duration = Duration::from_secs(120);

/// Where images and labs are kept, unless somebody says otherwise.
pub const FOLDER: &str = "/var/tmp/systole-lab";

#[derive(clap::Args)]
pub struct Options {
    /// Where images and labs are kept
    #[arg(long, value_name = "DIR", default_value = FOLDER)]
    folder: PathBuf,
    /// Which lab is meant: several run side by side, from the same images
    #[arg(long, default_value = "lab")]
    name: String,
    /// The machines' Debian release; each has its own images [default: bookworm, and both for change-over]
    #[arg(long)]
    release: Option<Release>,
    #[command(subcommand)]
    what: What,
}

#[derive(clap::Subcommand)]
enum What {
    /// Make an image: Debian with Corosync, agents and ssh (made once, in two to three minutes), and what is named on top
    Image(image::Options),
    /// Boot machines node1, node2, ... from these images, on a network of their own
    Up(setup::Setup),
    /// Wait until every machine that has power has booted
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
    /// Give a machine power again; its disk is as it was
    Boot { node: String },
    /// Cut a machine off the network, or only the link between two
    Cut { node: String, other: Option<String> },
    /// Make the network whole again
    Heal,
    /// Show a machine's journal, also while it has no power; further words are options of journalctl
    Log {
        node: String,
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        options: Vec<String>,
    },
    /// Make the power switch behave well or badly
    Switch { manner: request::Manner },
    /// Break a cluster of three machines in many ways, and see whether its services ran once, and only once
    Tour(tour::Options),
    /// Have two machines lose sight of each other, many times: exactly one has to survive
    Race(race::Options),
    /// Run administrative procedures in every topology, and compare the effects with those under Pacemaker
    Procedures(procedures::Options),
    /// Change a serving cluster from Debian's Pacemaker to Systole and back, node by node
    ChangeOver(change_over::Options),
    /// End the lab, and keep the images
    Down,
    /// End the lab, and remove all images as well
    Forget,
    /// What `image` runs in namespaces of its own
    #[command(hide = true)]
    Make(image::Options),
    /// The process that a lab lives in
    #[command(hide = true)]
    Keep(setup::Setup),
}

pub fn run(options: &Options) -> Result<()> {
    tools::verify()?;
    let release = options.release;
    let place = Place::new(&options.folder, &options.name)?.with_release(release.unwrap_or_default());
    let lab = Lab::new(place.clone());
    let node = |text: &str| names::read(text);
    match &options.what {
        What::Image(options) => image::make(&place, options),
        What::Make(options) => image::make_here(&place, options),
        What::Up(setup) => lab.up(setup)?.stay(),
        What::Keep(setup) => keeper::run(&place, setup),
        What::Wait => lab.wait_until_booted(BOOT_LIMIT),
        What::Exec { node: name, command } => Err(lab.inside(&node(name)?)?.args(command).exec().into()),
        What::Crash { node: name } => lab.ask(&Request::Crash(node(name)?)).map(|_| ()),
        What::Boot { node: name } => lab.ask(&Request::Boot(node(name)?)).map(|_| ()),
        What::Cut { node: name, other: None } => lab.ask(&Request::Cut(node(name)?)).map(|_| ()),
        What::Cut { node: name, other: Some(other) } => {
            lab.ask(&Request::CutLink(node(name)?, node(other)?)).map(|_| ())
        }
        What::Heal => lab.ask(&Request::Heal).map(|_| ()),
        What::Switch { manner } => lab.ask(&Request::Switch(*manner)).map(|_| ()),
        What::Tour(options) => tour::run(&place, options),
        What::Race(options) => race::run(&place, options),
        What::Procedures(options) => procedures::run(&place, options),
        What::ChangeOver(options) => change_over::run(&place, release, options),
        What::Log { node: name, options } => Err(lab.journal(&node(name)?).args(options).exec().into()),
        What::Down => lab.down(),
        What::Forget => {
            lab.down()?;
            Release::ALL.into_iter().try_for_each(|release| image::forget(&place.with_release(release)))
        }
    }
}
