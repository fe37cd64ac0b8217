// SPDX-License-Identifier: GPL-2.0-or-later
//! The plans of `backup` and `restore`.
//!
//! A restored configuration is on the disks before the daemons start, so it keeps its compatibility level and its nodes' attributes.
//! The restored CIB has `stop-all-resources` (a [`Pause`]) until `start`.
//! That option also marks the machines of an interrupted run, which a second one may overwrite.

use super::facts::{Machine, Survey};
use super::members::Members;
use super::pause::{FIRST_SET, Pause};
use super::plan::{Action, Goal, Obstacles, Plan, Step};
use super::request::{BUNDLE_BYTES_MAX, File, Request, STORED_CIB, digest};
use super::spec::Spec;
use super::view::witness_place;
use super::{create, newcomers, sbd};
use corosync_conf::Conf;
use model::options::cluster::{FENCING_DISARMED, STOP_ALL_RESOURCES};
use model::{NodeName, WallTime};
use operations::core::pairs;
use serde::{Deserialize, Serialize};
use witness::Invitation;
use xml::Element;

/// All that a node needs besides the CIB.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Settings {
    pub conf: String,
    /// SBD's settings, if it is in use.
    pub sbd: Option<String>,
    pub starts_at_boot: bool,
    pub files: Vec<File>,
}

#[derive(Clone)]
pub struct Backup {
    pub settings: Settings,
    pub cib: Element,
}

impl Backup {
    pub fn nodes(&self) -> Vec<(NodeName, corosync_conf::Entry)> {
        let view = super::view::View::read(&self.cib, WallTime::default(), &[]);
        super::listed(&Conf::new(&self.settings.conf), Some(&view))
    }
}

pub fn save(folder: &str, survey: &Survey) -> Result<Plan, Obstacles> {
    let members = Members::find(survey, &[])?;
    let source = members.first();
    let mut plan = Plan { obstacles: Vec::from_iter(source.check_release()), ..Plan::default() };
    // A backup of a cluster in disorder is better than none.
    plan.warnings = members.check_files(Conf::clone);
    let step = Step::new(format!(
        "save the configuration, keys, secrets and settings of {} in {folder}",
        source.name
    ));
    plan.add(step.then([&source.name], Action::Save { folder: folder.to_owned() }));
    plan.afterwards.push(format!("Keep {folder} outside the cluster, and protect it like a root password."));
    Ok(plan)
}

pub struct Wish {
    pub backup: Backup,
    /// The nodes that get other addresses.
    pub moved: Vec<Spec>,
    /// The witness that replaces the one in the backup.
    pub witness: Option<Invitation>,
    pub overwrites: bool,
}

pub fn restore(wish: &Wish, survey: &Survey) -> Result<Plan, Obstacles> {
    let (settings, (machines, conf)) = (&wish.backup.settings, node_list(wish, survey)?);
    let names = Vec::from_iter(machines.iter().map(|it| it.name.clone()));
    let key = settings.files.iter().find(|file| file.path == conf.key_file());
    let key_digest = key.and_then(|file| file.content.as_deref()).map(digest);
    let has_files =
        |it: &&Machine| it.facts.key_digest == key_digest && it.conf().is_some_and(|own| own.is_like(&conf));
    let are_installed = !wish.overwrites && machines.iter().all(has_files);
    let is_resumed = are_installed && machines.iter().all(|it| it.facts.is_being_restored);
    let view = machines[0]
        .facts
        .live
        .view
        .as_ref()
        .filter(|view| are_installed && names.iter().all(|it| view.is_online(it)));
    let mut plan = Plan::default();
    if view.is_some() && !is_resumed {
        plan.summary.push(format!(
            "the cluster '{}' runs; to take only its configuration back, use: systole config restore",
            conf.cluster_name()
        ));
        return Ok(plan);
    }
    let cib = prepared(wish);
    let (cluster, _) = scheduler::unpack(&cib, WallTime::from_secs(survey.now_s));
    let saved_witness = witness_place(&cluster).filter(|_| conf.has_quorum_flag("two_node"));
    let new_witness = wish.witness.clone().filter(|_| !view.is_some_and(|view| view.has_witness));
    if wish.witness.is_some() && !conf.has_quorum_flag("two_node") {
        plan.obstacles.push("a witness is for two nodes without a quorum device".to_owned());
    }
    plan.steps.extend(new_witness.clone().map(|it| create::test_witness(&names, Some(it))));
    if !is_resumed {
        if let Some(place) = saved_witness.clone() {
            let title = "test the witness of the backup; if that fails, name another with --witness";
            plan.add(Step::new(title).ask(&names[..1], Request::TestPlace(place)));
        }
        install(wish, &machines, &conf, &cib, survey, &mut plan);
    }
    if view.is_none() {
        plan.add(create::start("start the cluster, but no service", &names, &conf, settings.starts_at_boot));
    }
    plan.steps.extend(new_witness.map(|it| create::add_witness(&names[0], it)));
    if saved_witness.is_some() && !view.is_some_and(|view| view.is_witness_ready(&names)) {
        plan.add(Step::new("wait for the witness").until(&names[..1], Goal::WitnessReady(names.clone())));
    }
    if cluster.top.iter().any(|&id| cluster.is_promotable(id)) {
        plan.warnings.push(
            "the backup may say which replica of a database was the newest at its time, which can get stale data promoted".to_owned(),
        );
    }
    plan.risk = format!(
        "this rebuilds the cluster '{}' on {}. All its old machines must be off, and never start again",
        conf.cluster_name(),
        NodeName::list(&names)
    );
    plan.afterwards.extend([
        "The services stay stopped. Restore their data, and make sure that the fence devices switch these machines.".to_owned(),
        "Then run: systole cluster start, and: systole cluster prove".to_owned(),
    ]);
    Ok(plan)
}

