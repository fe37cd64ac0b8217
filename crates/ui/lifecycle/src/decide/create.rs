// SPDX-License-Identifier: GPL-2.0-or-later
//! The plan of `create`.
//!
//! A machine gets corosync.conf after its other files. One that has the wanted node list is therefore complete, and is the pattern
//! for the others: that is how an interrupted run goes on.

use super::facts::{Machine, Survey};
use super::newcomers;
use super::plan::{Action, Goal, Obstacles, Plan, Step};
use super::request::Request;
use super::sbd;
use super::spec::Spec;
use super::timeouts::{Platform, Timeouts, detection_s, watchdog_wait_s};
use corosync_conf::{Conf, Entry};
use model::NodeName;
use model::options::cluster::NODE_PENDING_TIMEOUT;
use witness::Invitation;

pub struct Wish {
    pub name: String,
    pub nodes: Vec<Spec>,
    /// `None` for that of the machines.
    pub platform: Option<Platform>,
    pub wants_watchdog: bool,
    pub witness: Option<Invitation>,
    pub overwrites: bool,
}

/// The settings that all nodes share.
struct Design {
    conf: Conf,
    sbd: Option<String>,
}

pub fn plan(wish: &Wish, survey: &Survey) -> Result<Plan, Obstacles> {
    let (machines, entries) = node_list(wish, survey)?;
    let names = Vec::from_iter(machines.iter().map(|it| it.name.clone()));
    let is_complete = |machine: &&Machine| {
        !wish.overwrites && machine.conf().is_some_and(|conf| is_wanted(&conf, wish, &entries, survey))
    };
    let (complete, bare): (Vec<&Machine>, Vec<&Machine>) = machines.iter().copied().partition(is_complete);
    let platform = wish.platform.or(machines.iter().map(|it| it.facts.platform).max()).unwrap_or_default();
    let mut plan =
        Plan { risk: format!("this sets up {} as a cluster", NodeName::list(&names)), ..Plan::default() };
    if machines.iter().any(|it| it.facts.has_stored_resources) && !complete.is_empty() {
        return established(wish, machines[0], &bare);
    }
    let design = match complete.first() {
        Some(pattern) => adopted(pattern, &complete, &mut plan),
        None => designed(wish, &machines, &entries, platform),
    };
    if wish.witness.is_some() && names.len() != 2 {
        plan.obstacles.push(format!("a witness is for two nodes; {} decide by their majority", names.len()));
    }
    for machine in &machines {
        newcomers::check_machine(machine, survey, &mut plan);
    }
    newcomers::check_links(&design.conf, &names, design.sbd.is_some(), survey, &mut plan);
    describe(wish, &design, platform, &mut plan);

    let bare_names = Vec::from_iter(bare.iter().map(|it| it.name.clone()));
    let mut install = Step::new(format!("write the keys and settings on {}", NodeName::list(&bare_names)))
        .stop(&bare_names);
    for machine in &bare {
        newcomers::check_unused(machine, wish.overwrites, &mut plan);
        if let Some(settings) = &design.sbd {
            let (timeout_s, needed_s) = (sbd::watchdog_s(settings), detection_s(token_ms(&design.conf)));
            newcomers::check_watchdog(machine, timeout_s, needed_s, ", or use --no-watchdog", &mut plan);
        }
        let (source, conf) = (complete.first().map(|it| it.name.clone()), design.conf.text().to_owned());
        let sbd = design.sbd.as_deref().map(|settings| sbd::for_machine(settings, machine));
        plan.warnings.extend(sbd.as_deref().and_then(|settings| sbd::check_replaced(settings, machine)));
        install = install.then([&machine.name], Action::Install { source, sbd, conf });
    }
    plan.add(install);
    let view = machines[0].facts.live.view.as_ref().filter(|_| bare.is_empty());
    let runs = view.is_some_and(|view| names.iter().all(|name| view.is_online(name)));
    if !runs || machines.iter().any(|it| !it.facts.starts_at_boot) {
        plan.add(start("start the cluster, now and at each boot", &names, &design.conf, true));
    }
    if !view.is_some_and(|it| it.has_pending_timeout) {
        plan.add(pending_timeout(&names[0]));
    }
    let is_hardware =
        platform == Platform::Hardware && machines.iter().all(|it| !it.facts.watchdog.is_software);
    if let Some(settings) =
        design.sbd.as_deref().filter(|_| is_hardware && !view.is_some_and(|it| it.waits_for_watchdogs))
    {
        plan.add(watchdog_fencing(
            &names[0],
            watchdog_wait_s(sbd::watchdog_s(settings), token_ms(&design.conf)),
        ));
    }
    if let Some(invitation) = wish.witness.clone().filter(|_| !view.is_some_and(|it| it.has_witness)) {
        plan.steps.insert(0, test_witness(&names, Some(invitation.clone())));
        plan.add(add_witness(&names[0], invitation));
    }
    plan.afterwards.push(
        "Next, apply a configuration with fence devices, and then run: systole cluster prove".to_owned(),
    );
    Ok(plan)
}

