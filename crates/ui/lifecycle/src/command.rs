// SPDX-License-Identifier: GPL-2.0-or-later
//! The command line.

use crate::agent::files;
use crate::course;
use crate::decide::facts::Survey;
use crate::decide::plan::Plan;
use crate::decide::request::{File, Request, Secret};
use crate::decide::spec::{self, Spec};
use crate::decide::timeouts::Platform;
use crate::decide::{backup, copy, create, join, keys, links, prove, remove, sbd, whole};
use crate::fleet::Fleet;
use clap::{Parser, ValueEnum};
use diagnostics::Failure;
use model::{ExitCode, NodeName};
use output::Output;
use output::command_line::{CommonOptions, Tool};
use output::confirm::Consent;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use witness::Invitation;

/// Create, prove, stop and start a cluster; change its nodes and links
///
/// 'create NAME NODE...' checks the machines, and sets up Corosync, SBD and a witness on them. 'prove [NODE...]' resets each
/// node by its watchdog and its fence device, one at a time, and then runs the drill.
///
/// 'stop' stops all services where they run, and then the cluster on all nodes. 'start' starts it, and waits for the services.
///
/// 'add NODE' and 'replace NODE' bring a machine into the running cluster, and prove it. 'remove NODE' takes one out.
/// 'address NODE=ADDRESS...' changes addresses, and 'add-link NODE=ADDRESS...' gives Corosync another network. 'copy PATH...'
/// copies files and folders from this machine to all nodes.
///
/// 'rotate-key corosync' and 'rotate-key witness' replace a key while the services run.
///
/// 'backup FOLDER' saves the configuration, keys, secrets and settings. 'restore FOLDER [NODE=ADDRESS,...]' rebuilds the
/// cluster from that on new machines, and leaves its services stopped until 'start'.
///
/// A new node is written NODE, or NODE=ADDRESS,... with an address for each link. The nodes are reached by ssh under their
/// names, as root or as a user who may use sudo without a password. Each subcommand shows its plan, and asks. If it is
/// interrupted, run it again.
///
/// Exit codes: 0 if it is done; 1 if a step failed; 2 or 3 from the drill; 64 for a usage error; 102 if no cluster was found;
/// 107 if it was not confirmed; 111 if another node goes on with the tests of this one; 113 if it was refused before any
/// change; 124 if it timed out.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Create a cluster, and prove it once it has fence devices:

\tsystole cluster create town node1 node2 node3
\tsystole cluster prove

Add a node with two links, from a machine outside the cluster:

\tsystole cluster add node4=10.0.0.4,10.0.1.4 --via node1")]
struct Options {
    #[command(flatten)]
    common: CommonOptions,
    #[command(flatten)]
    consent: Consent,
    /// Find the cluster on this node instead of this machine
    #[arg(long, value_name = "NODE", value_parser = spec::node_name)]
    via: Option<NodeName>,
    /// Choose the timeouts for: hardware, virtual, amazon, azure or google (with create; default: as detected)
    #[arg(long, value_name = "PLATFORM")]
    platform: Option<Platform>,
    /// Do not set up SBD (with create)
    #[arg(long)]
    no_watchdog: bool,
    /// Add the witness whose invitation is in this file, or on standard input for "-" (with create, remove or restore)
    #[arg(long, value_name = "FILE")]
    witness: Option<PathBuf>,
    /// Take machines out of the cluster that they are configured for (with create, add, replace or restore)
    #[arg(long)]
    overwrite: bool,
    /// Give the machine services without testing its fencing (with add or replace)
    #[arg(long)]
    no_proof: bool,
    /// The link whose addresses change (with address; default 0)
    #[arg(long, value_name = "NUMBER")]
    link: Option<u8>,
    /// Read a bucket's new key from this file, or from standard input for "-" (with rotate-key witness)
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// The subcommand
    #[arg(value_name = "SUBCOMMAND")]
    subcommand: Option<Subcommand>,
    /// The cluster's name, nodes or files
    #[arg(value_name = "ARGUMENT")]
    words: Vec<String>,
}

#[derive(ValueEnum, Clone, Copy, Debug, PartialEq, Eq)]
enum Subcommand {
    Create,
    Prove,
    Stop,
    Start,
    Add,
    Remove,
    Replace,
    Address,
    AddLink,
    Copy,
    RotateKey,
    Backup,
    Restore,
}