/// Returns the machines, and the backup's corosync.conf with their addresses.
fn node_list<'s>(wish: &Wish, survey: &'s Survey) -> Result<(Vec<&'s Machine>, Conf), Obstacles> {
    let (listed, mut conf) = (wish.backup.nodes(), Conf::new(&wish.backup.settings.conf));
    let strangers = wish.moved.iter().filter(|spec| listed.iter().all(|(name, _)| *name != spec.name));
    let mut obstacles =
        Vec::from_iter(strangers.map(|spec| format!("{} is no node of the backup", spec.name)));
    let mut machines = Vec::new();
    for (name, entry) in &listed {
        let Ok(machine) = survey.reached(name).map_err(|why| obstacles.push(why)) else { continue };
        let mut addresses = entry.addresses.clone();
        if let Some(spec) = wish.moved.iter().find(|spec| spec.name == *name) {
            if spec.addresses.len() != addresses.len() {
                obstacles.push(format!(
                    "the cluster has {} links, so {name} needs as many addresses",
                    addresses.len()
                ));
            }
            addresses.values_mut().zip(&spec.addresses).for_each(|(old, new)| *old = new.to_string());
        }
        for (link, address) in &addresses {
            if machine.own_address(address).is_none() {
                obstacles.push(format!(
                    "{name} does not have the address {address}: give it that, or write {name}=ADDRESS,..."
                ));
            }
            conf = conf.with_address(entry.id, *link, Some(address));
        }
        machines.push(machine);
    }
    obstacles.extend(listed.is_empty().then(|| "the backup lists no nodes".to_owned()));
    if obstacles.is_empty() { Ok((machines, conf)) } else { Err(obstacles) }
}

/// Returns the CIB without what was true only of the old machines, and with the pause.
fn prepared(wish: &Wish) -> Element {
    let mut cib = wish.backup.cib.clone();
    cib.remove_attr("dc-uuid");
    cib.remove_attr("have-quorum");
    cib.child_or_insert("status").clear();
    let configuration = cib.child_or_insert("configuration");
    for node in configuration.child_or_insert("nodes").elements_mut() {
        pairs::delete_all(node, &model::proof::ATTRIBUTES);
    }
    let options = configuration.child_or_insert("crm_config");
    pairs::delete_all(options, &[FENCING_DISARMED.name(), STOP_ALL_RESOURCES.name()]);
    if wish.witness.is_some() {
        pairs::delete_all(options, &operations::core::witness::OPTIONS);
    }
    const SET: &str = "cluster_property_set";
    match options.child_with_id_mut(SET, FIRST_SET) {
        Some(set) => set.push(Pause::Restore.pair()),
        None => options.push(Element::new(SET).with_attr("id", FIRST_SET).with_child(Pause::Restore.pair())),
    }
    cib
}

/// Writes all machines, also those of an interrupted run: the backup may have been corrected since.
fn install(wish: &Wish, machines: &[&Machine], conf: &Conf, cib: &Element, survey: &Survey, plan: &mut Plan) {
    let (settings, names) =
        (&wish.backup.settings, Vec::from_iter(machines.iter().map(|it| it.name.clone())));
    let stored = File::of_root(STORED_CIB, "haclient", 0o600, Some(xml::write_indented(cib).into_bytes()));
    // It comes first, since it is the mark.
    let files = [vec![File { owner: "hacluster".to_owned(), ..stored }], settings.files.clone()].concat();
    if files.iter().filter_map(|file| file.content.as_ref()).map(Vec::len).sum::<usize>() > BUNDLE_BYTES_MAX {
        plan.obstacles.push(format!("the backup's files have more than {} MiB", BUNDLE_BYTES_MAX >> 20));
    }
    newcomers::check_links(conf, &names, settings.sbd.is_some(), survey, plan);
    let title = format!("write the configuration, keys and settings on {}", NodeName::list(&names));
    let mut step = Step::new(title).stop(&names);
    for machine in machines {
        if !machine.facts.is_being_restored || machine.runs_pacemaker() {
            newcomers::check_unused(machine, wish.overwrites, plan);
        }
        plan.obstacles.extend(machine.check_release());
        newcomers::check_machine(machine, survey, plan);
        newcomers::check_equipment(machine, conf, settings.sbd.as_deref(), plan);
        let sbd = settings.sbd.as_deref().map(|settings| sbd::for_machine(settings, machine));
        plan.warnings.extend(sbd.as_deref().and_then(|settings| sbd::check_replaced(settings, machine)));
        step = step.ask(
            [&machine.name],
            Request::Install { files: files.clone(), sbd, conf: conf.text().to_owned() },
        );
    }
    plan.add(step);
}