fn node_list<'s>(wish: &Wish, survey: &'s Survey) -> Result<(Vec<&'s Machine>, Vec<Entry>), Obstacles> {
    let (mut machines, mut entries, mut obstacles) = (Vec::new(), Vec::new(), Vec::new());
    for (id, spec) in (1..).zip(&wish.nodes) {
        let found =
            survey.reached(&spec.name).and_then(|it| Ok((it, newcomers::addresses(spec, it, survey)?)));
        match found {
            Ok((machine, addresses)) => {
                machines.push(machine);
                entries.push(newcomers::entry(id, &spec.name, (0..).zip(addresses)));
            }
            Err(obstacle) => obstacles.push(obstacle),
        }
    }
    if obstacles.is_empty() && !machines.is_empty() { Ok((machines, entries)) } else { Err(obstacles) }
}

/// Whether a file has the wanted name, nodes and addresses. pcs writes host names for the addresses.
fn is_wanted(conf: &Conf, wish: &Wish, entries: &[Entry], survey: &Survey) -> bool {
    let listed = super::listed(conf, None);
    let has = |wanted: &Entry| {
        listed.iter().filter(|(name, _)| wanted.name.as_ref().is_some_and(|it| name == it)).any(
            |(name, entry)| {
                let address = |text: &String| Some(survey.machine(name)?.own_address(text)?.to_string());
                entry.addresses.values().map(address).eq(wanted.addresses.values().cloned().map(Some))
            },
        )
    };
    conf.cluster_name() == wish.name && listed.len() == entries.len() && entries.iter().all(has)
}

/// A cluster with resources is left as it is, but for a missing witness: a node that it has not fenced may still run them.
fn established(wish: &Wish, first: &Machine, bare: &[&Machine]) -> Result<Plan, Obstacles> {
    let fact = format!("the cluster '{}' exists, and has resources", wish.name);
    let missing =
        wish.witness.clone().filter(|_| first.facts.live.view.as_ref().is_some_and(|it| !it.has_witness));
    match bare {
        [] => Ok(Plan {
            summary: vec![fact],
            risk: format!("this gives the cluster '{}' a witness", wish.name),
            steps: Vec::from_iter(missing.map(|it| add_witness(&first.name, it))),
            ..Plan::default()
        }),
        _ => Err(bare
            .iter()
            .map(|it| format!("{fact}: to bring {0} back into it, run: systole cluster replace {0}", it.name))
            .collect()),
    }
}

/// Starts all nodes. One that the first DC does not see in the ring would have to be fenced.
pub fn start(title: &str, names: &[NodeName], conf: &Conf, at_boot: bool) -> Step {
    Step::new(title)
        .ask(names, Request::StartCorosync { has_quorum_device: conf.has_quorum_device() })
        .until(names, Goal::InRing(conf.entries().iter().map(|entry| entry.id).collect()))
        .ask(names, Request::StartPacemaker { at_boot })
        .until(names, Goal::Online(names.to_vec()))
}

/// Without an invitation, it tests the cluster's own.
pub fn test_witness(nodes: &[NodeName], invitation: Option<Invitation>) -> Step {
    Step::new("test the witness").ask(nodes, Request::TestWitness(invitation))
}

pub fn add_witness(asked: &NodeName, invitation: Invitation) -> Step {
    Step::new("add the witness").ask([asked], Request::AddWitness(invitation))
}