impl Tool for Options {
    const NAME: &'static str = "cluster";
    const CALL: &'static str = "systole cluster";
    const USAGE: &'static str = "[OPTION...] SUBCOMMAND [ARGUMENT...]";
    output::shared_options!(common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let subcommand =
        options.subcommand.ok_or_else(|| Failure::usage("expected a subcommand, such as create"))?;
    options.check_applicable(subcommand)?;
    let mut fleet = Fleet::default();
    let (plan, is_partial) = match subcommand {
        Subcommand::Create => (plan_creation(options, &mut fleet)?, false),
        Subcommand::Copy => plan_copy(options, &mut fleet)?,
        Subcommand::RotateKey => (plan_rotation(options, &mut fleet)?, false),
        Subcommand::Backup => (plan_backup(options, &mut fleet)?, false),
        Subcommand::Restore => (plan_restoration(options, &mut fleet)?, false),
        _ => (plan_change(subcommand, options, &mut fleet)?, false),
    };
    let code = match course::run(plan, &mut fleet, options.consent, out)? {
        output::course::End::Started => ExitCode::NOT_YET_IN_EFFECT,
        _ => ExitCode::OK,
    };
    if is_partial {
        Err(Failure::new(ExitCode::ERROR, "not all nodes were reached: repeat this when they are back"))
    } else {
        Ok(code)
    }
}

impl Options {
    fn check_applicable(&self, subcommand: Subcommand) -> Result<(), Failure> {
        use Subcommand::{Add, Address, Create, Remove, Replace, Restore};
        let uses = [
            ("--via", self.via.is_some(), !matches!(subcommand, Create | Restore)),
            ("--platform", self.platform.is_some(), subcommand == Create),
            ("--no-watchdog", self.no_watchdog, subcommand == Create),
            ("--witness", self.witness.is_some(), matches!(subcommand, Create | Remove | Restore)),
            ("--overwrite", self.overwrite, matches!(subcommand, Create | Add | Replace | Restore)),
            ("--no-proof", self.no_proof, matches!(subcommand, Add | Replace)),
            ("--link", self.link.is_some(), subcommand == Address),
            (
                "--key-file",
                self.key_file.is_some(),
                subcommand == Subcommand::RotateKey && self.words == ["witness"],
            ),
        ];
        match uses.into_iter().find(|(_, is_given, applies)| *is_given && !applies) {
            Some((name, ..)) => Err(Failure::usage(format_args!("{name} does not apply to this subcommand"))),
            None => Ok(()),
        }
    }

    /// The invitation has a key, so it is no argument: other users can read those.
    fn invitation(&self) -> Result<Option<Invitation>, Failure> {
        let Some(path) = &self.witness else { return Ok(None) };
        Invitation::read(path).map(Some).map_err(|why| {
            Failure::new(ExitCode::NOINPUT, format_args!("--witness needs a file with the invitation: {why}"))
        })
    }

    fn bucket_key(&self) -> Result<Option<Secret>, Failure> {
        let Some(path) = &self.key_file else { return Ok(None) };
        // The path is not shown, since it may be the key itself.
        let unreadable = |why: &str| {
            Failure::new(ExitCode::NOINPUT, format_args!("--key-file needs a file with the key: {why}"))
        };
        let text =
            cib_client::read_secret(path).map_err(|error| unreadable(&diagnostics::os_error_text(&error)))?;
        let key = text.lines().next().map(str::trim).filter(|line| line.contains(':'));
        Ok(Some(Secret(
            key.ok_or_else(|| unreadable("expected ACCESS_KEY_ID:SECRET_ACCESS_KEY"))?.to_owned(),
        )))
    }
}

fn plan_rotation(options: &Options, fleet: &mut Fleet) -> Result<Plan, Failure> {
    let key = options.bucket_key()?;
    let mut survey = || fleet.survey_cluster(options.via.as_ref(), &[]);
    let plan = match &Vec::from_iter(options.words.iter().map(String::as_str))[..] {
        ["corosync"] => keys::corosync(&survey()?),
        ["witness"] => keys::witness(key, &survey()?),
        _ => return Err(Failure::usage("expected whose key is to change: corosync or witness")),
    };
    Ok(plan.unwrap_or_else(Plan::refused))
}

fn plan_backup(options: &Options, fleet: &mut Fleet) -> Result<Plan, Failure> {
    let [folder] = &options.words[..] else {
        return Err(Failure::usage("expected the folder for the backup"));
    };
    Ok(backup::save(folder, &fleet.survey_cluster(options.via.as_ref(), &[])?).unwrap_or_else(Plan::refused))
}

fn plan_restoration(options: &Options, fleet: &mut Fleet) -> Result<Plan, Failure> {
    let [folder, moved @ ..] = &options.words[..] else {
        return Err(Failure::usage("expected the folder of a backup"));
    };
    let wish = backup::Wish {
        moved: Spec::parse_all(moved).map_err(Failure::usage)?,
        backup: crate::folder::read(folder).map_err(|text| Failure::new(ExitCode::NOINPUT, text))?,
        witness: options.invitation()?,
        overwrites: options.overwrite,
    };
    let (names, entries): (Vec<_>, Vec<_>) = wish.backup.nodes().into_iter().unzip();
    let hosts = entries.into_iter().flat_map(|entry| entry.addresses.into_values()).collect();
    let disks = wish.backup.settings.sbd.as_deref().map(sbd::disks).unwrap_or_default();
    Ok(backup::restore(&wish, &fleet.survey(&names, hosts, disks)?).unwrap_or_else(Plan::refused))
}

fn names(specs: &[Spec]) -> Vec<NodeName> {
    specs.iter().map(|spec| spec.name.clone()).collect()
}

fn plan_creation(options: &Options, fleet: &mut Fleet) -> Result<Plan, Failure> {
    let [name, nodes @ ..] = &options.words[..] else {
        return Err(Failure::usage("expected the cluster's name, and its nodes"));
    };
    let wish = create::Wish {
        name: spec::cluster_name(name).map_err(Failure::usage)?.to_owned(),
        nodes: Spec::parse_all(nodes).map_err(Failure::usage)?,
        platform: options.platform,
        wants_watchdog: !options.no_watchdog,
        witness: options.invitation()?,
        overwrites: options.overwrite,
    };
    if wish.nodes.len() < 2 {
        return Err(Failure::usage("expected the cluster's name, and at least two nodes"));
    }
    let survey = fleet.survey(&names(&wish.nodes), Vec::new(), Vec::new())?;
    if survey.machines.iter().any(|machine| machine.name == wish.name)
        || spec::is_same_host(name, &compat::host_name())
    {
        return Err(Failure::usage(format_args!(
            "{name} is a machine: the cluster's name comes before the nodes"
        )));
    }
    Ok(create::plan(&wish, &survey).unwrap_or_else(Plan::refused))
}

fn plan_change(subcommand: Subcommand, options: &Options, fleet: &mut Fleet) -> Result<Plan, Failure> {
    let specs = Spec::parse_all(&options.words).map_err(Failure::usage)?;
    let have_addresses = |count| specs.iter().all(|spec| spec.addresses.len() == count);
    let (is_fit, expected) = match subcommand {
        Subcommand::Add => (specs.len() == 1, "one NODE, or NODE=ADDRESS,..."),
        Subcommand::Remove | Subcommand::Replace => (specs.len() == 1 && have_addresses(0), "one NODE"),
        Subcommand::Address | Subcommand::AddLink => {
            (!specs.is_empty() && have_addresses(1), "NODE=ADDRESS...")
        }
        Subcommand::Stop | Subcommand::Start => (specs.is_empty(), "no argument: this is for all nodes"),
        _ => (have_addresses(0), "only names of nodes"),
    };
    if !is_fit {
        return Err(Failure::usage(format_args!("expected {expected}")));
    }
    let witness = options.invitation()?;
    let survey = fleet.survey_cluster(options.via.as_ref(), &names(&specs))?;
    let joining = |node: &Spec| join::Wish {
        node: node.clone(),
        overwrites: options.overwrite,
        wants_proof: !options.no_proof,
    };
    let plan = match (subcommand, &specs[..]) {
        (Subcommand::Add, [node]) => join::add(&joining(node), &survey),
        (Subcommand::Replace, [node]) => join::replace(&joining(node), &survey),
        (Subcommand::Remove, [node]) => {
            remove::plan(&remove::Wish { node: node.name.clone(), witness }, &survey)
        }
        (Subcommand::Address, _) => links::address(&specs, options.link.unwrap_or(0), &survey),
        (Subcommand::AddLink, _) => links::add_link(&specs, &survey),
        (Subcommand::Stop, _) => whole::stop(&survey),
        (Subcommand::Start, _) => whole::start(&survey),
        _ => prove::plan(&names(&specs), &survey),
    };
    Ok(plan.unwrap_or_else(Plan::refused))
}

/// Also returns whether a node is left out.
fn plan_copy(options: &Options, fleet: &mut Fleet) -> Result<(Plan, bool), Failure> {
    let trees = options.words.iter().map(|word| tree(Path::new(word))).collect::<Result<Vec<_>, _>>();
    let bundles = trees.map_err(|text| Failure::new(ExitCode::NOINPUT, text))?.concat();
    if bundles.is_empty() {
        return Err(Failure::usage("expected the files or folders to copy"));
    }
    let survey: Survey = fleet.survey_cluster(options.via.as_ref(), &[])?;
    let request = Request::Stamps(bundles.iter().filter_map(|it| Some(it.last()?.path.clone())).collect());
    let stamps = survey.machines.iter().map(|it| Ok((it.name.clone(), fleet.ask(&it.name, &request)?)));
    let plan = copy::plan(&bundles, &stamps.collect::<Result<BTreeMap<_, _>, Failure>>()?, &survey);
    Ok((plan, !survey.unreachable.is_empty()))
}

fn tree(path: &Path) -> Result<Vec<Vec<File>>, String> {
    files::tree(
        &std::path::absolute(path).map_err(|error| format!("cannot read {}: {error}", path.display()))?,
    )
}