fn adopted(pattern: &Machine, complete: &[&Machine], plan: &mut Plan) -> Design {
    let conf = Conf::new(pattern.facts.conf.clone().unwrap_or_default());
    let is_alike = |it: &Machine| {
        it.facts.key_digest == pattern.facts.key_digest && it.conf().is_some_and(|own| own.is_like(&conf))
    };
    for other in complete.iter().filter(|it| !is_alike(it)) {
        plan.obstacles.push(format!(
            "{} and {} have different keys or settings for this cluster: use --overwrite to begin anew",
            pattern.name, other.name
        ));
    }
    plan.summary.push(format!(
        "{} is set up already, and its settings stay; --overwrite would begin anew",
        pattern.name
    ));
    Design { conf, sbd: pattern.facts.sbd.clone() }
}

fn designed(wish: &Wish, machines: &[&Machine], entries: &[Entry], platform: Platform) -> Design {
    let Timeouts { token_ms, watchdog_s } = Timeouts::new(platform, entries.len());
    let fitting_s = machines.iter().filter_map(|it| it.facts.watchdog.driver.timeout_for(watchdog_s)).max();
    // Each of two nodes keeps quorum in a split, so without a witness neither would be reset.
    let has_sbd = wish.wants_watchdog && (entries.len() > 2 || wish.witness.is_some());
    // These sections and ciphers are those of `pcs cluster setup`.
    let (list, two_node) =
        (Conf::of_entries(entries), if entries.len() == 2 { "    two_node: 1\n" } else { "" });
    let conf = Conf::new(format!(
        "totem {{\n    version: 2\n    cluster_name: {}\n    transport: knet\n    crypto_cipher: aes256\n    crypto_hash: sha256\n    \
         token: {token_ms}\n    token_coefficient: 0\n}}\n\n{}\nquorum {{\n    provider: corosync_votequorum\n{two_node}}}\n\n\
         logging {{\n    to_stderr: no\n    to_syslog: yes\n    timestamp: on\n}}\n",
        wish.name,
        list.text()
    ));
    Design { conf, sbd: has_sbd.then(|| sbd::diskless(fitting_s.unwrap_or(watchdog_s))) }
}

/// Corosync's default is 3 s.
fn token_ms(conf: &Conf) -> u64 {
    conf.value(&["totem"], "token").and_then(|it| it.parse().ok()).unwrap_or(3000)
}

fn describe(wish: &Wish, design: &Design, platform: Platform, plan: &mut Plan) {
    let listed = super::listed(&design.conf, None);
    for (name, entry) in &listed {
        plan.summary.push(format!(
            "{name}: {}",
            Vec::from_iter(entry.addresses.values().map(String::as_str)).join(", ")
        ));
    }
    plan.summary.push(format!(
        "timeouts for {}: Corosync's token is {} ms",
        platform.name(),
        token_ms(&design.conf)
    ));
    plan.summary.push(match &design.sbd {
        Some(settings) => format!("SBD, with a watchdog timeout of {} s", sbd::watchdog_s(settings)),
        None => "no SBD".to_owned(),
    });
    if listed.len() == 2 && wish.witness.is_none() {
        plan.warnings.push(
            "without --witness, two nodes need a fencing delay, and do not recover from a server's loss of all power".to_owned(),
        );
    }
}

/// The time outlasts systemd's default of 90 s for a unit that `pacemaker` has to wait for at boot.
fn pending_timeout(node: &NodeName) -> Step {
    let option =
        Request::SetOption { name: NODE_PENDING_TIMEOUT.name().to_owned(), value: "2min".to_owned() };
    Step::new("have a node fenced that runs only Corosync for 2 min").ask([node], option)
}

/// The second option shows that the step is done, so it comes last. Every compatibility level knows that name.
fn watchdog_fencing(node: &NodeName, wait_s: u32) -> Step {
    let option = |name: &str, value: String| Request::SetOption { name: name.to_owned(), value };
    Step::new(format!("let a lost node count as fenced when its lease has expired, or after {wait_s} s"))
        .ask([node], option("fencing-watchdog-lease", "true".to_owned()))
        .ask([node], option("stonith-watchdog-timeout", format!("{wait_s}s")))
}
